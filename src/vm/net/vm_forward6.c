// SPDX-License-Identifier: ISC
#include "vm/net/vm_forward6.h"

#include <net/if.h>
#include <stdint.h>
#include <stdlib.h>

#include "vm/net/vm_sysctl.h"

enum { WITH_FORWARDING = 2 }; /* accept_ra: accept router advertisements even when forwarding */

static int get(const char *interface, const char *name)
{
    return vm_sysctl_get("ipv6/conf", interface, name);
}

static void set(const char *interface, const char *name, int value)
{
    vm_sysctl_set("ipv6/conf", interface, name, value);
}

bool vm_forward6_others(void)
{
    return get("default", "forwarding") > 0;
}

struct before {
    int forwarding, accept_ra;
};

/* For a moment all interfaces forward. The kernel then forgets the default routes of those that
 * take no router advertisements any more. The default is reset first: if ppn-node is killed here,
 * the next one must not think that somebody else switched it on. */
static void switch_on(const struct if_nameindex *all, struct before *before, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        before[i] =
            (struct before){get(all[i].if_name, "forwarding"), get(all[i].if_name, "accept_ra")};
        if (before[i].accept_ra == 1)
            set(all[i].if_name, "accept_ra", WITH_FORWARDING);
    }
    set("all", "forwarding", 1);
    set("default", "forwarding", 0);
    for (uint32_t i = 0; i < count; i++) {
        if (before[i].forwarding >= 0)
            set(all[i].if_name, "forwarding", before[i].forwarding);
        if (before[i].accept_ra == 1)
            set(all[i].if_name, "accept_ra", 1);
    }
}

void vm_forward6_start(void)
{
    struct if_nameindex *all = get("all", "forwarding") == 0 ? if_nameindex() : NULL;
    uint32_t count = 0;
    if (!all)
        return;
    while (all[count].if_index != 0)
        count++;
    struct before *before = calloc(count + 1, sizeof(*before));
    if (before)
        switch_on(all, before, count);
    free(before);
    if_freenameindex(all);
}

void vm_forward6_stop(void)
{
    if (!vm_forward6_others() && get("all", "forwarding") > 0)
        set("all", "forwarding", 0);
}
