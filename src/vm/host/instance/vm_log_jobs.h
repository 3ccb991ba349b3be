// SPDX-License-Identifier: ISC
#pragma once

/* Reads and trims the serial log of a VM in a worker thread. Offsets are those of vm_host.h. */

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/slice.h"

struct vm_host;
struct vm_instance;
struct vm_log_job;

enum { VM_LOG_READ_MAX = 64 * 1024 };

struct vm_log_read {
    struct ppn_request_id vm;
    uint64_t offset;
    size_t capacity; /* at most VM_LOG_READ_MAX */
    /* If this is not 0, reading starts this many lines before the end, but at most `tail_bytes`
     * before it. */
    uint32_t tail_lines;
    uint64_t tail_bytes;
    void *context;
    /* An empty result means that the log ends there for now. BUSY means that the log was trimmed
     * meanwhile, so read again. */
    void (*done)(void *context, enum ppn_error error, struct ppn_slice bytes, uint64_t next_offset);
};

/* Fails with NOT_FOUND if there is no such VM. BUSY means that the caller should try again soon. */
enum ppn_error vm_log_job_read(struct vm_host *host, const struct vm_log_read *read,
                               struct vm_log_job **job) PPN_CHECK;
/* Cancels the call of `done`. Call it only before `done`. NULL is allowed. */
void vm_log_job_forget(struct vm_log_job *job);

/* Keeps the log to about VM_CONSOLE_LOG_MAX. */
void vm_log_job_trim(struct vm_instance *instance);
