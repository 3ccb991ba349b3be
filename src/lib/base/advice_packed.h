// SPDX-License-Identifier: ISC
#pragma once

/* Advice as one short text, for messages between members, lists of VMs and stored records:
 *
 *   CAUSE|ACTION ARGUMENT ARGUMENT|ACTION ARGUMENT ARGUMENT        "frozen|thaw shop"
 *
 * The text contains the names of causes and actions, because their numbers differ between
 * releases. */

#include "lib/base/advice.h"

enum { PPN_PACKED_ADVICE_MAX = 95 };

/* "" means no advice. */
struct ppn_packed_advice {
    char text[PPN_PACKED_ADVICE_MAX + 1];
};

/* A step that does not fit is omitted entirely. */
struct ppn_packed_advice ppn_advice_pack(struct ppn_advice advice);

/* Accepts any text. Parts that are malformed or unknown to this version are left as zeros. */
struct ppn_advice ppn_advice_unpack(const struct ppn_packed_advice *packed);
