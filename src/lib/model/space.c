// SPDX-License-Identifier: ISC
#include "lib/model/space.h"

#include "lib/base/step.h"

enum { MIB_SHIFT = 20, MANTISSA_BITS = 11, MANTISSA_MAX = 2047, EXPONENT_MAX = 31 };

bool ppn_space_known(const struct ppn_space *space)
{
    for (enum ppn_space_use use = 0; use < PPN_SPACE_USES; use++) {
        if (space->bytes[use] > 0)
            return true;
    }
    return false;
}

const char *ppn_space_key(enum ppn_space_use use)
{
    static const char *const keys[PPN_SPACE_USES] = {
        [PPN_SPACE_VMS] = "vm_bytes",           [PPN_SPACE_SNAPSHOTS] = "snapshot_bytes",
        [PPN_SPACE_REPLICAS] = "replica_bytes", [PPN_SPACE_RESERVED] = "reserved_bytes",
        [PPN_SPACE_IMAGES] = "image_bytes",     [PPN_SPACE_UNUSED_IMAGES] = "unused_image_bytes",
        [PPN_SPACE_TRASH] = "trash_bytes",      [PPN_SPACE_SUPERSEDED] = "superseded_bytes",
        [PPN_SPACE_THIN] = "thin_bytes",
    };
    return keys[use];
}

uint16_t ppn_space_pack(uint64_t bytes)
{
    uint64_t mantissa = ((bytes >> (MIB_SHIFT - 1)) + 1) / 2;
    unsigned exponent = 0;

    for (; mantissa > MANTISSA_MAX; exponent++)
        mantissa /= 2;
    return exponent > EXPONENT_MAX ? UINT16_MAX : (uint16_t)(exponent << MANTISSA_BITS | mantissa);
}

uint64_t ppn_space_unpack(uint16_t packed)
{
    return (uint64_t)(packed & MANTISSA_MAX) << (MIB_SHIFT + (packed >> MANTISSA_BITS));
}

struct ppn_advice ppn_space_advice(const char *node)
{
    return PPN_NEXT(SHOW_SPACE, node);
}

const char *ppn_space_advice_node(const struct ppn_advice *advice)
{
    if (advice->next.action == PPN_ACTION_SHOW_SPACE)
        return advice->next.arguments[0];
    return advice->other.action == PPN_ACTION_SHOW_SPACE ? advice->other.arguments[0] : NULL;
}
