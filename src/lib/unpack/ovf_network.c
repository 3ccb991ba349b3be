// SPDX-License-Identifier: ISC

/* The network adapters of an OVF descriptor, and what each one was connected to. */

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/model/mac.h"
#include "lib/unpack/ovf_hardware.h"

enum { UUID_LENGTH = 36 };

/* The standard gives a network only a name, so these are the names that the exporters reserve. */
static enum unpack_connection connection_named(const char *network)
{
    static const struct {
        const char *name;
        enum unpack_connection connection;
    } reserved[] = {
        /* VirtualBox and VMware Workstation */
        {"Bridged", UNPACK_BRIDGED},
        {"NAT", UNPACK_NAT},
        {"HostOnly", UNPACK_INTERNAL},
        /* VirtualBox, as the <Connection> of an item and as the child of an <Adapter> */
        {"BridgedInterface", UNPACK_BRIDGED},
        {"HostInterface", UNPACK_BRIDGED},
        {"NATNetwork", UNPACK_NAT},
        {"Internal", UNPACK_INTERNAL},
        {"InternalNetwork", UNPACK_INTERNAL},
        {"HostOnlyInterface", UNPACK_INTERNAL},
        {"HostOnlyNetwork", UNPACK_INTERNAL},
        {"Generic", UNPACK_INTERNAL},
        {"GenericInterface", UNPACK_INTERNAL},
        {"Cloud", UNPACK_INTERNAL},
        {"CloudNetwork", UNPACK_INTERNAL},
        {"Null", UNPACK_DISCONNECTED},
        /* VMware Workstation's standard switches, and its LAN segments */
        {"VMnet0", UNPACK_BRIDGED},
        {"VMnet1", UNPACK_INTERNAL},
        {"VMnet8", UNPACK_NAT},
        {"pvn", UNPACK_INTERNAL},
        {"none", UNPACK_DISCONNECTED},
        /* XenServer */
        {"Host internal management network", UNPACK_INTERNAL},
    };

    for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++)
        if (strcasecmp(network, reserved[i].name) == 0)
            return reserved[i].connection;
    return UNPACK_NETWORK;
}

/* A descriptor repeats an adapter in each of its hardware sections, so an entry with the same
 * instance or address is replaced. Returns NULL if there are too many. */
static struct ovf_adapter *add(struct ovf_hardware *hardware, struct ovf_adapters *list,
                               const char *instance, const char *address, unsigned long line)
{
    struct ovf_adapter adapter = {0};
    uint8_t mac[PPN_MAC_SIZE];
    size_t at = 0;

    if (!ppn_mac_parse(address, mac) && address[0] != '\0')
        ovf_hardware_note_invalid(hardware, line, "a MAC address", address, "");
    ppn_mac_text(mac, adapter.mac);
    (void)snprintf(adapter.instance, sizeof(adapter.instance), "%s", instance);

    while (at < list->count &&
           (instance[0] == '\0' || strcmp(list->at[at].instance, instance) != 0) &&
           (adapter.mac[0] == '\0' || strcmp(list->at[at].mac, adapter.mac) != 0))
        at++;
    if (at == UNPACK_OVF_ADAPTERS_MAX) {
        ovf_hardware_note_invalid(hardware, line, "the number of network adapters", "more than 64",
                                  "");
        return NULL;
    }

    list->count += at == list->count;
    list->at[at] = adapter;
    return &list->at[at];
}

/* oVirt has a property of its own for the MAC address, and puts the PCI address into <Address>. */
static const char *address_of(const struct ovf_item *item)
{
    const char *address = item->values[OVF_ADDRESS];
    return item->values[OVF_MAC][0] != '\0' || address[0] == '{' ? item->values[OVF_MAC] : address;
}

/* XenServer refers to a network by its UUID, and names the adapter after the network. */
static const char *network_of(const struct ovf_item *item)
{
    const char *network = item->values[OVF_CONNECTION], *name = item->values[OVF_NAME];
    bool uuid =
        strlen(network) == UUID_LENGTH && strspn(network, "0123456789abcdefABCDEF-") == UUID_LENGTH;
    return uuid && name[0] != '\0' ? name : network;
}

/* The standard says whether an adapter is connected at power-on. oVirt has two more switches, and
 * writes an empty <Connection> for an adapter without a network. */
static bool is_disconnected(const struct ovf_item *item)
{
    return ovf_is_false(item->values[OVF_CONNECTED]) || ovf_is_false(item->values[OVF_LINKED]) ||
           ovf_is_false(item->values[OVF_PLUGGED]) ||
           (item->has_connection && item->values[OVF_CONNECTION][0] == '\0');
}

void ovf_network_add_item(struct ovf_hardware *hardware, const struct ovf_item *item)
{
    struct ovf_adapter *adapter = add(hardware, &hardware->standard, item->values[OVF_INSTANCE],
                                      address_of(item), item->line);
    if (adapter == NULL)
        return;

    (void)snprintf(adapter->network, sizeof(adapter->network), "%s", network_of(item));
    adapter->primary = item->primary;
    adapter->connection =
        is_disconnected(item) ? UNPACK_DISCONNECTED : connection_named(adapter->network);
}

/* VirtualBox leaves out a setting that has its default value. A cable is connected by default only
 * since version 1.16 of the settings, and new releases still write the older versions. */
static bool is_unplugged_by_default(const char *version)
{
    enum { CONNECTED_SINCE = 16 };
    return strncmp(version, "1.", 2) == 0 && strtol(version + 2, NULL, 10) < CONNECTED_SINCE;
}

/* An adapter's mode is its direct child, and its unused modes are inside <DisabledModes>. Without a
 * mode it is not attached. */
static void open_virtualbox(struct ovf_hardware *hardware, const char *name,
                            const char **attributes, unsigned long line)
{
    struct ovf_adapter *adapter = hardware->adapter;
    const char *colon = strrchr(name, ':');
    enum unpack_connection mode = connection_named(colon != NULL ? colon + 1 : name);

    if (ovf_is(name, "Machine")) {
        hardware->unplugged_by_default =
            is_unplugged_by_default(ovf_attribute(attributes, "version"));
    } else if (ovf_is(name, "Adapter") && ovf_is_true(ovf_attribute(attributes, "enabled"))) {
        const char *cable = ovf_attribute(attributes, "cable");
        bool unplugged = cable[0] != '\0' ? ovf_is_false(cable) : hardware->unplugged_by_default;

        adapter = add(hardware, &hardware->virtualbox, ovf_attribute(attributes, "slot"),
                      ovf_attribute(attributes, "MACAddress"), line);
        if (adapter != NULL)
            adapter->connection = UNPACK_DISCONNECTED;
        hardware->adapter = unplugged ? NULL : adapter;
        hardware->adapter_depth = hardware->depth;
    } else if (adapter != NULL && hardware->depth == hardware->adapter_depth + 1 &&
               mode != UNPACK_NETWORK) {
        adapter->connection = mode;
        (void)snprintf(adapter->network, sizeof(adapter->network), "%s",
                       ovf_attribute(attributes, "name"));
    }
}

static void add_network(struct ovf_hardware *hardware, const char *name, unsigned long line)
{
    if (hardware->network_count == UNPACK_OVF_ADAPTERS_MAX)
        ovf_hardware_note_invalid(hardware, line, "the number of networks", "more than 64", "");
    else
        (void)snprintf(hardware->networks[hardware->network_count++].name, OVF_TEXT, "%s", name);
}

void ovf_network_open(struct ovf_hardware *hardware, const char *name, const char **attributes,
                      unsigned long line)
{
    if (ovf_is(name, "NetworkConfig"))
        add_network(hardware, ovf_attribute(attributes, "networkName"), line);
    else if (ovf_is(name, "FenceMode") && hardware->network_count > 0)
        hardware->text = hardware->networks[hardware->network_count - 1].fence_mode;
    else
        open_virtualbox(hardware, name, attributes, line);
}

/* VMware Cloud Director gives each network a fence mode. Its mode "bridged" only joins a parent
 * network, which need not be a LAN. */
static enum unpack_connection connection_of(const struct ovf_hardware *hardware,
                                            const struct ovf_adapter *adapter)
{
    if (adapter->connection == UNPACK_DISCONNECTED)
        return UNPACK_DISCONNECTED;

    for (size_t i = 0; i < hardware->network_count; i++) {
        const struct ovf_network *network = &hardware->networks[i];
        if (strcmp(network->name, adapter->network) != 0)
            continue;
        if (strcasecmp(network->fence_mode, "isolated") == 0)
            return UNPACK_INTERNAL;
        if (strcasecmp(network->fence_mode, "natRouted") == 0)
            return UNPACK_NAT;
    }
    return adapter->connection;
}

/* VirtualBox lists each adapter twice, and only its own section has the address and the cable. */
void ovf_network_report(const struct ovf_hardware *hardware, unpack_sink *sink)
{
    const struct ovf_adapters *list =
        hardware->virtualbox.count > 0 ? &hardware->virtualbox : &hardware->standard;

    for (const struct ovf_adapter *one = list->at; one < list->at + list->count; one++) {
        sink(UNPACK_OVF_ADAPTER, connection_of(hardware, one),
             ppn_slice(one->network, strlen(one->network)));
        if (one->mac[0] != '\0')
            sink(UNPACK_OVF_MAC, 0, ppn_slice(one->mac, strlen(one->mac)));
        if (one->primary)
            sink(UNPACK_OVF_PRIMARY, 0, ppn_slice("", 0));
    }
}
