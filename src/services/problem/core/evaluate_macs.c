// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/model/mac.h"
#include "services/problem/core/judge.h"

static int mac_order(const void *left, const void *right)
{
    const struct problem_vm_name *a = left, *b = right;
    int order = memcmp(a->mac, b->mac, sizeof(a->mac));
    return order != 0 ? order : memcmp(&a->id, &b->id, sizeof(a->id));
}

/* Two machines that cannot reach each other may assign the same address. Ids begin with their
 * creation time, so the problem is reported for the newer VM. */
void problem_evaluate_macs(struct problem_list *list, struct problem_vm_name *vms, uint32_t count)
{
    if (count > 1)
        qsort(vms, count, sizeof(*vms), mac_order);

    for (uint32_t i = 1; i < count; i++) {
        const struct problem_vm_name *older = &vms[i - 1], *newer = &vms[i];
        char mac[PPN_MAC_TEXT];
        ppn_mac_text(newer->mac, mac);
        if (mac[0] == '\0' || memcmp(older->mac, newer->mac, PPN_MAC_SIZE) != 0 ||
            ppn_request_id_equal(&older->id, &newer->id))
            continue;

        struct problem_subject subject =
            problem_subject(&newer->id, sizeof(newer->id), newer->name);
        PROBLEM_ADD(list, DUPLICATE_MAC, &subject, mac, older->name);
    }
}
