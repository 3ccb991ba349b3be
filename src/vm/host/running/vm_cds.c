// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_cds.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "vm/host/state/vm_state.h"
#include "vm/job/vm_block.h"
#include "vm/job/vm_script.h"
#include "vm/qemu/vm_argv.h"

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

struct ppn_advice vm_cds_note(const struct vm_launch *what, char text[static PPN_REASON_MAX + 1])
{
    const struct ppn_vm_config *config = &what->record->config;
    struct ppn_advice advice = {0};
    for (uint32_t drive = 0; drive < PPN_CDS; drive++) {
        const char *name = config->demand.cds[drive].name;
        if (what->cd_fds[drive] != 0 || name[0] == '\0')
            continue;
        advice = PPN_NEXT_OR(PPN_STEP(ADD_IMAGE), PPN_STEP(EJECT, config->name));
        ppn_advise(text, PPN_REASON_MAX + 1, &advice,
                   "its CD %s was missing at its start; add the file with {next}, or see {other}",
                   name);
    }
    return advice;
}

void vm_cds_close(struct vm_launch *what)
{
    for (uint32_t drive = 0; drive < PPN_CDS; drive++) {
        if (what->cd_fds[drive] != 0)
            close(what->cd_fds[drive]);
        what->cd_fds[drive] = 0;
    }
}

/* ---- the drives of a running QEMU ---- */

static struct vm_cds *cds_of(const struct vm_script *script)
{
    return &((struct vm_instance *)script->owner)->cds;
}

static struct vm_qmp *qmp_of(const struct vm_script *script)
{
    return ((const struct vm_instance *)script->owner)->qmp;
}

static uint32_t set_in(const json_t *disks, uint32_t drive)
{
    char device[NAME_BYTES];
    const char *file = NULL;
    (void)snprintf(device, sizeof(device), VM_CD_DEVICE "%" PRIu32, drive);
    json_t *medium = json_object_get(ppn_json_item(disks, "qdev", device), "inserted");
    if (json_unpack(medium, "{s:s}", "file", &file) != 0 ||
        strncmp(file, VM_BLOCK_FD_SET, strlen(VM_BLOCK_FD_SET)) != 0)
        return 0;
    return (uint32_t)strtoul(file + strlen(VM_BLOCK_FD_SET), NULL, 10);
}

static void read_drives(struct vm_script *script)
{
    for (uint32_t drive = 0; drive < PPN_CDS; drive++)
        cds_of(script)->sets[drive] = set_in(script->result, drive);
    cds_of(script)->known = true;
}

static void eject(struct vm_script *script)
{
    vm_block_eject(script, cds_of(script)->drive);
}

static void remove_set(struct vm_script *script)
{
    struct vm_cds *cds = cds_of(script);
    vm_block_remove_fd(script, cds->sets[cds->drive]);
    cds->sets[cds->drive] = 0;
}

/* QEMU may already have dropped the fd set, so a failure is ignored. */
static void release_iso(struct vm_script *script)
{
    static vm_script_step *const steps[] = {remove_set, NULL};
    vm_script_attempt(script, steps);
}

static void pass_iso(struct vm_script *script)
{
    const struct vm_instance *instance = script->owner;
    const struct vm_cds *cds = &instance->cds;
    int fd = open_iso(instance->host, &instance->vm.record.config.demand.cds[cds->drive]);
    if (fd == 0) {
        vm_script_fail(script, PPN_ERROR_IO, "the ISO cannot be opened");
        return;
    }
    vm_block_add_fd(script, cds->next_set, fd);
    close(fd);
}

/* After a failure, `sets` is read from QEMU again. */
static void insert(struct vm_script *script)
{
    struct vm_cds *cds = cds_of(script);
    vm_block_insert(script, cds->drive, cds->next_set);
    cds->sets[cds->drive] = cds->next_set;
}

/* Returns the steps that bring the drives closer to the config, or NULL if there is nothing to do
 * now. */
static vm_script_step *const *next_change(struct vm_instance *instance)
{
    static vm_script_step *const reading[] = {vm_block_query_devices, read_drives, NULL};
    static vm_script_step *const ejecting[] = {eject, release_iso, NULL};
    static vm_script_step *const inserting[] = {pass_iso, insert, NULL};
    const struct ppn_demand *demand = &instance->vm.record.config.demand;
    struct vm_cds *cds = &instance->cds;
    bool has_drives = ppn_demand_by_hand(demand) || instance->vm.record.status.added_cd_drives;
    if (!has_drives || !instance->vm.answers || !vm_qmp_negotiated(instance->qmp))
        return NULL;
    if (!cds->known)
        return reading;
    for (cds->drive = 0; cds->drive < PPN_CDS; cds->drive++) {
        const struct ppn_cd *cd = &demand->cds[cds->drive];
        struct vm_image image;
        cds->next_set = find_iso(instance->host, cd, &image) ? vm_cd_set(&cd->hash, cds->drive) : 0;
        if (cds->sets[cds->drive] != cds->next_set)
            return cds->sets[cds->drive] != 0 ? ejecting : inserting;
    }
    return NULL;
}

static void change_until_equal(struct vm_script *script)
{
    vm_script_step *const *steps = next_change(script->owner);
    if (!steps)
        return;
    vm_script_again(script);
    vm_script_call(script, steps);
}

void vm_cds_forget(struct vm_instance *instance)
{
    vm_script_close(&instance->cds.script);
    instance->cds = (struct vm_cds){0};
}

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct vm_instance *instance = context;
    if (!failure)
        return;
    ppn_log(PPN_LOG_WARN, "vm-cd", "vm=%s %s", instance->vm.record.config.name, failure->text);
    vm_cds_forget(instance);
    instance->cds.retry_at = ppn_after(os_now(instance->host->loop), ppn_seconds(VM_CDS_RETRY_S));
}

void vm_cds_reconcile(struct vm_instance *instance)
{
    static vm_script_step *const steps[] = {change_until_equal, NULL};
    struct vm_script *script = &instance->cds.script;
    struct os_loop *loop = instance->host->loop;
    if (script->active || !ppn_due(instance->cds.retry_at, os_now(loop)) || !next_change(instance))
        return;
    if (!script->loop)
        vm_script_init(script, loop, NULL, instance);
    script->find_qmp = qmp_of;
    vm_script_begin(script,
                    &(struct vm_plan){.steps = steps, .done = on_done, .context = instance});
}
