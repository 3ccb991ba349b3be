// SPDX-License-Identifier: ISC
#include "services/usb/sysfs/sysfs.h"

#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/hash.h"
#include "lib/os/os_file.h"
#include "lib/os/os_lab.h"

#define DEVICES "/sys/bus/usb/devices/"

enum {
    TEXT_MAX = 512, /* fits a device's longest string, 126 characters, in UTF-8 */
    DEPTH_MAX = 10
};
enum { CLASS_HID = 3, CLASS_STORAGE = 8, CLASS_HUB = 9, HID_BOOT = 1, HID_KEYBOARD = 1 };

static const char *root(void)
{
    const char *folder = os_in_lab() ? getenv("PPN_LAB_USB") : NULL;
    return folder != NULL ? folder : "";
}

/* Returns "" if the attribute is missing. */
static const char *text_of(const char *folder, const char *name, char text[static TEXT_MAX])
{
    char path[OS_PATH_MAX];
    if (os_path_join(path, sizeof(path), folder, name) != PPN_OK ||
        os_file_read_text(path, text, TEXT_MAX) != PPN_OK)
        text[0] = '\0';
    return text;
}

static uint64_t number_of(const char *folder, const char *name, int base)
{
    char text[TEXT_MAX];
    return strtoull(text_of(folder, name, text), NULL, base);
}

/* ---- the list ---- */

/* Copies a text without the spaces that devices pad it with. */
static void take(char *to, size_t capacity, const char *text)
{
    text += strspn(text, " ");
    size_t size = strlen(text);
    while (size > 0 && text[size - 1] == ' ')
        size--;
    ppn_usb_text(to, capacity, text, size);
}

static void describe(const char *folder, struct ppn_usb_device *device)
{
    char maker[TEXT_MAX], product[TEXT_MAX], text[2 * TEXT_MAX];
    (void)snprintf(device->id, sizeof(device->id), "%04x:%04x",
                   (uint16_t)number_of(folder, "idVendor", 16),
                   (uint16_t)number_of(folder, "idProduct", 16));
    take(device->serial, sizeof(device->serial), text_of(folder, "serial", text));
    take(maker, sizeof(maker), text_of(folder, "manufacturer", text));
    take(product, sizeof(product), text_of(folder, "product", text));
    /* The product name is more informative than the manufacturer, so it must not be truncated. */
    bool both = strncmp(product, maker, strlen(maker)) != 0 &&
                strlen(maker) + strlen(product) < PPN_USB_TEXT_MAX;
    (void)snprintf(text, sizeof(text), "%s %s", both ? maker : "", product);
    take(device->name, sizeof(device->name), both || product[0] != '\0' ? text : device->id);
}

/* The kernel provides the numbers at once, but reading the texts may wait for the device. */
static void read_list(struct usb_list *list, bool with_texts)
{
    char pattern[OS_PATH_MAX];
    glob_t found = {0};
    list->count = 0;
    (void)snprintf(pattern, sizeof(pattern), "%s" DEVICES "[0-9]*", root());
    (void)glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && list->count < USB_PLUGGED_MAX; i++) {
        const char *folder = found.gl_pathv[i], *port = strrchr(folder, '/') + 1;
        uint64_t address = number_of(folder, "devnum", 10);
        if (address == 0) /* an interface, or a device that has just gone */
            continue;
        struct ppn_usb_device *device = &list->devices[list->count];
        list->numbers[list->count++] =
            (uint32_t)(number_of(folder, "busnum", 10) * USB_BUS_FACTOR + address);
        *device = (struct ppn_usb_device){0};
        take(device->port, sizeof(device->port), port);
        if (with_texts)
            describe(folder, device);
    }
    globfree(&found);
}

void usb_sysfs_list(struct usb_list *list)
{
    read_list(list, true);
}

uint64_t usb_sysfs_stamp(void)
{
    struct usb_list list;
    read_list(&list, false);
    return ppn_hash64((struct ppn_hash_key){0},
                      ppn_slice(list.numbers, list.count * sizeof(list.numbers[0])));
}

int usb_sysfs_open(uint32_t number)
{
    char path[OS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/dev/bus/usb/%03" PRIu32 "/%03" PRIu32, root(),
                   number / USB_BUS_FACTOR, number % USB_BUS_FACTOR);
    return open(path, O_RDWR | O_CLOEXEC);
}

/* ---- what the machine does with a device: the drivers put their folders below its own ---- */

struct walk {
    struct usb_use *use;
    usb_destination_fn *is_destination;
    void *context;
    const char *folder;
    uint32_t depth;
};

/* O_EXCL fails while the disk or a partition is mounted in any namespace, is swap, or is part of
 * another device. A disk that cannot be queried counts as busy. */
static void check_disk(const struct walk *walk, const char *name)
{
    char path[OS_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/dev/%s", root(), name);
    int fd = open(path, O_RDONLY | O_EXCL | O_NONBLOCK | O_CLOEXEC);
    walk->use->has_disk = true;
    walk->use->disk_busy |= fd < 0;
    os_close(&fd);
    walk->use->backups |= walk->is_destination(walk->context, path + strlen(root()));
}

/* As in udev, a keyboard has all keys from Esc to S. They are bits 1 to 31 of the last word. */
static bool has_letters(const char *folder)
{
    static const uint64_t keys = 0xfffffffe;
    char text[TEXT_MAX];
    const char *space = strrchr(text_of(folder, "capabilities/key", text), ' ');
    return (strtoull(space != NULL ? space : text, NULL, 16) & keys) == keys;
}

/* The interface's class counts too, because its driver may not be bound yet. */
static void check_interface(struct usb_use *use, const char *folder)
{
    char path[OS_PATH_MAX], driver[OS_PATH_MAX] = "";
    uint64_t class = number_of(folder, "bInterfaceClass", 16);
    use->storage |= class == CLASS_STORAGE;
    use->keyboard |= class == CLASS_HID &&
                     number_of(folder, "bInterfaceSubClass", 16) == HID_BOOT &&
                     number_of(folder, "bInterfaceProtocol", 16) == HID_KEYBOARD;
    use->program |= os_path_join(path, sizeof(path), folder, "driver") == PPN_OK &&
                    readlink(path, driver, sizeof(driver) - 1) > 0 &&
                    strcmp(basename(driver), "usbfs") == 0;
}

static bool visit(void *context, const char *name)
{
    const struct walk *walk = context;
    const char *class = basename(walk->folder);
    char path[OS_PATH_MAX];
    struct stat about;
    if (os_path_join(path, sizeof(path), walk->folder, name) != PPN_OK ||
        lstat(path, &about) != 0 || !S_ISDIR(about.st_mode))
        return true;
    if (walk->depth == 0)
        check_interface(walk->use, path);
    else if (strcmp(class, "block") == 0)
        check_disk(walk, name);
    else if (strcmp(class, "net") == 0)
        walk->use->network |= (number_of(path, "flags", 16) & IFF_UP) != 0;
    else
        walk->use->keyboard |= has_letters(path);
    struct walk below = {walk->use, walk->is_destination, walk->context, path, walk->depth + 1};
    if (below.depth < DEPTH_MAX)
        (void)!os_directory_each(path, visit, &below, NULL);
    return true;
}

struct usb_use usb_sysfs_use(const char *port, usb_destination_fn *is_destination, void *context)
{
    char folder[OS_PATH_MAX], age[TEXT_MAX];
    /* The folder is a symbolic link, and the final slash makes the path follow it. */
    (void)snprintf(folder, sizeof(folder), "%s" DEVICES "%s/", root(), port);
    bool timed = text_of(folder, "power/connected_duration", age)[0] != '\0';
    struct usb_use use = {.hub = number_of(folder, "bDeviceClass", 16) == CLASS_HUB,
                          .plugged_ms = timed ? strtoull(age, NULL, 10) : UINT64_MAX};
    if (!use.hub)
        (void)!os_directory_each(folder, visit,
                                 &(struct walk){&use, is_destination, context, folder, 0}, NULL);
    return use;
}
