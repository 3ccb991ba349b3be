// SPDX-License-Identifier: ISC
#pragma once

/* Shared settings: small named JSON values that the whole pool has, such as backup repositories and
 * alert channels (docs/internals/PROTOCOL.md). A *trusted* member has `operate` and is not rented.
 *
 * Each name is absent, or has one signed record. A record is replaced only by a higher one.
 *
 *   absent  -> present   node_shared_set here, or a record from a member
 *   absent  -> withheld  a private record, on a member that is not trusted: it has no value
 *   present -> withheld  a higher record is private, or this member is no longer trusted
 *   any     -> removed   a record without a value; it stays, so that no old value returns
 *
 * Invariants:
 *   1. Only a trusted member signs a record.
 *   2. The value of a private record is sent only to trusted members.
 *   3. A change is on its signer's disk before anyone sees it, including the signer.
 *   4. Members that can reach each other, even indirectly, eventually have the same records.
 *   5. A trusted member never drops a record for one that does not include its changes. It signs
 *      their merge instead (pool/shared/shared_merge.h), by the rules in daemon/shared_kinds.c.
 *
 *   failure                          result
 *   the signer's disk is full        the set fails, and nothing has changed
 *   the disk is full at a receiver   it uses the record, and writes it when there is space
 *   a member is off or cut off       it gets the records when it meets any member that has them
 *   two members set one name         the changes are merged, and a conflict becomes a problem
 *   a member dies while it merges    its disk still has its own record, so it merges again
 *   a member runs 0.6.0              its records have no history, and replace all earlier changes
 *   a stored record is damaged       it is skipped, and other members send it again
 *   the signer is revoked            its records stay; a trusted member can replace them
 *
 * Values may hold secrets. Keep them out of logs, argument lists and answers of the API. */

#include <jansson.h>

#include "lib/base/error.h"
#include "pool/wire/shared.h"

struct node_pool;
struct node_shared;
struct shared_kind;

enum {
    NODE_SHARED_NAME_MAX = WIRE_SHARED_NAME_MAX,   /* characters from [a-z0-9./-] */
    NODE_SHARED_VALUE_MAX = WIRE_SHARED_VALUE_MAX, /* as compact JSON */
    NODE_SHARED_NAMES_MAX = WIRE_SHARED_NAMES_MAX, /* removed names count too */
    /* The last NODE_SHARED_RESERVE names are reserved for blocking devices, and as many again for
     * what PPN needs to run and to recover. People, notes and alert channels cannot use either
     * reserve. */
    NODE_SHARED_RESERVE = 512,
    NODE_SHARED_ORDINARY_MAX = NODE_SHARED_NAMES_MAX - 2 * NODE_SHARED_RESERVE
};

#define NODE_SHARED_BLOCK_PREFIX "blocked-device/"

enum node_shared_audience {
    NODE_SHARED_PRIVATE, /* only trusted members get the value */
    NODE_SHARED_ALL      /* rented machines too, and members without `operate` */
};

struct node_shared_entry {
    const char *name;
    const json_t *value; /* NULL if the value is withheld from this member */
    enum node_shared_audience audience;
    struct ppn_node_id signer;
    uint64_t revision;
};

/* Loads the stored records. `kinds` says how settings are merged, and is borrowed. */
enum ppn_error node_shared_open(const struct node_pool *pool, const struct shared_kind *kinds,
                                struct node_shared **shared, struct ppn_failure *failure) PPN_CHECK;
/* Pending callbacks are no longer called. NULL is allowed. */
void node_shared_close(struct node_shared *shared);

/* ---- reading: the results are borrowed until the caller returns to the loop ---- */

/* Returns NULL if the setting is absent, removed or withheld. */
const json_t *node_shared_get(const struct node_shared *shared, const char *name);
/* Iterates over the settings whose names start with `prefix`, in the order of their names, and
 * skips removed settings. Start with *cursor = 0. Returns false at the end. */
bool node_shared_next(const struct node_shared *shared, const char *prefix, uint32_t *cursor,
                      struct node_shared_entry *entry);
/* Whether this node has caught up with another member since it started, or has no member to ask. It
 * stays false while all others are off, so wait for it only for a limited time. */
bool node_shared_synced(const struct node_shared *shared);
bool node_shared_trusted(const struct node_pool *pool, const struct ppn_node_id *member);
uint32_t node_shared_count(const struct node_shared *shared);

/* ---- writing ---- */

/* Called once, from the loop. If `failure` is NULL, the value is on this node's disk and can be
 * read. */
typedef void node_shared_done_fn(void *context, const struct ppn_failure *failure);

/* `value` is an object or an array, and is copied. NULL removes the setting. Readers see the old
 * value until `done`, which may be NULL, is called. If there are several calls, the last call wins,
 * or the last one that changed a field if the setting is merged by field. Fails with UNAUTHORIZED
 * (this node is not trusted), TOO_BIG, FULL, CONFLICT or BUSY, and `done` is then not called. */
enum ppn_error node_shared_set(struct node_shared *shared, const char *name, const json_t *value,
                               enum node_shared_audience audience, node_shared_done_fn *done,
                               void *context, struct ppn_failure *failure) PPN_CHECK;
/* Replaces a setting with another form of the same value. The new record is only one revision
 * higher, so it loses against every change or removal that this node has not seen yet. Returns false
 * if it cannot be written now. */
bool node_shared_reencode(struct node_shared *shared, const char *name, const json_t *value);
/* The same, but the setting also becomes private. */
bool node_shared_withhold(struct node_shared *shared, const char *name, const json_t *value);
/* Whether this node's disk has the setting's current record, which may be a removal. */
bool node_shared_is_written(const struct node_shared *shared, const char *name);
/* Cancels the callbacks with this context. Their writes continue. */
void node_shared_forget(struct node_shared *shared, const void *context);

/* ---- watching: the owner embeds the struct, and unwatches before node_shared_close ---- */

struct node_shared_watch {
    /* called from the loop, once per batch; also for local changes */
    void (*changed)(void *context);
    void *context;
    struct node_shared_watch *next;
};

void node_shared_watch(struct node_shared *shared, struct node_shared_watch *watch);
void node_shared_unwatch(struct node_shared *shared, const struct node_shared_watch *watch);

/* ---- for replication (node/membership/shared_sync.h) ---- */

/* Gets the record at this index, without its value if `member` may not see it. Returns false at the
 * end. */
bool node_shared_record(const struct node_shared *shared, uint32_t index,
                        const struct ppn_node_id *member, struct wire_shared *record);
bool node_shared_lacks(const struct node_shared *shared, const struct wire_shared *record);
/* Whether accepting `record` would lose a change, because this member is not trusted to merge.
 * `own` is then the record to send to the sender first, which merges the two. */
bool node_shared_would_lose(const struct node_shared *shared, const struct ppn_node_id *sender,
                            const struct wire_shared *record, struct wire_shared *own);
/* Accepts a record from a member. Returns why it was refused, or NULL if it was accepted or not
 * needed. */
const char *node_shared_take(struct node_shared *shared, const struct ppn_node_id *sender,
                             const struct wire_shared *record);
/* Notes that this node now has all records that `member` has. */
void node_shared_caught_up_with(struct node_shared *shared, const struct ppn_node_id *member);
/* Call this when the members or their permissions have changed. */
void node_shared_members(struct node_shared *shared);
