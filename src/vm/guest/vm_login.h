// SPDX-License-Identifier: ISC
#pragma once

/* How people log in to a VM over SSH. Each VM has a secret of its own, in its record. Two key pairs
 * are computed from it. The first is the host key. The seed puts it into the guest, so clients know
 * it from the first boot on. The second is a certificate authority that the guest's user trusts.
 * The VM's node signs short-lived certificates with it for people who may handle the VM. So no key
 * of a person needs to be copied anywhere.
 *
 * Text forms are OpenSSH's (PROTOCOL.key, PROTOCOL.certkeys, sshd(8)). Keys are ed25519. Pure. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/vm.h"

enum {
    VM_LOGIN_SECRET = 32,
    VM_LOGIN_LINE_MAX = 1024, /* of a public key or a certificate, with its NUL */
    VM_LOGIN_FILE_MAX = 1024  /* of a private key file, with its NUL */
};

/* The user of a VM for which the person named none. */

enum vm_login_key { VM_LOGIN_HOST, VM_LOGIN_AUTHORITY };

/* "ssh-ed25519 AAAA..." */
void vm_login_public(const uint8_t secret[static VM_LOGIN_SECRET], enum vm_login_key which,
                     char line[static VM_LOGIN_LINE_MAX]);
/* The private host key as a file that sshd reads. */
void vm_login_host_file(const uint8_t secret[static VM_LOGIN_SECRET],
                        char text[static VM_LOGIN_FILE_MAX]);

struct vm_login_ask {
    const char *public_key; /* of the person who logs in: a line "ssh-ed25519 AAAA... comment" */
    const char *user;       /* in the guest */
    const char *key_id;     /* names the login in the guest's journal */
    uint64_t until_unix_s;
    const uint8_t *nonce; /* VM_LOGIN_SECRET random bytes */
};

/* "ssh-ed25519-cert-v01@openssh.com AAAA...". INVALID: the key is not an ed25519 key. */
enum ppn_error vm_login_certify(const uint8_t secret[static VM_LOGIN_SECRET],
                                const struct vm_login_ask *ask,
                                char line[static VM_LOGIN_LINE_MAX]) PPN_CHECK;
