// SPDX-License-Identifier: ISC

/* GET /v1/vms/VM/app, and GET and POST /v1/vms/VM/app/ACTION. docs/internals/apps.md has their
 * failures. */

#include "lib/base/json.h"
#include "lib/input/file_name.h"
#include "lib/input/text.h"
#include "services/app/core/answer.h"
#include "services/app/question.h"
#include "services/app/update_task.h"
#include "services/devices/people/access.h"

/* The first line of the output is the data folder. An older runner does not have that command. */
#define AFTER_DATA(script)                                                                         \
    VM_COMMAND_AS_ROOT("r=" APP_RUNNER "; [ -x $r ] || exit 75; $r data || exit 77; " script)

static const struct vm_command status_command = {.line = AFTER_DATA("exec $r status"),
                                                 .output_max = APP_ANSWER_BYTES_MAX + APP_TEXT_MAX};

static void fail_to_read(const struct app_question *question, const struct os_child_result *result,
                         const struct ppn_failure *why)
{
    if (os_child_ok(result))
        api_reply_error(question->request, PPN_ERROR_CONFLICT,
                        "the answer of %s cannot be read: %s. Fix its recipe", question->name,
                        why->text);
    else
        app_question_fail(question, result);
}

static json_t *people_json(const struct app_question *question)
{
    json_t *people = json_array();
    struct person person;
    for (uint32_t cursor = 0; people_next(question->flows->shared, &cursor, &person);) {
        if (people_may_reach(question->flows->shared, &person, &question->vm) &&
            (question->person == NULL || people_id_parse(question->person) == person.id))
            (void)json_array_append_new(people,
                                        json_pack("{so so}", "id", people_id_json(person.id),
                                                  "name", people_name_json(person.name)));
    }
    return people;
}

/* Lists the teams that have the app. A person sees only their own, and no other members. */
static json_t *teams_json(const struct app_question *question)
{
    const struct node_shared *shared = question->flows->shared;
    json_t *teams = json_array();
    struct person team, person;
    for (uint32_t cursor = 0; people_next_team(shared, &cursor, &team);) {
        if (!people_list_has(team.vms, &question->vm))
            continue;

        json_auto_t *members = json_array();
        for (uint32_t at = 0; people_next(shared, &at, &person);) {
            if (people_is_member(&person, team.id) &&
                (question->person == NULL || people_id_parse(question->person) == person.id))
                (void)json_array_append_new(members, people_id_json(person.id));
        }
        if (question->person == NULL || json_array_size(members) > 0)
            (void)json_array_append_new(
                teams, json_pack("{so so sO}", "id", people_id_json(team.id), "name",
                                 people_name_json(team.name), "members", members));
    }
    return teams;
}

/* Returns the status, filtered to what the caller may see. Returns NULL after answering the request
 * with an error. */
static json_t *read_status(const struct app_question *question,
                           const struct os_child_result *result)
{
    char data[APP_TEXT_MAX];
    struct ppn_failure why;
    struct ppn_slice text = result->out;
    bool outdated = result->exit_code == APP_EXIT_OUTDATED;
    bool empty = outdated || result->exit_code == APP_EXIT_NO_SCRIPT;
    (void)input_copy(data, sizeof(data), input_line(&text));
    input_clean(data);
    json_t *status = app_status_read(empty ? input_string("{}") : text, &why);
    if (status == NULL || !(empty || os_child_ok(result))) {
        json_decref(status);
        fail_to_read(question, result, &why);
        return NULL;
    }
    (void)ppn_json_put(status, "teams", teams_json(question));
    if (question->person != NULL)
        app_status_filter(status, question->person);
    (void)json_object_update_new(status, json_pack("{so ss sb}", "people", people_json(question),
                                                   "data", data, "outdated", outdated));
    return status;
}

static void reply_status(struct app_question *question, const struct os_child_result *result)
{
    json_t *status = read_status(question, result);
    if (status != NULL)
        api_reply_json(question->request, status);
}

static void begin_status(struct app_question *question)
{
    app_question_ask(question, status_command, reply_status);
}

static void run_status(const struct node_call *call)
{
    app_question_begin(call, begin_status);
}

const struct node_action node_action_app_status = {.while_held = true, .run = run_status};

/* ---- actions ---- */

static void reply_result(struct app_question *question, const struct os_child_result *result)
{
    struct ppn_failure why;
    struct ppn_slice text = result->out;
    (void)input_line(&text);
    json_auto_t *answer = app_result_read(text, &why);
    json_t *error = json_object_get(answer, "error");
    if (error != NULL)
        api_reply_error_json(question->request, app_error_code(error), json_incref(error));
    else if (answer != NULL && os_child_ok(result))
        api_reply_json(question->request, json_incref(answer));
    else if (result->out.size > 0 && vm_command_end(result) != VM_COMMAND_EXITED)
        api_reply_error(question->request, PPN_ERROR_TIMEOUT,
                        "%s started the action, but gave no answer; check whether it finished "
                        "before you repeat it",
                        question->name);
    else
        fail_to_read(question, result, &why);
}

/* An update blocks the action, because reverting the update would undo it. Other tasks, such as a
 * backup that takes hours, do not. The fields may contain secrets, so they are passed only on
 * standard input. */
static void act(struct app_question *question)
{
    const struct node_task *task = node_tasks_holder(question->flows->tasks, &question->vm);
    if (task != NULL && strcmp(node_task_kind_name(task), node_update_kind.name) == 0) {
        api_reply_error(question->request, PPN_ERROR_BUSY,
                        "%s is being updated; try again when that has finished", question->name);
        return;
    }
    const json_t *given = json_object_get(question->body, "fields");
    char *fields = given != NULL ? json_dumps(given, JSON_COMPACT) : strdup("{}"), *input = NULL;
    if (fields == NULL || asprintf(&input, "%s %s\n%s\n", api_request_segment(question->request, 1),
                                   question->person != NULL ? question->person : "", fields) < 0) {
        api_reply_error(question->request, PPN_ERROR_NO_MEMORY, "out of memory");
    } else {
        struct vm_command command = status_command;
        command.line =
            AFTER_DATA("read -r name person && exec $r action $name $person 2>/dev/null");
        command.input = input_string(input);
        app_question_ask(question, command, reply_result);
        free(input);
    }
    free(fields);
}

/* The node checks this itself, so that a recipe that ignores $PPN_PERSON offers no actions to
 * people. */
static void act_if_offered(struct app_question *question, const struct os_child_result *result)
{
    json_auto_t *status = read_status(question, result);
    if (json_array_size(json_object_get(status, "people")) > 0 &&
        app_status_offers(status, api_request_segment(question->request, 1),
                          json_object_get(question->body, "fields")))
        act(question);
    else if (status != NULL)
        api_reply_error(question->request, PPN_ERROR_UNAUTHORIZED, "only the owner may do that");
}

static void begin_action(struct app_question *question)
{
    if (!app_word_valid(api_request_segment(question->request, 1)))
        api_reply_error(question->request, PPN_ERROR_INVALID,
                        "an action's name must be 1 to %d of a-z, 0-9, '-' and '_'", APP_WORD_MAX);
    else if (question->person != NULL)
        app_question_ask(question, status_command, act_if_offered);
    else
        act(question);
}

static void read_fields(struct api_fields *body, void *)
{
    json_auto_t *fields = api_field_take(body, "fields");
    if (fields != NULL && !json_is_object(fields))
        api_fields_fail(body, "\"fields\" must be an object");
}

static void run_action(const struct node_call *call)
{
    app_question_begin(call, begin_action);
}

const struct node_action node_action_app_action = {
    .while_held = true, .read = read_fields, .run = run_action};

/* ---- actions that only read ---- */

/* One passkey approval covers every GET for some minutes, so a GET must never change anything. */
static bool only_reads(const char *action)
{
    static const char *const names[] = {"folder-files", "version-list", "version-files",
                                        "rollback-preview", "folder-log"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        if (strcmp(action, names[i]) == 0)
            return true;
    }
    return false;
}

/* Returns NULL if a parameter is not UTF-8. The folder's name is part of `path`, because no other
 * parameter can be long enough for it. */
static json_t *body_from_query(const struct api_request *request, const char *path)
{
    static const char *const texts[] = {"version", "backup", "search", "login",
                                        "change",  "since",  "until",  "cursor"};
    const char *recursive = api_request_parameter(request, "recursive");
    size_t name_size = strcspn(path, "/");
    json_auto_t *fields =
        json_pack("{ss% ss sb}", "name", path, name_size, "path", path + name_size, "recursive",
                  recursive != NULL && strcmp(recursive, "true") == 0);

    for (size_t i = 0; fields != NULL && i < sizeof(texts) / sizeof(*texts); i++) {
        const char *text = api_request_parameter(request, texts[i]);
        if (text != NULL && !ppn_json_put(fields, texts[i], json_string(text)))
            return NULL;
    }
    return json_pack("{sO}", "fields", fields);
}

static void begin_read(struct app_question *question)
{
    const char *path = api_request_parameter(question->request, "path");
    json_decref(question->body);
    question->body = path != NULL ? body_from_query(question->request, path) : NULL;

    if (!only_reads(api_request_segment(question->request, 1)))
        api_reply_error(question->request, PPN_ERROR_INVALID,
                        "that action may change the app; use POST to run it");
    else if (question->body == NULL)
        api_reply_error(question->request, PPN_ERROR_INVALID,
                        "the parameter \"path\" is required, and all parameters must be UTF-8");
    else
        act(question);
}

static void run_read(const struct node_call *call)
{
    app_question_begin(call, begin_read);
}

const struct node_action node_action_app_read = {.while_held = true, .run = run_read};
