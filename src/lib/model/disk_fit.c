// SPDX-License-Identifier: ISC
#include "lib/model/disk_fit.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/step.h"
#include "lib/model/disk_layout.h"

/* One call of `ppn resize`. */
struct resize {
    uint32_t disk;
    uint64_t bytes;
    bool adds;
};

void ppn_disk_size_text(uint64_t bytes, char text[static PPN_DISK_SIZE_TEXT])
{
    static const char *const units[] = {"", "K", "M", "G"};
    size_t unit = 0;

    for (; unit + 1 < sizeof(units) / sizeof(units[0]) && bytes % 1024 == 0; unit++)
        bytes /= 1024;
    (void)snprintf(text, PPN_DISK_SIZE_TEXT, "%" PRIu64 "%s", bytes, units[unit]);
}

enum ppn_error ppn_disks_check_image(const struct ppn_vm_info *vm, struct ppn_failure *failure)
{
    const char *name = vm->config.name;
    char size[PPN_DISK_SIZE_TEXT];
    if (vm->status.oversized_bytes == 0)
        return PPN_OK;
    if (ppn_disks_span_is_marked(vm->status.oversized_bytes))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(RESIZE_DATA_DISK, name),
                             "the image of %s has a data disk that is not in its settings; first "
                             "add it, with its former size: {next}",
                             name);

    ppn_disk_size_text(vm->status.oversized_bytes, size);
    return ppn_fail_with(
        failure, PPN_ERROR_CONFLICT, PPN_NEXT(GROW_DISK, name, size),
        "the disk of %s is larger than its settings say; first correct them: {next}", name);
}

static uint64_t *size_of(struct ppn_demand *demand, uint32_t disk)
{
    return disk == 0 ? &demand->disk_bytes : &demand->data_disks[disk - 1];
}

/* Resizes one disk of `demand` to its size in `state`, unless that would give it another offset. */
static bool try_resize(struct ppn_demand *demand, const struct ppn_disk_layout *state,
                       uint32_t disk, struct resize *resize)
{
    struct ppn_demand next = *demand;
    struct ppn_disk_layout now = ppn_disks_layout(demand);
    if (disk >= state->count || now.disks[disk].bytes >= state->disks[disk].bytes)
        return false;

    *size_of(&next, disk) = state->disks[disk].bytes;
    if (ppn_disks_place(&next, NULL) != PPN_OK ||
        ppn_disks_layout(&next).disks[disk].offset != state->disks[disk].offset)
        return false;

    *resize = (struct resize){disk, state->disks[disk].bytes, disk == now.count};
    *demand = next;
    return true;
}

/* A new disk's offset depends on the size of the disk before it. Adding a disk is therefore tried
 * first, because the previous disk may have been grown only afterwards. */
static bool resize_once(struct ppn_demand *demand, const struct ppn_disk_layout *state,
                        struct resize *resize)
{
    for (uint32_t disk = ppn_disks_layout(demand).count + 1; disk-- > 0;)
        if (try_resize(demand, state, disk, resize))
            return true;
    return false;
}

/* A resize cannot be undone, so it is advised only if the complete series of resizes makes the
 * state fit. */
static bool plan_first_resize(struct ppn_demand demand, const struct ppn_demand *state,
                              struct resize *first)
{
    struct ppn_disk_layout layout = ppn_disks_layout(state);
    struct resize later;
    if (!resize_once(&demand, &layout, first))
        return false;

    while (resize_once(&demand, &layout, &later))
        continue;
    return ppn_disks_contain(&demand, state);
}

enum ppn_error ppn_disks_check_fit(const struct ppn_vm_config *config,
                                   const struct ppn_demand *state, const char *what,
                                   struct ppn_failure *failure)
{
    const char *vm = config->name;
    char size[PPN_DISK_SIZE_TEXT], numbered[PPN_DISK_SIZE_TEXT + 16];
    struct resize resize;
    if (ppn_disks_contain(&config->demand, state))
        return PPN_OK;
    if (!plan_first_resize(config->demand, state, &resize))
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(LIST_TRASH),
                             "%s has different data disks from the VM; restore it from the trash "
                             "as a separate VM instead: see {next}",
                             what);

    ppn_disk_size_text(resize.bytes, size);
    if (resize.disk == 0)
        return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(GROW_DISK, vm, size),
                             "%s has a larger disk (%s) than the VM; first grow the disk: {next}",
                             what, size);
    if (resize.adds)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(RESIZE_DATA_DISK, vm, size),
            "%s has a data disk (%s) that the VM does not have; first add it: {next}", what, size);

    (void)snprintf(numbered, sizeof(numbered), "%" PRIu32 "=%s", resize.disk, size);
    return ppn_fail_with(failure, PPN_ERROR_CONFLICT, PPN_NEXT(RESIZE_DATA_DISK, vm, numbered),
                         "%s has a larger data disk %" PRIu32
                         " (%s) than the VM; first grow it: {next}",
                         what, resize.disk, size);
}
