// SPDX-License-Identifier: ISC
/* The task that verifies one destination. Its only step runs a slice, stores the destination's
 * record, and then stores its own position. */

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "node/api/action.h"
#include "services/backup/destination/verify_record.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/protection/append_only.h"
#include "services/backup/retention/deletion.h"

enum {
    POLL_MS = 500,
    PASSES_MAX = 2,
    CONNECT_S = 60 /* how long to wait for the disk or the network after a reboot */
};

struct verification {
    struct node_task *task;
    struct node_verifier *verifier;
    struct restic_repository repo;
    char key[RESTIC_REPOSITORY_KEY_TEXT];
    struct node_restic *job;
    struct verify_slice slice;
    json_t *answer;
    struct ppn_failure failure;
    struct backup_stronger_key stronger; /* empty unless the owner has asked for a repair */
    bool recording;
};

static void release(struct verification *work)
{
    if (work->verifier->running == work)
        work->verifier->running = NULL;
}

/* The task fails if any backup cannot be restored in full, so that scripts notice. */
static void conclude(struct verification *work, uint64_t damaged_files)
{
    const struct node_backups *backups = work->verifier->backups;
    struct verify_status status = node_verify_status(backups, work->key);
    const char *location = work->repo.location.text;
    uint64_t read_mib = (ppn_json_count(work->answer, "read_bytes") + (1 << 20) - 1) >> 20;
    uint64_t affected = status.damaged_backups + (damaged_files > 0 ? status.lost_backups : 0);
    bool scheduled = json_is_true(json_object_get(node_task_state(work->task), "scheduled"));
    bool is_old_news = damaged_files == 0 && scheduled;

    if (status.obstacle[0] != '\0')
        (void)ppn_fail_with(&work->failure, PPN_ERROR_CORRUPT,
                            node_is_append_only(backups, &work->repo) ? PPN_NEXT(REPAIR_BACKUPS)
                                                                      : (struct ppn_advice){0},
                            "the destination is damaged, and cannot be repaired: %s",
                            status.obstacle);
    else if (affected > 0 && !is_old_news)
        (void)ppn_fail_with(&work->failure, PPN_ERROR_CORRUPT, PPN_NEXT(LIST_BACKUPS),
                            "%" PRIu64 " backup%s in %.100s lost data. New backups will be "
                            "complete, and may repair the older ones; see {next}",
                            affected, affected == 1 ? "" : "s", location);
    else if (status.suspected_ms != 0 && !scheduled)
        (void)ppn_fail_with(&work->failure, PPN_ERROR_CORRUPT, PPN_NEXT(VERIFY_BACKUPS),
                            "the backups in %.100s are still suspect. To read all their data, "
                            "use {next}",
                            location);
    if (work->failure.code != PPN_OK) {
        node_task_end(work->task, &work->failure, NULL);
        return;
    }

    const char *verdict = status.suspected_ms != 0 ? "The backups are still suspect"
                          : damaged_files > 0
                              ? "Damage was found and repaired, and no backup lost data"
                          : affected > 0 ? "No new damage was found"
                                         : "No damage was found";
    json_t *message =
        work->slice.scope == BACKUP_VERIFY_SURVEY
            ? json_sprintf("Checked the index of %s. %s.", location, verdict)
            : json_sprintf("Verified %" PRIu64 " MiB in %s. %s.", read_mib, location, verdict);
    node_task_end(work->task, NULL,
                  json_pack("{s:o, s:s, s:o}", "message", message, "place", location,
                            "verification", node_verify_json(backups, &work->repo)));
}

static void on_recorded(void *context, const struct ppn_failure *failure)
{
    struct verification *work = context;
    const json_t *state = node_task_state(work->task), *answer = work->answer;
    uint64_t damaged_files =
        ppn_json_count(state, "damaged_files") + ppn_json_count(answer, "damaged_files");

    bool finished = json_is_true(json_object_get(answer, "finished"));
    uint64_t passes = ppn_json_count(state, "passes") + finished;
    struct suspicion suspicion = node_suspicion_of(work->verifier->backups, work->key);
    bool starts_over = finished && work->slice.scope == BACKUP_VERIFY_ALL && suspicion.at_ms != 0 &&
                       !suspicion.tried && passes < PASSES_MAX;

    work->recording = false;
    release(work);
    if (failure != NULL)
        verify_pause(work->verifier, work->key);

    if (work->failure.code != PPN_OK || failure != NULL) {
        node_task_end(work->task, failure != NULL ? failure : &work->failure, NULL);
    } else if (finished && !starts_over) {
        conclude(work, damaged_files);
    } else {
        json_t *next = json_deep_copy(state);
        (void)json_object_set(next, "after", json_object_get(answer, "after"));
        (void)ppn_json_put(
            next, "read_bytes",
            json_integer(finished ? 0 : (json_int_t)ppn_json_count(answer, "read_bytes")));
        (void)ppn_json_put(next, "passes", json_integer((json_int_t)passes));
        (void)ppn_json_put(next, "unlocated_at", json_integer(work->slice.unlocated_ms));
        (void)ppn_json_put(next, "damaged_files", json_integer((json_int_t)damaged_files));
        node_task_step(work->task, &(struct node_task_step){.state = next});
    }
}

static void write_history(const struct verification *work)
{
    const struct retention_history *history = &work->verifier->deleter->history;
    struct retention_entry entry = {.action = "repair backups",
                                    .failed = json_object_get(work->answer, "obstacle") != NULL};
    uint64_t files = ppn_json_count(work->answer, "damaged_files");
    if (files == 0)
        return;

    (void)snprintf(entry.note, sizeof(entry.note),
                   "%.150s; damaged files: %" PRIu64 ", affected backups: %" PRIu64,
                   work->repo.location.text, files,
                   json_object_size(json_object_get(work->answer, "damaged")) +
                       ppn_json_count(work->answer, "lost_backups"));
    history->write(history->context, &entry);
}

static void on_slice(void *context, const struct node_restic_result *result,
                     const struct ppn_failure *failure)
{
    struct verification *work = context;
    const struct node_backups *backups = work->verifier->backups;
    struct ppn_failure cause;

    work->job = NULL;
    if (failure != NULL && failure->code == PPN_ERROR_UNREACHABLE &&
        node_task_resumed(work->task) && !node_task_waited(work->task, ppn_seconds(CONNECT_S))) {
        release(work);
        node_task_repeat(work->task, ppn_seconds(CONNECT_S / 10));
        return;
    }

    /* A mistyped key says nothing about the destination. */
    if (failure != NULL && failure->code == PPN_ERROR_UNAUTHORIZED &&
        work->stronger.id[0] != '\0') {
        node_task_end(work->task, failure, NULL);
        return;
    }

    json_decref(work->answer);
    work->slice.answer = work->answer = failure == NULL ? json_deep_copy(result->answer) : NULL;
    work->slice.failure = failure != NULL ? &work->failure : NULL;
    if (failure != NULL)
        work->failure = *failure;
    write_history(work);

    work->recording = true;
    if (verify_set(backups, VERIFY_RECORD_PREFIX, work->key,
                   verify_record_after(backups, work->key, &work->slice), on_recorded, work,
                   &cause) != PPN_OK)
        on_recorded(work, &cause);
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    const struct verification *work = context;
    node_task_progress_timed(work->task, done_bytes,
                             total_bytes > done_bytes ? total_bytes : done_bytes);
}

/* The weekly share continues from the position in the destination's record, so that a failed task
 * does not spend the week's limit twice. */
static json_t *order_of(struct verification *work)
{
    const struct node_backups *backups = work->verifier->backups;
    const json_t *record = verify_get(backups, VERIFY_RECORD_PREFIX, work->key);
    const json_t *state = node_task_state(work->task);
    struct backup_verify_facts facts = verify_facts(backups, &work->repo);
    bool share = work->slice.scope == BACKUP_VERIFY_SHARE;
    bool survey = !share || facts.dangling || facts.failed_ms != 0 || facts.suspected_ms != 0 ||
                  ppn_json_count(record, "damaged_backups") > 0 || node_task_resumed(work->task);
    uint64_t read_bytes =
        share ? ppn_json_count(record, "share_bytes") : ppn_json_count(state, "read_bytes");
    facts.prunes = work->stronger.id[0] != '\0' ||
                   (facts.prunes && !node_is_append_only(backups, &work->repo));

    json_t *order = json_pack("{s:s, s:s, s:I, s:b, s:b}", "verb", "verify", "after",
                              ppn_json_text(share ? record : state, "after"), "read_bytes",
                              (json_int_t)read_bytes, "survey", survey, "write_off",
                              backup_write_off_due(&facts, verify_clock(backups).unix_ms));
    (void)ppn_json_put(order, "blocked", json_boolean(facts.blocked));
    if (work->slice.scope != BACKUP_VERIFY_ALL)
        (void)ppn_json_put(order, "limit_bytes",
                           json_integer(share ? (json_int_t)facts.limit_bytes : 0));
    verify_order_add_damage(backups, work->key, order);

    /* If new damage could be anywhere, it may also be in the data that the earlier slices of a full
     * pass have already read. */
    bool continues =
        work->slice.scope == BACKUP_VERIFY_ALL && ppn_json_text(state, "after")[0] != '\0';
    work->slice.unlocated_ms = continues ? verify_time(state, "unlocated_at")
                                         : node_suspicion_of(backups, work->key).unlocated_ms;
    work->slice.facts = facts;
    json_decref(work->slice.order);
    work->slice.order = json_deep_copy(order);
    return order;
}

static void run_slice(void *context)
{
    struct verification *work = context;
    struct node_backups *backups = work->verifier->backups;
    struct node_restic_request request = {
        .repo = &work->repo, .context = work, .done = on_slice, .progress = on_progress};
    bool scheduled = json_is_true(json_object_get(node_task_state(work->task), "scheduled"));
    if (work->recording)
        return;

    /* A backup's stream would time out while it waits for a slice. */
    if (node_backups_storing(backups) || work->verifier->running != NULL ||
        (scheduled && backups->flows->pool->load.power == PPN_POWER_BATTERY)) {
        node_task_repeat(work->task, ppn_ms(POLL_MS));
        return;
    }
    if (node_repository_find(backups, work->key, &work->repo, &work->failure) != PPN_OK ||
        (work->stronger.id[0] != '\0' &&
         node_stronger_key_apply(backups, &work->stronger, &work->repo, &work->failure) !=
             PPN_OK)) {
        node_task_end(work->task, &work->failure, NULL);
        return;
    }

    work->verifier->running = work;
    work->slice.last_change = verify_last_change(backups, work->key);
    work->job = node_restic_order(backups->restics, &request, order_of(work));
    if (work->job == NULL)
        on_slice(work, NULL, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
}

static void cancel(void *context)
{
    struct verification *work = context;
    const struct ppn_failure failure = {.code = PPN_ERROR_CANCELLED,
                                        .text = "the verification was cancelled"};

    node_restic_cancel(work->job);
    if (work->recording)
        work->failure = failure;
    else
        on_slice(work, NULL, &failure);
}

static bool open_work(void *context, struct node_task *task, void *verifier)
{
    struct verification *work = context;
    uint64_t scope = ppn_json_count(node_task_state(task), "scope");

    work->task = task;
    work->verifier = verifier;
    work->slice.scope =
        scope <= BACKUP_VERIFY_ALL ? (enum backup_verify_scope)scope : BACKUP_VERIFY_SURVEY;
    restic_repository_key(node_task_state_text(task, "place"), work->key);
    if (!node_task_resumed(task) || !json_is_true(json_object_get(node_task_state(task), "repair")))
        return true;

    node_task_end(task, &BACKUP_STRONGER_KEY_LOST, NULL);
    return false;
}

static void close_work(void *context)
{
    struct verification *work = context;

    release(work);
    node_restic_cancel(work->job);
    node_shared_forget(work->verifier->backups->shared, work);
    json_decref(work->answer);
    json_decref(work->slice.order);
    sodium_memzero(&work->repo, sizeof(work->repo));
    sodium_memzero(&work->stronger, sizeof(work->stronger));
}

static const struct node_step_row steps[] = {{"read", "Verifying the backups", .run = run_slice}};

const struct node_task_kind verify_task_kind = {.name = NODE_VERIFY_KIND,
                                                .version = 1,
                                                .steps = steps,
                                                .step_count = 1,
                                                .work_size = sizeof(struct verification),
                                                .open_work = open_work,
                                                .on_cancel = cancel,
                                                .close_work = close_work};

void verify_task_describe(const struct restic_repository *repo, enum backup_verify_scope scope,
                          bool scheduled, struct node_task_request *request)
{
    request->kind = &verify_task_kind;
    request->subject = ppn_name_valid(repo->location.host) ? repo->location.host : "server";
    request->step.state = json_pack("{s:s, s:i, s:b}", "place", repo->location.text, "scope",
                                    (int)scope, "scheduled", scheduled);
}

void verify_task_begin_repair(const struct node_flows *flows, struct api_request *request,
                              struct node_task_request *task, const struct backup_stronger_key *key)
{
    struct verification work = {.stronger = *key};

    (void)ppn_json_put(task->step.state, "repair", json_true());
    task->work = &work;
    node_serve_begin_task(flows, request, task);
    task->work = NULL;
    sodium_memzero(&work, sizeof(work));
}
