// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_output.h"

#include <string.h>

#include "lib/base/step.h"
#include "lib/os/os_child.h"

enum { QUOTE_MAX = 160 };

enum ppn_error vm_output_fail(struct ppn_failure *failure, enum ppn_error code, const char *who,
                              const char *words)
{
    char quote[QUOTE_MAX + 1] = "";
    bool full = strstr(words, "No space left") || strstr(words, "quota exceeded");
    for (size_t i = 0; i < QUOTE_MAX && words[i] && words[i] != '\n'; i++) {
        quote[i] = words[i];
        if (words[i] < ' ' || words[i] > '~')
            quote[i] = '?';
    }
    bool reads = strstr(words, "read") || strstr(words, "Check failed");
    if (strstr(words, "Check failed: Cannot allocate memory"))
        code = PPN_ERROR_NO_MEMORY;
    if (!full && reads && strstr(words, "Input/output error"))
        return ppn_fail_with(failure, code, PPN_CAUSE(READ_ERROR), "%s: %s", who, quote);
    return ppn_fail(failure, full ? PPN_ERROR_NO_SPACE : code, "%s: %s", who, quote);
}

enum ppn_error vm_output_run(const struct os_child_config *config, const char *who,
                             struct ppn_failure *failure)
{
    struct os_child_result result;
    enum ppn_error error = os_child_run_sync(config, &result, failure);
    if (error)
        return error;
    if (!os_child_ok(&result))
        error = vm_output_fail(failure, PPN_ERROR_IO, who,
                               result.err.size > 0 ? (const char *)result.err.data : result.text);
    os_child_result_free(&result);
    return error;
}
