// SPDX-License-Identifier: ISC
#include "vm/host/vm_preparation.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/model/disk_layout.h"
#include "lib/base/limits.h"
#include "lib/model/mac.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_file.h"
#include "lib/os/os_sparse.h"
#include "vm/disk/vm_layer.h"
#include "vm/disk/vm_luks.h"
#include "vm/guest/vm_seed.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/instance/vm_jobs.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/state/vm_own_disk.h"
#include "vm/host/space/vm_trash_evict.h"
#include "vm/qemu/vm_tpm.h"
#include "vm/qemu/vm_uefi.h"

/* qemu-img would sync a real file five times, so it writes to a file in memory. */
static enum ppn_error vm_disk_create(struct vm_host *host, int fd, const struct vm_image *image,
                                     uint64_t bytes, os_child_exit_fn *on_exit, void *context,
                                     struct os_child **child, struct ppn_failure *failure)
{
    static const char file[] = "/proc/self/fd/3";
    char size[24];
    (void)snprintf(size, sizeof(size), "%" PRIu64, bytes);
    /* -u: the base is not opened, its facts are known; QEMU itself is given the base as an open
     * descriptor and never follows the name in the header. With subclusters a write of 4 KiB takes
     * 4 KiB of the host's disk, and not a whole cluster. */
    static const char layout[] = "-oextended_l2=on,cluster_size=128k";
    const char *const argv[] = {"qemu-img", "create",    "-qu", layout,
                                "-f",       "qcow2",     "-F",  image_format_name(image->format),
                                "-b",       image->path, "--",  file,
                                size,       NULL};
    const char *const empty[] = {"qemu-img", "create", "-q", layout, "-f",
                                 "qcow2",    "--",     file, size,   NULL};
    struct os_child_config config = {
        .argv = image->path[0] != '\0' ? argv : empty,
        .fds = {{fd, 3}},
        .fd_count = 1,
        .timeout = ppn_seconds(60),
    };
    return os_child_spawn(host->loop, &config, on_exit, context, child, failure);
}

static void vm_disk_failure(const struct os_child_result *result, struct ppn_failure *failure)
{
    const char *words = (const char *)result->err.data;
    size_t line = words ? strcspn(words, "\n") : 0;
    if (line > 0)
        (void)ppn_fail(failure, strstr(words, "No space") ? PPN_ERROR_NO_SPACE : PPN_ERROR_IO,
                       "the disk cannot be created: %.*s", (int)(line > 180 ? 180 : line), words);
    else
        (void)ppn_fail(failure, result->error ? result->error : PPN_ERROR_IO,
                       "the disk cannot be created: qemu-img: %s", result->text);
}

static void wipe_and_free(struct vm_preparation *preparation)
{
    os_defer_cancel(preparation->host->loop, &preparation->cut_short);
    if (preparation->blank_fd > 0)
        close(preparation->blank_fd);
    sodium_memzero(&preparation->key, sizeof(preparation->key));
    free(preparation);
}

static void free_preparation(struct vm_preparation *preparation)
{
    struct vm_host *host = preparation->host;
    uint32_t at = 0;
    while (at < host->preparation_count && host->preparations[at] != preparation)
        at++;
    PPN_ASSERT(at < host->preparation_count && !preparation->disk && !preparation->seed_pending);
    host->preparations[at] = host->preparations[--host->preparation_count];
    wipe_and_free(preparation);
}

/* Ends a preparation that failed, and removes all that it made. */
static void give_up(struct vm_preparation *preparation)
{
    char uuid[PPN_UUID_TEXT];
    struct ppn_failure failure = preparation->failure;
    ppn_request_id_text(&preparation->record.id, uuid);
    (void)!vm_files_remove(preparation->host->root, uuid, NULL);
    vm_prepared_fn *done = preparation->done;
    void *context = preparation->context;
    struct ppn_request_id id = preparation->record.id;
    struct vm_host *host = preparation->host;
    bool removed = preparation->cancelled;
    free_preparation(preparation);
    done(context, &id, &failure);
    if (removed)
        host->hooks.removed(host->context, &id);
}

static void vm_preparation_recorded(struct vm_preparation *preparation,
                                    const struct ppn_failure *failure)
{
    struct vm_host *host = preparation->host;
    struct ppn_request_id id = preparation->record.id;
    if (failure) {
        (void)ppn_fail_with(&preparation->failure, failure->code, failure->advice,
                            "the VM cannot be recorded: %s", failure->text);
        vm_instance_drop(vm_instance_find(host, &id));
        give_up(preparation);
        return;
    }
    vm_prepared_fn *done = preparation->done;
    void *context = preparation->context;
    free_preparation(preparation);
    done(context, &id, NULL);
}

/* The disk or the seed is finished. Continues when both are. */
static void part_done(struct vm_preparation *preparation)
{
    if (preparation->disk || preparation->container || preparation->seed_pending)
        return;
    if (!preparation->failure.code && preparation->cancelled)
        (void)ppn_fail(&preparation->failure, PPN_ERROR_CANCELLED, "the preparation was cancelled");
    if (preparation->failure.code) {
        give_up(preparation);
        return;
    }
    struct vm_instance *instance = vm_instance_add(preparation->host, &preparation->record);
    if (!instance) {
        (void)ppn_fail(&preparation->failure, PPN_ERROR_NO_MEMORY, "out of memory");
        give_up(preparation);
        return;
    }
    preparation->recorded = true;
    preparation->on_recorded = vm_preparation_recorded;
    instance->preparation = preparation;
    vm_instance_record(instance);
}

static void on_container(void *context, const struct ppn_failure *failure)
{
    struct vm_preparation *preparation = context;
    preparation->container = NULL;
    if (failure && !preparation->failure.code)
        (void)ppn_fail_with(&preparation->failure, failure->code, failure->advice,
                            "the disk cannot be created: %s", failure->text);
    part_done(preparation);
}

/* The image is copied in. The file needs no temporary name: without a record, the folder is swept. */
static enum ppn_error make_container(struct vm_preparation *preparation,
                                     const struct vm_image *image, struct ppn_failure *failure)
{
    const struct ppn_vm_config *config = &preparation->record.config;
    char path[OS_PATH_MAX];
    struct vm_luks_config luks = {.loop = preparation->host->loop,
                                  .key = &preparation->key,
                                  .disk_bytes = ppn_vm_disk_rounded(config),
                                  .file_bytes = ppn_vm_image_bytes(config),
                                  .path = path,
                                  .layers = {{image->path, image->format}},
                                  .layer_count = image->path[0] != '\0' ? 1 : 0,
                                  .done = on_container,
                                  .context = preparation};
    enum ppn_error error = os_path_join(path, sizeof(path), preparation->directory, "disk.qcow2");
    if (!error)
        error = vm_keys_need(preparation->host, &config->lock, &preparation->key, failure);
    return error ? error : vm_luks_make(&luks, &preparation->container, failure);
}

static void stop_disk(struct vm_preparation *preparation)
{
    os_child_kill(preparation->disk);
    preparation->disk = NULL;
    vm_luks_cancel(preparation->container);
    preparation->container = NULL;
}

static void cut_short(void *context)
{
    stop_disk(context);
    part_done(context);
}

static bool copy_blank(int from, int to)
{
    struct stat about;
    if (fstat(from, &about) != 0)
        return false;

    for (uint64_t at = os_sparse_next_data(from, 0); at < (uint64_t)about.st_size;
         at = os_sparse_next_data(from, at + OS_SPARSE_BLOCK)) {
        uint8_t block[OS_SPARSE_BLOCK];
        ssize_t size = pread(from, block, sizeof(block), (off_t)at);
        if (size <= 0 || lseek(to, (off_t)at, SEEK_SET) < 0 ||
            !os_write_all(to, block, (size_t)size))
            return false;
    }
    return ftruncate(to, about.st_size) == 0;
}

/* write_seed syncs the folder. */
static enum ppn_error write_disk(struct vm_preparation *preparation)
{
    struct ppn_failure *failure = &preparation->seed_failure;
    int fd = -1;
    enum ppn_error error = os_file_open_beneath(preparation->directory, vm_layer(0).file,
                                                O_WRONLY | O_CREAT | O_EXCL, 0644, &fd, failure);

    if (!error && (!copy_blank(preparation->blank_fd, fd) || fdatasync(fd) != 0))
        error = os_fail(failure, "the disk cannot be created");
    os_close(&fd);
    return error;
}

static enum ppn_error write_seed(struct vm_preparation *preparation)
{
    struct ppn_failure *failure = &preparation->seed_failure;
    size_t size = vm_seed_bytes(&preparation->record.config);
    int fd = -1;
    enum ppn_error error = os_file_open_beneath(preparation->directory, VM_SEED_FILE,
                                                O_WRONLY | O_CREAT | O_EXCL, 0600, &fd, failure);
    if (error)
        return error;
    ssize_t written = write(fd, preparation->seed, size);
    bool ok = written == (ssize_t)size && fdatasync(fd) == 0;
    int number = written >= 0 && !ok && errno == 0 ? ENOSPC : errno;
    close(fd);
    if (!ok)
        return ppn_fail(failure, os_errno(number), "%s/seed.img: %s", preparation->directory,
                        strerror(number));
    return os_directory_sync(preparation->directory, failure);
}

/* In a worker thread; the loop touches neither seed_failure nor seed until seed_done. */
static void seed_work(void *context)
{
    struct vm_preparation *preparation = context;
    if (preparation->blank_fd > 0 && write_disk(preparation) != PPN_OK)
        return;
    if (write_seed(preparation) == PPN_OK &&
        preparation->record.config.demand.firmware == PPN_FIRMWARE_UEFI)
        (void)!vm_uefi_create("", preparation->directory, &preparation->seed_failure);
    if (!preparation->seed_failure.code && preparation->record.config.demand.tpm)
        (void)!vm_tpm_create(preparation->directory,
                             preparation->record.config.demand.encrypted ? &preparation->key : NULL,
                             &preparation->seed_failure);
}

static void seed_done(void *context, bool cancelled)
{
    struct vm_preparation *preparation = context;
    struct vm_host *host = preparation->host;
    preparation->seed_pending = false;
    if (host->closing) {
        free_preparation(preparation);
        vm_host_job_done(host);
        return;
    }
    vm_host_job_done(host);
    if (cancelled)
        (void)ppn_fail(&preparation->seed_failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
    if (!preparation->failure.code)
        preparation->failure = preparation->seed_failure;
    part_done(preparation);
}

static enum ppn_error begin_seed(struct vm_preparation *preparation, struct ppn_failure *failure)
{
    struct vm_host *host = preparation->host;
    enum ppn_error error = os_worker_submit(host->worker, seed_work, seed_done, preparation);
    if (error)
        return ppn_fail(failure, error, "this node is too busy; try again");

    preparation->seed_pending = true;
    host->jobs++;
    return PPN_OK;
}

static void on_disk(void *context, const struct os_child_result *result)
{
    struct vm_preparation *preparation = context;
    preparation->disk = NULL;

    if (os_child_ok(result))
        (void)begin_seed(preparation, &preparation->failure);
    else
        vm_disk_failure(result, &preparation->failure);
    part_done(preparation);
}

enum ppn_error vm_host_pool(struct vm_host *host, const struct vm_pool *pool)
{
    host->member = pool != NULL;
    host->block = pool ? pool->own : (struct vm_block){0};
    host->ipv4_range = pool ? pool->range4_bits : 0;
    memset(host->lent, 0, sizeof(host->lent));
    if (pool)
        memcpy(host->lent, pool->lent, sizeof(host->lent));
    return host->nic ? vm_nic_pool(host->nic, pool) : PPN_OK;
}

static enum ppn_error choose_address(struct vm_host *host, struct vm_record *record,
                                     struct ppn_failure *failure)
{
    bool grouped = record->config.group[0] != 0;
    struct vm_address *address = &record->status.address;

    if (vm_host_choose_address(host, grouped, address, NULL) == PPN_ERROR_FULL)
        vm_trash_evict_for_address(host, grouped, vm_instance_event);
    return vm_host_choose_address(host, grouped, address, failure);
}

enum ppn_error vm_host_new_record(struct vm_host *host, const struct vm_prepare *prepare,
                                  const struct vm_image *image, struct vm_record *record,
                                  struct ppn_failure *failure)
{
    const struct ppn_vm_spec *spec = prepare->spec;
    const struct ppn_demand *demand = &spec->config.demand;
    *record = (struct vm_record){
        .id = spec->id,
        .config = spec->config,
        .ownership = spec->ownership,
        .status.state = PPN_VM_PREPARED,
        .status.isolation = prepare->isolation,
        .status.created_unix_ms = prepare->created_unix_ms,
        .status.ready = ppn_demand_by_hand(demand),
        .status.no_cloud_init = ppn_demand_by_hand(demand),
        .kvm = prepare->kvm,
        .imported = prepare->imported,
    };
    if (demand->disk_bytes == 0)
        record->config.demand.disk_bytes = image->virtual_bytes;
    ppn_vm_config_resolved(&record->config);
    randombytes_buf(record->login_secret, sizeof(record->login_secret));
    if (vm_host_choose_slot(host, &record->slot, failure))
        return PPN_ERROR_FULL;
    if (record->config.demand.disk_bytes < image->virtual_bytes)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the image needs a disk of at least %" PRIu64 " MiB",
                        (image->virtual_bytes + (1 << 20) - 1) >> 20);
    enum ppn_error error = ppn_disks_place(&record->config.demand, failure);
    if (!error)
        error = vm_host_choose_router(host, &record->config.demand.firewall, failure);
    if (!error)
        error = vm_host_lock_record(host, record, failure);
    if (error)
        return error;
    if (vm_record_check(record))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "memory, CPUs or disk are out of range (memory at least 32 MiB, at most "
                        "%d CPUs)",
                        VM_VCPUS_MAX);

    vm_trash_evict_for_slots(host, true, vm_instance_event);
    if (!host->nic || spec->config.no_network)
        return PPN_OK;
    error = choose_address(host, record, failure);
    if (error)
        return error;

    ppn_vm_lan_mac(&record->id, demand, record->status.address.lan_mac);
    record->status.address.lan_vlan = demand->vlan;
    return PPN_OK;
}

static enum ppn_error make_directory(struct vm_preparation *preparation,
                                     struct ppn_failure *failure)
{
    char uuid[PPN_UUID_TEXT];
    ppn_request_id_text(&preparation->record.id, uuid);
    /* Remove the files of an interrupted preparation. No known VM has this id. */
    enum ppn_error error = vm_files_remove(preparation->host->root, uuid, failure);
    if (!error)
        error = vm_host_make_folder(preparation->host, preparation->directory, 0710, failure);
    if (error)
        return error;
    uid_t uid = vm_host_uid(preparation->host, preparation->record.slot);
    if (uid != 0 && chown(preparation->directory, 0, uid) < 0)
        return os_fail(failure, "%s", preparation->directory);
    return PPN_OK;
}

static enum ppn_error begin_blank(struct vm_preparation *preparation, const struct vm_image *image,
                                  struct ppn_failure *failure)
{
    preparation->blank_fd = memfd_create("disk", MFD_CLOEXEC);
    if (preparation->blank_fd < 0)
        return os_fail(failure, "the disk cannot be created");

    return vm_disk_create(preparation->host, preparation->blank_fd, image,
                          ppn_vm_disk_rounded(&preparation->record.config), on_disk, preparation,
                          &preparation->disk, failure);
}

/* An encrypted disk is created beside the seed, and is stopped if the seed cannot be begun. */
static enum ppn_error begin(struct vm_preparation *preparation, const struct vm_image *image,
                            struct ppn_failure *failure)
{
    enum ppn_error error = make_directory(preparation, failure);
    if (error)
        return error;
    if (!preparation->record.config.demand.encrypted)
        return begin_blank(preparation, image, failure);

    error = make_container(preparation, image, failure);
    if (!error)
        error = begin_seed(preparation, failure);
    if (error)
        stop_disk(preparation);
    return error;
}

enum ppn_error vm_host_prepare(struct vm_host *host, const struct vm_prepare *prepare,
                               struct ppn_failure *failure)
{
    const struct ppn_vm_spec *spec = prepare->spec;
    struct vm_image image = {0};
    struct vm_instance *old = vm_instance_find(host, &spec->id);
    if (vm_preparation_find(host, &spec->id) || vm_expected_find(host, &spec->id))
        return ppn_fail(failure, PPN_ERROR_BUSY, "this VM is already being prepared");
    if (old && (old->vm.record.removing || old->vm.record.status.state == PPN_VM_TRASHED))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "this VM is in the trash here");
    if (vm_damaged_find(host, &spec->id))
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "this VM is here, and its record is damaged");
    if (old) {
        prepare->done(prepare->context, &spec->id, NULL);
        return PPN_OK;
    }
    /* Its asker would get a seed of his choice, sealed with the key of another VM. */
    if (!ppn_all_zero(spec->config.lock.key_id, sizeof(spec->config.lock.key_id)))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a request for a new VM cannot specify its key");
    /* With the id of a removed VM, it would get the devices that were granted to that one. */
    if (ppn_usb_count(spec->config.usb, NULL, NULL) > 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "a new VM cannot include a USB device");
    enum ppn_error error = vm_seed_check(spec, failure);
    if (error)
        return error;
    bool empty = spec->config.demand.from_iso && ppn_hash_is_zero(&spec->config.demand.image_hash);
    if (!empty && !host->hooks.image(host->context, &spec->config.demand.image_hash, &image))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the image %s is not on this node",
                        spec->config.demand.image);
    struct vm_preparation *preparation = calloc(1, sizeof(*preparation));
    if (!preparation)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    preparation->host = host;
    os_closure_init(&preparation->cut_short, cut_short, preparation);
    preparation->demand = spec->config.demand;
    preparation->done = prepare->done;
    preparation->context = prepare->context;
    error = vm_host_new_record(host, prepare, &image, &preparation->record, failure);
    ppn_demand_default_tags(&preparation->record.config.demand); /* the origin may be older */
    vm_host_directory(host, &spec->id, preparation->directory);
    if (!error)
        error =
            vm_host_new_seed(host, &preparation->record, spec, false, preparation->seed, failure);
    if (!error)
        error = begin(preparation, &image, failure);
    if (error) {
        wipe_and_free(preparation);
        return error;
    }
    host->preparations[host->preparation_count++] = preparation;
    return PPN_OK;
}

struct vm_preparation *vm_preparation_find(const struct vm_host *host,
                                           const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < host->preparation_count; i++)
        if (ppn_request_id_equal(&host->preparations[i]->record.id, id))
            return host->preparations[i];
    return NULL;
}

uint32_t vm_preparation_percent(const struct vm_host *host, const struct ppn_request_id *id)
{
    const struct vm_preparation *preparation = vm_preparation_find(host, id);
    struct vm_image image = {0};
    if (!preparation || !preparation->container ||
        !host->hooks.image(host->context, &preparation->demand.image_hash, &image))
        return 0;
    uint64_t used = vm_layer_used_bytes(preparation->directory, 0);
    return used < image.virtual_bytes ? (uint32_t)(used * 100 / image.virtual_bytes) : 100;
}

void vm_preparation_cancel(struct vm_preparation *preparation)
{
    preparation->cancelled = true;
    if (preparation->container) /* a large image takes minutes */
        os_defer(preparation->host->loop, &preparation->cut_short);
}

void vm_preparation_close(struct vm_preparation *preparation)
{
    stop_disk(preparation);
    if (!preparation->seed_pending)
        free_preparation(preparation);
}
