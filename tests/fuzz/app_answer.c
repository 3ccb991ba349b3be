// SPDX-License-Identifier: ISC
#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/input/text.h"
#include "services/app/core/answer.h"

/* What was checked has no control character, and a second check changes nothing. */
static void check(const json_t *answer, json_t *(*read)(struct ppn_slice, struct ppn_failure *))
{
    char *text = json_dumps(answer, JSON_COMPACT);
    for (const char *at = text; at != NULL && (at = strchr(at, '\\')) != NULL; at += 2)
        PPN_ASSERT(at[1] == '\\' || at[1] == '"');
    if (text != NULL && strlen(text) <= APP_ANSWER_BYTES_MAX) {
        json_auto_t *again = read(input_string(text), NULL);
        PPN_ASSERT(json_equal(again, answer));
    }
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *result = app_result_read(ppn_slice(data, size), NULL);
    json_auto_t *status = app_status_read(ppn_slice(data, size), NULL);
    check(result, app_result_read);
    check(status, app_status_read);
    app_status_filter(status, "a1");
    check(status, app_status_read);
    const json_t *entries = json_object_get(status, "entries");
    for (size_t i = 0; i < json_array_size(entries); i++) {
        const json_t *rights = json_object_get(json_array_get(entries, i), "rights");
        PPN_ASSERT(json_object_size(rights) == (json_object_get(rights, "a1") != NULL ? 1U : 0U));
    }
    return 0;
}
