// SPDX-License-Identifier: ISC
#include "services/monitor/alert_channel.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/host.h"
#include "lib/base/log.h"
#include "lib/os/os_child.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_process.h"
#include "lib/os/os_random.h"
#include "node/pool/pool.h"
#include "services/monitor/core/message.h"

enum {
    COMPARE_S = 30,
    KEY_MAX = 8 + PPN_NAME_MAX,
    CAUSE_MAX = PPN_FAILURE_TEXT_MAX - 1 /* the log and a test show more than the ledger keeps */
};

struct node_channel_write {
    struct node_channel *channel; /* NULL if the channel was closed */
    uint64_t digest;
};

static const struct node_pool *pool_of(const struct node_channel *channel)
{
    return channel->senders->pool;
}

static struct wire_alert state_of(const struct node_channel *channel, bool with_ledger)
{
    struct wire_alert alert = {.type = WIRE_ALERT_NOTIFIER,
                               .revision = channel->revision,
                               .phase = channel->notifier.phase,
                               .has_ledger = with_ledger};
    memcpy(alert.channel, channel->name, sizeof(alert.channel));
    return alert;
}

/* ---- the disk ---- */

static struct ppn_slice key_of(const struct node_channel *channel, char key[static KEY_MAX])
{
    return ppn_slice(key, (size_t)snprintf(key, KEY_MAX, "told:%s", channel->name));
}

static void on_stored(void *context, enum ppn_error error)
{
    struct node_channel_write *write = context;
    if (write->channel != NULL && error == PPN_OK)
        write->channel->stored = write->digest;
    if (write->channel != NULL)
        write->channel->write = NULL;
    free(write);
}

/* After a failure the next step tries again. */
static void store_ledger(struct node_channel *channel)
{
    const struct alert_ledger *ledger = &channel->notifier.ledger;
    uint64_t digest = alert_ledger_digest(ledger, true);
    if (digest == channel->stored || channel->write != NULL)
        return;
    char key[KEY_MAX];
    struct store_batch batch;
    struct wire_alert alert = state_of(channel, true);
    uint8_t *bytes = malloc(WIRE_ALERT_MAX);
    channel->write = bytes != NULL ? malloc(sizeof(*channel->write)) : NULL;
    if (channel->write != NULL) {
        struct ppn_writer writer = ppn_writer(bytes, WIRE_ALERT_MAX);
        enum ppn_error error = wire_alert_encode(&alert, ledger, ledger->count, &writer);
        PPN_ASSERT(error == PPN_OK);
        *channel->write = (struct node_channel_write){channel, digest};
        store_batch_init(&batch);
        store_batch_put(&batch, STORE_META, key_of(channel, key), ppn_written(&writer));
        store_commit(pool_of(channel)->store, &batch, on_stored, channel->write);
    }
    free(bytes);
}

static void load_ledger(void *context, struct ppn_slice bytes)
{
    struct node_channel *channel = context;
    struct alert_ledger *ledger = &channel->notifier.ledger;
    struct wire_alert alert;
    if (wire_alert_decode(bytes, &alert, ledger) != PPN_OK || alert.revision != channel->revision)
        memset(ledger, 0, sizeof(*ledger));
    channel->stored = alert_ledger_digest(ledger, true);
}

/* ---- the other senders ---- */

static bool has_channel(const struct node_channel *channel, const struct node_sender *sender)
{
    return channel->for_all || sender->trusted;
}

static void announce(const struct node_channel *channel, bool with_ledger)
{
    const struct node_senders *senders = channel->senders;
    struct wire_alert alert = state_of(channel, with_ledger);
    for (uint32_t i = 0; i < senders->count && has_channel(channel, &senders->list[i]); i++)
        node_senders_send(senders, &senders->list[i].id, &alert, &channel->notifier.ledger);
}

/* Sends the ledger's digest to each new sender, and periodically to a random one. Returns this
 * node's rank, or NODE_SENDERS_MAX if it is not a sender. */
static uint32_t compare(struct node_channel *channel, struct ppn_instant now)
{
    const struct node_senders *senders = channel->senders;
    struct wire_alert alert = state_of(channel, false);
    uint32_t rank = NODE_SENDERS_MAX, chosen = NODE_SENDERS_MAX;
    if (ppn_due(channel->compare_at, now) && senders->count > 0) {
        channel->compare_at = ppn_after(now, ppn_seconds(COMPARE_S));
        chosen = (uint32_t)(os_random_u64() % senders->count);
    }
    for (uint32_t i = 0; i < senders->count && has_channel(channel, &senders->list[i]); i++) {
        if (ppn_node_id_equal(&senders->list[i].id, &channel->notifier.self))
            rank = i;
        else if (senders->list[i].fresh || i == chosen)
            node_senders_send(senders, &senders->list[i].id, &alert, &channel->notifier.ledger);
    }
    return rank;
}

void node_channel_hear(struct node_channel *channel, const struct ppn_node_id *from,
                       const struct wire_alert *alert, const struct alert_ledger *ledger)
{
    const struct node_pool *pool = pool_of(channel);
    struct alert_ledger *own = &channel->notifier.ledger;
    bool vms = node_member_operates(pool, from) && node_member_operates(pool, &pool->identity.id);
    if (!channel->for_all && !node_shared_trusted(pool, from))
        return;
    if (alert->has_ledger && alert_ledger_merge(own, ledger, vms, os_clock_wall()))
        store_ledger(channel);
    if (alert_notifier_hear(&channel->notifier, from, alert->phase, os_now(pool->loop)))
        announce(channel, false);
    if (alert->answer || alert->digest == alert_ledger_digest(own, vms))
        return;
    struct wire_alert reply = state_of(channel, true);
    reply.answer = alert->has_ledger;
    node_senders_send(channel->senders, from, &reply, own);
}

/* ---- sending ---- */

static json_t *chosen_news(const struct alert_notifier *notifier)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < notifier->news_count; i++) {
        const struct alert_news *news = &notifier->news[i];
        if (news->chosen)
            (void)json_array_append_new(list, json_pack("{s:s,s:s,s:b}", "kind",
                                                        alert_kind_name(&news->key), "name",
                                                        news->name, "over", news->over));
    }
    return list;
}

/* The secret is passed on standard input, where no other user can see it. Takes ownership of
 * `news`. */
static enum ppn_error spawn(struct node_channel *channel, const struct alert_message *message,
                            json_t *news, os_child_exit_fn *on_exit, struct os_child **child,
                            struct ppn_failure *failure)
{
    const struct node_pool *pool = pool_of(channel);
    char program[OS_PROGRAM_MAX];
    json_t *order =
        json_pack("{s:O,s:{s:s,s:s,s:b,s:s,s:s,s:o}}", "channel", channel->setting, "message",
                  "subject", message->subject, "body", message->body, "urgent", message->urgent,
                  "pool", pool->network_name, "sender", pool->name, "alerts", news);
    char *text = json_dumps(order, JSON_COMPACT);
    json_decref(order);
    if (text == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    os_process_helper("ppn-alert", PPN_HELPERS_FROM_SBIN, program);
    const char *const argv[] = {program, "send", NULL};
    struct os_child_config config = {.argv = argv,
                                     .input = ppn_slice(text, strlen(text)),
                                     .output_max = CAUSE_MAX,
                                     .no_new_privileges = true,
                                     .timeout = ppn_seconds(ALERT_SEND_S)};
    enum ppn_error error =
        program[0] != '\0'
            ? os_child_spawn(pool->loop, &config, on_exit, channel, child, failure)
            : ppn_fail(failure, PPN_ERROR_NOT_FOUND, "ppn-alert is missing; reinstall PPN");
    sodium_memzero(text, strlen(text));
    free(text);
    return error;
}

/* Writes why the delivery failed, or "" after a success. */
static void cause_of(const struct os_child_result *result, char cause[static CAUSE_MAX + 1])
{
    const char *text = result->err.size > 1 ? (const char *)result->err.data : result->text;
    (void)snprintf(cause, CAUSE_MAX + 1, "%.*s", (int)strcspn(text, "\n"), text);
    alert_clean(cause);
    if (os_child_ok(result) || cause[0] == '\0')
        (void)ppn_text_copy(cause, CAUSE_MAX + 1, os_child_ok(result) ? "" : "it failed");
}

static void finish(struct node_channel *channel, const char *cause)
{
    const struct node_pool *pool = pool_of(channel);
    if (cause[0] != '\0')
        ppn_log(PPN_LOG_WARN, "alert-failed", "channel=%s cause=\"%s\"", channel->name, cause);
    alert_notifier_sent(&channel->notifier, pool->name, cause, os_now(pool->loop), os_clock_wall());
    announce(channel, true);
    store_ledger(channel);
}

static void on_sent(void *context, const struct os_child_result *result)
{
    struct node_channel *channel = context;
    char cause[CAUSE_MAX + 1];
    channel->child = NULL;
    cause_of(result, cause);
    finish(channel, cause);
}

void node_channel_step(struct node_channel *channel, struct alert_view view)
{
    const struct node_pool *pool = pool_of(channel);
    struct ppn_failure failure = {0};
    struct alert_message message;
    store_ledger(channel);
    view.rank = compare(channel, view.now);
    if (view.rank == NODE_SENDERS_MAX || !alert_notifier_step(&channel->notifier, &view))
        return;
    announce(channel, false);
    if (channel->notifier.phase != ALERT_SENDING)
        return;
    alert_message_of(&channel->notifier, pool->network_name, pool->name, &message);
    ppn_log(PPN_LOG_INFO, "alert", "channel=%s text=\"%s\"", channel->name, message.subject);
    if (spawn(channel, &message, chosen_news(&channel->notifier), on_sent, &channel->child,
              &failure) != PPN_OK)
        finish(channel, failure.text);
}

static void on_tested(void *context, const struct os_child_result *result)
{
    struct node_channel *channel = context;
    const struct node_pool *pool = pool_of(channel);
    struct ppn_failure failure = {0};
    char cause[CAUSE_MAX + 1];
    channel->test = NULL;
    cause_of(result, cause);
    alert_ledger_attempted(&channel->notifier.ledger, pool->name, cause, os_clock_wall());
    announce(channel, true);
    store_ledger(channel);
    (void)!ppn_fail(&failure, PPN_ERROR_UNREACHABLE, "%s could not send through %s: %s", pool->name,
                    channel->name, cause);
    channel->tested(channel->test_context, cause[0] != '\0' ? &failure : NULL);
}

enum ppn_error node_channel_test(struct node_channel *channel, node_channel_tested_fn *tested,
                                 void *context, struct ppn_failure *failure)
{
    const struct node_pool *pool = pool_of(channel);
    struct alert_message message;
    if (channel->test != NULL)
        return ppn_fail(failure, PPN_ERROR_BUSY, "a test of %s is already in progress; try again",
                        channel->name);
    channel->tested = tested;
    channel->test_context = context;
    alert_test_message(pool->network_name, pool->name, &message);
    return spawn(channel, &message, json_array(), on_tested, &channel->test, failure);
}

struct node_channel *node_channel_open(const struct node_senders *senders,
                                       const struct node_shared_entry *entry)
{
    const struct node_pool *pool = senders->pool;
    const char *name = entry->name + strlen(NODE_ALERTS_PREFIX);
    char key[KEY_MAX];
    struct node_channel *channel = ppn_name_valid(name) ? calloc(1, sizeof(*channel)) : NULL;
    if (channel == NULL)
        return NULL;
    channel->setting = json_deep_copy(entry->value);
    if (alert_channel_read(channel->setting, false, &channel->channel, NULL) != PPN_OK) {
        node_channel_close(channel, false);
        return NULL;
    }
    (void)ppn_host_check_stored(channel->channel.url, &channel->unusable);
    channel->senders = senders;
    channel->revision = entry->revision;
    channel->for_all = entry->audience == NODE_SHARED_ALL;
    (void)ppn_text_copy(channel->name, sizeof(channel->name), name);
    alert_notifier_init(&channel->notifier, &pool->identity.id, channel->channel.silent_s,
                        os_now(pool->loop));
    enum ppn_error error =
        store_get(pool->store, STORE_META, key_of(channel, key), load_ledger, channel);
    if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        ppn_log(PPN_LOG_WARN, "alerts-unreadable", "channel=%s cause=\"%s\"", name,
                ppn_error_text(error));
    return channel;
}

void node_channel_close(struct node_channel *channel, bool forget)
{
    struct ppn_failure failure = {0};
    struct store_batch batch;
    char key[KEY_MAX];
    os_child_kill(channel->child);
    os_child_kill(channel->test);
    (void)!ppn_fail(&failure, PPN_ERROR_CANCELLED,
                    "the channel was removed, or ppn-node is stopping");
    if (channel->test != NULL)
        channel->tested(channel->test_context, &failure);
    if (channel->write != NULL)
        channel->write->channel = NULL;
    if (forget) {
        store_batch_init(&batch);
        store_batch_delete(&batch, STORE_META, key_of(channel, key));
        store_commit(pool_of(channel)->store, &batch, NULL, NULL);
    }
    json_decref(channel->setting);
    free(channel);
}
