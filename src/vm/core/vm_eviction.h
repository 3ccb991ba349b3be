// SPDX-License-Identifier: ISC
#pragma once

/* Decides which VM leaves the trash early when its machine runs short of space, slots or addresses.
 * Pure; vm/host/space/vm_trash_evict.h collects the facts and deletes the VM. */

#include <stdint.h>

#include "lib/base/time.h"

enum vm_shortage {
    VM_SHORT_OF_SPACE, /* existing VMs cannot write */
    VM_SHORT_OF_SLOTS,
    VM_SHORT_OF_SPARE_SPACE, /* too little space is left for new VMs */
    VM_SHORT_OF_ADDRESSES
};

struct vm_trash_entry {
    bool kept;     /* its disk may have the newest data, or a task holds it */
    bool imported; /* the VM was imported, or restored from a backup */
    bool spared;   /* the VM has just been removed */
    struct ppn_instant spared_until;
    uint32_t trash_hours;
    int64_t age_hours; /* since the VM was created; negative if the clock is wrong */
    uint64_t used_bytes;
};

/* Whether the VM was removed soon after its creation. */
bool vm_eviction_is_throwaway(const struct vm_trash_entry *entry);

bool vm_eviction_allowed(enum vm_shortage shortage, const struct vm_trash_entry *entry);

/* Whether `a` is deleted before `b`. */
bool vm_eviction_precedes(enum vm_shortage shortage, const struct vm_trash_entry *a,
                          const struct vm_trash_entry *b);

/* Whether a machine with `used_slots` deletes its first candidate now. It keeps some slots free,
 * because deleting takes a moment. `creating` means that a new VM is waiting. */
bool vm_eviction_frees_slot(uint32_t used_slots, bool creating, const struct vm_trash_entry *first);

/* Whether a throwaway (a VM that was removed soon after its creation) is deleted to leave space for
 * new VMs. `count` and `used_bytes` describe all throwaways in the trash. */
bool vm_eviction_frees_spare_space(uint32_t count, uint64_t used_bytes, uint64_t spare_bytes);

struct vm_eviction_space {
    uint64_t total_bytes, free_bytes; /* of the file system */
    uint64_t reserved_bytes;          /* the space that VMs and replicas may still use */
    uint64_t trash_bytes;             /* the space that deleting VMs in the trash would free */
};

/* Whether a paused thin VM needs more space, and the trash can supply enough of it. */
bool vm_eviction_resumes_thin(const struct vm_eviction_space *space);
