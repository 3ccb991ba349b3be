// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/host/boot.h"

/* A boot is either complete, or has nothing but its obstacle. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct host_boot boot;
    host_boot_parse(ppn_slice(data, size), &boot);
    bool complete = boot.sealable == PPN_SEALABLE_YES;
    PPN_ASSERT(boot.sealable > PPN_SEALABLE_NO_OS && boot.sealable <= PPN_SEALABLE_OTHER);
    PPN_ASSERT(boot.measured.event_count <= ATTEST_EVENTS_MAX);
    PPN_ASSERT(complete == (boot.measured.event_count > 0));
    PPN_ASSERT(complete == (boot.tcti[0] != '\0') && complete == (boot.context[0] != '\0'));
    PPN_ASSERT(strnlen(boot.tcti, sizeof(boot.tcti)) <= HOST_TPM_NAME_MAX);
    PPN_ASSERT(strnlen(boot.context, sizeof(boot.context)) <= HOST_TPM_NAME_MAX);
    return 0;
}
