// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_tpm_recode.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/step.h"
#include "lib/model/swtpm.h"
#include "lib/model/vm_firmware_state.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "vm/qemu/vm_output.h"
#include "vm/secret/vm_handover.h"

/* swtpm's control channel (swtpm_ioctls(3)): commands and answers are numbers of four bytes. */
enum { COMMAND_INIT = 2, COMMAND_SHUTDOWN = 3, COMMAND_GET_STATE = 12, COMMAND_SET_STATE = 13 };
enum { FLAG_DECRYPTED = 1, STATE_PERMANENT = 1 };
enum { WORD = 4, WORDS_MAX = 4, HEAD_BYTES = WORD * WORDS_MAX, TOTAL_AT = 2 * WORD };
enum { ANSWERS_MAX = VM_TPM_STATE_MAX + 1024 };
enum { FD_CONTROL = 3, FD_KEY = 4, FILE_MODE = 0600 };

#define STATE_FILE "tpm2-00.permall"

/* One run of swtpm. All commands are queued before it starts, and its answers are read after it has
 * exited. The socket is SEQPACKET, since swtpm treats each read as one command. */
struct control {
    int ours, theirs;
    int send_errno;
};

static void queue_bytes(struct control *control, struct ppn_slice bytes)
{
    if (send(control->ours, bytes.data, bytes.size, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        control->send_errno = errno;
}

static void command(struct control *control, const uint32_t *words, size_t count)
{
    uint8_t bytes[HEAD_BYTES];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    for (size_t i = 0; i < count; i++)
        ppn_write_u32(&writer, words[i]);
    queue_bytes(control, ppn_slice(bytes, count * WORD));
}

static enum ppn_error run(struct control *control, const char *folder, const struct vm_key *key,
                          struct ppn_failure *failure)
{
    const char *const argv[] = {PPN_SWTPM,
                                "socket",
                                "--tpm2",
                                "--tpmstate=dir=.,mode=0600",
                                "--ctrl=type=unixio,clientfd=3",
                                key != NULL ? "--key=fd=4,format=hex,mode=aes-256-cbc" : NULL,
                                NULL};
    int key_fd = -1;
    command(control, (const uint32_t[]){COMMAND_SHUTDOWN}, 1);
    if (control->send_errno != 0)
        return ppn_fail(failure, PPN_ERROR_IO, "cannot send commands to swtpm: %s",
                        strerror(control->send_errno));
    enum ppn_error error = PPN_OK;
    if (key != NULL)
        error = vm_handover_key(key, VM_KEY_TPM, 0, &key_fd, failure);
    struct os_child_config config = {.argv = argv,
                                     .directory = folder,
                                     .fds = {{control->theirs, FD_CONTROL}, {key_fd, FD_KEY}},
                                     .fd_count = key != NULL ? 2 : 1,
                                     .no_new_privileges = true,
                                     .ends_with_us = true};
    if (error == PPN_OK)
        error = vm_output_run(&config, "swtpm", failure);
    os_close(&key_fd);
    return error;
}

/* Reads all answers that wait in the socket, and returns their total size. */
static size_t read_answers(const struct control *control, uint8_t answers[static ANSWERS_MAX])
{
    size_t size = 0;
    ssize_t got = 0;
    while ((got = recv(control->ours, answers + size, ANSWERS_MAX - size, MSG_DONTWAIT)) > 0)
        size += (size_t)got;
    return size;
}

struct recoding {
    char folder[OS_PATH_MAX], file[OS_PATH_MAX];
    struct control control;
    uint8_t answers[ANSWERS_MAX];
    struct ppn_slice blob; /* in `answers`: the plaintext state, in swtpm's migration format */
};

static enum ppn_error take_out(struct recoding *work, struct ppn_slice state,
                               const struct vm_key *key, struct ppn_failure *failure)
{
    enum ppn_error error = os_file_replace(work->file, state, FILE_MODE, failure);
    command(&work->control, (const uint32_t[]){COMMAND_INIT, 0}, 2);
    command(&work->control,
            (const uint32_t[]){COMMAND_GET_STATE, FLAG_DECRYPTED, STATE_PERMANENT, 0}, WORDS_MAX);
    if (error == PPN_OK)
        error = run(&work->control, work->folder, key, failure);
    if (error != PPN_OK)
        return error;
    /* The answers are, in order: the result of INIT; a result, flags, two sizes and the state; and
     * the result of SHUTDOWN. */
    size_t size = read_answers(&work->control, work->answers);
    const uint8_t *head = work->answers + WORD;
    if (size <= WORD + HEAD_BYTES + WORD || ppn_read_u32(work->answers) != 0 ||
        ppn_read_u32(head) != 0 || ppn_read_u32(head + TOTAL_AT) != size - WORD - HEAD_BYTES - WORD)
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "swtpm cannot read its TPM state: it is damaged, or has another key");
    work->blob = ppn_slice(head + HEAD_BYTES, ppn_read_u32(head + TOTAL_AT));
    return os_file_remove(work->file, failure);
}

static enum ppn_error put_in(struct recoding *work, const struct vm_key *key,
                             struct ppn_failure *failure)
{
    enum { RESULTS_BYTES = 3 * WORD };
    command(&work->control,
            (const uint32_t[]){COMMAND_SET_STATE, 0, STATE_PERMANENT, (uint32_t)work->blob.size},
            WORDS_MAX);
    queue_bytes(&work->control, work->blob);
    command(&work->control, (const uint32_t[]){COMMAND_INIT, 0}, 2);
    enum ppn_error error = run(&work->control, work->folder, key, failure);
    /* If swtpm refused the state, INIT has created a new TPM, which must not be mistaken for the
     * old one. */
    if (error == PPN_OK && (read_answers(&work->control, work->answers) != RESULTS_BYTES ||
                            !ppn_all_zero(work->answers, RESULTS_BYTES)))
        return ppn_fail(failure, PPN_ERROR_IO, "swtpm does not store its TPM state");
    return error;
}

static enum ppn_error recode(struct recoding *work, struct ppn_slice state,
                             const struct vm_key *from, const struct vm_key *to,
                             struct ppn_failure *failure)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
        return os_fail(failure, "no socket for swtpm");
    const int capacity = ANSWERS_MAX;
    (void)setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &capacity, sizeof(capacity));
    (void)setsockopt(pair[1], SOL_SOCKET, SO_SNDBUF, &capacity, sizeof(capacity));
    work->control = (struct control){.ours = pair[0], .theirs = pair[1]};
    enum ppn_error error = os_path_join(work->file, sizeof(work->file), work->folder, STATE_FILE);
    if (error == PPN_OK)
        error = take_out(work, state, from, failure);
    if (error == PPN_OK)
        error = put_in(work, to, failure);
    close(pair[0]);
    close(pair[1]);
    return error;
}

enum ppn_error vm_tpm_recode(const char *scratch, struct ppn_slice state, const struct vm_key *from,
                             const struct vm_key *to, uint8_t **bytes, size_t *size,
                             struct ppn_failure *failure)
{
    if (access(PPN_SWTPM, X_OK) != 0)
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(INSTALL, "swtpm"),
                             "its TPM needs swtpm: {next}");
    struct recoding *work = calloc(1, sizeof(*work));
    if (work == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = os_path_join(work->folder, sizeof(work->folder), scratch, "tpm.XXXXXX");
    if (error == PPN_OK && mkdtemp(work->folder) == NULL)
        error = os_fail(failure, "%s", scratch);
    if (error == PPN_OK) {
        error = recode(work, state, from, to, failure);
        if (error == PPN_OK)
            error = os_file_read(work->file, VM_TPM_STATE_MAX, bytes, size, failure);
        (void)!os_directory_remove(scratch, strrchr(work->folder, '/') + 1, NULL);
    }
    sodium_memzero(work, sizeof(*work));
    free(work);
    return error;
}
