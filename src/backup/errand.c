// SPDX-License-Identifier: ISC
#include "backup/errand.h"

#include <stdlib.h>
#include <string.h>

#include "backup/backup_source.h"
#include "backup/question.h"
#include "node/transfer/transfer.h"
#include "os/os_file.h"
#include "os/os_random.h"

#define ROUTE "/v1/backup-errands"

enum { WORKING_MS = 300, PULLING_MS = 2000 };

struct node_errand {
    struct node_errand_config config; /* its pointers to data are not kept valid */
    struct ppn_request_id id;
    struct ppn_node_id node;
    char directory[OS_PATH_MAX];
    json_t *body, *ready;
    uint32_t begins;
    struct ppn_instant heard;
    struct os_timer timer;
    struct node_question question;
    enum vm_manifest_file file;
    struct node_pull *pull;
};

struct ppn_hash node_errand_file_key(const struct ppn_request_id *id, enum vm_manifest_file file)
{
    return node_transfer_key("errand", id, file);
}

static void fail(const struct node_errand *errand, const struct ppn_failure *failure)
{
    errand->config.done(errand->config.context, NULL, failure);
}

static void give_up(const struct node_errand *errand, const char *what)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_failure failure;
    (void)ppn_fail(&failure, PPN_ERROR_TIMEOUT, "%s, which has the backups, %s; see ppn nodes",
                   node_member_name(errand->config.flows->pool, &errand->node, scratch), what);
    fail(errand, &failure);
}

static void pull_next(struct node_errand *errand);

static void on_pulling(void *context, const struct node_pull_progress *progress)
{
    const struct node_errand *errand = context;
    errand->config.progress(errand->config.context, progress->done_bytes, progress->total_bytes);
}

static void on_pulled(void *context, const struct ppn_failure *failure)
{
    struct node_errand *errand = context;
    errand->pull = NULL;
    errand->file++;
    if (failure != NULL)
        fail(errand, failure);
    else
        pull_next(errand);
}

static bool is_wanted(const struct node_errand *errand, enum vm_manifest_file file)
{
    const json_t *files = json_object_get(errand->ready, "files");
    return errand->directory[0] != '\0' &&
           (file == VM_MANIFEST_DISK ||
            json_object_get(files, vm_manifest_file_name(file)) != NULL);
}

static void pull_next(struct node_errand *errand)
{
    struct ppn_failure failure = {PPN_ERROR_TOO_BIG, "the state directory's path is too long"};
    char path[OS_PATH_MAX];
    while (errand->file < VM_MANIFEST_FILES && !is_wanted(errand, errand->file))
        errand->file++;
    if (errand->file == VM_MANIFEST_FILES) {
        json_t *answer = json_incref(json_object_get(errand->ready, "answer"));
        errand->config.done(errand->config.context, answer, NULL);
        json_decref(answer);
        return;
    }
    struct node_pull_config config = {.key = node_errand_file_key(&errand->id, errand->file),
                                      .from = errand->node,
                                      .path = path,
                                      .context = errand,
                                      .progress = on_pulling,
                                      .done = on_pulled};
    if (os_path_join(path, sizeof(path), errand->directory, vm_manifest_file_name(errand->file)) ||
        node_pull_start(errand->config.flows->transfers, &config, &errand->pull, &failure)) {
        errand->pull = NULL;
        fail(errand, &failure);
    }
}

static void stop_pulling(struct node_errand *errand)
{
    node_pull_forget(errand->pull);
    json_decref(errand->ready);
    errand->pull = NULL;
    errand->ready = NULL;
    errand->file = VM_MANIFEST_DISK;
}

static uint64_t bytes_of(const json_t *answer, const char *key)
{
    json_int_t bytes = json_integer_value(json_object_get(answer, key));
    return bytes > 0 ? (uint64_t)bytes : 0;
}

static void on_answer(void *context, const json_t *answer, const struct ppn_failure *failure)
{
    struct node_errand *errand = context;
    struct ppn_instant now = os_now(errand->config.flows->pool->loop);
    const char *state = json_string_value(json_object_get(answer, "state"));
    bool ready = state != NULL && strcmp(state, "ready") == 0;
    os_timer_after(&errand->timer, ppn_ms(ready || state == NULL ? PULLING_MS : WORKING_MS));
    if (state != NULL)
        errand->heard = now;
    if (failure != NULL && failure->code != PPN_ERROR_CLOSED) {
        struct ppn_failure cause = *failure;
        /* NO_SPACE is not passed on, because callers would blame this machine's disk. */
        cause.code = cause.code == PPN_ERROR_NO_SPACE ? PPN_ERROR_IO : cause.code;
        fail(errand, &cause);
    } else if (state == NULL) {
        if (ppn_due(ppn_after(errand->heard, ppn_seconds(NODE_BACKUP_PATIENCE_S)), now))
            give_up(errand, "does not answer");
    } else if (strcmp(state, "begun") == 0 && ++errand->begins > NODE_ERRAND_BEGINS_MAX) {
        give_up(errand, "restarts again and again");
    } else if (!ready) {
        stop_pulling(errand);
        errand->config.progress(errand->config.context, bytes_of(answer, "done_bytes"),
                                bytes_of(answer, "total_bytes"));
    } else if (errand->ready == NULL) {
        errand->ready = json_incref((json_t *)answer);
        pull_next(errand);
    }
}

static void ask(void *context)
{
    struct node_errand *errand = context;
    if (!node_question_ask(&errand->question, errand->config.flows->peers, &errand->node, ROUTE,
                           json_incref(errand->body)))
        on_answer(errand, NULL, NULL);
}

struct node_errand *node_errand_open(const struct node_errand_config *config)
{
    struct node_errand *errand = calloc(1, sizeof(*errand));
    struct os_loop *loop = config->flows->pool->loop;
    char id[PPN_UUID_TEXT];
    if (errand == NULL)
        return NULL;
    errand->config = *config;
    errand->node = config->place->node;
    errand->heard = os_now(loop);
    errand->question = (struct node_question){
        .answer_max = config->answer_max, .context = errand, .answered = on_answer};
    os_random_bytes(&errand->id, sizeof(errand->id));
    ppn_request_id_text(&errand->id, id);
    errand->body = json_pack("{s:s, s:s, s:s, s:s*}", "errand", id, "verb", config->verb, "place",
                             config->place->location.text, "backup", config->snapshot);
    if (errand->body == NULL ||
        (config->directory != NULL &&
         !ppn_text_copy(errand->directory, sizeof(errand->directory), config->directory))) {
        json_decref(errand->body);
        free(errand);
        return NULL;
    }
    os_timer_init(&errand->timer, loop, ask, errand);
    os_timer_after(&errand->timer, ppn_ms(0));
    return errand;
}

void node_errand_close(struct node_errand *errand)
{
    if (errand == NULL)
        return;
    os_timer_stop(&errand->timer);
    stop_pulling(errand);
    (void)json_object_set_new(errand->body, "verb", json_string("end"));
    if (node_question_ask(&errand->question, errand->config.flows->peers, &errand->node, ROUTE,
                          errand->body))
        node_question_leave(&errand->question);
    free(errand);
}
