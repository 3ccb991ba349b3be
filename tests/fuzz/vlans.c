// SPDX-License-Identifier: ISC
/* The label that declares a machine's VLANs comes from users and from other members. */

#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "lib/model/vlan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char text[2 * PPN_VLANS_TEXT] = "", written[PPN_VLANS_TEXT];
    if (size > 0)
        memcpy(text, data, size < sizeof(text) ? size : sizeof(text) - 1);

    struct ppn_vlans vlans = ppn_vlans_parse(text);
    for (uint32_t i = 0; i < vlans.count; i++)
        PPN_ASSERT(vlans.ids[i] > (i > 0 ? vlans.ids[i - 1] : 0) &&
                   vlans.ids[i] <= PPN_VLAN_ID_MAX);

    ppn_vlans_text(&vlans, written);
    struct ppn_vlans again = ppn_vlans_parse(written);
    PPN_ASSERT(again.count == vlans.count && memcmp(again.ids, vlans.ids, sizeof(vlans.ids)) == 0);
    return 0;
}
