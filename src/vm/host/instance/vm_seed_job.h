// SPDX-License-Identifier: ISC
#pragma once

/* Keeps seed.img consistent with a VM's LAN interface (vm/guest/vm_seed_lan.h), and gives a UEFI VM
 * this release's fallback loader. This is part of the job that writes the record, so it runs in the
 * writer's thread, and a launch waits for it.
 *
 *   what goes wrong                       then
 *   a power cut during the write          the file is the old one or the new one
 *   a power cut before the record         the next start matches the seed to the old record again
 *   a failover or a move before a start   the new machine updates the seed at the start
 *   the disk is full, or no key is here   it is retried at each start. Until then the guest keeps
 *                                         its old settings, and a sealed VM with a new MAC address
 *                                         or VLAN does not start
 *   a sealed VM's record passes tags      the record is corrected at the start. Refusing it would
 *   that its seed drops                   stop a VM that has only been on an older machine */

#include "pool/keys/vm_key.h"
#include "vm/guest/vm_seed_lan.h"

struct vm_host;
struct vm_instance;

struct vm_seed_job {
    bool due, encrypted, uefi;
    bool drops_tags; /* what the seed says after the job */
    uint8_t approvals;
    struct vm_key key;
    struct vm_seed_lan lan;
    struct ppn_failure failure;
};

/* The parts of a config's LAN interface that a request with a console's authority has set. */
enum vm_lan_approval { VM_APPROVES_MAC = 1, VM_APPROVES_VLAN = 2, VM_APPROVES_TAGS = 4 };

/* Like vm_host_change, and records the approvals in the seed. */
enum ppn_error vm_host_change_lan(struct vm_host *host, const struct ppn_request_id *id,
                                  const struct ppn_vm_config *config,
                                  const struct ppn_vm_ownership *ownership,
                                  unsigned approvals) PPN_CHECK;

/* The job starts as zeros. Only `run` blocks. `end` accepts NULL for an instance that no longer
 * exists. */
void vm_seed_job_begin(struct vm_seed_job *job, struct vm_instance *instance);
void vm_seed_job_run(struct vm_seed_job *job, const char *directory);
void vm_seed_job_end(struct vm_seed_job *job, struct vm_instance *instance);
