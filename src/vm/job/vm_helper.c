// SPDX-License-Identifier: ISC
#include "vm/job/vm_helper.h"

#include <stdlib.h>

#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "vm/qemu/vm_output.h"

enum { OUTPUT_MAX = 1024 };

struct vm_helper {
    struct os_child *child;
    struct vm_helper_config config;
};

static void on_end(void *context, const struct os_child_result *child)
{
    struct vm_helper_config config = ((struct vm_helper *)context)->config;
    const char *words = child->err.size > 0 ? (const char *)child->err.data : child->text;
    struct ppn_failure failure = {0};
    free(context);
    if (os_child_ok(child) && child->out.size == config.answer_size) {
        config.done(config.context, child->out.data, NULL, words);
        return;
    }
    (void)vm_output_fail(&failure, child->error == PPN_ERROR_TIMEOUT ? child->error : PPN_ERROR_IO,
                         config.name, words);
    config.done(config.context, NULL, &failure, words);
}

enum ppn_error vm_helper_run(const struct vm_helper_config *config, struct os_child_config *child,
                             struct vm_helper **out, struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX];
    const char *const argv[] = {program, NULL};
    os_process_helper(config->name, PPN_HELPERS_FROM_SBIN, program);
    if (!os_file_exists(program))
        return ppn_fail(failure, PPN_ERROR_IO, "%s is missing; install PPN again", config->name);
    struct vm_helper *helper = calloc(1, sizeof(*helper));
    if (!helper)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    helper->config = *config;
    child->argv = argv;
    child->output_max = OUTPUT_MAX;
    child->ends_with_us = true;
    os_child_as_nobody(child);
    enum ppn_error error =
        os_child_spawn(config->loop, child, on_end, helper, &helper->child, failure);
    child->argv = NULL;
    if (error)
        free(helper);
    else
        *out = helper;
    return error;
}

void vm_helper_cancel(struct vm_helper *helper)
{
    if (!helper)
        return;
    os_child_kill(helper->child);
    free(helper);
}
