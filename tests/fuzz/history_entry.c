// SPDX-License-Identifier: ISC
#include "services/history/json/history_entry.h"

#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct ppn_node_id node = {{1}};
    struct history_entry entry;
    json_t *json = json_loadb((const char *)data, size, 0, NULL);
    bool read = history_entry_read(json, &entry);
    json_decref(json);
    if (!read)
        return 0;
    json_t *once = history_entry_json(&entry, &node, "ant");
    PPN_ASSERT(history_entry_read(once, &entry));
    json_t *twice = history_entry_json(&entry, &node, "ant");
    PPN_ASSERT(json_equal(once, twice));
    json_decref(once);
    json_decref(twice);
    return 0;
}
