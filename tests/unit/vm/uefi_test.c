// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/model/ovmf.h"
#include "lib/os/os_file.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/qemu/vm_uefi.h"

enum { CODE_BYTES = 3653632, VARS_BYTES = 540672, SIGNATURE_AT = 40, SPARE_AT = 0x42000 };

/* This folder serves both as / and as the VM's folder. */
static char root[] = "/tmp/ppn-uefi-XXXXXX";
static struct ppn_failure failure;

static const char *in_root(const char *file)
{
    static char path[OS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", root, file);
    return path;
}

static void plant(const char *file, off_t size, off_t header_at)
{
    int fd = open(in_root(file), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    cr_assert_geq(fd, 0);
    cr_assert_eq(pwrite(fd, "_FVH", 4, header_at + SIGNATURE_AT), 4);
    cr_assert_eq(ftruncate(fd, size), 0);
    close(fd);
}

static void install(void)
{
    cr_assert_not_null(mkdtemp(root));
    cr_assert_eq(os_directory_make_all(in_root("usr/share/OVMF"), 0700, NULL), PPN_OK);
    plant(PPN_OVMF_CODE, CODE_BYTES, 0);
    plant(PPN_OVMF_VARS, VARS_BYTES, 0);
}

static void remove_root(void)
{
    cr_assert_eq(os_directory_remove("/tmp", root + strlen("/tmp/"), NULL), PPN_OK);
}

TestSuite(vm_uefi, .init = install, .fini = remove_root);

Test(vm_uefi, new_variables_are_private_and_sound)
{
    struct stat about;
    cr_assert_eq(vm_uefi_create(root, root, &failure), PPN_OK, "%s", failure.text);
    cr_assert_eq(stat(in_root(VM_UEFI_VARS), &about), 0);
    cr_expect_eq(about.st_mode & 0777, 0600);
    cr_expect_eq(vm_uefi_check(root, root, &failure), PPN_OK);
}

Test(vm_uefi, missing_firmware_names_its_package)
{
    cr_assert_eq(unlink(in_root(PPN_OVMF_CODE)), 0);
    cr_expect_eq(vm_uefi_create(root, root, &failure), PPN_ERROR_NOT_FOUND);
    cr_expect_eq(vm_uefi_check(root, root, &failure), PPN_ERROR_NOT_FOUND);
    cr_expect(strstr(failure.text, "apt install ovmf"), "%s", failure.text);
}

Test(vm_uefi, the_halves_of_two_flash_sizes_are_never_paired)
{
    plant(VM_UEFI_VARS, 131072, 0);
    cr_expect_eq(vm_uefi_check(root, root, &failure), PPN_ERROR_CORRUPT);
    plant(PPN_OVMF_VARS, 131072, 0);
    cr_expect_eq(vm_uefi_create(root, root, &failure), PPN_ERROR_CORRUPT);
    plant(VM_UEFI_VARS, VARS_BYTES, 0);
    plant(PPN_OVMF_CODE, 1966080, 0);
    cr_expect_eq(vm_uefi_check(root, root, &failure), PPN_ERROR_CORRUPT);
    cr_expect(strstr(failure.text, "apt reinstall ovmf"), "%s", failure.text);
}

Test(vm_uefi, lost_variables_are_told_and_not_replaced)
{
    cr_expect_eq(vm_uefi_check(root, root, &failure), PPN_ERROR_NOT_FOUND);
    cr_expect(strstr(failure.text, "is missing"), "%s", failure.text);
    cr_expect_not(os_file_exists(in_root(VM_UEFI_VARS)));
    plant(VM_UEFI_VARS, VARS_BYTES, 4096);
    cr_expect_eq(vm_uefi_check(root, root, &failure), PPN_ERROR_CORRUPT);
    cr_expect(strstr(failure.text, "is damaged"), "%s", failure.text);
}

Test(vm_uefi, an_interrupted_compaction_is_left_to_the_firmware)
{
    plant(VM_UEFI_VARS, VARS_BYTES, SPARE_AT);
    cr_expect_eq(vm_uefi_check(root, root, &failure), PPN_OK);
}

Test(small, only_a_complete_tpm_state_is_valid)
{
    uint8_t bytes[64] = {2, 1, 0, 10, 0, 0, 0, 0, 0, 40};
    for (size_t size = 0; size <= sizeof(bytes); size++) {
        cr_assert_eq(vm_firmware_state_size(VM_FIRMWARE_STATE_TPM, ppn_slice(bytes, size)),
                     size < 40 ? 0 : 40);
        cr_assert_eq(vm_firmware_state_complete(VM_FIRMWARE_STATE_TPM, ppn_slice(bytes, size)),
                     size == 40);
    }
    memset(bytes, 0, sizeof(bytes));
    cr_assert_not(
        vm_firmware_state_complete(VM_FIRMWARE_STATE_TPM, ppn_slice(bytes, sizeof(bytes))));
}

/* The last byte of the state that is read, or minus the error. */
static int read_state(void)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error = vm_firmware_state_read(root, VM_FIRMWARE_STATE_TPM, &bytes, &size, NULL);
    int found = error ? -(int)error : bytes[size - 1];
    free(bytes);
    return found;
}

static void plant_state(const char *file, uint8_t last)
{
    const uint8_t bytes[] = {2, 1, 0, 10, 0, 0, 0, 0, 0, 11, last};
    cr_assert_eq(os_file_replace(in_root(file), ppn_slice(bytes, sizeof(bytes)), 0600, NULL),
                 PPN_OK);
}

Test(small, the_newest_state_is_read_and_no_link_or_pipe, .init = install, .fini = remove_root)
{
    cr_assert_eq(read_state(), -PPN_ERROR_NOT_FOUND);
    cr_assert_eq(mkdir(in_root(VM_TPM_FOLDER), 0700), 0);
    plant_state("other", 'o');
    cr_assert_eq(symlink("../other", in_root(VM_TPM_WORKING)), 0);
    cr_assert_lt(read_state(), 0);
    cr_assert(unlink(in_root(VM_TPM_WORKING)) == 0 && mkfifo(in_root(VM_TPM_WORKING), 0600) == 0);
    cr_assert_lt(read_state(), 0);
    plant_state(VM_TPM_WORKING, 'w');
    cr_assert_eq(read_state(), 'w');
    uint64_t stamp = vm_firmware_state_stamp(root, VM_FIRMWARE_STATE_TPM);
    plant_state(VM_TPM_STATE, 'n');
    cr_assert_eq(read_state(), 'n');
    cr_assert_neq(vm_firmware_state_stamp(root, VM_FIRMWARE_STATE_TPM), stamp);
    cr_assert_eq(truncate(in_root(VM_TPM_STATE), 10), 0);
    cr_assert_eq(read_state(), -PPN_ERROR_CORRUPT, "the older one must not stand in for it");
}
