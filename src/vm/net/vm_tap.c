// SPDX-License-Identifier: ISC
#include "vm/net/vm_tap.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/model/vlan.h"
#include "lib/os/os_file.h"
#include "lib/os/os_net.h"
#include "vm/net/vm_sysctl.h"

/* Lists all interfaces at once. Asking for a missing name would make the kernel search for a
 * module. */
static void each_tap(int s, void (*fn)(void *context, int s, uint32_t slot, const char *name),
                     void *context)
{
    struct if_nameindex *all = if_nameindex();
    for (const struct if_nameindex *one = all; one && one->if_index != 0; one++) {
        unsigned slot;
        char rest;
        if (sscanf(one->if_name, VM_TAP_PREFIX "%u%c", &slot, &rest) == 1 && slot < PPN_VMS_MAX)
            fn(context, s, slot, one->if_name);
    }
    if (all)
        if_freenameindex(all);
}

static void count_tap(void *context, int s, uint32_t slot, const char *name)
{
    (void)s;
    (void)slot;
    (void)name;
    ++*(uint32_t *)context;
}

bool vm_taps_any(void)
{
    uint32_t count = 0;
    each_tap(-1, count_tap, &count);
    return count > 0;
}

static void note_index(void *context, int s, uint32_t slot, const char *name)
{
    (void)s;
    ((uint32_t *)context)[slot] = if_nametoindex(name);
}

void vm_taps_indexes(uint32_t indexes[static PPN_VMS_MAX])
{
    memset(indexes, 0, PPN_VMS_MAX * sizeof(*indexes));
    each_tap(-1, note_index, indexes);
}

static bool is_up(int s, const char *name)
{
    struct ifreq request = {0};
    (void)ppn_text_copy(request.ifr_name, sizeof(request.ifr_name), name);
    return ioctl(s, SIOCGIFFLAGS, &request) == 0 && request.ifr_flags & IFF_UP;
}

static bool set_flags(int s, const char *name, short flags)
{
    struct ifreq request = {.ifr_flags = flags};
    (void)ppn_text_copy(request.ifr_name, sizeof(request.ifr_name), name);
    return ioctl(s, SIOCSIFFLAGS, &request) == 0;
}

static void cut_tap(void *context, int s, uint32_t slot, const char *name)
{
    (void)slot;
    if (is_up(s, name) && set_flags(s, name, 0))
        ++*(uint32_t *)context;
}

static void name_tap(uint32_t slot, char name[static IFNAMSIZ])
{
    (void)snprintf(name, IFNAMSIZ, VM_TAP_PREFIX "%u", slot);
}

static bool ask_tap(uint32_t slot, unsigned long question, struct ifreq *request)
{
    int s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (s < 0)
        return false;
    name_tap(slot, request->ifr_name);
    bool done = ioctl(s, question, request) == 0;
    close(s);
    return done;
}

bool vm_tap_mac(uint32_t slot, uint8_t mac[static 6])
{
    struct ifreq request = {0};
    bool done = ask_tap(slot, SIOCGIFHWADDR, &request);
    memcpy(mac, request.ifr_hwaddr.sa_data, 6);
    return done;
}

bool vm_tap_set_mac(uint32_t slot, const uint8_t mac[static 6])
{
    struct ifreq request = {.ifr_hwaddr.sa_family = ARPHRD_ETHER};
    memcpy(request.ifr_hwaddr.sa_data, mac, 6);
    return ask_tap(slot, SIOCSIFHWADDR, &request);
}

void vm_tap_cut(uint32_t slot)
{
    (void)ask_tap(slot, SIOCSIFFLAGS, &(struct ifreq){0});
}

uint32_t vm_taps_cut(void)
{
    uint32_t cut = 0;
    int s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (s < 0)
        return 0;
    each_tap(s, cut_tap, &cut);
    close(s);
    return cut;
}

/* False: it already had this value. */
static bool set(const char *kind, const char *interface, const char *name, int value)
{
    if (vm_sysctl_get(kind, interface, name) == value)
        return false;
    vm_sysctl_set(kind, interface, name, value);
    return true;
}

/* The link-local gateway of all guests. */
static const uint8_t gateway6[16] = {0xfe, 0x80, [15] = 1};

/* Sets the gateway address of a tap and the route to its guest, for one address family.
 *
 * The gateway's address is the same on every machine, so a connection from it would end when the
 * guest moves. This machine connects from its `own` address instead (NULL: the kernel's choice).
 * The tap has that one too, so that it answers ARP for it. */
static enum ppn_error lead(const char *name, const uint8_t gateway[static 16], const uint8_t *own,
                           const uint8_t address[static 16], const uint8_t mac[static 6],
                           bool *wrong)
{
    uint8_t bits = ppn_address_is_ipv4(address) ? 32 : 128;
    if (!*wrong && os_net_holds(name, gateway, address, bits) &&
        (!own || os_net_holds(name, own, address, bits)))
        return PPN_OK;
    *wrong = true;
    enum ppn_error error = os_net_put_address(name, gateway);
    if (!error && own)
        error = os_net_put_address(name, own);
    if (!error)
        error = os_net_put_neighbour(name, address, mac);
    return error ? error : os_net_put_route(name, address, own);
}

struct mending {
    const struct vm_address *guests;
    const uint8_t *own4;
    uint32_t count;
};

static void mend_tap(void *context, int s, uint32_t slot, const char *name)
{
    struct mending *mending = context;
    const struct vm_address *guest = &mending->guests[slot];
    uint8_t gateway4[16], mac[6];
    if (!vm_address_set(guest))
        return;
    vm_address_gateway(guest, gateway4);
    vm_address_mac(guest, mac);
    bool wrong = !is_up(s, name);
    enum ppn_error error = !wrong || set_flags(s, name, IFF_UP) ? PPN_OK : os_errno(errno);
    if (!error && ppn_address_is_ipv4(guest->ipv4))
        error = lead(name, gateway4, ppn_address_is_ipv4(mending->own4) ? mending->own4 : NULL,
                     guest->ipv4, mac, &wrong);
    if (vm_sysctl_get("ipv6/conf", name, "disable_ipv6") > 0)
        vm_sysctl_set("ipv6/conf", name, "disable_ipv6", 0);
    if (!error && vm_sysctl_get("ipv6/conf", name, "disable_ipv6") == 0)
        error = lead(name, gateway6, NULL, guest->ipv6, mac, &wrong);
    if (error)
        ppn_log(PPN_LOG_WARN, "vm-network", "%s cannot be set up: %s", name, ppn_error_text(error));
    wrong |= set("ipv4/conf", name, "forwarding", 1);
    /* Answer for the host's end and for other guests, not for the host's other addresses. */
    wrong |= set("ipv4/conf", name, "arp_ignore", 1);
    wrong |= set("ipv4/conf", name, "proxy_arp", 1);
    wrong |= set("ipv4/neigh", name, "proxy_delay", 0);
    mending->count += wrong;
}

void vm_tap_mend(uint32_t slot, const struct vm_address guests[PPN_VMS_MAX],
                 const uint8_t own4[static 16])
{
    char name[IFNAMSIZ];
    int s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (s < 0)
        return;
    name_tap(slot, name);
    mend_tap(&(struct mending){.guests = guests, .own4 = own4}, s, slot, name);
    close(s);
}

uint32_t vm_taps_mend(const struct vm_address guests[PPN_VMS_MAX], const uint8_t own4[static 16])
{
    struct mending mending = {.guests = guests, .own4 = own4};
    int s = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (s < 0)
        return 0;
    each_tap(s, mend_tap, &mending);
    close(s);
    return mending.count;
}

static bool drop_default(const char *name, bool ipv4)
{
    static const char *const prefixes[] = {VM_TAP_PREFIX, VM_LAN_TAP_PREFIX, "ppnlan"};
    for (size_t i = 0; i < sizeof(prefixes) / sizeof(*prefixes); i++) {
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) != 0)
            continue;
        enum ppn_error error = os_net_remove_default_route(name, ipv4);
        ppn_log(PPN_LOG_WARN, "vm-default-route",
                "interface=%s removed=%s text=\"a network manager sent this machine's traffic to a "
                "VM; tell it to ignore the interfaces ppn*\"",
                name, error ? "no" : "yes");
        return true;
    }
    return false;
}

bool vm_taps_drop_default_routes(void)
{
    struct os_net_routes routes;
    os_net_default_routes(&routes);
    bool ipv4 = drop_default(routes.ipv4.interface, true);
    return drop_default(routes.ipv6.interface, false) || ipv4;
}

static enum ppn_error open_tap(const char *name, int *tap_fd, struct ppn_failure *failure)
{
    struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
    (void)ppn_text_copy(request.ifr_name, sizeof(request.ifr_name), name);
    int fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0)
        return os_fail(failure, "/dev/net/tun cannot be opened");
    if (ioctl(fd, TUNSETIFF, &request) < 0) {
        int error = errno;
        close(fd);
        return ppn_fail(failure, os_errno(error), "the interface %s cannot be created: %s",
                        request.ifr_name, strerror(error));
    }
    *tap_fd = fd;
    return PPN_OK;
}

enum ppn_error vm_tap_open(uint32_t slot, int *tap_fd, struct ppn_failure *failure)
{
    char name[IFNAMSIZ];
    name_tap(slot, name);
    return open_tap(name, tap_fd, failure);
}

enum ppn_error vm_lan_tap_open(uint32_t slot, uint16_t vlan, int *tap_fd,
                               struct ppn_failure *failure)
{
    char name[IFNAMSIZ];
    if (vlan > PPN_VLAN_ID_MAX)
        return ppn_fail(failure, PPN_ERROR_INVALID, "there is no VLAN %u", vlan);

    vm_lan_tap_name(slot, vlan, name);
    return open_tap(name, tap_fd, failure);
}

void vm_lan_tap_name(uint32_t slot, uint16_t vlan, char name[static OS_INTERFACE_NAME_MAX + 1])
{
    int length = vlan == 0 ? snprintf(name, IFNAMSIZ, VM_LAN_TAP_PREFIX "%u", slot)
                           : snprintf(name, IFNAMSIZ, VM_LAN_TAP_PREFIX "%uv%u", slot, vlan);
    PPN_ASSERT(length < IFNAMSIZ);
}

bool vm_lan_tap_parse(const char *name, uint32_t *slot, uint16_t *vlan)
{
    unsigned number, id = 0;
    char canonical[IFNAMSIZ];
    if (sscanf(name, VM_LAN_TAP_PREFIX "%3uv%4u", &number, &id) < 1 || number >= PPN_VMS_MAX ||
        id > PPN_VLAN_ID_MAX)
        return false;

    *slot = number;
    *vlan = (uint16_t)id;
    vm_lan_tap_name(*slot, *vlan, canonical);
    return strcmp(name, canonical) == 0;
}
