// SPDX-License-Identifier: ISC
#include "vm/host/damage/vm_verifier.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/number.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/state/vm_resources.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"
#include "vm/job/vm_helper.h"
#include "vm/qemu/vm_output.h"
#include "vm/sectors/sectors_protocol.h"

/* The verifier reads at most LEAD_BYTES ahead of the copy, so that the copy finds the data in the page
 * cache. That is more than the copy reads in two ticks, so it does not have to wait. */
enum { LEAD_BYTES = 64 << 20, TICK_MS = 25 };

static void tick(void *context)
{
    struct vm_verifier *verifier = context;
    struct sectors_progress progress = {0};

    (void)!pread(verifier->progress_fd, &progress, sizeof(progress), 0);
    verifier->visited_blocks = progress.blocks;

    uint64_t copied = verifier->follow(verifier->context, progress.verified);
    progress.wanted = ppn_min(copied, UINT64_MAX - LEAD_BYTES) + LEAD_BYTES;
    (void)!pwrite(verifier->progress_fd, &progress.wanted, sizeof(progress.wanted), 0);
    os_timer_after(&verifier->timer, ppn_ms(TICK_MS));
}

static void release(struct vm_verifier *verifier)
{
    verifier->helper = NULL;
    os_timer_stop(&verifier->timer);
    os_close(&verifier->progress_fd);
}

void vm_verifier_cancel(struct vm_verifier *verifier)
{
    if (!verifier->helper)
        return;

    vm_helper_cancel(verifier->helper);
    release(verifier);
}

/* ---- the result ---- */

static void record(struct vm_verifier *verifier, struct vm_instance *instance,
                   const struct sectors_answer *answer)
{
    struct vm_damage *damage = vm_damage_of(instance);

    ppn_log(PPN_LOG_INFO, "copy-verified", "vm=%s mismatches=%" PRIu64,
            instance->vm.record.config.name, answer->disk_count + answer->snapshot_count);

    verifier->needs_repair = answer->disk_count > 0;
    for (uint64_t i = 0; i < ppn_min(answer->disk_count, SECTORS_PER_RUN); i++)
        vm_scrub_suspect(instance, answer->disk_offsets[i], SCRUB_BLOCK_BYTES);
    if (answer->disk_count >= SECTORS_PER_RUN)
        vm_scrub_suspect(instance, 0, 0);
    if (answer->snapshot_count == 0)
        return;

    (void)snprintf(verifier->lost, sizeof(verifier->lost),
                   "bytes %" PRIu64 "-%" PRIu64 "%s of the snapshot %s", answer->snapshot_offset,
                   answer->snapshot_offset + SCRUB_BLOCK_BYTES - 1,
                   answer->snapshot_count > 1 ? " and further ranges" : "",
                   verifier->snapshot.name);
    memcpy(damage->snapshot, verifier->snapshot.name, sizeof(damage->snapshot));
    damage->snapshot_id = verifier->snapshot.id;
    vm_damage_changed(instance);
}

static void on_answer(void *context, const void *bytes, const struct ppn_failure *failure,
                      const char *words)
{
    struct vm_verifier *verifier = context;
    struct vm_instance *instance = vm_instance_find(verifier->host, &verifier->vm);
    struct sectors_answer answer = {0};
    struct ppn_failure cause;

    release(verifier);
    if (!failure)
        memcpy(&answer, bytes, sizeof(answer));
    if (answer.error) {
        (void)vm_output_fail(&cause, PPN_ERROR_IO, SECTORS_PROGRAM, words);
        failure = &cause;
    }

    if (!failure && instance)
        record(verifier, instance, &answer);
    verifier->done(verifier->context, failure);
}

/* ---- starting ---- */

/* A missing table only means fewer checksums, and the program reports any other missing file. */
static void add_file(struct os_child_config *child, const char *path, int child_fd)
{
    int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

    if (fd >= 0)
        child->fds[child->fd_count++] = (struct os_child_fd){fd, child_fd};
}

static void add_files(const struct vm_verifier *verifier, const struct vm_instance *instance,
                      struct sectors_request *request, struct os_child_config *child)
{
    const struct vm_record *record = &instance->vm.record;
    char id[PPN_UUID_TEXT], path[OS_PATH_MAX];
    struct vm_image base;

    request->layer_count = vm_standalone(record) ? 1 : 2;
    request->formats[0] = IMAGE_QCOW2;
    if (request->layer_count == 2 && vm_host_image(instance->host, record, &base)) {
        request->formats[1] = base.format;
        add_file(child, base.path, SECTORS_FD_BASE);
    }

    (void)snprintf(path, sizeof(path), "%s/%s", instance->directory, vm_layer(0).file);
    add_file(child, path, SECTORS_FD_DISK);
    (void)snprintf(path, sizeof(path), "%s/" SCRUB_TABLE_FILE, instance->directory);
    add_file(child, path, SECTORS_FD_TABLE);

    ppn_request_id_text(&verifier->snapshot.id, id);
    (void)snprintf(path, sizeof(path), "%s/" SCRUB_SNAPSHOT_PREFIX "%s", instance->directory, id);
    add_file(child, path, SECTORS_FD_SNAPSHOT_TABLE);
}

static enum ppn_error begin(struct vm_verifier *verifier, struct sectors_request *request,
                            struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(verifier->host, &verifier->vm);
    if (!instance)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "the VM is no longer on this machine");

    verifier->progress_fd = memfd_create("verifier", MFD_CLOEXEC);
    if (verifier->progress_fd < 0)
        return os_fail(failure, "memfd_create");

    struct os_child_config child = {.input = ppn_slice(request, sizeof(*request)),
                                    .fds = {{verifier->progress_fd, SECTORS_FD_PROGRESS}},
                                    .fd_count = 1};
    struct vm_helper_config config = {.loop = verifier->host->loop,
                                      .name = SECTORS_PROGRAM,
                                      .answer_size = sizeof(struct sectors_answer),
                                      .done = on_answer,
                                      .context = verifier};
    request->protocol = SECTORS_PROTOCOL;
    request->verifies = true;
    request->table.damage = vm_damage_of(instance)->ranges;
    add_files(verifier, instance, request, &child);

    enum ppn_error error = vm_helper_run(&config, &child, &verifier->helper, failure);
    for (uint32_t i = 1; i < child.fd_count; i++)
        os_close(&child.fds[i].fd);

    os_timer_init(&verifier->timer, verifier->host->loop, tick, verifier);
    if (error)
        release(verifier);
    else
        tick(verifier);
    return error;
}

enum ppn_error vm_verifier_begin_disk(struct vm_verifier *verifier, struct ppn_failure *failure)
{
    return begin(verifier, &(struct sectors_request){0}, failure);
}

enum ppn_error vm_verifier_begin_snapshot(struct vm_verifier *verifier,
                                          const struct vm_snapshot *snapshot,
                                          const struct scrub_header *table,
                                          struct ppn_failure *failure)
{
    struct sectors_request request = {.table.header = *table};
    char tag[VM_SNAPSHOT_TAG];

    verifier->snapshot = *snapshot;
    vm_snapshot_tag(snapshot, tag);
    (void)ppn_text_copy(request.tag, sizeof(request.tag), tag);
    return begin(verifier, &request, failure);
}

bool vm_has_checksums(const struct vm_host *host, const struct ppn_request_id *vm)
{
    const struct vm_instance *instance = vm_instance_find(host, vm);
    char path[OS_PATH_MAX];

    return instance && !os_path_join(path, sizeof(path), instance->directory, SCRUB_TABLE_FILE) &&
           os_file_exists(path);
}
