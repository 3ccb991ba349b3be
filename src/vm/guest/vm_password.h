// SPDX-License-Identifier: ISC
#pragma once

/* Sets the password of a guest's user while the guest runs. OpenSSH's client logs in with a
 * certificate of the VM's authority (vm_login.h), and runs chpasswd. It talks to the guest as
 * nobody, and its key is never in a file system. */

#include "os/os_child.h"
#include "vm/guest/vm_login.h"
#include "vm/net/vm_address.h"

enum { VM_PASSWORD_S = 50 }; /* for the login and chpasswd together */

struct vm_password {
    const uint8_t *login_secret;
    const struct vm_address *address;
    const char *user;
    const char *hash;      /* crypt(5), without a colon or a line end */
    uint64_t until_unix_s; /* of the certificate */
    gid_t gid;             /* of no other program, or that one could read the key in /proc */
};

/* Starts the client, as os_child_spawn does. */
enum ppn_error vm_password_set(struct os_loop *loop, const struct vm_password *password,
                               os_child_exit_fn *done, void *context, struct os_child **child,
                               struct ppn_failure *failure) PPN_CHECK;

/* Why the client failed; NULL if the password is set. It quotes nothing that the guest said. */
const char *vm_password_problem(const struct os_child_result *result);
