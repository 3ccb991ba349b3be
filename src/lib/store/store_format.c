// SPDX-License-Identifier: ISC
#include "lib/store/store_format.h"

#include <stdio.h>
#include <string.h>

#include "lib/os/os_file.h"
#include "ppn_version.h"
#include "lib/store/store_value.h"

enum { VERSION_TEXT_MAX = 31, FORMAT_TEXT_MAX = 64 };

enum ppn_error store_format_check(const char *directory, struct ppn_failure *failure)
{
    char path[OS_PATH_MAX], text[FORMAT_TEXT_MAX], version[VERSION_TEXT_MAX + 1] = "";
    unsigned number = 0;
    enum ppn_error error = os_path_join(path, sizeof path, directory, "format");
    if (error != PPN_OK)
        return ppn_fail(failure, error, "the path of the state directory is too long");
    error = os_file_read_text(path, text, sizeof text);
    if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        return ppn_fail(failure, error, "cannot read %s: %s", path, ppn_error_text(error));
    if (error == PPN_OK && sscanf(text, "%9u %31s", &number, version) < 1)
        return ppn_fail(failure, PPN_ERROR_CORRUPT,
                        "%s is damaged: it should begin with a number (%d when written by this "
                        "ppn-node)",
                        path, STORE_FORMAT);
    if (number > STORE_FORMAT)
        return ppn_fail(
            failure, PPN_ERROR_VERSION,
            "%s was written by a newer ppn-node (%s; this is " PPN_VERSION
            "): upgrade ppn-node on this machine. Nothing was changed; its VMs keep running",
            directory, version);
    if (number == STORE_FORMAT)
        return PPN_OK;
    int size = snprintf(text, sizeof text, "%d %s\n", STORE_FORMAT, PPN_VERSION);
    return os_file_replace(path, ppn_slice(text, (size_t)size), 0600, failure);
}
