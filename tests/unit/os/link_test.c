// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/name.h"
#include "lib/os/os_net.h"

/* The test replaces /sys with a bond of two Ethernet cards. */

#pragma GCC diagnostic ignored "-Wmissing-prototypes"

bool __wrap_os_file_exists(const char *path)
{
    return strstr(path, "/bond0/bonding/slaves") || strstr(path, "/enp1s0f0/device") ||
           strstr(path, "/enp1s0f0/type");
}

enum ppn_error __wrap_os_file_read_text(const char *path, char *text, size_t capacity)
{
    const char *content = strstr(path, "/slaves") ? "enp1s0f0 enp1s0f1" : "1";
    return ppn_text_copy(text, capacity, content) ? PPN_OK : PPN_ERROR_TOO_BIG;
}

Test(link, a_bond_of_cards_with_long_names_is_a_cable)
{
    cr_assert_eq(os_net_link("bond0"), PPN_LINK_CABLE);
}
