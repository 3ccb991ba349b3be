// SPDX-License-Identifier: ISC
#pragma once

#include "vm/host/state/vm_host_types.h"

struct vm_pool;
struct vm_preparation;

/* Creates the disk and the seed, and then the durable record, after which the VM is PREPARED.
 * `done` is called once, with a NULL failure on success. A VM that is already PREPARED or further
 * is left unchanged, and `done` is called before this returns. A VM that is being prepared gives
 * BUSY. If this returns an error, `done` is not called. The caller decides kvm and isolation. */
enum ppn_error vm_host_prepare(struct vm_host *host, const struct vm_prepare *prepare,
                               struct ppn_failure *failure) PPN_CHECK;

/* Call it when the pool's members or their addresses have changed. `pool` is copied. NULL means
 * that this machine is not a member. */
enum ppn_error vm_host_pool(struct vm_host *host, const struct vm_pool *pool) PPN_CHECK;

/* Builds the first record of a new VM, with a slot, an address and a login secret. An encrypted VM
 * gets a new key unless its config has a lock. Errors include those of vm_keys_need. */
enum ppn_error vm_host_new_record(struct vm_host *host, const struct vm_prepare *prepare,
                                  const struct vm_image *image, struct vm_record *record,
                                  struct ppn_failure *failure) PPN_CHECK;
struct vm_preparation *vm_preparation_find(const struct vm_host *host,
                                           const struct ppn_request_id *id);
/* The preparation ends with CANCELLED when its jobs have ended, and leaves no files. */
void vm_preparation_cancel(struct vm_preparation *preparation);
/* Call it when the host closes. The preparation ends without calling `done`, and the next start
 * removes its directory. */
void vm_preparation_close(struct vm_preparation *preparation);

/* Returns the percentage of the image that has been copied into an encrypted VM that is being
 * prepared, or 0 for any other VM. For an image with holes, it ends below 100. */
uint32_t vm_preparation_percent(const struct vm_host *host, const struct ppn_request_id *id);
