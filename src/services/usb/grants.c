// SPDX-License-Identifier: ISC
#include "services/usb/grants.h"

#include <stdio.h>
#include <string.h>

#include "node/vms/directory.h"

enum { KEY_MAX = sizeof("usb/") + sizeof(struct ppn_usb_device) };

static struct ppn_slice key_of(const struct ppn_usb_device *device, char key[static KEY_MAX])
{
    (void)snprintf(key, KEY_MAX, "usb/%s|%s|%s", device->id, device->port, device->serial);
    return ppn_slice(key, strlen(key));
}

struct usb_grantee usb_grantee(const struct ppn_request_id *id, const struct ppn_vm_config *config)
{
    struct usb_grantee vm = {.id = *id};
    if (ppn_vm_lock_sealed(&config->lock))
        memcpy(vm.key_id, config->lock.key_id, sizeof(vm.key_id));
    return vm;
}

bool usb_granted(const struct node_pool *pool, const struct ppn_usb_device *device,
                 const struct usb_grantee *vm)
{
    char key[KEY_MAX];
    struct usb_grantee stored = {0};
    size_t size = 0;
    return strcmp(device->node, pool->name) == 0 &&
           store_get_copy(pool->store, STORE_META, key_of(device, key), &stored, sizeof(stored),
                          &size) == PPN_OK &&
           memcmp(&stored, vm, sizeof(stored)) == 0;
}

void usb_grant(const struct node_pool *pool, const struct ppn_usb_device *device,
               const struct usb_grantee *vm, store_done_fn *done, void *context)
{
    char key[KEY_MAX];
    struct store_batch batch;
    store_batch_init(&batch);
    if (vm != NULL)
        store_batch_put(&batch, STORE_META, key_of(device, key), ppn_slice(vm, sizeof(*vm)));
    else
        store_batch_delete(&batch, STORE_META, key_of(device, key));
    store_commit(pool->store, &batch, done, context);
}

struct reading {
    const struct node_pool *pool;
    struct usb_claims *claims;
};

static bool add_claims(void *context, const struct node_vm *vm)
{
    const struct reading *reading = context;
    struct usb_claims *claims = reading->claims;
    struct usb_grantee grantee = usb_grantee(&vm->info.id, &vm->info.config);
    for (uint32_t slot = 0; slot < PPN_USB_DEVICES_MAX && claims->count < USB_CLAIMS_MAX; slot++) {
        struct usb_claim claim = {
            .device = ppn_usb_unpack(&vm->info.config.usb[slot]), .vm = vm->info.id, .slot = slot};
        memcpy(claim.vm_name, vm->info.config.name, sizeof(claim.vm_name));
        if (vm->info.status.state != PPN_VM_TRASHED &&
            usb_granted(reading->pool, &claim.device, &grantee))
            claims->list[claims->count++] = claim;
    }
    return true;
}

void usb_claims_read(const struct node_flows *flows, struct usb_claims *claims)
{
    claims->count = 0;
    node_vm_each(flows->directory, add_claims, &(struct reading){flows->pool, claims});
}
