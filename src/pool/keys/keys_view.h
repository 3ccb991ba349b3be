// SPDX-License-Identifier: ISC
#pragma once

/* Who helps whom to open the pool's key, as one node knows it (docs/internals/encryption.md).
 * Plain data without secrets. A set of members has bit i for members[i]. */

#include <stdint.h>

#include "lib/attest/attest.h"
#include "lib/base/id.h"
#include "lib/model/vm_lock.h"

/* The message for PPN_CAUSE_NOT_HOME_YET. */
#define KEYS_NOT_HOME_YET "has not shown yet that it is at home"

enum {
    KEYS_MEMBERS_MAX = 64, /* further members neither help nor get help */
    KEYS_NAMED_MAX = 8,    /* helpers that the settings can name */
    KEYS_HISTORY_MAX = 8   /* earlier keys that the current one opens */
};

struct keys_view_member {
    struct ppn_node_id id;
    bool self;
    bool rented; /* it may help, and never gets a share or a key */
    /* it has sent a message since this node started; if not, the sets are guesses */
    bool known;
    bool helper;                 /* the settings allow it to help, and it has a release key */
    bool away;                   /* it waits for `ppn unlock NODE` */
    bool other_key;              /* it has a pool key that this node has not accepted */
    bool behind;                 /* it has not reported the current key since a rotation */
    enum attest_verdict verdict; /* in the view of the sealing key */
    uint64_t shares; /* the helpers for which it has a share: any one of them opens its disks */
    uint64_t helped; /* those helpers that would answer it now, if they are running */
};

struct keys_view {
    bool on; /* if false, the pool has no key, and only `phrase_s` and the members are set */
    uint8_t pool_key_id[PPN_POOL_KEY_ID_SIZE];
    uint32_t earlier_count; /* keys from before a rotation, the oldest first */
    uint8_t earlier_ids[KEYS_HISTORY_MAX][PPN_POOL_KEY_ID_SIZE];
    uint64_t revision;
    bool by_default; /* new VMs are encrypted */
    /* 0 means that any other member helps. A named member may have been revoked since. */
    uint32_t named_count;
    struct ppn_node_id named[KEYS_NAMED_MAX];
    uint32_t phrase_s; /* seconds until an entered recovery phrase is erased, or 0 */
    uint32_t member_count;
    struct keys_view_member members[KEYS_MEMBERS_MAX];
};

/* Whether the key opens this lock, directly or through an earlier key. */
static inline bool keys_view_fits(const struct keys_view *view, const struct ppn_vm_lock *lock)
{
    bool fits = __builtin_memcmp(view->pool_key_id, lock->pool_key_id, PPN_POOL_KEY_ID_SIZE) == 0;
    for (uint32_t i = 0; i < view->earlier_count; i++)
        fits |=
            __builtin_memcmp(view->earlier_ids[i], lock->pool_key_id, PPN_POOL_KEY_ID_SIZE) == 0;
    return view->on && fits;
}

/* The index of a member, or -1. */
static inline int keys_view_find(const struct keys_view *view, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        if (ppn_node_id_equal(&view->members[i].id, id))
            return (int)i;
    }
    return -1;
}

/* Whether members[index] could open a disk without the recovery phrase, if the members in `lost`
 * were gone. */
static inline bool keys_view_opens(const struct keys_view *view, uint32_t index, uint64_t lost)
{
    return (view->members[index].shares & ~lost) != 0;
}
