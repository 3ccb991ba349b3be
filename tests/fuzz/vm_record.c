// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "fuzz.h"
#include "vm/host/state/vm_file.h"

/* A record that is accepted is written in a form that is accepted and stays the same. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct vm_record record;
    if (vm_file_parse(ppn_slice(data, size), &record, NULL) != PPN_OK)
        return 0;
    char *once = vm_file_text(&record);
    PPN_ASSERT(vm_file_parse(ppn_slice(once, strlen(once)), &record, NULL) == PPN_OK);
    char *twice = vm_file_text(&record);
    PPN_ASSERT(strcmp(once, twice) == 0);
    free(once);
    free(twice);
    return 0;
}
