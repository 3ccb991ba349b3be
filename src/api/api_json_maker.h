// SPDX-License-Identifier: ISC
#pragma once

/* Builds a JSON object field by field, with one check for errors at the end. Only api_json*.c use
 * it. */

#include <arpa/inet.h>
#include <jansson.h>

#include "lib/base/advice_json.h"
#include "lib/base/id.h"
#include "lib/model/endpoint.h"

/* jansson's *_new functions fail on a NULL value. So checking each addition detects that memory ran
 * out. */
static inline void put(json_t *object, const char *key, json_t *value, bool *failed)
{
    if (json_object_set_new(object, key, value) != 0)
        *failed = true;
}

struct maker {
    json_t *object;
    bool failed;
};

static inline struct maker maker(void)
{
    json_t *object = json_object();
    return (struct maker){object, object == NULL};
}

static inline json_t *made(struct maker *m)
{
    if (!m->failed)
        return m->object;
    json_decref(m->object);
    return NULL;
}

static inline void add(struct maker *m, const char *key, json_t *value)
{
    put(m->object, key, value, &m->failed);
}

static inline void add_text(struct maker *m, const char *key, const char *text)
{
    if (text == NULL || text[0] == '\0')
        return;
    json_t *value = json_string(text);
    add(m, key, value != NULL ? value : json_string("?"));
}

static inline void add_advice(struct maker *m, const char *key, struct ppn_advice advice)
{
    if (ppn_advice_set(m->object, key, &advice) == NULL)
        m->failed = true;
}

static inline void add_u64(struct maker *m, const char *key, uint64_t value)
{
    add(m, key, json_integer(value > INT64_MAX ? INT64_MAX : (json_int_t)value));
}

static inline void add_i64(struct maker *m, const char *key, int64_t value)
{
    add(m, key, json_integer(value));
}

static inline void add_bool(struct maker *m, const char *key, bool value)
{
    add(m, key, json_boolean(value));
}

static inline void add_hex(struct maker *m, const char *key, const uint8_t *bytes, size_t size)
{
    char text[2 * 64 + 1]; /* large enough for a signature */
    ppn_hex(bytes, size, text);
    add_text(m, key, text);
}

static inline void add_node_id(struct maker *m, const char *key, const struct ppn_node_id *id)
{
    add_hex(m, key, id->bytes, sizeof(id->bytes));
}

static inline void add_address(struct maker *m, const char *key, const uint8_t *address)
{
    char text[INET6_ADDRSTRLEN];
    if (address == NULL || ppn_address_is_zero(address))
        return;
    bool ipv4 = ppn_address_is_ipv4(address);
    if (inet_ntop(ipv4 ? AF_INET : AF_INET6, address + (ipv4 ? 12 : 0), text, sizeof(text)) != NULL)
        add_text(m, key, text);
}
