// SPDX-License-Identifier: ISC
#include "vm/host/vm_cds.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "vm/host/vm_instance.h"
#include "vm/qemu/vm_argv.h"

#define SET_PREFIX "/dev/fdset/"

enum { NAME_BYTES = 32 };

static bool find_iso(const struct vm_host *host, const struct ppn_cd *cd, struct vm_image *image)
{
    return !ppn_hash_is_zero(&cd->hash) && host->hooks.image(host->context, &cd->hash, image);
}

/* Returns 0 if the drive is empty or the ISO cannot be opened. */
static int open_iso(const struct vm_host *host, const struct ppn_cd *cd)
{
    struct vm_image image;
    int fd = find_iso(host, cd, &image) ? open(image.path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC) : -1;
    return fd > 0 ? fd : 0;
}

void vm_cds_open(const struct vm_host *host, struct vm_launch *what)
{
    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        what->cd_fds[drive] = open_iso(host, &what->record->config.demand.cds[drive]);
}

void vm_cds_note(const struct vm_launch *what, char text[static PPN_REASON_MAX + 1])
{
    for (uint32_t drive = 0; drive < PPN_CDS; drive++) {
        const char *name = what->record->config.demand.cds[drive].name;
        if (what->cd_fds[drive] == 0 && name[0] != '\0')
            (void)snprintf(text, PPN_REASON_MAX + 1,
                           "its CD %s was missing at its start; add the file with ppn image add, "
                           "or see ppn eject",
                           name);
    }
}

void vm_cds_close(struct vm_launch *what)
{
    for (uint32_t drive = 0; drive < PPN_CDS; drive++) {
        if (what->cd_fds[drive] != 0)
            close(what->cd_fds[drive]);
        what->cd_fds[drive] = 0;
    }
}

void vm_cds_forget(struct vm_instance *instance)
{
    vm_qmp_cancel(&instance->cds.call);
    instance->cds = (struct vm_cds){0};
}

static void execute(struct vm_instance *instance, const char *name, json_t *arguments, int fd,
                    vm_qmp_reply_fn *done)
{
    struct vm_qmp_command command = {
        .name = name, .arguments = arguments, .fd = fd, .done = done, .context = instance};
    instance->cds.busy = true;
    vm_qmp_execute(&instance->cds.call, instance->host->loop, instance->qmp, &command);
}

static void give_up(struct vm_instance *instance, const char *why)
{
    ppn_log(PPN_LOG_WARN, "vm-cd", "vm=%s %s", instance->vm.record.config.name, why);
    vm_cds_forget(instance);
    instance->cds.retry_at = ppn_after(os_now(instance->host->loop), ppn_seconds(VM_CDS_RETRY_S));
}

static void changed(struct vm_instance *instance, uint32_t set)
{
    instance->cds.sets[instance->cds.drive] = set;
    instance->cds.busy = false;
    vm_cds_reconcile(instance);
}

static const char *device_name(uint32_t drive, char name[static NAME_BYTES])
{
    (void)snprintf(name, NAME_BYTES, VM_CD_DEVICE "%" PRIu32, drive);
    return name;
}

/* ---- inserting ---- */

static void on_inserted(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    (void)result;
    if (failure)
        give_up(instance, failure->text);
    else
        changed(instance, instance->cds.next_set);
}

static void on_passed(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    char device[NAME_BYTES], file[NAME_BYTES];
    (void)result;
    if (failure) {
        give_up(instance, failure->text);
        return;
    }
    (void)snprintf(file, sizeof(file), SET_PREFIX "%" PRIu32, instance->cds.next_set);
    execute(instance, "blockdev-change-medium",
            json_pack("{s:s, s:s, s:s, s:s, s:b}", "id", device_name(instance->cds.drive, device),
                      "filename", file, "format", "raw", "read-only-mode", "read-only", "force",
                      true),
            0, on_inserted);
}

static void insert(struct vm_instance *instance, const struct ppn_cd *cd)
{
    int fd = open_iso(instance->host, cd);
    if (fd == 0) {
        give_up(instance, "the ISO cannot be opened");
        return;
    }
    execute(instance, "add-fd", json_pack("{s:I}", "fdset-id", (json_int_t)instance->cds.next_set),
            fd, on_passed);
    close(fd);
}

/* ---- ejecting ---- */

/* QEMU may have dropped the fd set by itself, so a failure is ignored. */
static void on_released(void *context, json_t *result, const struct ppn_failure *failure)
{
    (void)result;
    (void)failure;
    changed(context, 0);
}

static void on_ejected(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    json_int_t set = instance->cds.sets[instance->cds.drive];
    (void)result;
    if (failure)
        give_up(instance, failure->text);
    else
        execute(instance, "remove-fd", json_pack("{s:I}", "fdset-id", set), 0, on_released);
}

static void eject(struct vm_instance *instance)
{
    char device[NAME_BYTES];
    execute(instance, "eject",
            json_pack("{s:s, s:b}", "id", device_name(instance->cds.drive, device), "force", true),
            0, on_ejected);
}

/* ---- comparing ---- */

static uint32_t set_in(const json_t *disks, uint32_t drive)
{
    char device[NAME_BYTES];
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const char *name = NULL, *file = NULL;
        if (json_unpack(json_array_get(disks, i), "{s:s, s:{s:s}}", "qdev", &name, "inserted",
                        "file", &file) == 0 &&
            strcmp(name, device_name(drive, device)) == 0 &&
            strncmp(file, SET_PREFIX, strlen(SET_PREFIX)) == 0)
            return (uint32_t)strtoul(file + strlen(SET_PREFIX), NULL, 10);
    }
    return 0;
}

static void on_disks(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    if (failure) {
        give_up(instance, failure->text);
        return;
    }
    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        instance->cds.sets[drive] = set_in(result, drive);
    instance->cds.known = true;
    instance->cds.busy = false;
    vm_cds_reconcile(instance);
}

void vm_cds_reconcile(struct vm_instance *instance)
{
    const struct ppn_demand *demand = &instance->vm.record.config.demand;
    struct vm_cds *cds = &instance->cds;
    if (!ppn_demand_by_hand(demand) || cds->busy || !instance->vm.answers ||
        !vm_qmp_negotiated(instance->qmp) || !ppn_due(cds->retry_at, os_now(instance->host->loop)))
        return;
    if (!cds->known) {
        execute(instance, "query-block", NULL, 0, on_disks);
        return;
    }
    for (uint32_t drive = 0; drive < PPN_CDS; drive++) {
        const struct ppn_cd *cd = &demand->cds[drive];
        struct vm_image image;
        cds->drive = drive;
        cds->next_set = find_iso(instance->host, cd, &image) ? vm_cd_set(&cd->hash, drive) : 0;
        if (cds->sets[drive] == cds->next_set)
            continue;
        if (cds->sets[drive] != 0)
            eject(instance);
        else
            insert(instance, cd);
        return;
    }
}
