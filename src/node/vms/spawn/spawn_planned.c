// SPDX-License-Identifier: ISC
#include "node/vms/spawn/spawn_planned.h"

#include "api/api_fields.h"
#include "lib/base/number.h"
#include "pool/fleet/fleet.h"

/* Far beyond any machine, and small enough that no sum overflows. */
#define AMOUNT_MAX (INT64_C(1) << 60)

static bool is_amount(json_int_t amount)
{
    return amount >= -AMOUNT_MAX && amount <= AMOUNT_MAX;
}

static bool read_needs(json_t *object, struct node_needs *needs)
{
    json_int_t memory = 0, vcpus = 0, disk = 0;
    if (json_unpack(object, "{s?I s?I s?I !}", "memory_bytes", &memory, "vcpus", &vcpus,
                    "disk_bytes", &disk) != 0)
        return false;

    *needs = (struct node_needs){memory, vcpus, disk};
    return is_amount(memory) && is_amount(vcpus) && is_amount(disk);
}

void node_planned_read(struct api_fields *fields)
{
    json_auto_t *planned = api_field_take(fields, "planned");
    bool valid = planned == NULL || json_is_object(planned);
    struct node_needs needs;

    for (void *at = json_object_iter(planned); at != NULL; at = json_object_iter_next(planned, at))
        valid = valid && read_needs(json_object_iter_value(at), &needs);
    if (!valid)
        api_fields_fail(fields, "field \"planned\" must map names of nodes to objects with the "
                                "integers \"memory_bytes\", \"vcpus\" and \"disk_bytes\"");
}

/* The sum stays between zero and `most`. */
static uint64_t shifted(uint64_t value, int64_t by, uint64_t most)
{
    if (by < 0)
        return ppn_minus(value, (uint64_t)-by);
    return value + ppn_min((uint64_t)by, most - value);
}

void node_planned_add(const json_t *planned, const char *node, struct ppn_load *load)
{
    json_t *object = json_object_get(planned, node);
    struct node_needs needs;
    if (object == NULL || !read_needs(object, &needs))
        return;

    load->memory_reserved_bytes =
        shifted(load->memory_reserved_bytes, needs.memory_bytes, UINT64_MAX);
    load->vcpus_reserved = (uint32_t)shifted(load->vcpus_reserved, needs.vcpus, UINT32_MAX);
    load->disk_free_bytes = shifted(load->disk_free_bytes, -needs.disk_bytes, UINT64_MAX);

    /* A guest allocates its memory only as it uses it, but frees all of it when it restarts. */
    if (needs.memory_bytes < 0)
        load->memory_available_bytes =
            shifted(load->memory_available_bytes, -needs.memory_bytes, UINT64_MAX);
}

void node_planned_hold(const json_t *planned, const char *node, struct fleet_reserve *held)
{
    json_t *object = json_object_get(planned, node);
    struct node_needs needs;
    if (object == NULL || !read_needs(object, &needs))
        return;

    held->memory_bytes = shifted(held->memory_bytes, needs.memory_bytes, UINT64_MAX);
    held->disk_bytes = shifted(held->disk_bytes, needs.disk_bytes, UINT64_MAX);
    held->vcpus = (uint32_t)shifted(held->vcpus, needs.vcpus, UINT32_MAX);
}

json_t *node_needs_json(struct node_needs needs)
{
    return json_pack("{s:I, s:I, s:I}", "memory_bytes", (json_int_t)needs.memory_bytes, "vcpus",
                     (json_int_t)needs.vcpus, "disk_bytes", (json_int_t)needs.disk_bytes);
}
