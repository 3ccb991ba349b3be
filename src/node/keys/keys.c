// SPDX-License-Identifier: ISC

/* Runs the core, and carries out its updates. */

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_random.h"
#include "node/keys/keys_internal.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "pool/wire/keys.h"
#include "vm/host/state/vm_keys.h"
#include "vm/host/vm_host.h"

#define SEALING_FILE "sealing"

_Static_assert((int)NODE_KEYS_PHRASE_S == (int)KEYS_PHRASE_S,
               "the header and the core agree on this time");

static struct ppn_instant now_of(const struct node_keys *keys)
{
    return os_now(keys->config.pool->loop);
}

/* The sealing key uses the helpers that are named for the pool key, so a machine that is not sealed
 * can choose them. That does not give it the key, because only sealed machines store shares. */
static void follow_helpers(struct node_keys *keys)
{
    const struct keys_view *wanted = &keys->pool_keys->view;
    struct keys_change change = {.sets_helpers = true, .named_count = wanted->named_count};
    uint32_t culprit;
    memcpy(change.named, wanted->named, sizeof(change.named));
    if (wanted->on && keys->view.on && keys_view_opens(&keys->view, 0, 0) &&
        memcmp(wanted->named, keys->view.named, sizeof(wanted->named)) != 0 &&
        ppn_due(keys->follow_at, now_of(keys)) &&
        keys_change(keys->core, &change, &culprit, now_of(keys)) == PPN_OK)
        keys->follow_at = ppn_after(now_of(keys), ppn_seconds(KEYS_SETTLE_S));
}

static void on_tick(void *context)
{
    struct node_keys *keys = context;
    node_keys_relock(keys);
    if (node_keys_attests(keys))
        follow_helpers(keys);
    node_keys_members(keys);
}

enum ppn_error node_keys_frame(struct node_keys *keys, struct node_link *link,
                               const struct wire_peer_frame *frame)
{
    static struct keys_message message;
    enum ppn_error error = wire_keys_decode(frame->keys, &message);
    if (error != PPN_OK)
        return error == PPN_ERROR_VERSION ? PPN_ERROR_UNSUPPORTED : error;
    if (frame->kind == WIRE_PEER_SEALING)
        keys = node_keys_open_sealing(keys) ? keys->sealing : NULL;
    if (keys == NULL)
        return PPN_OK;

    keys_receive(keys->core, node_link_peer(link), &message, node_keys_refreshed(keys));
    if (keys_observation_outdated(keys->core, node_link_peer(link)))
        keys->config.observe(keys->config.context, node_link_peer(link));
    return PPN_OK;
}

void node_keys_want(struct node_keys *keys, const struct ppn_vm_lock *lock)
{
    if (ppn_vm_lock_sealed(lock)) {
        if (!node_keys_open_sealing(keys))
            return;
        keys = keys->sealing;
    }
    for (uint32_t i = 0; i < keys->wanted_count; i++) {
        if (memcmp(&keys->wanted[i], lock, sizeof(*lock)) == 0)
            return;
    }
    if (keys->wanted_count < NODE_KEYS_WANTED_MAX)
        keys->wanted[keys->wanted_count++] = *lock;
    node_keys_turn_soon(keys);
}

/* ---- the file ---- */

static void write_file(void *context)
{
    struct node_keys *keys = context;
    keys->write_result = (struct ppn_failure){0};
    keys->write_result.code = node_release_write(&keys->file, keys->writing, &keys->write_result);
}

static void on_written(void *context, bool cancelled)
{
    struct node_keys *keys = context;
    const struct keys_stored *stored = keys->writing;
    uint32_t shares = 0;
    if (cancelled)
        (void)ppn_fail(&keys->write_result, PPN_ERROR_BUSY, "the node is busy: try again");
    for (uint32_t i = 0; i < stored->count; i++)
        shares += !KEYS_NONE(&stored->members[i].share.helper);
    if (keys->write_result.code == PPN_OK)
        ppn_log(PPN_LOG_INFO, "keys-stored",
                "revision=%" PRIu64 " shares=%" PRIu32 " release_keys=%d%s",
                stored->settings.revision, shares,
                !KEYS_NONE(&stored->release) + !KEYS_NONE(&stored->earlier), node_keys_label(keys));
    else if (keys->write_failure.code == PPN_OK)
        ppn_log(PPN_LOG_WARN, "keys-unstored", "text=\"%s\"", keys->write_result.text);
    keys->write_failure = keys->write_result;
    keys_written(keys->core, keys->write_failure.code, now_of(keys));
    node_keys_turn_soon(keys);
}

static void send_message(struct node_keys *keys, const struct keys_update *update)
{
    static uint8_t bytes[WIRE_KEYS_MAX];
    char scratch[PPN_FINGERPRINT_TEXT];
    const struct keys_message *message = update->message;
    const char *to = node_member_name(keys->config.pool, &update->to, scratch);
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_keys_encode(message, &writer);
    PPN_ASSERT(error == PPN_OK);
    struct wire_peer_frame frame = {.kind = message->attests ? WIRE_PEER_SEALING : WIRE_PEER_KEYS,
                                    .keys = ppn_written(&writer)};
    if (node_peers_send(keys->config.peers, &update->to, &frame) != PPN_OK)
        return;
    if (!KEYS_NONE(&message->answer))
        ppn_log(PPN_LOG_INFO, "keys-helped", "node=%s%s", to, node_keys_label(keys));
    if (!KEYS_NONE(&message->attestation.delivered_key.helper))
        ppn_log(PPN_LOG_INFO, "keys-given", "node=%s key=sealing", to);
    if (message->sent_count > 0)
        ppn_log(PPN_LOG_INFO, "keys-given", "node=%s shares=%" PRIu32, to, message->sent_count);
}

static void finish_order(struct node_keys *keys, const struct keys_update *update)
{
    struct ppn_failure failure = keys->write_failure;
    node_keys_done_fn *done = keys->done;
    char scratch[PPN_FINGERPRINT_TEXT];
    keys->done = NULL;
    if (update->error == PPN_ERROR_UNAUTHORIZED)
        (void)ppn_fail_with(&failure, update->error,
                            PPN_NEXT(UNLOCK_PHRASE, keys->config.pool->name),
                            "this needs the pool's key, and %s. Enter the recovery phrase with "
                            "{next}, then run this again",
                            update->why == KEYS_WHY_AWAY ? "this machine is on another network"
                                                         : "no helper answers");
    else if (update->error == PPN_ERROR_UNREACHABLE)
        (void)ppn_fail_with(&failure, update->error, PPN_NEXT(LIST_NODES),
                            "%s does not answer; see {next}, and try again",
                            node_member_name(keys->config.pool, &keys->unlocking, scratch));
    else if (update->error == PPN_ERROR_BUSY)
        (void)node_keys_explain(keys, update->error, &failure);
    if (done != NULL)
        done(keys->done_context, update->error == PPN_OK ? NULL : &failure);
}

static void carry_out(struct node_keys *keys, const struct keys_update *update)
{
    switch (update->kind) {
    case KEYS_DO_WRITE:
        keys->writing = update->stored;
        if (os_worker_submit(keys->config.pool->worker, write_file, on_written, keys) != PPN_OK)
            on_written(keys, true);
        return;
    case KEYS_DO_SEND:
        send_message(keys, update);
        return;
    case KEYS_DO_OPEN:
    case KEYS_DO_REFUSE:
        node_keys_answer_wanted(keys, update);
        return;
    case KEYS_DO_RETRY:
        vm_keys_retry(keys->host);
        return;
    case KEYS_DO_FORGET:
        vm_keys_forget(keys->host);
        return;
    case KEYS_DO_QUOTE:
        node_keys_quote(keys, &update->nonce);
        return;
    case KEYS_DO_FINISH:
        finish_order(keys, update);
        return;
    }
}

static void tell_changes(struct node_keys *keys)
{
    static struct keys_view view;
    const struct node_pool *pool = keys->config.pool;
    const struct ppn_node_id *rival = keys_rival(keys->core);
    char scratch[PPN_FINGERPRINT_TEXT];
    if (rival != NULL && !keys->told_rival)
        ppn_log(PPN_LOG_WARN, "keys-differ",
                "node=%s text=\"it has another pool key. On the machine that is wrong, enter the "
                "correct recovery phrase: sudo ppn unlock --recovery-phrase\"",
                node_member_name(pool, rival, scratch));
    keys->told_rival = rival != NULL;
    node_keys_view(keys, &view);
    view.phrase_s = view.phrase_s != 0;
    if (ppn_slice_equal(ppn_slice(&view, sizeof(view)), ppn_slice(&keys->view, sizeof(view))))
        return;
    for (uint32_t i = 0; i < view.member_count; i++) {
        int was = keys_view_find(&keys->view, &view.members[i].id);
        if (!node_keys_attests(keys) && view.members[i].away &&
            (was < 0 || !keys->view.members[was].away))
            ppn_log(PPN_LOG_WARN, "keys-away", "node=%s text=\"it is on another network\"",
                    node_member_name(pool, &view.members[i].id, scratch));
    }
    bool matters = view.on || keys->view.on;
    memcpy(&keys->view, &view, sizeof(view));
    if (matters)
        keys->config.changed(keys->config.context);
}

static void take_turn(void *context)
{
    struct node_keys *keys = context;
    struct keys_update update;
    if (keys->host == NULL)
        return;
    /* The network is checked first, so that no message claims a session that has ended. */
    if (keys_settings(keys->core) != NULL)
        node_keys_poll_router(keys, false);
    node_keys_sort_wanted(keys);
    while (keys_next(keys->core, now_of(keys), &update))
        carry_out(keys, &update);
    tell_changes(keys);
    if (node_keys_attests(keys))
        node_sealing_watch(keys);
    struct ppn_duration pause = keys_pause(keys->core, now_of(keys));
    struct ppn_instant at = ppn_after(now_of(keys), pause);
    if (pause.ns != 0 && (!os_timer_armed(&keys->tick) || ppn_before(at, keys->tick_at))) {
        keys->tick_at = at;
        os_timer_at(&keys->tick, at);
    }
}

static enum ppn_error load(struct node_keys *keys, struct ppn_failure *failure)
{
    struct keys_stored stored;
    struct keys_random seed;
    struct ppn_failure why = {0};
    enum ppn_error error =
        node_release_read(&keys->file, keys->config.pool->options.state_dir,
                          node_keys_attests(keys) ? SEALING_FILE : "release", &stored, &why);
    os_random_bytes(&seed, sizeof(seed));
    keys_init(keys->core, error == PPN_OK ? &stored : NULL, !keys->file.in_sync, &seed);
    sodium_memzero(&stored, sizeof(stored));
    sodium_memzero(&seed, sizeof(seed));
    if (error == PPN_ERROR_CORRUPT)
        ppn_log(PPN_LOG_ERROR, "keys-damaged", "text=\"%s\"", why.text);
    else if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        return ppn_fail_with(failure, error, why.advice, "%s", why.text);
    return PPN_OK;
}

static enum ppn_error open_instance(const struct node_keys_config *config,
                                    struct node_keys *pool_keys, struct node_keys **out,
                                    struct ppn_failure *failure)
{
    struct node_keys *keys = calloc(1, sizeof(*keys));
    struct keys *core = keys != NULL && sodium_init() >= 0 ? sodium_malloc(keys_size()) : NULL;
    if (core == NULL) {
        free(keys);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    keys->config = *config;
    keys->core = core;
    keys->pool_keys = pool_keys;
    os_timer_init(&keys->tick, config->pool->loop, on_tick, keys);
    os_closure_init(&keys->turn, take_turn, keys);
    *out = keys;
    enum ppn_error error = load(keys, failure);
    if (pool_keys != NULL)
        node_keys_read_boot(keys);
    return error;
}

/* Most pools have no sealed machine, so the second instance is opened only when needed. This saves
 * memory. */
enum ppn_error node_keys_open(const struct node_keys_config *config, struct node_keys **out,
                              struct ppn_failure *failure)
{
    char path[OS_PATH_MAX];
    enum ppn_error error = open_instance(config, NULL, out, failure);
    if (error == PPN_OK &&
        os_path_join(path, sizeof(path), config->pool->options.state_dir, SEALING_FILE) == PPN_OK &&
        os_file_exists(path))
        error = open_instance(config, *out, &(*out)->sealing, failure);
    return error;
}

bool node_keys_open_sealing(struct node_keys *keys)
{
    struct ppn_failure unused;
    if (keys->sealing != NULL)
        return true;
    if (open_instance(&keys->config, keys, &keys->sealing, &unused) != PPN_OK) {
        node_keys_close(keys->sealing);
        keys->sealing = NULL;
    }
    node_keys_serve(keys->sealing, keys->host);
    return keys->sealing != NULL;
}

void node_keys_serve(struct node_keys *keys, struct vm_host *host)
{
    for (; keys != NULL; keys = keys->sealing) {
        keys->host = host;
        if (host != NULL)
            os_timer_after(&keys->tick, ppn_ms(0));
    }
}

void node_keys_close(struct node_keys *keys)
{
    while (keys != NULL) {
        struct node_keys *next = keys->sealing;
        os_child_kill(keys->quoting);
        os_timer_stop(&keys->tick);
        os_defer_cancel(keys->config.pool->loop, &keys->turn);
        sodium_free(keys->core);
        free(keys);
        keys = next;
    }
}
