// SPDX-License-Identifier: ISC
#pragma once

/* What a replica does for the scrub of its VM (vm/scrub/vm_scrub.h). */

#include "vm/replica/vm_replica.h"

struct vm_replica_scrub {
    bool finished; /* a scrub has ended within that time, or cannot run because of damage */
    bool damaged;
    bool found_damage; /* within that time; it may have been repaired since */
};

/* Scrubs one more slice, unless a scrub has finished in the last `age_ms`. Poll it. */
struct vm_replica_scrub vm_replica_scrub(struct vm_replica *replica, int64_t age_ms);

/* Whether disk and checksums are those of the replica's point, so that they can be read. */
bool vm_replica_is_settled(const struct vm_replica *replica);
bool vm_replica_has_checksums(const struct vm_replica *replica);
