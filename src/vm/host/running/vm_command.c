// SPDX-License-Identifier: ISC
#include "vm/host/running/vm_command.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_process.h"
#include "vm/guest/vm_login.h"
#include "vm/host/state/vm_encrypted.h"
#include "vm/host/state/vm_shared.h"
#include "vm/host/state/vm_state.h"

enum {
    FIRST_FD = 3,
    CERTIFICATE_S = 24 * 3600 /* the guest's clock may be ahead, even by a time zone */
};
enum { EXIT_SCRIPT_MAX = 99, EXIT_TIMEOUT = 124, EXIT_SSH = 255 };
enum { KEY, CERTIFICATE, KNOWN_HOSTS, FILES };

static void write_texts(const struct vm_guest *guest, char texts[FILES][VM_LOGIN_FILE_MAX])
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
                               .user = guest->user,
                               .key_id = "ppn-node",
                               .until_unix_s =
                                   (uint64_t)(os_clock_wall().unix_ms / 1000 + CERTIFICATE_S),
                               .nonce = nonce};
    enum ppn_error error = vm_login_certify(guest->login_secret, &ask, texts[CERTIFICATE]);
    PPN_ASSERT(error == PPN_OK);
    vm_login_public(guest->login_secret, VM_LOGIN_HOST, line);
    (void)snprintf(texts[KNOWN_HOSTS], VM_LOGIN_FILE_MAX, "ppn %.200s\n", line);
}

/* Gives the child its files in memory. The caller closes them, also after a failure. */
static enum ppn_error add_files(const struct vm_guest *guest, struct os_child_config *config,
                                struct ppn_failure *failure)
{
    char texts[FILES][VM_LOGIN_FILE_MAX];
    enum ppn_error error = PPN_OK;
    write_texts(guest, texts);
    for (int i = 0; i < FILES && error == PPN_OK; i++) {
        int fd = memfd_create("ppn-command", MFD_CLOEXEC);
        if (fd >= 0)
            config->fds[config->fd_count++] = (struct os_child_fd){fd, FIRST_FD + i};
        if (fd < 0 || write(fd, texts[i], strlen(texts[i])) < 0 || fchmod(fd, 0400) != 0 ||
            (config->set_user && fchown(fd, OS_NOBODY, OS_NOBODY) != 0))
            error = ppn_fail(failure, PPN_ERROR_IO, "cannot create a key: %s", strerror(errno));
    }
    sodium_memzero(texts, sizeof(texts));
    return error;
}

enum ppn_error vm_command_run(struct os_loop *loop, const struct vm_guest *guest,
                              const struct vm_command *command, os_child_exit_fn *done,
                              void *context, struct os_child **child, struct ppn_failure *failure)
{
    const struct vm_address *address = &guest->address;
    char host[OS_ENDPOINT_TEXT], seconds[16];
    PPN_ASSERT(command->timeout_s > 0);
    os_address_text(ppn_address_is_ipv4(address->ipv4) ? address->ipv4 : address->ipv6, host);
    (void)snprintf(seconds, sizeof(seconds), "%u", command->timeout_s);
    /* ssh closes the descriptors that it inherits, so it opens those of its parent, the program
     * timeout. That parent also stops ssh if the daemon has died. The connection is dropped if the
     * guest is silent for three minutes. */
    // clang-format off
    const char *const argv[] = {
        "env", "--chdir=/proc/self/fd", "timeout", seconds,
        "ssh", "-Fnone", "-i3", "-oCertificateFile=4", "-oUserKnownHostsFile=5",
        "-oGlobalKnownHostsFile=none", "-oHostKeyAlias=ppn", "-oStrictHostKeyChecking=yes",
        "-oConnectTimeout=60", "-oServerAliveInterval=10", "-oServerAliveCountMax=18",
        "-oBatchMode=yes", "-l", guest->user, host, command->line, NULL};
    // clang-format on
    struct os_child_config config = {.argv = argv,
                                     .input = command->input,
                                     .output =
                                         command->output_max ? OS_CHILD_CAPTURE : OS_CHILD_NULL,
                                     .output_max = command->output_max,
                                     .timeout = ppn_seconds(command->timeout_s + 2)};
    os_child_as_nobody(&config);
    config.gid = VM_COMMAND_GID;
    enum ppn_error error = add_files(guest, &config, failure);
    uint32_t own_count = config.fd_count;
    if (command->input_fd > 0)
        config.fds[config.fd_count++] = (struct os_child_fd){command->input_fd, STDIN_FILENO};
    if (command->output_fd > 0)
        config.fds[config.fd_count++] = (struct os_child_fd){command->output_fd, STDOUT_FILENO};
    if (error == PPN_OK)
        error = os_child_spawn(loop, &config, done, context, child, failure);
    for (uint32_t i = 0; i < own_count; i++)
        (void)close(config.fds[i].fd);
    return error;
}

enum ppn_error vm_host_guest(struct vm_host *host, const struct ppn_request_id *id,
                             struct vm_guest *guest, struct ppn_failure *failure)
{
    const struct vm_instance *instance = vm_instance_find(host, id);
    if (!instance)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, "no such VM on this node");
    const struct vm_record *record = &instance->vm.record;
    *guest = (struct vm_guest){.address = record->status.address};
    memcpy(guest->user, record->config.user, sizeof(guest->user));
    return vm_host_login_secret(host, record, guest->login_secret, failure);
}

enum ppn_error vm_command_run_in(struct vm_host *host, const struct ppn_request_id *vm,
                                 const struct vm_command *command, os_child_exit_fn *done,
                                 void *context, struct os_child **child,
                                 struct ppn_failure *failure)
{
    struct vm_guest guest;
    enum ppn_error error = vm_host_guest(host, vm, &guest, failure);
    if (error == PPN_OK)
        error = vm_command_run(host->loop, &guest, command, done, context, child, failure);
    sodium_memzero(&guest, sizeof(guest));
    return error;
}

enum vm_command_end vm_command_end(const struct os_child_result *result)
{
    if (result->error == PPN_ERROR_TIMEOUT || result->exit_code == EXIT_TIMEOUT)
        return VM_COMMAND_TIMEOUT;
    if (result->exit_code == EXIT_SSH)
        return VM_COMMAND_NO_LOGIN;
    bool exited = result->exit_code >= 0 && result->exit_code <= EXIT_SCRIPT_MAX;
    return exited ? VM_COMMAND_EXITED : VM_COMMAND_NO_CLIENT;
}

const char *vm_command_problem(enum vm_command_end end)
{
    static const char *const texts[] = {
        [VM_COMMAND_TIMEOUT] = "it did not answer in time; try again",
        [VM_COMMAND_NO_LOGIN] = "its SSH server does not answer, or refuses PPN's login; wait "
                                "until it has booted, and try again",
        [VM_COMMAND_NO_CLIENT] = "ssh did not run on its machine; install openssh-client there"};
    return texts[end];
}
