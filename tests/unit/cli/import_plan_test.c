// SPDX-License-Identifier: ISC
/* Tests the import plan for an OVF descriptor in each exporter's style. */

#include "cli/image/import_plan.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "cli/common/cli_print.h"
#include "lib/base/random.h"
#include "lib/unpack/unpack.h"

#define TAG(name, text)  "<r:" #name ">" text "</r:" #name ">"
#define ITEM(type, rest) "<Item>" rest TAG(ResourceType, #type) "</Item>"
#define DISK(id, rest)                                                                             \
    "<File id='" #id "' href='" #id "'/><Disk diskId='" #id "' fileRef='" #id "' " rest "/>"
#define ATTACHED(id, rest)                                                                         \
    "<Item>" rest TAG(InstanceID, #id) TAG(HostResource, "ovf:/disk/" #id)                         \
        TAG(ResourceType, "17") "</Item>"
#define ONE       DISK(a, "")
#define TWO       DISK(a, "") DISK(b, "")
#define MAC       "02:00:00:00:00:01"
#define NIC(rest) "<Item>" rest TAG(Address, MAC) TAG(ResourceType, "10") "</Item>"
#define VBOX(attributes, mode)                                                                     \
    "<Adapter enabled='true' MACAddress='020000000001' " attributes ">" mode "</Adapter>"
#define MACHINE(version, rest) "<vbox:Machine version='" version "'>" rest "</vbox:Machine>"
#define FENCE(network, mode)                                                                       \
    "<v:NetworkConfig networkName='" network                                                       \
    "'><v:Configuration>" TAG(FenceMode, mode) "</v:Configuration></v:NetworkConfig>"

static struct ovf_vm vm;
static struct import_source source;
static struct import_options options;
static struct import_plan plan;
static struct ppn_failure failure;

static void collect(enum unpack_type type, uint64_t offset, struct ppn_slice payload)
{
    static char names[PPN_DISKS_MAX][UNPACK_NAME_MAX + 1];
    char text[UNPACK_NAME_MAX + 1];

    (void)snprintf(text, sizeof(text), "%.*s", (int)payload.size, (const char *)payload.data);
    if (type != UNPACK_OVF_DISK) {
        ovf_vm_add_record(&vm, type, offset, text);
        return;
    }
    memcpy(names[source.disk_count], text, sizeof(text));
    source.disks[source.disk_count].file = names[source.disk_count];
    source.disk_count++;
}

static enum ppn_error parse(const char *body)
{
    char xml[8192];
    int size = snprintf(xml, sizeof(xml), "<Envelope>%s</Envelope>", body);

    vm = (struct ovf_vm){.found = true};
    source = (struct import_source){.vm = &vm};
    options = (struct import_options){.from_ovf = true};
    return unpack_ovf(ppn_slice(xml, (size_t)size), collect, &failure);
}

static void replan(void)
{
    cr_assert_eq(import_plan_make(&source, &options, &plan, &failure), PPN_OK, "%s", failure.text);
}

static void plan_for(const char *body)
{
    cr_assert_eq(parse(body), PPN_OK, "%s", failure.text);
    replan();
}

static const char *system_disk(void)
{
    replan();
    return source.disks[plan.system_disk].file;
}

/* Returns the given field of all items with this subject, each followed by "|". */
static const char *fields(const char *subject, const char *key)
{
    static char text[4096];
    json_auto_t *json = import_plan_json(&plan);
    const json_t *items = json_object_get(json, "items");

    text[0] = '\0';
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        size_t size = strlen(text);
        if (strcmp(cli_text(item, "subject"), subject) == 0)
            (void)snprintf(text + size, sizeof(text) - size, "%s|", cli_text(item, key));
    }
    return text;
}

#define SCSI(id, address) ITEM(6, TAG(InstanceID, #id) TAG(Address, #address))
#define ON_SCSI                                                                                    \
    SCSI(3, 0) ATTACHED(a, TAG(Parent, "3")) ATTACHED(b, TAG(Parent, "3") TAG(AddressOnParent, "1"))

Test(import_plan, each_exporter_marks_the_system_disk_in_its_own_way)
{
    static const char *const marked[] = {
        TWO ON_SCSI "<vmw:BootOrderSection vmw:type='disk' vmw:instanceId='b'/>",
        TWO ON_SCSI "<vmw:ExtraConfig vmw:key='bios.hddOrder' vmw:value='scsi0:1,scsi0:0'/>",
        DISK(a, "ovf:boot='false'") DISK(b, "ovf:boot='True'"),
        TWO ATTACHED(a, TAG(BootOrder, "0")) ATTACHED(b, TAG(BootOrder, "2")),
        DISK(a, "xenovf:isBootable='false'") DISK(b, "xenovf:isBootable='true'")};

    for (size_t i = 0; i < sizeof(marked) / sizeof(marked[0]); i++) {
        plan_for(marked[i]);
        cr_expect_str_eq(fields("disk", "file"), "b|a|", "%s", marked[i]);
        cr_expect_eq(plan.disk_reason, IMPORT_DISK_MARKED, "%s", marked[i]);
    }
}

Test(import_plan, without_a_mark_the_addresses_of_controllers_and_devices_count)
{
    plan_for(TWO SCSI(3, 1) SCSI(4, 0) ATTACHED(a, TAG(Parent, "3")) ATTACHED(b, TAG(Parent, "4")));
    cr_expect_str_eq(system_disk(), "b");

    plan_for(TWO ITEM(19, TAG(HostResource, "ovf:/disk/a") TAG(Connection, "device=1,mode=w"))
                 ITEM(19, TAG(HostResource, "ovf:/disk/b") TAG(Connection, "device=0,mode=w")));
    cr_expect_str_eq(system_disk(), "b");
    cr_expect_eq(plan.disk_reason, IMPORT_DISK_FIRST);
}

Test(import_plan, the_content_of_the_disks_decides_next_and_the_option_overrides_everything)
{
    plan_for(DISK(a, "boot='true'") DISK(b, "") DISK(c, ""));
    source.disks[0].boot = IMPORT_BOOT_NONE;
    source.disks[1].boot = IMPORT_BOOT_UEFI;
    source.disks[2].boot = IMPORT_BOOT_BIOS;
    cr_expect_str_eq(system_disk(), "c");
    cr_expect_not_null(strstr(fields("disk", "warning"), "cannot boot"));

    vm.uefi = true;
    cr_expect_str_eq(system_disk(), "b");
    source.disks[1].added = source.disks[2].added = true;
    cr_expect_str_eq(system_disk(), "a");

    source.disks[2].file = "export/my disk";
    options.system_disk = "my%20disk";
    replan();
    cr_expect_str_eq(fields("disk", "file"), "export/my disk|a|b|");
    options.system_disk = "d";
    cr_expect_eq(import_plan_make(&source, &options, &plan, &failure), PPN_ERROR_INVALID);
}

Test(import_plan, a_choice_between_unmarked_disks_that_can_boot_comes_with_a_warning)
{
    plan_for(TWO);
    source.disks[0].boot = IMPORT_BOOT_BIOS;
    source.disks[1].boot = IMPORT_BOOT_NONE;
    replan();
    cr_expect_str_eq(fields("disk", "warning"), "||");

    source.disks[1].boot = IMPORT_BOOT_UEFI;
    replan();
    cr_expect_not_null(strstr(fields("disk", "warning"), "Several disks"));

    source.disks[1].added = true;
    replan();
    cr_expect_str_eq(fields("disk", "warning"), "||");
}

Test(import_plan, only_an_external_adapter_gets_a_lan_interface)
{
    static const char *const cases[][2] = {
        {ONE NIC(""), "network|"},
        {ONE NIC(TAG(Connection, "bridged")), "bridged|"},
        {ONE NIC(TAG(Connection, "nat")), "nat|"},
        {ONE NIC(TAG(Connection, "\n  VMnet8\n")), "nat|"},
        {ONE NIC(TAG(Connection, "hostonly")), "internal|"},
        {ONE NIC(TAG(Connection, "VM Network") TAG(AutomaticAllocation, "false")), "disconnected|"},
        {ONE ITEM(10, TAG(Connection, "NAT")) VBOX("", "<NAT/>"), "nat|"},
        {ONE VBOX("", "<DisabledModes><NAT/></DisabledModes><BridgedInterface/>"), "bridged|"},
        {ONE VBOX("", "<DisabledModes><BridgedInterface/></DisabledModes>"), "disconnected|"},
        {ONE VBOX("cable='false'", "<BridgedInterface/>"), "disconnected|"},
        {ONE MACHINE("1.15-linux", VBOX("", "<BridgedInterface/>")), "disconnected|"},
        {ONE MACHINE("1.9-linux", VBOX("cable='true'", "<BridgedInterface/>")), "bridged|"},
        {ONE MACHINE("1.16-windows", VBOX("", "<BridgedInterface/>")), "bridged|"},
        {ONE VBOX("", "<NATNetwork name='bridged'/>"), "nat|"},
        {ONE VBOX("", "<InternalNetwork name='lab'/>") "<Adapter slot='1'/>", "internal|"},
        {ONE FENCE("lab", "isolated") FENCE("b", "bridged") NIC(TAG(Connection, "lab")),
         "internal|"},
        {ONE NIC(TAG(Connection, "my lab")) FENCE("my lab", "natRouted"), "nat|"},
        {ONE FENCE("a", "isolated") FENCE("b", "bridged") NIC(TAG(Connection, "b")), "network|"},
        {ONE ITEM(10, TAG(MACAddress, MAC) TAG(Address, "{type=pci, slot=0x03}")), "network|"},
        {ONE NIC(TAG(Connection, "ovirtmgmt") TAG(Linked, "false")), "disconnected|"},
        {ONE NIC(TAG(Connection, "ovirtmgmt") TAG(IsPlugged, "false")), "disconnected|"},
        {ONE NIC(TAG(Connection, "")), "disconnected|"},
        {ONE NIC(TAG(Connection, "0a1b2c3d-0000-4000-8000-00000000abcd")
                     TAG(ElementName, "Host internal management network")),
         "internal|"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        bool external =
            strcmp(cases[i][1], "network|") == 0 || strcmp(cases[i][1], "bridged|") == 0;
        plan_for(cases[i][0]);
        json_auto_t *offer = import_plan_ovf_fields(&vm);

        cr_expect_str_eq(fields("adapter", "connection"), cases[i][1], "%s", cases[i][0]);
        cr_expect_eq(plan.lan, external, "%s", cases[i][0]);
        cr_expect_str_eq(plan.mac, external ? MAC : "");
        cr_expect_str_eq(cli_text(offer, "mac"), plan.mac);
    }
}

Test(import_plan, every_adapter_is_listed_and_one_without_an_address_needs_consent)
{
    plan_for(ONE NIC(TAG(Connection, "nat")) ITEM(10, TAG(Connection, " VM \t Network "))
                 ITEM(10, TAG(Connection, "DMZ")));
    cr_expect_str_eq(fields("adapter", "network"), "nat|VM Network|DMZ|");
    cr_expect_str_eq(fields("adapter", "fate"), "left_out|left_out|left_out|");
    cr_expect_not_null(strstr(fields("adapter", "text"), "behind NAT; gets no LAN interface|"));
    cr_expect_not_null(strstr(fields("adapter", "text"), "on a network (DMZ);"));
    cr_expect_str_eq(fields("network", "reason"), "needs_confirmation|");
    cr_expect_not_null(strstr(fields("network", "hint"), "--lan"));

    options.lan = IMPORT_ON;
    replan();
    cr_expect_str_eq(fields("adapter", "fate"), "left_out|changed|left_out|");
    cr_expect(plan.lan && plan.mac[0] == '\0');

    options.vlan = 20;
    replan();
    cr_expect_not_null(strstr(fields("network", "text"), "VLAN 20 with a new MAC address"));
}

#define XEN(name, value)                                                                           \
    "<x:VirtualSystemOtherConfigurationData x:Name='" name "'><Info/><Value>" value                \
    "</Value></x:VirtualSystemOtherConfigurationData>"

Test(import_plan, the_firmware_windows_and_the_tpm_are_recognised)
{
    static const struct {
        const char *body;
        bool uefi, windows, tpm;
    } cases[] = {
        {ONE ITEM(1, TAG(ResourceSubType, "vmware.vtpm")), .tpm = true},
        {ONE ITEM(0, "<Device>tpm</Device>") "<BiosType>3</BiosType>", .uefi = true, .tpm = true},
        {ONE "<TrustedPlatformModule type='v2_0'/>", .tpm = true},
        {.body = ONE "<TrustedPlatformModule type='None'/><BiosType>1</BiosType>"},
        {ONE XEN("HVM_boot_params", "order=cd;firmware=uefi"), .uefi = true},
        {ONE XEN("platform", "acpi=1;vtpm=true") XEN("recommendations", "firmware=uefi"),
         .tpm = true},
        {ONE "<OperatingSystemSection ovf:id='121' ovirt:id='27'/>", .windows = true, .tpm = true},
        {.body = ONE "<OperatingSystemSection ovf:id='96'/>"},
        {.body = ONE "<OperatingSystemSection ovf:id='112' vmw:osType='debian12_64Guest'/>"}};

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        plan_for(cases[i].body);
        cr_expect(plan.uefi == cases[i].uefi && plan.windows == cases[i].windows &&
                      plan.tpm == cases[i].tpm,
                  "%s", cases[i].body);

        options.tpm = IMPORT_OFF;
        replan();
        cr_expect_not(plan.tpm);
        cr_expect_eq(strstr(fields("tpm", "warning"), "BitLocker") != NULL, cases[i].tpm);
    }
}

Test(import_plan, a_delta_disk_is_refused)
{
    cr_expect_eq(parse(DISK(a, "") DISK(b, "ovf:parentRef='a'")), PPN_ERROR_UNSUPPORTED);
    cr_expect_not_null(strstr(failure.text, "delta disk"));
    cr_expect_eq(parse(DISK(a, "ovf:parentRef=''")), PPN_OK);
}

Test(import_plan, a_size_beyond_the_limits_names_the_option_and_the_limit)
{
    cr_assert_eq(parse(ONE ITEM(3, TAG(VirtualQuantity, "640")) ITEM(4, TAG(VirtualQuantity, "8"))),
                 PPN_OK);
    cr_expect_null(import_plan_ovf_fields(&vm));
    cr_expect_eq(import_plan_make(&source, &options, &plan, &failure), PPN_ERROR_INVALID);
    cr_expect(strstr(failure.text, "at most 64") != NULL && strstr(failure.text, "--cpus") != NULL);

    options.cpus = 2;
    cr_expect_eq(import_plan_make(&source, &options, &plan, &failure), PPN_ERROR_INVALID);
    cr_expect_not_null(strstr(failure.text, "--memory"));

    options.from_ovf = false;
    replan();
    cr_expect_str_eq(fields("cpus", "text"), "2 instead of 640|");
    cr_expect_str_eq(fields("memory", "text"), "1 GiB instead of 8 MiB|");
}

static struct ppn_random dice;

static unsigned below(unsigned limit)
{
    return (unsigned)ppn_random_below(&dice, limit);
}

static void invent_vm(void)
{
    static const char *const names[PPN_DISKS_MAX] = {"a", "b", "c", "d", "e", "f", "g", "h"};

    vm = (struct ovf_vm){.found = true, .uefi = below(2), .adapter_count = below(5)};
    source = (struct import_source){.vm = &vm, .disk_count = 1 + below(PPN_DISKS_MAX)};
    options = (struct import_options){.from_ovf = below(2), .lan = (enum import_switch)below(3)};
    vm.boot_disk_count = below(2);

    for (size_t i = 0; i < source.disk_count; i++)
        source.disks[i] =
            (struct import_source_disk){.file = names[i], .boot = (enum import_boot)(1 + below(3))};
    for (size_t i = 0; i < vm.adapter_count; i++) {
        vm.adapters[i].connection = (enum unpack_connection)below(UNPACK_DISCONNECTED + 1);
        vm.adapters[i].primary = below(4) == 0;
        (void)snprintf(vm.adapters[i].mac, PPN_MAC_TEXT, "%s", below(2) ? MAC : "");
    }
}

Test(import_plan, any_plan_keeps_each_disk_boots_if_it_can_and_exposes_nothing_unasked)
{
    ppn_random_init(&dice, 92);

    for (int round = 0; round < 2000; round++) {
        invent_vm();
        replan();

        const char *files = fields("disk", "file");
        cr_assert_eq(strlen(files), 2 * source.disk_count);
        for (size_t i = 0; i < source.disk_count; i++) {
            cr_assert_not_null(strstr(files, source.disks[i].file));
            cr_assert(source.disks[i].boot == IMPORT_BOOT_NONE ||
                      source.disks[plan.system_disk].boot != IMPORT_BOOT_NONE);
        }

        cr_assert_eq(strlen(fields("adapter", "none")), vm.adapter_count);
        if (options.lan != IMPORT_UNSET)
            cr_assert_eq(plan.lan, options.lan == IMPORT_ON);
        else if (plan.lan)
            cr_assert(options.from_ovf && plan.adapter->connection <= UNPACK_NETWORK &&
                      strcmp(plan.mac, MAC) == 0);
    }
}
