// SPDX-License-Identifier: ISC
#include "vm/net/vm_uplink.h"

#include <net/if.h>
#include <string.h>

#include "lib/base/name.h"
#include "vm/net/vm_sysctl.h"

static const char kind[] = "ipv4/conf";

static bool forwards(const char *interface)
{
    return vm_sysctl_get(kind, interface, "forwarding") > 0;
}

static void set(const char *interface, const char *name, int value)
{
    vm_sysctl_set(kind, interface, name, value);
}

/* "all" is net.ipv4.ip_forward; setting it switches every interface. */
static bool all_forward(void)
{
    return forwards("all");
}

static bool is_ours(const char *interface)
{
    return vm_sysctl_get(kind, interface, "tag") == VM_UPLINK_TAG && forwards(interface);
}

static void stop(const char *interface)
{
    set(interface, "forwarding", 0);
    set(interface, "tag", 0);
}

static void add(struct vm_uplinks *uplinks, const char *name)
{
    (void)ppn_text_copy(uplinks->names[uplinks->count++], OS_INTERFACE_NAME_MAX + 1, name);
}

bool vm_uplinks_have(const struct vm_uplinks *uplinks, const char *name)
{
    for (uint32_t i = 0; i < uplinks->count; i++) {
        if (strcmp(uplinks->names[i], name) == 0)
            return true;
    }
    return false;
}

static void add_unless_others(struct vm_uplinks *uplinks, const char *name)
{
    if (os_net_interface_name_valid(name) && !vm_uplinks_have(uplinks, name) &&
        (!forwards(name) || is_ours(name)))
        add(uplinks, name);
}

void vm_uplinks_add(struct vm_uplinks *uplinks, const char *name)
{
    if (uplinks->count < VM_UPLINKS_MAX && !all_forward())
        add_unless_others(uplinks, name);
}

void vm_uplinks_read(const char *uplink, const char *mesh, struct vm_uplinks *uplinks)
{
    memset(uplinks, 0, sizeof(*uplinks));
    if (all_forward())
        return;
    add_unless_others(uplinks, uplink);
    add_unless_others(uplinks, mesh);
    struct if_nameindex *all = if_nameindex();
    for (const struct if_nameindex *one = all; one && one->if_index != 0; one++) {
        if (uplinks->count < VM_UPLINKS_MAX && !vm_uplinks_have(uplinks, one->if_name) &&
            is_ours(one->if_name))
            add(uplinks, one->if_name);
    }
    if (all)
        if_freenameindex(all);
}

void vm_uplink_forward(const char *uplink)
{
    if (forwards(uplink))
        return;
    set(uplink, "tag", VM_UPLINK_TAG);
    set(uplink, "forwarding", 1);
}

void vm_uplinks_stop(const struct vm_uplinks *kept)
{
    if (all_forward())
        return;
    struct if_nameindex *all = if_nameindex();
    for (const struct if_nameindex *one = all; one && one->if_index != 0; one++) {
        if (is_ours(one->if_name) && (kept == NULL || !vm_uplinks_have(kept, one->if_name)))
            stop(one->if_name);
    }
    if (all)
        if_freenameindex(all);
}
