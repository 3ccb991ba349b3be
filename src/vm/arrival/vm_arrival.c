// SPDX-License-Identifier: ISC
#include "vm/arrival/vm_arrival.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "lib/host/prerequisites.h"
#include "lib/model/disk_layout.h"
#include "lib/model/vm_fields.h"
#include "vm/arrival/vm_arrival_internal.h"
#include "vm/arrival/vm_verify.h"
#include "vm/disk/vm_pack.h"
#include "vm/disk/vm_snapshots.h"
#include "vm/disk/vm_vmgenid.h"
#include "vm/guest/vm_seed.h"
#include "vm/host/control/vm_aside.h"
#include "vm/host/state/vm_encrypted.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_own_disk.h"
#include "vm/host/state/vm_shared.h"
#include "vm/net/vm_address.h"
#include "vm/qemu/vm_uefi.h"

struct vm_arrival *vm_arrival_at(const struct vm_host *host, uint32_t index)
{
    return host->expected[index]->arrival;
}

struct vm_arrival *vm_arrival_find(const struct vm_host *host, const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < host->expected_count; i++)
        if (ppn_request_id_equal(&host->expected[i]->record.id, id))
            return vm_arrival_at(host, i);
    return NULL;
}

uint32_t vm_host_arrivals(const struct vm_host *host,
                          struct ppn_request_id ids[static VM_ARRIVALS_MAX])
{
    for (uint32_t i = 0; i < host->expected_count; i++)
        ids[i] = host->expected[i]->record.id;
    return host->expected_count;
}

const struct vm_record *vm_arrival_record(const struct vm_arrival *arrival)
{
    return &arrival->expected.record;
}

const char *vm_arrival_directory(const struct vm_arrival *arrival)
{
    return arrival->script.directory;
}

void vm_arrival_path(const struct vm_arrival *arrival, uint32_t layer,
                     char path[static VM_PATH_MAX + 1])
{
    uint32_t file = layer == VM_LAYER_PACK ? layer : vm_arrival_top(arrival) + layer;
    vm_move_path(arrival->script.directory, file, path);
}

uint32_t vm_arrival_layers(const struct vm_arrival *arrival)
{
    return arrival->layers;
}

void vm_arrival_pin(struct vm_arrival *arrival, const char *node)
{
    struct ppn_demand *demand = &arrival->expected.record.config.demand;
    if (demand->node[0] && ppn_name_valid(node))
        (void)ppn_text_copy(demand->node, sizeof(demand->node), node);
}

void vm_arrival_note_move(struct vm_arrival *arrival, uint64_t epoch)
{
    vm_vmgenid_note_move(&arrival->expected.record, epoch);
}

void vm_arrival_amend(struct vm_arrival *arrival, const struct ppn_vm_config *config, bool wanted)
{
    struct vm_record *record = &arrival->expected.record;
    record->config = *config;
    record->want_running = wanted;
    record->status.state = wanted ? PPN_VM_WAITING : PPN_VM_STOPPED;
}

void vm_arrival_set_balloon(struct vm_arrival *arrival, const struct ppn_balloon_status *known)
{
    arrival->expected.record.status.balloon =
        (struct ppn_balloon_status){.state = known->state, .boot_bytes = known->boot_bytes};
    arrival->expected.from_replica = true;
}

static struct vm_arrival *add(struct vm_host *host, const struct vm_record *record)
{
    char directory[VM_PATH_MAX + 1];
    struct vm_arrival *arrival = calloc(1, sizeof(*arrival));
    if (!arrival)
        return NULL;
    vm_move_directory(host->incoming, &record->id, directory);
    vm_scope_init(&arrival->scope, &arrival->script, host, &record->id, directory, arrival);
    arrival->expected.record = *record;
    arrival->expected.arrival = arrival;
    arrival->directory_fd = -1;
    host->expected[host->expected_count++] = &arrival->expected;
    return arrival;
}

void vm_arrival_free(struct vm_arrival *arrival)
{
    struct vm_host *host = arrival->scope.host;
    for (uint32_t i = 0; i < host->expected_count; i++)
        if (host->expected[i] == &arrival->expected)
            host->expected[i] = host->expected[--host->expected_count];
    vm_script_close(&arrival->script);
    vm_arrival_disconnect(arrival);
    free(arrival->seed);
    free(arrival->stored);
    free(arrival);
}

void vm_arrival_discard(struct vm_arrival *arrival)
{
    struct ppn_failure failure = {0};
    if (!arrival)
        return;
    vm_script_cancel(&arrival->script);
    vm_arrival_disconnect(arrival);
    vm_arrival_drop_guest(arrival);
    if (vm_move_delete(arrival->script.directory, &failure))
        ppn_log(PPN_LOG_WARN, "vm-arrival", "cause=\"%s\"", failure.text);
    vm_arrival_free(arrival);
}

void vm_arrival_detach(struct vm_arrival *arrival)
{
    arrival->done = NULL;
    if (!arrival->accepting)
        arrival->script.plan.done = NULL;
}

/* ---- the record ---- */

/* The seed is written first, so that every folder with a record has a seed. */
static enum ppn_error write_record(struct vm_work *work)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = os_path_join(path, sizeof(path), work->directory, "seed.img");
    if (!error && work->data)
        error = os_file_replace(path, ppn_slice(work->data, work->bytes), 0600, &work->failure);
    if (!error)
        error = vm_file_write(work->directory, work->text, &work->failure);
    return error ? error : os_directory_sync(work->other, &work->failure);
}

static void start_writing(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct vm_work work = {.run = write_record,
                           .text = vm_file_text(&arrival->expected.record),
                           .data = arrival->seed ? malloc(VM_SEED_BYTES_MAX) : NULL,
                           .bytes = vm_seed_bytes(&arrival->expected.record.config)};
    if (!work.text || (arrival->seed && !work.data)) {
        free(work.text);
        free(work.data);
        vm_script_fail(script, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    if (arrival->stored && strcmp(arrival->stored, work.text) == 0) {
        free(work.text);
        free(work.data);
        vm_script_return(script);
        return;
    }

    free(arrival->stored);
    arrival->stored = NULL;
    if (work.data)
        memcpy(work.data, arrival->seed, work.bytes);
    memcpy(work.other, script->scope->host->incoming, sizeof(work.other));
    vm_script_work(script, &work);
}

static void note_written(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;

    arrival->stored = strdup(script->text);
    free(arrival->seed);
    arrival->seed = NULL;
}

void vm_arrival_write_record(struct vm_script *script)
{
    static vm_script_step *const steps[] = {start_writing, note_written, NULL};
    vm_script_call(script, steps);
}

/* Keeps the fields that describe the VM itself, and clears those that applied only on its previous
 * node. */
static void make_local(struct vm_record *record, uint32_t slot, bool kvm,
                       enum ppn_isolation isolation)
{
    record->slot = slot;
    record->kvm = kvm;
    record->status.isolation = isolation;
    record->status.state = record->want_running ? PPN_VM_WAITING : PPN_VM_STOPPED;
    record->status.reason[0] = record->status.reason_advice.text[0] = 0;
    record->transit = (struct vm_transit){0};
    record->status.balloon.share_bytes = 0; /* a share is valid only on the machine that set it */
    record->status.balloon.exceeded = false;
    record->ownership.standing = PPN_STANDING_HELD;
    record->removing = false;
    record->trash_hours = 0;
    record->disk = VM_DISK_KEPT;
}

static enum ppn_error parse_record(struct ppn_slice text, const struct ppn_request_id *id,
                                   struct vm_record *record, struct ppn_failure *failure)
{
    *record = (struct vm_record){0};
    if (text.size >= VM_FILE_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the VM's record is too long");
    enum ppn_error error = vm_file_parse(text, record, failure);
    if (!error && !ppn_request_id_equal(&record->id, id))
        error = ppn_fail(failure, PPN_ERROR_INVALID, "the record belongs to another VM");
    return error;
}

/* ---- opening ---- */

enum ppn_error vm_arrival_check_existing(const struct vm_host *host,
                                         const struct ppn_request_id *id,
                                         struct ppn_failure *failure)
{
    const struct vm_instance *old = vm_instance_find(host, id);
    if (vm_damaged_find(host, id) || vm_preparation_find(host, id) ||
        (old && old->vm.record.status.state != PPN_VM_TRASHED))
        return ppn_fail(failure, PPN_ERROR_EXISTS, "the target still has an instance of this VM");
    /* A released disk may be replaced, because the arriving disk has all of its data. A superseded
     * disk is set aside. */
    if (old && old->vm.record.ownership.standing == PPN_STANDING_HELD && !old->vm.record.removing)
        return ppn_fail_with(failure, PPN_ERROR_EXISTS, PPN_NEXT(LIST_TRASH),
                             "the target's trash has another version of this VM, which may hold "
                             "data that this one does not; see {next}");
    return PPN_OK;
}

static bool is_rival(const struct vm_record *record, const struct ppn_request_id *id,
                     const struct vm_address *address)
{
    return !ppn_request_id_equal(&record->id, id) &&
           vm_address_clash(&record->status.address, address);
}

/* VMs in the trash keep their addresses, except for old disks, which vm_accept.c sets aside. */
static bool address_taken(const struct vm_host *host, const struct vm_record *record)
{
    bool taken = false;
    for (uint32_t i = 0; i < host->instance_count; i++) {
        const struct vm_record *other = &host->instances[i]->vm.record;
        taken |= !vm_is_old_disk(other) && is_rival(record, &other->id, &other->status.address);
    }
    for (uint32_t i = 0; i < host->preparation_count; i++) {
        const struct vm_record *other = &host->preparations[i]->record;
        taken |= is_rival(record, &other->id, &other->status.address);
    }
    for (uint32_t i = 0; i < host->expected_count; i++) {
        const struct vm_record *other = &host->expected[i]->record;
        taken |= is_rival(record, &other->id, &other->status.address);
    }
    for (uint32_t i = 0; i < host->damaged_count; i++)
        taken |= is_rival(record, &host->damaged[i].id, &host->damaged[i].address);
    return taken;
}

enum ppn_error vm_arrival_check(const struct vm_host *host, const struct vm_record *record,
                                struct ppn_failure *failure)
{
    if (address_taken(host, record))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                             PPN_NEXT_OR(PPN_STEP(LIST_VMS), PPN_STEP(LIST_TRASH)),
                             "another VM there has its address; see {next} and {other}");
    if (record->config.publication_count > vm_host_publication_room(host, &record->id))
        return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(LIST_PUBLISHED),
                             "its VMs would have more than %d published ports; see {next}",
                             PPN_PUBLICATIONS_MAX);
    return vm_arrival_check_existing(host, &record->id, failure);
}

static enum ppn_error check_new(const struct vm_host *host, const struct ppn_request_id *id,
                                struct ppn_failure *failure)
{
    if (vm_arrival_find(host, id))
        return ppn_fail(failure, PPN_ERROR_EXISTS, "this VM is already arriving");
    if (host->expected_count == VM_ARRIVALS_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL, "%d VMs are already arriving; try again later",
                        VM_ARRIVALS_MAX);
    return vm_arrival_check_existing(host, id, failure);
}

/* Takes over `seed`. If the first write of the record fails, take(0) repeats and reports it. */
static enum ppn_error open_folder(struct vm_host *host, const struct vm_record *record,
                                  uint8_t *seed, struct vm_arrival **out,
                                  struct ppn_failure *failure)
{
    static vm_script_step *const steps[] = {vm_arrival_write_record, NULL};
    struct vm_arrival *arrival = add(host, record);
    if (!arrival) {
        free(seed);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    arrival->seed = seed;
    enum ppn_error error = vm_host_make_folder(host, host->incoming, 0700, failure);
    if (!error)
        error = vm_move_delete(arrival->script.directory, failure);
    if (!error)
        error = os_directory_make(arrival->script.directory, 0710, failure);
    if (error) {
        vm_arrival_free(arrival);
        return error;
    }
    vm_script_begin(&arrival->script, &(struct vm_plan){.steps = steps});
    *out = arrival;
    return PPN_OK;
}

enum ppn_error vm_arrival_open(struct vm_host *host, const struct vm_arriving *arriving,
                               struct vm_arrival **arrival, struct ppn_failure *failure)
{
    struct vm_record record = {0};
    uint32_t slot = 0;
    enum ppn_error error = check_new(host, &arriving->id, failure);
    if (!error)
        error = parse_record(arriving->record, &arriving->id, &record, failure);
    if (!error)
        error = vm_arrival_check(host, &record, failure);
    if (!error)
        error = vm_host_choose_slot(host, &slot, failure);
    if (error)
        return error;
    make_local(&record, slot, arriving->kvm, arriving->isolation);
    record.transit.overlays = arriving->on_replica ? 1 : 0;
    error = open_folder(host, &record, NULL, arrival, failure);

    /* The replica already reserves the headroom. A second reservation could block its update. */
    if (!error && arriving->on_replica && record.config.demand.thin)
        (*arrival)->expected.disk_unreserved_bytes = ppn_disks_total_bytes(&record.config.demand);
    return error;
}

enum ppn_error vm_arrival_create(struct vm_host *host, const struct vm_prepare *prepare,
                                 struct vm_arrival **arrival, struct ppn_failure *failure)
{
    static const struct vm_image any_image;
    struct vm_record record = {0};
    enum ppn_error error = check_new(host, &prepare->spec->id, failure);
    if (!error)
        error = vm_seed_check(prepare->spec, failure);
    if (!error)
        error = vm_host_new_record(host, prepare, &any_image, &record, failure);
    if (error)
        return error;
    make_local(&record, record.slot, prepare->kvm, prepare->isolation);
    uint8_t *image = malloc(VM_SEED_BYTES_MAX);
    error = image ? vm_host_new_seed(host, &record, prepare->spec, true, image, failure)
                  : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (!error)
        return open_folder(host, &record, image, arrival, failure);
    free(image);
    return error;
}

static void restore(struct vm_host *host, const struct ppn_request_id *id)
{
    char directory[VM_PATH_MAX + 1], path[OS_PATH_MAX], text[16] = "";
    struct vm_record record;
    vm_move_directory(host->incoming, id, directory);
    enum ppn_error error = vm_file_read(directory, VM_FILE_NAME, &record, NULL);
    if (!os_path_join(path, sizeof(path), directory, VM_LAYERS_FILE))
        (void)!os_file_read_text(path, text, sizeof(text));
    if (error == PPN_ERROR_NOT_FOUND && !text[0]) {
        (void)!vm_move_delete(directory, NULL);
        return;
    }
    if (!error && vm_slot_taken(host, record.slot))
        error = vm_host_choose_slot(host, &record.slot, NULL);
    struct vm_arrival *arrival = NULL;
    if (!error && ppn_request_id_equal(&record.id, id) && host->expected_count < VM_ARRIVALS_MAX)
        arrival = add(host, &record);
    if (!arrival) { /* the folder stays: it may have the VM's last disk */
        ppn_log(PPN_LOG_ERROR, "vm-arrival", "directory=%s cause=\"its record cannot be used\"",
                directory);
        return;
    }
    arrival->layers = (uint32_t)strtoul(text, NULL, 10);
    if (host->nic && vm_process_alive(directory)) {
        vm_nic_away(host->nic, record.slot, true);
        vm_nic_guest(host->nic, record.slot, &record.status.address,
                     &record.config.demand.firewall);
    }
}

static bool restore_one(void *context, const char *name)
{
    struct ppn_request_id id;
    if (ppn_request_id_parse(name, &id) == PPN_OK)
        restore(context, &id);
    return true;
}

enum ppn_error vm_arrivals_restore(struct vm_host *host, struct ppn_failure *failure)
{
    return os_directory_each(host->incoming, restore_one, host, failure);
}

/* ---- layers ---- */

static enum ppn_error check_layer(struct vm_work *work)
{
    uint64_t disk_bytes = 0;
    enum ppn_error error =
        vm_layer_sync(work->directory, work->number, &disk_bytes, &work->failure);
    if (!error && disk_bytes > work->bytes)
        error =
            ppn_fail(&work->failure, PPN_ERROR_INVALID,
                     "the disk has %" PRIu64 " bytes, more than the VM's record says", disk_bytes);
    return error;
}

static void check_header(struct vm_script *script)
{
    const struct vm_arrival *arrival = script->owner;
    const struct ppn_vm_config *config = &arrival->expected.record.config;
    struct vm_work work = {.run = check_layer,
                           .number = vm_arrival_top(arrival) + arrival->layer,
                           .bytes = ppn_vm_image_bytes(config)};
    if (arrival->layer < arrival->layers)
        vm_script_return(script);
    else if (arrival->layer > arrival->layers)
        vm_script_fail(script, PPN_ERROR_CONFLICT, "a layer of the disk is missing");
    else
        vm_script_work(script, &work);
}

static void run_on_disk(struct vm_script *script, const char *const *arguments, bool writable,
                        int exit_tolerated)
{
    char path[VM_PATH_MAX + 1];
    vm_arrival_path(script->owner, 0, path);
    struct vm_img_config config = {
        .arguments = arguments,
        .layers = {{.path = path, .format = IMAGE_QCOW2, .writable = writable}},
        .layer_count = 1};
    vm_script_img(script, &config, exit_tolerated);
}

static void check_tables(struct vm_script *script)
{
    static const char *const arguments[] = {"check", "-q", VM_IMG_DISK, NULL};
    run_on_disk(script, arguments, false, VM_IMG_FOUND_LEAKS);
}

/* Names the base image in the disk's header. PPN never uses that, but it helps users who run
 * qemu-img. */
static void name_base(struct vm_script *script)
{
    const struct vm_record *record = vm_arrival_record(script->owner);
    struct vm_image image;
    if (!vm_host_image(script->scope->host, record, &image)) {
        vm_script_fail(script, PPN_ERROR_NOT_FOUND, "the VM's base image is not on this node");
        return;
    }
    bool is_overlay = vm_arrival_top(script->owner) > 0;
    if (is_overlay) {
        image.format = IMAGE_QCOW2;
        (void)ppn_text_copy(image.path, sizeof(image.path), vm_layer(0).file);
    }
    const char *const based[] = {"rebase", "-u",       "-F",        image_format_name(image.format),
                                 "-b",     image.path, VM_IMG_DISK, NULL};
    static const char *const alone[] = {"rebase", "-u", "-b", "", VM_IMG_DISK, NULL};
    run_on_disk(script, vm_standalone(record) && !is_overlay ? alone : based, true, 0);
}

static enum ppn_error make_variables(struct vm_work *work)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = os_path_join(path, sizeof(path), work->directory, VM_UEFI_VARS);
    if (!error && !os_file_exists(path))
        error = vm_uefi_create("", work->directory, &work->failure);
    return error ? error : vm_uefi_check("", work->directory, &work->failure);
}

/* A machine that runs no VMs has no OVMF. It passes the VM on, and the next machine checks the
 * file. */
static bool needs_variables(const struct ppn_vm_config *config)
{
    return config->demand.firmware == PPN_FIRMWARE_UEFI && host_runs_vms();
}

static void add_variables(struct vm_script *script)
{
    if (needs_variables(&vm_arrival_record(script->owner)->config))
        vm_script_work(script, &(struct vm_work){.run = make_variables});
}

void vm_arrival_trust(struct vm_arrival *arrival, bool trusted)
{
    arrival->trusted = trusted;
}

static enum ppn_error reset_variables(struct vm_work *work)
{
    return vm_snapshots_reset_uefi(work->directory, &work->failure);
}

/* A guest that has arrived live comes from a sealed machine, and has the file open. */
void vm_arrival_reset_variables(struct vm_script *script)
{
    const struct vm_arrival *arrival = script->owner;
    const struct ppn_vm_config *config = &arrival->expected.record.config;
    if (ppn_config_sealed(config) && needs_variables(config) && !arrival->trusted &&
        !arrival->has_guest)
        vm_script_work(script, &(struct vm_work){.run = reset_variables});
}

static void use_layer(struct vm_script *script)
{
    static vm_script_step *const first[] = {
        check_tables, name_base, vm_arrival_reset_variables, add_variables, vm_arrival_write_record,
        NULL};
    const struct vm_arrival *arrival = script->owner;
    uint32_t top = vm_arrival_top(arrival);
    if (arrival->layer == 0)
        vm_script_call(script, first);
    else
        vm_commit_layer(script, &arrival->expected.record, top + arrival->layer, top);
}

static enum ppn_error write_count(struct vm_work *work)
{
    char path[OS_PATH_MAX], text[16];
    uint64_t disk_bytes = 0;
    int size = snprintf(text, sizeof(text), "%" PRIu64 "\n", work->bytes);
    enum ppn_error error =
        vm_layer_sync(work->directory, work->number, &disk_bytes, &work->failure);
    if (!error)
        error = os_path_join(path, sizeof(path), work->directory, VM_LAYERS_FILE);
    return error ? error
                 : os_file_replace(path, ppn_slice(text, (size_t)size), 0600, &work->failure);
}

static void count_layer(struct vm_script *script)
{
    const struct vm_arrival *arrival = script->owner;
    vm_script_work(script, &(struct vm_work){.run = write_count,
                                             .number = vm_arrival_top(arrival),
                                             .bytes = arrival->layer + 1});
}

static void delete_layer(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    char path[VM_PATH_MAX + 1];
    arrival->layers = arrival->layer + 1;
    arrival->expected.disk_used_bytes = vm_layer_used_bytes(script->directory, 0);
    vm_arrival_path(arrival, arrival->layer, path);
    if (arrival->layer > 0)
        (void)!os_delete(path, NULL); /* on failure, `accept` deletes it */
}

void vm_arrival_take(struct vm_arrival *arrival, uint32_t layer, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {check_header, vm_arrival_end_qemu, use_layer,
                                            count_layer,  delete_layer,        NULL};
    arrival->layer = layer;
    vm_script_begin(&arrival->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
}

bool vm_arrival_runs_program(const struct vm_arrival *arrival)
{
    return arrival->script.img != NULL;
}

void vm_arrival_take_checked(struct vm_arrival *arrival, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {check_header, add_variables, vm_arrival_write_record,
                                            count_layer,  delete_layer,  NULL};
    arrival->layer = 0;
    vm_script_begin(&arrival->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
}

/* ---- the pack ---- */

static enum ppn_error unpack_files(struct vm_work *work)
{
    struct vm_snapshots *list = malloc(sizeof(*list));
    enum ppn_error error =
        list ? vm_pack_unpack(work->directory, &work->text, &work->failure) : PPN_ERROR_NO_MEMORY;
    /* A damaged list of snapshots is accepted: it is rebuilt from the disk, as at the source. */
    if (!error && vm_snapshots_read(work->directory, list, &work->failure) == PPN_ERROR_VERSION)
        error = PPN_ERROR_VERSION;
    free(list);
    return error;
}

static void unpack(struct vm_script *script)
{
    vm_script_work(script, &(struct vm_work){.run = unpack_files});
}

static void take_record(struct vm_script *script)
{
    struct vm_arrival *arrival = script->owner;
    struct vm_record record, *own = &arrival->expected.record;
    struct ppn_failure failure = {0};
    if (parse_record(ppn_slice(script->text, strlen(script->text)), &script->scope->id, &record,
                     &failure) ||
        vm_arrival_check(script->scope->host, &record, &failure)) {
        vm_script_fail_with(script, &failure);
    } else if (!vm_verify_unchanged(own, &record)) {
        vm_script_fail(script, PPN_ERROR_INVALID, "the VM has changed since its move began");
    } else if (arrival->layers < record.transit.overlays) {
        vm_script_fail(script, PPN_ERROR_CONFLICT, "a layer of the disk is missing");
    } else {
        make_local(&record, own->slot, own->kvm, own->status.isolation);
        record.ownership = own->ownership;
        record.transit = own->transit;
        *own = record;
    }
}

void vm_arrival_unpack(struct vm_arrival *arrival, vm_done_fn *done, void *context)
{
    static vm_script_step *const steps[] = {vm_arrival_end_qemu, unpack, take_record,
                                            vm_arrival_write_record, NULL};
    vm_script_begin(&arrival->script,
                    &(struct vm_plan){.steps = steps, .done = done, .context = context});
}
