// SPDX-License-Identifier: ISC
#include "node/membership/rekey.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "node/membership/key_turns.h"
#include "node/pool/pool.h"
#include "lib/os/os_clock.h"
#include "wg/device.h"

enum { LOOK_MS = 1000 };

struct node_rekey {
    struct node_pool *pool;
    struct node_log *log;
    struct node_rekey_hooks hooks;
    struct node_key_turns turns;
    struct os_timer timer;
    bool working; /* a key is being written, or its entry is being submitted */
    node_log_done_fn *done;
    void *context; /* of done */
};

/* A file operation in a worker thread. */
struct job {
    struct node_rekey *rekey;
    bool settle;
    char directory[NODE_PATH_MAX + 1];
    uint8_t key[NODE_WG_KEY_SIZE];
    enum ppn_error error;
    struct ppn_failure failure;
};

static const struct admission_member *self_of(const struct node_pool *pool)
{
    return admission_member_by_id(pool->log, &pool->identity.id);
}

/* Whether the log names the next key. */
static bool named(const struct node_pool *pool)
{
    const struct admission_member *self = self_of(pool);
    return pool->identity.has_next && self != NULL &&
           memcmp(self->wg_key, pool->identity.next_public, NODE_WG_KEY_SIZE) == 0;
}

bool node_rekey_key_lost(const struct node_pool *pool)
{
    const struct admission_member *self = self_of(pool);
    return self != NULL && !named(pool) &&
           memcmp(self->wg_key, pool->identity.wg_public, NODE_WG_KEY_SIZE) != 0;
}

void node_rekey_keys(const struct node_rekey *rekey, uint8_t private_key[static 32],
                     uint8_t public_key[static 32])
{
    const struct node_identity *identity = &rekey->pool->identity;
    bool next = rekey->turns.next && identity->has_next;
    memcpy(private_key, next ? identity->next_private : identity->wg_private, NODE_WG_KEY_SIZE);
    memcpy(public_key, next ? identity->next_public : identity->wg_public, NODE_WG_KEY_SIZE);
}

static void use(struct node_rekey *rekey, bool next)
{
    uint8_t private_key[NODE_WG_KEY_SIZE], public_key[NODE_WG_KEY_SIZE];
    node_key_turns_use(&rekey->turns, next, os_now(rekey->pool->loop), os_clock_wall());
    node_rekey_keys(rekey, private_key, public_key);
    rekey->hooks.use(rekey->hooks.context, private_key);
    sodium_memzero(private_key, sizeof(private_key));
    ppn_log(PPN_LOG_INFO, "wireguard-key", "use=%s", next ? "new" : "old");
}

/* Whether a member has reached this node with the device's present key. Also true if there is no
 * other member. */
static bool met(const struct node_rekey *rekey)
{
    const struct node_pool *pool = rekey->pool;
    struct node_member member;
    uint32_t cursor = 0, others = 0;
    while (node_member_next(pool, &cursor, &member)) {
        struct node_key_meeting meeting = {.alive = node_member_alive(pool, &member.id)};
        if (ppn_node_id_equal(&member.id, &pool->identity.id))
            continue;
        others++;
        meeting.shook_hands =
            rekey->hooks.handshake(rekey->hooks.context, &member.id, &meeting.age);
        if (node_key_turns_met(&rekey->turns, os_now(pool->loop), &meeting))
            return true;
    }
    return others == 0;
}

static void work(void *context)
{
    struct job *job = context;
    job->error = job->settle ? node_identity_settle_next(job->directory, job->key, &job->failure)
                             : node_identity_write_next(job->directory, job->key, &job->failure);
}

static void free_job(struct job *job)
{
    sodium_memzero(job, sizeof(*job));
    free(job);
}

static enum ppn_error submit_job(struct node_rekey *rekey, bool settle,
                                 const uint8_t key[static NODE_WG_KEY_SIZE], os_work_done_fn *done)
{
    struct job *job = calloc(1, sizeof(*job));
    if (job == NULL)
        return PPN_ERROR_NO_MEMORY;
    job->rekey = rekey;
    job->settle = settle;
    (void)ppn_text_copy(job->directory, sizeof(job->directory), rekey->pool->options.state_dir);
    memcpy(job->key, key, NODE_WG_KEY_SIZE);
    enum ppn_error error = os_worker_submit(rekey->pool->worker, work, done, job);
    if (error != PPN_OK)
        free_job(job);
    rekey->working = error == PPN_OK;
    return error;
}

static void on_settled(void *context, bool cancelled)
{
    struct job *job = context;
    struct node_rekey *rekey = job->rekey;
    struct node_pool *pool = rekey->pool;
    rekey->working = false;
    if (!cancelled && !pool->stopping && job->error == PPN_OK) {
        node_identity_use_next(&pool->identity);
        rekey->turns.next = rekey->turns.named = false;
        ppn_log(PPN_LOG_INFO, "wireguard-key", "use=new text=\"the old one is gone\"");
    } else if (!cancelled && !pool->stopping) {
        ppn_log(PPN_LOG_ERROR, "wireguard-key", "cause=\"%s\"", job->failure.text);
        os_timer_after(&rekey->timer, ppn_seconds(NODE_KEY_TURN_S));
    }
    free_job(job);
}

static void look(void *context)
{
    struct node_rekey *rekey = context;
    struct node_pool *pool = rekey->pool;
    if (!pool->identity.has_next || rekey->working)
        return;
    bool device = rekey->hooks.device(rekey->hooks.context);
    switch (node_key_turns_act(&rekey->turns, os_now(pool->loop), device, met(rekey))) {
    case NODE_KEY_REST:
        return;
    case NODE_KEY_LOOK:
        break;
    case NODE_KEY_SWAP:
        use(rekey, !rekey->turns.next);
        break;
    case NODE_KEY_SETTLE:
        if (submit_job(rekey, true, pool->identity.next_private, on_settled) == PPN_OK)
            return;
        break;
    }
    os_timer_after(&rekey->timer, ppn_ms(LOOK_MS));
}

void node_rekey_check(struct node_rekey *rekey)
{
    const struct node_pool *pool = rekey->pool;
    if (!pool->identity.has_next)
        return;
    if (node_key_turns_named(&rekey->turns, named(pool), os_now(pool->loop), os_clock_wall()))
        os_timer_at(&rekey->timer, rekey->turns.until);
    else if (!os_timer_armed(&rekey->timer))
        os_timer_after(&rekey->timer, ppn_ms(LOOK_MS));
}

/* ---- the user asks for a new key ---- */

static void answer(void *context, const struct ppn_failure *failure)
{
    struct node_rekey *rekey = context;
    rekey->working = false;
    if (failure == NULL)
        node_rekey_check(rekey);
    rekey->done(rekey->context, failure);
}

static void submit(struct node_rekey *rekey)
{
    static struct admission_made made;
    struct node_pool *pool = rekey->pool;
    struct admission_keypair pair;
    struct admission_rekey next;
    struct ppn_failure why = {0};
    struct admission_signer signer = node_identity_signer(&pool->identity, &pair);
    admission_wg_prove(pool->identity.next_private, &pool->network, &pool->identity.id, next.wg_key,
                       &next.wg_proof);
    enum ppn_error error =
        admission_make_rekey(pool->log, &signer, os_clock_wall(), &next, &made, &why);
    admission_keypair_wipe(&pair);
    if (error != PPN_OK)
        answer(rekey, &why);
    else
        node_log_submit(rekey->log, admission_made_slice(&made), answer, rekey);
}

static void on_written(void *context, bool cancelled)
{
    struct job *job = context;
    struct node_rekey *rekey = job->rekey;
    if (cancelled || rekey->pool->stopping) {
        free_job(job);
        return;
    }
    struct ppn_failure failure = job->failure;
    enum ppn_error error = job->error;
    if (error == PPN_OK)
        node_identity_set_next(&rekey->pool->identity, job->key);
    free_job(job);
    if (error == PPN_OK)
        submit(rekey);
    else
        answer(rekey, &failure);
}

/* Whether another member is alive, or there is none. The entry must reach a member while the old
 * key is still in use. */
static bool heard(const struct node_pool *pool)
{
    struct node_member member;
    uint32_t cursor = 0, others = 0, alive = 0;
    while (node_member_next(pool, &cursor, &member)) {
        if (ppn_node_id_equal(&member.id, &pool->identity.id))
            continue;
        others++;
        alive += node_member_alive(pool, &member.id);
    }
    return others == 0 || alive > 0;
}

static enum ppn_error may_begin(const struct node_rekey *rekey, struct ppn_failure *why)
{
    const struct node_pool *pool = rekey->pool;
    if (pool->phase != NODE_MEMBER)
        return ppn_fail(why, PPN_ERROR_CONFLICT, "this machine is not a member of a pool now");
    if (rekey->working || named(pool))
        return ppn_fail(why, PPN_ERROR_BUSY,
                        "the key is already being changed; try again in a minute");
    if (!heard(pool))
        return ppn_fail(why, PPN_ERROR_CONFLICT,
                        "no other member is alive to receive the new key; try again when one is");
    if (!rekey->hooks.device(rekey->hooks.context))
        return ppn_fail(why, PPN_ERROR_BUSY, "the mesh is starting; try again in a moment");
    return node_log_check_latest(rekey->log, why);
}

void node_rekey_begin(struct node_rekey *rekey, node_log_done_fn *done, void *context)
{
    struct ppn_failure why = {0};
    uint8_t private_key[NODE_WG_KEY_SIZE];
    struct wg_key public_key;
    if (may_begin(rekey, &why) != PPN_OK) {
        done(context, &why);
        return;
    }
    rekey->done = done;
    rekey->context = context;
    rekey->working = true;
    if (rekey->pool->identity.has_next) { /* left from an interrupted attempt */
        submit(rekey);
        return;
    }
    wg_key_pair(private_key, &public_key);
    enum ppn_error error = submit_job(rekey, false, private_key, on_written);
    sodium_memzero(private_key, sizeof(private_key));
    if (error != PPN_OK) {
        (void)ppn_fail(&why, error, "the new key could not be written: %s", ppn_error_text(error));
        answer(rekey, &why);
    }
}

/* ---- open and close ---- */

struct node_rekey *node_rekey_open(const struct node_rekey_config *config)
{
    struct node_pool *pool = config->pool;
    struct node_rekey *rekey = calloc(1, sizeof(*rekey));
    if (rekey == NULL)
        return NULL;
    rekey->pool = pool;
    rekey->log = config->log;
    rekey->hooks = config->hooks;
    os_timer_init(&rekey->timer, pool->loop, look, rekey);
    rekey->turns.named = named(pool);
    node_key_turns_use(&rekey->turns, rekey->turns.named, os_now(pool->loop), os_clock_wall());
    if (rekey->turns.next)
        os_timer_after(&rekey->timer, ppn_ms(LOOK_MS));
    return rekey;
}

void node_rekey_close(struct node_rekey *rekey)
{
    if (rekey == NULL)
        return;
    os_timer_stop(&rekey->timer);
    free(rekey);
}
