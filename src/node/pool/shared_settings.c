// SPDX-License-Identifier: ISC
#include "node/pool/shared_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/base/text.h"
#include "lib/os/os_clock.h"
#include "node/pool/pool.h"
#include "node/pool/shared_row.h"
#include "pool/admission/admission.h"
#include "pool/shared/shared_conflicts.h"

/* The records are in the table META. */
static const char key_prefix[] = "shared:";

enum {
    PREFIX_SIZE = sizeof(key_prefix) - 1,
    REWRITE_S = 10,
    WRITES_MAX = 256,
    /* A revision is at most 2^44 times the number of log entries. If a member has used the highest
     * revision, revoking it adds an entry, and so raises the limit. Clocks in ms stay below 2^43
     * for centuries. */
    REVISION_BITS = 44
};

struct write {
    struct node_shared *shared; /* NULL if it was closed while the write was pending */
    struct write *next;
    char name[NODE_SHARED_NAME_MAX + 1];
    struct shared_row *own; /* from node_shared_set; NULL if the table has the row already */
    node_shared_done_fn *done;
    void *context;
};

struct node_shared {
    const struct node_pool *pool;
    const struct shared_kind *kinds;
    struct shared_row **rows; /* sorted by name */
    uint32_t count;
    struct write *writes;
    uint32_t write_count;
    struct node_shared_watch *watches;
    struct os_closure changed;
    struct os_timer rewrite;
    bool synced;
};

bool node_shared_trusted(const struct node_pool *pool, const struct ppn_node_id *member)
{
    struct node_member found;
    return node_member_by_id(pool, member, &found) &&
           (found.rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) == PPN_RIGHT_OPERATE;
}

static struct wire_shared as_seen_by(const struct node_pool *pool, const struct ppn_node_id *member,
                                     const struct wire_shared *record)
{
    struct wire_shared seen = *record;
    if (!record->for_all && !node_shared_trusted(pool, member))
        seen.body = ppn_slice(NULL, 0);
    return seen;
}

/* ---- the table ---- */

static uint32_t seek(const struct node_shared *shared, const char *name)
{
    uint32_t at = 0;
    while (at < shared->count && strcmp(shared->rows[at]->record.name, name) < 0)
        at++;
    return at;
}

static struct shared_row *find(const struct node_shared *shared, const char *name)
{
    uint32_t at = seek(shared, name);
    return at < shared->count && strcmp(shared->rows[at]->record.name, name) == 0 ? shared->rows[at]
                                                                                  : NULL;
}

static bool is_higher(const struct wire_shared *record, const struct shared_row *had)
{
    if (had == NULL)
        return true;
    struct wire_shared_mark mark = wire_shared_mark(record), old = wire_shared_mark(&had->record);
    return memcmp(mark.bytes, old.bytes, sizeof(mark.bytes)) > 0;
}

bool node_shared_lacks(const struct node_shared *shared, const struct wire_shared *record)
{
    return is_higher(record, find(shared, record->name));
}

/* Puts the row into the table, which then owns it. If the table is full, this frees the row and
 * returns false. */
static bool put(struct node_shared *shared, struct shared_row *row)
{
    uint32_t at = seek(shared, row->record.name);
    struct shared_row *had = find(shared, row->record.name);
    if (had == NULL) {
        void *grown =
            shared->count < NODE_SHARED_NAMES_MAX
                ? reallocarray((void *)shared->rows, shared->count + 1, sizeof(struct shared_row *))
                : NULL;
        if (grown == NULL) {
            shared_row_free(row);
            return false;
        }
        shared->rows = (struct shared_row **)grown;
        for (uint32_t i = shared->count++; i > at; i--)
            shared->rows[i] = shared->rows[i - 1];
    }
    shared_row_free(had);
    shared->rows[at] = row;
    os_defer(shared->pool->loop, &shared->changed);
    return true;
}

const json_t *node_shared_get(const struct node_shared *shared, const char *name)
{
    const struct shared_row *row = find(shared, name);
    return row != NULL ? row->version.value : NULL;
}

bool node_shared_next(const struct node_shared *shared, const char *prefix, uint32_t *cursor,
                      struct node_shared_entry *entry)
{
    while (*cursor < shared->count) {
        const struct shared_row *row = shared->rows[(*cursor)++];
        const struct wire_shared *record = &row->record;
        if (!ppn_begins(record->name, prefix) || wire_shared_removed(record))
            continue;
        *entry = (struct node_shared_entry){record->name, row->version.value,
                                            record->for_all ? NODE_SHARED_ALL : NODE_SHARED_PRIVATE,
                                            record->signer, record->revision};
        return true;
    }
    return false;
}

/* ---- room ---- */

uint32_t node_shared_count(const struct node_shared *shared)
{
    return shared->count;
}

static enum ppn_error check_capacity(const struct node_shared *shared, const char *name,
                                     struct ppn_failure *failure)
{
    bool ordinary = ppn_begins(name, "person/") || ppn_begins(name, "team/") ||
                    ppn_begins(name, "annotations/") || ppn_begins(name, "alerts/") ||
                    ppn_begins(name, "app-counters/") || ppn_begins(name, "pc/");
    bool block = ppn_begins(name, NODE_SHARED_BLOCK_PREFIX);
    uint32_t limit = ordinary ? NODE_SHARED_ORDINARY_MAX
                              : NODE_SHARED_NAMES_MAX - (block ? 0 : NODE_SHARED_RESERVE);
    if (shared->count >= limit && block)
        return ppn_fail_with(failure, PPN_ERROR_FULL, PPN_NEXT(REMOVE_DEVICE),
                             "the pool has reached its limit of %u settings, and removed ones "
                             "count too; remove the device with the admin key: {next}",
                             limit);
    if (shared->count >= limit)
        return ppn_fail(failure, PPN_ERROR_FULL,
                        "the pool has reached its limit of %u settings, and removed ones count "
                        "too; you can still change the existing ones",
                        limit);
    return PPN_OK;
}

/* ---- the disk ---- */

/* Returns the newest local change of this name that is still being written, or NULL. */
static const struct shared_row *pending(const struct node_shared *shared, const char *name)
{
    for (const struct write *at = shared->writes; at != NULL; at = at->next) {
        if (at->own != NULL && strcmp(at->name, name) == 0)
            return at->own;
    }
    return NULL;
}

static void finish_set(struct write *write, enum ppn_error error)
{
    struct node_shared *shared = write->shared;
    struct ppn_failure failure = {0};
    struct shared_row *had = find(shared, write->name);
    if (error != PPN_OK) {
        shared_row_free(write->own);
        (void)!ppn_fail(&failure, error, "%s cannot write to its disk: %s", shared->pool->name,
                        ppn_error_text(error));
    } else if (!is_higher(&write->own->record, had)) {
        shared_row_free(write->own);
        had->unwritten = true;
        (void)!ppn_fail(&failure, PPN_ERROR_CONFLICT,
                        "another machine changed this setting at the same time; try again");
    } else if (!put(shared, write->own)) {
        (void)!ppn_fail(&failure, PPN_ERROR_FULL, "the limit on shared settings has been reached");
    }
    os_timer_after(&shared->rewrite, ppn_ms(0));
    if (write->done != NULL)
        write->done(write->context, failure.code == PPN_OK ? NULL : &failure);
}

static void on_written(void *context, enum ppn_error error)
{
    struct write *write = context;
    struct node_shared *shared = write->shared;
    if (shared == NULL) {
        shared_row_free(write->own);
        free(write);
        return;
    }
    struct write **at = &shared->writes;
    while (*at != write)
        at = &(*at)->next;
    *at = write->next;
    shared->write_count--;
    if (write->own != NULL) {
        finish_set(write, error);
    } else if (error != PPN_OK) {
        find(shared, write->name)->unwritten = true;
        os_timer_after(&shared->rewrite, ppn_seconds(REWRITE_S));
    }
    free(write);
}

/* Returns NULL if too many writes are pending, or memory runs out. */
static struct write *submit(struct node_shared *shared, const struct wire_shared *record)
{
    char key[PREFIX_SIZE + sizeof("~") + NODE_SHARED_NAME_MAX];
    size_t capacity = record->body.size + record->removal_history.size + WIRE_SHARED_RECORD_MAX -
                      WIRE_SHARED_BODY_MAX;
    struct store_batch batch;
    struct write *write = shared->write_count < WRITES_MAX ? malloc(sizeof(*write)) : NULL;
    uint8_t *bytes = write != NULL ? malloc(capacity) : NULL;
    if (bytes == NULL) {
        free(write);
        return NULL;
    }
    *write = (struct write){.shared = shared, .next = shared->writes};
    memcpy(write->name, record->name, sizeof(write->name));
    shared->writes = write;
    shared->write_count++;
    struct ppn_writer writer = ppn_writer(bytes, capacity);
    enum ppn_error error = wire_shared_encode(record, &writer);
    PPN_ASSERT(error == PPN_OK);
    store_batch_init(&batch);
    /* Releases up to 0.6.0 store some names after a '~'. That earlier value may be a secret. */
    (void)snprintf(key, sizeof(key), "%s~%s", key_prefix, record->name);
    store_batch_delete(&batch, STORE_META, ppn_slice(key, strlen(key)));
    (void)snprintf(key, sizeof(key), "%s%s", key_prefix, record->name);
    store_batch_put(&batch, STORE_META, ppn_slice(key, strlen(key)), ppn_written(&writer));
    store_commit(shared->pool->store, &batch, on_written, write);
    free(bytes);
    return write;
}

/* Stores the unwritten rows. It skips a name with a pending local change, which may be newer. */
static void rewrite(void *context)
{
    struct node_shared *shared = context;
    for (uint32_t i = 0; i < shared->count; i++) {
        struct shared_row *row = shared->rows[i];
        if (!row->unwritten || pending(shared, row->record.name) != NULL)
            continue;
        if (submit(shared, &row->record) == NULL) {
            os_timer_after(&shared->rewrite, ppn_seconds(1));
            return;
        }
        row->unwritten = false;
    }
}

/* ---- own records ---- */

static uint64_t revision_max(const struct node_pool *pool)
{
    return (uint64_t)admission_entry_count(pool->log) << REVISION_BITS;
}

static uint64_t next_revision(const struct node_shared *shared, const char *name)
{
    const struct shared_row *before[] = {find(shared, name), pending(shared, name)};
    int64_t now = os_clock_wall().unix_ms;
    uint64_t revision = now > 0 && now >> (REVISION_BITS - 1) == 0 ? (uint64_t)now : 1;
    for (size_t i = 0; i < sizeof(before) / sizeof(before[0]); i++) {
        if (before[i] != NULL && before[i]->record.revision >= revision)
            revision = before[i]->record.revision + 1;
    }
    return revision;
}

static const struct shared_rules *rules_of(const struct node_shared *shared, const char *name)
{
    return strcmp(name, SHARED_CONFLICTS_SETTING) == 0 ? &shared_conflicts_rules
                                                       : shared_rules_of(shared->kinds, name);
}

static struct wire_shared next_record(const struct node_shared *shared, const char *name,
                                      enum node_shared_audience audience)
{
    struct wire_shared record = {.revision = next_revision(shared, name),
                                 .for_all = audience == NODE_SHARED_ALL,
                                 .signer = shared->pool->identity.id};
    (void)ppn_text_copy(record.name, sizeof(record.name), name);
    return record;
}

/* The caller has read the table, but the change follows any that is still being written. Returns
 * NULL if memory runs out. */
static struct shared_row *sign_change(const struct node_shared *shared, struct wire_shared record,
                                      const json_t *value)
{
    const struct shared_rules *rules = rules_of(shared, record.name);
    if (rules->automatic)
        return shared_row_sign(shared->pool, record,
                               &(struct shared_version){.value = (json_t *)value});

    const struct shared_row *head = pending(shared, record.name);
    head = head != NULL ? head : find(shared, record.name);
    struct shared_dot dot = shared_dot(&record.signer, record.revision);
    struct shared_version changed;
    if (!shared_change(rules, head != NULL ? &head->version : &(struct shared_version){},
                       node_shared_get(shared, record.name), value, &dot, &changed))
        return NULL;

    struct shared_row *row = shared_row_sign(shared->pool, record, &changed);
    shared_version_free(&changed);
    return row;
}

/* Whether the caller edits a value whose removal is still being written. */
static bool edits_removed(const struct node_shared *shared, const char *name, const json_t *value)
{
    const struct shared_row *waiting = pending(shared, name);
    return rules_of(shared, name)->fields != NULL && value != NULL && waiting != NULL &&
           waiting->version.value == NULL && node_shared_get(shared, name) != NULL;
}

enum ppn_error node_shared_set(struct node_shared *shared, const char *name, const json_t *value,
                               enum node_shared_audience audience, node_shared_done_fn *done,
                               void *context, struct ppn_failure *failure)
{
    const struct node_pool *pool = shared->pool;
    PPN_ASSERT(wire_shared_name_valid(name));
    PPN_ASSERT(value == NULL || json_is_object(value) || json_is_array(value));
    /* The default rules are safe, so this bug is only logged. It fails every system test. */
    if (shared->kinds != NULL && rules_of(shared, name) == shared_rules_of(NULL, name))
        ppn_log(PPN_LOG_ERROR, "setting-without-rules", "name=%s", name);

    struct wire_shared record = next_record(shared, name, audience);
    size_t size = value != NULL ? json_dumpb(value, NULL, 0, JSON_COMPACT) : 0;
    if (!node_shared_trusted(pool, &pool->identity.id))
        return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_NODES),
                             "%s may not change the pool's settings; use one of your own machines "
                             "that has the `operate` permission ({next} lists them)",
                             pool->name);
    if (size > NODE_SHARED_VALUE_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the setting %s is larger than %d bytes", name,
                        NODE_SHARED_VALUE_MAX);
    if (find(shared, name) == NULL && check_capacity(shared, name, failure) != PPN_OK)
        return PPN_ERROR_FULL;
    if (record.revision > revision_max(pool))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "a machine has blocked the setting %s; revoke that machine first", name);
    if (edits_removed(shared, name, value))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "another request has just removed this setting; try again");
    struct shared_row *row = sign_change(shared, record, value);
    struct write *write = row != NULL ? submit(shared, &row->record) : NULL;
    if (write == NULL) {
        shared_row_free(row);
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s cannot accept the setting now; try again",
                        pool->name);
    }
    write->own = row;
    write->done = done;
    write->context = context;
    return PPN_OK;
}

static bool reencode(struct node_shared *shared, const char *name, const json_t *value,
                     bool withhold)
{
    const struct node_pool *pool = shared->pool;
    const struct shared_row *had = find(shared, name);
    size_t size = json_dumpb(value, NULL, 0, JSON_COMPACT);
    if (had == NULL || pending(shared, name) != NULL || size > NODE_SHARED_VALUE_MAX ||
        !node_shared_trusted(pool, &pool->identity.id) ||
        had->record.revision >= revision_max(pool))
        return false;

    struct wire_shared record = {.revision = had->record.revision + 1,
                                 .for_all = had->record.for_all && !withhold,
                                 .signer = pool->identity.id};
    memcpy(record.name, had->record.name, sizeof(record.name));
    /* The history stays the same, because this is not a change that could conflict with another. */
    struct shared_row *row = shared_row_sign(
        pool, record, &(struct shared_version){(json_t *)value, had->version.history});
    struct write *write = row != NULL ? submit(shared, &row->record) : NULL;
    if (write == NULL)
        shared_row_free(row);
    else
        write->own = row;
    return write != NULL;
}

bool node_shared_reencode(struct node_shared *shared, const char *name, const json_t *value)
{
    return reencode(shared, name, value, false);
}

bool node_shared_withhold(struct node_shared *shared, const char *name, const json_t *value)
{
    return reencode(shared, name, value, true);
}

bool node_shared_is_written(const struct node_shared *shared, const char *name)
{
    const struct shared_row *row = find(shared, name);
    for (const struct write *at = shared->writes; at != NULL; at = at->next) {
        if (strcmp(at->name, name) == 0)
            return false;
    }
    return row == NULL || !row->unwritten;
}

void node_shared_forget(struct node_shared *shared, const void *context)
{
    for (struct write *at = shared->writes; at != NULL; at = at->next) {
        if (at->context == context)
            at->done = NULL;
    }
}

/* ---- records of others ---- */

bool node_shared_record(const struct node_shared *shared, uint32_t index,
                        const struct ppn_node_id *member, struct wire_shared *record)
{
    if (index < shared->count)
        *record = as_seen_by(shared->pool, member, &shared->rows[index]->record);
    return index < shared->count;
}

/* Uses the row at once, and writes it later. Takes ownership of it. Returns why that failed, or
 * NULL. */
static const char *learn(struct node_shared *shared, struct shared_row *row)
{
    if (row == NULL)
        return "its value is not JSON";
    row->unwritten = true;
    os_timer_after(&shared->rewrite, ppn_ms(0));
    return put(shared, row) ? NULL : "there are too many settings";
}

/* Like a merge, the note takes effect even if the disk is full. It waits for the disk only if it
 * has to follow a dismissal that does. */
static void report_conflict(struct node_shared *shared, const struct shared_conflict *conflict)
{
    static const char name[] = SHARED_CONFLICTS_SETTING;
    struct wire_shared record = next_record(shared, name, NODE_SHARED_PRIVATE);
    json_auto_t *notes = shared_conflicts_add(node_shared_get(shared, name), conflict);
    bool noted =
        notes != NULL && record.revision <= revision_max(shared->pool) &&
        (pending(shared, name) != NULL
             ? node_shared_set(shared, name, notes, NODE_SHARED_PRIVATE, NULL, NULL, NULL) == PPN_OK
             : learn(shared, sign_change(shared, record, notes)) == NULL);
    ppn_log(PPN_LOG_WARN, "setting-conflict", "name=%s reported=%s", conflict->name,
            noted ? "yes" : "no");
}

/* A value is public only if every record that it comes from was. */
static bool is_for_all(const json_t *merged, const struct shared_row *a, const struct shared_row *b)
{
    bool is_a = json_equal(merged, a->version.value), is_b = json_equal(merged, b->version.value);
    return is_a != is_b ? (is_a ? a : b)->record.for_all : a->record.for_all && b->record.for_all;
}

/* Replaces the row of the table, which is one of the two, with their merge. */
static const char *merge(struct node_shared *shared, const struct shared_row *higher,
                         const struct shared_row *lower)
{
    struct wire_shared record = next_record(shared, higher->record.name, NODE_SHARED_PRIVATE);
    const struct shared_rules *rules = rules_of(shared, record.name);
    struct shared_version merged;
    json_auto_t *titles = NULL;
    if (record.revision <= higher->record.revision)
        record.revision = higher->record.revision + 1;
    if (record.revision > revision_max(shared->pool))
        return "its revision is too high for a merge";
    if (!shared_merge(rules, &higher->version, &lower->version, &merged, &titles))
        return "there is no memory to merge it";

    record.for_all = is_for_all(merged.value, higher, lower);
    struct shared_row *row = shared_row_sign(shared->pool, record, &merged);
    if (row != NULL && titles != NULL)
        report_conflict(shared, &(struct shared_conflict){record.name, rules, &higher->version,
                                                          &lower->version, &merged, titles});
    shared_version_free(&merged);
    return row != NULL ? learn(shared, row) : "the merged value is too large";
}

/* Whether keeping only the higher row would lose a change. A withheld row has no history. Of two
 * removals nothing but the history could be lost, so the lower one matters only if it has one. */
static bool needs_merge(const struct node_shared *shared, const struct shared_row *higher,
                        const struct shared_row *lower)
{
    const struct shared_rules *rules = rules_of(shared, higher->record.name);
    bool nothing_to_lose = wire_shared_removed(&higher->record) &&
                           wire_shared_removed(&lower->record) &&
                           lower->record.removal_history.size == 0;
    return !rules->automatic && higher->version.history != NULL && !nothing_to_lose &&
           !shared_includes(rules, &higher->version, &lower->version);
}

bool node_shared_would_lose(const struct node_shared *shared, const struct ppn_node_id *sender,
                            const struct wire_shared *record, struct wire_shared *own)
{
    const struct node_pool *pool = shared->pool;
    const struct shared_row *had = find(shared, record->name);
    if (had == NULL || !is_higher(record, had) || node_shared_trusted(pool, &pool->identity.id) ||
        !node_shared_trusted(pool, sender))
        return false;

    struct shared_row *row = shared_row_new(record);
    bool loses = row != NULL && needs_merge(shared, row, had);
    shared_row_free(row);
    *own = had->record;
    return loses;
}

/* Keeps the higher of this record and the table's, or their merge. */
static const char *adopt(struct node_shared *shared, const struct wire_shared *record, bool merges)
{
    struct shared_row *row = shared_row_new(record), *had = find(shared, record->name);
    bool is_newer = is_higher(record, had);
    const struct shared_row *higher = is_newer ? row : had, *lower = is_newer ? had : row;
    merges = merges && row != NULL && had != NULL && needs_merge(shared, higher, lower);
    if (is_newer && !merges)
        return learn(shared, row);

    const char *why = merges ? merge(shared, higher, lower) : NULL;
    shared_row_free(row);
    return why;
}

const char *node_shared_take(struct node_shared *shared, const struct ppn_node_id *sender,
                             const struct wire_shared *record)
{
    const struct node_pool *pool = shared->pool;
    struct wire_shared seen = as_seen_by(pool, &pool->identity.id, record);
    bool entitled = record->for_all || node_shared_trusted(pool, &pool->identity.id);
    /* Ignore a record that is missing its value. Otherwise any member could erase a setting by
     * stripping the value. */
    if (entitled && record->body.size == 0 && !wire_shared_removed(record))
        return NULL;
    bool merges =
        node_shared_trusted(pool, &pool->identity.id) && !rules_of(shared, record->name)->automatic;
    if (!merges && !node_shared_lacks(shared, &seen))
        return NULL;
    /* A merge must not include a change that may still fail. The members compare their records
     * again once that change is on the disk. */
    if (merges && pending(shared, record->name) != NULL)
        return NULL;
    /* A trusted sender is enough, because it accepted the record while the signer was still
     * trusted. */
    if (!node_shared_trusted(pool, &record->signer) && !node_shared_trusted(pool, sender))
        return "its signer may not change settings";
    if (record->revision > revision_max(pool))
        return "its revision is too high";
    if (!wire_shared_signed(&pool->network, record))
        return "its signature is wrong";
    return adopt(shared, &seen, merges);
}

void node_shared_members(struct node_shared *shared)
{
    const struct node_pool *pool = shared->pool;
    struct node_member self;
    /* Only a rented node drops its private values. A node whose lease has expired keeps them,
     * because it may have the only copy of a password. */
    if (!node_member_by_id(pool, &pool->identity.id, &self) ||
        (self.rights & PPN_RIGHT_RENTED) == 0)
        return;
    for (uint32_t i = 0; i < shared->count; i++) {
        struct wire_shared seen = as_seen_by(pool, &self.id, &shared->rows[i]->record);
        if (seen.body.size != shared->rows[i]->record.body.size)
            (void)learn(shared, shared_row_new(&seen));
    }
}

/* Whether syncing with `asked` is enough. An untrusted member does not have the private values, so
 * it is only a last resort. */
static bool is_enough(const struct node_pool *pool, const struct ppn_node_id *asked)
{
    struct node_member member;
    uint32_t cursor = 0;
    if (asked != NULL && node_shared_trusted(pool, asked))
        return true;
    while (node_member_next(pool, &cursor, &member)) {
        if (!ppn_node_id_equal(&member.id, &pool->identity.id) &&
            (asked == NULL || node_shared_trusted(pool, &member.id)))
            return false;
    }
    return true;
}

void node_shared_caught_up_with(struct node_shared *shared, const struct ppn_node_id *member)
{
    if (shared->synced || !is_enough(shared->pool, member))
        return;
    shared->synced = true;
    os_defer(shared->pool->loop, &shared->changed);
}

bool node_shared_synced(const struct node_shared *shared)
{
    return shared->synced || is_enough(shared->pool, NULL);
}

/* ---- watching, opening and closing ---- */

void node_shared_watch(struct node_shared *shared, struct node_shared_watch *watch)
{
    watch->next = shared->watches;
    shared->watches = watch;
}

void node_shared_unwatch(struct node_shared *shared, const struct node_shared_watch *watch)
{
    struct node_shared_watch **at = &shared->watches;
    while (*at != NULL && *at != watch)
        at = &(*at)->next;
    if (*at != NULL)
        *at = watch->next;
}

static void tell_changed(void *context)
{
    const struct node_shared *shared = context;
    for (struct node_shared_watch *at = shared->watches, *next = NULL; at != NULL; at = next) {
        next = at->next;
        at->changed(at->context);
    }
}

static bool load(void *context, struct ppn_slice, struct ppn_slice value, enum ppn_error error)
{
    struct wire_shared record;
    bool sound = error == PPN_OK && wire_shared_decode(value, &record) == PPN_OK;
    if (sound && !node_shared_lacks(context, &record))
        return true; /* the name is stored under both of its keys */
    struct shared_row *row = sound ? shared_row_new(&record) : NULL;
    if (row == NULL || !put(context, row))
        ppn_log(PPN_LOG_WARN, "setting-unreadable", "text=\"other members will send it again\"");
    return true;
}

enum ppn_error node_shared_open(const struct node_pool *pool, const struct shared_kind *kinds,
                                struct node_shared **out, struct ppn_failure *failure)
{
    struct node_shared *shared = calloc(1, sizeof(*shared));
    if (shared == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    shared->pool = pool;
    shared->kinds = kinds;
    os_closure_init(&shared->changed, tell_changed, shared);
    os_timer_init(&shared->rewrite, pool->loop, rewrite, shared);
    enum ppn_error error =
        store_scan(pool->store, STORE_META, ppn_slice(key_prefix, PREFIX_SIZE), load, shared);
    os_defer_cancel(pool->loop, &shared->changed);
    if (error != PPN_OK) {
        node_shared_close(shared);
        return ppn_fail(failure, error, "cannot read the settings of the pool: %s",
                        ppn_error_text(error));
    }
    *out = shared;
    return PPN_OK;
}

void node_shared_close(struct node_shared *shared)
{
    if (shared == NULL)
        return;
    for (struct write *at = shared->writes; at != NULL; at = at->next)
        at->shared = NULL;
    os_timer_stop(&shared->rewrite);
    os_defer_cancel(shared->pool->loop, &shared->changed);
    for (uint32_t i = 0; i < shared->count; i++)
        shared_row_free(shared->rows[i]);
    free((void *)shared->rows);
    free(shared);
}
