// SPDX-License-Identifier: ISC
#include "services/encryption/state_key/core/requests.h"

#include <string.h>

static bool is_of(const struct state_key_request *row, const struct ppn_node_id *machine)
{
    return row->state != STATE_KEY_FREE && ppn_node_id_equal(&row->machine, machine);
}

struct state_key_request *state_key_find(struct state_key_requests *requests,
                                         const struct ppn_node_id *machine,
                                         const struct ppn_node_id *asker)
{
    for (uint32_t i = 0; i < STATE_KEY_REQUESTS_MAX; i++) {
        struct state_key_request *row = &requests->rows[i];
        if (is_of(row, machine) && ppn_node_id_equal(&row->asker, asker))
            return row;
    }
    return NULL;
}

static struct state_key_request *add(struct state_key_requests *requests,
                                     const struct state_key_request *asked)
{
    struct state_key_request *row = NULL;
    uint32_t same = 0;
    for (uint32_t i = 0; i < STATE_KEY_REQUESTS_MAX; i++) {
        same += is_of(&requests->rows[i], &asked->machine);
        if (row == NULL && requests->rows[i].state == STATE_KEY_FREE)
            row = &requests->rows[i];
    }
    if (row == NULL || same >= STATE_KEY_REQUESTS_PER_MACHINE)
        return NULL;
    *row = *asked;
    row->state = asked->missing_disk[0] != '\0' ? STATE_KEY_NO_DISK : STATE_KEY_WAITING;
    return row;
}

struct state_key_request *state_key_asked(struct state_key_requests *requests,
                                          struct ppn_instant now,
                                          const struct state_key_request *asked, bool is_member,
                                          struct ppn_failure *failure)
{
    if (!is_member) {
        (void)ppn_fail(
            failure, PPN_ERROR_REFUSED,
            "this machine is no longer a member; only the recovery phrase opens its disk");
        return NULL;
    }
    struct state_key_request *row = state_key_find(requests, &asked->machine, &asked->asker);
    if (row == NULL)
        row = add(requests, asked);
    if (row == NULL)
        (void)ppn_fail(failure, PPN_ERROR_BUSY, "too many requests are already waiting");
    else
        row->expires = ppn_after(now, ppn_seconds(STATE_KEY_EXPIRY_S));
    return row;
}

struct state_key_request *state_key_by_words(struct state_key_requests *requests,
                                             const struct ppn_node_id *machine, const char *words,
                                             struct ppn_failure *failure)
{
    for (uint32_t i = 0; i < STATE_KEY_REQUESTS_MAX; i++) {
        struct state_key_request *row = &requests->rows[i];
        if (is_of(row, machine) && row->state == STATE_KEY_WAITING &&
            strcmp(row->words, words) == 0)
            return row;
    }
    (void)ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                   "no request from that machine has these words; check its screen again");
    return NULL;
}

bool state_key_decide(struct state_key_request *request, bool by_trusted,
                      const struct state_key_box *answer)
{
    if (!by_trusted || request->state != STATE_KEY_WAITING)
        return false;
    request->state = answer != NULL ? STATE_KEY_AGREED : STATE_KEY_REFUSED;
    if (answer != NULL)
        request->answer = *answer;
    return true;
}

bool state_key_expire(struct state_key_requests *requests, struct ppn_instant now)
{
    bool ended = false;
    for (uint32_t i = 0; i < STATE_KEY_REQUESTS_MAX; i++) {
        struct state_key_request *row = &requests->rows[i];
        if (row->state != STATE_KEY_FREE && ppn_due(row->expires, now)) {
            *row = (struct state_key_request){.state = STATE_KEY_FREE};
            ended = true;
        }
    }
    return ended;
}
