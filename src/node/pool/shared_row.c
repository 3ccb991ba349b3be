// SPDX-License-Identifier: ISC
#include "node/pool/shared_row.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "node/pool/pool.h"

void shared_row_free(struct shared_row *row)
{
    if (row == NULL)
        return;
    sodium_memzero(row->bytes, row->record.body.size);
    shared_version_free(&row->version);
    free(row);
}

static json_t *parse(const uint8_t *text, size_t size)
{
    return json_loadb((const char *)text, size, JSON_REJECT_DUPLICATES, NULL);
}

static json_t *read_history(const struct wire_shared *record)
{
    struct shared_dot signed_as = shared_dot(&record->signer, record->revision);
    size_t size = wire_shared_history_read(record->body, NULL);
    uint8_t *text = malloc(size + 1);
    if (text == NULL)
        return NULL;

    (void)wire_shared_history_read(record->body, text);
    json_auto_t *carried = size > 0
                               ? parse(text, size)
                               : parse(record->removal_history.data, record->removal_history.size);
    free(text);
    return shared_history_read(carried, &signed_as);
}

static struct ppn_slice copy_to(uint8_t *to, struct ppn_slice from)
{
    if (from.size > 0)
        memcpy(to, from.data, from.size);
    return ppn_slice(to, from.size);
}

struct shared_row *shared_row_new(const struct wire_shared *record)
{
    size_t size = record->body.size;
    struct shared_row *row = calloc(1, sizeof(*row) + size + record->removal_history.size);
    if (row == NULL)
        return NULL;

    row->record = *record;
    row->record.body = copy_to(row->bytes, record->body);
    row->record.removal_history = copy_to(row->bytes + size, record->removal_history);
    if (size == 0 && !wire_shared_removed(record))
        return row;

    if (size > 0)
        row->version.value =
            parse(row->bytes + WIRE_SHARED_SALT_SIZE, size - WIRE_SHARED_SALT_SIZE);
    row->version.history = read_history(&row->record);
    if (row->version.history != NULL && (size == 0 || row->version.value != NULL))
        return row;

    shared_row_free(row);
    return NULL;
}

static struct shared_row *sign(const struct node_pool *pool, struct wire_shared *record)
{
    wire_shared_sign(&pool->network, record, pool->identity.secret_key);
    return shared_row_new(record);
}

static struct shared_row *sign_value(const struct node_pool *pool, struct wire_shared *record,
                                     const json_t *value, struct ppn_slice history)
{
    size_t size = json_dumpb(value, NULL, 0, JSON_COMPACT);
    if (size + history.size * WIRE_SHARED_BLANKS_PER_BYTE > WIRE_SHARED_VALUE_MAX)
        history.size = 0;

    size_t total = WIRE_SHARED_SALT_SIZE + size + history.size * WIRE_SHARED_BLANKS_PER_BYTE;
    uint8_t *body = total <= WIRE_SHARED_BODY_MAX ? malloc(total) : NULL;
    if (body == NULL)
        return NULL;

    randombytes_buf(body, WIRE_SHARED_SALT_SIZE);
    (void)json_dumpb(value, (char *)body + WIRE_SHARED_SALT_SIZE, size, JSON_COMPACT);
    wire_shared_history_write(history, body + WIRE_SHARED_SALT_SIZE + size);
    record->body = ppn_slice(body, total);
    struct shared_row *row = sign(pool, record);
    sodium_memzero(body, total);
    free(body);
    return row;
}

struct shared_row *shared_row_sign(const struct node_pool *pool, struct wire_shared record,
                                   const struct shared_version *version)
{
    char *text = json_dumps(version->history, JSON_COMPACT);
    if (text == NULL && version->history != NULL)
        return NULL;

    struct ppn_slice history = ppn_slice(text, text != NULL ? strlen(text) : 0);
    if (version->value == NULL && history.size <= WIRE_SHARED_REMOVAL_HISTORY_MAX)
        record.removal_history = history;
    struct shared_row *row = version->value != NULL
                                 ? sign_value(pool, &record, version->value, history)
                                 : sign(pool, &record);
    free(text);
    return row;
}
