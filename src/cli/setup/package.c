// SPDX-License-Identifier: ISC
#include "cli/setup/package.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/setup/program.h"
#include "lib/os/os_file.h"

static struct setup_result result;

static bool read_package(const char *path, struct enroll_package *package)
{
    struct ppn_failure failure;
    if (os_file_read(path, ENROLL_PACKAGE_MAX, &package->bytes, &package->size, &failure) == PPN_OK)
        return true;
    cli_clean(failure.text);
    (void)fprintf(stderr, "ppn enroll: %s\n", failure.text);
    return false;
}

/* Copies both fields if the program prints "START ARCHITECTURE VERSION". */
static bool ask_version(const struct setup_program *program, const char *start,
                        struct enroll_package *package)
{
    if (setup_run(program, &result) != 0 || strncmp(result.out.text, start, strlen(start)) != 0)
        return false;
    const char *fields = result.out.text + strlen(start);
    const size_t size = sizeof(package->architecture);
    if (strncmp(fields, "amd64 ", size) != 0 && strncmp(fields, "arm64 ", size) != 0)
        return false;
    memcpy(package->architecture, fields, size - 1);
    return ppn_text_copy(package->version, sizeof(package->version), fields + size);
}

bool enroll_package_open(const char *path, struct enroll_package *package)
{
    struct setup_program installed = {
        .argv = SETUP_ARGV("dpkg-query", "--show", "-f",
                           "${db:Status-Status} ${Architecture} ${Version}", "ppn")};
    if (path == NULL) {
        (void)ask_version(&installed, "installed ", package);
        return true;
    }
    if (!read_package(path, package))
        return false;
    struct setup_program fields = {
        .argv = SETUP_ARGV("dpkg-deb", "--show",
                           "--showformat=${Package} ${Architecture} ${Version}", "/dev/stdin"),
        .input = ppn_slice(package->bytes, package->size)};
    struct setup_program unpack = {.argv = SETUP_ARGV("dpkg-deb", "--fsys-tarfile", "/dev/stdin"),
                                   .input = fields.input};
    if (ask_version(&fields, "ppn ", package) && setup_run(&unpack, &result) == 0)
        return true;
    (void)fputs("ppn enroll: --package: the file is not a complete ppn .deb for amd64 or arm64; "
                "tools/package builds one\n",
                stderr);
    setup_show(&result.err, 2);
    return false;
}

static bool take_name(void *context, const char *name)
{
    return !ppn_text_copy(context, NAME_MAX + 1, name);
}

bool enroll_package_load(struct enroll_package *package)
{
    char folder[] = "/tmp/ppn-package-XXXXXX", name[NAME_MAX + 1] = "", path[OS_PATH_MAX];
    if (package->bytes != NULL)
        return true;
    if (package->version[0] == '\0') {
        (void)fputs("ppn enroll: PPN is not installed from a package here, so there is none to "
                    "send. tools/package builds one; name it with --package FILE\n",
                    stderr);
        return false;
    }
    if (mkdtemp(folder) == NULL) {
        (void)fprintf(stderr, "ppn enroll: cannot create a folder in /tmp: %s\n", strerror(errno));
        return false;
    }
    struct setup_program repack = {
        .argv = SETUP_ARGV("env", "-C", folder, "dpkg-repack", "--tag=none", "ppn")};
    bool made = setup_run(&repack, &result) == 0 &&
                os_directory_each(folder, take_name, name, NULL) == PPN_OK &&
                os_path_join(path, sizeof(path), folder, name) == PPN_OK;
    if (!made) {
        (void)fputs("ppn enroll: this machine's package cannot be packed again. Use sudo, or name "
                    "the .deb with --package FILE\n",
                    stderr);
        setup_show(&result.err, 4);
    }
    made = made && read_package(path, package);
    (void)!os_directory_remove("/tmp", folder + strlen("/tmp/"), NULL);
    return made;
}

bool enroll_is_later(const char *a, const char *b)
{
    return setup_try(SETUP_ARGV("dpkg", "--compare-versions", "--", a, "gt", b));
}
