// SPDX-License-Identifier: ISC
#include "pool/wire/ownership.h"

#include <string.h>

#include "lib/base/limits.h"

enum {
    OWNERSHIP_MAJOR = 1,
    RECORD_SIZE_MAX = 3 + 1 + 2 * WIRE_SIZE_BIN16 + 3 * WIRE_SIZE_UINT + 1 + 6 * WIRE_SIZE_BIN32 +
                      WIRE_SIZE_U8 + WIRE_SIZE_U16 + 2 + PPN_OWNERSHIP_EXTENSION_MAX +
                      4 * WIRE_SIZE_SIGNATURE
};

_Static_assert(RECORD_SIZE_MAX + 0 <= WIRE_OWNERSHIP_RECORD_MAX, "a record always fits");
_Static_assert(8 + WIRE_OWNERSHIP_BATCH_RECORDS * WIRE_OWNERSHIP_RECORD_MAX <=
                   WIRE_OWNERSHIP_BATCH_MAX,
               "a full batch fits");

/* The limit is twice the current number of items, for fields that later versions append. */
static const struct wire_scan_limits limits = {.bytes_max = WIRE_OWNERSHIP_BATCH_MAX,
                                               .items_max = 2 * WIRE_OWNERSHIP_BATCH_RECORDS *
                                                            WIRE_OWNERSHIP_RECORD_ITEMS,
                                               .depth_max = WIRE_DEPTH_MAX,
                                               .minimal = true};

static void node_id(struct wire_codec *c, struct ppn_node_id *id)
{
    if (wire_present(c, !ppn_node_id_is_zero(id)))
        wire_bytes(c, id->bytes, PPN_ID_SIZE);
}

void wire_vm_ownership(struct wire_codec *c, struct ppn_vm_ownership *ownership)
{
    wire_array(c, 3);
    wire_u64(c, &ownership->epoch);
    node_id(c, &ownership->requester);
    wire_enum(c, &ownership->standing, PPN_STANDING_SUPERSEDED, PPN_STANDING_SUPERSEDED);
    wire_end(c);
}

static void extension(struct wire_codec *c, struct ppn_ownership_record *record)
{
    struct ppn_slice bytes = ppn_slice(record->extension, record->extension_size);
    wire_bin(c, &bytes, 0, PPN_OWNERSHIP_EXTENSION_MAX);
    if (!wire_reads(c) || bytes.size == 0)
        return;
    memcpy(record->extension, bytes.data, bytes.size);
    record->extension_size = (uint32_t)bytes.size;
}

void wire_ownership_record(struct wire_codec *c, struct ppn_ownership_record *record)
{
    if (wire_reads(c))
        memset(record, 0, sizeof(*record));
    wire_message(c, OWNERSHIP_MAJOR, 20);
    wire_bytes(c, record->vm.bytes, PPN_REQUEST_ID_SIZE);
    wire_u64(c, &record->epoch);
    wire_range(c, &record->kind, 0, PPN_OWNERSHIP_LOST);
    node_id(c, &record->node);
    node_id(c, &record->from);
    node_id(c, &record->requester);
    node_id(c, &record->home);
    wire_range(c, &record->number, 0, UINT8_MAX);
    wire_range(c, &record->attempt, 0, PPN_ATTEMPT_MAX);
    wire_bytes(c, record->task.bytes, PPN_REQUEST_ID_SIZE);
    wire_bytes(c, record->naming.bytes, PPN_HASH_SIZE);
    wire_i64(c, &record->granted_unix_ms);
    extension(c, record);
    node_id(c, &record->issuer);
    wire_bytes(c, record->grant, sizeof(record->grant));
    wire_bytes(c, record->assignment, sizeof(record->assignment));
    wire_bytes(c, record->release, sizeof(record->release));
    wire_i64(c, &record->ended_unix_ms);
    wire_bytes(c, record->end, sizeof(record->end));
    wire_end(c);
}

void wire_vm_grant(struct wire_codec *c, struct ppn_vm_grant *grant)
{
    if (wire_reads(c))
        memset(grant, 0, sizeof(*grant));
    wire_message(c, OWNERSHIP_MAJOR, 5);
    wire_ownership_record(c, &grant->record);
    node_id(c, &grant->assignment.owner);
    wire_range(c, &grant->assignment.attempt, 0, PPN_ATTEMPT_MAX);
    wire_bytes(c, grant->assignment.signature, sizeof(grant->assignment.signature));
    wire_end(c);
}

enum ppn_error wire_ownership_record_encode(const struct ppn_ownership_record *record,
                                            struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    wire_ownership_record(&c, (struct ppn_ownership_record *)record);
    return wire_finish(&c);
}

enum ppn_error wire_ownership_record_decode(struct ppn_slice bytes,
                                            struct ppn_ownership_record *record)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    wire_ownership_record(&c, record);
    return wire_finish(&c);
}

enum ppn_error wire_vm_grant_encode(const struct ppn_vm_grant *grant, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    wire_vm_grant(&c, (struct ppn_vm_grant *)grant);
    return wire_finish(&c);
}

enum ppn_error wire_vm_grant_decode(struct ppn_slice bytes, struct ppn_vm_grant *grant)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    wire_vm_grant(&c, grant);
    return wire_finish(&c);
}

static void want_fields(struct wire_codec *c, struct wire_owners_want *want)
{
    wire_message(c, OWNERSHIP_MAJOR, 4);
    wire_tuple(c, WIRE_OWNERSHIP_DIGESTS);
    for (uint32_t i = 0; i < WIRE_OWNERSHIP_DIGESTS; i++)
        wire_u64(c, &want->digests[i]);
    wire_end(c);
    wire_bytes(c, want->first.bytes, PPN_REQUEST_ID_SIZE);
    wire_bool(c, &want->ask_back);
    wire_end(c);
}

enum ppn_error wire_owners_want_encode(const struct wire_owners_want *want,
                                       struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    want_fields(&c, (struct wire_owners_want *)want);
    return wire_finish(&c);
}

enum ppn_error wire_owners_want_decode(struct ppn_slice bytes, struct wire_owners_want *want)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    want_fields(&c, want);
    return wire_finish(&c);
}

static void owners_fields(struct wire_codec *c, struct wire_owners *owners)
{
    wire_message(c, OWNERSHIP_MAJOR, 3);
    wire_list(c, &owners->count, WIRE_OWNERSHIP_BATCH_RECORDS);
    for (uint32_t i = 0; i < owners->count; i++)
        wire_ownership_record(c, &owners->records[i]);
    wire_end(c);
    wire_bool(c, &owners->more);
    wire_end(c);
}

enum ppn_error wire_owners_encode(const struct wire_owners *owners, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    owners_fields(&c, (struct wire_owners *)owners);
    return wire_finish(&c);
}

enum ppn_error wire_owners_decode(struct ppn_slice bytes, struct wire_owners *owners)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(owners, 0, sizeof(*owners));
    owners_fields(&c, owners);
    return wire_finish(&c);
}
