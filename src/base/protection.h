// SPDX-License-Identifier: ISC
#pragma once

/* What keeps a VM alive when its machine dies: what the owner asked for, and what there is. */

#include <stdbool.h>
#include <stdint.h>

#include "base/name.h"

enum { PPN_PROTECTION_NOTE_MAX = 119 };

/* Where a copy may be. The numbers are sent: a new one goes to the end. */
enum ppn_copy_rule { PPN_COPY_OFF, PPN_COPY_OWN, PPN_COPY_ANY /* also on a rented machine */ };

/* Zero is a VM of release 0.2.0. */
struct ppn_protection {
    enum ppn_copy_rule copy;
    char copy_on[PPN_NAME_MAX + 1]; /* only this node, or "" */
    uint32_t copy_every_s;          /* 0: by the power and the line of the two machines */
    bool restart_elsewhere;
    bool no_backup; /* the pool's schedule leaves it out */
};

/* The numbers are sent, and an unknown one reads as the last. */
enum ppn_copy_state {
    PPN_COPY_NONE,
    PPN_COPY_FIRST,   /* the first one is on its way */
    PPN_COPY_CURRENT, /* it can be started */
    PPN_COPY_BEHIND,  /* it can be started, but is much older than it should be */
    PPN_COPY_DAMAGED
};

/* Times are in ms since 1970, and 0 for never. A note says what is wrong, or is "". */
struct ppn_protection_status {
    enum ppn_copy_state copy_state;
    char copy_node[PPN_NAME_MAX + 1];
    int64_t copy_unix_ms; /* the copy has all that the guest wrote before this */
    char copy_note[PPN_PROTECTION_NOTE_MAX + 1];
    bool automatic; /* it has keepers, so it starts from its copy without a person */
    char keeper_note[PPN_PROTECTION_NOTE_MAX + 1];
    int64_t backup_unix_ms;             /* the data of the newest complete backup */
    char backup_node[PPN_NAME_MAX + 1]; /* the only machine that reaches that backup, or "" */
    char backup_note[PPN_PROTECTION_NOTE_MAX + 1];
    int64_t proof_unix_ms; /* when a backup last booted */
    uint32_t proof_boot_s;
    char proof_note[PPN_PROTECTION_NOTE_MAX + 1];
};
