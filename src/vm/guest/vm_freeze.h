// SPDX-License-Identifier: ISC
#pragma once

/* Freezes and thaws the file systems of a guest that runs qemu-guest-agent. The program ppn-freeze
 * talks to the guest, as the user nobody. The struct is embedded in its owner and starts as zeros.
 * Each callback is called once, from the loop. */

#include "lib/base/error.h"
#include "lib/os/os_child.h"
#include "lib/os/os_loop.h"
#include "vm/core/vm.h"

typedef void vm_freeze_fn(void *context, bool frozen);

/* The fields are private. */
struct vm_freeze {
    struct os_child *child;
    struct os_io io;
    struct os_timer timer;
    int fd; /* the socket to the child, or 0 */
    bool stayed_frozen;
    char word; /* from the child, or 0 */
    vm_freeze_fn *done;
    void *context;
};

/* Whether the guest has an agent, by the result of query-chardev: an agent keeps its port open. */
struct json_t;
bool vm_freeze_has_agent(const struct json_t *ports);

/* `directory` is the VM's folder. `done` says whether the guest froze. Call vm_freeze_end either
 * way. `windows` counts only if the agent does not say which system it runs on. */
enum ppn_error vm_freeze_begin(struct vm_freeze *freeze, struct os_loop *loop,
                               const char *directory, bool windows, vm_freeze_fn *done,
                               void *context, struct ppn_failure *failure) PPN_CHECK;
/* Why the last freeze left out a Windows guest, or `before` if that freeze has not shown it. */
enum vm_vss_fault vm_freeze_vss_fault(const struct vm_freeze *freeze, enum vm_vss_fault before);
/* Thaws the guest. `done` reports whether it was frozen the entire time. If the guest does not
 * answer, `done` is called after VM_AGENT_THAW_S, and ppn-freeze keeps trying. */
void vm_freeze_end(struct vm_freeze *freeze, vm_freeze_fn *done);
/* Thaws a guest whose ppn-freeze may have been killed. `done` is called as for vm_freeze_end. */
enum ppn_error vm_freeze_recover(struct vm_freeze *freeze, struct os_loop *loop,
                                 const char *directory, vm_freeze_fn *done, void *context,
                                 struct ppn_failure *failure) PPN_CHECK;
/* Sets the guest's clock to this machine's, after the thaw if it is frozen. `done` says whether the
 * agent did that. */
enum ppn_error vm_freeze_set_time(struct vm_freeze *freeze, struct os_loop *loop,
                                  const char *directory, vm_freeze_fn *done, void *context,
                                  struct ppn_failure *failure) PPN_CHECK;
/* Starts a child, as os_child_spawn does, that prints "usage USED TOTAL" if the agent answers. QEMU
 * serves one client at a time, so this query never comes between a freeze and its thaw. */
enum ppn_error vm_freeze_ask_usage(struct os_loop *loop, const char *directory,
                                   os_child_exit_fn *done, void *context,
                                   struct os_child **child) PPN_CHECK;
/* Likewise, starts a child that asks the guest to shut down. It fails if the agent does not answer
 * or refuses, and succeeds if the guest is still running VM_AGENT_SHUTDOWN_S after the request. */
enum ppn_error vm_freeze_ask_shutdown(struct os_loop *loop, const char *directory,
                                      os_child_exit_fn *done, void *context,
                                      struct os_child **child) PPN_CHECK;
/* Cancels all callbacks. The guest is still thawed. */
void vm_freeze_forget(struct vm_freeze *freeze);
