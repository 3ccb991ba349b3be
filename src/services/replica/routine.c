// SPDX-License-Identifier: ISC
#include "services/replica/routine.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/hash.h"

static uint64_t digest_of(struct ppn_slice listed)
{
    return ppn_hash64((struct ppn_hash_key){0, 0}, listed);
}

void node_routine_abbreviate(struct node_routine_sender *sender, struct wire_replica *ask,
                             bool allowed)
{
    uint64_t digest = digest_of(ask->listed);
    if (allowed && digest == sender->listed_digest && ask->order.round != sender->round) {
        struct ppn_writer writer = ppn_writer(sender->abbreviation, sizeof(sender->abbreviation));
        ppn_write_u64(&writer, digest);
        ask->listed = ppn_written(&writer);
    }

    sender->listed_digest = digest;
    sender->round = ask->order.round;
}

/* No listing of a VM is that short. */
bool node_routine_is_abbreviated(const struct wire_replica *ask)
{
    return ask->listed.size == sizeof(uint64_t);
}

struct ppn_slice node_routine_listing(const struct node_routine_target *target,
                                      const struct wire_replica *ask)
{
    if (!node_routine_is_abbreviated(ask))
        return ask->listed;
    if (target == NULL || target->listed == NULL)
        return ppn_slice(NULL, 0);

    struct ppn_slice known = ppn_slice(target->listed, target->size);
    return digest_of(known) == ppn_read_u64(ask->listed.data) ? known : ppn_slice(NULL, 0);
}

void node_routine_remember(struct node_routine_target *target, const struct wire_replica *ask)
{
    if (node_routine_is_abbreviated(ask))
        return;

    free(target->listed);
    target->listed = malloc(ask->listed.size);
    target->size = ask->listed.size;
    if (target->listed != NULL)
        memcpy(target->listed, ask->listed.data, ask->listed.size);
}
