// SPDX-License-Identifier: ISC
#pragma once

/* What scrubs need from the rest of the daemon (src/services/scrub). */

#include "vm/job/vm_script.h"
#include "vm/scrub/helper/scrub_protocol.h"

struct vm_host;

struct vm_scrub_fetched {
    bool readable, intact; /* as reported by the replica's machine */
    uint8_t data[SCRUB_BLOCK_BYTES];
};

/* A request to the machine with a VM's replica. Nothing in the answer is trusted. */
struct vm_scrub_fetch {
    struct ppn_request_id vm;
    uint32_t count, blocks[SCRUB_BATCH_MAX]; /* a count of 0 requests checksums instead */
    uint32_t first_block;                    /* where those checksums begin */
    struct vm_script *script;                /* it is resumed when the answer is complete */
    void *call;                              /* for the hooks */

    enum scrub_replica outcome;
    struct ppn_request_id point;
    bool trusted;                /* see struct scrub_facts */
    struct scrub_listed *listed; /* the caller provides SCRUB_LISTED_MAX entries */
    uint32_t listed_count, end_block;
    struct vm_scrub_fetched fetched[SCRUB_BATCH_MAX];
};

struct vm_scrub_hooks {
    void *context;
    bool (*on_battery)(void *context);
    void (*fetch)(void *context, struct vm_scrub_fetch *fetch);
    void (*cancel_fetch)(struct vm_scrub_fetch *fetch);
    /* Called when these blocks of the VM's disk were repaired, or their damage was accepted. */
    void (*rewritten)(void *context, const struct ppn_request_id *vm,
                      const struct scrub_ranges *ranges, bool accepted);
};

/* Call it after vm_increments_open. Returns false if memory runs out. */
bool vm_scrubs_open(struct vm_host *host, const struct vm_scrub_hooks *hooks);
/* Call it before vm_host_close, and after all waiters have been cancelled. */
void vm_scrubs_close(struct vm_host *host);
