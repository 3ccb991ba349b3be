// SPDX-License-Identifier: ISC
#include "services/upgrade/upgrade.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/hash.h"
#include "lib/base/log.h"
#include "lib/input/text.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_lab.h"
#include "lib/os/os_poll.h"
#include "lib/os/os_random.h"
#include "lib/os/os_stream.h"
#include "node/api/survey.h"
#include "services/upgrade/record_json.h"
#include "services/upgrade/upgrade_state.h"

#define RECORD_KEY input_string("upgrade")

enum {
    TICK_MS = 500,
    SLOT_SILENCE_S = 3600,
    WRITE_AGAIN_S = 3600,
    KEEP_AGAIN_S = 5,
    RECORD_MAX = 4096,
    /* After it boots, a machine tests KVM and gets its keys. Only then can it host the VMs of the
     * next machine. */
    SETTLE_S = 60,
    LAB_SETTLE_S = 3
};

/* ---- requests to slot.sock ---- */

static void end_request(struct node_upgrade *upgrade, const char *error)
{
    bool keeps = upgrade->request == UPGRADE_KEEP;
    upgrade_text_copy(upgrade->error, error);
    os_stream_close(upgrade->slot);
    upgrade->slot = NULL;
    upgrade->retry_at = ppn_after(os_now(upgrade->flows->pool->loop),
                                  ppn_seconds(keeps ? KEEP_AGAIN_S : WRITE_AGAIN_S));
    if (error != NULL)
        ppn_log(PPN_LOG_WARN, "upgrade-slot", "cause=\"%s\"", upgrade->error);
    else if (!keeps)
        *(upgrade->request == UPGRADE_TRY ? &upgrade->armed : &upgrade->written) =
            upgrade->request_for;
}

static size_t on_slot_answer(void *context, struct ppn_slice bytes)
{
    char line[UPGRADE_CAUSE_MAX + 1];
    const uint8_t *end = memchr(bytes.data, '\n', bytes.size);
    if (end == NULL)
        return 0;
    (void)snprintf(line, sizeof(line), "%.*s", (int)(end - bytes.data), (const char *)bytes.data);
    const char *cause = strchr(line, ' ');
    cause =
        cause != NULL && cause[1] != '\0' ? cause + 1 : "PPN OS refused without giving a reason";
    end_request(context, strcmp(line, "ok") == 0 ? NULL : cause);
    return bytes.size;
}

static void on_slot_close(void *context, enum ppn_error, const char *)
{
    struct node_upgrade *upgrade = context;
    upgrade->slot = NULL;
    end_request(upgrade, "PPN OS does not answer on slot.sock; see the machine's journal");
}

static void ask_slot(struct node_upgrade *upgrade, enum upgrade_action request,
                     uint64_t request_for, const struct ppn_hash *release)
{
    static const struct os_stream_handler handler = {.on_read = on_slot_answer,
                                                     .on_close = on_slot_close};
    struct os_stream_config config = {
        .handler = &handler, .context = upgrade, .idle_timeout = ppn_seconds(SLOT_SILENCE_S)};
    struct os_loop *loop = upgrade->flows->pool->loop;
    char path[OS_PATH_MAX], line[2 * OS_PATH_MAX] = "keep\n", hash[PPN_HEX_MAX];
    if (upgrade_slot_error(upgrade, request, request_for) != NULL &&
        !ppn_due(upgrade->retry_at, os_now(loop)))
        return;
    ppn_hex(release->bytes, PPN_HASH_SIZE, hash);
    if (request == UPGRADE_WRITE) {
        (void)snprintf(line, sizeof(line), "write %s %s\n", hash, upgrade->file.path);
        upgrade->written = 0;
    } else if (request == UPGRADE_TRY) {
        (void)snprintf(line, sizeof(line), "try %s\n", hash);
    }
    ppn_log(PPN_LOG_INFO, "upgrade-slot", "request=%.*s release=%.16s", (int)strcspn(line, " \n"),
            line, hash);
    upgrade->request = request;
    upgrade->request_for = request_for;
    upgrade->error[0] = '\0';
    (void)snprintf(path, sizeof(path), "%s/slot.sock", upgrade->folder);
    if (os_stream_connect_unix(loop, path, &config, &upgrade->slot, NULL) != PPN_OK)
        on_slot_close(upgrade, PPN_ERROR_IO, NULL);
    else if (os_stream_write(upgrade->slot, input_string(line)) != PPN_OK)
        end_request(upgrade,
                    "PPN OS does not accept requests on slot.sock; see the machine's journal");
}

/* ---- the record ---- */

static void on_stored(void *context, enum ppn_error error)
{
    struct node_upgrade *upgrade = context;
    const struct upgrade_record *record = &upgrade->storing;
    if (upgrade->closed) {
        free(upgrade);
        return;
    }
    upgrade->is_storing = false;
    if (error != PPN_OK)
        return;
    if (record->step != upgrade->record.step)
        ppn_log(PPN_LOG_INFO, "upgrade-step", "step=%d", (int)record->step);
    if (record->failure.approval != upgrade->record.failure.approval)
        ppn_log(PPN_LOG_WARN, "upgrade-stopped", "cause=\"%s\"", record->failure.cause);
    upgrade->record = *record;
    os_timer_after(&upgrade->timer, ppn_ms(0));
}

static void store(struct node_upgrade *upgrade)
{
    json_t *json = upgrade_record_json(&upgrade->storing);
    char *text = json_dumps(json, JSON_COMPACT);
    struct store_batch batch;
    json_decref(json);
    if (text == NULL)
        return;
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, RECORD_KEY, input_string(text));
    free(text);
    upgrade->is_storing = true;
    store_commit(upgrade->flows->pool->store, &batch, on_stored, upgrade);
}

static void load(struct node_upgrade *upgrade)
{
    char text[RECORD_MAX];
    size_t size = 0;
    enum ppn_error error = store_get_copy(upgrade->flows->pool->store, STORE_META, RECORD_KEY, text,
                                          sizeof(text), &size);
    json_auto_t *json = error == PPN_OK ? json_loadb(text, size, 0, NULL) : NULL;
    if (!upgrade_record_read(json, &upgrade->record) && error != PPN_ERROR_NOT_FOUND)
        ppn_log(PPN_LOG_WARN, "upgrade-record", "text=\"it cannot be read, and is ignored\"");
}

/* ---- the task that reboots ---- */

static enum node_reboot_order ask_hook(void *context, const struct ppn_request_id *task)
{
    static const enum node_reboot_order orders[] = {[UPGRADE_REBOOT_LATER] = NODE_REBOOT_LATER,
                                                    [UPGRADE_REBOOT_NOW] = NODE_REBOOT_NOW,
                                                    [UPGRADE_REBOOT_OVER] = NODE_REBOOT_OVER};
    struct node_upgrade *upgrade = context;
    struct upgrade_view view = {.armed = upgrade->armed == upgrade->record.claim};
    if (!ppn_request_id_equal(task, &upgrade->record.task))
        return NODE_REBOOT_OVER;
    upgrade->drained = *task;
    return orders[upgrade_reboot(&upgrade->record, &view)];
}

/* An approval also counts as consent to shut down a VM that cannot move. */
static void begin_task(struct node_upgrade *upgrade)
{
    const struct node_pool *pool = upgrade->flows->pool;
    struct node_task_request request = {
        .id = upgrade->record.task,
        .kind = &node_reboot_kind,
        .subject = pool->name,
        .asker = pool->identity.id,
        .step = node_reboot_first_step(&pool->identity.id, json_true())};
    struct ppn_failure failure;
    (void)json_object_set_new(request.step.state, "hooked", json_true());
    if (node_task_begin(upgrade->flows->tasks, &request, NULL, NULL, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "upgrade-task", "cause=\"%s\"", failure.text);
}

static bool has_settled(const struct node_pool *pool)
{
    struct ppn_duration time = ppn_seconds(os_in_lab() ? LAB_SETTLE_S : SETTLE_S);
    return ppn_due(ppn_after(pool->started, time), os_now(pool->loop));
}

static void view_task(const struct node_upgrade *upgrade, struct upgrade_view *view,
                      char error[static UPGRADE_CAUSE_MAX + 1])
{
    const struct node_flows *flows = upgrade->flows;
    const struct node_task *task = node_tasks_find(flows->tasks, &upgrade->record.task);
    if (task == NULL)
        return;
    view->task = ppn_request_id_equal(&upgrade->drained, &upgrade->record.task)
                     ? UPGRADE_TASK_DRAINED
                     : UPGRADE_TASK_RUNS;
    if (!node_task_finished(task))
        return;
    json_t *json = node_task_json(task);
    const char *why = json_string_value(json_object_get(json_object_get(json, "error"), "message"));
    upgrade_text_copy(error, why != NULL ? why : "its reboot was cancelled");
    json_decref(json);
    view->task = has_settled(flows->pool) ? UPGRADE_TASK_ENDED : UPGRADE_TASK_RUNS;
    view->task_error = error;
}

/* A drain or a reboot that a user has asked for takes priority. */
static bool may_claim(const struct node_flows *flows)
{
    for (const struct node_task *task = NULL; (task = node_tasks_next(flows->tasks, task));) {
        const char *kind = node_task_kind_name(task);
        if (!node_task_finished(task) &&
            (strcmp(kind, node_drain_kind.name) == 0 || strcmp(kind, node_reboot_kind.name) == 0))
            return false;
    }
    return flows->pool->phase == NODE_MEMBER && has_settled(flows->pool);
}

/* ---- deciding ---- */

/* A release can be removed from the policy at any step. If `try` has already succeeded, the release
 * still boots, but gets no key. */
static void apply_policy(const struct node_upgrade *upgrade, struct upgrade_view *view)
{
    if (!upgrade_policy_allows(upgrade, &view->release)) {
        view->release = (struct ppn_hash){{0}};
        view->written = false;
    }
    if (!view->armed && upgrade->record.approval == view->approval &&
        !upgrade_policy_allows(upgrade, &upgrade->record.release))
        view->try_error = "the release was withdrawn for sealed machines";
}

static void decide(struct node_upgrade *upgrade)
{
    const struct upgrade_record *record = &upgrade->record;
    uint64_t approval = upgrade->approved.approval;
    const struct release_facts *facts = release_file_of(&upgrade->file, approval);
    char task_error[UPGRADE_CAUSE_MAX + 1];
    uint8_t random[10];
    os_random_bytes(random, sizeof(random));
    struct upgrade_view view = {.self = upgrade->flows->pool->identity.id,
                                .peers = upgrade->peers,
                                .peer_count = upgrade->peer_count,
                                .approval = approval,
                                .boot = upgrade->boot,
                                .running = upgrade->running.hash,
                                .trial = upgrade->trial,
                                .written = upgrade->written == approval,
                                .armed = upgrade->armed == record->claim,
                                .try_error =
                                    upgrade_slot_error(upgrade, UPGRADE_TRY, record->claim),
                                .slot_busy = upgrade->slot != NULL,
                                .may_claim = may_claim(upgrade->flows),
                                .new_task = ppn_request_id_make(os_clock_wall().unix_ms, random)};
    if (upgrade_is_behind(upgrade) && facts != NULL &&
        facts->release.built_unix_s >= upgrade->running.built_unix_s)
        view.release = facts->release.hash;
    apply_policy(upgrade, &view);
    view_task(upgrade, &view, task_error);
    upgrade->storing = *record;
    enum upgrade_action action = upgrade_decide(&upgrade->storing, &view);
    if (action == UPGRADE_STORE)
        store(upgrade);
    else if (action == UPGRADE_DRAIN)
        begin_task(upgrade);
    else if (action == UPGRADE_WRITE)
        ask_slot(upgrade, action, approval, &view.release);
    else if (action != UPGRADE_WAIT)
        ask_slot(upgrade, action, record->claim, &record->release);
}

/* The members that have the file are tried in turn, so that one damaged file blocks no machine. */
static void fetch(struct node_upgrade *upgrade)
{
    for (uint32_t i = 0; i < upgrade->peer_count && release_file_may_pull(&upgrade->file); i++) {
        uint32_t at = upgrade->next_source++ % upgrade->peer_count;
        const struct upgrade_progress *said = &upgrade->progress[at];
        if (upgrade->peers[at].recorded && said->file_bytes > 0 &&
            said->approval == upgrade->file.checked.approval)
            release_file_pull(&upgrade->file, &upgrade->peers[at].id, said->file_bytes);
    }
}

static void read_log(struct node_upgrade *upgrade)
{
    const struct admission *log = upgrade->flows->pool->log;
    uint64_t before = upgrade->approved.approval;
    if (admission_entry_count(log) == upgrade->log_entries)
        return;
    upgrade->log_entries = admission_entry_count(log);
    upgrade->approved = admission_release_approved(log);
    if (upgrade->approved.approval != before)
        upgrade_members_wake(upgrade);
}

static void tick(void *context)
{
    struct node_upgrade *upgrade = context;
    struct upgrade_progress own;
    char trial[OS_PATH_MAX];
    (void)snprintf(trial, sizeof(trial), "%s/trial", upgrade->folder);
    upgrade->trial = upgrade->trial && os_file_exists(trial);
    read_log(upgrade);
    if (upgrade->slot == NULL)
        release_file_follow(&upgrade->file, &upgrade->approved);
    upgrade_policy_follow(upgrade);
    feed_check_step(upgrade);
    bool busy = upgrade_own_progress(upgrade, &own);
    if (busy)
        upgrade_members_wake(upgrade);
    bool awake = !ppn_due(upgrade->ask_until, os_now(upgrade->flows->pool->loop));
    os_timer_poll(&upgrade->timer, ppn_ms(awake ? TICK_MS : 4 * TICK_MS));
    if (!awake || !upgrade_members_ask(upgrade, busy))
        return;
    if (upgrade_is_behind(upgrade))
        fetch(upgrade);
    if (!upgrade->is_storing)
        decide(upgrade);
}

const struct admission_release *node_upgrade_approved(const struct node_upgrade *upgrade)
{
    return &upgrade->approved;
}

const struct upgrade_failure *node_upgrade_failure(const struct node_upgrade *upgrade)
{
    return &upgrade->record.failure;
}

enum ppn_error node_upgrade_open(struct node_flows *flows, struct ppn_failure *failure)
{
    struct node_upgrade *upgrade = calloc(1, sizeof(*upgrade));
    struct host_identity host;
    if (upgrade == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    flows->upgrade = upgrade;
    flows->reboot_hook = &upgrade->hook;
    upgrade->flows = flows;
    upgrade->hook = (struct node_reboot_hook){ask_hook, upgrade};
    host_identity("", &host);
    upgrade->boot = ppn_hash64((struct ppn_hash_key){0}, input_string(host.boot_id)) >> 1;
    host_os_folder(flows->pool->options.socket, upgrade->folder);
    upgrade->trial = host_os_release(upgrade->folder, &upgrade->running); /* until the first tick */
    load(upgrade);
    read_log(upgrade);
    os_timer_init(&upgrade->timer, flows->pool->loop, tick, upgrade);
    os_timer_after(&upgrade->timer, ppn_ms(0));
    return release_file_open(&upgrade->file, flows, failure);
}

void node_upgrade_close(struct node_upgrade *upgrade)
{
    if (upgrade == NULL)
        return;
    release_file_close(&upgrade->file);
    feed_check_close(upgrade);
    if (upgrade->survey != NULL)
        node_survey_cancel(upgrade->survey);
    os_stream_close(upgrade->slot);
    os_timer_stop(&upgrade->timer);
    free(upgrade->peers);
    free(upgrade->progress);
    upgrade->closed = true;
    if (!upgrade->is_storing) /* otherwise the store will call back once more */
        free(upgrade);
}
