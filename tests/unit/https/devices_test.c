// SPDX-License-Identifier: ISC
#include "services/https/devices.h"

#include <criterion/criterion.h>

#include "lib/model/rights.h"
#include "node/vms/directory.h"

/* The pool lists two VMs, and has a machine named "pool" if `machine` has a name. */
static struct node_member machine;
static struct node_vm vms[2];
static struct ownership_listing words[2];

// NOLINTBEGIN(*-reserved-identifier,cert-dcl*,readability-identifier-naming)
typeof(node_vm_each) __wrap_node_vm_each;
typeof(node_vm_word_of) __wrap_node_vm_word_of;
typeof(node_member_by_name) __wrap_node_member_by_name;

void __wrap_node_vm_each(const struct node_directory *, node_vm_fn *fn, void *context)
{
    if (fn(context, &vms[0]))
        (void)fn(context, &vms[1]);
}

struct ownership_listing __wrap_node_vm_word_of(const struct node_pool *, const struct node_vm *vm)
{
    return words[vm - vms];
}

bool __wrap_node_member_by_name(const struct node_pool *, const char *, struct node_member *found)
{
    *found = machine;
    return machine.name != NULL;
}
// NOLINTEND(*-reserved-identifier,cert-dcl*,readability-identifier-naming)

static bool is_taken_with(size_t index, const char *name, struct ownership_listing word)
{
    strcpy(vms[index].info.config.name, name);
    words[index] = word;
    return https_page_name_taken(&(struct node_flows){});
}

Test(devices, only_a_trusted_vm_on_an_own_machine_takes_the_name_of_the_web_ui)
{
    const struct ownership_listing own = {.trusted = true};

    cr_expect(is_taken_with(0, "pool", own));
    cr_expect_not(is_taken_with(0, "shop", own));
    cr_expect_not(is_taken_with(0, "pool", (struct ownership_listing){}));
    cr_expect_not(
        is_taken_with(0, "pool", (struct ownership_listing){.trusted = true, .trashed = true}));
    cr_expect_not(
        is_taken_with(0, "pool", (struct ownership_listing){.trusted = true, .rented = true}));
    cr_expect(is_taken_with(1, "pool", own));
}

Test(devices, only_an_own_machine_takes_the_name_of_the_web_ui)
{
    machine = (struct node_member){.name = "pool", .rights = PPN_RIGHTS_OWN};
    cr_expect(https_page_name_taken(&(struct node_flows){}));
    machine.rights = PPN_RIGHTS_RENTED;
    cr_expect_not(https_page_name_taken(&(struct node_flows){}));
}
