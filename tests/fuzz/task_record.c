// SPDX-License-Identifier: ISC
#include "node/tasks/task_record.h"

#include <stdlib.h>
#include <string.h>

#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct task_record record;
    if (task_record_decode(ppn_slice(data, size), &record) != PPN_OK)
        return 0;
    char *once = task_record_encode(&record);
    task_record_free(&record);
    PPN_ASSERT(once != NULL);
    PPN_ASSERT(task_record_decode(ppn_slice(once, strlen(once)), &record) == PPN_OK);
    char *twice = task_record_encode(&record);
    PPN_ASSERT(twice != NULL && strcmp(once, twice) == 0);
    task_record_free(&record);
    free(once);
    free(twice);
    return 0;
}
