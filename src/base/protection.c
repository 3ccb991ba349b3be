// SPDX-License-Identifier: ISC
#include "base/protection.h"

/* They name no machine and no command, so that the page and the terminal can both show them. */
static const struct {
    const char *text, *fix;
} causes[] = {
    [PPN_CAUSE_NONE] = {"", ""},
    [PPN_CAUSE_SYNC_SILENT] = {"the machine with the copy stopped answering",
                               "check the power and the network of the copy's machine"},
    [PPN_CAUSE_SYNC_SLOW] = {"the machine with the copy made saves wait too long",
                             "connect both by cable, or keep the copy on a faster machine"},
    [PPN_CAUSE_SYNC_LOG_FULL] = {"the VM wrote faster than its copy could follow",
                                 "wait until the large write is over"},
    [PPN_CAUSE_SYNC_NO_SPACE] = {"the machine with the copy has too little free disk space",
                                 "make room there, or keep the copy on another machine"},
    [PPN_CAUSE_SYNC_TOO_FAR] = {"the two machines are too far apart",
                                "connect both by cable, or keep the copy on a nearer machine"},
    [PPN_CAUSE_SYNC_SLOW_DISK] = {"the disk of the machine with the copy is too slow",
                                  "keep the copy on a machine with an SSD"},
    [PPN_CAUSE_SYNC_SLOW_LINK] = {"the network between the two machines is too slow",
                                  "connect both by cable, or keep the copy on another machine"},
    [PPN_CAUSE_SYNC_OLD_HOLDER] = {"the machine with the copy has an older version of PPN",
                                   "upgrade that machine"},
    [PPN_CAUSE_SYNC_NO_COPY] = {"the VM has no complete copy yet",
                                "keep a second machine on until the first copy is made"},
    [PPN_CAUSE_SYNC_FAILED] = {"saves could not be sent to the copy, or stored there",
                               "if it lasts, look at the checks and the journal of both machines"}};

_Static_assert(PPN_CAUSE_SYNC_SILENT == 1, "the numbers of these causes are sent");

static enum ppn_cause known(enum ppn_cause cause)
{
    return cause < PPN_CAUSE_SYNC_FAILED ? cause : PPN_CAUSE_SYNC_FAILED;
}

const char *ppn_sync_cause_text(enum ppn_cause cause)
{
    return causes[known(cause)].text;
}

const char *ppn_sync_cause_fix(enum ppn_cause cause)
{
    return causes[known(cause)].fix;
}

bool ppn_sync_degraded(const struct ppn_protection_status *status)
{
    enum ppn_sync_state state = status->sync_state;
    return state == PPN_SYNC_DEGRADED ||
           (status->sync_overdue && (state == PPN_SYNC_CATCHING_UP || state == PPN_SYNC_PAUSED));
}
