// SPDX-License-Identifier: ISC
#include "lib/unpack/ovf_hardware.h"

#include <stdio.h>
#include <strings.h>

/* For names. Each run of white space becomes one space, and a leading one is dropped. */
static void append_words(char to[static OVF_TEXT], const char *text, size_t size)
{
    size_t length = strlen(to);

    for (size_t i = 0; i < size && length < OVF_TEXT - 1; i++) {
        if (strchr(OVF_SPACES, text[i]) == NULL)
            to[length++] = text[i];
        else if (length > 0 && to[length - 1] != ' ')
            to[length++] = ' ';
    }
    to[length] = '\0';
}

static void add_item(struct ovf_hardware *hardware, const struct ovf_item *item)
{
    const char *quantity = item->values[OVF_QUANTITY], *units = item->values[OVF_UNITS];
    uint64_t type = ovf_number(item->values[OVF_TYPE]);

    /* An item without a quantity only adds a reservation or a limit to an earlier one. */
    if (type == OVF_TYPE_CPU && quantity[0] != '\0') {
        hardware->cpus = ovf_number(quantity);
        if (hardware->cpus == 0)
            ovf_hardware_note_invalid(hardware, item->line, "the number of CPUs", quantity, "");
    } else if (type == OVF_TYPE_MEMORY && quantity[0] != '\0') {
        hardware->memory_bytes = ovf_bytes(quantity, units[0] != '\0' ? units : "MiB");
        if (hardware->memory_bytes == 0)
            ovf_hardware_note_invalid(hardware, item->line, "the memory", quantity, units);
    } else if (type == OVF_TYPE_ETHERNET) {
        ovf_network_add_item(hardware, item);
    } else if (type == OVF_TYPE_DISK || type == OVF_TYPE_LOGICAL_DISK ||
               type == OVF_TYPE_STORAGE_EXTENT) {
        if (hardware->disk_count < UNPACK_OVF_FILES_MAX)
            hardware->disks[hardware->disk_count++] = *item;
    } else if (type == OVF_TYPE_IDE || type == OVF_TYPE_SCSI || type == OVF_TYPE_OTHER_STORAGE) {
        if (hardware->controller_count < OVF_CONTROLLERS_MAX)
            hardware->controllers[hardware->controller_count++] = *item;
    }

    hardware->tpm |= strcasecmp(item->values[OVF_SUBTYPE], "vmware.vtpm") == 0 ||
                     strcasecmp(item->values[OVF_DEVICE], "tpm") == 0;
}

/* ---- elements ---- */

/* An appliance may offer several sizes and ranges of values. Only the default size counts. */
static bool applies(const struct ovf_hardware *hardware, const char **attributes)
{
    const char *bound = ovf_attribute(attributes, "bound");
    const char *list = ovf_attribute(attributes, "configuration");
    bool listed = list[0] == '\0';

    while (!listed && list[0] != '\0') {
        size_t size = strcspn(list, OVF_SPACES);
        listed = size == strlen(hardware->configuration) &&
                 memcmp(list, hardware->configuration, size) == 0;
        list += size + strspn(list + size, OVF_SPACES);
    }
    return listed && (bound[0] == '\0' || strcmp(bound, "normal") == 0);
}

static void open_property(struct ovf_hardware *hardware, const char *name, const char **attributes)
{
    static const char *const names[OVF_PROPERTIES] = {[OVF_TYPE] = "ResourceType",
                                                      [OVF_QUANTITY] = "VirtualQuantity",
                                                      [OVF_UNITS] = "AllocationUnits",
                                                      [OVF_ADDRESS] = "Address",
                                                      [OVF_INSTANCE] = "InstanceID",
                                                      [OVF_PARENT] = "Parent",
                                                      [OVF_PORT] = "AddressOnParent",
                                                      [OVF_RESOURCE] = "HostResource",
                                                      [OVF_CONNECTED] = "AutomaticAllocation",
                                                      [OVF_SUBTYPE] = "ResourceSubType",
                                                      [OVF_CONNECTION] = "Connection",
                                                      [OVF_NAME] = "ElementName",
                                                      [OVF_MAC] = "MACAddress",
                                                      [OVF_LINKED] = "Linked",
                                                      [OVF_PLUGGED] = "IsPlugged",
                                                      [OVF_BOOT_ORDER] = "BootOrder",
                                                      [OVF_DEVICE] = "Device"};

    hardware->item.primary |= ovf_is_true(ovf_attribute(attributes, "primaryNetworkConnection"));
    hardware->item.has_connection |= ovf_is(name, names[OVF_CONNECTION]);
    for (size_t i = 0; i < OVF_PROPERTIES; i++) {
        if (ovf_is(name, names[i])) {
            hardware->text = hardware->item.values[i];
            hardware->text[0] = '\0';
        }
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
        if (hardware->configuration[0] == '\0' || ovf_is_true(ovf_attribute(attributes, "default")))
            (void)snprintf(hardware->configuration, OVF_TEXT, "%s",
                           ovf_attribute(attributes, "id"));
    } else if (ovf_is(name, "BootOrderSection")) {
        if (hardware->boot_instance[0] == '\0' &&
            strcmp(ovf_attribute(attributes, "type"), "disk") == 0)
            (void)snprintf(hardware->boot_instance, OVF_TEXT, "%s",
                           ovf_attribute(attributes, "instanceId"));
    } else if (strcasecmp(ovf_attribute(attributes, "key"), "bios.hddOrder") == 0) {
        const char *order = ovf_attribute(attributes, "value");
        (void)snprintf(hardware->boot_device, OVF_TEXT, "%.*s", (int)strcspn(order, ", "), order);
    } else if (ovf_is(name, "VirtualSystem")) {
        if (++hardware->systems == 2)
            (void)snprintf(hardware->unclear, OVF_TEXT, "line %lu begins a second VM", line);
    } else {
        ovf_network_open(hardware, name, attributes, line);
    }
}

void ovf_hardware_text(struct ovf_hardware *hardware, const char *text, size_t size)
{
    const struct ovf_item *item = &hardware->item;

    if (hardware->text == item->values[OVF_CONNECTION] || hardware->text == item->values[OVF_NAME])
        append_words(hardware->text, text, size);
    else if (hardware->text != NULL)
        ovf_append_without_spaces(hardware->text, text, size);
}

void ovf_hardware_close(struct ovf_hardware *hardware)
{
    size_t length = hardware->text != NULL ? strlen(hardware->text) : 0;
    if (length > 0 && hardware->text[length - 1] == ' ')
        hardware->text[length - 1] = '\0';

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
    ovf_network_report(hardware, sink);
}
