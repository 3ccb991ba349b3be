// SPDX-License-Identifier: ISC
#include "services/backup/restore/restore_gaps.h"

#include <inttypes.h>

#include "lib/base/json.h"
#include "lib/model/disk_layout.h"

enum { NOTED_GAPS = 8 };

static uint64_t mib(uint64_t bytes)
{
    return (bytes + (1 << 20) - 1) >> 20;
}

static void note_gap(struct node_task *task, const struct ppn_demand *demand, const json_t *gap)
{
    uint64_t offset = 0, size = mib(ppn_json_count(gap, "bytes"));
    int disk = ppn_disks_locate(demand, ppn_json_count(gap, "offset"), &offset);

    if (disk > 0)
        node_task_note(task, "Gap: %" PRIu64 " MiB at offset %" PRIu64 " MiB of data disk %d.",
                       size, mib(offset), disk);
    else
        node_task_note(task, "Gap: %" PRIu64 " MiB at offset %" PRIu64 " MiB.", size, mib(offset));
}

json_t *node_restore_note_gaps(struct node_task *task, const struct node_restic_result *result)
{
    json_t *damage = result != NULL ? json_object_get(result->answer, "damage") : NULL;
    const json_t *gaps = json_object_get(damage, "gaps");
    const json_t *files = json_object_get(damage, "lost_files");
    if (damage == NULL)
        return NULL;

    if (json_array_size(gaps) > 0)
        node_task_note(task,
                       "The backup is damaged: %" PRIu64
                       " MiB could not be restored, and will read "
                       "as %s. Check the guest's file systems and files.",
                       mib(ppn_json_count(damage, "lost_bytes")),
                       result->manifest->config.demand.encrypted ? "random data" : "zeros");

    for (size_t i = 0; i < json_array_size(gaps) && i < NOTED_GAPS; i++)
        note_gap(task, &result->manifest->config.demand, json_array_get(gaps, i));
    if (json_array_size(gaps) > NOTED_GAPS)
        node_task_note(task, "There are %zu gaps in total. The task's JSON result lists them all.",
                       json_array_size(gaps));

    if (ppn_json_has(files, "uefi-vars"))
        node_task_note(task, "The UEFI variables could not be restored.");
    if (ppn_json_has(files, "tpm-state"))
        node_task_note(task, "The TPM state could not be restored. BitLocker may ask for its "
                             "recovery key.");
    return damage;
}
