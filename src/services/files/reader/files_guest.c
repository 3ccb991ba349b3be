// SPDX-License-Identifier: ISC
#include "services/files/reader/files_guest.h"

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

static const struct {
    const char *code, *message;
} problems[] = {
    [FILES_DAMAGED] = {"damaged", "it is damaged; try another backup or snapshot"},
    [FILES_VOLUME] = {"volume", "its volume is missing or damaged; list it to see the cause"},
    [FILES_CLOUD] = {"cloud",
                     "all or part of it was only in the cloud, such as OneDrive; get it there"},
    [FILES_DEDUPLICATED] = {"deduplicated",
                            "Windows has deduplicated it; restore the VM, and copy it there"},
    [FILES_REPARSE_POINT] =
        {"reparse_point",
         "only Windows can read this reparse point; restore the VM, and copy it there"},
    [FILES_ENCRYPTED] = {"encrypted",
                         "the guest has encrypted it; restore the VM, and copy it there"},
    [FILES_SYSTEM] = {"system_file", "it is a system file of Windows with at most one byte; "
                                     "restore the VM, and copy it there"},
    [FILES_TOO_LONG] = {"too_long",
                        "its path exceeds 4,095 bytes; restore the VM, and copy it there"}};

/* A long path is shortened to its end, which has the file's name. */
enum ppn_error files_refuse(struct files_guest *guest, const char *path, enum files_problem problem)
{
    size_t most = PPN_FAILURE_TEXT_MAX - sizeof("...: ") - strlen(problems[problem].message);
    size_t cut = strlen(path) - strnlen(path, most);
    return ppn_fail(&guest->failure,
                    problem == FILES_DAMAGED || problem == FILES_VOLUME ? PPN_ERROR_CORRUPT
                                                                        : PPN_ERROR_IO,
                    "%s%s: %s", cut > 0 ? "..." : "", path + cut, problems[problem].message);
}

json_t *files_with_problem(json_t *object, enum files_problem problem)
{
    (void)json_object_update_new(object,
                                 json_pack("{s:s*, s:s*}", "problem", problems[problem].code,
                                           "message", problems[problem].message));
    return object;
}

json_t *files_text(const char *name)
{
    char text[FILES_TEXT_MAX];
    return name != NULL && input_file_name_escape(name, text, sizeof(text)) ? json_string(text)
                                                                            : NULL;
}

void files_free_list(char **list)
{
    for (size_t i = 0; list != NULL && list[i] != NULL; i++)
        free(list[i]);
    free((void *)list);
}
