// SPDX-License-Identifier: ISC
#include "vm/replica/vm_replica_facts.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/name.h"
#include "vm/json/vm_json.h"

#define FACT(member, key, type) PPN_FIELD(struct vm_replica_facts, member, key, type)

enum { STORED = PPN_FIELD_STORED, CHECKSUM_BYTES = 16, CHECKSUM_TEXT = (2 * CHECKSUM_BYTES) + 1 };
enum { RARE = STORED | PPN_FIELD_OPTIONAL | PPN_FIELD_RARE };

static const char *const journals[] = {"none", "pack", "commit", "shrink", "replace", "snapshots"};
_Static_assert(sizeof(journals) / sizeof(journals[0]) == VM_JOURNAL_SNAPSHOTS + 1,
               "a word for each");

static const struct ppn_field rows[] = {
    {FACT(name, "name", TEXT), .flags = STORED},
    {FACT(origin.source, "source", BYTES), .flags = STORED},
    {FACT(origin.epoch, "epoch", NUMBER), .flags = STORED, .max = INT64_MAX},
    {FACT(origin.point, "point", BYTES), .flags = STORED},
    {FACT(origin.data_unix_ms, "data_unix_ms", NUMBER), .flags = STORED, .max = INT64_MAX},
    {FACT(origin.branch, "branch", NUMBER), .flags = RARE, .max = INT64_MAX},
    {FACT(origin.generation, "generation", NUMBER), .flags = RARE, .max = INT64_MAX},
    {FACT(image_hash, "image_hash", BYTES), .flags = STORED},
    {FACT(pack_hash, "pack_hash", BYTES), .flags = STORED},
    {FACT(disk_bytes, "disk_bytes", NUMBER), .flags = STORED, .max = IMAGE_VIRTUAL_MAX},
    {FACT(filled_bytes, "filled_bytes", NUMBER), .flags = RARE, .max = IMAGE_VIRTUAL_MAX},
    {FACT(tail_offset, "tail_offset", NUMBER), .flags = RARE, .max = INT64_MAX},
    {FACT(journal, "journal", WORD), .flags = STORED, .max = VM_JOURNAL_SNAPSHOTS,
     .words = journals},
    {FACT(stamp, "stamp", BYTES), .flags = STORED},
    {FACT(scrubbed_unix_ms, "scrubbed_unix_ms", NUMBER), .flags = STORED, .max = INT64_MAX},
    {FACT(scrub_block, "scrub_block", NUMBER), .flags = STORED, .max = INT64_MAX},
    {FACT(damage, "damage", TEXT), .flags = STORED | PPN_FIELD_EMPTY},
    {FACT(checksums_given_up, "sums_given_up", BOOL), .flags = STORED},
    {FACT(checksums_missing, "sums_missing", BOOL), .flags = RARE},
    {FACT(replayed, "replayed", BOOL), .flags = RARE},
    {FACT(promoting, "promoting", BOOL), .flags = STORED},
    {FACT(has_snapshots, "snapshots", BOOL), .flags = RARE},
    {FACT(trash_links, "trash_links", NUMBER), .flags = RARE, .max = INT32_MAX},
    {FACT(arriving.id, "arriving", BYTES), .flags = RARE},
    {FACT(arriving.temporary, "arriving_in", BYTES), .flags = RARE},
    {FACT(arriving.origin, "arriving_from", BYTES), .flags = RARE},
    {FACT(arriving.next_block, "arriving_block", NUMBER), .flags = RARE, .max = INT64_MAX},
};
static const struct ppn_fields fields = {rows, sizeof(rows) / sizeof(rows[0])};

#define POINT(member, key, type) PPN_FIELD(struct vm_recovery_point, member, key, type)

static const struct ppn_field point_rows[] = {
    {POINT(id, "id", BYTES), .flags = STORED},
    {POINT(data_unix_ms, "data_unix_ms", NUMBER), .flags = STORED, .max = INT64_MAX},
    {POINT(pack_hash, "pack_hash", BYTES), .flags = STORED},
};
static const struct ppn_fields point_fields = {point_rows,
                                               sizeof(point_rows) / sizeof(point_rows[0])};

static bool store_points(const struct vm_recovery_points *points, json_t *root)
{
    if (points->count == 0)
        return true;

    json_t *list = json_array();
    bool complete = json_object_set_new(root, "recovery_points", list) == 0;
    for (uint32_t i = 0; complete && i < points->count; i++) {
        json_t *point = json_object();
        complete = json_array_append_new(list, point) == 0 &&
                   vm_json_store(&point_fields, &points->all[i], point);
    }
    return complete;
}

static bool load_points(const json_t *root, struct vm_recovery_points *points)
{
    const json_t *list = json_object_get(root, "recovery_points");
    for (; points->count < json_array_size(list); points->count++)
        if (points->count == VM_RECOVERY_POINTS_MAX ||
            vm_json_load(&point_fields, json_array_get(list, points->count),
                         &points->all[points->count]))
            return false;
    return true;
}

/* Hashes all keys and values of the object. Returns false if memory runs out. */
static bool checksum(const json_t *root, char text[static CHECKSUM_TEXT])
{
    uint8_t sum[CHECKSUM_BYTES];
    char *bytes = json_dumps(root, JSON_COMPACT | JSON_SORT_KEYS);
    if (!bytes)
        return false;
    (void)crypto_generichash(sum, sizeof(sum), (const uint8_t *)bytes, strlen(bytes), NULL, 0);
    free(bytes);
    ppn_hex(sum, sizeof(sum), text);
    return true;
}

/* Returns another key when the trash depends on this disk, because PPN 0.4.0 would delete the
 * snapshots that the trash needs. Without the usual key it cannot read the state, so it starts a
 * new disk file. A higher format version would instead stop replication altogether. */
static const char *checksum_key(const json_t *root)
{
    return json_object_get(root, "trash_links") ? "shared_checksum" : "checksum";
}

char *vm_replica_facts_text(const struct ppn_request_id *id, const struct vm_replica_facts *facts)
{
    char uuid[PPN_UUID_TEXT], sum[CHECKSUM_TEXT];
    ppn_request_id_text(id, uuid);
    bool has_new_key = facts->filled_bytes > 0 || facts->checksums_missing ||
                       facts->has_snapshots || facts->journal == VM_JOURNAL_SNAPSHOTS;
    int version = has_new_key ? VM_REPLICA_FACTS_VERSION : 1;
    json_auto_t *root = json_pack("{s:i, s:s}", "version", version, "id", uuid);
    bool complete = root && vm_json_store(&fields, facts, root) &&
                    store_points(&facts->points, root) && checksum(root, sum) &&
                    json_object_set_new(root, checksum_key(root), json_string(sum)) == 0;
    return complete ? json_dumps(root, JSON_INDENT(2)) : NULL;
}

static bool read_root(json_t *root, const struct ppn_request_id *id, struct vm_replica_facts *facts)
{
    char stated[CHECKSUM_TEXT], sum[CHECKSUM_TEXT], uuid[PPN_UUID_TEXT];
    const char *text = json_string_value(json_object_get(root, checksum_key(root)));
    if (!text || !ppn_text_copy(stated, sizeof(stated), text) ||
        json_object_del(root, checksum_key(root)) != 0 || !checksum(root, sum) ||
        strcmp(stated, sum) != 0)
        return false;
    ppn_request_id_text(id, uuid);
    text = json_string_value(json_object_get(root, "id"));
    return text && strcmp(text, uuid) == 0 && !vm_json_load(&fields, root, facts) &&
           load_points(root, &facts->points);
}

enum ppn_error vm_replica_facts_parse(struct ppn_slice text, const struct ppn_request_id *id,
                                      struct vm_replica_facts *facts)
{
    json_t *root = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    json_int_t version = json_integer_value(json_object_get(root, "version"));
    enum ppn_error error = PPN_ERROR_INVALID;
    memset(facts, 0, sizeof(*facts));
    if (version > VM_REPLICA_FACTS_VERSION)
        error = PPN_ERROR_VERSION;
    else if (version >= 1 && read_root(root, id, facts))
        error = PPN_OK;
    json_decref(root);
    if (error)
        memset(facts, 0, sizeof(*facts));
    return error;
}
