// SPDX-License-Identifier: ISC
#include "lib/host/os_release.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/host/host_read.h"
#include "lib/os/os_lab.h"

void host_os_folder(const char *socket, char folder[static HOST_PATH_MAX])
{
    const char *slash = strrchr(socket, '/');
    if (os_in_lab() && slash != NULL)
        (void)snprintf(folder, HOST_PATH_MAX, "%.*s/ppn-os", (int)(slash - socket), socket);
    else
        (void)snprintf(folder, HOST_PATH_MAX, "/run/ppn-os");
}

static bool is_made_of(const char *value, const char *letters)
{
    return value[0] != '\0' && value[strspn(value, letters)] == '\0';
}

static bool read_number(const char *value, uint64_t *number)
{
    return is_made_of(value, "0123456789") && host_number(value, number) && *number <= UINT32_MAX;
}

static bool read_line(const char *key, const char *value, struct host_os_release *release)
{
    if (strcmp(key, "format") == 0)
        return read_number(value, &release->format);
    if (strcmp(key, "built") == 0)
        return read_number(value, &release->built_unix_s);
    if (strcmp(key, "packages") == 0)
        return read_number(value, &release->packages_unix_s);
    if (strcmp(key, "sha256") == 0)
        return ppn_unhex(value, release->hash.bytes, sizeof(release->hash.bytes)) == PPN_OK;
    if (strcmp(key, "uki_pe") == 0)
        return ppn_unhex(value, release->uki.bytes, sizeof(release->uki.bytes)) == PPN_OK;
    if (strcmp(key, "kernel_pe") == 0)
        return ppn_unhex(value, release->kernel.bytes, sizeof(release->kernel.bytes)) == PPN_OK;
    if (strcmp(key, "version") != 0)
        return true;
    (void)snprintf(release->version, sizeof(release->version), "%s", value);
    return is_made_of(value, "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.+-~:");
}

/* Reads lines KEY=VALUE, and ignores unknown keys. Returns false if a value is malformed or
 * missing. */
static bool host_os_manifest(struct ppn_slice text, struct host_os_release *release)
{
    char lines[2 * HOST_MANIFEST_MAX] = "", *rest = lines, *line;
    *release = (struct host_os_release){0};
    if (text.size == 0 || text.size >= sizeof(lines))
        return false;
    memcpy(lines, text.data, text.size);
    while ((line = strsep(&rest, "\n")) != NULL) {
        const char *key = strsep(&line, "=");
        if (line != NULL && !read_line(key, line, release))
            return false;
    }
    return release->format != 0 && release->version[0] != '\0' && release->built_unix_s != 0 &&
           release->packages_unix_s != 0;
}

enum ppn_error host_os_release_head(struct ppn_slice head, struct host_os_release *release,
                                    struct ppn_failure *failure)
{
    enum { SIZE_DIGITS = 12, MAGIC_AT = 257 };
    char digits[SIZE_DIGITS + 1] = "";
    if (head.size >= HOST_TAR_HEADER && memcmp(head.data + HOST_TAR_HEADER - 2, "\x55\xaa", 2) == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "this is a disk image for installing a new machine from a USB stick. An "
                        "upgrade needs the file ppn-os.release, which is built with it");
    if (head.size >= HOST_TAR_HEADER && memcmp(head.data, "release", sizeof("release")) == 0 &&
        memcmp(head.data + MAGIC_AT, "ustar", strlen("ustar")) == 0)
        memcpy(digits, head.data + HOST_TAR_SIZE_AT, SIZE_DIGITS);
    size_t size = strtoul(digits, NULL, 8);
    if (size == 0 || size > HOST_MANIFEST_MAX || HOST_TAR_HEADER + size > head.size ||
        !host_os_manifest(ppn_slice(head.data + HOST_TAR_HEADER, size), release))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "this file contains no release of PPN OS. An upgrade needs the unmodified "
                        "file ppn-os.release");
    return PPN_OK;
}

bool host_os_release(const char *folder, struct host_os_release *release)
{
    char text[HOST_TEXT_MAX];
    if (host_read(folder, "/release", text) &&
        host_os_manifest(ppn_slice(text, strlen(text)), release))
        return true;
    *release = (struct host_os_release){0};
    return false;
}

static bool runs_os;

void host_os_detect(const char *socket)
{
    char folder[HOST_PATH_MAX];
    struct host_os_release release;
    host_os_folder(socket, folder);
    runs_os = host_os_release(folder, &release);
}

bool host_runs_os(void)
{
    return runs_os;
}
