// SPDX-License-Identifier: ISC
#include "cli/stick/stick_image.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/setup/program.h"
#include "lib/os/os_file.h"

/* The offsets of GPT fields, in bytes from the start of the disk (UEFI specification, chapter
 * 5). */
enum {
    GPT_SIGNATURE = 512,
    GPT_BACKUP = 544,
    FIRST_START = 1056,
    FIRST_END = 1064,
    FIRST_NAME = 1080
};

static uint64_t sector_at(const uint8_t *bytes)
{
    uint64_t sector;
    memcpy(&sector, bytes, sizeof(sector));
    return le64toh(sector);
}

static enum ppn_error check_table(const struct stick_image *image, struct ppn_failure *failure)
{
    static const char name[] = "p\0p\0n\0-\0s\0e\0t\0u\0p\0\0";
    uint8_t start[3 * STICK_SECTOR];
    if (pread(image->fd, start, sizeof(start), 0) != (ssize_t)sizeof(start) ||
        memcmp(start + GPT_SIGNATURE, "EFI PART", 8) != 0 ||
        memcmp(start + FIRST_NAME, name, sizeof(name)) != 0 ||
        sector_at(start + FIRST_START) != STICK_MIB / STICK_SECTOR ||
        sector_at(start + FIRST_END) != STICK_HEAD_BYTES / STICK_SECTOR - 1)
        return ppn_fail(
            failure, PPN_ERROR_INVALID,
            "%.120s is not a PPN OS image; give ppn-os.img, and unpack it if it is compressed",
            image->path);
    if (image->size < STICK_HEAD_BYTES || image->size % STICK_SECTOR != 0 ||
        sector_at(start + GPT_BACKUP) >= (uint64_t)image->size / STICK_SECTOR)
        return ppn_fail(failure, PPN_ERROR_INVALID, "%.120s is cut off; copy or download it again",
                        image->path);
    return PPN_OK;
}

enum ppn_error stick_image_open(struct stick_image *image, const char *path,
                                struct ppn_failure *failure)
{
    static const char *const usual[] = {"ppn-os.img", "build/os/ppn-os.img"};
    struct stat about;
    for (size_t i = 0; path == NULL && i < sizeof(usual) / sizeof(usual[0]); i++)
        path = os_file_exists(usual[i]) ? usual[i] : NULL;
    *image = (struct stick_image){.path = path, .fd = -1, .head_fd = -1};
    if (path == NULL)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                        "there is neither %s nor %s here; name the image with --image FILE",
                        usual[0], usual[1]);
    image->fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (image->fd < 0 || fstat(image->fd, &about) != 0)
        return os_fail(failure, "cannot read %.120s", path);
    image->size = about.st_size;
    enum ppn_error error = check_table(image, failure);
    if (error != PPN_OK)
        return error;
    image->head_fd = memfd_create("ppn-setup", MFD_CLOEXEC);
    if (image->head_fd < 0 ||
        sendfile(image->head_fd, image->fd, NULL, STICK_HEAD_BYTES) != STICK_HEAD_BYTES)
        return ppn_fail(failure, PPN_ERROR_IO, "cannot read %.120s: %s", path, strerror(errno));
    return PPN_OK;
}

enum ppn_error stick_image_put(const struct stick_image *image, struct ppn_slice settings,
                               struct ppn_failure *failure)
{
    static struct setup_result result;
    char drive[64];
    (void)snprintf(drive, sizeof(drive), "/proc/%d/fd/%d@@1M", getpid(), image->head_fd);
    (void)setenv("MTOOLS_SKIP_CHECK", "1", 1);
    struct setup_program copy = {.argv = SETUP_ARGV("mcopy", "-o", "-i", drive, "-", "::ppn.txt"),
                                 .input = settings};
    int code = setup_run(&copy, &result);
    if (code == SETUP_NOT_STARTED)
        return ppn_fail(failure, PPN_ERROR_IO, "mcopy is missing; run: sudo apt install mtools");
    if (code != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "PPN-SETUP in %.100s is damaged (%.*s); copy or download it again",
                        image->path, (int)strcspn(result.err.text, "\n"), result.err.text);
    return PPN_OK;
}

void stick_image_close(const struct stick_image *image)
{
    if (image->fd >= 0)
        (void)close(image->fd);
    if (image->head_fd >= 0)
        (void)close(image->head_fd);
}
