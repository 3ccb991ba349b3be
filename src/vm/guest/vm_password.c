// SPDX-License-Identifier: ISC
#include "vm/guest/vm_password.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/endpoint.h"
#include "os/os_address.h"
#include "os/os_process.h"

enum { NOBODY = 65534, FIRST_FD = 3, EXIT_TIMEOUT = 124, EXIT_SSH = 255 };
enum { KEY, CERTIFICATE, KNOWN_HOSTS, FILES };

/* Alpine has doas in place of sudo. After the sync, the password outlasts a power cut. */
static const char script[] = "sh -c 'if [ $(id -u) = 0 ]; then as=; "
                             "elif command -v sudo; then as=\"sudo -n\"; else as=\"doas -n\"; fi; "
                             "$as chpasswd -e && sync || exit 1'";

static void write_texts(const struct vm_password *password, char texts[FILES][VM_LOGIN_FILE_MAX])
{
    uint8_t secret[VM_LOGIN_SECRET], nonce[VM_LOGIN_SECRET];
    char line[VM_LOGIN_LINE_MAX];
    randombytes_buf(secret, sizeof(secret));
    randombytes_buf(nonce, sizeof(nonce));
    /* The host key of a random secret serves as the client's key. */
    vm_login_host_file(secret, texts[KEY]);
    vm_login_public(secret, VM_LOGIN_HOST, line);
    sodium_memzero(secret, sizeof(secret));
    struct vm_login_ask ask = {.public_key = line,
                               .user = password->user,
                               .key_id = "ppn password",
                               .until_unix_s = password->until_unix_s,
                               .nonce = nonce};
    enum ppn_error error = vm_login_certify(password->login_secret, &ask, texts[CERTIFICATE]);
    PPN_ASSERT(error == PPN_OK);
    vm_login_public(password->login_secret, VM_LOGIN_HOST, line);
    (void)snprintf(texts[KNOWN_HOSTS], VM_LOGIN_FILE_MAX, "ppn %.200s\n", line);
}

/* Gives the child its files in memory. The caller closes them, also after a failure. */
static enum ppn_error add_files(const struct vm_password *password, struct os_child_config *config,
                                struct ppn_failure *failure)
{
    char texts[FILES][VM_LOGIN_FILE_MAX];
    enum ppn_error error = PPN_OK;
    write_texts(password, texts);
    for (int i = 0; i < FILES && error == PPN_OK; i++) {
        int fd = memfd_create("ppn-password", MFD_CLOEXEC);
        if (fd >= 0)
            config->fds[config->fd_count++] = (struct os_child_fd){fd, FIRST_FD + i};
        if (fd < 0 || write(fd, texts[i], strlen(texts[i])) < 0 || fchmod(fd, 0400) != 0 ||
            (config->set_user && fchown(fd, NOBODY, NOBODY) != 0))
            error = ppn_fail(failure, PPN_ERROR_IO, "cannot make a key: %s", strerror(errno));
    }
    sodium_memzero(texts, sizeof(texts));
    return error;
}

enum ppn_error vm_password_set(struct os_loop *loop, const struct vm_password *password,
                               os_child_exit_fn *done, void *context, struct os_child **child,
                               struct ppn_failure *failure)
{
    const struct vm_address *address = password->address;
    char host[OS_ENDPOINT_TEXT], seconds[16], input[PPN_USER_MAX + PPN_PASSWORD_HASH_MAX + 3];
    os_address_text(ppn_address_is_ipv4(address->ipv4) ? address->ipv4 : address->ipv6, host);
    (void)snprintf(seconds, sizeof(seconds), "%d", VM_PASSWORD_S);
    (void)snprintf(input, sizeof(input), "%s:%s\n", password->user, password->hash);
    /* ssh closes the descriptors that it inherits, so it opens those of its parent, timeout. That
     * also ends ssh if the daemon has died. */
    // clang-format off
    const char *const argv[] = {
        "env", "--chdir=/proc/self/fd", "timeout", seconds,
        "ssh", "-Fnone", "-i3", "-oCertificateFile=4", "-oUserKnownHostsFile=5",
        "-oGlobalKnownHostsFile=none", "-oHostKeyAlias=ppn", "-oStrictHostKeyChecking=yes",
        "-oBatchMode=yes", "-l", password->user, host, script, NULL};
    // clang-format on
    bool root = os_process_is_root();
    struct os_child_config config = {.argv = argv,
                                     .input = ppn_slice(input, strlen(input)),
                                     .output = OS_CHILD_NULL,
                                     .set_user = root,
                                     .uid = NOBODY,
                                     .gid = password->gid,
                                     .no_new_privileges = true,
                                     .drop_bounding_set = root,
                                     .timeout = ppn_seconds(VM_PASSWORD_S + 2)};
    enum ppn_error error = add_files(password, &config, failure);
    if (error == PPN_OK)
        error = os_child_spawn(loop, &config, done, context, child, failure);
    for (uint32_t i = 0; i < config.fd_count; i++)
        (void)close(config.fds[i].fd);
    return error;
}

const char *vm_password_problem(const struct os_child_result *result)
{
    if (os_child_ok(result))
        return NULL;
    switch (result->error == PPN_ERROR_TIMEOUT ? EXIT_TIMEOUT : result->exit_code) {
    case 1:
        return "chpasswd failed there, and the password is as before; its user needs sudo without "
               "a password, and its disk must not be full";
    case EXIT_TIMEOUT:
        return "it did not answer in time, and may have either password now; try again";
    case EXIT_SSH:
        return "its SSH server does not answer, or does not let PPN in; wait until it has booted, "
               "and try again";
    default:
        return "ssh did not run on its machine; install openssh-client there";
    }
}
