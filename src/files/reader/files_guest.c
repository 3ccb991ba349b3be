// SPDX-License-Identifier: ISC
#include "files/reader/files_guest.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

void files_send(uint8_t kind, const void *bytes, size_t size)
{
    size_t done = 0;
    do {
        size_t part = size - done < FILES_PACKET_MAX ? size - done : FILES_PACKET_MAX - 1;
        const struct iovec packet[] = {{&kind, 1}, {(uint8_t *)(uintptr_t)bytes + done, part}};
        if (writev(FILES_FD_REQUESTS, packet, 2) < 0)
            _exit(1);
        done += part;
    } while (done < size);
}

enum ppn_error files_fail(struct files_guest *guest, const char *path)
{
    int number = guestfs_last_errno(guest->g);
    const char *words = guestfs_last_error(guest->g);
    if (number == ENOENT || number == ENOTDIR)
        return ppn_fail(&guest->failure, PPN_ERROR_NOT_FOUND,
                        "there was no %.150s at that time; list its folder", path);
    if (number == ELOOP || number == ENAMETOOLONG)
        return ppn_fail(&guest->failure, PPN_ERROR_INVALID, "%.150s: %s", path, strerror(number));
    return ppn_fail(&guest->failure, PPN_ERROR_CORRUPT,
                    "the guest's file system is damaged at %.80s; try another backup or snapshot "
                    "(%.90s)",
                    path, number != 0 || words == NULL ? strerror(number) : words);
}

void files_free_list(char **list)
{
    for (size_t i = 0; list != NULL && list[i] != NULL; i++)
        free(list[i]);
    free((void *)list);
}
