// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/random.h"
#include "services/usb/core/match.h"

static struct usb_list list;
static struct usb_claims claims;

static void plug(const char *id, const char *port, const char *serial, const char *name)
{
    static uint32_t number = 1001;
    struct ppn_packed_usb packed;
    (void)snprintf(packed.text, sizeof(packed.text), "%s||%s|%s|%s|", id, port, serial, name);
    list.numbers[list.count] = ++number;
    list.devices[list.count++] = ppn_usb_unpack(&packed);
}

static void unplug(uint32_t index)
{
    list.devices[index] = list.devices[--list.count];
    list.numbers[index] = list.numbers[list.count];
}

static struct usb_claim *attach(uint32_t index)
{
    claims.list[claims.count] = (struct usb_claim){.device = usb_remember(&list, index)};
    return &claims.list[claims.count++];
}

static const char *port_or_error(enum ppn_error error, const uint32_t *index)
{
    if (error == PPN_OK)
        return list.devices[*index].port;
    return error == PPN_ERROR_CONFLICT ? "several" : "none";
}

static const char *found(const struct usb_claim *claim)
{
    uint32_t index = 0;
    return port_or_error(usb_find(&list, &claims, claim, &index), &index);
}

static const char *chosen(const char *typed)
{
    uint32_t index = 0;
    return port_or_error(usb_choose(list.devices, list.count, typed, &index), &index);
}

Test(usb_match, a_person_names_a_device_in_four_ways)
{
    plug("0922:002a", "1-1", "A7", "DYMO LabelWriter 550");
    plug("0529:0001", "1-2", "", "Sentinel HL");
    plug("0529:0001", "1-2.4", "", "Sentinel HL");
    plug("1234:5678", "2-1", "", "Adapter 1-1 A7");
    cr_expect_str_eq(chosen("0922:002A"), "1-1");
    cr_expect_str_eq(chosen("labelwriter"), "1-1");
    cr_expect_str_eq(chosen("A7"), "1-1", "a serial goes before a part of a name");
    cr_expect_str_eq(chosen("1-1"), "1-1");
    cr_expect_str_eq(chosen("1-2"), "1-2");
    cr_expect_str_eq(chosen("0529:0001"), "several");
    cr_expect_str_eq(chosen("sentinel"), "several");
    cr_expect_str_eq(chosen("0922"), "none");
    cr_expect_str_eq(chosen("550 and more"), "none");
    cr_expect_str_eq(chosen(""), "none");
}

Test(usb_match, a_device_is_found_in_any_port_by_its_serial)
{
    plug("0922:002a", "1-1", "A7", "Printer");
    plug("0922:002a", "1-2", "B8", "Printer");
    const struct usb_claim *claim = attach(0);
    unplug(0);
    cr_expect_str_eq(found(claim), "none");
    plug("0922:002a", "3-4", "A7", "Printer");
    cr_expect_str_eq(found(claim), "3-4");
    cr_expect(usb_owner(&list, &claims, 0) == NULL && usb_owner(&list, &claims, 1) == claim);
}

Test(usb_match, one_of_two_equal_devices_is_tied_to_its_port)
{
    plug("0529:0001", "1-1", "", "Dongle");
    plug("0529:0001", "1-2", "", "Dongle");
    const struct usb_claim *claim = attach(0);
    cr_expect_str_eq(found(claim), "1-1");
    unplug(0);
    cr_expect_str_eq(found(claim), "none");
}

Test(usb_match, an_equal_device_that_comes_later_takes_nothing_away)
{
    plug("0529:0001", "1-2", "", "Dongle");
    struct usb_claim *first = attach(0);
    plug("0529:0001", "1-1", "", "Dongle");
    cr_expect_str_eq(found(first), "several", "a guest that starts now cannot know");
    first->held = list.numbers[0];
    cr_expect_str_eq(found(first), "1-2");
    const struct usb_claim *second = attach(1);
    first->held = 0;
    cr_expect_str_eq(found(first), "1-2");
    unplug(0);
    cr_expect_str_eq(found(first), "none");
    cr_expect_str_eq(found(second), "1-1");
}

static bool port_is_free(const char *port)
{
    return strcmp(chosen(port), "none") == 0;
}

Test(usb_match, no_device_ever_has_two_vms)
{
    static const char *const ports[] = {"1-1", "1-2", "1-3", "2-1"};
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct ppn_random dice;
        ppn_random_init(&dice, seed);
        list.count = claims.count = 0;
        for (int step = 0; step < 40; step++) {
            uint32_t at = (uint32_t)ppn_random_below(&dice, 4), index = 0;
            uint64_t what = ppn_random_below(&dice, 3);
            if (what == 0 && port_is_free(ports[at]))
                plug("0529:0001", ports[at], ppn_random_below(&dice, 4) ? "" : "S", "Dongle");
            else if (what == 1 && at < list.count)
                unplug(at);
            else if (at < list.count && usb_owner(&list, &claims, at) == NULL)
                (void)attach(at);
            for (struct usb_claim *claim = claims.list; claim < claims.list + claims.count;
                 claim++) {
                bool has = usb_find(&list, &claims, claim, &index) == PPN_OK;
                cr_assert(!has || usb_owner(&list, &claims, index) == claim);
                claim->held = has ? list.numbers[index] : 0;
            }
        }
    }
}

Test(usb_match, any_texts_come_back_from_the_field_as_they_went_in)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct ppn_random dice;
        struct ppn_usb_device device = {.id = "0529:0001", .node = "attic"};
        char bytes[100];
        ppn_random_init(&dice, seed);
        for (size_t i = 0; i < sizeof(bytes); i++)
            bytes[i] = (char)ppn_random_below(&dice, 256);
        ppn_usb_text(device.serial, sizeof(device.serial), bytes, ppn_random_below(&dice, 100));
        ppn_usb_text(device.name, sizeof(device.name), bytes + 1, ppn_random_below(&dice, 99));
        struct ppn_packed_usb packed[PPN_USB_DEVICES_MAX] = {[1] = ppn_usb_pack(&device)};
        struct ppn_usb_device back;
        cr_assert(ppn_usb_count(packed, "attic", &back) == 1);
        cr_assert_arr_eq(&back, &device, sizeof(device));
        cr_assert(ppn_usb_count(packed, "cellar", NULL) == 0);
    }
}
