// SPDX-License-Identifier: ISC
/* Unpacks for `ppn cp -r`. tar would fill the holes of a file. Another machine made the archive, so
 * nothing may lead out of the folder, and no device is made. */

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/input/file_name.h"
#include "services/files/reader/files_protocol.h"
#include "services/files/reader/files_unpack.h"

int files_unpack(void)
{
    const int flags = ARCHIVE_EXTRACT_SPARSE | ARCHIVE_EXTRACT_TIME |
                      ARCHIVE_EXTRACT_SECURE_SYMLINKS | ARCHIVE_EXTRACT_SECURE_NODOTDOT |
                      ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS;
    struct archive *tar = archive_read_new();
    struct archive_entry *entry;
    if (tar == NULL || archive_read_support_format_tar(tar) != ARCHIVE_OK ||
        archive_read_open_fd(tar, STDIN_FILENO, FILES_PACKET_MAX) != ARCHIVE_OK)
        return 1;
    int result;
    while ((result = archive_read_next_header(tar, &entry)) == ARCHIVE_OK) {
        char text[FILES_PATH_MAX * INPUT_FILE_NAME_GROWTH];
        const char *name = archive_entry_pathname(entry);
        mode_t mode = archive_entry_mode(entry);
        if (name == NULL || archive_entry_hardlink(entry) != NULL ||
            !(S_ISREG(mode) || S_ISDIR(mode) || S_ISLNK(mode)))
            return 1;
        /* A disk that ignores case would lose one of two files. */
        bool taken = faccessat(AT_FDCWD, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
        if (!taken && archive_read_extract(tar, entry, flags) == ARCHIVE_OK)
            continue;
        int number = taken ? EEXIST : archive_errno(tar);
        if (number > 0 && number != EILSEQ && input_file_name_escape(name, text, sizeof(text)))
            (void)fprintf(stderr, "ppn cp: %s: %s\n", text, strerror(number));
        return 1;
    }
    return archive_read_free(tar) != ARCHIVE_OK || result != ARCHIVE_EOF;
}
