// SPDX-License-Identifier: ISC
#pragma once

/* Runs a fixed script as root in a guest. OpenSSH's client logs in with a certificate of the VM's
 * authority (vm_login.h). It talks to the guest as the user nobody, and its key is never in a file
 * system. */

#include "lib/os/os_child.h"
#include "vm/host/state/vm_host_types.h"

/* The client's group. Another program in this group could read the key in /proc. */
enum { VM_COMMAND_GID = VM_UID_BASE - 5 };

/* Builds a command from a string literal that has no single quotes. Alpine has doas instead of
 * sudo. Exit codes from 100 on become 1, so that those of timeout and ssh keep their meaning. */
#define VM_COMMAND_AS_ROOT(script)                                                                 \
    "sh -c 'if [ $(id -u) = 0 ]; then as=; "                                                       \
    "elif command -v sudo >/dev/null; then as=\"sudo -n\"; else as=\"doas -n\"; fi; "              \
    "$as sh -c \"$0\"; s=$?; exit $((s < 100 ? s : 1))' '" script "'"

struct vm_command {
    const char *line;       /* built with VM_COMMAND_AS_ROOT; pass any values in `input` */
    struct ppn_slice input; /* the script's standard input */
    int input_fd;           /* if above 0, it replaces `input`; the caller closes it */
    int output_fd;          /* if above 0, it gets the standard output; the caller closes it */
    size_t output_max;      /* how many bytes are kept from the start of each stream; may be 0 */
    uint32_t timeout_s;     /* for the login and the script together */
};

/* Fails with NOT_FOUND if there is no such VM or its record is damaged. Other errors are those of
 * vm_keys_need. */
enum ppn_error vm_host_guest(struct vm_host *host, const struct ppn_request_id *id,
                             struct vm_guest *guest, struct ppn_failure *failure) PPN_CHECK;

/* Starts the client, as os_child_spawn does. The guest must have an address. A script may keep
 * running in the guest after the client has ended. */
enum ppn_error vm_command_run(struct os_loop *loop, const struct vm_guest *guest,
                              const struct vm_command *command, os_child_exit_fn *done,
                              void *context, struct os_child **child,
                              struct ppn_failure *failure) PPN_CHECK;
/* The same for a VM of this host, with its own login. */
enum ppn_error vm_command_run_in(struct vm_host *host, const struct ppn_request_id *vm,
                                 const struct vm_command *command, os_child_exit_fn *done,
                                 void *context, struct os_child **child,
                                 struct ppn_failure *failure) PPN_CHECK;

enum vm_command_end {
    VM_COMMAND_EXITED, /* exit_code is the script's, or 1 if sudo refused */
    VM_COMMAND_TIMEOUT,
    VM_COMMAND_NO_LOGIN, /* the login failed, or the connection broke */
    VM_COMMAND_NO_CLIENT
};
enum vm_command_end vm_command_end(const struct os_child_result *result);
/* Returns the cause and the next step, or NULL for EXITED. The text never quotes the guest's
 * output. */
const char *vm_command_problem(enum vm_command_end end);
