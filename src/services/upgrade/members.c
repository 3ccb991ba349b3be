// SPDX-License-Identifier: ISC
/* How members read each other's records. */

#include <stdlib.h>

#include "lib/base/advice_json.h"
#include "node/api/survey.h"
#include "services/upgrade/record_json.h"
#include "services/upgrade/upgrade_state.h"

enum { ASK_MS = 1500, AWAKE_S = 30 };

static uint32_t index_of(const struct node_upgrade *upgrade, const struct ppn_node_id *id)
{
    uint32_t at = 0;
    while (at < upgrade->peer_count && !ppn_node_id_equal(&upgrade->peers[at].id, id))
        at++;
    return at;
}

const struct upgrade_progress *upgrade_member_progress(const struct node_upgrade *upgrade,
                                                       const struct ppn_node_id *id)
{
    uint32_t at = index_of(upgrade, id);
    bool known = at < upgrade->peer_count && upgrade->progress[at].state[0] != '\0' &&
                 upgrade->progress[at].approval == upgrade->approved.approval;
    return known ? &upgrade->progress[at] : NULL;
}

static bool list_members(struct node_upgrade *upgrade)
{
    const struct node_pool *pool = upgrade->flows->pool;
    uint32_t capacity = admission_member_count(pool->log) + 1, count = 0;
    struct upgrade_peer *peers = calloc(capacity, sizeof(*peers));
    struct upgrade_progress *progress = peers != NULL ? calloc(capacity, sizeof(*progress)) : NULL;
    struct node_member member;
    if (progress == NULL) {
        free(peers);
        return false;
    }
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &pool->identity.id))
            continue;
        uint32_t at = index_of(upgrade, &member.id);
        if (at < upgrade->peer_count) {
            peers[count] = upgrade->peers[at];
            progress[count] = upgrade->progress[at];
        }
        peers[count++].id = member.id;
    }
    free(upgrade->peers);
    free(upgrade->progress);
    upgrade->peers = peers;
    upgrade->progress = progress;
    upgrade->peer_count = count;
    return true;
}

/* Even an error shows that the network works. */
static bool on_answer(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct node_upgrade *upgrade = context;
    uint32_t at = index_of(upgrade, member);
    const char *state, *text;
    json_int_t approval, bytes;
    if (at == upgrade->peer_count)
        return true;
    struct upgrade_peer *peer = &upgrade->peers[at];
    struct upgrade_progress *progress = &upgrade->progress[at];
    peer->heard = answer != NULL;
    peer->recorded = upgrade_record_read(json_object_get(answer, "record"), &peer->record);
    if (answer != NULL && json_unpack(answer, "{ss ss sI sI}", "state", &state, "text", &text,
                                      "approval", &approval, "file_bytes", &bytes) == 0) {
        upgrade_text_copy(progress->text, state);
        (void)ppn_text_copy(progress->state, sizeof(progress->state), progress->text);
        upgrade_text_copy(progress->text, text);
        progress->advice = ppn_advice_read(answer);
        progress->approval = (uint64_t)approval;
        progress->file_bytes = (uint64_t)bytes;
    }
    return true;
}

static void on_asked(void *context)
{
    struct node_upgrade *upgrade = context;
    upgrade->survey = NULL;
    os_timer_after(&upgrade->timer, ppn_ms(0));
}

bool upgrade_members_ask(struct node_upgrade *upgrade, bool wake)
{
    struct ppn_instant now = os_now(upgrade->flows->pool->loop);
    if (!list_members(upgrade))
        return false;
    if (upgrade->survey != NULL || !ppn_due(upgrade->ask_at, now))
        return true;
    upgrade->ask_at = ppn_after(now, ppn_ms(ASK_MS));
    upgrade->survey = node_survey_begin(&(struct node_survey_config){.flows = upgrade->flows,
                                                                     .path = "/v1/host/upgrade",
                                                                     .query = wake ? "wake=1" : "",
                                                                     .context = upgrade,
                                                                     .answered = on_answer,
                                                                     .done = on_asked});
    return true;
}

void upgrade_members_wake(struct node_upgrade *upgrade)
{
    upgrade->ask_until = ppn_after(os_now(upgrade->flows->pool->loop), ppn_seconds(AWAKE_S));
}
