// SPDX-License-Identifier: ISC
#include "vm/scrub/vm_scrub_replaced.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"

#define PREFIX  SCRUB_FILE_PREFIX "replaced-"
#define KEPT_MS (INT64_C(1000) * 3600 * 24 * VM_REPLACED_DAYS)

struct replaced {
    uint64_t offset;
    uint8_t data[SCRUB_BLOCK_BYTES];
};

static enum ppn_error save(struct vm_work *work)
{
    const struct replaced *blocks = work->data;
    enum ppn_error error = blocks ? PPN_OK : PPN_ERROR_NO_MEMORY;

    for (uint32_t i = 0; !error && i < work->number; i++) {
        char path[OS_PATH_MAX];
        (void)snprintf(path, sizeof(path), "%s/" PREFIX "%" PRIu64 "-%" PRId64, work->directory,
                       blocks[i].offset, os_clock_wall().unix_ms);
        error = os_file_replace(path, ppn_slice(blocks[i].data, SCRUB_BLOCK_BYTES), 0600,
                                &work->failure);
    }
    return error;
}

void vm_replaced_save(struct vm_script *script, const struct scrub_block *batch, uint32_t count)
{
    struct replaced *blocks = calloc(count, sizeof(*blocks));
    struct vm_work work = {.run = save, .data = blocks};

    for (uint32_t i = 0; blocks && i < count; i++) {
        if (batch[i].to_write == 0)
            continue;
        blocks[work.number].offset = scrub_sector_offset(batch[i].at.block, 0);
        memcpy(blocks[work.number++].data, batch[i].data, SCRUB_BLOCK_BYTES);
    }
    vm_script_work(script, &work);
}

static bool expire_file(void *directory, const char *name)
{
    char path[OS_PATH_MAX];

    if (strncmp(name, PREFIX, strlen(PREFIX)) == 0 &&
        strtoll(strrchr(name, '-') + 1, NULL, 10) < os_clock_wall().unix_ms - KEPT_MS &&
        !os_path_join(path, sizeof(path), directory, name))
        (void)!os_file_remove(path, NULL);
    return true;
}

static enum ppn_error expire(struct vm_work *work)
{
    return os_directory_each(work->directory, expire_file, work->directory, &work->failure);
}

void vm_replaced_expire(struct vm_script *script)
{
    vm_script_work(script, &(struct vm_work){.run = expire});
}
