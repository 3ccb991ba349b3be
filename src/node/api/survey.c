// SPDX-License-Identifier: ISC
#include "node/api/survey.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "node/peers/peers.h"
#include "node/pool/flows.h"

enum {
    AT_ONCE = 32,
    PATIENCE_S = 3, /* how long a member may stay silent */
    TOTAL_S = 20,   /* for all members; less than a client's timeout */
    ANSWER_MAX = 8 * 1024 * 1024
};

struct question {
    struct node_survey *survey;
    struct node_exchange exchange;
    struct ppn_node_id member;
    char *answer;
    size_t size;
};

struct node_survey {
    struct node_survey_config config;
    char path[WIRE_API_PATH_MAX + 1], query[WIRE_API_QUERY_MAX + 1];
    char *body;
    uint32_t cursor;
    bool enough;
    struct ppn_instant until;
    struct os_timer timer;
    struct question questions[AT_ONCE];
};

static void report(struct node_survey *survey, const struct ppn_node_id *member, json_t *answer)
{
    if (!survey->enough && !survey->config.answered(survey->config.context, member, answer))
        survey->enough = true;
}

static void end_question(struct question *question, bool whole)
{
    json_t *answer =
        whole && question->size > 0 ? json_loadb(question->answer, question->size, 0, NULL) : NULL;
    node_exchange_close(&question->exchange, !whole, PPN_ERROR_CANCELLED, "no longer needed");
    free(question->answer);
    question->answer = NULL;
    question->size = 0;
    report(question->survey, &question->member, answer);
    json_decref(answer);
    os_timer_after(&question->survey->timer, ppn_ms(0));
}

static bool take_data(struct question *question, struct ppn_slice bytes)
{
    struct wire_peer_frame window = {.kind = WIRE_PEER_API_WINDOW, .window = (uint32_t)bytes.size};
    char *answer = bytes.size <= ANSWER_MAX - question->size
                       ? realloc(question->answer, question->size + bytes.size + 1)
                       : NULL;
    if (answer == NULL)
        return false;
    memcpy(answer + question->size, bytes.data, bytes.size);
    question->answer = answer;
    question->size += bytes.size;
    return node_exchange_send(&question->exchange, &window) == PPN_OK;
}

static void on_frame(void *context, const struct wire_peer_frame *frame)
{
    if (frame->kind == WIRE_PEER_API_HEAD)
        return;
    if (frame->kind != WIRE_PEER_API_DATA || !take_data(context, frame->api_data))
        end_question(context, frame->kind == WIRE_PEER_API_END);
}

static void on_end(void *context, enum ppn_error reason, const char *text)
{
    (void)reason;
    (void)text;
    end_question(context, false);
}

static bool is_concerned(const struct node_survey *survey, const struct ppn_node_id *member)
{
    const struct node_pool *pool = survey->config.flows->pool;
    struct ppn_profile profile;
    const struct ppn_node_id *only = &survey->config.only;
    if (ppn_node_id_equal(member, &pool->identity.id) ||
        (!ppn_node_id_is_zero(only) && !ppn_node_id_equal(member, only)))
        return false;
    return !node_profile_by_id(pool, member, &profile) ||
           (survey->config.features & ~profile.features) == 0;
}

/* False: no member is left to ask. */
static bool ask_next(struct node_survey *survey, struct question *question, bool late)
{
    const struct node_flows *flows = survey->config.flows;
    struct node_member member;
    while (!survey->enough && node_member_next(flows->pool, &survey->cursor, &member)) {
        struct wire_peer_frame frame = {.kind = WIRE_PEER_API_REQUEST};
        if (!is_concerned(survey, &member.id))
            continue;
        frame.api_request.method = survey->config.post ? WIRE_API_POST : WIRE_API_GET;
        frame.api_request.path = ppn_slice(survey->path, strlen(survey->path));
        frame.api_request.query = ppn_slice(survey->query, strlen(survey->query));
        frame.api_request.body = ppn_slice(survey->body, strlen(survey->body));
        frame.api_request.content_length = frame.api_request.body.size;
        *question = (struct question){
            .survey = survey,
            .member = member.id,
            .exchange = {.context = question, .on_frame = on_frame, .on_end = on_end}};
        if (!late && node_member_may_hear(flows->pool, &member.id) &&
            node_exchange_open(flows->peers, &member.id, &question->exchange,
                               ppn_seconds(survey->config.patience_s), &frame) == PPN_OK)
            return true;
        report(survey, &member.id, NULL);
    }
    return false;
}

static void go_on(void *context)
{
    struct node_survey *survey = context;
    bool late = ppn_due(survey->until, os_now(survey->config.flows->pool->loop)), waits = false;
    for (size_t i = 0; i < AT_ONCE; i++) {
        struct question *question = &survey->questions[i];
        if (late && node_exchange_is_open(&question->exchange))
            end_question(question, false);
        if (node_exchange_is_open(&question->exchange) || ask_next(survey, question, late))
            waits = true;
    }
    if (waits && !survey->enough) {
        os_timer_at(&survey->timer, survey->until);
        return;
    }
    struct node_survey_config config = survey->config;
    node_survey_cancel(survey);
    config.done(config.context);
}

struct node_survey *node_survey_begin(const struct node_survey_config *config)
{
    struct os_loop *loop = config->flows->pool->loop;
    struct node_survey *survey = calloc(1, sizeof(*survey));
    if (survey == NULL)
        return NULL;
    survey->body = config->body != NULL ? json_dumps(config->body, JSON_COMPACT) : strdup("");
    if (survey->body == NULL) {
        free(survey);
        return NULL;
    }
    bool fits = ppn_text_copy(survey->path, sizeof(survey->path), config->path) &&
                ppn_text_copy(survey->query, sizeof(survey->query), config->query);
    PPN_ASSERT(fits);
    survey->config = *config;
    if (config->patience_s == 0)
        survey->config.patience_s = PATIENCE_S;
    survey->until = ppn_after(os_now(loop), ppn_seconds(TOTAL_S));
    os_timer_init(&survey->timer, loop, go_on, survey);
    os_timer_after(&survey->timer, ppn_ms(0));
    return survey;
}

void node_survey_cancel(struct node_survey *survey)
{
    for (size_t i = 0; i < AT_ONCE; i++) {
        node_exchange_close(&survey->questions[i].exchange, true, PPN_ERROR_CANCELLED,
                            "no longer needed");
        free(survey->questions[i].answer);
    }
    os_timer_stop(&survey->timer);
    free(survey->body);
    free(survey);
}
