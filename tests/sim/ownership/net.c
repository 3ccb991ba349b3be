// SPDX-License-Identifier: ISC
#include "world_internal.h"

uint32_t below(struct world *world, uint32_t bound)
{
    return (uint32_t)ppn_random_below(&world->random, bound);
}

bool chance(struct world *world, uint32_t one_in)
{
    return below(world, one_in) == 0;
}

void expect(struct world *world, bool holds, const char *otherwise)
{
    if (!holds && world->outcome.broken == NULL)
        world->outcome.broken = otherwise;
}

struct ppn_instant now_of(const struct world *world)
{
    return ppn_after((struct ppn_instant){0}, ppn_ms(500 * (int64_t)world->tick));
}

struct ppn_node_id id_of(uint32_t index)
{
    return (struct ppn_node_id){{(uint8_t)(index + 1)}};
}

uint32_t index_of(const struct ppn_node_id *id)
{
    return id->bytes[0] - 1u;
}

bool is_node(const struct ppn_node_id *id, uint32_t index)
{
    return index_of(id) == index;
}

bool reaches(const struct node *from, uint32_t to)
{
    const struct node *other = &from->world->nodes[to];
    return other->on && other->side == from->side;
}

void post(struct node *from, uint32_t to, struct message *message)
{
    struct world *world = from->world;
    uint32_t copies = world->calm ? 1 : chance(world, 10) ? 0 : chance(world, 10) ? 2 : 1;
    message->from = from->index;
    message->to = to;
    for (; copies > 0 && reaches(from, to) && world->message_count < MESSAGES_MAX; copies--) {
        bool late = !world->calm && chance(world, 8);
        message->tick = world->tick + 1 + (late ? below(world, 200) : 0);
        world->messages[world->message_count++] = *message;
    }
}
