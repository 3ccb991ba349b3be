// SPDX-License-Identifier: ISC
#include "vm/secret/vm_handover.h"

#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "vm/secret/vm_seed_crypt.h"

static enum ppn_error failed(const char *what, struct ppn_failure *failure)
{
    return os_fail(failure, "its %s cannot be passed on", what);
}

enum ppn_error vm_handover_key(const struct vm_key *key, enum vm_key_use use, uid_t user, int *fd,
                               struct ppn_failure *failure)
{
    char text[KEYS_TEXT];
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0)
        return failed("key", failure);
    vm_key_text(key, use, text);
    bool ready = write(ends[1], text, KEYS_TEXT - 1) == KEYS_TEXT - 1 &&
                 (user == 0 || fchown(ends[0], user, user) == 0);
    enum ppn_error error = ready ? PPN_OK : failed("key", failure);
    sodium_memzero(text, sizeof(text));
    close(ends[1]);
    if (ready)
        *fd = ends[0];
    else
        close(ends[0]);
    return error;
}

/* QEMU accepts a descriptor only if it was opened in the mode that QEMU wants. */
static enum ppn_error into_memory(struct ppn_slice bytes, int *fd, struct ppn_failure *failure)
{
    char path[sizeof("/proc/self/fd/-2147483648")];
    int memory = memfd_create("seed", MFD_CLOEXEC);
    if (memory < 0)
        return failed("seed", failure);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", memory);
    bool written = write(memory, bytes.data, bytes.size) == (ssize_t)bytes.size;
    *fd = written ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    enum ppn_error error = *fd >= 0 ? PPN_OK : failed("seed", failure);
    close(memory);
    return error;
}

enum ppn_error vm_handover_seed(const char *directory, const struct vm_key *key, int *fd,
                                struct ppn_failure *failure)
{
    size_t size = 0;
    uint8_t *clear = malloc(VM_SEED_CLEAR_BYTES);
    if (clear == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = vm_seed_decrypt_file(directory, key, clear, &size, failure);
    if (error == PPN_OK)
        error = into_memory(ppn_slice(clear, size), fd, failure);
    sodium_memzero(clear, VM_SEED_CLEAR_BYTES);
    free(clear);
    return error;
}
