// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "services/usb/sysfs/sysfs.h"

/* A made-up /sys and /dev. tests/system/usb/devices has a disk that is really mounted. */

#define DISK "1-1/1-1:1.0/host2/target2:0:0/2:0:0:0/block/sdb/size"

static char root[] = "/tmp/ppn-usb-XXXXXX";

static void begin(void)
{
    cr_assert(mkdtemp(root) != NULL && chdir(root) == 0);
    cr_assert(setenv("PPN_LAB", "1", 1) == 0 && setenv("PPN_LAB_USB", root, 1) == 0);
}

static void end(void)
{
    cr_assert_eq(os_directory_remove("/tmp", basename(root), NULL), PPN_OK);
}

TestSuite(usb_sysfs, .init = begin, .fini = end);

static void make_parents(char *path)
{
    for (char *slash = strchr(path, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
}

static void write_file(const char *folder, const char *name, const char *text)
{
    char path[OS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    make_parents(path);
    FILE *file = fopen(path, "w");
    cr_assert(file != NULL && fprintf(file, "%s\n", text) > 0 && fclose(file) == 0);
}

static void put(const char *name, const char *text)
{
    write_file("sys/devices", name, text);
}

/* As in the kernel, the list has links to the folders. */
static void list_as(const char *name)
{
    char link[OS_PATH_MAX], target[OS_PATH_MAX];
    (void)snprintf(link, sizeof(link), "sys/bus/usb/devices/%s", basename(name));
    (void)snprintf(target, sizeof(target), "../../../devices/%s", name);
    make_parents(link);
    cr_assert_eq(symlink(target, link), 0);
}

static void plug(const char *class)
{
    put("1-1/busnum", "1");
    put("1-1/devnum", "7");
    put("1-1/idVendor", "0529");
    put("1-1/idProduct", "000a");
    put("1-1/power/connected_duration", "60000");
    put("1-1/1-1:1.0/bInterfaceClass", class);
    list_as("1-1");
    list_as("1-1/1-1:1.0");
}

static bool is_destination(void *context, const char *disk)
{
    return context != NULL && strcmp(disk, context) == 0;
}

static bool refused(const char *word, const char *destination)
{
    struct usb_use use = usb_sysfs_use("1-1", is_destination, (void *)destination);
    const char *refusal = usb_refusal(&use);
    return word == NULL ? refusal == NULL : refusal != NULL && strstr(refusal, word) != NULL;
}

Test(usb_sysfs, the_list_has_devices_with_harmless_names)
{
    static struct usb_list list;
    uint64_t empty = usb_sysfs_stamp();
    put("usb1/devnum", "1");
    list_as("usb1");
    cr_expect_eq(usb_sysfs_stamp(), empty);
    plug("ff");
    usb_sysfs_list(&list);
    cr_assert(list.count == 1 && list.numbers[0] == 1007);
    cr_expect_str_eq(list.devices[0].port, "1-1");
    cr_expect_str_eq(list.devices[0].name, "0529:000a");
    put("1-1/manufacturer", "SafeNet  ");
    put("1-1/product", " HL|\033[2J\xc3\xa4\n");
    put("1-1/serial", "0123456789012345678901234567890123456789012345678901234567890123");
    usb_sysfs_list(&list);
    cr_expect_str_eq(list.devices[0].name, "SafeNet HL??[2J???");
    cr_expect_eq(strlen(list.devices[0].serial), PPN_USB_TEXT_MAX);
    uint64_t before = usb_sysfs_stamp();
    put("1-1/devnum", "8");
    cr_expect(before != empty && usb_sysfs_stamp() != before);
}

Test(usb_sysfs, a_dongle_may_be_a_hid_device_but_no_keyboard)
{
    static const char keys[] = "1-1/1-1:1.0/0003:0529:000A.0001/input/input9/capabilities/key";
    plug("03");
    cr_expect(refused(NULL, NULL));
    put(keys, "1f0000 0 0 0 0");
    cr_expect(refused(NULL, NULL), "a mouse");
    put(keys, "1000000000007 ff9f207ac14057ff febeffdfffefffff fffffffffffffffe");
    cr_expect(refused("keyboard", NULL));
    put(keys, "0");
    put("1-1/1-1:1.0/bInterfaceSubClass", "01");
    put("1-1/1-1:1.0/bInterfaceProtocol", "01");
    cr_expect(refused("keyboard", NULL), "its driver is not there yet");
}

Test(usb_sysfs, a_hub_and_a_nic_that_is_up_are_refused)
{
    plug("02");
    put("1-1/1-1:1.0/net/enx0/flags", "0x1002");
    cr_expect(refused(NULL, NULL));
    put("1-1/1-1:1.0/net/enx0/flags", "0x1003");
    cr_expect(refused("network adapter", NULL));
    put("1-1/bDeviceClass", "09");
    cr_expect(refused("hub", NULL));
}

Test(usb_sysfs, a_device_that_a_program_has_claimed_stays)
{
    plug("07");
    cr_assert_eq(symlink("../../../bus/usb/drivers/usbfs", "sys/devices/1-1/1-1:1.0/driver"), 0);
    cr_expect(refused("program", NULL));
}

Test(usb_sysfs, a_disk_is_given_only_once_it_is_known_to_be_free)
{
    plug("08");
    put("1-1/power/connected_duration", "9000");
    cr_expect(refused("just plugged in", NULL), "it still spins up");
    put(DISK, "2048");
    cr_expect(refused("disk that the machine uses", NULL), "it cannot be opened");
    write_file("dev", "sdb", "");
    cr_expect(refused(NULL, "/dev/sdc"));
    cr_expect(refused("backup destination", "/dev/sdb"));
    put("1-1/power/connected_duration", "1500");
    cr_expect(refused("just plugged in", NULL));
}
