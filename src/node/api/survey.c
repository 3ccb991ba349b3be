// SPDX-License-Identifier: ISC
#include "node/api/survey.h"

#include <stdlib.h>

#include "lib/base/assert.h"
#include "node/api/rpc.h"
#include "node/pool/flows.h"
#include "node/pool/too_old.h"

enum {
    AT_ONCE = 32,
    TIMEOUT_S = 3, /* how long a member may stay silent */
    TOTAL_S = 20,  /* time for all members together; less than a client's timeout */
    ANSWER_MAX = 8 * 1024 * 1024
};

struct question {
    struct node_survey *survey;
    struct node_rpc call;
};

struct node_survey {
    struct node_survey_config config;
    char path[WIRE_API_PATH_MAX + 1], query[WIRE_API_QUERY_MAX + 1];
    json_t *body;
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

static void on_answer(void *context, json_t *answer, const struct ppn_failure *)
{
    struct question *question = context;
    report(question->survey, &question->call.member, answer);
    os_timer_after(&question->survey->timer, ppn_ms(0));
}

static bool is_concerned(const struct node_survey *survey, const struct ppn_node_id *member)
{
    const struct node_pool *pool = survey->config.flows->pool;
    struct ppn_profile profile;
    const struct ppn_node_id *only = &survey->config.only;
    if (ppn_node_id_equal(member, &pool->identity.id) ||
        !node_member_shares_route(pool, member, survey->path) ||
        (!ppn_node_id_is_zero(only) && !ppn_node_id_equal(member, only)))
        return false;
    return !node_profile_by_id(pool, member, &profile) ||
           (survey->config.features & ~profile.features) == 0;
}

/* Returns false if no member is left to ask. */
static bool ask_next(struct node_survey *survey, struct question *question, bool late)
{
    const struct node_flows *flows = survey->config.flows;
    enum wire_api_method method = survey->config.post ? WIRE_API_POST : WIRE_API_GET;
    struct node_member member;
    while (!survey->enough && node_member_next(flows->pool, &survey->cursor, &member)) {
        if (!is_concerned(survey, &member.id))
            continue;
        question->survey = survey;
        question->call = (struct node_rpc){.flows = flows,
                                           .member = member.id,
                                           .timeout_s = survey->config.timeout_s,
                                           .answer_max = ANSWER_MAX,
                                           .context = question,
                                           .answered = on_answer};
        if (!late && node_member_may_hear(flows->pool, &member.id) &&
            node_rpc_send(&question->call, method, survey->path, survey->query, survey->body))
            return true;
        report(survey, &member.id, NULL);
    }
    return false;
}

static void proceed(void *context)
{
    struct node_survey *survey = context;
    bool late = ppn_due(survey->until, os_now(survey->config.flows->pool->loop)), waits = false;
    for (size_t i = 0; i < AT_ONCE; i++) {
        struct question *question = &survey->questions[i];
        if (late && node_rpc_is_open(&question->call)) {
            node_rpc_close(&question->call);
            report(survey, &question->call.member, NULL);
        }
        if (node_rpc_is_open(&question->call) || ask_next(survey, question, late))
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
    survey->body = json_deep_copy(config->body);
    if (survey->body == NULL && config->body != NULL) {
        free(survey);
        return NULL;
    }
    bool fits = ppn_text_copy(survey->path, sizeof(survey->path), config->path) &&
                ppn_text_copy(survey->query, sizeof(survey->query), config->query);
    PPN_ASSERT(fits);
    survey->config = *config;
    if (config->timeout_s == 0)
        survey->config.timeout_s = TIMEOUT_S;
    survey->until = ppn_after(os_now(loop), ppn_seconds(TOTAL_S));
    os_timer_init(&survey->timer, loop, proceed, survey);
    os_timer_after(&survey->timer, ppn_ms(0));
    return survey;
}

void node_survey_cancel(struct node_survey *survey)
{
    for (size_t i = 0; i < AT_ONCE; i++)
        node_rpc_close(&survey->questions[i].call);
    os_timer_stop(&survey->timer);
    json_decref(survey->body);
    free(survey);
}
