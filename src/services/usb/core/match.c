// SPDX-License-Identifier: ISC
#include "services/usb/core/match.h"

#include <string.h>

bool usb_settles(const struct usb_use *use)
{
    return use->storage &&
           use->plugged_ms < (use->has_disk ? USB_DISK_SETTLE_MS : USB_DISK_APPEAR_MS);
}

const char *usb_refusal(const struct usb_use *use)
{
    if (use->hub)
        return "it is a hub; choose a device that is plugged into it";
    if (use->keyboard)
        return "it is a keyboard of the machine";
    if (use->network)
        return "it is a network adapter that the machine uses";
    if (use->backups)
        return "it is a backup destination";
    if (use->disk_busy)
        return "it is a disk that the machine uses";
    if (use->program)
        return "a program on the machine uses it";
    return usb_settles(use) ? "it was just plugged in; try again in a few seconds" : NULL;
}

static bool equal(const struct ppn_usb_device *a, const struct ppn_usb_device *b)
{
    return strcmp(a->id, b->id) == 0 && strcmp(a->serial, b->serial) == 0;
}

static bool is_at_port(const struct ppn_usb_device *wanted, const struct ppn_usb_device *plugged)
{
    return equal(wanted, plugged) && strcmp(wanted->port, plugged->port) == 0;
}

/* A claim that names the port has priority over one that accepts any port. */
static bool fits(const struct usb_claims *claims, const struct usb_claim *claim,
                 const struct ppn_usb_device *plugged)
{
    if (claim->device.port[0] != '\0')
        return is_at_port(&claim->device, plugged);
    for (uint32_t i = 0; i < claims->count; i++)
        if (is_at_port(&claims->list[i].device, plugged))
            return false;
    return equal(&claim->device, plugged);
}

static enum ppn_error only_one(uint32_t found)
{
    return found == 1 ? PPN_OK : found == 0 ? PPN_ERROR_NOT_FOUND : PPN_ERROR_CONFLICT;
}

enum ppn_error usb_find(const struct usb_list *list, const struct usb_claims *claims,
                        const struct usb_claim *claim, uint32_t *index)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        if (!fits(claims, claim, &list->devices[i]))
            continue;
        *index = i;
        if (list->numbers[i] == claim->held)
            return PPN_OK;
        found++;
    }
    return only_one(found);
}

const struct usb_claim *usb_owner(const struct usb_list *list, const struct usb_claims *claims,
                                  uint32_t index)
{
    for (uint32_t i = 0, found = 0; i < claims->count; i++)
        if (usb_find(list, claims, &claims->list[i], &found) == PPN_OK && found == index)
            return &claims->list[i];
    return NULL;
}

struct ppn_usb_device usb_remember(const struct usb_list *list, uint32_t index)
{
    struct ppn_usb_device device = list->devices[index];
    for (uint32_t i = 0; i < list->count; i++)
        if (i != index && equal(&list->devices[i], &device))
            return device;
    memset(device.port, 0, sizeof(device.port));
    return device;
}

static int lower(char letter)
{
    return letter >= 'A' && letter <= 'Z' ? letter + ('a' - 'A') : letter;
}

/* Unlike strcasestr, this does not depend on a locale. */
static bool contains(const char *text, const char *part)
{
    for (; *text != '\0'; text++) {
        size_t size = 0;
        while (part[size] != '\0' && lower(text[size]) == lower(part[size]))
            size++;
        if (part[size] == '\0')
            return true;
    }
    return false;
}

static bool is_meant(const struct ppn_usb_device *device, const char *typed, bool by_name)
{
    if (by_name)
        return contains(device->name, typed);
    return (strlen(typed) == strlen(device->id) && contains(device->id, typed)) ||
           strcmp(device->port, typed) == 0 || strcmp(device->serial, typed) == 0;
}

enum ppn_error usb_choose(const struct ppn_usb_device *devices, uint32_t count, const char *typed,
                          uint32_t *index)
{
    uint32_t found = 0;
    for (int by_name = 0; by_name <= 1 && found == 0 && typed[0] != '\0'; by_name++) {
        for (uint32_t i = 0; i < count; i++) {
            if (!is_meant(&devices[i], typed, by_name))
                continue;
            *index = i;
            found++;
        }
    }
    return only_one(found);
}
