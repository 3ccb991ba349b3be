// SPDX-License-Identifier: ISC
#include "services/backup/state/suspicion.h"

#include "lib/base/json.h"
#include "services/backup/restic/restic_order.h"
#include "services/backup/state/verify_setting.h"

/* PPN 0.5.0 writes only "at" and "pieces". */
static struct suspicion read_setting(const json_t *setting)
{
    struct suspicion suspicion = {.at_ms = verify_time(setting, "at"),
                                  .unlocated_ms = verify_time(setting, "unlocated_at"),
                                  .awaited_ms = verify_time(setting, "awaited_at"),
                                  .suspects = json_object_get(setting, "pieces")};
    if (suspicion.suspects == NULL)
        suspicion.unlocated_ms = suspicion.at_ms;

    if (json_object_size(suspicion.suspects) >= RESTIC_SUSPECTS_MAX)
        suspicion.kind = BACKUP_SUSPICION_WIDESPREAD;
    else if (suspicion.unlocated_ms != 0)
        suspicion.kind = BACKUP_SUSPICION_UNLOCATED;
    else if (json_is_true(json_object_get(setting, "narrow")))
        suspicion.kind = BACKUP_SUSPICION_NARROW;
    else
        suspicion.kind = BACKUP_SUSPICION_LOCATED;
    return suspicion;
}

static json_t *make_setting(int64_t at_ms, json_t *suspects, bool narrow, int64_t unlocated_ms,
                            int64_t awaited_ms)
{
    return json_pack("{s:I, s:O, s:b, s:I, s:I}", "at", (json_int_t)at_ms, "pieces", suspects,
                     "narrow", narrow, "unlocated_at", (json_int_t)unlocated_ms, "awaited_at",
                     (json_int_t)awaited_ms);
}

static bool is_open(const struct node_backups *backups, const char *key, const json_t *setting)
{
    int64_t at_ms = verify_time(setting, "at");

    return at_ms != 0 &&
           at_ms != verify_time(verify_get(backups, VERIFY_RECORD_PREFIX, key), "suspicion_at");
}

/* Whether resolving the suspicion in `setting` also resolves `other`. */
static bool covers(const json_t *setting, const json_t *other)
{
    struct suspicion big = read_setting(setting), small = read_setting(other);
    json_auto_t *all = json_is_object(big.suspects) ? json_deep_copy(big.suspects) : json_object();
    json_auto_t *added = json_deep_copy(small.suspects);

    (void)json_object_update(all, added);
    return big.at_ms >= small.at_ms && big.kind >= small.kind &&
           big.unlocated_ms >= small.unlocated_ms && big.awaited_ms >= small.awaited_ms &&
           (big.kind == BACKUP_SUSPICION_WIDESPREAD ||
            json_object_size(all) == json_object_size(big.suspects));
}

/* This machine's own report applies until the shared setting includes it. */
static const json_t *setting_of(const struct node_backups *backups, const char *key)
{
    const json_t *own = json_object_get(backups->suspicions, key);
    const json_t *shared = verify_get(backups, VERIFY_SUSPECT_PREFIX, key);

    return is_open(backups, key, own) && !covers(shared, own) ? own : shared;
}

/* Takes ownership of `setting`. */
static void store(const struct node_backups *backups, const char *key, json_t *setting)
{
    struct ppn_failure ignored; /* node_suspicion_flush tries again */

    if (json_object_set_new(backups->suspicions, key, setting) == 0)
        (void)!verify_set(backups, VERIFY_SUSPECT_PREFIX, key, json_incref(setting), NULL, NULL,
                          &ignored);
}

/* Adds the suspects, except the files that await repair, and returns their number. */
static size_t add_suspects(json_t *all, const json_t *suspects, const json_t *pending)
{
    json_auto_t *seen = json_deep_copy(suspects);
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(pending); i++) {
        const json_t *id = json_array_get(pending, i);
        if (json_string_length(id) < RESTIC_QUOTED_ID)
            continue;

        (void)json_object_del(seen, json_string_value(id));
        (void)json_object_deln(seen, json_string_value(id), RESTIC_QUOTED_ID);
    }

    for (void *at = json_object_iter(seen); at != NULL; at = json_object_iter_next(seen, at)) {
        count++;
        if (json_object_size(all) < RESTIC_SUSPECTS_MAX)
            (void)ppn_json_put(all, json_object_iter_key(at), json_true());
    }
    return count;
}

static int64_t later(int64_t one_ms, int64_t other_ms)
{
    return one_ms > other_ms ? one_ms : other_ms;
}

/* Returns a setting that covers both suspicions. */
static json_t *merge(const json_t *own, const json_t *shared)
{
    struct suspicion one = read_setting(own), other = read_setting(shared);
    json_auto_t *suspects = json_object();

    (void)add_suspects(suspects, one.suspects, NULL);
    (void)add_suspects(suspects, other.suspects, NULL);
    return make_setting(later(one.at_ms, other.at_ms) + 1, suspects,
                        one.kind == BACKUP_SUSPICION_NARROW && other.kind == one.kind,
                        later(one.unlocated_ms, other.unlocated_ms),
                        later(one.awaited_ms, other.awaited_ms));
}

void node_suspicion_flush(struct node_backups *backups)
{
    json_t *reports = backups->suspicions;

    for (void *at = json_object_iter(reports), *next; at != NULL; at = next) {
        const char *key = json_object_iter_key(at);
        const json_t *shared = verify_get(backups, VERIFY_SUSPECT_PREFIX, key);
        json_t *own = json_object_iter_value(at);
        next = json_object_iter_next(reports, at);

        bool written = covers(shared, own), shared_is_open = is_open(backups, key, shared);
        if (!is_open(backups, key, own) || (written && !shared_is_open))
            (void)json_object_del(reports, key);
        else if (!written)
            store(backups, key,
                  shared_is_open && !covers(own, shared) ? merge(own, shared) : json_incref(own));
    }
}

struct suspicion node_suspicion_of(const struct node_backups *backups, const char *key)
{
    const json_t *setting = setting_of(backups, key);
    const json_t *record = verify_get(backups, VERIFY_RECORD_PREFIX, key);
    if (!is_open(backups, key, setting))
        return (struct suspicion){0};

    struct suspicion suspicion = read_setting(setting);
    suspicion.tried = suspicion.at_ms == verify_time(record, "suspicion_tried");
    return suspicion;
}

bool node_is_suspect(const struct node_backups *backups, const char *key)
{
    return node_suspicion_of(backups, key).at_ms != 0;
}

static bool is_known(const struct node_backups *backups, const struct damage_sighting *sighting,
                     const json_t *record)
{
    if (sighting->source == SIGHTED_BY_VERIFICATION || sighting->source == SIGHTED_BY_LISTING)
        return json_object_get(record, "obstacle") != NULL;

    /* restic refuses to prune while a blob is missing. */
    if (sighting->source == SIGHTED_BY_READER && sighting->backup[0] == '\0')
        return json_is_true(json_object_get(record, "dangling"));
    return node_verify_is_damaged(backups, sighting->key, sighting->backup, NULL);
}

void node_suspicion_raise(struct node_backups *backups, const struct damage_sighting *sighting)
{
    if (backups->suspicions == NULL)
        return;

    const char *key = sighting->key;
    const json_t *record = verify_get(backups, VERIFY_RECORD_PREFIX, key);
    struct suspicion before = node_suspicion_of(backups, key);
    json_auto_t *suspects =
        json_is_object(before.suspects) ? json_deep_copy(before.suspects) : json_object();
    size_t named = add_suspects(suspects, sighting->suspects, json_object_get(record, "pending"));

    /* Jobs keep running into known damage, so it counts as new only if the job names a suspect. */
    bool verifies = sighting->source == SIGHTED_BY_VERIFICATION;
    bool known = is_known(backups, sighting, record);
    if (known && named == 0)
        return;

    /* A backup reads only the index and the trees, which every survey reads too. A verification
     * deals with its own suspects, unless it has too many. */
    bool overflows =
        json_object_size(verifies ? sighting->suspects : suspects) >= RESTIC_SUSPECTS_MAX;
    bool unlocated = named > 0 ? overflows : sighting->source == SIGHTED_BY_READER;
    bool narrow = (known || verifies || sighting->source == SIGHTED_BY_LISTING) &&
                  before.kind <= BACKUP_SUSPICION_NARROW;
    int64_t at_ms =
        later(verify_clock(backups).unix_ms, verify_time(setting_of(backups, key), "at") + 1);

    store(backups, key,
          make_setting(at_ms, suspects, narrow, unlocated ? at_ms : before.unlocated_ms,
                       before.awaited_ms));
}

bool node_suspicion_is_awaited(const struct node_backups *backups, const char *key)
{
    struct suspicion suspicion = node_suspicion_of(backups, key);

    return suspicion.awaited_ms != 0 && !suspicion.tried &&
           !backup_has_passed(verify_clock(backups).unix_ms, suspicion.awaited_ms,
                              BACKUP_SUSPICION_WAIT_S);
}

/* All backups share one waiting time, so that a long verification delays the queue only once. */
bool node_suspicion_await(struct node_backups *backups, const char *key)
{
    if (backups->suspicions != NULL && node_suspicion_of(backups, key).awaited_ms == 0) {
        json_t *setting = json_deep_copy(setting_of(backups, key));
        (void)ppn_json_put(setting, "awaited_at", json_integer(verify_clock(backups).unix_ms));
        store(backups, key, setting);
    }
    return node_suspicion_is_awaited(backups, key);
}
