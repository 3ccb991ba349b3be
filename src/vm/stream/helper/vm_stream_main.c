// SPDX-License-Identifier: ISC
/* ppn-stream sends or receives one stream, or links a tail. See vm_stream_job.h. */

#include <errno.h>
#include <sodium.h>
#include <string.h>

#include "lib/os/os_file.h"
#include "lib/unpack/confine.h"
#include "vm/job/vm_helper_child.h"
#include "vm/stream/vm_stream_job.h"

static enum ppn_error link_tail(const struct vm_stream_tail *tail, struct ppn_failure *failure)
{
    int number = vm_stream_append_link(VM_STREAM_FD_DISK, VM_STREAM_FD_MAP, tail);

    if (number == EINVAL)
        return ppn_fail(failure, PPN_ERROR_CORRUPT, "the disk's tables are not as expected");
    return number == 0 ? PPN_OK : ppn_fail(failure, os_errno(number), "%s", strerror(number));
}

int main(int argc, char **)
{
    struct vm_stream_order order;
    struct vm_stream_answer answer = {0};
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    vm_helper_begin(argc, &order, sizeof(order), VM_STREAM_PROTOCOL);
    bool ready = sodium_init() >= 0;
    unpack_confine();
    struct vm_stream *stream = ready ? vm_stream_new(VM_STREAM_FD_SOCKET) : NULL;
    answer.error = !stream       ? failure.code
                   : order.sends ? vm_stream_export(stream, &order.source, &answer.result, &failure)
                   : order.links ? link_tail(&order.tail, &failure)
                                 : vm_stream_import(stream, &order, &answer.result, &failure);
    vm_helper_finish(&answer, sizeof(answer), answer.error ? failure.text : "");
}
