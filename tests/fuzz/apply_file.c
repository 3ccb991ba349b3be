// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/apply/apply_plan.h"
#include "fuzz.h"
#include "lib/base/assert.h"

/* Each VM in a file gets a plan that creates it, or an error with a cause and a line. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cli cli = {.command = &(struct cli_command){.name = "apply"}};
    struct apply_file file = {.cli = &cli, .path = "pool.yaml"};
    struct apply_plan plan = {0};

    bool read = apply_file_read(&file, ppn_slice(data, size));
    PPN_ASSERT(read || cli.exit == CLI_USAGE);

    for (size_t i = 0; read && i < file.count; i++) {
        PPN_ASSERT(ppn_name_valid(file.vms[i].name));
        if (apply_plan_make(&file.vms[i], &(struct apply_pool){0}, &plan))
            PPN_ASSERT(!apply_plan_is_empty(&plan) && json_object_size(plan.change) == 0);
        else
            PPN_ASSERT(plan.mistake.text[0] != '\0' && plan.line > 0 && plan.line <= size);
    }

    apply_plan_free(&plan);
    apply_file_free(&file);
    return 0;
}
