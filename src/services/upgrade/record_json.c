// SPDX-License-Identifier: ISC
#include "services/upgrade/record_json.h"

#include "lib/base/name.h"

#define FORMAT "{si sI sI sI ss ss ss sI sI ss ss}"

void upgrade_text_copy(char text[static UPGRADE_CAUSE_MAX + 1], const char *from)
{
    (void)ppn_text_copy(text, UPGRADE_CAUSE_MAX + 1, from != NULL ? from : "");
    for (; *text != '\0'; text++) {
        if (*text < ' ' || *text > '~')
            *text = '?';
    }
}

json_t *upgrade_record_json(const struct upgrade_record *record)
{
    char release[PPN_HEX_MAX], vote[PPN_HEX_MAX], node[PPN_HEX_MAX], task[PPN_HEX_MAX];
    char cause[UPGRADE_CAUSE_MAX + 1];
    ppn_hex(record->release.bytes, PPN_HASH_SIZE, release);
    ppn_hex(record->task.bytes, sizeof(record->task.bytes), task);
    ppn_hex(record->vote.bytes, PPN_ID_SIZE, vote);
    ppn_hex(record->failure.node.bytes, PPN_ID_SIZE, node);
    upgrade_text_copy(cause, record->failure.cause);
    return json_pack(FORMAT, "step", (int)record->step, "claim", (json_int_t)record->claim,
                     "approval", (json_int_t)record->approval, "boot", (json_int_t)record->boot,
                     "release", release, "task", task, "vote", vote, "vote_claim",
                     (json_int_t)record->vote_claim, "failed", (json_int_t)record->failure.approval,
                     "failed_on", node, "cause", cause);
}

bool upgrade_record_read(json_t *json, struct upgrade_record *record)
{
    const char *release, *task, *vote, *node, *cause;
    json_int_t claim, approval, boot, vote_claim, failed;
    int step;
    if (json_unpack(json, FORMAT, "step", &step, "claim", &claim, "approval", &approval, "boot",
                    &boot, "release", &release, "task", &task, "vote", &vote, "vote_claim",
                    &vote_claim, "failed", &failed, "failed_on", &node, "cause", &cause) != 0 ||
        step < UPGRADE_IDLE || step > UPGRADE_RETURNING)
        return false;
    struct upgrade_record read = {.step = (enum upgrade_step)step,
                                  .claim = (uint64_t)claim,
                                  .approval = (uint64_t)approval,
                                  .boot = (uint64_t)boot,
                                  .vote_claim = (uint64_t)vote_claim,
                                  .failure.approval = (uint64_t)failed};
    if (ppn_unhex(release, read.release.bytes, PPN_HASH_SIZE) != PPN_OK ||
        ppn_unhex(task, read.task.bytes, sizeof(read.task.bytes)) != PPN_OK ||
        ppn_unhex(vote, read.vote.bytes, PPN_ID_SIZE) != PPN_OK ||
        ppn_unhex(node, read.failure.node.bytes, PPN_ID_SIZE) != PPN_OK)
        return false;
    upgrade_text_copy(read.failure.cause, cause);
    *record = read;
    return true;
}
