// SPDX-License-Identifier: ISC
#include "services/failover/takeover_losses.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/model/vm_fields.h"
#include "services/failover/takeover_ports.h"
#include "vm/json/vm_json.h"

enum { VALUE_TEXT = 128 };

static json_t *port_json(const struct ppn_publication *publication)
{
    char label[NODE_TAKEOVER_LABEL];
    node_takeover_port_label(publication, label);
    return publication->domain[0] != '\0' ? json_string(label)
                                          : json_sprintf("%s to %u", label, publication->vm_port);
}

json_t *node_takeover_settings(const struct ppn_vm_config *config)
{
    json_t *ports = json_array();
    for (uint32_t i = 0; i < config->publication_count; i++)
        (void)json_array_append_new(ports, port_json(&config->publications[i]));
    json_t *settings =
        json_pack("{sI so}", "revision", (json_int_t)config->revision, "ports", ports);
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        if (field->change != PPN_CHANGE_NEVER)
            (void)json_object_set_new(settings, field->key, vm_json_value(field, config));
    }
    return settings;
}

static const char *value_text(const struct ppn_field *field, const json_t *value,
                              char text[static VALUE_TEXT])
{
    int64_t number = json_integer_value(value);
    if (json_is_boolean(value))
        return json_is_true(value) ? "yes" : "no";
    if (json_is_string(value) && json_string_length(value) == 0)
        return strcmp(field->key, "group") == 0 ? "default" : "none";
    if (json_is_string(value))
        return json_string_value(value);
    if (field->type == PPN_FIELD_SIZE) {
        bool in_gib = number % (1 << 30) == 0;
        (void)snprintf(text, VALUE_TEXT, "%" PRId64 "%c", number >> (in_gib ? 30 : 20),
                       in_gib ? 'G' : 'M');
        return text;
    }
    size_t size = json_dumpb(value, text, VALUE_TEXT - 1, JSON_COMPACT | JSON_ENCODE_ANY);
    text[size < VALUE_TEXT ? size : 0] = '\0';
    return size < VALUE_TEXT ? text : "...";
}

static void add_fields(json_t *lost, const json_t *listed, const json_t *copied)
{
    char now[VALUE_TEXT], then[VALUE_TEXT];
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        const json_t *new = json_object_get(listed, field->key);
        const json_t *old = json_object_get(copied, field->key);
        if (field->change == PPN_CHANGE_NEVER || old == NULL || json_equal(new, old))
            continue;
        if (field->valid == ppn_outbound_valid || field->valid == ppn_router_valid) {
            (void)json_array_append_new(
                lost, json_sprintf("the change of %s; only rules that it had both before and after "
                                   "the change are kept",
                                   field->key));
            continue;
        }
        if (strcmp(field->key, "no_internet") == 0 && json_is_true(new))
            continue; /* a failover keeps this restriction */
        if (strcmp(field->key, "vlan") == 0 && json_integer_value(new) != 0 &&
            json_is_true(json_object_get(copied, "lan")))
            continue; /* and a new VLAN */
        (void)json_array_append_new(
            lost, json_sprintf("the change of %s to %s; it is %s again",
                               field->option != NULL ? field->option : field->key,
                               value_text(field, new, now), value_text(field, old, then)));
    }
}

static void add_ports(json_t *lost, const json_t *ports, const json_t *others, const char *before,
                      const char *after)
{
    for (size_t i = 0; i < json_array_size(ports) && i < PPN_PUBLICATIONS_OF_VM_MAX; i++) {
        const json_t *port = json_array_get(ports, i);
        bool alone = json_is_string(port);
        for (size_t k = 0; alone && k < json_array_size(others); k++)
            alone = !json_equal(port, json_array_get(others, k));
        if (alone)
            (void)json_array_append_new(
                lost, json_sprintf("%s%s%s", before, json_string_value(port), after));
    }
}

json_t *node_takeover_losses(const struct ppn_vm_info *listed, const json_t *offer)
{
    const json_t *copied = json_object_get(offer, "settings");
    json_t *lost = json_array(), *settings = node_takeover_settings(&listed->config);
    if (listed->config.revision > json_integer_value(json_object_get(copied, "revision"))) {
        const json_t *new = json_object_get(settings, "ports");
        const json_t *old = json_object_get(copied, "ports");
        add_ports(lost, old, new, "the closing of ", "; it is open again");
        add_ports(lost, new, old, "the publishing of ", "");
        add_fields(lost, settings, copied);
    }
    json_decref(settings);
    return lost;
}
