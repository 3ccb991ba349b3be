// SPDX-License-Identifier: ISC
#include "vm/qemu/vm_uefi.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "lib/model/ovmf.h"
#include "lib/os/os_file.h"

/* The variables begin with the header of a firmware volume (UEFI PI specification, volume 3). While
 * OVMF compacts them, the only complete copy may be the spare one, in the second half of the
 * file. */
#define SIGNATURE "_FVH"
enum { SIGNATURE_OFFSET = 40, SPARE_OFFSET = VM_UEFI_VARS_BYTES / 2 };

static bool has_header(int fd, off_t offset)
{
    char found[sizeof(SIGNATURE) - 1];
    return pread(fd, found, sizeof(found), offset + SIGNATURE_OFFSET) == sizeof(found) &&
           memcmp(found, SIGNATURE, sizeof(found)) == 0;
}

/* Fails with NOT_FOUND, CORRUPT, or the error from opening the file. */
static enum ppn_error check_vars(const char *path)
{
    struct stat about;
    int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return os_errno(errno);
    bool sound = fstat(fd, &about) == 0 && about.st_size == VM_UEFI_VARS_BYTES &&
                 (has_header(fd, 0) || has_header(fd, SPARE_OFFSET));
    close(fd);
    return sound ? PPN_OK : PPN_ERROR_CORRUPT;
}

static void ovmf_path(const char *root, const char *file, char path[static OS_PATH_MAX])
{
    int length = snprintf(path, OS_PATH_MAX, "%s%s", root, file);
    PPN_ASSERT(length > 0 && length < OS_PATH_MAX);
}

static enum ppn_error ovmf_failed(enum ppn_error error, const char *file,
                                  struct ppn_failure *failure)
{
    if (error == PPN_ERROR_NOT_FOUND)
        return ppn_fail_with(failure, error, PPN_NEXT(INSTALL, "ovmf"),
                             "its machine does not have the UEFI firmware; run there: {next}");
    return ppn_fail_with(failure, error, PPN_NEXT(REINSTALL, "ovmf"),
                         "%s is damaged; run on its machine: {next}", file);
}

static enum ppn_error check_code(const char *root, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    struct stat about;
    ovmf_path(root, PPN_OVMF_CODE, path);
    if (stat(path, &about) != 0)
        return ovmf_failed(os_errno(errno), PPN_OVMF_CODE, failure);
    if (about.st_size != VM_UEFI_FLASH_BYTES - VM_UEFI_VARS_BYTES)
        return ovmf_failed(PPN_ERROR_CORRUPT, PPN_OVMF_CODE, failure);
    return PPN_OK;
}

enum ppn_error vm_uefi_create(const char *root, const char *directory, struct ppn_failure *failure)
{
    char from[OS_PATH_MAX], to[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error = check_code(root, failure);
    if (error)
        return error;
    ovmf_path(root, PPN_OVMF_VARS, from);
    error = check_vars(from);
    if (error)
        return ovmf_failed(error, PPN_OVMF_VARS, failure);
    error = os_path_join(to, sizeof(to), directory, VM_UEFI_VARS);
    if (!error)
        error = os_file_read(from, VM_UEFI_VARS_BYTES, &bytes, &size, failure);
    if (!error)
        error = os_file_replace(to, ppn_slice(bytes, size), 0600, failure);
    free(bytes);
    return error;
}

enum ppn_error vm_uefi_check(const char *root, const char *directory, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = check_code(root, failure);
    if (error)
        return error;
    error = os_path_join(path, sizeof(path), directory, VM_UEFI_VARS);
    if (!error)
        error = check_vars(path);
    if (!error)
        return PPN_OK;
    if (error != PPN_ERROR_NOT_FOUND && error != PPN_ERROR_CORRUPT)
        return ppn_fail(failure, error, VM_UEFI_VARS " in its folder cannot be read: %s",
                        ppn_error_text(error));
    return ppn_fail(
        failure, error,
        VM_UEFI_VARS
        " in its folder is %s: restore it from a backup, or replace it with " PPN_OVMF_VARS,
        error == PPN_ERROR_NOT_FOUND ? "missing" : "damaged");
}

struct ppn_slice vm_uefi_fallback_loader(void)
{
#ifdef __x86_64__
    static const uint8_t program[] = {
#embed "fallback_loader.efi"
    };
    return ppn_slice(program, sizeof(program));
#else
    return (struct ppn_slice){0};
#endif
}
