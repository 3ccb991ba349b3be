// SPDX-License-Identifier: ISC
#include "services/backup/restic/restic_snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/json.h"

enum {
    DIGITS_MAX = 18,
    DAY_MS = 86400 * 1000,
    ABANDONED_DAYS = 7,
    PARTIAL_DAYS = 30 /* a first backup may have taken days, and must outlast a holiday */
};

/* Returns the rest of the first tag that begins with `start`, or "". */
static const char *text_of(const json_t *tags, const char *start)
{
    for (size_t i = 0; i < json_array_size(tags); i++) {
        const char *tag = json_string_value(json_array_get(tags, i));
        if (tag != NULL && strncmp(tag, start, strlen(start)) == 0)
            return tag + strlen(start);
    }
    return "";
}

static bool read_number(const char *text, uint64_t *number)
{
    size_t length = strspn(text, "0123456789");
    *number = strtoull(text, NULL, 10);
    return length > 0 && length <= DIGITS_MAX && length == strlen(text);
}

static bool read_hash(const char *text, struct ppn_hash *hash)
{
    return ppn_unhex(text, hash->bytes, sizeof(hash->bytes)) == PPN_OK;
}

static struct restic_origin read_origin(const json_t *tags)
{
    struct ppn_request_id vm;
    uint64_t until_ms;

    if (ppn_request_id_parse(text_of(tags, "origin="), &vm) != PPN_OK ||
        !read_number(text_of(tags, "restored="), &until_ms) || until_ms > INT64_MAX)
        return (struct restic_origin){};
    return (struct restic_origin){vm, (int64_t)until_ms};
}

bool restic_snapshot_read(const json_t *entry, struct restic_snapshot *snapshot)
{
    const json_t *tags = json_object_get(entry, "tags");
    const char *id = json_string_value(json_object_get(entry, "id"));
    struct ppn_hash hash;
    uint64_t format, unix_ms;
    memset(snapshot, 0, sizeof(*snapshot));
    if (id == NULL || !read_hash(id, &hash) || !read_number(text_of(tags, "ppn="), &format) ||
        format == 0 || format > UINT32_MAX || !read_number(text_of(tags, "taken="), &unix_ms) ||
        !read_number(text_of(tags, "bytes="), &snapshot->data_bytes) ||
        !read_number(text_of(tags, "seq="), &snapshot->sequence) ||
        !read_hash(text_of(tags, "pool="), &snapshot->pool) ||
        !read_hash(text_of(tags, "sums="), &snapshot->checksums) ||
        ppn_request_id_parse(text_of(tags, "vm="), &snapshot->vm) != PPN_OK ||
        ppn_request_id_parse(text_of(tags, "point="), &snapshot->point) != PPN_OK ||
        !ppn_name_valid(text_of(tags, "name=")))
        return false;
    ppn_hex(hash.bytes, sizeof(hash.bytes), snapshot->id);
    (void)ppn_text_copy(snapshot->name, sizeof(snapshot->name), text_of(tags, "name="));
    snapshot->format = (uint32_t)format;
    snapshot->unix_ms = (int64_t)unix_ms;
    snapshot->complete = ppn_json_has(tags, "complete");
    snapshot->origin = read_origin(tags);
    uint64_t filled;
    if (!snapshot->complete && read_number(text_of(tags, "filled="), &filled))
        snapshot->filled_bytes = filled;
    return true;
}

bool restic_snapshot_is_abandoned(const struct restic_snapshot *snapshot, int64_t now_ms)
{
    return (now_ms - snapshot->unix_ms) / DAY_MS >=
           (snapshot->filled_bytes > 0 ? PARTIAL_DAYS : ABANDONED_DAYS);
}

void restic_snapshot_tags(const struct restic_snapshot *snapshot,
                          char tags[static RESTIC_TAGS_TEXT])
{
    char pool[PPN_HEX_MAX], checksums[PPN_HEX_MAX], vm[PPN_UUID_TEXT], point[PPN_UUID_TEXT];
    ppn_hex(snapshot->pool.bytes, sizeof(snapshot->pool.bytes), pool);
    ppn_hex(snapshot->checksums.bytes, sizeof(snapshot->checksums.bytes), checksums);
    ppn_request_id_text(&snapshot->vm, vm);
    ppn_request_id_text(&snapshot->point, point);
    char filled[sizeof(",filled=18446744073709551615")] = "";
    if (snapshot->filled_bytes > 0)
        (void)snprintf(filled, sizeof(filled), ",filled=%" PRIu64, snapshot->filled_bytes);
    char id[PPN_UUID_TEXT],
        origin[sizeof(",origin=,restored=-9223372036854775808") + sizeof(id)] = "";
    ppn_request_id_text(&snapshot->origin.vm, id);
    if (snapshot->origin.until_ms > 0)
        (void)snprintf(origin, sizeof(origin), ",origin=%s,restored=%" PRId64, id,
                       snapshot->origin.until_ms);
    int length = snprintf(tags, RESTIC_TAGS_TEXT,
                          "name=%s,ppn=%" PRIu32 ",vm=%s,pool=%s,point=%s,sums=%s,taken=%" PRId64
                          ",bytes=%" PRIu64 ",seq=%" PRIu64 "%s%s",
                          snapshot->name, snapshot->format, vm, pool, point, checksums,
                          snapshot->unix_ms, snapshot->data_bytes, snapshot->sequence, origin,
                          snapshot->complete ? ",complete" : filled);
    PPN_ASSERT(length > 0 && length < RESTIC_TAGS_TEXT);
}

json_t *restic_snapshot_json(const struct restic_snapshot *snapshot)
{
    char tags[RESTIC_TAGS_TEXT], *rest = NULL;
    json_t *list = json_array();
    restic_snapshot_tags(snapshot, tags);
    for (char *tag = strtok_r(tags, ",", &rest); tag != NULL; tag = strtok_r(NULL, ",", &rest))
        (void)json_array_append_new(list, json_string(tag));
    return json_pack("{s:s, s:o}", "id", snapshot->id, "tags", list);
}
