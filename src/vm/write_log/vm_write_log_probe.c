// SPDX-License-Identifier: ISC
#include "vm/write_log/vm_write_log_probe.h"

#include <errno.h>
#include <string.h>

#include "vm/write_log/store/log_store.h"

enum { HANGS_AFTER_S = 60, HANGS_AFTER_TIMEOUTS = 30 }; /* the program has shorter limits itself */

static void on_end(void *context, const void *bytes, const struct ppn_failure *failed, const char *)
{
    struct vm_write_log_probe *probe = context;
    struct log_store_answer answer = {0};
    struct ppn_failure failure = {0};
    probe->helper = NULL;
    if (failed)
        failure = *failed;
    else
        memcpy(&answer, bytes, sizeof(answer));
    if (answer.error == ENOSPC)
        (void)ppn_fail(&failure, PPN_ERROR_NO_SPACE,
                       "the replica's machine has no space for a write log; free up space there");
    else if (answer.error != 0)
        (void)ppn_fail(&failure, answer.error == ETIMEDOUT ? PPN_ERROR_TIMEOUT : PPN_ERROR_IO,
                       "a test write to the replica's machine failed: %s",
                       strerror((int)answer.error));
    probe->done(probe->context, failure.code ? NULL : &answer.cost, failure.code ? &failure : NULL);
}

enum ppn_error vm_write_log_probe(struct vm_write_log_probe *probe, struct os_loop *loop,
                                  int tunnel, uint32_t timeout_ms, struct ppn_failure *failure)
{
    struct log_store_request request = {
        .protocol = LOG_STORE_PROTOCOL, .job = LOG_STORE_PROBE, .timeout_ms = timeout_ms};
    struct os_child_config child = {.input = ppn_slice(&request, sizeof(request)),
                                    .fds = {{tunnel, LOG_STORE_FD_TUNNEL}},
                                    .fd_count = 1,
                                    .timeout = {ppn_seconds(HANGS_AFTER_S).ns +
                                                (ppn_ms(timeout_ms).ns * HANGS_AFTER_TIMEOUTS)}};
    struct vm_helper_config helper = {loop, "ppn-log-store", sizeof(struct log_store_answer),
                                      on_end, probe};
    return vm_helper_run(&helper, &child, &probe->helper, failure);
}

void vm_write_log_probe_cancel(struct vm_write_log_probe *probe)
{
    vm_helper_cancel(probe->helper);
    probe->helper = NULL;
}
