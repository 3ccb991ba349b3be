// SPDX-License-Identifier: ISC
#include "vm/core/vm_eviction.h"

#include "lib/base/limits.h"
#include "lib/model/disk.h"
#include "lib/model/thin.h"

enum {
    SLOTS_FREE = 16,       /* with fewer free slots, a VM is deleted */
    SLOTS_FREE_URGENT = 8, /* with fewer still, even a VM that was just removed is deleted */
    THROWAWAY_HOURS = 24,  /* a VM that was removed at a younger age is probably a throwaway */
    THROWAWAYS_KEPT = 4,   /* so that removing a few new servers can always be undone */
    GIB_SHIFT = 30
};

/* An imported server is never a throwaway, however new it is here. A negative lifetime means that
 * the clock is wrong, so the VM may be old. The hours are rounded, which allows for a lifetime of -1. */
bool vm_eviction_is_throwaway(const struct vm_trash_entry *entry)
{
    int64_t lifetime_hours = entry->age_hours - entry->trash_hours;

    return !entry->imported && entry->age_hours >= 0 && lifetime_hours >= -1 &&
           lifetime_hours < THROWAWAY_HOURS;
}

static bool is_older(const struct vm_trash_entry *a, const struct vm_trash_entry *b)
{
    return a->trash_hours != b->trash_hours ? a->trash_hours > b->trash_hours
                                            : ppn_before(a->spared_until, b->spared_until);
}

/* Only a throwaway gives up its address or its space for a new VM. For any other VM in the trash,
 * refusing the new VM does less harm. */
bool vm_eviction_allowed(enum vm_shortage shortage, const struct vm_trash_entry *entry)
{
    if (entry->kept)
        return false;
    if (shortage == VM_SHORT_OF_SPACE)
        return !entry->spared;
    return shortage == VM_SHORT_OF_SLOTS || vm_eviction_is_throwaway(entry);
}

/* Throwaways are deleted first, so that they displace each other and not a server that was removed
 * yesterday. The most recent removals are deleted last, because a mistake is usually noticed soon.
 * Every VM uses one slot and one address, so when those are short, a small disk is deleted before a
 * large one. */
bool vm_eviction_precedes(enum vm_shortage shortage, const struct vm_trash_entry *a,
                          const struct vm_trash_entry *b)
{
    uint64_t a_gib = a->used_bytes >> GIB_SHIFT, b_gib = b->used_bytes >> GIB_SHIFT;

    if (vm_eviction_is_throwaway(a) != vm_eviction_is_throwaway(b))
        return vm_eviction_is_throwaway(a);
    if (shortage == VM_SHORT_OF_SPACE || shortage == VM_SHORT_OF_SPARE_SPACE)
        return is_older(a, b);
    if (a->spared != b->spared)
        return b->spared;
    return a_gib != b_gib ? a_gib < b_gib : is_older(a, b);
}

bool vm_eviction_frees_slot(uint32_t used_slots, bool creating, const struct vm_trash_entry *first)
{
    if (first->spared)
        return creating && used_slots > PPN_VMS_MAX - SLOTS_FREE_URGENT;
    return used_slots > PPN_VMS_MAX - SLOTS_FREE;
}

/* The next VM's size is unknown, so throwaways get at most half of the space that it could use. */
bool vm_eviction_frees_spare_space(uint32_t count, uint64_t used_bytes, uint64_t spare_bytes)
{
    return count > THROWAWAYS_KEPT && used_bytes > spare_bytes;
}

bool vm_eviction_resumes_thin(const struct vm_eviction_space *space)
{
    struct ppn_disk_figures figures = {.total_bytes = space->total_bytes,
                                       .free_bytes = space->free_bytes,
                                       .reserved_bytes = space->reserved_bytes};
    uint64_t shortage =
        ppn_disk_shortage(PPN_WORK_RESERVATION, figures, ppn_thin_step(space->total_bytes));

    return shortage > 0 && shortage <= space->trash_bytes;
}
