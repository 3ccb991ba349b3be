// SPDX-License-Identifier: ISC
#include "services/https/devices.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"
#include "node/reach/names_text.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/https/authority.h"

#define OLD_DEVICES_SETTING "https/old-devices" /* an array of keys */
#define USED_PREFIX         "https/used/"       /* followed by a key; the value is {} */

struct device_key {
    char text[PPN_HEX_MAX];
    char used_setting[sizeof(USED_PREFIX) + PPN_HEX_MAX];
};

static struct device_key key_of(const struct node_device *device)
{
    struct device_key key;
    ppn_hex(device->id.bytes, HTTPS_DEVICE_KEY_DIGITS / 2, key.text);
    (void)snprintf(key.used_setting, sizeof(key.used_setting), USED_PREFIX "%s", key.text);
    return key;
}

bool https_device_has_page(const struct node_device *device)
{
    return device->may != ADMISSION_MAY_NOTHING || device->person != 0;
}

struct name_search {
    const struct node_pool *pool;
    bool taken;
};

static bool check_vm(void *context, const struct node_vm *vm)
{
    struct name_search *search = context;
    if (strcmp(vm->info.config.name, NODE_PAGE_NAME) == 0) {
        const struct ownership_listing word = node_vm_word_of(search->pool, vm);
        search->taken |= !word.trashed && node_names_may_shorten(NODE_PAGE_NAME, &word);
    }
    return !search->taken;
}

bool https_page_name_taken(const struct node_flows *flows)
{
    struct node_member machine;
    struct name_search search = {.pool = flows->pool};

    node_vm_each(flows->directory, check_vm, &search);
    return search.taken || (node_member_by_name(flows->pool, NODE_PAGE_NAME, &machine) &&
                            node_names_lists_machine(machine.name, machine.rights));
}

enum https_device_state https_device_state(const struct node_flows *flows,
                                           const struct node_device *device)
{
    /* Only trusted members serve the VPN. */
    if (!device->vpn && !node_shared_trusted(flows->pool, &device->node))
        return HTTPS_DEVICE_UNTRUSTED_NODE;
    if (!https_is_on(flows))
        return HTTPS_DEVICE_NO_ROOT;
    if (https_page_name_taken(flows))
        return HTTPS_DEVICE_NAME_TAKEN;

    const json_t *old = node_shared_get(flows->shared, OLD_DEVICES_SETTING);
    const struct device_key key = key_of(device);
    bool is_old = old == NULL || ppn_json_has(old, key.text);
    return is_old && node_shared_get(flows->shared, key.used_setting) == NULL
               ? HTTPS_DEVICE_NOT_YET
               : HTTPS_DEVICE_REQUIRED;
}

bool https_has_old_devices(const struct node_flows *flows)
{
    return node_shared_get(flows->shared, OLD_DEVICES_SETTING) != NULL;
}

enum ppn_error https_list_old_devices(const struct node_flows *flows, node_shared_done_fn *done,
                                      void *context, struct ppn_failure *failure)
{
    json_auto_t *keys = json_array();
    struct node_device device;
    bool complete = keys != NULL;
    for (uint32_t cursor = 0; complete && node_device_next(flows->pool, &cursor, &device);) {
        const struct device_key key = key_of(&device);
        if (https_device_has_page(&device))
            complete = json_array_append_new(keys, json_string(key.text)) == 0;
    }
    return complete ? node_shared_set(flows->shared, OLD_DEVICES_SETTING, keys, NODE_SHARED_ALL,
                                      done, context, failure)
                    : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

/* If the setting cannot be stored, the device stays in the problem plain-http, and its next sign-in
 * is reported again. */
void https_device_used_tls(const struct node_flows *flows, struct ppn_slice id)
{
    json_auto_t *value = json_object();
    struct node_device device;
    struct ppn_failure failure;
    if (value == NULL || id.size < HTTPS_DEVICE_KEY_DIGITS)
        return;

    for (uint32_t cursor = 0; node_device_next(flows->pool, &cursor, &device);) {
        const struct device_key key = key_of(&device);
        if (memcmp(key.text, id.data, HTTPS_DEVICE_KEY_DIGITS) == 0 &&
            node_device_sees_page(flows->pool, &device) &&
            https_device_state(flows, &device) == HTTPS_DEVICE_NOT_YET)
            (void)!node_shared_set(flows->shared, key.used_setting, value, NODE_SHARED_ALL, NULL,
                                   NULL, &failure);
    }
}
