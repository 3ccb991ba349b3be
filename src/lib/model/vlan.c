// SPDX-License-Identifier: ISC
#include "lib/model/vlan.h"

#include <stdio.h>
#include <string.h>

enum { ID_DIGITS_MAX = 4 };

_Static_assert((ID_DIGITS_MAX + 1) * PPN_VLANS_MAX <= PPN_VLANS_TEXT, "every set fits a label");

bool ppn_vlans_has(const struct ppn_vlans *vlans, uint64_t id)
{
    for (uint32_t i = 0; i < vlans->count; i++)
        if (vlans->ids[i] == id)
            return true;
    return false;
}

bool ppn_vlans_add(struct ppn_vlans *vlans, uint64_t id)
{
    if (ppn_vlans_has(vlans, id))
        return true;
    if (id == 0 || id > PPN_VLAN_ID_MAX || vlans->count == PPN_VLANS_MAX)
        return false;

    uint32_t at = vlans->count++;
    for (; at > 0 && vlans->ids[at - 1] > id; at--)
        vlans->ids[at] = vlans->ids[at - 1];
    vlans->ids[at] = (uint16_t)id;
    return true;
}

struct ppn_vlans ppn_vlans_parse(const char *text)
{
    struct ppn_vlans vlans = {0};

    for (const char *at = text;; at++) {
        size_t digits = strspn(at, "0123456789");
        uint64_t id = 0;
        for (size_t i = 0; i < digits && i < ID_DIGITS_MAX; i++)
            id = 10 * id + (uint64_t)(at[i] - '0');
        if (digits > ID_DIGITS_MAX || !ppn_vlans_add(&vlans, id))
            return (struct ppn_vlans){0};

        at += digits;
        if (*at != '+')
            return *at == '\0' ? vlans : (struct ppn_vlans){0};
    }
}

void ppn_vlans_text(const struct ppn_vlans *vlans, char text[static PPN_VLANS_TEXT])
{
    size_t used = 0;

    text[0] = '\0';
    for (uint32_t i = 0; i < vlans->count; i++)
        used += (size_t)snprintf(text + used, PPN_VLANS_TEXT - used, "%s%u", i > 0 ? "+" : "",
                                 vlans->ids[i]);
}

struct ppn_vlans ppn_profile_vlans(const struct ppn_profile *profile)
{
    for (uint32_t i = 0; i < profile->label_count; i++)
        if (strcmp(profile->labels[i].key, PPN_VLANS_LABEL) == 0)
            return ppn_vlans_parse(profile->labels[i].value);
    return (struct ppn_vlans){0};
}

bool ppn_profile_carries_vlan(const struct ppn_profile *profile, uint16_t id)
{
    struct ppn_vlans vlans = ppn_profile_vlans(profile);

    return profile->link == PPN_LINK_CABLE && ppn_vlans_has(&vlans, id);
}
