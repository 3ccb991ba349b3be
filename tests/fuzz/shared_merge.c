// SPDX-License-Identifier: ISC
/* The input is a JSON array: a setting's name, and then the value and the history of two records.
 * Whatever they contain, their merge includes both and has a valid history. The input also passes
 * through the encoding of a history as white space. */

#include "daemon/shared_kinds.h"
#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "pool/shared/shared_conflicts.h"
#include "pool/wire/shared.h"

static void check_blanks(struct ppn_slice input)
{
    size_t size = WIRE_SHARED_SALT_SIZE + input.size * WIRE_SHARED_BLANKS_PER_BYTE;
    uint8_t *body = calloc(1, size), *read = malloc(input.size + 1);
    PPN_ASSERT(body != NULL && read != NULL);
    PPN_ASSERT(wire_shared_history_read(input, read) <= input.size / WIRE_SHARED_BLANKS_PER_BYTE);

    wire_shared_history_write(input, body + WIRE_SHARED_SALT_SIZE);
    PPN_ASSERT(wire_shared_history_read(ppn_slice(body, size), read) == input.size);
    PPN_ASSERT(input.size == 0 || memcmp(read, input.data, input.size) == 0);
    free(body);
    free(read);
}

static struct shared_dot dot_of(uint8_t machine)
{
    return shared_dot(&(struct ppn_node_id){{machine}}, (uint64_t)machine * 100);
}

static struct shared_version version_of(const json_t *input, size_t at, uint8_t machine)
{
    json_t *value = json_array_get(input, at);
    struct shared_dot dot = dot_of(machine);
    return (struct shared_version){
        json_is_object(value) || json_is_array(value) ? json_incref(value) : NULL,
        shared_history_read(json_array_get(input, at + 1), &dot)};
}

static void check_merge(const char *name, const struct shared_version *higher,
                        const struct shared_version *lower)
{
    const struct shared_rules *rules = shared_rules_of(node_shared_kinds, name);
    struct shared_dot dot = dot_of(3);
    struct shared_version merged;
    json_auto_t *titles = NULL;
    if (shared_includes(rules, higher, lower) ||
        !shared_merge(rules, higher, lower, &merged, &titles))
        return;

    json_auto_t *read = shared_history_read(merged.history, &dot);
    PPN_ASSERT(ppn_json_count(read, "floor") < dot.revision);
    PPN_ASSERT(shared_includes(rules, &merged, higher) && shared_includes(rules, &merged, lower));
    if (titles != NULL)
        json_decref(shared_conflicts_add(
            lower->value, &(struct shared_conflict){name, rules, higher, lower, &merged, titles}));
    shared_version_free(&merged);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    json_auto_t *input = json_loadb((const char *)data, size, 0, NULL);
    const char *name = json_string_value(json_array_get(input, 0));
    struct shared_version lower = version_of(input, 1, 1), higher = version_of(input, 3, 2);
    check_blanks(ppn_slice(data, size));
    if (name != NULL)
        check_merge(name, &higher, &lower);

    shared_version_free(&lower);
    shared_version_free(&higher);
    return 0;
}
