// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_firmware_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"

enum { READS_MAX = 100, TICK_MS = 20, MS_PER_S = 1000, NS_PER_MS = 1000000 };

/* The VM's user owns swtpm's folder, and could put a symbolic link or a pipe there. */
static enum ppn_error open_file(const char *directory, const char *name, int *fd)
{
    return os_file_open_beneath(directory, name, O_RDONLY | O_NONBLOCK, 0, fd, NULL);
}

static enum ppn_error open_newest(const char *directory, const struct vm_firmware_state_kind *kind,
                                  int *fd)
{
    enum ppn_error error = open_file(directory, kind->name, fd);
    return error == PPN_ERROR_NOT_FOUND && kind->working ? open_file(directory, kind->working, fd)
                                                         : error;
}

/* QEMU writes the UEFI variables in place, so one read may mix two states. The file is therefore
 * read until two reads agree. Each buffer has `capacity` bytes. */
static enum ppn_error read_steady(int fd, uint8_t *bytes, uint8_t *again, size_t capacity,
                                  size_t *size)
{
    for (uint32_t i = 0; i < READS_MAX; i++) {
        ssize_t got = pread(fd, bytes, capacity, 0);
        if (got < 0)
            return os_errno(errno);
        *size = (size_t)got;
        if (pread(fd, again, capacity, 0) == got && memcmp(bytes, again, *size) == 0)
            return PPN_OK;
    }
    return PPN_ERROR_BUSY;
}

/* Closes the file. */
static enum ppn_error read_complete(int fd, enum vm_firmware_state which, uint8_t **bytes,
                                    size_t *size)
{
    size_t capacity = vm_firmware_state_kind(which)->bytes_max + 1;
    uint8_t *both = malloc(2 * capacity);
    enum ppn_error error =
        both ? read_steady(fd, both, both + capacity, capacity, size) : PPN_ERROR_NO_MEMORY;
    close(fd);
    if (!error && !vm_firmware_state_complete(which, ppn_slice(both, *size)))
        error = PPN_ERROR_CORRUPT;
    if (error)
        free(both);
    else
        *bytes = both;
    return error;
}

static enum ppn_error explain(enum ppn_error error, enum vm_firmware_state which,
                              struct ppn_failure *failure)
{
    const char *what = vm_firmware_state_kind(which)->what;
    if (error == PPN_ERROR_NOT_FOUND || error == PPN_ERROR_CORRUPT)
        return ppn_fail(failure, error,
                        "the file with its %s is %s; see /usr/share/doc/ppn/reference/guests.md",
                        what, error == PPN_ERROR_CORRUPT ? "damaged" : "missing");
    if (error)
        return ppn_fail(failure, error, "the file with its %s cannot be read: %s", what,
                        ppn_error_text(error));
    return PPN_OK;
}

enum ppn_error vm_firmware_state_read(const char *directory, enum vm_firmware_state which,
                                      uint8_t **bytes, size_t *size, struct ppn_failure *failure)
{
    int fd = -1;
    enum ppn_error error = open_newest(directory, vm_firmware_state_kind(which), &fd);
    return explain(error ? error : read_complete(fd, which, bytes, size), which, failure);
}

enum ppn_error vm_firmware_state_read_copy(const char *directory, enum vm_firmware_state which,
                                           const char *name, uint8_t **bytes, size_t *size,
                                           struct ppn_failure *failure)
{
    int fd = -1;
    enum ppn_error error = open_file(directory, name, &fd);
    return explain(error ? error : read_complete(fd, which, bytes, size), which, failure);
}

uint64_t vm_firmware_state_stamp(const char *directory, enum vm_firmware_state which)
{
    struct stat about = {0};
    uint64_t stamp = 0;
    int fd = -1;
    if (open_newest(directory, vm_firmware_state_kind(which), &fd))
        return 0;
    (void)fstat(fd, &about);
    close(fd);
    /* File times advance in ticks, so a file that has just changed may change again unseen. */
    int64_t age_ms = os_clock_wall().unix_ms -
                     (about.st_mtim.tv_sec * MS_PER_S + about.st_mtim.tv_nsec / NS_PER_MS);
    int64_t facts[] = {(int64_t)about.st_ino, about.st_mtim.tv_sec, about.st_mtim.tv_nsec,
                       age_ms >= 0 && age_ms < TICK_MS ? os_clock_boottime().ns : 0};
    (void)crypto_generichash((uint8_t *)&stamp, sizeof(stamp), (const uint8_t *)facts,
                             sizeof(facts), NULL, 0);
    return stamp;
}
