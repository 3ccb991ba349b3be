// SPDX-License-Identifier: ISC
#pragma once

/* Reading a JSON body and a query, strictly, by tables. A field that was read is removed. One that
 * is left at the end is unknown, which is an error. Absent fields leave the value as it was. Errors
 * name the field and what it should be. */

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "api/api_backend.h"
#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/model/field.h"
#include "lib/base/name.h"
#include "lib/base/slice.h"
#include "lib/model/vm_fields.h"

struct api_fields {
    json_t *object; /* owned */
    enum ppn_error error;
    struct ppn_failure *failure;
};

/* Parses; an empty body is {}. After any error all reading functions do nothing. */
struct api_fields api_fields_open(struct ppn_slice body, struct ppn_failure *failure);

/* Frees the fields and returns the first error. INVALID if a field was not read. */
enum ppn_error api_fields_close(struct api_fields *fields) PPN_CHECK;

/* Records an error, unless one is recorded already. */
void api_fields_fail(struct api_fields *fields, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* One row of a table that describes a body or a query: {API_TEXT(struct arguments, vm, "vm")}. */
struct api_field {
    struct ppn_field value;
    bool required;
    uint32_t fallback; /* for a number that is absent */
};

/* The last arguments set further members of the struct ppn_field. */
#define API_FIELD(owner, member, key, kind, ...)                                                   \
    .value = {PPN_FIELD(owner, member, key, kind), __VA_ARGS__}
#define API_BOOL(owner, member, key)         .value = {PPN_FIELD(owner, member, key, BOOL)}
#define API_NUMBER(owner, member, key, most) API_FIELD(owner, member, key, NUMBER, .max = (most))
#define API_POSITIVE(owner, member, key, most)                                                     \
    API_FIELD(owner, member, key, NUMBER, .min = 1, .max = (most))
#define API_TEXT(owner, member, key) API_FIELD(owner, member, key, TEXT, .flags = PPN_FIELD_EMPTY)
/* A text that is not empty, and for which `check` is true. */
#define API_CHECKED(owner, member, key, check, text)                                               \
    API_FIELD(owner, member, key, TEXT, .valid = (check), .rule = (text))
#define API_NAME(owner, member, key) API_CHECKED(owner, member, key, ppn_name_valid, ppn_name_rule)
#define API_FIELDS_END               {.value.key = NULL}

/* Reads the rows in their order into the struct that they describe. `table` may be NULL. */
void api_fields_read(struct api_fields *fields, const struct api_field *table, void *owner);

/* The same for the query. "?follow", "?follow=1" and "?follow=true" mean yes. A row that is neither
 * a number nor a bool needs a `rule` that can follow the words "must be". */
enum ppn_error api_parameters_read(const struct api_request *request, const struct api_field *table,
                                   void *owner, struct ppn_failure *failure) PPN_CHECK;

bool api_fields_has(const struct api_fields *fields, const char *key);
void api_field_bool(struct api_fields *fields, const char *key, bool *value);
/* The value itself, taken out of the object (caller releases), or NULL. */
json_t *api_field_take(struct api_fields *fields, const char *key);
/* The field "id", by which a request that is sent again is recognized. It is required. */
void api_field_id(struct api_fields *fields, struct ppn_request_id *id);
/* The fields of a VM's config that can be changed. */
void api_field_vm_change(struct api_fields *fields, struct ppn_vm_change *change);

/* The bodies of POST /v1/vms and POST /v1/placement, each into a zeroed struct api_run. */
void api_read_run(struct api_fields *fields, void *run);
void api_read_placement(struct api_fields *fields, void *run);

bool api_password_hash_valid(const char *text);
#define API_PASSWORD_HASH_RULE "as crypt(5) writes it"
