// SPDX-License-Identifier: ISC
/* A stolen machine can sign any settings, so the planner is fuzzed without a signature check. */

#include <sodium.h>

#include "fuzz.h"
#include "lib/base/json.h"
#include "services/backup/settings/plan.h"
#include "services/backup/settings/record.h"

static void try_record(const json_t *record)
{
    struct admission *log = admission_new(&(struct admission_config){.network = {{1}}});
    const uint8_t key[SETTINGS_KEY_SIZE] = {1};

    settings_record_merge(record, (struct ppn_wall){0}, log);
    PPN_ASSERT(settings_record_verify(record, log, NULL) == NULL);
    PPN_ASSERT(settings_decrypt(ppn_json_text(record, "body"), key) == NULL);
    admission_free(log);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *input = json_loadb((const char *)data, size, 0, NULL);
    const struct restore_inputs inputs = {json_object_get(input, "request"),
                                          json_object_get(input, "source"),
                                          json_object_get(input, "current"), NULL};
    PPN_ASSERT(sodium_init() >= 0);
    try_record(json_object_get(input, "record"));

    json_auto_t *items = restore_plan(&inputs);
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i), *steps = json_object_get(item, "steps");
        const json_t *grant = ppn_json_item(steps, "do", "grant-device");

        PPN_ASSERT(ppn_json_item(items, "id", ppn_json_text(item, "id")) == item);
        PPN_ASSERT((strcmp(ppn_json_text(item, "state"), "ready") == 0) ==
                   (json_array_size(steps) > 0));
        PPN_ASSERT(grant == NULL || strcmp(ppn_json_text(inputs.request, "settings"), "all") == 0);
        PPN_ASSERT(ppn_json_count(grant, "may") != ADMISSION_MAY_OWNER);
    }
    return 0;
}
