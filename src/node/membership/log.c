// SPDX-License-Identifier: ISC
#include "node/membership/log.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/membership/time.h"
#include "node/pool/pool.h"
#include "lib/os/os_poll.h"
#include "lib/os/os_random.h"
#include "ppn_version.h"
#include "pool/wire/log.h"

enum { TICK_S = 5, LOG_KEY_SIZE = 8 };

struct node_log {
    struct node_pool *pool;
    struct node_time *time;
    struct node_log_hooks hooks;
    struct admission *core;
    struct admission_update update;
    struct os_timer timer; /* checks for ended leases */
    uint64_t next_key;     /* higher than all stored keys */
    uint32_t stored;       /* entries handed to the store so far */
    bool member;           /* whether this node is a member, as last reported to hooks.self */
};

/* The changes and the callback that wait for one commit. */
struct commit {
    struct node_log *log;
    uint32_t first, end; /* entries that it makes durable */
    bool made_here;
    uint32_t added_count, removed_count;
    struct ppn_node_id *added, *removed;
    node_log_done_fn *done;
    void *context;
    struct ppn_failure failure; /* of the submission itself */
};

static void check_self(struct node_log *log)
{
    struct node_pool *pool = log->pool;
    const struct admission_member *self = admission_member_by_id(log->core, &pool->identity.id);
    bool was = log->member;
    pool->log_latest = pool->log_latest || admission_member_count(log->core) < 2;
    log->member = self != NULL;
    if (self != NULL)
        (void)ppn_text_copy(pool->name, sizeof(pool->name), self->name);
    if (self != NULL && !was) {
        memcpy(pool->mesh_address, self->address, sizeof(pool->mesh_address));
        pool->network = admission_network(log->core);
        (void)ppn_text_copy(pool->network_name, sizeof(pool->network_name),
                            admission_network_name(log->core));
    }
    if (log->member != was)
        log->hooks.self(log->hooks.context, log->member);
}

static void free_commit(struct commit *commit)
{
    free(commit->added);
    free(commit->removed);
    free(commit);
}

static void on_committed(void *context, enum ppn_error error)
{
    struct commit *commit = context;
    struct node_log *log = commit->log;
    struct ppn_failure failure = commit->failure;
    if (log->pool->stopping) {
        free_commit(commit);
        return;
    }
    if (error != PPN_OK) {
        /* The core has accepted these entries, but they must not take effect unless they are
         * stored. So the daemon stops. */
        node_fatal_unwritten(log->pool, "log-write", "the admission log");
        (void)ppn_fail(&failure, error, "the entry could not be stored: %s", ppn_error_text(error));
    } else if (commit->end > commit->first || commit->added_count + commit->removed_count > 0) {
        const struct node_log_hooks *hooks = &log->hooks;
        hooks->members(hooks->context, commit->added, commit->added_count, commit->removed,
                       commit->removed_count);
        /* Pass the entries on before check_self, because they may end this node's membership. */
        hooks->committed(hooks->context, commit->first, commit->end, commit->made_here);
        check_self(log);
    }
    if (commit->done != NULL)
        commit->done(commit->context, failure.code != PPN_OK ? &failure : NULL);
    free_commit(commit);
}

/* Without memory the daemon stops, because a removed member would keep its access. */
static void keep_id(struct node_log *log, struct ppn_node_id **list, uint32_t *count,
                    const struct ppn_node_id *id)
{
    struct ppn_node_id *grown = realloc(*list, (*count + 1) * sizeof(*grown));
    if (grown == NULL) {
        node_fatal(log->pool, "log", "out of memory");
        return;
    }
    grown[(*count)++] = *id;
    *list = grown;
}

static void put_next(struct node_log *log, struct store_batch *batch, struct ppn_slice bytes)
{
    uint8_t buffer[LOG_KEY_SIZE];
    struct ppn_writer key = ppn_writer(buffer, sizeof(buffer));
    ppn_write_u64(&key, log->next_key++);
    store_batch_put(batch, STORE_LOG, ppn_written(&key), bytes);
}

static void note(struct node_log *log, const struct admission_update_item *item,
                 struct store_batch *batch, struct commit *commit)
{
    char name[PPN_FINGERPRINT_TEXT];
    switch (item->kind) {
    case ADMISSION_PERSIST:
        put_next(log, batch, item->bytes);
        return;
    case ADMISSION_MEMBER_REMOVED:
        if (admission_membership(log->core, &item->member.id) == ADMISSION_EXPIRED)
            ppn_log(PPN_LOG_WARN, "lease-over",
                    "node=%s text=\"its lease ended by the clock here: ppn seal --renew TIME\"",
                    item->member.name);
        keep_id(log, &commit->removed, &commit->removed_count, &item->member.id);
        return;
    case ADMISSION_MEMBER_ADDED:
    case ADMISSION_MEMBER_CHANGED:
        keep_id(log, &commit->added, &commit->added_count, &item->member.id);
        return;
    case ADMISSION_HEADS_CHANGED:
        return;
    case ADMISSION_EQUIVOCATION: {
        struct ppn_node_id author = admission_key_node(&item->author);
        ppn_fingerprint(&author, name);
        ppn_log(PPN_LOG_ERROR, "log-equivocation",
                "author=%s text=\"this key signed two contradicting entries: remove it\"", name);
        return;
    }
    case ADMISSION_SEAL_CONFLICT:
        ppn_log(PPN_LOG_ERROR, "log-seal-conflict",
                "text=\"two seals have the same number: an authority is running twice\"");
        return;
    case ADMISSION_FROZEN:
        ppn_log(PPN_LOG_ERROR, "log-frozen",
                "text=\"the pool moved to a newer log version: update ppn-node\"");
        return;
    }
    PPN_UNREACHABLE();
}

/* Stores the new entries of the update. on_committed then applies the changes. */
static void commit_update(struct node_log *log, bool made_here, node_log_done_fn *done,
                          void *context, const struct ppn_failure *failure)
{
    struct commit *commit = calloc(1, sizeof(*commit));
    struct store_batch batch;
    if (commit == NULL) {
        node_fatal(log->pool, "log", "out of memory");
        return;
    }
    *commit = (struct commit){.log = log, .made_here = made_here, .done = done, .context = context};
    if (failure != NULL)
        commit->failure = *failure;
    store_batch_init(&batch);
    for (uint32_t i = 0; i < log->update.count; i++)
        note(log, &log->update.items[i], &batch, commit);
    admission_update_reset(&log->update);
    commit->first = log->stored;
    commit->end = log->stored = admission_entry_count(log->core);
    store_commit(log->pool->store, &batch, on_committed, commit);
}

void node_log_settled(struct node_log *log, node_log_done_fn *done, void *context)
{
    commit_update(log, true, done, context, NULL);
}

void node_log_submit(struct node_log *log, struct ppn_slice envelope, node_log_done_fn *done,
                     void *context)
{
    struct ppn_failure failure = {0};
    enum admission_verdict verdict = admission_ingest(log->core, node_time_now(log->time), NULL,
                                                      envelope, &log->update, &failure);
    if (verdict == ADMISSION_PENDING)
        (void)ppn_fail(&failure, PPN_ERROR_CONFLICT,
                       "the entry depends on others that this node has not seen yet; try again");
    bool fine = verdict == ADMISSION_ACCEPTED || verdict == ADMISSION_KNOWN;
    commit_update(log, true, done, context, fine ? NULL : &failure);
}

enum ppn_error node_log_make_vm(const struct node_log *log, const struct admission_vm *vm,
                                struct admission_made *made, struct ppn_failure *failure)
{
    struct admission_keypair pair;
    if (!node_log_latest(log))
        return ppn_fail(
            failure, PPN_ERROR_REFUSED,
            "no other machine could be asked whether the log here is the latest. Switch on another "
            "machine of your own (not a rented one); if those are all lost, add --force");
    struct admission_signer signer = node_identity_signer(&log->pool->identity, &pair);
    enum ppn_error error =
        admission_make_vm(log->core, &signer, node_time_now(log->time), vm, made, failure);
    admission_keypair_wipe(&pair);
    return error;
}

enum ppn_error node_log_batch(struct node_log *log, const struct ppn_node_id *sender,
                              struct ppn_slice batch, bool *more, struct ppn_failure *failure)
{
    struct wire_log_reader reader;
    struct ppn_slice envelope;
    enum ppn_error error = wire_log_read_start(&reader, batch);
    if (error != PPN_OK)
        return ppn_fail(failure, error, "a malformed batch of log entries");
    *more = reader.more;
    while (error == PPN_OK && wire_log_read_next(&reader, &envelope)) {
        enum admission_verdict verdict = admission_ingest(log->core, node_time_now(log->time),
                                                          sender, envelope, &log->update, failure);
        if (verdict == ADMISSION_REFUSED)
            error = failure->code != PPN_OK ? failure->code : PPN_ERROR_REFUSED;
    }
    if (log->update.count > 0)
        commit_update(log, false, NULL, NULL, NULL);
    return error;
}

/* Removes the members whose leases have ended. */
static void on_timer(void *context)
{
    struct node_log *log = context;
    admission_tick(log->core, node_time_now(log->time), &log->update);
    if (log->update.count > 0)
        commit_update(log, true, NULL, NULL, NULL);
    os_timer_poll(&log->timer, ppn_seconds(TICK_S));
}

/* ---- open and close ---- */

struct load {
    struct node_log *log;
    enum ppn_error error;
    struct ppn_failure *failure;
};

static bool load_entry(void *context, struct ppn_slice key, struct ppn_slice value,
                       enum ppn_error error)
{
    struct load *load = context;
    struct ppn_failure why = {0};
    if (error == PPN_ERROR_VERSION) {
        load->error = ppn_fail(load->failure, error,
                               "a newer ppn-node wrote the admission log here (this is " PPN_VERSION
                               "): upgrade ppn-node on this machine. Nothing was changed");
        return false;
    }
    if (error != PPN_OK || key.size != LOG_KEY_SIZE) {
        load->error = ppn_fail_with(load->failure, PPN_ERROR_CORRUPT, PPN_NEXT(REJOIN),
                                    "the stored admission log is damaged. To give the machine a "
                                    "new identity, keeping its VMs and their disks: {next}");
        return false;
    }
    load->log->next_key = ppn_read_u64(key.data) + 1;
    if (admission_ingest(load->log->core, node_time_now(load->log->time), NULL, value,
                         &load->log->update, &why) == ADMISSION_REFUSED) {
        load->error = ppn_fail_with(load->failure, PPN_ERROR_CORRUPT, PPN_NEXT(REJOIN),
                                    "a stored entry of the admission log does not verify (%.100s); "
                                    "to get a new identity and keep the VMs: {next}",
                                    why.text);
        return false;
    }
    return true;
}

enum ppn_error node_log_open(const struct node_log_config *config, struct node_log **out,
                             struct ppn_failure *failure)
{
    struct node_pool *pool = config->pool;
    struct node_log *log = calloc(1, sizeof(*log));
    if (log == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    struct admission_config core = {.network = pool->network, .seed = pool->boot};
    struct load load = {.log = log, .failure = failure};
    log->pool = pool;
    log->time = config->time;
    log->hooks = config->hooks;
    log->core = admission_new(&core);
    pool->log = log->core;
    os_timer_init(&log->timer, pool->loop, on_timer, log);
    enum ppn_error error =
        log->core == NULL
            ? ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory")
            : store_scan(pool->store, STORE_LOG, ppn_slice(NULL, 0), load_entry, &load);
    if (error == PPN_OK)
        error = load.error;
    if (error != PPN_OK) {
        node_log_close(log);
        return error;
    }
    admission_update_reset(&log->update);
    log->stored = admission_entry_count(log->core);
    os_timer_after(&log->timer, ppn_seconds(TICK_S));
    *out = log;
    return PPN_OK;
}

bool node_log_admin(const struct node_log *log, const struct ppn_node_id *id)
{
    struct admission_key key = admission_node_key(id);
    const struct admission_admin *admin = admission_admin_by_key(log->core, &key);
    return admin != NULL && admin->live;
}

void node_log_close(struct node_log *log)
{
    if (log == NULL)
        return;
    if (log->timer.loop != NULL)
        os_timer_stop(&log->timer);
    admission_update_free(&log->update);
    admission_free(log->core);
    free(log);
}

bool node_log_latest(const struct node_log *log)
{
    return log->pool->log_latest;
}

enum ppn_error node_log_check_latest(const struct node_log *log, struct ppn_failure *failure)
{
    return node_log_latest(log)
               ? PPN_OK
               : ppn_fail(
                     failure, PPN_ERROR_BUSY,
                     "the log of %s may be out of date: check that another machine in the pool is "
                     "on (one with the `operate` permission, if there is one), and try again",
                     log->pool->name);
}

bool node_log_may_vouch(const struct node_pool *pool, const struct ppn_node_id *peer)
{
    struct node_member member;
    uint32_t cursor = 0;
    if (node_member_operates(pool, peer))
        return true;
    while (node_member_next(pool, &cursor, &member)) {
        if ((member.rights & PPN_RIGHT_OPERATE) != 0 &&
            !ppn_node_id_equal(&member.id, &pool->identity.id))
            return false;
    }
    return true;
}

void node_log_set_latest(struct node_log *log)
{
    log->pool->log_latest = true;
}

void node_log_start(struct node_log *log)
{
    check_self(log);
}

enum ppn_error node_log_pin(struct node_log *log, const struct ppn_hash *network,
                            struct ppn_failure *failure)
{
    struct admission_config config = {.network = *network, .seed = log->pool->boot};
    if (admission_founded(log->core)) {
        struct ppn_hash own = admission_network(log->core);
        if (ppn_hash_equal(&own, network))
            return PPN_OK;
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "this machine belongs to another pool");
    }
    struct admission *core = admission_new(&config);
    if (core == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    admission_free(log->core);
    log->core = core;
    log->pool->log = core;
    log->pool->network = *network;
    return PPN_OK;
}

static enum ppn_error ingest_now(struct node_log *log, const struct admission_made *made,
                                 struct store_batch *batch, struct ppn_failure *failure)
{
    struct commit unused = {.log = log};
    admission_update_reset(&log->update);
    if (admission_ingest(log->core, node_time_now(log->time), NULL, admission_made_slice(made),
                         &log->update, failure) != ADMISSION_ACCEPTED)
        return failure->code != PPN_OK ? failure->code : PPN_ERROR_REFUSED;
    for (uint32_t i = 0; i < log->update.count; i++)
        note(log, &log->update.items[i], batch, &unused);
    free(unused.added);
    free(unused.removed);
    admission_update_reset(&log->update);
    return PPN_OK;
}

_Static_assert((int)NODE_RECOVERY_KEYS_MAX == (int)ADMISSION_RECOVERY_MAX &&
                   (int)NODE_PUBLIC_KEY_SIZE == (int)ADMISSION_KEY_SIZE,
               "what options take, the genesis holds");

static void fill_genesis(const struct node_options *options, const char *network,
                         const struct admission_key *signer, struct admission_genesis *genesis)
{
    *genesis =
        (struct admission_genesis){.root_count = 1, .roots = {*signer}, .guests = options->guests};
    (void)ppn_text_copy(genesis->network, sizeof(genesis->network), network);
    os_random_bytes(genesis->nonce, sizeof(genesis->nonce));
    if (options->admin_elsewhere) {
        memcpy(genesis->roots[1].bytes, options->admin_key, sizeof(genesis->roots[1].bytes));
        genesis->root_count = 2;
    }
    genesis->recovery_count = options->recovery_count;
    genesis->recovery_needed = genesis->recovery_count > 0;
    for (uint32_t i = 0; i < genesis->recovery_count; i++) {
        struct admission_key key;
        memcpy(key.bytes, options->recovery[i], sizeof(key.bytes));
        genesis->recovery[i] = admission_recovery_hash(admission_crypto_sodium(), &key);
    }
}

/* The key that signs the first entries: this node's admin key. If the admin key is on another
 * machine, it is a temporary key. That key removes itself, and is erased before any other node sees
 * the network. */
static void founding_key(const struct node_pool *pool, struct admission_keypair *pair)
{
    uint8_t seed[ADMISSION_SEED_SIZE];
    if (pool->options.admin_elsewhere) {
        os_random_bytes(seed, sizeof(seed));
        admission_keypair_from_seed(seed, pair);
        sodium_memzero(seed, sizeof(seed));
        return;
    }
    PPN_ASSERT(pool->identity.has_admin);
    memcpy(pair->key.bytes, pool->identity.admin_id.bytes, sizeof(pair->key.bytes));
    memcpy(pair->secret, pool->identity.admin_secret, sizeof(pair->secret));
}

static enum ppn_error make_first(struct node_log *log, const char *network,
                                 const struct admission_signer *signer, struct store_batch *batch,
                                 struct ppn_failure *failure)
{
    static struct admission_made made;
    struct node_pool *pool = log->pool;
    bool elsewhere = pool->options.admin_elsewhere;
    struct ppn_wall now = node_time_now(log->time);
    struct admission_genesis genesis;
    struct admission_admit admit = {.node = pool->identity.id,
                                    .rights = (elsewhere ? PPN_RIGHTS_RENTED : PPN_RIGHTS_OWN) |
                                              PPN_RIGHT_RELAY};
    struct admission_admin_remove retire = {.key = signer->key};
    memcpy(admit.wg_key, pool->identity.wg_public, sizeof(admit.wg_key));
    (void)ppn_text_copy(admit.name, sizeof(admit.name), pool->name);
    fill_genesis(&pool->options, network, &signer->key, &genesis);
    enum ppn_error error = admission_make_genesis(NULL, (struct admission_authors){signer, 1}, now,
                                                  &genesis, &made, failure);
    if (error == PPN_OK)
        error = ingest_now(log, &made, batch, failure);
    if (error == PPN_OK)
        error = admission_make_admit(log->core, signer, now, &admit, &made, failure);
    if (error == PPN_OK)
        error = ingest_now(log, &made, batch, failure);
    if (error == PPN_OK && elsewhere)
        error = admission_make_admin_remove(log->core, signer, now, &retire, &made, failure);
    if (error == PPN_OK && elsewhere)
        error = ingest_now(log, &made, batch, failure);
    return error;
}

enum ppn_error node_log_found(struct node_log *log, const char *network,
                              struct ppn_failure *failure)
{
    struct admission_keypair pair;
    struct store_batch batch;
    founding_key(log->pool, &pair);
    struct admission_signer signer = admission_keypair_signer(&pair);
    store_batch_init(&batch);
    enum ppn_error error = make_first(log, network, &signer, &batch, failure);
    admission_keypair_wipe(&pair);
    if (error != PPN_OK) {
        store_batch_free(&batch);
        return error;
    }
    error = store_commit_sync(log->pool->store, &batch);
    if (error != PPN_OK)
        return ppn_fail(failure, error, "cannot write the new pool's log: %s",
                        ppn_error_text(error));
    log->stored = admission_entry_count(log->core);
    return PPN_OK;
}
