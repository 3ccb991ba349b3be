// SPDX-License-Identifier: ISC
#include "lib/host/hardware.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/host/battery.h"
#include "lib/host/host_read.h"
#include "lib/host/prerequisites.h"
#include "lib/host/sensors.h"
#include "ppn_version.h"

enum { VALUE_MAX = 80, SECTOR_BYTES = 512 };

struct reader {
    const char *kernel_log;
    const json_t *smart;
    struct host_hardware *facts;
    json_t *network, *without_driver, *disks, *batteries, *watchdogs;
};

/* Returns the first line without the blanks that firmware pads it with, or NULL if nothing
 * remains. */
static json_t *line_json(const char *text)
{
    char line[VALUE_MAX];
    size_t size = 0;
    for (text += strspn(text, " "); size < sizeof(line) && *text != '\0' && *text != '\n'; text++)
        line[size++] = (char)(*text >= ' ' && *text <= '~' ? *text : '?');
    while (size > 0 && line[size - 1] == ' ')
        size--;
    return size > 0 ? json_stringn(line, size) : NULL;
}

static json_t *text_of(const char *folder, const char *name)
{
    char text[HOST_TEXT_MAX];
    return host_attribute(folder, name, text) ? line_json(text) : NULL;
}

static json_t *positive(uint64_t number)
{
    return number > 0 && number <= INT64_MAX ? json_integer((json_int_t)number) : NULL;
}

static void add(json_t *list, json_t *item)
{
    if (json_array_size(list) < HOST_DEVICES_MAX)
        (void)json_array_append(list, item);
    json_decref(item);
}

static uint32_t hex_of(const char *folder, const char *name)
{
    char text[HOST_TEXT_MAX];
    return host_attribute(folder, name, text) ? (uint32_t)strtoul(text, NULL, 16) : 0;
}

/* Reads the vendor and product id, in the form that lspci and lsusb print. For an interface of a
 * USB device, or a function on virtio's or Broadcom's own bus, the numbers are in the parent. */
static void read_id(const char *device, char id[static HOST_DEVICE_ID])
{
    const char *vendor = "../vendor", *product = "../device";
    if (host_has(device, "../idVendor"))
        vendor = "../idVendor", product = "../idProduct";
    else if (host_has(device, "class") && host_has(device, "vendor"))
        vendor = "vendor", product = "device";
    (void)snprintf(id, HOST_DEVICE_ID, "%04x:%04x", hex_of(device, vendor) & 0xffff,
                   hex_of(device, product) & 0xffff);
}

static json_t *driver_of(const char *device)
{
    char path[HOST_PATH_MAX + sizeof("/driver")], target[HOST_PATH_MAX] = "";
    (void)snprintf(path, sizeof(path), "%s/driver", device);
    return readlink(path, target, sizeof(target) - 1) > 0 ? line_json(basename(target)) : NULL;
}

/* ---- network cards, and devices without a driver ---- */

static void add_nic(struct reader *r, const char *device, bool wifi, enum host_nic_state state)
{
    static const char *const states[] = {"no-driver", "no-firmware", "blocked", "ready",
                                         "connected"};
    if (r->facts->nic_count == HOST_NICS_MAX)
        return;
    struct host_nic *nic = &r->facts->nics[r->facts->nic_count++];
    *nic = (struct host_nic){.state = state, .wifi = wifi};
    read_id(device, nic->id);
    add(r->network, json_pack("{ss ss so* ss}", "kind", wifi ? "wifi" : "ethernet", "id", nic->id,
                              "driver", driver_of(device), "state", states[state]));
}

static void note_blocked(void *blocked, const char *rfkill)
{
    *(bool *)blocked |= host_is(rfkill, "hard", "1");
}

static void read_interface(void *reader, const char *interface)
{
    char device[HOST_PATH_MAX], uevent[HOST_TEXT_MAX];
    bool blocked = false;
    (void)snprintf(device, sizeof(device), "%s/device", interface);
    if (!host_has(interface, "device") ||
        (host_attribute(interface, "uevent", uevent) && strstr(uevent, "DEVTYPE=wwan") != NULL))
        return;
    host_each(interface, "/phy80211/rfkill*", note_blocked, &blocked);
    add_nic(reader, device, host_has(interface, "phy80211") || host_has(interface, "wireless"),
            blocked                              ? HOST_NIC_BLOCKED
            : host_is(interface, "carrier", "1") ? HOST_NIC_CONNECTED
                                                 : HOST_NIC_READY);
}

/* A driver that finds no firmware usually releases its NIC, so only the kernel log shows the cause.
 * The driver b43 logs a name on Broadcom's own bus instead of the PCI address. */
static bool lacks_firmware(const struct reader *r, const char *device)
{
    static const char *const failures[] = {"firmware: failed to load", "Direct firmware load for"};
    char line[HOST_PATH_MAX];
    const char *name = host_has(device, "bcma0:*")  ? "bcma0:1"
                       : host_has(device, "ssb0:*") ? "ssb0:0"
                                                    : basename(device);
    for (size_t i = 0; i < sizeof(failures) / sizeof(failures[0]); i++) {
        (void)snprintf(line, sizeof(line), "%s: %s", name, failures[i]);
        if (strstr(r->kernel_log, line) != NULL)
            return true;
    }
    return false;
}

static void add_without_driver(struct reader *r, const char *bus, const char *device,
                               const char *class_file)
{
    char id[HOST_DEVICE_ID];
    read_id(device, id);
    if (!host_has(device, "driver"))
        add(r->without_driver,
            json_pack("{ss ss so*}", "bus", bus, "id", id, "class", text_of(device, class_file)));
}

static void read_pci(void *context, const char *device)
{
    enum {
        RAID = 0x0104,
        ETHERNET = 0x0200,
        WIFI = 0x0280,
        MEMORY = 5,
        BRIDGE = 6,
        UNCORE = 0x0880
    };
    struct reader *r = context;
    uint32_t class = hex_of(device, "class") >> 8;
    r->facts->hides_disks |=
        host_count(device, "remapped_nvme") > 0 || (class == RAID && !host_has(device, "driver"));
    if ((class == ETHERNET || class == WIFI) && !host_has(device, "net/*") &&
        !host_has(device, "*/net/*"))
        add_nic(r, device, class == WIFI,
                lacks_firmware(r, device) ? HOST_NIC_NO_FIRMWARE : HOST_NIC_NO_DRIVER);
    /* These need no driver, and a large processor has dozens of them. */
    if (class >> 8 != MEMORY && class >> 8 != BRIDGE && class != UNCORE)
        add_without_driver(r, "pci", device, "class");
}

static void read_usb(void *reader, const char *interface)
{
    add_without_driver(reader, "usb", interface, "bInterfaceClass");
}

/* ---- the other parts ---- */

static void read_disk(void *context, const char *disk)
{
    struct reader *r = context;
    const char *name = basename(disk);
    const json_t *row = ppn_json_item(r->smart, "name", name);
    uint64_t sectors = host_count(disk, "size");
    /* Skips an empty card reader, a loop device, a path to an NVMe disk, and a part of an eMMC. */
    if (sectors == 0 || !host_has(disk, "device") || host_is(disk, "hidden", "1") ||
        strstr(name, "boot") != NULL)
        return;
    const char *model = host_has(disk, "device/model") ? "device/model" : "device/name";
    add(r->disks, json_pack("{so* so* so* ss sO*}", "name", line_json(name), "model",
                            text_of(disk, model), "size_bytes", positive(sectors * SECTOR_BYTES),
                            "health", row != NULL ? ppn_json_text(row, "state") : "unknown",
                            "wear_percent", json_object_get(row, "wear_percent")));
}

static void read_battery(void *context, const char *supply)
{
    struct reader *r = context;
    if (host_is_battery(supply))
        add(r->batteries,
            json_pack("{so* so* so* so* so*}", "maker", text_of(supply, "manufacturer"), "model",
                      text_of(supply, "model_name"), "health_percent",
                      positive(host_battery_health(supply)), "cycles",
                      positive(host_count(supply, "cycle_count")), "charge_limit_percent",
                      positive(host_count(supply, "charge_control_end_threshold"))));
}

static void read_watchdog(void *context, const char *watchdog)
{
    add(((struct reader *)context)->watchdogs, text_of(watchdog, "identity"));
}

/* Linux removes the flag when the firmware has switched the feature off, and logs that. For AMD,
 * Linux 6.1 leaves the flag, and KVM logs its refusal. */
static void read_cpu(struct reader *r, const char *root, json_t *report)
{
    static const char *const states[] = {"absent", "off", "on"};
    char text[HOST_TEXT_MAX];
    if (!host_read_start(root, "/proc/cpuinfo", text))
        text[0] = '\0';
    const char *model = strstr(text, "model name\t: "), *flags = strstr(text, "\nflags");
    if (strstr(r->kernel_log, "TXT) disabled by BIOS") != NULL ||
        strstr(r->kernel_log, "SVM disabled (by BIOS)") != NULL ||
        strstr(r->kernel_log, "'kvm_amd' disabled by bios") != NULL)
        r->facts->virtualization = HOST_VT_OFF;
    else if (flags != NULL && (host_has_flag(flags + 1, "vmx") || host_has_flag(flags + 1, "svm")))
        r->facts->virtualization = HOST_VT_ON;
    r->facts->runs_no_vms = !host_runs_vms();
    (void)ppn_json_put(report, "cpu", model != NULL ? line_json(strchr(model, ':') + 1) : NULL);
    (void)ppn_json_put(report, "virtualization", json_string(states[r->facts->virtualization]));
}

/* The distribution, such as "Debian GNU/Linux 12 (bookworm)". */
static json_t *system_name(const char *root)
{
    static const char key[] = "\nPRETTY_NAME=";
    char text[1 + HOST_TEXT_MAX] = "\n";
    char *name = host_read(root, "/etc/os-release", text + 1) ? strstr(text, key) : NULL;
    if (name == NULL)
        return NULL;

    name += strlen(key);
    name += strspn(name, "\"'");
    name[strcspn(name, "\"'")] = '\0';
    return line_json(name);
}

static const struct {
    const char *key, *file;
} attributes[] = {{"maker", "sys/class/dmi/id/sys_vendor"},
                  {"model", "sys/class/dmi/id/product_name"},
                  /* Lenovo stores the model's name here */
                  {"model_version", "sys/class/dmi/id/product_version"},
                  {"firmware_version", "sys/class/dmi/id/bios_version"},
                  {"firmware_date", "sys/class/dmi/id/bios_date"},
                  {"kernel", "proc/sys/kernel/osrelease"},
                  {"smt", "sys/devices/system/cpu/smt/control"},
                  {"tpm_version", "sys/class/tpm/tpm0/tpm_version_major"},
                  {"sleep_states", "sys/power/state"},
                  {"suspend_modes", "sys/power/mem_sleep"}},
  abilities[] = {{"uefi", "sys/firmware/efi"},
                 {"tpm", "sys/class/tpm/*"},
                 {"iommu", "sys/class/iommu/*"},
                 {"rtc_alarm", "sys/class/rtc/*/wakealarm"},
                 {"charge_limit", "sys/class/power_supply/*/charge_control_end_threshold"}};

json_t *host_hardware(const char *root, const char *kernel_log, const json_t *smart,
                      struct host_hardware *facts)
{
    struct reader r = {kernel_log,   smart,        facts,        json_array(),
                       json_array(), json_array(), json_array(), json_array()};
    struct host_memory memory;
    json_t *report = json_pack("{ss}", "ppn_version", PPN_VERSION);
    *facts = (struct host_hardware){
        .memory_bytes = host_memory(root, &memory) == PPN_OK ? memory.total_bytes : 0};
    for (size_t i = 0; i < sizeof(attributes) / sizeof(attributes[0]); i++)
        (void)ppn_json_put(report, attributes[i].key, text_of(root, attributes[i].file));
    for (size_t i = 0; i < sizeof(abilities) / sizeof(abilities[0]); i++)
        (void)ppn_json_put(report, abilities[i].key,
                           json_boolean(host_has(root, abilities[i].file)));
    (void)ppn_json_put(report, "system", system_name(root));
    read_cpu(&r, root, report);
    host_each(root, "/sys/class/net/*", read_interface, &r);
    host_each(root, "/sys/bus/pci/devices/*", read_pci, &r);
    host_each(root, "/sys/bus/usb/devices/*:*", read_usb, &r);
    host_each(root, "/sys/block/*", read_disk, &r);
    host_each(root, "/sys/class/power_supply/*", read_battery, &r);
    host_each(root, "/sys/class/watchdog/*", read_watchdog, &r);
    (void)json_object_update_new(
        report,
        json_pack("{so* so* so so so sb so so}", "celsius", positive(host_heat(root).celsius),
                  "memory_bytes", positive(facts->memory_bytes), "watchdogs", r.watchdogs,
                  "network", r.network, "disks", r.disks, "hides_disks", facts->hides_disks,
                  "batteries", r.batteries, "without_driver", r.without_driver));
    return report;
}
