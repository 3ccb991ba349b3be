// SPDX-License-Identifier: ISC
/* What an S3 server answers: a document or a policy, and the dates and names in it. */

#include "services/backup/s3/s3_xml.h"

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "services/backup/s3/s3_locks.h"
#include "services/backup/s3/s3_policy.h"

static void check_text(const json_t *value)
{
    const char *text = json_string_value(value);
    char written[S3_TIME_TEXT];
    PPN_ASSERT(text != NULL && strlen(text) == json_string_length(value));
    PPN_ASSERT(strlen(text) <= S3_XML_TEXT_MAX);

    /* Such a name goes into a URL as it is. */
    PPN_ASSERT(!s3_is_repository_object(text) || strpbrk(text, ".?#%& ") == NULL);

    int64_t unix_s = s3_time_read(text);
    s3_time_text(unix_s, written);
    PPN_ASSERT(unix_s >= 0 && (written[0] == '\0' || s3_time_read(written) == unix_s));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *elements = s3_xml_read(ppn_slice(data, size));

    for (void *at = json_object_iter(elements); at != NULL;
         at = json_object_iter_next(elements, at)) {
        const json_t *texts = json_object_iter_value(at);
        PPN_ASSERT(json_array_size(texts) > 0);
        for (size_t i = 0; i < json_array_size(texts); i++)
            check_text(json_array_get(texts, i));
    }

    PPN_ASSERT(s3_lifecycle_read(ppn_slice(data, size), "ppn/").old_version_days <= S3_FOREVER);

    /* A policy is JSON, so XML never passes for a safe one. */
    PPN_ASSERT(s3_policy_is_removable(ppn_slice(data, size), "b") || elements == NULL);
    return 0;
}
