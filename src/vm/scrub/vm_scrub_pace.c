// SPDX-License-Identifier: ISC
#include "vm/scrub/vm_scrub_pace.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "vm/scrub/vm_scrub_job.h"

static uint64_t counter(const char *text, const char *name)
{
    const char *at = strstr(text, name);
    return at ? strtoull(at + strlen(name), NULL, 10) : 0;
}

/* The kernel's counters leave out what the page cache serves, which a scrub does not slow. */
static uint64_t guest_bytes(const struct vm_host *host)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < host->instance_count; i++) {
        char path[32], text[512];
        if (!host->instances[i]->process)
            continue;

        (void)snprintf(path, sizeof(path), "/proc/%d/io",
                       (int)os_child_pid(host->instances[i]->process));
        if (os_file_read_text(path, text, sizeof(text)) == PPN_OK)
            bytes += counter(text, "\nread_bytes:") + counter(text, "\nwrite_bytes:");
    }
    return bytes;
}

bool vm_scrub_may_read(const struct vm_host *host)
{
    const struct vm_scrubs *scrubs = host->scrubs;
    return !scrubs || (ppn_due(scrubs->rest_until, os_now(host->loop)) &&
                       !scrubs->hooks.on_battery(scrubs->hooks.context));
}

struct vm_scrub_slice vm_scrub_slice_begin(const struct vm_host *host)
{
    return (struct vm_scrub_slice){os_now(host->loop), guest_bytes(host)};
}

void vm_scrub_slice_end(struct vm_host *host, struct vm_scrub_slice slice)
{
    struct ppn_instant now = os_now(host->loop);
    uint64_t bytes = guest_bytes(host);
    if (!host->scrubs || bytes < slice.guest_bytes)
        return;

    int64_t rest_ms =
        scrub_rest_ms((now.ns - slice.began.ns) / ppn_ms(1).ns, bytes - slice.guest_bytes);
    if (rest_ms > 0)
        host->scrubs->rest_until = ppn_after(now, ppn_ms(rest_ms));
}
