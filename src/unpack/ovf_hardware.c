// SPDX-License-Identifier: ISC
#include "unpack/ovf_hardware.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/mac.h"

enum { TYPE_CPU = 3, TYPE_MEMORY = 4, TYPE_ETHERNET = 10, TYPE_DISK = 17, TYPE_LOGICAL_DISK = 31 };
enum { MERIT_UNPLUGGED, MERIT_PLUGGED, MERIT_LAN, MERITS };

#define SPACES " \t\r\n"

bool ovf_is(const char *name, const char *local)
{
    const char *colon = strrchr(name, ':');
    return strcmp(colon != NULL ? colon + 1 : name, local) == 0;
}

const char *ovf_attribute(const char **attributes, const char *local)
{
    for (; attributes[0] != NULL; attributes += 2)
        if (ovf_is(attributes[0], local))
            return attributes[1];
    return "";
}

/* ---- values ---- */

/* Returns 0 for anything but a decimal number. */
static uint64_t number(const char *text)
{
    enum { DIGITS_MAX = 18 };
    text += text[0] == '+';
    size_t digits = strspn(text, "0123456789");
    return text[digits] == '\0' && digits <= DIGITS_MAX ? strtoull(text, NULL, 10) : 0;
}

static bool is_true(const char *text)
{
    return strcasecmp(text, "true") == 0 || strcmp(text, "1") == 0;
}

static uint64_t times(uint64_t a, uint64_t b)
{
    return b == 0 || a > INT64_MAX / b ? 0 : a * b;
}

static uint64_t power(uint64_t base, uint64_t exponent)
{
    uint64_t result = 1;
    for (; exponent > 0 && result != 0; exponent--)
        result = times(result, base);
    return result;
}

/* No value that matters here has a meaningful space. */
static void append_without_spaces(char to[static OVF_TEXT], const char *text, size_t size)
{
    size_t length = strlen(to);
    for (size_t i = 0; i < size && length < OVF_TEXT - 1; i++)
        if (strchr(SPACES, text[i]) == NULL)
            to[length++] = text[i];
    to[length] = '\0';
}

static uint64_t unit_bytes(char *units)
{
    static const char *const names[][3] = {{"byte", "bytes", "B"},
                                           {"KiloBytes", "KB", "KiB"},
                                           {"MegaBytes", "MB", "MiB"},
                                           {"GigaBytes", "GB", "GiB"}};
    const char *name = strsep(&units, "*");
    uint64_t bytes = 0;

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        for (size_t k = 0; k < 3; k++)
            if (strcasecmp(name, names[i][k]) == 0)
                bytes = power(1024, i);

    for (char *factor; (factor = strsep(&units, "*")) != NULL;) {
        uint64_t base = number(strsep(&factor, "^"));
        uint64_t exponent = factor != NULL ? number(factor) : 1;
        if (exponent > 63 || (exponent == 0 && strcmp(factor, "0") != 0))
            return 0;
        bytes = times(bytes, power(base, exponent));
    }
    return bytes;
}

uint64_t ovf_bytes(const char *quantity, const char *units)
{
    char text[OVF_TEXT] = "";
    append_without_spaces(text, units, strlen(units));
    return times(number(quantity), unit_bytes(text));
}

/* ---- devices ---- */

void ovf_hardware_doubt(struct ovf_hardware *hardware, unsigned long line, const char *what,
                        const char *value, const char *units)
{
    if (hardware->unclear[0] == '\0')
        (void)snprintf(hardware->unclear, sizeof(hardware->unclear),
                       "line %lu gives %s as \"%.40s%s%.40s\"", line, what, value,
                       units[0] != '\0' ? " " : "", units);
}

/* Exporters leave the address out unless they are asked to keep it. */
static struct ovf_interface *add_interface(struct ovf_hardware *hardware, const char *address,
                                           unsigned merit, unsigned long line)
{
    struct ovf_interface one = {.merit = merit};
    if (address[0] == '\0' || hardware->interface_count == OVF_INTERFACES_MAX)
        return NULL;
    if (!ppn_mac_parse(address, one.mac)) {
        ovf_hardware_doubt(hardware, line, "a MAC address", address, "");
        return NULL;
    }

    size_t at = 0;
    while (at < hardware->interface_count &&
           memcmp(hardware->interfaces[at].mac, one.mac, sizeof(one.mac)) != 0)
        at++;
    hardware->interface_count += at == hardware->interface_count;
    hardware->interfaces[at] = one;
    return &hardware->interfaces[at];
}

static unsigned merit_of(const struct ovf_item *item)
{
    const char *connected = item->values[OVF_CONNECTED];
    if (item->primary)
        return MERIT_LAN;
    return connected[0] == '\0' || is_true(connected) ? MERIT_PLUGGED : MERIT_UNPLUGGED;
}

static void add_item(struct ovf_hardware *hardware, const struct ovf_item *item)
{
    const char *quantity = item->values[OVF_QUANTITY], *units = item->values[OVF_UNITS];
    uint64_t type = number(item->values[OVF_TYPE]);

    /* An item without a quantity only adds a reservation or a limit to an earlier one. */
    if (type == TYPE_CPU && quantity[0] != '\0') {
        hardware->cpus = number(quantity);
        if (hardware->cpus == 0)
            ovf_hardware_doubt(hardware, item->line, "the number of CPUs", quantity, "");
    } else if (type == TYPE_MEMORY && quantity[0] != '\0') {
        hardware->memory_bytes = ovf_bytes(quantity, units[0] != '\0' ? units : "MiB");
        if (hardware->memory_bytes == 0)
            ovf_hardware_doubt(hardware, item->line, "the memory", quantity, units);
    } else if (type == TYPE_ETHERNET) {
        (void)add_interface(hardware, item->values[OVF_ADDRESS], merit_of(item), item->line);
    } else if ((type == TYPE_DISK || type == TYPE_LOGICAL_DISK) &&
               hardware->disk_count < UNPACK_OVF_FILES_MAX) {
        hardware->disks[hardware->disk_count++] = *item;
    }
}

/* ---- elements ---- */

/* An appliance may offer several sizes, of which the default one counts, and ranges. */
static bool applies(const struct ovf_hardware *hardware, const char **attributes)
{
    const char *bound = ovf_attribute(attributes, "bound");
    const char *list = ovf_attribute(attributes, "configuration");
    bool listed = list[0] == '\0';

    while (!listed && list[0] != '\0') {
        size_t size = strcspn(list, SPACES);
        listed = size == strlen(hardware->configuration) &&
                 memcmp(list, hardware->configuration, size) == 0;
        list += size + strspn(list + size, SPACES);
    }
    return listed && (bound[0] == '\0' || strcmp(bound, "normal") == 0);
}

static void open_property(struct ovf_hardware *hardware, const char *name, const char **attributes)
{
    static const char *const names[OVF_PROPERTIES] = {
        "ResourceType",    "VirtualQuantity", "AllocationUnits",
        "Address",         "InstanceID",      "Parent",
        "AddressOnParent", "HostResource",    "AutomaticAllocation"};

    hardware->item.primary |= is_true(ovf_attribute(attributes, "primaryNetworkConnection"));
    for (size_t i = 0; i < OVF_PROPERTIES; i++) {
        if (ovf_is(name, names[i]) || (i == OVF_ADDRESS && ovf_is(name, "MACAddress"))) {
            hardware->text = hardware->item.values[i];
            hardware->text[0] = '\0';
        }
    }
}

/* VirtualBox has MAC addresses only in a section of its own. An adapter's mode is its direct child,
 * and its unused modes are deeper. */
static void open_virtualbox(struct ovf_hardware *hardware, const char *name,
                            const char **attributes, unsigned long line)
{
    if (ovf_is(name, "Adapter") && is_true(ovf_attribute(attributes, "enabled"))) {
        hardware->adapter_depth = hardware->depth;
        hardware->adapter =
            add_interface(hardware, ovf_attribute(attributes, "MACAddress"), MERIT_PLUGGED, line);
    } else if (ovf_is(name, "BridgedInterface") && hardware->adapter != NULL &&
               hardware->depth == hardware->adapter_depth + 1) {
        hardware->adapter->merit = MERIT_LAN;
    }
}

void ovf_hardware_open(struct ovf_hardware *hardware, const char *name, const char **attributes,
                       unsigned long line)
{
    hardware->depth++;
    hardware->text = NULL;

    if (hardware->item_depth != 0) {
        open_property(hardware, name, attributes);
    } else if (ovf_is(name, "Item") || ovf_is(name, "StorageItem") ||
               ovf_is(name, "EthernetPortItem")) {
        hardware->item = (struct ovf_item){.line = line};
        hardware->item_depth = applies(hardware, attributes) ? hardware->depth : 0;
    } else if (ovf_is(name, "Configuration")) {
        if (hardware->configuration[0] == '\0' || is_true(ovf_attribute(attributes, "default")))
            (void)snprintf(hardware->configuration, OVF_TEXT, "%s",
                           ovf_attribute(attributes, "id"));
    } else if (ovf_is(name, "BootOrderSection")) {
        if (hardware->boot_instance[0] == '\0' &&
            strcmp(ovf_attribute(attributes, "type"), "disk") == 0)
            (void)snprintf(hardware->boot_instance, OVF_TEXT, "%s",
                           ovf_attribute(attributes, "instanceId"));
    } else if (ovf_is(name, "VirtualSystem")) {
        if (++hardware->systems == 2)
            (void)snprintf(hardware->unclear, OVF_TEXT, "line %lu begins a second VM", line);
    } else {
        open_virtualbox(hardware, name, attributes, line);
    }
}

void ovf_hardware_text(struct ovf_hardware *hardware, const char *text, size_t size)
{
    if (hardware->text != NULL)
        append_without_spaces(hardware->text, text, size);
}

void ovf_hardware_close(struct ovf_hardware *hardware)
{
    if (hardware->depth == hardware->item_depth) {
        add_item(hardware, &hardware->item);
        hardware->item_depth = 0;
    }
    if (hardware->depth == hardware->adapter_depth)
        hardware->adapter = NULL;

    hardware->text = NULL;
    hardware->depth--;
}

/* ---- the result ---- */

uint64_t ovf_hardware_disk_rank(const struct ovf_hardware *hardware, const char *id)
{
    char wanted[OVF_TEXT] = "";
    append_without_spaces(wanted, id, strlen(id));

    for (size_t i = 0; i < hardware->disk_count; i++) {
        /* VMware writes ovf:/disk/ID, and VirtualBox /disk/ID. */
        const struct ovf_item *item = &hardware->disks[i];
        const char *slash = strrchr(item->values[OVF_RESOURCE], '/');
        if (slash == NULL || strcmp(slash + 1, wanted) != 0)
            continue;
        if (hardware->boot_instance[0] != '\0' &&
            strcmp(item->values[OVF_INSTANCE], hardware->boot_instance) == 0)
            return 0;

        /* Controllers count in the order of their first disks. */
        uint64_t first = 0;
        while (strcmp(hardware->disks[first].values[OVF_PARENT], item->values[OVF_PARENT]) != 0)
            first++;
        return (first + 1) << 32 | (number(item->values[OVF_PORT]) & UINT16_MAX) << 16 | i;
    }
    return UINT64_MAX;
}

void ovf_hardware_report(const struct ovf_hardware *hardware, unpack_sink *sink)
{
    if (hardware->unclear[0] != '\0') {
        sink(UNPACK_OVF_UNCLEAR, hardware->systems,
             ppn_slice(hardware->unclear, strlen(hardware->unclear)));
        return;
    }

    if (hardware->cpus != 0)
        sink(UNPACK_OVF_CPUS, hardware->cpus, ppn_slice("", 0));
    if (hardware->memory_bytes != 0)
        sink(UNPACK_OVF_MEMORY, hardware->memory_bytes, ppn_slice("", 0));

    for (unsigned merit = MERITS; merit-- > 0;) {
        for (size_t i = 0; i < hardware->interface_count; i++) {
            char mac[PPN_MAC_TEXT];
            ppn_mac_text(hardware->interfaces[i].mac, mac);
            if (hardware->interfaces[i].merit == merit)
                sink(UNPACK_OVF_MAC, 0, ppn_slice(mac, strlen(mac)));
        }
    }
}
