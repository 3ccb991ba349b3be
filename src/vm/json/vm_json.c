// SPDX-License-Identifier: ISC
#include "vm/json/vm_json.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/endpoint.h"
#include "os/os_address.h"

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
           vm_json_store(&mac_fields, address, object);
}

const char *vm_json_load_address(const json_t *object, struct vm_address *address)
{
    const char *wrong = vm_json_load(&mac_fields, object, address);
    if (!load_ip(object, "ipv6", address->ipv6, NULL))
        wrong = "ipv6";
    uint8_t bits = 0;
    if (!load_ip(object, "ipv4", address->ipv4, &bits))
        wrong = "ipv4";
    address->ipv4_range = bits;
    return wrong;
}

json_t *vm_config_to_json(const struct ppn_vm_config *config)
{
    json_t *object = json_object();
    bool whole = vm_json_store(&ppn_vm_config_fields, config, object) &&
                 json_object_set_new(object, "published", json_array()) == 0;
    for (uint32_t i = 0; whole && i < config->publication_count; i++) {
        const struct ppn_publication *port = &config->publications[i];
        json_t *each = json_object();
        whole = json_array_append_new(json_object_get(object, "published"), each) == 0 &&
                vm_json_store(&port_fields, port, each) &&
                store_ip(each, "address", port->address, port->address_bits);
    }
    if (whole)
        return object;
    json_decref(object);
    return NULL;
}

static bool load_publications(const json_t *list, struct ppn_vm_config *config)
{
    if (!json_is_array(list) || json_array_size(list) > PPN_PUBLICATIONS_OF_VM_MAX)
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
    const char *wrong = vm_json_load(&ppn_vm_config_fields, object, config);
    if (!load_publications(json_object_get(object, "published"), config) && wrong == NULL)
        wrong = "published";
    ppn_vm_config_resolved(config);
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

const json_t *vm_json_item(const json_t *list, const char *key, const char *text)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *value = json_string_value(json_object_get(json_array_get(list, i), key));
        if (value && strcmp(value, text) == 0)
            return json_array_get(list, i);
    }
    return NULL;
}
