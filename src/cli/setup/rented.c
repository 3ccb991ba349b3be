// SPDX-License-Identifier: ISC
#include "cli/setup/rented.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/input/text.h"
#include "lib/os/os_file.h"

enum { LIST_MAX = 1024 * 1024 };

/* Users other than root keep a list of their own, and read root's too. */
static void own_path(char path[static OS_PATH_MAX])
{
    const char *home = getenv("HOME");
    if (geteuid() == 0 || home == NULL)
        (void)snprintf(path, OS_PATH_MAX, "%s", ENROLL_RENTED_FILE);
    else
        (void)snprintf(path, OS_PATH_MAX, "%s/.ppn-rented-hosts", home);
}

static bool is_named(struct ppn_slice line, const char *const *names)
{
    for (; *names != NULL; names++) {
        if (ppn_slice_equal(input_trim(line), input_string(*names)))
            return true;
    }
    return false;
}

static bool is_listed(const char *path, const char *const *names)
{
    uint8_t *bytes;
    size_t size;
    bool listed = false;
    if (os_file_read(path, LIST_MAX, &bytes, &size, NULL) != PPN_OK)
        return false;
    for (struct ppn_slice rest = ppn_slice(bytes, size); rest.size > 0 && !listed;)
        listed = is_named(input_line(&rest), names);
    free(bytes);
    return listed;
}

bool enroll_was_rented(const char *const *names)
{
    char path[OS_PATH_MAX];
    own_path(path);
    return is_listed(path, names) || is_listed(ENROLL_RENTED_FILE, names);
}

static enum ppn_error rewrite(const char *path, const char *const *names, bool rented,
                              struct ppn_failure *failure)
{
    static uint8_t text[LIST_MAX];
    struct ppn_writer out = ppn_writer(text, sizeof(text));
    uint8_t *bytes = NULL;
    size_t size = 0;
    enum ppn_error error =
        os_file_exists(path) ? os_file_read(path, LIST_MAX, &bytes, &size, failure) : PPN_OK;
    if (error != PPN_OK)
        return error;
    for (struct ppn_slice rest = ppn_slice(bytes, size); rest.size > 0;) {
        struct ppn_slice line = input_line(&rest);
        if (is_named(line, names))
            continue;
        ppn_write(&out, line);
        ppn_write_u8(&out, '\n');
    }
    free(bytes);
    for (; rented && *names != NULL; names++) {
        ppn_write(&out, input_string(*names));
        ppn_write_u8(&out, '\n');
    }
    if (out.overflow)
        return ppn_fail(failure, PPN_ERROR_FULL, "%s is at its limit of 1 MiB", path);
    return os_file_replace(path, ppn_written(&out), 0644, failure);
}

/* Several machines may be enrolled at once, so the folder is locked. */
enum ppn_error enroll_remember(const char *const *names, bool rented, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX], folder[OS_PATH_MAX];
    own_path(path);
    if (!rented && !is_listed(path, names))
        return PPN_OK;
    (void)snprintf(folder, sizeof(folder), "%.*s", (int)(strrchr(path, '/') - path), path);
    enum ppn_error error =
        os_file_exists(folder) ? PPN_OK : os_directory_make(folder, 0755, failure);
    FILE *lock = fopen(folder, "re");
    if (lock != NULL)
        (void)flock(fileno(lock), LOCK_EX);
    if (error == PPN_OK)
        error = rewrite(path, names, rented, failure);
    if (lock != NULL)
        (void)fclose(lock);
    return error;
}
