// SPDX-License-Identifier: ISC
#include "vm/json/vm_json.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/model/tags.h"
#include "lib/model/vlan.h"
#include "lib/os/os_address.h"

/* ---- fields, by their tables ---- */

enum { BYTES_MAX = 80 }; /* the largest field is the wrapped key of a VM */

static json_t *sizes_value(const uint64_t *sizes, uint32_t count)
{
    json_t *array = json_array();

    for (uint32_t i = 0; i < count; i++) {
        if (json_array_append_new(array, json_integer((json_int_t)sizes[i])) != 0) {
            json_decref(array);
            return NULL;
        }
    }
    return array;
}

static json_t *labels_value(const struct ppn_label *labels, uint32_t count)
{
    json_t *object = json_object();
    for (uint32_t i = 0; i < count; i++) {
        if (json_object_set_new(object, labels[i].key, json_string(labels[i].value)) != 0) {
            json_decref(object);
            return NULL;
        }
    }
    return object;
}

static json_t *list_value(const char *list)
{
    json_t *array = json_array();

    while (*list != '\0') {
        size_t size = strcspn(list, ",");
        if (json_array_append_new(array, json_stringn(list, size)) != 0) {
            json_decref(array);
            return NULL;
        }
        list += size + (list[size] == ',');
    }
    return array;
}

json_t *vm_json_value(const struct ppn_field *field, const void *owner)
{
    const void *at = ppn_field_at(field, owner);
    char digits[2 * BYTES_MAX + 1];
    switch ((int)field->type) {
    case PPN_FIELD_BOOL:
        return json_boolean(ppn_field_number(field, owner));
    case PPN_FIELD_WORD:
        return json_string(ppn_field_valid(field, owner)
                               ? field->words[ppn_field_number(field, owner)]
                               : "unknown");
    case PPN_FIELD_TEXT:
        return (field->flags & PPN_FIELD_LIST) != 0 ? list_value(at) : json_string(at);
    case PPN_FIELD_BYTES:
        PPN_ASSERT(field->size <= BYTES_MAX);
        ppn_hex(at, field->size, digits);
        return json_string(digits);
    case PPN_FIELD_SIZES:
        return sizes_value(at, ppn_field_size_count(field, owner));
    case PPN_FIELD_LABELS:
        return labels_value(at, *ppn_field_label_count(field, owner));
    default: {
        uint64_t number = ppn_field_number(field, owner);
        return json_integer(number > INT64_MAX ? INT64_MAX : (json_int_t)number);
    }
    }
}

static enum ppn_error must_be(const struct ppn_field *field, const char *what,
                              struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_INVALID, "field \"%s\" must be %s", field->key, what);
}

static enum ppn_error read_number(const struct ppn_field *field, const json_t *value, void *owner,
                                  struct ppn_failure *failure)
{
    json_int_t number = json_integer_value(value);
    if (!json_is_integer(value) || number < 0 || (uint64_t)number < field->min ||
        (uint64_t)number > field->max)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "field \"%s\" must be a whole number from %" PRIu64 " to %" PRIu64,
                        field->key, field->min, field->max);
    ppn_field_set_number(field, owner, (uint64_t)number);
    return PPN_OK;
}

static enum ppn_error read_sizes(const struct ppn_field *field, const json_t *array, void *owner,
                                 struct ppn_failure *failure)
{
    uint64_t *sizes = ppn_field_at(field, owner);
    size_t capacity = field->size / sizeof(*sizes);

    for (size_t i = 0; i < capacity; i++)
        sizes[i] = (uint64_t)json_integer_value(json_array_get(array, i));
    if (json_is_array(array) && ppn_field_size_count(field, owner) == json_array_size(array) &&
        ppn_field_valid(field, owner))
        return PPN_OK;

    memset(sizes, 0, field->size);
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "field \"%s\" must be a list of up to %zu sizes, each from %" PRIu64
                    " to %" PRIu64 " bytes",
                    field->key, capacity, field->min, field->max);
}

static enum ppn_error read_word(const struct ppn_field *field, const char *word, void *owner,
                                struct ppn_failure *failure)
{
    char words[PPN_FAILURE_TEXT_MAX] = "";
    for (uint64_t i = 0; i <= field->max; i++) {
        if (strcmp(field->words[i], word) == 0) {
            ppn_field_set_number(field, owner, i);
            return PPN_OK;
        }
        size_t size = strlen(words);
        const char *joint = i == field->max ? " or " : ", ";
        (void)snprintf(words + size, sizeof(words) - size, "%s%s", i == 0 ? "" : joint,
                       field->words[i]);
    }
    return must_be(field, words, failure);
}

static enum ppn_error read_text(const struct ppn_field *field, const char *text, void *owner,
                                struct ppn_failure *failure)
{
    char *to = ppn_field_at(field, owner);
    if (strlen(text) >= field->size)
        return ppn_fail(failure, PPN_ERROR_INVALID, "field \"%s\" is over %u bytes", field->key,
                        field->size - 1);
    memset(to, 0, field->size);
    (void)ppn_text_copy(to, field->size, text);
    if (ppn_field_valid(field, owner))
        return PPN_OK;
    memset(to, 0, field->size);
    return ppn_fail(failure, PPN_ERROR_INVALID, "field \"%s\": %s", field->key,
                    field->rule != NULL ? field->rule : "it must not be empty");
}

static enum ppn_error read_labels(const struct ppn_field *field, const json_t *object, void *owner,
                                  struct ppn_failure *failure)
{
    struct ppn_label *labels = ppn_field_at(field, owner);
    uint32_t *count = ppn_field_label_count(field, owner);
    const char *key;
    json_t *value;
    if (!json_is_object(object))
        return must_be(field, "an object {\"key\":\"value\"}", failure);
    if (json_object_size(object) > PPN_LABELS_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID, "field \"%s\" has over %d labels", field->key,
                        PPN_LABELS_MAX);
    memset(labels, 0, field->size);
    *count = 0;
    json_object_foreach((json_t *)object, key, value)
    {
        struct ppn_label *label = &labels[*count];
        if (!ppn_name_valid(key))
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "label \"%.70s\": a key has 1 to 63 characters from a-z, 0-9 and '-'",
                            key);
        if (!json_is_string(value) || !ppn_label_value_valid(json_string_value(value)))
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "label \"%s\": a value is up to 63 printable characters without "
                            "space, quote, backslash, comma or '='",
                            key);
        (void)ppn_text_copy(label->key, sizeof(label->key), key);
        (void)ppn_text_copy(label->value, sizeof(label->value), json_string_value(value));
        (*count)++;
    }
    return PPN_OK;
}

static enum ppn_error read_list(const struct ppn_field *field, const json_t *array, void *owner,
                                struct ppn_failure *failure)
{
    char list[PPN_OUTBOUND_TEXT] = "";
    _Static_assert(sizeof(list) > PPN_TAGS_TEXT_MAX, "tags fit too");

    if (!json_is_array(array))
        return must_be(field, "a list of strings", failure);
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *item = json_string_value(json_array_get(array, i));
        size_t size = json_string_length(json_array_get(array, i));
        if ((field->flags & PPN_FIELD_TAGS) != 0 ? ppn_tags_add(list, item, size, failure)
                                                 : ppn_outbound_add(list, item, size, failure))
            return PPN_ERROR_INVALID;
    }

    return read_text(field, list, owner, failure);
}

enum ppn_error vm_json_read_value(const struct ppn_field *field, const json_t *value, void *owner,
                                  struct ppn_failure *failure)
{
    const char *text = json_string_value(value);
    switch ((int)field->type) {
    case PPN_FIELD_BOOL:
        if (!json_is_boolean(value))
            return must_be(field, "true or false", failure);
        ppn_field_set_number(field, owner, json_is_true(value));
        return PPN_OK;
    case PPN_FIELD_NUMBER:
    case PPN_FIELD_SIZE:
        return read_number(field, value, owner, failure);
    case PPN_FIELD_SIZES:
        return read_sizes(field, value, owner, failure);
    case PPN_FIELD_LABELS:
        return read_labels(field, value, owner, failure);
    default:
        break;
    }
    if ((field->flags & PPN_FIELD_LIST) != 0)
        return read_list(field, value, owner, failure);
    if (text == NULL)
        return must_be(field, "a text", failure);
    if (field->type == PPN_FIELD_WORD)
        return read_word(field, text, owner, failure);
    if (field->type == PPN_FIELD_TEXT)
        return read_text(field, text, owner, failure);
    if (ppn_unhex(text, ppn_field_at(field, owner), field->size) != PPN_OK)
        return must_be(field, "hex digits", failure);
    return PPN_OK;
}

bool vm_json_store(const struct ppn_fields *fields, const void *owner, json_t *object)
{
    for (uint32_t i = 0; i < fields->count; i++) {
        const struct ppn_field *field = &fields->rows[i];
        bool observed = (field->flags & PPN_FIELD_OBSERVED) != 0;
        if ((field->flags & PPN_FIELD_STORED) == 0)
            continue;
        if ((field->flags & PPN_FIELD_RARE) != 0 && ppn_field_is_zero(field, owner))
            continue;
        if (observed && json_object_get(object, "observed") == NULL &&
            json_object_set_new(object, "observed", json_object()) != 0)
            return false;
        if (json_object_set_new(observed ? json_object_get(object, "observed") : object, field->key,
                                vm_json_value(field, owner)) != 0)
            return false;
    }
    return true;
}

const char *vm_json_load(const struct ppn_fields *fields, const json_t *object, void *owner)
{
    const char *wrong = NULL;
    for (uint32_t i = 0; i < fields->count; i++) {
        const struct ppn_field *field = &fields->rows[i];
        bool observed = (field->flags & PPN_FIELD_OBSERVED) != 0;
        const json_t *value =
            json_object_get(observed ? json_object_get(object, "observed") : object, field->key);
        if ((field->flags & PPN_FIELD_STORED) == 0 ||
            (value == NULL && (field->flags & PPN_FIELD_OPTIONAL) != 0))
            continue;
        if (vm_json_read_value(field, value, owner, NULL) != PPN_OK && wrong == NULL)
            wrong = field->key;
    }
    return wrong;
}

/* ---- configs and addresses ---- */

#define PORT(member, type) PPN_FIELD(struct ppn_publication, member, #member, type)

enum { ADDRESS_TEXT = OS_ENDPOINT_TEXT + 4, STORED = PPN_FIELD_STORED };

static const struct ppn_field port_rows[] = {
    {PORT(port, NUMBER), .flags = STORED, .max = UINT16_MAX},
    {PORT(vm_port, NUMBER), .flags = STORED, .max = UINT16_MAX},
    {PORT(udp, BOOL), .flags = STORED},
    {PORT(node, BYTES), .flags = STORED},
    {PORT(domain, TEXT), .flags = STORED | PPN_FIELD_EMPTY, .valid = ppn_domain_valid},
    {PORT(signed_unix_ms, NUMBER), .flags = STORED, .max = INT64_MAX},
    {PORT(signer, BYTES), .flags = STORED},
    {PORT(signature, BYTES), .flags = STORED},
};
static const struct ppn_fields port_fields = {port_rows, sizeof(port_rows) / sizeof(port_rows[0])};

static const struct ppn_field mac_row = {PPN_FIELD(struct vm_address, lan_mac, "lan_mac", BYTES),
                                         .flags = STORED | PPN_FIELD_OPTIONAL};
static const struct ppn_fields mac_fields = {&mac_row, 1};

/* An interface on a VLAN has another key. An older release reads "lan_mac" even from a record that
 * it refuses, and would connect the running guest to the untagged LAN. */
static const struct ppn_field vlan_rows[] = {
    {PPN_FIELD(struct vm_address, lan_mac, "vlan_mac", BYTES), .flags = STORED},
    {PPN_FIELD(struct vm_address, lan_vlan, "lan_vlan", NUMBER), .flags = STORED, .min = 1,
     .max = PPN_VLAN_ID_MAX}};
static const struct ppn_fields vlan_fields = {vlan_rows, sizeof(vlan_rows) / sizeof(vlan_rows[0])};

/* "A.B.C.D/BITS", "V6", or "" when there is none. */
static bool store_ip(json_t *object, const char *key, const uint8_t ip[static 16], uint8_t bits)
{
    char bare[OS_ENDPOINT_TEXT] = "", text[ADDRESS_TEXT];
    if (!ppn_address_is_zero(ip))
        os_address_text(ip, bare);
    (void)snprintf(text, sizeof(text), "%s/%u", bare, bits);
    return json_object_set_new(object, key, json_string(bare[0] && bits > 0 ? text : bare)) == 0;
}

/* The address must be IPv4 if `bits` is given, and IPv6 otherwise. */
static bool load_ip(const json_t *object, const char *key, uint8_t ip[static 16], uint8_t *bits)
{
    const char *value = json_string_value(json_object_get(object, key));
    struct ppn_endpoint endpoint = {.port = 0};
    char text[ADDRESS_TEXT];
    if (value == NULL || !ppn_text_copy(text, sizeof(text), value))
        return false;
    if (text[0] == '\0')
        return true;
    char *slash = strchr(text, '/');
    long length = slash != NULL ? strtol(slash + 1, NULL, 10) : 0;
    if (slash != NULL)
        *slash = '\0';
    if (os_endpoint_parse(text, 0, &endpoint) != PPN_OK || endpoint.port != 0 ||
        ppn_address_is_ipv4(endpoint.address) != (bits != NULL) ||
        (bits != NULL ? length < 8 || length > 30 : slash != NULL))
        return false;
    memcpy(ip, endpoint.address, sizeof(endpoint.address));
    if (bits != NULL)
        *bits = (uint8_t)length;
    return true;
}

bool vm_json_store_address(const struct vm_address *address, json_t *object)
{
    return store_ip(object, "ipv4", address->ipv4, address->ipv4_range) &&
           store_ip(object, "ipv6", address->ipv6, 0) &&
           vm_json_store(address->lan_vlan != 0 ? &vlan_fields : &mac_fields, address, object);
}

const char *vm_json_load_address(const json_t *object, struct vm_address *address)
{
    bool tagged = json_object_get(object, "vlan_mac") != NULL;
    const char *wrong = vm_json_load(tagged ? &vlan_fields : &mac_fields, object, address);
    if (tagged && wrong != NULL)
        memset(address->lan_mac, 0, sizeof(address->lan_mac));
    if (!load_ip(object, "ipv6", address->ipv6, NULL))
        wrong = "ipv6";
    uint8_t bits = 0;
    if (!load_ip(object, "ipv4", address->ipv4, &bits))
        wrong = "ipv4";
    address->ipv4_range = bits;
    return wrong;
}

/* A config with data disks has this key instead of "disk_bytes". Older releases, which would
 * mistake the image for a single disk, require "disk_bytes", so they always refuse such a
 * config. */
#define SYSTEM_DISK_KEY "system_disk_bytes"

static bool rename_key(json_t *object, const char *from, const char *to)
{
    return json_object_set(object, to, json_object_get(object, from)) == 0 &&
           json_object_del(object, from) == 0;
}

static const char *load_config(const json_t *object, struct ppn_vm_config *config)
{
    if (json_object_get(object, SYSTEM_DISK_KEY) == NULL)
        return vm_json_load(&ppn_vm_config_fields, object, config);

    json_auto_t *renamed = json_copy((json_t *)object);
    bool found = rename_key(renamed, SYSTEM_DISK_KEY, "disk_bytes");
    const char *wrong = vm_json_load(&ppn_vm_config_fields, renamed, config);

    if (!found || json_object_get(object, "disk_bytes") != NULL)
        return SYSTEM_DISK_KEY;
    return wrong != NULL || ppn_demand_has_data_disks(&config->demand) ? wrong : "data_disks";
}

#define INTERNAL_KEY "internal_domains"

static json_t *config_json(const struct ppn_vm_config *config, const char *internal_key)
{
    json_t *object = json_object();
    bool ok = vm_json_store(&ppn_vm_config_fields, config, object) &&
              json_object_set_new(object, "published", json_array()) == 0;
    for (uint32_t i = 0; ok && i < config->publication_count; i++) {
        const struct ppn_publication *port = &config->publications[i];
        const char *key = ppn_publication_is_internal(port) ? internal_key : "published";
        json_t *each = json_object();
        if (json_object_get(object, key) == NULL)
            (void)json_object_set_new(object, key, json_array());
        ok = json_array_append_new(json_object_get(object, key), each) == 0 &&
             vm_json_store(&port_fields, port, each) &&
             store_ip(each, "address", port->address, port->address_bits);
    }
    if (ok && ppn_demand_has_data_disks(&config->demand))
        ok = rename_key(object, "disk_bytes", SYSTEM_DISK_KEY);
    if (ok)
        return object;
    json_decref(object);
    return NULL;
}

json_t *vm_config_to_json(const struct ppn_vm_config *config)
{
    return config_json(config, "published");
}

json_t *vm_config_to_backup_json(const struct ppn_vm_config *config)
{
    return config_json(config, INTERNAL_KEY);
}

static bool load_publications(const json_t *list, struct ppn_vm_config *config)
{
    if (!json_is_array(list) ||
        json_array_size(list) > PPN_PUBLICATIONS_OF_VM_MAX - config->publication_count)
        return false;
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct ppn_publication *port = &config->publications[config->publication_count++];
        const json_t *each = json_array_get(list, i);
        if (vm_json_load(&port_fields, each, port) != NULL ||
            !load_ip(each, "address", port->address, &port->address_bits))
            return false;
    }
    return true;
}

enum ppn_error vm_config_from_json(const json_t *object, struct ppn_vm_config *config,
                                   struct ppn_failure *failure)
{
    memset(config, 0, sizeof(*config));
    const char *wrong = load_config(object, config);
    if (!load_publications(json_object_get(object, "published"), config) && wrong == NULL)
        wrong = "published";
    const json_t *internal = json_object_get(object, INTERNAL_KEY);
    if (internal != NULL && !load_publications(internal, config) && wrong == NULL)
        wrong = INTERNAL_KEY;
    ppn_vm_config_resolved(config);
    config->demand.sealed = ppn_vm_lock_sealed(&config->lock);
    if (wrong != NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID, "\"%s\" is missing or wrong", wrong);
    return PPN_OK;
}

void vm_config_bind(struct ppn_vm_config *config, const struct ppn_request_id *id,
                    const struct vm_address *address)
{
    for (uint32_t i = 0; i < config->publication_count; i++) {
        struct ppn_publication *port = &config->publications[i];
        port->vm = *id;
        memcpy(port->ipv4, address->ipv4, sizeof(port->ipv4));
        memcpy(port->ipv6, address->ipv6, sizeof(port->ipv6));
    }
}
