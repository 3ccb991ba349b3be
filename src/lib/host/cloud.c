// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/host/battery.h"
#include "lib/host/facts.h"
#include "lib/host/host_read.h"

/* Vendor names in the firmware. Some providers give their own name. Others give the name of a
 * hypervisor that people also use at home (at_home). Such a machine counts as rented only if it has
 * a public address, and no battery: a campus gives public addresses to laptops too. */
static const struct {
    const char *field, *start, *cloud;
    bool at_home;
} makers[] = {
    {"sys_vendor", "Amazon EC2", "amazon", false},
    {"product_name", "Google Compute Engine", "google", false},
    {"chassis_asset_tag", "7783-7084-3265-9085-8269-3286-77", "azure", false},
    {"chassis_asset_tag", "OracleCloud.com", "oracle", false},
    {"sys_vendor", "DigitalOcean", "digitalocean", false},
    {"sys_vendor", "Hetzner", "hetzner", false},
    {"product_name", "vServer", "hetzner", false},
    {"sys_vendor", "OpenStack", "openstack", false},
    {"product_name", "OpenStack", "openstack", false},
    {"sys_vendor", "OVH", "ovh", false},
    {"sys_vendor", "Linode", "linode", false},
    {"sys_vendor", "Akamai", "linode", false},
    {"sys_vendor", "Vultr", "vultr", false},
    {"sys_vendor", "Scaleway", "scaleway", false},
    {"sys_vendor", "UpCloud", "upcloud", false},
    {"sys_vendor", "netcup", "netcup", false},
    {"sys_vendor", "Alibaba Cloud", "alibaba", false},
    {"sys_vendor", "Tencent Cloud", "tencent", false},
    {"product_name", "Exoscale", "exoscale", false},
    {"product_name", "Virtual Machine", "vps", true}, /* Hyper-V; its vendor also makes PCs */
    {"sys_vendor", "QEMU", "vps", true},
    {"sys_vendor", "Red Hat", "vps", true},
    {"sys_vendor", "Xen", "vps", true},
    {"sys_vendor", "VMware", "vps", true},
    {"product_name", "KVM", "vps", true},
};

static bool has_battery(const char *root)
{
    struct host_power power;
    host_power(root, &power);
    return power.has_battery;
}

void host_cloud(const char *root, bool public_address, char cloud[static PPN_CLOUD_MAX + 1])
{
    char path[64], text[HOST_TEXT_MAX];
    cloud[0] = '\0';
    for (size_t i = 0; i < sizeof(makers) / sizeof(makers[0]) && cloud[0] == '\0'; i++) {
        (void)snprintf(path, sizeof(path), "/sys/class/dmi/id/%s", makers[i].field);
        if ((!makers[i].at_home || public_address) && host_read(root, path, text) &&
            strncmp(text, makers[i].start, strlen(makers[i].start)) == 0 &&
            (!makers[i].at_home || !has_battery(root)))
            (void)ppn_text_copy(cloud, PPN_CLOUD_MAX + 1, makers[i].cloud);
    }
}
