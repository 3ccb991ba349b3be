// SPDX-License-Identifier: ISC
#include "lib/model/field.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/slice.h"

const struct ppn_field *ppn_field_by_key(const struct ppn_fields *fields, const char *key)
{
    for (uint32_t i = 0; i < fields->count; i++)
        if (strcmp(fields->rows[i].key, key) == 0)
            return &fields->rows[i];
    return NULL;
}

uint64_t ppn_field_number(const struct ppn_field *field, const void *owner)
{
    const void *at = ppn_field_at(field, owner);
    PPN_ASSERT(field->type <= PPN_FIELD_WORD);
    switch (field->size) {
    case sizeof(bool):
        return *(const bool *)at;
    case sizeof(uint16_t):
        return *(const uint16_t *)at;
    case sizeof(uint32_t):
        return *(const uint32_t *)at;
    default:
        return *(const uint64_t *)at;
    }
}

void ppn_field_set_number(const struct ppn_field *field, void *owner, uint64_t value)
{
    void *at = ppn_field_at(field, owner);
    PPN_ASSERT(field->type <= PPN_FIELD_WORD);
    switch (field->size) {
    case sizeof(bool):
        *(bool *)at = value != 0;
        return;
    case sizeof(uint16_t):
        *(uint16_t *)at = (uint16_t)value;
        return;
    case sizeof(uint32_t):
        *(uint32_t *)at = (uint32_t)value;
        return;
    default:
        *(uint64_t *)at = value;
    }
}

bool ppn_field_is_zero(const struct ppn_field *field, const void *owner)
{
    const uint8_t *bytes = ppn_field_at(field, owner);
    if (field->type == PPN_FIELD_LABELS)
        return *ppn_field_label_count(field, owner) == 0;
    if (field->type == PPN_FIELD_TEXT)
        return bytes[0] == 0;
    return ppn_all_zero(bytes, field->size);
}

/* Compares two sets of labels, in any order. */
static bool labels_equal(const struct ppn_field *field, const void *a, const void *b)
{
    const struct ppn_label *first = ppn_field_at(field, a), *second = ppn_field_at(field, b);
    uint32_t count = *ppn_field_label_count(field, a), found = 0;
    if (count != *ppn_field_label_count(field, b))
        return false;
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = 0; k < count; k++)
            found += strcmp(first[i].key, second[k].key) == 0 &&
                     strcmp(first[i].value, second[k].value) == 0;
    return found >= count;
}

bool ppn_field_equal(const struct ppn_field *field, const void *a, const void *b)
{
    if (field->type == PPN_FIELD_LABELS)
        return labels_equal(field, a, b);
    if (field->type == PPN_FIELD_TEXT)
        return strcmp(ppn_field_at(field, a), ppn_field_at(field, b)) == 0;
    return memcmp(ppn_field_at(field, a), ppn_field_at(field, b), field->size) == 0;
}

void ppn_field_copy(const struct ppn_field *field, void *to, const void *from)
{
    memcpy(ppn_field_at(field, to), ppn_field_at(field, from), field->size);
    if (field->type == PPN_FIELD_LABELS)
        *ppn_field_label_count(field, to) = *ppn_field_label_count(field, from);
}

static bool text_valid(const struct ppn_field *field, const char *text)
{
    if (memchr(text, 0, field->size) == NULL)
        return false;
    if (text[0] == '\0')
        return (field->flags & PPN_FIELD_EMPTY) != 0;
    return field->valid == NULL || (field->flags & PPN_FIELD_LAX) != 0 || field->valid(text);
}

static bool labels_valid(const struct ppn_label *labels, uint32_t count)
{
    if (count > PPN_LABELS_MAX)
        return false;
    for (uint32_t i = 0; i < count; i++)
        if (!ppn_name_valid(labels[i].key) || !ppn_label_value_valid(labels[i].value))
            return false;
    return true;
}

uint32_t ppn_field_size_count(const struct ppn_field *field, const void *owner)
{
    const uint64_t *sizes = ppn_field_at(field, owner);
    uint32_t count = 0;

    while (count < field->size / sizeof(*sizes) && sizes[count] != 0)
        count++;
    return count;
}

static bool sizes_valid(const struct ppn_field *field, const void *owner)
{
    const uint64_t *sizes = ppn_field_at(field, owner);
    uint32_t count = ppn_field_size_count(field, owner);

    for (uint32_t i = 0; i < field->size / sizeof(*sizes); i++)
        if (i < count ? sizes[i] < field->min || sizes[i] > field->max : sizes[i] != 0)
            return false;
    return true;
}

bool ppn_field_valid(const struct ppn_field *field, const void *owner)
{
    switch ((int)field->type) {
    case PPN_FIELD_BOOL:
    case PPN_FIELD_BYTES:
        return true;
    case PPN_FIELD_TEXT:
        return text_valid(field, ppn_field_at(field, owner));
    case PPN_FIELD_SIZES:
        return sizes_valid(field, owner);
    case PPN_FIELD_LABELS:
        return labels_valid(ppn_field_at(field, owner), *ppn_field_label_count(field, owner));
    default:
        return ppn_field_number(field, owner) >= field->min &&
               ppn_field_number(field, owner) <= field->max;
    }
}

const struct ppn_field *ppn_fields_check(const struct ppn_fields *fields, const void *owner)
{
    for (uint32_t i = 0; i < fields->count; i++)
        if (!ppn_field_valid(&fields->rows[i], owner))
            return &fields->rows[i];
    return NULL;
}
