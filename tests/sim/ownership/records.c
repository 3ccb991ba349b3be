// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/model/rights.h"
#include "pool/ownership/record.h"
#include "world_internal.h"

static const struct ppn_request_id vm = {{0}};

const struct ppn_ownership_record *highest(const struct node *node)
{
    return ownership_table_find(&node->memory.table, &vm);
}

struct ownership_copy facts_of(const struct node *node)
{
    const struct ppn_ownership_record *record = highest(node);
    return (struct ownership_copy){
        .says = &node->disk.copy.says,
        .signed_here = is_node(&node->disk.copy.says.node, node->index),
        .in_pool = true,
        .writing = node->memory.writing != WRITE_NONE,
        .record = record,
        .record_here = record != NULL && is_node(&record->node, node->index),
        .record_from_here = record != NULL && is_node(&record->from, node->index)};
}

struct ppn_ownership_record sign(struct node *node, enum ppn_ownership_kind kind, uint64_t epoch)
{
    struct ppn_ownership_record record = {.vm = vm,
                                          .epoch = epoch,
                                          .kind = kind,
                                          .issuer = id_of(node->index),
                                          .granted_unix_ms = 1 + node->world->tick};
    uint64_t signature = ppn_random_u64(&node->world->random);
    memcpy(record.grant, &signature, sizeof(signature));
    return record;
}

static uint32_t rights_of(const struct ppn_node_id *id)
{
    if (ppn_node_id_is_zero(id))
        return 0;
    return is_node(id, RENTED) ? PPN_RIGHTS_RENTED : PPN_RIGHTS_OWN;
}

bool is_sound(const struct ppn_ownership_record *record, bool accepted_before)
{
    struct ownership_signers signers = {.issuer_rights = rights_of(&record->issuer),
                                        .from_rights = rights_of(&record->from),
                                        .accepted_before = accepted_before,
                                        .log_entries = LOG_ENTRIES};
    return ownership_check(record, &signers) == OWNERSHIP_SOUND;
}

void push(struct node *node, const struct ppn_ownership_record *record)
{
    struct message message = {.kind = SAY_RECORD, .record = *record};
    for (uint32_t to = 0; to < NODES; to++) {
        if (to != node->index)
            post(node, to, &message);
    }
}

void learn(struct node *node, const struct ppn_ownership_record *record)
{
    struct ppn_request_id dropped;
    uint64_t before = highest(node) != NULL ? highest(node)->epoch : 0;
    bool made_up = is_node(&record->issuer, RENTED) &&
                   (record->kind != PPN_OWNERSHIP_MOVE || is_node(&record->from, RENTED));
    (void)ownership_table_put(&node->memory.table, record, &dropped);
    expect(node->world, !made_up, "a member took a record that the rented machine made up");
    expect(node->world, highest(node)->epoch >= before, "a table went back to an older epoch");
}

void hear_record(struct node *node, const struct message *message)
{
    if (ownership_table_news(&node->memory.table, &message->record) == OWNERSHIP_NEW &&
        is_sound(&message->record, message->from != RENTED))
        learn(node, &message->record);
}

void compare_tables(struct node *node)
{
    struct message message = {.kind = SAY_WANT, .digest = node->memory.table.digests[0]};
    post(node, (node->index + 1 + below(node->world, NODES - 1)) % NODES, &message);
}

void hear_want(struct node *node, const struct message *message)
{
    const struct ownership_table *table = &node->memory.table;
    uint64_t digests[OWNERSHIP_BUCKETS] = {message->digest};
    uint32_t at = ownership_table_differing(table, digests, 0);
    if (at < table->count)
        post(node, message->from,
             &(struct message){.kind = SAY_RECORD, .record = table->rows[at]->record});
}

bool begin_write(struct node *node, enum purpose purpose, const struct ppn_ownership_record *record)
{
    if (node->memory.writing != WRITE_NONE)
        return false;
    node->memory.writing = purpose;
    node->memory.written = *record;
    return true;
}

void reach_disk(struct node *node, const struct ppn_ownership_record *record)
{
    const struct ppn_ownership_record *had = highest(node);
    node->disk.record = had != NULL && ownership_compare(had, record) > 0 ? *had : *record;
}
