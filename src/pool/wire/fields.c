// SPDX-License-Identifier: ISC
#include "pool/wire/fields.h"

static bool is_sent(const struct ppn_field *field, const void *owner, uint32_t except)
{
    return field->tag != 0 && (field->flags & except) == 0 && !ppn_field_is_zero(field, owner);
}

static uint32_t count_sent(const struct ppn_fields *fields, const void *owner, uint32_t except)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < fields->count; i++)
        count += is_sent(&fields->rows[i], owner, except);
    return count;
}

/* Encodes or decodes a number. An enum value of a newer version reads as the last known one. */
static void number(struct wire_codec *c, const struct ppn_field *field, void *owner)
{
    uint64_t value = ppn_field_number(field, owner);
    wire_u64(c, &value);
    if (value > field->max && field->type == PPN_FIELD_WORD && wire_reads(c))
        value = field->max;
    if (value > field->max)
        wire_fail(c, PPN_ERROR_INVALID);
    else if (wire_reads(c))
        ppn_field_set_number(field, owner, value);
}

static void sizes(struct wire_codec *c, const struct ppn_field *field, void *owner)
{
    uint64_t *each = ppn_field_at(field, owner);
    uint32_t count = ppn_field_size_count(field, owner);

    wire_list(c, &count, (uint32_t)(field->size / sizeof(*each)));
    for (uint32_t i = 0; i < count; i++)
        wire_u64(c, &each[i]);
    wire_end(c);
}

static void value(struct wire_codec *c, const struct ppn_field *field, void *owner)
{
    void *at = ppn_field_at(field, owner);
    switch ((int)field->type) {
    case PPN_FIELD_BOOL:
        wire_bool(c, at);
        break;
    case PPN_FIELD_TEXT:
        wire_text(c, at, field->size - 1);
        break;
    case PPN_FIELD_BYTES:
        wire_bytes(c, at, field->size);
        break;
    case PPN_FIELD_SIZES:
        sizes(c, field, owner);
        break;
    case PPN_FIELD_LABELS:
        wire_labels(c, at, ppn_field_label_count(field, owner));
        break;
    default:
        number(c, field, owner);
    }
    if (!ppn_field_valid(field, owner))
        wire_fail(c, PPN_ERROR_INVALID);
}

static void read_one(struct wire_codec *c, const struct ppn_fields *fields, void *owner,
                     uint32_t except)
{
    uint32_t tag = 0;
    wire_array(c, 2);
    wire_u32(c, &tag);
    for (uint32_t i = 0; i < fields->count && tag != 0; i++)
        if (fields->rows[i].tag == tag && (fields->rows[i].flags & except) == 0)
            value(c, &fields->rows[i], owner);
    wire_end(c);
}

void wire_tagged(struct wire_codec *c, const struct ppn_fields *fields, void *owner,
                 uint32_t except)
{
    uint32_t count = wire_reads(c) ? 0 : count_sent(fields, owner, except);
    /* A newer version may have more rows than ours. */
    wire_list(c, &count, PPN_FIELDS_MAX);
    for (uint32_t i = 0; wire_reads(c) && i < count; i++)
        read_one(c, fields, owner, except);
    for (uint32_t i = 0; !wire_reads(c) && i < fields->count; i++) {
        uint32_t tag = fields->rows[i].tag;
        if (!is_sent(&fields->rows[i], owner, except))
            continue;
        wire_array(c, 2);
        wire_u32(c, &tag);
        value(c, &fields->rows[i], owner);
        wire_end(c);
    }
    wire_end(c);
}
