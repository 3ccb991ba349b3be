// SPDX-License-Identifier: ISC
#include "monitor/outlet.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "monitor/core/message.h"
#include "node/pool/pool.h"
#include "os/os_child.h"
#include "os/os_clock.h"
#include "os/os_process.h"
#include "os/os_random.h"

enum {
    COMPARE_S = 30,
    KEY_MAX = 8 + PPN_NAME_MAX,
    CAUSE_MAX = PPN_FAILURE_TEXT_MAX - 1 /* the log and a test show more than the ledger keeps */
};

struct node_outlet_write {
    struct node_outlet *outlet; /* NULL: the channel was closed */
    uint64_t digest;
};

static const struct node_pool *pool_of(const struct node_outlet *outlet)
{
    return outlet->senders->pool;
}

static struct wire_alert state_of(const struct node_outlet *outlet, bool with_ledger)
{
    struct wire_alert alert = {.type = WIRE_ALERT_TELLER,
                               .revision = outlet->revision,
                               .phase = outlet->teller.phase,
                               .has_ledger = with_ledger};
    memcpy(alert.channel, outlet->name, sizeof(alert.channel));
    return alert;
}

/* ---- the disk ---- */

static struct ppn_slice key_of(const struct node_outlet *outlet, char key[static KEY_MAX])
{
    return ppn_slice(key, (size_t)snprintf(key, KEY_MAX, "told:%s", outlet->name));
}

static void on_stored(void *context, enum ppn_error error)
{
    struct node_outlet_write *write = context;
    if (write->outlet != NULL && error == PPN_OK)
        write->outlet->stored = write->digest;
    if (write->outlet != NULL)
        write->outlet->write = NULL;
    free(write);
}

/* After a failure the next step tries again. */
static void store_ledger(struct node_outlet *outlet)
{
    const struct alert_ledger *ledger = &outlet->teller.ledger;
    uint64_t digest = alert_ledger_digest(ledger, true);
    if (digest == outlet->stored || outlet->write != NULL)
        return;
    char key[KEY_MAX];
    struct store_batch batch;
    struct wire_alert alert = state_of(outlet, true);
    uint8_t *bytes = malloc(WIRE_ALERT_MAX);
    outlet->write = bytes != NULL ? malloc(sizeof(*outlet->write)) : NULL;
    if (outlet->write != NULL) {
        struct ppn_writer writer = ppn_writer(bytes, WIRE_ALERT_MAX);
        enum ppn_error error = wire_alert_encode(&alert, ledger, ledger->count, &writer);
        PPN_ASSERT(error == PPN_OK);
        *outlet->write = (struct node_outlet_write){outlet, digest};
        store_batch_init(&batch);
        store_batch_put(&batch, STORE_META, key_of(outlet, key), ppn_written(&writer));
        store_commit(pool_of(outlet)->store, &batch, on_stored, outlet->write);
    }
    free(bytes);
}

static void load_ledger(void *context, struct ppn_slice bytes)
{
    struct node_outlet *outlet = context;
    struct alert_ledger *ledger = &outlet->teller.ledger;
    struct wire_alert alert;
    if (wire_alert_decode(bytes, &alert, ledger) != PPN_OK || alert.revision != outlet->revision)
        memset(ledger, 0, sizeof(*ledger));
    outlet->stored = alert_ledger_digest(ledger, true);
}

/* ---- the other senders ---- */

static bool has_channel(const struct node_outlet *outlet, const struct node_sender *sender)
{
    return outlet->for_all || sender->trusted;
}

static void announce(const struct node_outlet *outlet, bool with_ledger)
{
    const struct node_senders *senders = outlet->senders;
    struct wire_alert alert = state_of(outlet, with_ledger);
    for (uint32_t i = 0; i < senders->count && has_channel(outlet, &senders->list[i]); i++)
        node_senders_send(senders, &senders->list[i].id, &alert, &outlet->teller.ledger);
}

/* Sends the ledger's digest to each new sender, and periodically to a random one. Returns this
 * node's rank, or NODE_SENDERS_MAX if it is no sender. */
static uint32_t compare(struct node_outlet *outlet, struct ppn_instant now)
{
    const struct node_senders *senders = outlet->senders;
    struct wire_alert alert = state_of(outlet, false);
    uint32_t rank = NODE_SENDERS_MAX, chosen = NODE_SENDERS_MAX;
    if (ppn_due(outlet->compare_at, now) && senders->count > 0) {
        outlet->compare_at = ppn_after(now, ppn_seconds(COMPARE_S));
        chosen = (uint32_t)(os_random_u64() % senders->count);
    }
    for (uint32_t i = 0; i < senders->count && has_channel(outlet, &senders->list[i]); i++) {
        if (ppn_node_id_equal(&senders->list[i].id, &outlet->teller.self))
            rank = i;
        else if (senders->list[i].fresh || i == chosen)
            node_senders_send(senders, &senders->list[i].id, &alert, &outlet->teller.ledger);
    }
    return rank;
}

void node_outlet_hear(struct node_outlet *outlet, const struct ppn_node_id *from,
                      const struct wire_alert *alert, const struct alert_ledger *ledger)
{
    const struct node_pool *pool = pool_of(outlet);
    struct alert_ledger *own = &outlet->teller.ledger;
    bool vms = node_member_operates(pool, from) && node_member_operates(pool, &pool->identity.id);
    if (!outlet->for_all && !node_shared_trusted(pool, from))
        return;
    if (alert->has_ledger && alert_ledger_merge(own, ledger, vms, os_clock_wall()))
        store_ledger(outlet);
    if (alert_teller_hear(&outlet->teller, from, alert->phase, os_now(pool->loop)))
        announce(outlet, false);
    if (alert->answer || alert->digest == alert_ledger_digest(own, vms))
        return;
    struct wire_alert reply = state_of(outlet, true);
    reply.answer = alert->has_ledger;
    node_senders_send(outlet->senders, from, &reply, own);
}

/* ---- sending ---- */

static json_t *chosen_news(const struct alert_teller *teller)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < teller->news_count; i++) {
        const struct alert_news *news = &teller->news[i];
        if (news->chosen)
            (void)json_array_append_new(list, json_pack("{s:s,s:s,s:b}", "kind",
                                                        alert_kind_name(&news->key), "name",
                                                        news->name, "over", news->over));
    }
    return list;
}

/* The secret goes through standard input, where no other user sees it. Takes `news` over. */
static enum ppn_error spawn(struct node_outlet *outlet, const struct alert_message *message,
                            json_t *news, os_child_exit_fn *on_exit, struct os_child **child,
                            struct ppn_failure *failure)
{
    const struct node_pool *pool = pool_of(outlet);
    char program[OS_PROGRAM_MAX];
    json_t *order =
        json_pack("{s:O,s:{s:s,s:s,s:b,s:s,s:s,s:o}}", "channel", outlet->setting, "message",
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
            ? os_child_spawn(pool->loop, &config, on_exit, outlet, child, failure)
            : ppn_fail(failure, PPN_ERROR_NOT_FOUND, "ppn-alert is missing; install PPN again");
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

static void finish(struct node_outlet *outlet, const char *cause)
{
    const struct node_pool *pool = pool_of(outlet);
    if (cause[0] != '\0')
        ppn_log(PPN_LOG_WARN, "alert-failed", "channel=%s cause=\"%s\"", outlet->name, cause);
    alert_teller_sent(&outlet->teller, pool->name, cause, os_now(pool->loop), os_clock_wall());
    announce(outlet, true);
    store_ledger(outlet);
}

static void on_sent(void *context, const struct os_child_result *result)
{
    struct node_outlet *outlet = context;
    char cause[CAUSE_MAX + 1];
    outlet->child = NULL;
    cause_of(result, cause);
    finish(outlet, cause);
}

void node_outlet_step(struct node_outlet *outlet, struct alert_view view)
{
    const struct node_pool *pool = pool_of(outlet);
    struct ppn_failure failure = {0};
    struct alert_message message;
    store_ledger(outlet);
    view.rank = compare(outlet, view.now);
    if (view.rank == NODE_SENDERS_MAX || !alert_teller_step(&outlet->teller, &view))
        return;
    announce(outlet, false);
    if (outlet->teller.phase != ALERT_SENDING)
        return;
    alert_message_of(&outlet->teller, pool->network_name, pool->name, &message);
    ppn_log(PPN_LOG_INFO, "alert", "channel=%s text=\"%s\"", outlet->name, message.subject);
    if (spawn(outlet, &message, chosen_news(&outlet->teller), on_sent, &outlet->child, &failure) !=
        PPN_OK)
        finish(outlet, failure.text);
}

static void on_tested(void *context, const struct os_child_result *result)
{
    struct node_outlet *outlet = context;
    const struct node_pool *pool = pool_of(outlet);
    struct ppn_failure failure = {0};
    char cause[CAUSE_MAX + 1];
    outlet->test = NULL;
    cause_of(result, cause);
    alert_ledger_attempted(&outlet->teller.ledger, pool->name, cause, os_clock_wall());
    announce(outlet, true);
    store_ledger(outlet);
    (void)!ppn_fail(&failure, PPN_ERROR_UNREACHABLE, "%s could not send through %s: %s", pool->name,
                    outlet->name, cause);
    outlet->tested(outlet->test_context, cause[0] != '\0' ? &failure : NULL);
}

enum ppn_error node_outlet_test(struct node_outlet *outlet, node_outlet_tested_fn *tested,
                                void *context, struct ppn_failure *failure)
{
    const struct node_pool *pool = pool_of(outlet);
    struct alert_message message;
    if (outlet->test != NULL)
        return ppn_fail(failure, PPN_ERROR_BUSY, "a test of %s is on its way; try again",
                        outlet->name);
    outlet->tested = tested;
    outlet->test_context = context;
    alert_test_message(pool->network_name, pool->name, &message);
    return spawn(outlet, &message, json_array(), on_tested, &outlet->test, failure);
}

struct node_outlet *node_outlet_open(const struct node_senders *senders,
                                     const struct node_shared_entry *entry)
{
    const struct node_pool *pool = senders->pool;
    const char *name = entry->name + strlen(NODE_ALERTS_PREFIX);
    char key[KEY_MAX];
    struct node_outlet *outlet = ppn_name_valid(name) ? calloc(1, sizeof(*outlet)) : NULL;
    if (outlet == NULL)
        return NULL;
    outlet->setting = json_deep_copy(entry->value);
    if (alert_channel_read(outlet->setting, false, &outlet->channel, NULL) != PPN_OK) {
        node_outlet_close(outlet, false);
        return NULL;
    }
    outlet->senders = senders;
    outlet->revision = entry->revision;
    outlet->for_all = entry->audience == NODE_SHARED_ALL;
    (void)ppn_text_copy(outlet->name, sizeof(outlet->name), name);
    alert_teller_init(&outlet->teller, &pool->identity.id, outlet->channel.silent_s,
                      os_now(pool->loop));
    enum ppn_error error =
        store_get(pool->store, STORE_META, key_of(outlet, key), load_ledger, outlet);
    if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        ppn_log(PPN_LOG_WARN, "alerts-unreadable", "channel=%s cause=\"%s\"", name,
                ppn_error_text(error));
    return outlet;
}

void node_outlet_close(struct node_outlet *outlet, bool forget)
{
    struct ppn_failure failure = {0};
    struct store_batch batch;
    char key[KEY_MAX];
    os_child_kill(outlet->child);
    os_child_kill(outlet->test);
    (void)!ppn_fail(&failure, PPN_ERROR_CANCELLED, "the channel was removed, or ppn-node stops");
    if (outlet->test != NULL)
        outlet->tested(outlet->test_context, &failure);
    if (outlet->write != NULL)
        outlet->write->outlet = NULL;
    if (forget) {
        store_batch_init(&batch);
        store_batch_delete(&batch, STORE_META, key_of(outlet, key));
        store_commit(pool_of(outlet)->store, &batch, NULL, NULL);
    }
    json_decref(outlet->setting);
    free(outlet);
}
