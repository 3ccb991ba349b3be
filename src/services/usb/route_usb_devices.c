// SPDX-License-Identifier: ISC
/* The routes that list the USB devices of a machine, and attach or detach one. */

#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/model/rights.h"
#include "node/api/action.h"
#include "node/pool/shared_settings.h"
#include "services/backup/destination/repository.h"
#include "services/backup/destination/usb_client.h"
#include "services/backup/state/flow.h"
#include "services/replica/reply.h"
#include "services/usb/devices.h"
#include "services/usb/grants.h"
#include "vm/host/vm_host.h"

enum { POLL_MS = 20, TIMEOUT_S = 15 };

struct arguments {
    char device[PPN_NAME_MAX + 1];
};

static const struct api_field attach_fields[] = {
    {API_TEXT(struct arguments, device, "device"), .required = true}, API_FIELDS_END};
static const struct api_field detach_fields[] = {{API_TEXT(struct arguments, device, "device")},
                                                 API_FIELDS_END};

/* A request that waits for ppn-usb, then for the store, and then for QEMU. Each of these calls back
 * once, and the work ends in that callback if the client has disconnected. */
struct work {
    const struct node_flows *flows;
    struct api_request *request; /* NULL if the client has disconnected */
    struct node_vm vm;
    struct arguments arguments;
    struct ppn_usb_device device;
    struct os_timer timer;
    struct ppn_instant until;
};

static void on_gone(void *context, struct api_request *)
{
    struct work *work = context;
    work->request = NULL;
    if (!os_timer_armed(&work->timer))
        return;
    os_timer_stop(&work->timer);
    free(work);
}

/* Frees the work, and returns its request, which is answered if there is a failure. */
static struct api_request *finish(struct work *work, const struct ppn_failure *failure)
{
    struct api_request *request = work->request;
    free(work);
    if (request != NULL)
        api_request_watch(request, &(struct api_watch){.context = NULL});
    if (request != NULL && failure != NULL)
        api_reply_failure(request, failure);
    return request;
}

/* The answer is the VM, which includes the state of each device. */
static void await_round(void *context)
{
    struct work *work = context;
    const struct node_flows *flows = work->flows;
    if (usb_devices_busy(flows->usb_devices, &work->vm.info.id) &&
        !ppn_due(work->until, os_now(flows->pool->loop))) {
        os_timer_after(&work->timer, ppn_ms(POLL_MS));
        return;
    }
    struct node_vm vm = work->vm;
    node_serve_outcome(flows, finish(work, NULL), &vm, PPN_OK, NULL);
}

/* Returns NULL after it has answered the request with an error. */
static struct work *begin(const struct node_call *call)
{
    struct work *work = node_call_allocate(call, sizeof(*work));
    if (work == NULL)
        return NULL;
    *work = (struct work){.flows = call->flows, .request = call->request, .vm = call->vm};
    os_timer_init(&work->timer, call->flows->pool->loop, await_round, work);
    api_request_watch(call->request, &(struct api_watch){.context = work, .gone = on_gone});
    return work;
}

/* Stores `config`, and answers the request. Returns false if the VM was not changed. */
static bool change(struct work *work, struct ppn_vm_config *config)
{
    const struct node_flows *flows = work->flows;
    struct node_vm vm = work->vm;
    config->revision++;
    enum ppn_error error = vm_host_change(flows->host, &vm.info.id, config, &vm.info.ownership);
    if (error != PPN_OK) {
        node_serve_outcome(flows, finish(work, NULL), &vm, error, NULL);
        return false;
    }
    usb_devices_sync_now(flows->usb_devices, &vm.info.id);
    work->until = ppn_after(os_now(flows->pool->loop), ppn_seconds(TIMEOUT_S));
    await_round(work);
    return true;
}

/* ---- the list ---- */

/* A device may be a disk with the owner's data, so the permission to run a VM here is not
 * enough. */
static enum ppn_error check_asker(const struct node_call *call, struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    if ((node_rights(pool) & PPN_RIGHT_RENTED) != 0)
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "%s is rented; only your own machines can attach USB devices to VMs",
                        pool->name);
    if (!api_request_asker(call->request).local && !node_shared_trusted(pool, &call->asker))
        return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                             "only your own machines with the `operate` permission may use the USB "
                             "devices of %s; see {next}",
                             pool->name);
    return PPN_OK;
}

static void ask_list(const struct node_call *call, const struct arguments *arguments,
                     node_usb_fn *done)
{
    const struct node_backups *backups = call->flows->backups;
    struct ppn_failure failure;
    struct work *work = begin(call);
    if (work == NULL)
        return;
    work->arguments = *arguments;
    if (check_asker(call, &failure) != PPN_OK ||
        node_usb_ask(backups->usb,
                     json_pack("{s:s, s:o}", "verb", "device-list", "places",
                               node_repository_paths(backups, NULL)),
                     done, work, &failure) == NULL)
        (void)finish(work, &failure);
}

static void on_list(void *context, json_t *answer, const struct ppn_failure *failure)
{
    const struct node_flows *flows = ((struct work *)context)->flows;
    struct api_request *request = finish(context, failure);
    if (request == NULL || failure != NULL)
        return;
    const struct usb_view *view = usb_devices_view(flows->usb_devices, answer);
    json_t *devices = json_object_get(answer, "devices");
    for (uint32_t i = 0; i < view->list.count; i++) {
        const struct usb_claim *owner = usb_owner(&view->list, &view->claims, i);
        json_t *device = json_array_get(devices, i);
        (void)json_object_del(device, "number");
        if (owner == NULL)
            continue;
        (void)json_object_update_new(device, json_pack("{s:s, s:o}", "vm", owner->vm_name, "vm_id",
                                                       ppn_json_uuid(&owner->vm)));
        /* the program using the device is the VM's QEMU */
        if (owner->held == view->list.numbers[i])
            (void)json_object_del(device, "refusal");
    }
    api_reply_json(request, json_pack("{s:s, s:O}", "node", flows->pool->name, "devices", devices));
}

static void run_list(const struct node_call *call)
{
    if (node_call_is_for_here(call))
        ask_list(call, &(struct arguments){0}, on_list);
}

const struct node_action node_action_usb_devices = {.no_vm = true, .run = run_list};

/* ---- attach ---- */

/* Reads the VM again, which may have changed or gone meanwhile, and finds the slot for the device. */
static enum ppn_error find_slot(struct work *work, uint32_t *slot, struct ppn_failure *failure)
{
    struct ppn_vm_info *info = &work->vm.info;
    struct ppn_request_id id = info->id;
    struct ppn_packed_usb packed = ppn_usb_pack(&work->device);
    if (!vm_host_find(work->flows->host, &id, info))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "the VM has moved in the meantime; try again");
    if (node_tasks_check_free(work->flows->tasks, &id, failure) != PPN_OK)
        return failure->code;
    for (int or_empty = 0; or_empty <= 1; or_empty++)
        for (*slot = 0; *slot < PPN_USB_DEVICES_MAX; ++*slot)
            if (strcmp(info->config.usb[*slot].text, or_empty ? "" : packed.text) == 0)
                return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(DETACH, info->config.name),
                         "a VM can have at most %d USB devices; first detach one from %s: {next}",
                         PPN_USB_DEVICES_MAX, info->config.name);
}

static void on_granted(void *context, enum ppn_error error)
{
    struct work *work = context;
    struct ppn_failure failure;
    uint32_t slot = 0;
    (void)ppn_fail(&failure, PPN_ERROR_IO, "it cannot be recorded: %s", ppn_error_text(error));
    if (work->request == NULL || error != PPN_OK || find_slot(work, &slot, &failure) != PPN_OK) {
        (void)finish(work, &failure);
        return;
    }
    struct ppn_vm_config config = work->vm.info.config;
    config.usb[slot] = ppn_usb_pack(&work->device);
    (void)change(work, &config);
}

/* Sets work->device. */
static enum ppn_error choose(struct work *work, const json_t *answer, struct ppn_failure *failure)
{
    const struct usb_view *view = usb_devices_view(work->flows->usb_devices, answer);
    const char *node = work->flows->pool->name, *vm = work->vm.info.config.name;
    struct ppn_advice see = PPN_NEXT(LIST_USB_DEVICES, vm, node);
    uint32_t at = 0;
    enum ppn_error error =
        usb_choose(view->list.devices, view->list.count, work->arguments.device, &at);
    if (error != PPN_OK)
        return ppn_fail_with(failure, error, see,
                             error == PPN_ERROR_CONFLICT
                                 ? "%s has several such USB devices; name one by its port: {next}"
                                 : "%s, the VM's machine, has no such USB device; see {next}",
                             node);
    const struct usb_claim *owner = usb_owner(&view->list, &view->claims, at);
    const char *refusal =
        ppn_json_text(json_array_get(json_object_get(answer, "devices"), at), "refusal");
    const char *name = view->list.devices[at].name;
    if (owner != NULL && !ppn_request_id_equal(&owner->vm, &work->vm.info.id))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(DETACH, owner->vm_name),
                             "%s has this device; first detach it: {next}", owner->vm_name);
    if (refusal[0] != '\0' && (owner == NULL || owner->held != view->list.numbers[at]))
        return ppn_fail(failure, PPN_ERROR_REFUSED, "%s stays with %s: %s", name, node, refusal);
    if (owner == NULL && view->claims.count == USB_CLAIMS_MAX)
        return ppn_fail_with(failure, PPN_ERROR_FULL, see,
                             "a machine can attach at most %d USB devices to VMs; see {next}",
                             USB_CLAIMS_MAX);
    work->device = owner != NULL ? owner->device : usb_remember(&view->list, at);
    (void)ppn_text_copy(work->device.node, sizeof(work->device.node), node);
    return PPN_OK;
}

static void on_choices(void *context, json_t *answer, const struct ppn_failure *cause)
{
    struct work *work = context;
    struct ppn_failure failure;
    uint32_t slot = 0;
    /* The requester was checked against this VM, and find_slot reads the VM again. */
    struct usb_grantee grantee = usb_grantee(&work->vm.info.id, &work->vm.info.config);
    if (work->request == NULL || cause != NULL)
        (void)finish(work, cause);
    else if (choose(work, answer, &failure) != PPN_OK || find_slot(work, &slot, &failure) != PPN_OK)
        (void)finish(work, &failure);
    else
        usb_grant(work->flows->pool, &work->device, &grantee, on_granted, work);
}

static void run_attach(const struct node_call *call)
{
    ask_list(call, call->arguments, on_choices);
}

const struct node_action node_action_attach = {
    .arguments_size = sizeof(struct arguments), .fields = attach_fields, .run = run_attach};

/* ---- detach ---- */

static void run_detach(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    const char *typed = ((const struct arguments *)call->arguments)->device;
    struct ppn_vm_config config = call->vm.info.config;
    struct ppn_usb_device devices[PPN_USB_DEVICES_MAX];
    uint32_t first = 0;
    for (uint32_t slot = 0; slot < PPN_USB_DEVICES_MAX; slot++)
        devices[slot] = ppn_usb_unpack(&config.usb[slot]);
    bool all = json_object_get(call->body, "device") == NULL;
    enum ppn_error error = all ? PPN_OK : usb_choose(devices, PPN_USB_DEVICES_MAX, typed, &first);
    if (error != PPN_OK) {
        api_reply_with(call->request, error, PPN_NEXT(SHOW_VM, config.name),
                       "%s has %s; see {next}", config.name,
                       error == PPN_ERROR_CONFLICT ? "several such USB devices"
                                                   : "no such USB device");
        return;
    }
    uint32_t count = all ? PPN_USB_DEVICES_MAX : 1;
    memset(&config.usb[first], 0, count * sizeof(config.usb[0]));
    struct work *work = begin(call);
    if (work == NULL || !change(work, &config))
        return;
    /* End the grant, so that an old record of the VM that still names the device cannot get it. */
    struct usb_grantee grantee = usb_grantee(&call->vm.info.id, &config);
    for (uint32_t slot = first; slot < first + count; slot++)
        if (usb_granted(pool, &devices[slot], &grantee))
            usb_grant(pool, &devices[slot], NULL, NULL, NULL);
}

const struct node_action node_action_detach = {
    .arguments_size = sizeof(struct arguments), .fields = detach_fields, .run = run_detach};
