// SPDX-License-Identifier: ISC
#include "services/scrub/replica_answer.h"

#include <sodium.h>
#include <stdlib.h>

#include "lib/base/json.h"

static json_t *encode(const void *bytes, size_t size)
{
    size_t capacity = sodium_base64_encoded_len(size, sodium_base64_VARIANT_ORIGINAL);
    char *text = malloc(capacity);
    if (!text)
        return NULL;

    json_t *value =
        json_string(sodium_bin2base64(text, capacity, bytes, size, sodium_base64_VARIANT_ORIGINAL));
    free(text);
    return value;
}

static bool decode(const json_t *value, void *bytes, size_t capacity, size_t *size)
{
    return json_is_string(value) &&
           sodium_base642bin(bytes, capacity, json_string_value(value), json_string_length(value),
                             NULL, size, NULL, sodium_base64_VARIANT_ORIGINAL) == 0;
}

json_t *scrub_answer_json(const struct ppn_request_id *point, const struct scrub_shared *shared,
                          const struct scrub_answer *result, uint32_t block_count)
{
    if (block_count == 0)
        return json_pack("{s:o, s:o, s:I}", "point", ppn_json_uuid(point), "checksums",
                         encode(shared->listed, result->count * sizeof(shared->listed[0])), "next",
                         (json_int_t)result->next_block);

    json_t *blocks = json_array();
    for (uint32_t i = 0; i < block_count; i++) {
        const struct scrub_block *block = &shared->batch[i];
        json_t *data = block->unreadable ? NULL : encode(block->data, sizeof(block->data));
        (void)json_array_append_new(blocks, json_pack("{s:o*, s:b}", "data", data, "intact",
                                                      !(block->at.flags & SCRUB_FLAG_DAMAGED)));
    }
    return json_pack("{s:o, s:o}", "point", ppn_json_uuid(point), "blocks", blocks);
}

/* A list must cover many blocks, or the other machine could make a scrub last forever. */
static bool parse_checksums(const json_t *answer, struct vm_scrub_fetch *fetch)
{
    uint64_t next = ppn_json_count(answer, "next");
    size_t size = 0, each = sizeof(fetch->listed[0]);

    if (!decode(json_object_get(answer, "checksums"), fetch->listed, SCRUB_LISTED_MAX * each,
                &size))
        return false;

    fetch->listed_count = (uint32_t)(size / each);
    fetch->end_block = next == 0 || next > UINT32_MAX ? UINT32_MAX : (uint32_t)next;
    return size % each == 0 &&
           fetch->end_block >= (uint64_t)fetch->first_block + (SCRUB_LISTED_MAX / 2);
}

static bool parse_blocks(const json_t *blocks, struct vm_scrub_fetch *fetch)
{
    for (uint32_t i = 0; i < fetch->count; i++) {
        const json_t *block = json_array_get(blocks, i);
        struct vm_scrub_fetched *fetched = &fetch->fetched[i];
        size_t size = 0;

        fetched->intact = ppn_json_flag(block, "intact");
        fetched->readable =
            decode(json_object_get(block, "data"), fetched->data, sizeof(fetched->data), &size) &&
            size == sizeof(fetched->data);
    }
    return json_array_size(blocks) == fetch->count;
}

enum ppn_error scrub_answer_parse(const json_t *answer, struct vm_scrub_fetch *fetch)
{
    bool valid = ppn_request_id_parse(ppn_json_text(answer, "point"), &fetch->point) == PPN_OK &&
                 (fetch->count == 0 ? parse_checksums(answer, fetch)
                                    : parse_blocks(json_object_get(answer, "blocks"), fetch));
    return valid ? PPN_OK : PPN_ERROR_INVALID;
}
