// SPDX-License-Identifier: ISC
#include "vm/disk/vm_timeline.h"

#include <stdlib.h>

#include "lib/os/os_file.h"
#include "vm/replica/core/replica_codec.h"

#define SPARE_FILE "timeline.old" /* reserves the space for the next write */

enum ppn_error vm_timeline_read(const char *directory, uint64_t epoch,
                                struct replica_timeline *timeline, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    struct replica_timeline found = {0};
    if (os_path_join(path, sizeof(path), directory, VM_TIMELINE_FILE) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the timeline's path is too long");

    enum ppn_error error = os_file_read(path, WIRE_REPLICA_TIMELINE_MAX, &bytes, &size, failure);
    if (error == PPN_OK && wire_replica_timeline_decode(ppn_slice(bytes, size), &found) != PPN_OK)
        error = ppn_fail(failure, PPN_ERROR_CORRUPT, "%s is damaged", path);
    free(bytes);
    if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        return error;

    *timeline = found.epoch == epoch ? found : (struct replica_timeline){.epoch = epoch};
    return PPN_OK;
}

enum ppn_error vm_timeline_write(const char *directory, const struct replica_timeline *timeline,
                                 struct ppn_failure *failure)
{
    char path[OS_PATH_MAX], spare[OS_PATH_MAX];
    uint8_t bytes[WIRE_REPLICA_TIMELINE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    if (os_path_join(path, sizeof(path), directory, VM_TIMELINE_FILE) != PPN_OK ||
        os_path_join(spare, sizeof(spare), directory, SPARE_FILE) != PPN_OK ||
        wire_replica_timeline_encode(timeline, &writer) != PPN_OK)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the timeline or its path is too long");

    return os_file_exchange(path, spare, ppn_written(&writer), 0600, failure);
}
