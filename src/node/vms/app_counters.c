// SPDX-License-Identifier: ISC
#include "node/vms/app_counters.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/json.h"
#include "lib/base/log.h"

struct setting_name {
    char text[NODE_SHARED_NAME_MAX + 1];
};

/* Without a node, this is the prefix of all of the VM's settings. */
static struct setting_name setting_name(const struct ppn_request_id *vm,
                                        const struct ppn_node_id *node)
{
    struct setting_name name;
    char vm_text[PPN_UUID_TEXT], node_text[PPN_HEX_MAX] = "";
    ppn_request_id_text(vm, vm_text);
    if (node != nullptr)
        ppn_hex(node->bytes, sizeof(node->bytes), node_text);
    (void)snprintf(name.text, sizeof(name.text), NODE_COUNTERS_PREFIX "%s/%s", vm_text, node_text);
    return name;
}

/* Returns false if memory runs out. */
static bool raise_to(json_t *counters, const json_t *values)
{
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)values, name, value)
    {
        if (ppn_json_count(values, name) > ppn_json_count(counters, name) &&
            json_object_set(counters, name, value) != 0)
            return false;
    }
    return counters != nullptr;
}

/* Returns the highest values in the settings with this prefix, or NULL if memory runs out. */
static json_t *highest(const struct node_flows *flows, struct setting_name prefix)
{
    json_auto_t *counters = json_object();
    struct node_shared_entry entry;
    for (uint32_t cursor = 0; node_shared_next(flows->shared, prefix.text, &cursor, &entry);) {
        if (!raise_to(counters, entry.value))
            return nullptr;
    }
    return json_incref(counters);
}

char *node_counters_text(const struct node_flows *flows, const struct ppn_request_id *vm)
{
    json_auto_t *counters = highest(flows, setting_name(vm, nullptr));
    char *text = nullptr;
    size_t size = 0;
    FILE *lines = counters != nullptr ? open_memstream(&text, &size) : nullptr;
    if (lines == nullptr)
        return nullptr;

    const char *name;
    const json_t *value;
    bool complete = true;
    json_object_foreach(counters, name, value)
    {
        complete &= fprintf(lines, "%s %" PRIu64 "\n", name, ppn_json_count(counters, name)) > 0;
    }
    if (fclose(lines) == 0 && complete)
        return text;
    free(text);
    return nullptr;
}

enum ppn_error node_counters_raise(const struct node_flows *flows, const struct ppn_request_id *vm,
                                   const json_t *values, node_shared_done_fn *done, void *context,
                                   struct ppn_failure *failure)
{
    struct setting_name name = setting_name(vm, &flows->pool->identity.id);
    json_auto_t *own = highest(flows, name);
    json_auto_t *all = highest(flows, setting_name(vm, nullptr));
    if (values == nullptr || !raise_to(own, values) || !raise_to(all, values))
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    if (json_object_size(all) > NODE_COUNTERS_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL, "an app can have at most %d counters",
                        NODE_COUNTERS_MAX);

    /* The app needs its counters on whichever machine it starts. */
    return node_shared_set(flows->shared, name.text, own, NODE_SHARED_ALL, done, context, failure);
}

static void log_failure(void *, const struct ppn_failure *failure)
{
    if (failure != nullptr)
        ppn_log(PPN_LOG_WARN, "counters-not-inherited", "text=\"%s\"", failure->text);
}

void node_counters_inherit(const struct node_flows *flows, const struct ppn_request_id *original,
                           const struct ppn_request_id *vm)
{
    struct ppn_failure failure;
    json_auto_t *values = highest(flows, setting_name(original, nullptr));
    if ((values == nullptr || json_object_size(values) > 0) &&
        node_counters_raise(flows, vm, values, log_failure, nullptr, &failure) != PPN_OK)
        log_failure(nullptr, &failure);
}
