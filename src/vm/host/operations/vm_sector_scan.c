// SPDX-License-Identifier: ISC
#include "vm/host/operations/vm_sector_scan.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "vm/disk/vm_layer.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/operations/vm_snapshot.h"
#include "vm/job/vm_helper.h"
#include "vm/qemu/vm_output.h"

static const struct ppn_failure gone = {.code = PPN_ERROR_NOT_FOUND,
                                        .text = "the VM is no longer on this machine"};

/* Enters the snapshot into the damage record, and returns its name. */
static const char *mark_snapshot(struct vm_instance *instance, const uint8_t *tag)
{
    static struct vm_snapshots list;
    struct vm_damage *damage = vm_damage_of(instance);
    struct ppn_failure failure;

    if (vm_host_snapshots(instance->host, &instance->vm.record.id, &list, &failure))
        list.count = 0;
    for (uint32_t i = 0; i < list.count; i++) {
        char own[VM_SNAPSHOT_TAG] = "";
        vm_snapshot_tag(&list.all[i], own);
        if (!list.all[i].name[0] || memcmp(own, tag, SECTOR_TAG) != 0)
            continue;

        memcpy(damage->snapshot, list.all[i].name, sizeof(damage->snapshot));
        damage->snapshot_id = list.all[i].id;
        vm_damage_changed(instance);
        return damage->snapshot;
    }
    return "(unnamed)";
}

static void record_sector(struct vm_sector_scan *scan, struct vm_instance *instance,
                          uint64_t offset)
{
    uint32_t block = (uint32_t)(offset >> SCRUB_BLOCK_BITS);

    if (scan->layer == 0) {
        vm_scrub_suspect(instance, offset, SECTOR_BYTES);
    } else if (offset < vm_damage_disk_bytes(instance)) {
        scrub_ranges_set(&scan->in_overlay, (struct scrub_range){block, block + 1, SCRUB_LOST});
        /* A hole is readable but wrong, so the block stays lost until a repair has accepted it too. */
        vm_damage_set(instance, block, SCRUB_LOST, scan->accept_damage);
    }
}

static void record(struct vm_sector_scan *scan, struct vm_instance *instance,
                   const struct sectors_answer *answer)
{
    for (uint64_t i = 0; i < ppn_min(answer->disk_count, SECTORS_PER_RUN); i++)
        record_sector(scan, instance, answer->disk_offsets[i]);
    scan->disk_sectors += answer->disk_count;

    if (answer->snapshot_count > 0 && scan->snapshot_sectors == 0)
        (void)snprintf(scan->lost, sizeof(scan->lost),
                       "bytes %" PRIu64 "-%" PRIu64 " of the snapshot %s", answer->snapshot_offset,
                       answer->snapshot_offset + SECTOR_BYTES - 1,
                       mark_snapshot(instance, answer->tag));
    scan->snapshot_sectors += answer->snapshot_count;

    if (answer->disk_count > 0 || answer->snapshot_count > 0 || answer->unused_count > 0)
        ppn_log(PPN_LOG_WARN, "bad-sectors",
                "vm=%s disk=%" PRIu64 " snapshots=%" PRIu64 " unused=%" PRIu64,
                instance->vm.record.config.name, answer->disk_count, answer->snapshot_count,
                answer->unused_count);
}

static void conclude(struct vm_sector_scan *scan, const char *name)
{
    size_t length = strlen(scan->lost);
    if (scan->snapshot_sectors > 1)
        (void)snprintf(scan->lost + length, sizeof(scan->lost) - length,
                       " (and %" PRIu64 " KiB more)",
                       (scan->snapshot_sectors - 1) * SECTOR_BYTES / 1024);

    struct ppn_advice advice = {.next = PPN_STEP(LIST_SNAPSHOTS, name),
                                .cause = PPN_CAUSE_READ_ERROR};
    if (scan->snapshot_sectors == 0 || scan->accept_damage)
        scan->done(scan->context, NULL);
    else
        scan->done(scan->context,
                   PPN_ADVISED(PPN_ERROR_CORRUPT, advice,
                               "%s cannot be read; see {next}. To continue without that data, "
                               "accept the damage (--accept-damage)",
                               scan->lost));
}

static void on_answer(void *context, const void *bytes, const struct ppn_failure *failure,
                      const char *words)
{
    struct vm_sector_scan *scan = context;
    struct vm_instance *instance = vm_instance_find(scan->host, &scan->vm);
    struct sectors_answer answer;
    struct ppn_failure cause;

    scan->helper = NULL;
    if (failure || !instance) {
        scan->done(scan->context, failure ? failure : &gone);
        return;
    }

    const char *name = instance->vm.record.config.name;
    memcpy(&answer, bytes, sizeof(answer));
    record(scan, instance, &answer);

    if (answer.error == PPN_ERROR_CORRUPT && scan->layer > 0) {
        (void)ppn_fail_with(
            &cause, PPN_ERROR_CORRUPT, PPN_NEXT(KERNEL_LOG),
            "a bad sector is in the metadata of its most recent writes; see {next}");
    } else if (answer.error == PPN_ERROR_CORRUPT) {
        vm_scrub_suspect(instance, 0, 0);
        (void)ppn_fail_with(&cause, PPN_ERROR_CORRUPT, PPN_NEXT(SCRUB, name),
                            "a bad sector is in the metadata of its disk. To see what can be "
                            "recovered, use {next}");
    } else if (answer.error) {
        (void)vm_output_fail(&cause, PPN_ERROR_IO, SECTORS_PROGRAM, words);
    } else if (answer.next <= scan->from && scan->in_overlay.count > 0 && !scan->accept_damage) {
        scan->done(scan->context, vm_damage_failure(instance, &cause));
        return;
    } else if (answer.next <= scan->from) {
        conclude(scan, name);
        return;
    } else {
        scan->from = answer.next;
        if (!vm_sector_scan_begin(scan, &cause))
            return;
    }
    scan->done(scan->context, &cause);
}

enum ppn_error vm_sector_scan_begin(struct vm_sector_scan *scan, struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(scan->host, &scan->vm);
    int fd = -1;
    if (!instance)
        return ppn_fail(failure, gone.code, "%s", gone.text);
    if (os_file_open_beneath(instance->directory, vm_layer(scan->layer).file, O_RDWR, 0, &fd,
                             failure))
        return failure->code;

    struct sectors_request request = {.protocol = SECTORS_PROTOCOL,
                                      .from = scan->from,
                                      .clears_unused = !scan->tag[0] && !scan->read_only,
                                      .clears_disk = scan->accept_damage && scan->layer > 0,
                                      .clears_snapshots = scan->accept_damage};
    memcpy(request.tag, scan->tag, SECTOR_TAG);

    struct os_child_config child = {.input = ppn_slice(&request, sizeof(request)),
                                    .fds = {{fd, SECTORS_FD_DISK}},
                                    .fd_count = 1};
    struct vm_helper_config config = {scan->host->loop, SECTORS_PROGRAM,
                                      sizeof(struct sectors_answer), on_answer, scan};
    enum ppn_error error = vm_helper_run(&config, &child, &scan->helper, failure);
    os_close(&fd);
    return error;
}

void vm_sector_scan_cancel(struct vm_sector_scan *scan)
{
    vm_helper_cancel(scan->helper);
    scan->helper = NULL;
}
