// SPDX-License-Identifier: ISC
#include "services/usb/devices.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "lib/os/os_poll.h"
#include "services/backup/destination/repository.h"
#include "services/backup/destination/usb_client.h"
#include "services/backup/state/flow.h"
#include "services/usb/grants.h"
#include "services/usb/sysfs/sysfs.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/vm_host.h"
#include "vm/job/vm_block.h"
#include "vm/job/vm_control.h"
#include "vm/qemu/vm_argv.h"
#include "vm/qemu/vm_qmp.h"

#define QEMU_ID "usb-host-%" PRIu32 "-" /* contains the slot; the device's number is appended */
/* distinguishes our descriptors from those of the disks */
#define FD_OPAQUE "usb"

/* The port is given explicitly, because QEMU would otherwise put a slow hub into the last port. The
 * first port may be used by the tablet. */
enum { FIRST_PORT = 2 };
enum { POLL_S = 2, ID_MAX = 32 };
/* QEMU leaks a descriptor for each device that it fails to open, so such a failure is rarely
 * retried. */
enum { RETRY_BUSY_S = 1, RETRY_S = 60, RETRY_QEMU_S = 3600 };

/* A QEMU, for as long as the connection to it lasts. */
struct guest {
    LIST_ENTRY(guest) link;
    struct usb_devices *devices;
    struct ppn_request_id id;
    struct vm_qmp_call watch;
    struct vm_script script;
    uint32_t held[PPN_USB_DEVICES_MAX]; /* the numbers of QEMU's devices, or 0 */
    bool passed_fd;
    /* The inputs of the last round, and the latest time at which the next one is due. */
    uint32_t revision;
    uint64_t stamp;
    struct ppn_instant due_at;
    /* The state of the current round. */
    struct ppn_packed_usb config[PPN_USB_DEVICES_MAX];
    struct usb_grantee grantee;
    struct ppn_vm_status found; /* only the USB fields are used */
    bool has_controller;
    uint32_t wanted[PPN_USB_DEVICES_MAX], slot;
    struct node_usb_call *call;
    int fd;
};

struct usb_devices {
    const struct node_flows *flows;
    struct os_timer timer;
    LIST_HEAD(, guest) guests;
};

static struct guest *find_guest(const struct usb_devices *devices, const struct ppn_request_id *vm)
{
    struct guest *guest;
    LIST_FOREACH (guest, &devices->guests, link)
        if (ppn_request_id_equal(&guest->id, vm))
            break;
    return guest;
}

static void take_text(char *to, size_t capacity, const json_t *object, const char *key)
{
    ppn_usb_text(to, capacity, ppn_json_text(object, key), strlen(ppn_json_text(object, key)));
}

const struct usb_view *usb_devices_view(const struct usb_devices *devices, const json_t *answer)
{
    static struct usb_view view;
    const json_t *all = json_object_get(answer, "devices");
    view.list.count = 0;
    for (size_t i = 0; i < json_array_size(all) && i < USB_PLUGGED_MAX; i++) {
        const json_t *one = json_array_get(all, i);
        struct ppn_usb_device *device = &view.list.devices[view.list.count++];
        take_text(device->id, sizeof(device->id), one, "id");
        take_text(device->port, sizeof(device->port), one, "port");
        take_text(device->serial, sizeof(device->serial), one, "serial");
        take_text(device->name, sizeof(device->name), one, "name");
        view.list.numbers[i] = (uint32_t)ppn_json_count(one, "number");
    }
    usb_claims_read(devices->flows, &view.claims);
    for (uint32_t i = 0; i < view.claims.count; i++) {
        struct usb_claim *claim = &view.claims.list[i];
        const struct guest *guest = find_guest(devices, &claim->vm);
        claim->held = guest != NULL ? guest->held[claim->slot] : 0;
    }
    return &view;
}

/* ---- requests to ppn-usb ---- */

static void on_answer(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct guest *guest = context;
    const json_t *fd = json_object_get(answer, "fd");
    guest->call = NULL;
    json_decref(guest->script.kept);
    guest->script.kept = json_incref(answer);
    if (fd != NULL)
        guest->fd = fcntl((int)json_integer_value(fd), F_DUPFD_CLOEXEC, 1);
    vm_script_resume(&guest->script, failure);
}

static void stop_asking(struct vm_script *script)
{
    struct guest *guest = script->owner;
    node_usb_cancel(guest->call);
    guest->call = NULL;
}

/* The answer goes to script->kept. */
static void ask(struct vm_script *script, json_t *request)
{
    struct guest *guest = script->owner;
    struct ppn_failure failure;
    guest->call =
        node_usb_ask(guest->devices->flows->backups->usb, request, on_answer, guest, &failure);
    if (guest->call != NULL)
        vm_script_suspend(script, stop_asking);
    else
        vm_script_fail_with(script, &failure);
}

/* The device may have been unplugged, so a failure is ignored. */
static void on_released(void *, json_t *, const struct ppn_failure *)
{
}

/* QEMU normally returns a device to the kernel's drivers, but not when it is killed. */
static void release(const struct guest *guest, uint32_t number)
{
    struct ppn_failure unused;
    (void)node_usb_ask(
        guest->devices->flows->backups->usb,
        json_pack("{s:s, s:I}", "verb", "device-release", "number", (json_int_t)number),
        on_released, NULL, &unused);
}

/* ---- a round: what is, and what should be ---- */

static void set_failed(struct guest *guest, uint32_t slot, const struct ppn_failure *why)
{
    struct ppn_vm_status *found = &guest->found;
    int64_t pause_s = why->code == PPN_ERROR_BUSY                       ? RETRY_BUSY_S
                      : guest->script.refusal.code == PPN_ERROR_REFUSED ? RETRY_QEMU_S
                                                                        : RETRY_S;
    struct ppn_instant retry_at = ppn_after(os_now(guest->script.loop), ppn_seconds(pause_s));
    found->usb[slot] = PPN_USB_FAILED;
    if (found->usb_note[0] == '\0')
        ppn_usb_text(found->usb_note, sizeof(found->usb_note), why->text, strlen(why->text));
    if (ppn_before(retry_at, guest->due_at))
        guest->due_at = retry_at;
}

static uint32_t number_in(const json_t *children, uint32_t slot)
{
    char prefix[ID_MAX];
    (void)snprintf(prefix, sizeof(prefix), QEMU_ID, slot);
    for (size_t i = 0; i < json_array_size(children); i++) {
        const char *name = ppn_json_text(json_array_get(children, i), "name");
        if (strncmp(name, prefix, strlen(prefix)) == 0)
            return (uint32_t)strtoul(name + strlen(prefix), NULL, 10);
    }
    return 0;
}

static void ask_list(struct vm_script *script)
{
    ask(script, json_pack("{s:s}", "verb", "device-list"));
}

static void read_qemu(struct vm_script *script)
{
    static vm_script_step *const steps[] = {ask_list, NULL};
    struct guest *guest = script->owner;
    for (uint32_t slot = 0; slot < PPN_USB_DEVICES_MAX; slot++)
        guest->held[slot] = number_in(script->result, slot);
    guest->has_controller |= ppn_json_item(script->result, "name", VM_USB_CONTROLLER) != NULL;
    if (ppn_usb_count(guest->config, guest->devices->flows->pool->name, NULL) > 0)
        vm_script_attempt(script, steps);
}

static void plan_slot(struct guest *guest, uint32_t slot)
{
    const struct node_pool *pool = guest->devices->flows->pool;
    struct usb_claim claim = {.device = ppn_usb_unpack(&guest->config[slot]),
                              .held = guest->held[slot]};
    uint32_t index = 0;
    if (strcmp(claim.device.node, pool->name) != 0) {
        guest->found.usb[slot] = PPN_USB_ELSEWHERE;
        return;
    }
    if (!usb_granted(pool, &claim.device, &guest->grantee)) {
        set_failed(guest, slot,
                   &PPN_FAILURE(PPN_ERROR_REFUSED,
                                "it was given to another VM, or to this one before it was "
                                "sealed or got a new key; attach it again"));
        return;
    }
    if (guest->script.caught.code != PPN_OK) { /* ppn-usb gave no list */
        guest->wanted[slot] = claim.held;
        set_failed(guest, slot, &guest->script.caught);
        return;
    }
    const struct usb_view *view = usb_devices_view(guest->devices, guest->script.kept);
    enum ppn_error error = usb_find(&view->list, &view->claims, &claim, &index);
    if (error == PPN_ERROR_CONFLICT)
        set_failed(guest, slot,
                   &PPN_FAILURE(error, "identical devices are plugged in; unplug the others, or "
                                       "detach it and attach the right one by its port"));
    else if (error != PPN_OK)
        guest->found.usb[slot] = PPN_USB_UNPLUGGED;
    else if (!guest->has_controller)
        guest->found.usb[slot] = PPN_USB_NEEDS_RESTART;
    else
        guest->wanted[slot] = view->list.numbers[index];
}

static void plan(struct vm_script *script)
{
    struct guest *guest = script->owner;
    memset(guest->wanted, 0, sizeof(guest->wanted));
    for (uint32_t slot = 0; slot < PPN_USB_DEVICES_MAX; slot++)
        if (guest->config[slot].text[0] != '\0')
            plan_slot(guest, slot);
    guest->slot = 0;
}

/* ---- a round: the changes ---- */

static json_t *qemu_id(uint32_t slot, uint32_t number)
{
    return json_sprintf(QEMU_ID "%" PRIu32, slot, number);
}

static void unplug_unwanted(struct vm_script *script)
{
    struct guest *guest = script->owner;
    for (uint32_t slot = 0; slot < PPN_USB_DEVICES_MAX; slot++) {
        uint32_t number = guest->held[slot];
        if (number == 0 || number == guest->wanted[slot])
            continue;
        guest->held[slot] = 0;
        vm_script_again(script);
        vm_script_command(script, "device_del", json_pack("{s:o}", "id", qemu_id(slot, number)));
        return;
    }
}

static void open_device(struct vm_script *script)
{
    struct guest *guest = script->owner;
    ask(script, json_pack("{s:s, s:I, s:o}", "verb", "device-open", "number",
                          (json_int_t)guest->wanted[guest->slot], "places",
                          node_repository_paths(guest->devices->flows->backups, NULL)));
}

static void pass_device(struct vm_script *script)
{
    struct guest *guest = script->owner;
    guest->passed_fd = true;
    vm_script_command_fd(script, "add-fd", json_pack("{s:s}", "opaque", FD_OPAQUE), guest->fd);
    os_close(&guest->fd);
}

/* QEMU keeps a copy of the descriptor for as long as it has the device, so the descriptor set is
 * removed at once. */
static void add_device(struct vm_script *script)
{
    struct guest *guest = script->owner;
    json_int_t set = (json_int_t)ppn_json_count(script->result, "fdset-id");
    vm_script_command(script, "device_add",
                      json_pack("{s:s, s:o, s:o, s:o}", "driver", "usb-host", "id",
                                qemu_id(guest->slot, guest->wanted[guest->slot]), "port",
                                json_sprintf("%" PRIu32, FIRST_PORT + guest->slot), "hostdevice",
                                json_sprintf(VM_BLOCK_FD_SET "%" JSON_INTEGER_FORMAT, set)));
    vm_script_send(script, "remove-fd", json_pack("{s:I}", "fdset-id", set));
}

static void plug(struct vm_script *script)
{
    static vm_script_step *const steps[] = {open_device, pass_device, add_device, NULL};
    const struct guest *guest = script->owner;
    script->caught = script->refusal = (struct ppn_failure){0};
    if (guest->wanted[guest->slot] != guest->held[guest->slot])
        vm_script_attempt(script, steps);
}

static void next_slot(struct vm_script *script)
{
    struct guest *guest = script->owner;
    uint32_t slot = guest->slot++;
    os_close(&guest->fd);
    if (script->caught.code != PPN_OK) {
        set_failed(guest, slot, &script->caught);
    } else if (guest->wanted[slot] != 0) {
        guest->held[slot] = guest->wanted[slot];
        guest->found.usb[slot] = PPN_USB_ATTACHED;
    }
    if (guest->slot < PPN_USB_DEVICES_MAX)
        vm_script_go_to(script, plug);
}

/* While its guest is paused, as at the end of a live move, QEMU 7.2 does not close a descriptor that
 * is removed. It would keep its access to the device after a detach. */
static void remove_fd_sets(struct vm_script *script)
{
    for (size_t i = 0; i < json_array_size(script->result); i++) {
        const json_t *set = json_array_get(script->result, i);
        if (ppn_json_item(json_object_get(set, "fds"), "opaque", FD_OPAQUE) != NULL)
            vm_script_send(
                script, "remove-fd",
                json_pack("{s:I}", "fdset-id", (json_int_t)ppn_json_count(set, "fdset-id")));
    }
}

static void query_fd_sets(struct vm_script *script)
{
    vm_script_command(script, "query-fdsets", NULL);
}

static void on_round_over(void *context, const struct ppn_failure *failure)
{
    struct guest *guest = context;
    const struct vm_record *record = vm_host_record(guest->devices->flows->host, &guest->id);
    for (uint32_t slot = 0; failure != NULL && slot < PPN_USB_DEVICES_MAX; slot++)
        set_failed(guest, slot, failure);
    if (record != NULL && record->config.revision == guest->revision)
        vm_host_set_usb(guest->devices->flows->host, &guest->id, &guest->found);
    else
        os_timer_after(&guest->devices->timer, ppn_ms(0));
}

static void begin_round(struct guest *guest, const struct ppn_vm_config *config, uint64_t stamp)
{
    static vm_script_step *const steps[] = {
        vm_control_query_devices, read_qemu, plan, unplug_unwanted, plug, next_slot, query_fd_sets,
        remove_fd_sets,           NULL};
    guest->revision = config->revision;
    guest->stamp = stamp;
    guest->grantee = usb_grantee(&guest->id, config);
    guest->due_at = PPN_NEVER;
    guest->found = (struct ppn_vm_status){0};
    guest->has_controller = ppn_demand_by_hand(&config->demand);
    memcpy(guest->config, config->usb, sizeof(guest->config));
    vm_script_begin(&guest->script,
                    &(struct vm_plan){.steps = steps, .done = on_round_over, .context = guest});
}

/* ---- the guests ---- */

static void free_guest(struct guest *guest)
{
    LIST_REMOVE(guest, link);
    vm_script_close(&guest->script);
    vm_qmp_cancel(&guest->watch);
    os_close(&guest->fd);
    free(guest);
}

static void on_event(void *context, const char *name, json_t *)
{
    struct guest *guest = context;
    if (name != NULL && guest->passed_fd && strcmp(name, "RESUME") == 0)
        guest->due_at = (struct ppn_instant){0};
    if (name != NULL)
        return;
    for (uint32_t slot = 0; slot < PPN_USB_DEVICES_MAX; slot++)
        if (guest->held[slot] != 0)
            release(guest, guest->held[slot]);
    vm_host_set_usb(guest->devices->flows->host, &guest->id, &(struct ppn_vm_status){0});
    free_guest(guest);
}

static struct vm_qmp *qmp_of(const struct vm_script *script)
{
    return vm_qmp_watched(&((const struct guest *)script->owner)->watch);
}

/* A VM without devices gets a round too, because the last daemon may have ended during `ppn
 * detach`. */
static struct guest *guest_of(struct usb_devices *devices, const struct ppn_request_id *vm)
{
    struct guest *guest = find_guest(devices, vm);
    struct vm_qmp *qmp = vm_host_qmp(devices->flows->host, vm);
    if (guest != NULL || !vm_qmp_negotiated(qmp))
        return guest;
    guest = malloc(sizeof(*guest));
    if (guest == NULL)
        return NULL;
    *guest = (struct guest){.devices = devices, .id = *vm, .fd = -1};
    vm_script_init(&guest->script, devices->flows->pool->loop, NULL, guest);
    guest->script.find_qmp = qmp_of;
    vm_qmp_watch(&guest->watch, guest->script.loop, qmp, on_event, guest);
    LIST_INSERT_HEAD(&devices->guests, guest, link);
    return guest;
}

static void on_poll(void *context)
{
    struct usb_devices *devices = context;
    const struct node_pool *pool = devices->flows->pool;
    const struct vm_record *record;
    os_timer_poll(&devices->timer, ppn_seconds(POLL_S));
    for (uint32_t i = 0; (record = vm_host_record_at(devices->flows->host, i)) != NULL; i++) {
        struct guest *guest = guest_of(devices, &record->id);
        if (guest == NULL || guest->script.active)
            continue;
        uint64_t stamp =
            ppn_usb_count(record->config.usb, pool->name, NULL) > 0 ? usb_sysfs_stamp() : 0;
        if (record->config.revision != guest->revision || stamp != guest->stamp ||
            ppn_due(guest->due_at, os_now(pool->loop)))
            begin_round(guest, &record->config, stamp);
    }
}

void usb_devices_sync_now(struct usb_devices *devices, const struct ppn_request_id *vm)
{
    struct guest *guest = guest_of(devices, vm);
    if (guest != NULL)
        guest->due_at = (struct ppn_instant){0};
    os_timer_after(&devices->timer, ppn_ms(0));
}

bool usb_devices_busy(const struct usb_devices *devices, const struct ppn_request_id *vm)
{
    const struct guest *guest = find_guest(devices, vm);
    return guest != NULL &&
           (guest->script.active || ppn_due(guest->due_at, os_now(guest->script.loop)));
}

struct usb_devices *usb_devices_open(const struct node_flows *flows)
{
    struct usb_devices *devices = calloc(1, sizeof(*devices));
    if (devices == NULL)
        return NULL;
    devices->flows = flows;
    os_timer_init(&devices->timer, flows->pool->loop, on_poll, devices);
    os_timer_after(&devices->timer, ppn_seconds(POLL_S));
    return devices;
}

void usb_devices_close(struct usb_devices *devices)
{
    if (devices == NULL)
        return;
    for (struct guest *guest = LIST_FIRST(&devices->guests), *next; guest != NULL; guest = next) {
        next = LIST_NEXT(guest, link);
        free_guest(guest);
    }
    os_timer_stop(&devices->timer);
    free(devices);
}
