// SPDX-License-Identifier: ISC
#include "lib/model/mac.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/slice.h"

enum { MULTICAST = 1, LOCALLY_ADMINISTERED = 2, DERIVED_BYTES = PPN_MAC_SIZE - 1 };

/* In `form`, an x stands for a hexadecimal digit. */
static bool parse_as(const char *form, const char *text, uint8_t mac[static PPN_MAC_SIZE])
{
    char digits[2 * PPN_MAC_SIZE + 1] = "";
    size_t count = 0;
    if (strlen(text) != strlen(form))
        return false;

    for (size_t i = 0; form[i] != '\0'; i++) {
        if (form[i] == 'x')
            digits[count++] =
                (char)(text[i] >= 'A' && text[i] <= 'F' ? text[i] - 'A' + 'a' : text[i]);
        else if (form[i] != text[i])
            return false;
    }
    return ppn_unhex(digits, mac, PPN_MAC_SIZE) == PPN_OK;
}

bool ppn_mac_parse(const char *text, uint8_t mac[static PPN_MAC_SIZE])
{
    static const char *const forms[] = {"xx:xx:xx:xx:xx:xx", "xx-xx-xx-xx-xx-xx", "xxxx.xxxx.xxxx",
                                        "xxxxxxxxxxxx"};

    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++)
        if (parse_as(forms[i], text, mac) && (mac[0] & MULTICAST) == 0)
            return !ppn_all_zero(mac, PPN_MAC_SIZE);

    memset(mac, 0, PPN_MAC_SIZE);
    return false;
}

bool ppn_mac_valid(const char *text)
{
    uint8_t mac[PPN_MAC_SIZE];
    return ppn_mac_parse(text, mac);
}

void ppn_mac_text(const uint8_t mac[static PPN_MAC_SIZE], char text[static PPN_MAC_TEXT])
{
    memset(text, 0, PPN_MAC_TEXT);
    if (!ppn_all_zero(mac, PPN_MAC_SIZE))
        (void)snprintf(text, PPN_MAC_TEXT, "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2],
                       mac[3], mac[4], mac[5]);
}

void ppn_vm_lan_mac(const struct ppn_request_id *id, const struct ppn_demand *demand,
                    uint8_t mac[static PPN_MAC_SIZE])
{
    memset(mac, 0, PPN_MAC_SIZE);
    if (!demand->lan || ppn_mac_parse(demand->mac, mac))
        return;

    struct ppn_request_id hardware = ppn_vm_hardware_id(id, demand);
    mac[0] = LOCALLY_ADMINISTERED;
    memcpy(mac + 1, hardware.bytes + sizeof(hardware.bytes) - DERIVED_BYTES, DERIVED_BYTES);
}
