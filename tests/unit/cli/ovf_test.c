// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/base/random.h"
#include "lib/model/mac.h"
#include "lib/unpack/ovf_hardware.h"

#define TAG(name, text)  "<r:" #name ">" text "</r:" #name ">"
#define ITEM(type, rest) "<Item>" rest TAG(ResourceType, #type) "</Item>"
#define CPUS(attributes, count)                                                                    \
    "<Item " attributes ">" TAG(ResourceType, "3") TAG(VirtualQuantity, #count) "</Item>"
#define DISK(id) "<File id='" #id "' href='" #id "'/><Disk diskId='" #id "' fileRef='" #id "'/>"
#define ATTACHED(id, parent, port)                                                                 \
    ITEM(17, TAG(InstanceID, #id) TAG(HostResource, "ovf:/disk/" #id) TAG(Parent, #parent)         \
                 TAG(AddressOnParent, #port))

static char found[1024];

static void collect(enum unpack_type type, uint64_t offset, struct ppn_slice payload)
{
    size_t size = strlen(found);
    (void)type;
    if (payload.size > 0)
        (void)snprintf(found + size, sizeof(found) - size, "[%.*s]", (int)payload.size,
                       (const char *)payload.data);
    else
        (void)snprintf(found + size, sizeof(found) - size, "[%" PRIu64 "]", offset);
}

static void expect(const char *body, const char *records)
{
    char xml[4096];
    struct ppn_failure failure;
    int size = snprintf(xml, sizeof(xml), "<Envelope>%s</Envelope>", body);

    found[0] = '\0';
    cr_assert_eq(unpack_ovf(ppn_slice(xml, (size_t)size), collect, &failure), PPN_OK, "%s",
                 failure.text);
    cr_expect_str_eq(found, records, "%s gives %s", body, found);
}

Test(ovf, every_spelling_of_a_size_gives_the_same_bytes)
{
    static const struct {
        const char *units;
        unsigned shift;
    } forms[] = {{"byte", 0}, {"byte * 2^20", 20},        {"byte*2^30", 30}, {"MegaBytes", 20},
                 {"GB", 30},  {"byte * 1024 * 2^10", 20}, {"kilobytes", 10}};
    static const char *const wrong[] = {"bit", "byte * 2^", "byte * 2^64", "byte * 2^-1", "byte *"};
    struct ppn_random dice;
    ppn_random_init(&dice, 1);

    for (size_t round = 0; round < 500; round++) {
        char text[32];
        size_t form = round % (sizeof(forms) / sizeof(forms[0]));
        uint64_t bytes = (1 + ppn_random_below(&dice, 4096)) << 30;
        (void)snprintf(text, sizeof(text), "%" PRIu64, bytes >> forms[form].shift);
        cr_assert_eq(ovf_bytes(text, forms[form].units), bytes);
        cr_assert_eq(ovf_bytes(text, wrong[round % (sizeof(wrong) / sizeof(wrong[0]))]), 0);
    }
    cr_expect_eq(ovf_bytes("99999999999", "GB"), 0);
}

Test(ovf, the_default_configuration_counts)
{
    expect("<Configuration id='s'/><Configuration id='m' default='true'/>" CPUS("", 1)
               CPUS("configuration='x m'", 2) CPUS("configuration='s mm'", 3)
                   CPUS("bound='max'", 8),
           "[2]");
}

Test(ovf, an_adapter_that_is_described_twice_is_reported_once)
{
#define ADAPTER(id) ITEM(10, TAG(InstanceID, #id) TAG(Connection, "net " #id))
    expect(ADAPTER(1) ADAPTER(2) ADAPTER(1), "[net 1][net 2]");
    expect(
        ADAPTER(1) "<Adapter enabled='true' MACAddress='0800270000AB'>"
                   "<BridgedInterface name='eth0'/></Adapter><Adapter MACAddress='080027000003'/>",
        "[eth0][08:00:27:00:00:ab]");
    expect("<EthernetPortItem>" TAG(Address, "\n 00:50:56:00:00:02\n") TAG(Connection, "a")
               TAG(ResourceType, "10") "</EthernetPortItem>",
           "[a][00:50:56:00:00:02]");
}

Test(ovf, disks_come_in_the_order_of_the_vm)
{
#define DISKS DISK(a) DISK(b) DISK(c) DISK(d) ATTACHED(b, 3, 10) ATTACHED(c, 4, 0) ATTACHED(d, 3, 2)
    expect(DISKS, "[d][b][c][a]");
    expect(DISKS "<BootOrderSection type='disk' instanceId='c'/>", "[c][0][d][b][a]");
    expect("<Disk capacity='2' capacityAllocationUnits='byte * 2^10'/>", "[2048]");
}

Test(ovf, unclear_hardware_leaves_the_disks_usable)
{
    expect(DISK(a) CPUS("", 2) ITEM(4, TAG(VirtualQuantity, "1,5") TAG(AllocationUnits, "GB")),
           "[a][line 1 gives the memory as \"1,5 GB\"]");
    expect(DISK(a) "<Disk capacity='${size}'/>",
           "[a][line 1 gives the size of an empty disk as \"${size}\"]");
    expect("<VirtualSystem/>\n<VirtualSystem/>", "[line 2 begins a second VM]");
}

Test(ovf, mac_addresses_are_read_as_other_programs_write_them)
{
    static const char *const same[] = {"00:50:56:12:ab:cd", "00-50-56-12-AB-CD", "0050.5612.abcd",
                                       "00505612ABCD"};
    static const char *const wrong[] = {
        "", "00:50:56:12:ab", "00:50-56:12:ab:cd", "00505612ABCG", "000000000000", "ffffffffffff"};
    uint8_t mac[PPN_MAC_SIZE];
    char text[PPN_MAC_TEXT];

    for (size_t i = 0; i < sizeof(same) / sizeof(same[0]); i++) {
        cr_assert(ppn_mac_parse(same[i], mac));
        ppn_mac_text(mac, text);
        cr_expect_str_eq(text, same[0]);
    }
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        cr_expect_not(ppn_mac_valid(wrong[i]), "%s", wrong[i]);
}
