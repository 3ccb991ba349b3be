// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "cli/setup/swap_tables.h"
#include "lib/input/text.h"

#define ROOT      "# UUID=1 none swap sw 0 0\nUUID=0 / ext4 defaults 0 1\n"
#define ENCRYPTED "/dev/mapper/ppnswap_1 none swap sw,nofail 0 0\n"

static bool is_sda2(const void *context, struct ppn_slice source)
{
    (void)context;
    return ppn_slice_equal(source, input_string("/dev/sda2"));
}

static const struct setup_swap_area encrypted = {"UUID=1", "ppnswap_1", is_sda2, NULL};
static const struct setup_swap_area off = {"UUID=1", "", is_sda2, NULL};

static void expect(const struct setup_swap_area *area, const char *old, const char *wanted)
{
    const char *inputs[] = {old, wanted};
    for (size_t i = 0; i < 2; i++) {
        char text[512] = "";
        struct ppn_writer out = ppn_writer(text, sizeof(text) - 1);
        (void)setup_swap_fstab(input_string(inputs[i]), area, &out);
        cr_assert_str_eq(text, wanted);
    }
}

Test(swap_tables, the_line_of_the_installer_stays_but_is_not_used)
{
    expect(&encrypted, ROOT "UUID=1\tnone  swap  sw  0 0\n",
           ROOT "UUID=1\tnone  swap  sw,noauto  0 0\n" ENCRYPTED);
    expect(&off, ROOT "/dev/sda2 none swap noauto,auto",
           ROOT "/dev/sda2 none swap noauto,auto,noauto");
    expect(&encrypted, "/dev/sda2 none swap", "/dev/sda2 none swap noauto\n" ENCRYPTED);
}

Test(swap_tables, other_lines_stay_and_an_area_without_one_gets_one)
{
    expect(&off, ROOT "/dev/sda2 /mnt ext4 rw\n/dev/sdb2 none swap sw",
           ROOT "/dev/sda2 /mnt ext4 rw\n/dev/sdb2 none swap sw\nUUID=1 none swap noauto 0 0\n");
}

Test(swap_tables, crypttab_spares_the_header_and_keeps_other_devices)
{
    char text[512] = "";
    struct ppn_writer out = ppn_writer(text, sizeof(text) - 1);
    setup_swap_crypttab(input_string("ppnswap_1 half\nhome UUID=7 none luks"), &encrypted, &out);
    cr_assert_str_eq(text, "home UUID=7 none luks\nppnswap_1 UUID=1 /dev/urandom plain,swap,"
                           "offset=2048,cipher=aes-xts-plain64,size=512,noauto,nofail\n");
}
