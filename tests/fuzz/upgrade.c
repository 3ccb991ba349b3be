// SPDX-License-Identifier: ISC
/* A release of PPN OS, and the record of a member. */

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "fuzz.h"
#include "lib/host/os_release.h"
#include "services/upgrade/record_json.h"
#include "services/upgrade/release_check.h"

/* An intact release must fail the check once a header is changed. */
static void check_parts(const uint8_t *data, size_t size)
{
    struct ppn_failure failure;
    int fd = memfd_create("release", MFD_CLOEXEC);
    PPN_ASSERT(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    if (release_check(fd, &failure) == PPN_OK) {
        PPN_ASSERT(pwrite(fd, &(uint8_t){(uint8_t)~data[0]}, 1, 0) == 1);
        PPN_ASSERT(release_check(fd, &failure) == PPN_ERROR_INVALID);
    }
    (void)close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct host_os_release release;
    struct upgrade_record record;
    struct ppn_failure failure;
    if (host_os_release_head(ppn_slice(data, size), &release, &failure) == PPN_OK)
        PPN_ASSERT(release.built_unix_s != 0 && strpbrk(release.version, " \n\033") == NULL);
    check_parts(data, size);
    json_t *input = json_loadb((const char *)data, size, 0, NULL);
    if (upgrade_record_read(input, &record)) {
        json_t *once = upgrade_record_json(&record);
        bool read = upgrade_record_read(once, &record);
        json_t *twice = upgrade_record_json(&record);
        PPN_ASSERT(read && json_equal(once, twice));
        json_decref(once);
        json_decref(twice);
    }
    json_decref(input);
    return 0;
}
