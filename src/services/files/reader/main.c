// SPDX-License-Identifier: ISC
/* ppn-files: see files_protocol.h. */

#include <fcntl.h>
#include <locale.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/os/os_process.h"
#include "services/files/reader/files_guest.h"
#include "services/files/reader/files_unpack.h"

/* Makes the path absolute, and drops its empty parts. */
static void tidy(const char *given, char path[static FILES_PATH_MAX + 1])
{
    size_t size = 0;
    for (const char *at = given; *at != '\0'; at++) {
        if (*at != '/' && (at == given || at[-1] == '/'))
            path[size++] = '/';
        if (*at != '/')
            path[size++] = *at;
    }
    if (size == 0)
        path[size++] = '/';
    path[size] = '\0';
}

/* NTFS allows a backslash in a name, so a path is first tried as it is, and then as a Windows
 * path. */
static enum ppn_error answer(struct files_guest *guest, struct files_request *request)
{
    char path[FILES_PATH_MAX + 1];
    tidy(request->path, path);
    bool after_volume = path[1] == '@' && path[1 + strcspn(path + 1, "/\\")] == '\\';
    if (!after_volume) { /* otherwise this would mount all other volumes for nothing */
        enum ppn_error error = files_answer(guest, request, path);
        if (error != PPN_ERROR_NOT_FOUND || !guest->has_ntfs || strpbrk(path, ":\\") == NULL)
            return error;
    }
    for (char *at = request->path; (at = strchr(at, '\\')) != NULL;)
        *at = '/';
    const char *start = request->path + strspn(request->path, "/");
    tidy(strncasecmp(start, "C:", 2) == 0 ? start + 2 : start, path);
    return files_answer(guest, request, path);
}

int main(int argc, char **argv)
{
    static struct files_guest guest;
    struct files_request request;
    if (argc == 2 && strcmp(argv[1], "unpack") == 0)
        _exit(files_unpack());
    if (argc < FILES_FIXED_ARGUMENTS || fcntl(FILES_FD_REQUESTS, F_GETFD) < 0) {
        (void)fputs("ppn-files is run by ppn-node; see ppn files --help\n", stderr);
        return 2;
    }
    os_process_harden();
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)setlocale(LC_CTYPE,
                    "C.UTF-8"); /* libarchive then marks the names in a ZIP file as UTF-8 */
    guest.g =
        files_launch(argv[1], strcmp(argv[2], "encrypted") == 0, argv + FILES_FIXED_ARGUMENTS);
    files_volumes_find(&guest);
    files_data_find(&guest);
    while (read(FILES_FD_REQUESTS, &request, sizeof(request)) == sizeof(request)) {
        request.path[FILES_PATH_MAX - 1] = '\0';
        enum ppn_error error = answer(&guest, &request);
        if (guestfs_ping_daemon(guest.g) != 0) {
            (void)fputs("its kernel has crashed, so the guest's file system may be damaged\n",
                        stderr);
            break;
        }
        files_send((uint8_t)error, guest.failure.text, strlen(guest.failure.text));
    }
    _exit(1);
}
