// SPDX-License-Identifier: ISC
#include "services/history/history_requests.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "api/api_backend.h"
#include "lib/base/json.h"
#include "lib/base/text.h"
#include "node/api/survey.h"
#include "node/membership/joins.h"
#include "node/pool/flows.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/devices/people/people.h"
#include "services/history/history.h"
#include "services/history/history_app.h"
#include "services/history/history_refusals.h"
#include "services/status/views.h"

enum {
    SLOW_MS = 1000,    /* a request that lasts longer is written as running */
    REPORTS_MAX = 512, /* twice the tasks of one takeover */
    HTTP_UPGRADE = 101,
    HTTP_OK = 200
};

#define APP_ACTION "vms/*/app/*"
#define APPROVAL   "passkey/approvals"

struct note {
    struct node_requests *requests; /* NULL if it was closed before the request ended */
    LIST_ENTRY(note) link;
    struct history_entry entry;
    struct ppn_node_id asker;
    const char *pattern;
    struct history_digest digest; /* of a device's request, or of the one that an approval signs */
    bool is_session;              /* it opens a console or a login, or downloads a file */
    uint32_t log_count;           /* entries in the log when the request began */
    struct os_timer slow;
    /* Set while the user's name is being reported to the node that runs the request's task. */
    struct node_survey *report;
    bool reported;
};

struct node_requests {
    const struct node_flows *flows;
    LIST_HEAD(, note) notes;
    uint32_t report_count;
    struct history_sessions sessions;
    struct history_refusals refusals;
};

static bool creates_vm(const char *pattern)
{
    return strcmp(pattern, "vms") == 0 || strcmp(pattern, "vm-creations") == 0;
}

static struct note *add_note(struct node_requests *requests, const struct note *model)
{
    struct note *note = malloc(sizeof(*note));
    if (note == NULL)
        return NULL;
    *note = (struct note){.requests = requests,
                          .entry = model->entry,
                          .asker = model->asker,
                          .pattern = model->pattern,
                          .digest = model->digest};
    LIST_INSERT_HEAD(&requests->notes, note, link);
    return note;
}

static void detach(struct note *note)
{
    LIST_REMOVE(note, link);
    os_timer_stop(&note->slow);
    note->requests = NULL;
}

static void write_note(struct note *note, enum history_result result)
{
    struct node_requests *requests = note->requests;
    note->entry.result = result;
    if (!note->is_session || !history_session_repeats(&requests->sessions, &note->entry,
                                                      os_now(requests->flows->pool->loop)))
        node_history_write(requests->flows->history, &note->entry, &note->asker);
}

/* ---- approvals ---- */

/* An approval has no entry of its own. Its note only waits for the answer, which shows whether the
 * signature was valid, even if another node has checked it. */
static struct note *begin_approval(const struct node_flows *flows,
                                   const struct api_request *request)
{
    const struct api_asker asker = api_request_asker(request);
    const struct ppn_slice bytes = api_request_body_bytes(request);
    if (!asker.local || bytes.size == 0)
        return NULL;

    json_auto_t *order =
        json_loadb((const char *)bytes.data, bytes.size, JSON_REJECT_DUPLICATES, NULL);
    const char *body = ppn_json_text(order, "body");
    const struct note model = {
        .pattern = APPROVAL,
        .digest = history_digest_of(asker.actor.who, ppn_json_text(order, "method"),
                                    ppn_json_text(order, "target"), ppn_slice(body, strlen(body)))};
    return add_note(flows->requests, &model);
}

static bool is_approval(const struct note *note)
{
    return strcmp(note->pattern, APPROVAL) == 0;
}

/* Marks the refusal that preceded the approval. `answer` is the last line of the response. */
static void mark_approved(const struct note *note, const struct api_outcome *outcome,
                          const json_t *answer)
{
    struct node_requests *requests = note->requests;
    const struct node_pool *pool = requests->flows->pool;
    struct history_entry entry;

    /* One approval covers all reads, so a read counts as approved when it succeeds. */
    const bool approved =
        is_approval(note)
            ? outcome->status == HTTP_OK || ppn_json_flag(answer, "approved")
            : note->is_session && note->entry.actor.owner && note->entry.result == HISTORY_DONE;
    if (!approved ||
        !history_refusal_approve(&requests->refusals, &note->digest, os_now(pool->loop), &entry))
        return;

    history_session_end(&requests->sessions, &entry);
    node_history_write(requests->flows->history, &entry, &pool->identity.id);
}

static void remember_refusal(const struct note *note)
{
    const struct history_entry *entry = &note->entry;

    if (entry->number != 0 && strcmp(entry->actor.via, "device") == 0 &&
        strcmp(entry->code, ppn_error_name(PPN_ERROR_SIGNATURE)) == 0)
        history_refusal_add(&note->requests->refusals, entry, &note->digest,
                            os_now(note->requests->flows->pool->loop));
}

/* ---- the beginning ---- */

/* Returns the name of a request in the history, or NULL if it is not recorded. A task is named by
 * its kind. */
static const char *action_of(const struct api_request *request)
{
    const struct api_route *route = api_request_route(request);
    const char *pattern = route->pattern, *slash = strrchr(pattern, '/');
    if (route->history != NULL)
        return route->history;
    if (route->no_history || (route->method == API_GET && !api_request_is_stream(request)))
        return NULL;
    return slash != NULL && slash[1] != '*' ? slash + 1 : pattern;
}

/* Returns the name of the member or joining machine with this ID, or `text` if there is none. */
static const char *machine_name(const struct node_flows *flows, const char *text)
{
    struct ppn_node_id id;
    struct node_member member;
    const struct node_join *join;
    if (ppn_unhex(text, id.bytes, sizeof(id.bytes)) != PPN_OK)
        return text;

    if (node_member_by_id(flows->pool, &id, &member))
        return member.name;
    for (uint32_t i = 0; flows->joins != NULL && (join = node_joins_at(flows->joins, i)) != NULL;
         i++) {
        if (ppn_node_id_equal(&join->request.node, &id))
            return join->request.name;
    }
    return text;
}

static void name_subject(const struct node_flows *flows, const struct api_request *request,
                         const json_t *body, struct history_entry *entry)
{
    const char *pattern = api_request_route(request)->pattern,
               *name = api_request_segment(request, 0);
    struct api_vm_ref ref = {.is_id = true};
    struct node_vm vm;
    struct node_device device;
    struct person person;
    if (ppn_begins(pattern, "backup-places"))
        return;
    if (strstr(pattern, "devices/") != NULL && node_device_by_id(flows->pool, name, &device))
        name = device.name;
    else if (ppn_begins(pattern, "nodes/") || ppn_begins(pattern, "joins/") ||
             ppn_begins(pattern, "sealing/machines/"))
        name = machine_name(flows, name);
    else if ((ppn_begins(pattern, "people/") &&
              people_find(flows->shared, people_id_parse(name), &person)) ||
             (ppn_begins(pattern, "teams/") &&
              people_find_team(flows->shared, people_id_parse(name), &person)))
        name = person.name;
    else if (strcmp(pattern, "people") == 0 || strcmp(pattern, "teams") == 0 ||
             strcmp(pattern, "pcs") == 0 ||
             (creates_vm(pattern) && ppn_name_valid(ppn_json_text(body, "name"))))
        name = ppn_json_text(body, "name");
    else if (ppn_request_id_parse(name, &ref.id) == PPN_OK &&
             (node_vm_by_id(flows->directory, &ref.id, &vm) == PPN_OK ||
              node_vm_trashed(flows->directory, &ref, NULL, NULL, &vm) == PPN_OK))
        name = vm.info.config.name;
    history_text(entry->subject, sizeof(entry->subject), name);
}

/* One route switches synchronous replication both on and off, so the note must say which was
 * requested. */
static void describe_sync(const json_t *body, struct history_entry *entry)
{
    const json_t *sync = json_object_get(body, "sync");
    if (json_is_boolean(sync))
        history_text(entry->note, sizeof(entry->note),
                     json_is_true(sync) ? "turn on synchronous replication"
                                        : "turn off synchronous replication");
}

/* The history is stored unencrypted, so it must not name what is inside an encrypted VM. */
static bool may_name_contents(const struct node_flows *flows, const char *name_or_id)
{
    struct ppn_failure failure;
    struct api_vm_ref ref;
    struct node_vm vm;
    if (api_vm_ref_parse(name_or_id, &ref, &failure) != PPN_OK)
        return false;

    const enum ppn_error error = ref.is_id ? node_vm_by_id(flows->directory, &ref.id, &vm)
                                           : node_vm_by_name(flows->directory, name_or_id, &vm);
    return error == PPN_OK && !vm.info.config.demand.encrypted &&
           !ppn_config_sealed(&vm.info.config);
}

static void on_slow(void *context)
{
    write_note(context, HISTORY_RUNNING);
}

void *node_requests_began(void *context, const struct api_request *request)
{
    const struct node_flows *flows = context;
    const struct api_asker asker = api_request_asker(request);
    const struct ppn_slice bytes = api_request_body_bytes(request);
    const char *action = action_of(request);
    char scratch[PPN_FINGERPRINT_TEXT], named[HISTORY_ACTION_MAX + 1];
    if (flows->requests != NULL && strcmp(api_request_route(request)->pattern, APPROVAL) == 0)
        return begin_approval(flows, request);
    if (flows->requests == NULL || action == NULL || !asker.local)
        return NULL;
    json_t *body =
        bytes.size > 0 ? json_loadb((const char *)bytes.data, bytes.size, 0, NULL) : NULL;
    struct note model = {.asker = asker.local ? flows->pool->identity.id : asker.member,
                         .entry.actor =
                             asker.local ? asker.actor : (struct api_actor){.via = "cli"},
                         .pattern = api_request_route(request)->pattern};
    if (strcmp(model.pattern, APP_ACTION) == 0 &&
        snprintf(named, sizeof(named), "%s %s", action, api_request_segment(request, 1)) > 0)
        action = named;
    history_text(model.entry.action, sizeof(model.entry.action), action);
    history_text(model.entry.node, sizeof(model.entry.node),
                 asker.local ? flows->pool->name
                             : node_member_name(flows->pool, &asker.member, scratch));
    if (strcmp(model.entry.actor.via, "device") == 0)
        model.digest =
            history_digest_of(asker.actor.who, api_method_name(api_request_method(request)),
                              api_request_target(request), bytes);
    name_subject(flows, request, body, &model.entry);
    describe_sync(body, &model.entry);
    if (action == named && may_name_contents(flows, api_request_segment(request, 0)))
        history_describe_app_action(flows->shared, json_object_get(body, "fields"), &model.entry);
    struct note *note = ppn_json_flag(body, "dry_run") ? NULL : add_note(flows->requests, &model);
    json_decref(body);
    if (note == NULL)
        return NULL;
    note->is_session = api_request_method(request) == API_GET || strcmp(action, "ssh") == 0;
    note->log_count = admission_entry_count(flows->pool->log);
    os_timer_init(&note->slow, flows->pool->loop, on_slow, note);
    /* Only requests that start no task are written early, because a task would get a second
     * entry. */
    if (ppn_begins(note->pattern, "images") || creates_vm(note->pattern) ||
        api_request_method(request) == API_DELETE)
        os_timer_after(&note->slow, ppn_ms(SLOW_MS));
    return note;
}

/* ---- tasks ---- */

static bool on_reported(void *context, const struct ppn_node_id *, json_t *answer)
{
    struct note *note = context;
    note->reported = ppn_json_flag(answer, "ok");
    return true;
}

static void end_report(void *context)
{
    struct note *note = context;
    if (!note->reported)
        write_note(note, HISTORY_UNKNOWN);
    note->requests->report_count--;
    detach(note);
    free(note);
}

/* Tells the task's node which user asked. Returns false if it cannot. */
static bool report_actor(const struct note *note, const json_t *task)
{
    struct node_requests *requests = note->requests;
    const struct node_flows *flows = requests->flows;
    const struct api_actor *actor = &note->entry.actor;
    char path[sizeof("/v1/tasks//asker") + PPN_UUID_TEXT];
    struct ppn_request_id id;
    struct ppn_node_id node;
    if (ppn_request_id_parse(ppn_json_text(task, "id"), &id) != PPN_OK ||
        ppn_unhex(ppn_json_text(task, "node_id"), node.bytes, sizeof(node.bytes)) != PPN_OK ||
        ppn_node_id_is_zero(&node))
        return false;
    if (ppn_node_id_equal(&node, &flows->pool->identity.id)) {
        node_history_task_actor(flows->history, &id, actor);
        return true;
    }
    struct note *copy = requests->report_count < REPORTS_MAX ? add_note(requests, note) : NULL;
    if (copy == NULL)
        return false;
    requests->report_count++;
    ppn_request_id_text(&id, copy->entry.task);
    (void)snprintf(path, sizeof(path), "/v1/tasks/%s/asker", copy->entry.task);
    json_t *body = json_pack("{ss ss}", "via", actor->via, "who", actor->who);
    copy->report = node_survey_begin(&(struct node_survey_config){.flows = flows,
                                                                  .path = path,
                                                                  .query = "",
                                                                  .post = true,
                                                                  .body = body,
                                                                  .only = node,
                                                                  .context = copy,
                                                                  .answered = on_reported,
                                                                  .done = end_report});
    json_decref(body);
    if (copy->report == NULL)
        end_report(copy);
    return true;
}

/* Calls report_actor for each task in the answer. Returns true if a task's entry replaces that of
 * the request. */
static bool report_actor_to_tasks(const struct note *note, const json_t *answer)
{
    const json_t *rows = json_object_get(answer, "vms");
    if (ppn_begins(note->pattern, "tasks"))
        return false;
    for (size_t i = 0; i < json_array_size(rows); i++)
        (void)report_actor(note, json_object_get(json_array_get(rows, i), "task"));
    return report_actor(note, json_object_get(answer, "task")) && note->entry.number == 0;
}

/* ---- the end ---- */

/* Describes a log entry that `ppn` signed itself; only the log says what it was. */
static void describe_signed(struct note *note)
{
    static struct node_view_buffer buffer;
    const struct node_flows *flows = note->requests->flows;
    struct history_entry *entry = &note->entry;
    struct admission_device_state device;
    struct api_log_entry_view view;
    if (admission_entry_count(flows->pool->log) <= note->log_count)
        return;
    node_view_entry(flows, note->log_count, &buffer, &view);
    const char *action = strcmp(view.kind, "device") == 0   ? "add device"
                         : strcmp(view.kind, "rights") == 0 ? "set rights"
                                                            : view.kind;
    history_text(entry->action, sizeof(entry->action), action);
    history_text(entry->subject, sizeof(entry->subject), view.subject);
    for (uint32_t i = 0; admission_device_at(flows->pool->log, i, &device); i++) {
        if (memcmp(device.id.bytes, view.subject_id.bytes, sizeof(device.id.bytes)) == 0)
            history_text(entry->subject, sizeof(entry->subject), device.device.name);
    }
}

/* Records an error. Its text is left out if it may quote the body: for bad input, and for routes
 * such as backup repositories and alert channels, whose addresses hold passwords. An app may
 * also name its files, which only the owner may see. */
static void describe_error(struct note *note, const json_t *error)
{
    static const char *const plain[] = {"vms",   "vm-creations", "trash", "nodes",
                                        "joins", "images",       "tasks"};
    struct history_entry *entry = &note->entry;
    history_text(entry->code, sizeof(entry->code), ppn_json_text(error, "code"));
    if (strcmp(entry->code, ppn_error_name(PPN_ERROR_INVALID)) == 0 ||
        strcmp(note->pattern, APP_ACTION) == 0)
        return;
    for (size_t i = 0; i < sizeof(plain) / sizeof(*plain); i++) {
        if (ppn_begins(note->pattern, plain[i]))
            history_text(entry->message, sizeof(entry->message), ppn_json_text(error, "message"));
    }
}

static void describe_success(struct note *note, const json_t *answer)
{
    const char *vm = ppn_json_text(json_object_get(answer, "vm"), "name");
    const char *node = ppn_json_text(json_object_get(answer, "node"), "name");
    if (strcmp(note->pattern, "log/entries") == 0)
        describe_signed(note);
    else if (ppn_begins(note->pattern, "people"))
        history_text(note->entry.subject, sizeof(note->entry.subject),
                     ppn_json_text(json_object_get(answer, "person"), "name"));
    else if (ppn_begins(note->pattern, "teams"))
        history_text(note->entry.subject, sizeof(note->entry.subject),
                     ppn_json_text(json_object_get(answer, "team"), "name"));
    else if (ppn_begins(note->pattern, "pcs"))
        history_text(note->entry.subject, sizeof(note->entry.subject),
                     ppn_json_text(json_object_get(answer, "pc"), "name"));
    else if (vm[0] != '\0' && note->entry.subject[0] == '\0')
        history_text(note->entry.subject, sizeof(note->entry.subject), vm);
    else if (node[0] != '\0')
        history_text(note->entry.subject, sizeof(note->entry.subject), node);
}

/* Browsing in an app runs an action for each click, which would flood the history. */
static bool only_read(const struct note *note, const json_t *answer)
{
    return strcmp(note->pattern, APP_ACTION) == 0 && ppn_json_flag(answer, "read_only");
}

static void conclude(struct note *note, const struct api_outcome *outcome, const json_t *answer)
{
    const json_t *error = json_object_get(answer, "error");
    if (outcome->status == HTTP_UPGRADE || (outcome->status == HTTP_OK && note->is_session)) {
        write_note(note, HISTORY_DONE);
    } else if (error != NULL) {
        describe_error(note, error);
        write_note(note, HISTORY_FAILED);
        remember_refusal(note);
    } else if (outcome->status == 0 || outcome->cut) {
        write_note(note, HISTORY_UNKNOWN);
    } else if (outcome->status != HTTP_OK) {
        write_note(note, HISTORY_FAILED);
    } else if (!only_read(note, answer) && !report_actor_to_tasks(note, answer)) {
        describe_success(note, answer);
        write_note(note, HISTORY_DONE);
    }
}

void node_requests_ended(void *context, const struct api_outcome *outcome)
{
    struct note *note = context;
    if (note->requests != NULL) {
        const struct ppn_slice line = outcome->last_line;
        json_auto_t *answer =
            line.size > 0 ? json_loadb((const char *)line.data, line.size, 0, NULL) : NULL;
        if (!is_approval(note))
            conclude(note, outcome, answer);
        mark_approved(note, outcome, answer);
        detach(note);
    }
    free(note);
}

struct node_requests *node_requests_open(const struct node_flows *flows)
{
    struct node_requests *requests = calloc(1, sizeof(*requests));
    if (requests != NULL)
        requests->flows = flows;
    return requests;
}

void node_requests_close(struct node_requests *requests)
{
    struct note *next = requests != NULL ? LIST_FIRST(&requests->notes) : NULL;
    for (struct note *note = next; note != NULL; note = next) {
        next = LIST_NEXT(note, link);
        if (note->report != NULL) {
            node_survey_cancel(note->report);
            end_report(note);
        } else {
            if (!is_approval(note))
                write_note(note, HISTORY_UNKNOWN);
            detach(note); /* its request frees it */
        }
    }
    free(requests);
}
