// SPDX-License-Identifier: ISC
#include "lib/model/protection.h"

/* These texts name no machine or command, so that both the web UI and the terminal can show
 * them. */
static const struct {
    const char *text, *fix;
} causes[] = {
    [PPN_CAUSE_NONE] = {"", ""},
    [PPN_CAUSE_SYNC_SILENT] = {"the replica's machine stopped responding",
                               "check that machine's power and network connection"},
    [PPN_CAUSE_SYNC_SLOW] = {"the replica's machine took too long to confirm writes",
                             "use wired Ethernet, or move the replica to a faster machine"},
    [PPN_CAUSE_SYNC_LOG_FULL] = {"the VM wrote faster than its replica could be updated",
                                 "wait until the large write has finished"},
    [PPN_CAUSE_SYNC_NO_SPACE] = {"the replica's machine has too little free disk space",
                                 "free up space there, or move the replica to another machine"},
    [PPN_CAUSE_SYNC_TOO_FAR] = {"the two machines are too far apart",
                                "use wired Ethernet, or move the replica to a nearer machine"},
    [PPN_CAUSE_SYNC_SLOW_DISK] = {"the disk in the replica's machine is too slow",
                                  "move the replica to a machine with an SSD"},
    [PPN_CAUSE_SYNC_SLOW_LINK] = {"the network between the two machines is too slow",
                                  "use wired Ethernet, or move the replica to another machine"},
    [PPN_CAUSE_SYNC_OLD_TARGET] = {"the replica's machine has an older version of PPN",
                                   "upgrade that machine"},
    [PPN_CAUSE_SYNC_NO_COPY] = {"the VM has no complete replica yet",
                                "keep a second machine on until the replica is complete"},
    [PPN_CAUSE_SYNC_FAILED] = {
        "writes could not be sent to the replica or stored there",
        "if this continues, see the checks and the journal on both machines"}};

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

const char *ppn_replica_delay_text(enum ppn_cause cause)
{
    if (cause == PPN_CAUSE_COPY_PREPARING)
        return "the replica's machine is still reading the data that it already has";
    if (cause == PPN_CAUSE_COPY_READING)
        return "the update is waiting for another task, or is still reading the VM's disk";
    if (cause == PPN_CAUSE_COPY_SENDING)
        return "the data is still being sent to the replica's machine";
    return "";
}

bool ppn_sync_degraded(const struct ppn_protection_status *status)
{
    enum ppn_sync_state state = status->sync_state;
    return state == PPN_SYNC_DEGRADED ||
           (status->sync_overdue && (state == PPN_SYNC_CATCHING_UP || state == PPN_SYNC_PAUSED));
}
