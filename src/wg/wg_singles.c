// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"
#include "wg/wg_internal.h"

/* FNV-1a. The hash need not resist attacks, because only root can change the device. */
static uint64_t hash(const uint8_t address[static 16])
{
    uint64_t value = 14695981039346656037u;
    for (uint32_t i = 0; i < 16; i++)
        value = (value ^ address[i]) * 1099511628211u;
    return value;
}

void wg_allow_single(struct wg_allowed *allowed, const uint8_t address[static 16])
{
    allowed->single_count++;
    allowed->singles += hash(address);
}

static int compare(const void *one, const void *two)
{
    const struct wg_single *a = one, *b = two;
    int order = memcmp(a->node.bytes, b->node.bytes, sizeof(a->node.bytes));
    return order != 0 ? order : memcmp(a->address, b->address, sizeof(a->address));
}

static void add(struct wg_single *singles, size_t *count, const struct ppn_node_id *node,
                const uint8_t address[static 16])
{
    if (ppn_address_is_zero(address))
        return;
    singles[*count].node = *node;
    memcpy(singles[(*count)++].address, address, 16);
}

struct wg_single *wg_singles_take(const struct wg_event *event, size_t *count)
{
    size_t members = event->members.count, singles = event->members.single_count;
    struct wg_single *all = calloc(singles + 2 * members + 1, sizeof(*all));
    *count = 0;
    for (size_t i = 0; all != NULL && i < singles; i++)
        add(all, count, &event->members.singles[i].node, event->members.singles[i].address);
    for (size_t i = 0; all != NULL && i < members; i++) {
        const struct wg_member *member = &event->members.members[i];
        if (!member->device)
            continue;
        add(all, count, &member->node, member->guests4);
        add(all, count, &member->node, member->guests6);
    }
    if (all != NULL)
        qsort(all, *count, sizeof(*all), compare);
    return all;
}

void wg_singles_give(const struct wg_single *singles, size_t count, struct wg_peer *peer)
{
    struct wg_single first = {.node = peer->node};
    size_t low = 0, high = count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (compare(&singles[middle], &first) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    peer->single_first = low;
    for (size_t i = low; i < count && ppn_node_id_equal(&singles[i].node, &peer->node) &&
                         peer->allowed.single_count < WG_PEER_SINGLES_MAX;
         i++)
        wg_allow_single(&peer->allowed, singles[i].address);
}
