// SPDX-License-Identifier: ISC
/* Tests the limit on notes about a rented machine's VMs. The settings, the members and the list of
 * VMs are fakes. network/outbound-records tests the notes in a real pool. */
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/limits.h"
#include "lib/model/rights.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "node/vms/rented_offline.h"

#define REPLACES(type, name, ...)                                                                  \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__)

static struct node_pool pool;
static const struct node_flows flows = {.pool = &pool};
static json_t *settings;

/* The only machine that lists VMs, and the range of their numbers. */
static struct {
    struct ppn_node_id node;
    uint32_t first, count;
} list;

static struct ppn_request_id id_of(uint32_t number)
{
    struct ppn_request_id id = {0};

    memcpy(id.bytes, &number, sizeof(number));
    return id;
}

REPLACES(void, node_vm_each, const void *directory, node_vm_fn *fn, void *context)
{
    struct node_vm vm = {.node = list.node, .info.config.demand.firewall.no_internet = true};

    (void)directory;
    for (uint32_t i = 0; i < list.count; i++) {
        vm.info.id = id_of(list.first + i);
        if (!fn(context, &vm))
            return;
    }
}

REPLACES(bool, node_member_by_id, const void *members, const struct ppn_node_id *id,
         struct node_member *member)
{
    (void)members;
    *member = (struct node_member){.id = *id, .rights = PPN_RIGHTS_RENTED};
    return true;
}

REPLACES(bool, node_shared_trusted, void)
{
    return true;
}

REPLACES(const json_t *, node_shared_get, const void *shared, const char *name)
{
    (void)shared;
    return json_object_get(settings, name);
}

REPLACES(bool, node_shared_next, const void *shared, const char *prefix, uint32_t *cursor,
         struct node_shared_entry *entry)
{
    void *at = json_object_iter(settings);

    (void)shared;
    (void)prefix;
    for (uint32_t i = 0; i < *cursor; i++)
        at = json_object_iter_next(settings, at);

    (*cursor)++;
    *entry = (struct node_shared_entry){.value = json_object_iter_value(at)};
    return at != NULL;
}

REPLACES(enum ppn_error, node_shared_set, void *shared, const char *name, const json_t *value)
{
    (void)shared;
    cr_assert_eq(value != NULL ? json_object_set_new(settings, name, json_deep_copy(value))
                               : json_object_del(settings, name),
                 0);
    return PPN_OK;
}

static void announce(uint8_t machine, uint32_t first, uint32_t count)
{
    list.node = (struct ppn_node_id){{machine}};
    list.first = first;
    list.count = count;
    node_offline_remember(&flows, &list.node);
}

static bool has_note(uint32_t number)
{
    struct ppn_request_id id = id_of(number);

    return node_offline_required(&flows, &id);
}

Test(rented_offline, a_machine_gets_at_most_256_notes)
{
    const struct ppn_request_id first = id_of(0);
    settings = json_object();

    announce(1, 0, 200);
    announce(1, 0, 200);
    cr_expect_eq(json_object_size(settings), 200, "a VM counts only once");

    announce(1, 1000, PPN_VMS_MAX);
    announce(1, 2000, PPN_VMS_MAX);
    cr_expect_eq(json_object_size(settings), 256);
    cr_expect(has_note(0) && has_note(199), "invented VMs do not displace the earlier ones");
    cr_expect(has_note(1055) && !has_note(1056));

    announce(2, 3000, PPN_VMS_MAX);
    cr_expect_eq(json_object_size(settings), 512, "each machine has its own limit");

    node_offline_forget(&flows, &first);
    announce(1, 2000, PPN_VMS_MAX);
    cr_expect(!has_note(0) && has_note(2000) && !has_note(2001));
    json_decref(settings);
}
