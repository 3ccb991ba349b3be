// SPDX-License-Identifier: ISC
#include "cli/vm/import_stdin.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/image/big_file.h"
#include "cli/image/disk_work.h"
#include "lib/unpack/scratch_file.h"

enum { BLOCK_BYTES = 1024 * 1024 };

static bool copy_input(struct disk_work *work, int file)
{
    static uint8_t block[BLOCK_BYTES];
    uint64_t size = 0, allowed = 0;
    int error = 0;

    while (error == 0 && !feof(stdin)) {
        size_t count = fread(block, 1, sizeof(block), stdin);
        if (ferror(stdin))
            return DISK_FAIL(work, "it cannot be read: %s", strerror(errno));

        error = cli_file_write(file, size, ppn_slice(block, count), &allowed);
        size += count;
    }

    if (error == 0)
        error = scratch_resize(file, size);
    if (error == 0 && dup2(file, STDIN_FILENO) < 0)
        error = errno;
    if (error != 0)
        disk_report_unwritable(work, error);
    return error == 0;
}

int import_stdin(struct cli *cli)
{
    struct disk_work work = {.progress.cli = cli, .source = "standard input"};
    struct stat about;

    if (isatty(STDIN_FILENO) == 1)
        return cli_usage(cli,
                         "standard input is a terminal; pipe an export or a disk image into it");
    if (fstat(STDIN_FILENO, &about) == 0 && S_ISREG(about.st_mode))
        return CLI_OK;

    int file = disk_temporary(&work);
    if (file < 0)
        return CLI_FAILED;

    bool copied = copy_input(&work, file);
    (void)close(file);
    return copied ? CLI_OK : CLI_FAILED;
}
