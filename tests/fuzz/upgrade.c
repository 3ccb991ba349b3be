// SPDX-License-Identifier: ISC
/* The start of a release of PPN OS, and the record of a member. */

#include <string.h>

#include "fuzz.h"
#include "host/os_release.h"
#include "upgrade/record_json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct host_os_release release;
    struct upgrade_record record;
    struct ppn_failure failure;
    if (host_os_release_head(ppn_slice(data, size), &release, &failure) == PPN_OK)
        PPN_ASSERT(release.built_unix_s != 0 && strpbrk(release.version, " \n\033") == NULL);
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
