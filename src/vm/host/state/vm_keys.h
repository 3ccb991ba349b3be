// SPDX-License-Identifier: ISC
#pragma once

/* The keys of the encrypted VMs that this node has or is getting. They are kept in the runtime
 * folder, so they outlive ppn-node but not a power-off. A key is found by the key_id of the VM's
 * lock (its wrapped key), so a clone, an arrival and a test boot find the key of their original. */

#include "lib/base/error.h"
#include "pool/keys/vm_key.h"

struct ppn_vm_config;
struct vm_host;

/* The only way to get a key. If the key is not here, it is requested from the pool (the hook
 * `want_key`), and the request is repeated for as long as somebody calls this. `key` may be NULL.
 * BUSY means that there is no answer yet, so call again. UNAUTHORIZED means that no machine
 * releases the key at the moment; the text has the cause and the command. UNSUPPORTED means that
 * this machine must not hold any key; the text says why. */
enum ppn_error vm_keys_need(struct vm_host *host, const struct ppn_vm_lock *lock,
                            struct vm_key *key, struct ppn_failure *failure) PPN_CHECK;

/* Like vm_keys_need, but this very lock must open, even if the key is already here. */
enum ppn_error vm_keys_need_from(struct vm_host *host, const struct ppn_vm_lock *lock,
                                 struct vm_key *key, struct ppn_failure *failure) PPN_CHECK;

/* Stores a key that fits the lock, and starts the VMs that wait for it. A key that no VM or arrival
 * here uses is dropped after a while. */
enum ppn_error vm_keys_put(struct vm_host *host, const struct ppn_vm_lock *lock,
                           const struct vm_key *key, struct ppn_failure *failure) PPN_CHECK;
/* Notes that no machine releases the key. The waiting VMs show `why`, truncated to
 * PPN_REASON_MAX. */
void vm_keys_refuse(struct vm_host *host, const struct ppn_vm_lock *lock,
                    const struct ppn_failure *why);
/* Requests all refused keys again at once. Call it after a machine has come up, or the owner has
 * unlocked the pool. */
void vm_keys_retry(struct vm_host *host);
/* Wipes all keys, when this machine has left the pool or become rented. Running guests are not
 * affected. */
void vm_keys_forget(struct vm_host *host);

/* Creates a key for a new disk, wraps it with the pool's key or the sealing key into `lock`, and
 * stores it. Fails with CONFLICT if the pool has no key, or this machine is not sealed; the text
 * has the command. UNSUPPORTED is as for vm_keys_need. */
enum ppn_error vm_keys_make(struct vm_host *host, bool sealed, struct ppn_vm_lock *lock,
                            struct vm_key *key, struct ppn_failure *failure) PPN_CHECK;

/* Makes the lock of a sealed VM say whether the VM has --no-internet. Call it whenever the lock or
 * that setting is new. A lock for another sealing key than the current one stays as it is. */
void vm_keys_mark_lock(struct vm_host *host, struct ppn_vm_config *config,
                       const struct vm_key *key);

/* Fails with UNSUPPORTED if this machine must not hold any key. The text says why. */
enum ppn_error vm_keys_check_machine(struct vm_host *host, struct ppn_failure *failure) PPN_CHECK;
/* Returns the runtime folder (vm_runtime.h), or NULL if there is none. Other modules may create
 * their own folders in it. */
const char *vm_keys_folder(const struct vm_host *host);

/* ---- for vm_host ---- */

/* Whether the key is here. It does not request the key. `key` may be NULL. */
bool vm_keys_have(const struct vm_host *host, const struct ppn_vm_lock *lock, struct vm_key *key);

/* Returns false if memory runs out. An unusable folder only prevents encrypted VMs from running.
 * `tell` is called from the loop when a key has arrived, has been dropped or has been refused. */
bool vm_keys_open(struct vm_host *host, const char *runtime_dir, void (*tell)(void *host));
void vm_keys_close(struct vm_host *host);
/* Call it every few seconds. It drops the keys and the logs of VMs that no longer exist. */
void vm_keys_expire(struct vm_host *host);
