// SPDX-License-Identifier: ISC
#pragma once

/* What a VM's machine publishes about damage to the VM's disk. It is a summary of the damage record
 * (vm/host/damage/vm_damage.h). Times are in ms since 1970, and 0 for never. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/name.h"

enum { PPN_REPAIRS_DAYS = 90, PPN_SCRUB_NOTE_MAX = 119 };

struct ppn_damage_status {
    bool metadata;                   /* the qcow2 header or tables are corrupt */
    uint64_t pending_bytes;          /* unreadable or corrupt, and waiting for a repair */
    uint64_t lost_bytes;             /* unreadable or corrupt, and no correct version is known */
    uint64_t undecided_bytes;        /* the disk and the replica differ, and either may be right */
    char snapshot[PPN_NAME_MAX + 1]; /* a damaged snapshot, or "" */
    uint32_t repairs; /* repairs on this machine; reset after PPN_REPAIRS_DAYS without a repair */
    int64_t repaired_unix_ms;
    int64_t scrubbed_unix_ms;
    bool read_error; /* a read has failed, and the disk is being searched for the bad sector */
    bool scrubbing;
    bool scrub_overdue;
    char scrub_note[PPN_SCRUB_NOTE_MAX + 1]; /* why scrubs or repairs keep failing, or "" */
};

/* Whether the current state of the disk has damage that has not been repaired or accepted. */
static inline bool ppn_is_damaged(const struct ppn_damage_status *damage)
{
    return damage->metadata || damage->pending_bytes > 0 || damage->lost_bytes > 0 ||
           damage->undecided_bytes > 0;
}
