// SPDX-License-Identifier: ISC
#include "services/backup/create/backup_link.h"

#include <stdio.h>
#include <string.h>

#include "lib/os/os_random.h"
#include "node/transfer/transfer.h"
#include "vm/json/vm_manifest.h"

enum { ANSWER_S = 10, WORKING_MS = 200, READY_MS = 2000, ANSWER_MAX = 2 * VM_MANIFEST_TEXT_MAX };

static bool is_local(const struct node_backup_link *link)
{
    return ppn_node_id_equal(&link->source, &link->flows->pool->identity.id);
}

static void take_answer(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct node_backup_link *link = context;
    const struct node_pool *pool = link->flows->pool;
    const char *state = json_string_value(json_object_get(answer, "state"));
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_failure silent;
    if (failure == NULL && state == NULL &&
        ppn_due(ppn_after(link->last_heard, ppn_seconds(NODE_BACKUP_TIMEOUT_S)),
                os_now(pool->loop))) {
        (void)ppn_fail(&silent, PPN_ERROR_TIMEOUT, "%s, which has the VM, does not answer",
                       node_member_name(pool, &link->source, scratch));
        failure = &silent;
    }
    if (failure != NULL) {
        link->on_update(link->context, NULL, failure);
        return;
    }
    if (state != NULL) {
        link->last_heard = os_now(pool->loop);
        link->question.verb = NODE_BACKUP_POLL;
    }
    bool fresh = state != NULL && strcmp(state, "working") != 0 && !link->ready;
    link->ready = link->ready || fresh;
    node_rpc_repeat(&link->call, ppn_ms(link->ready || state == NULL ? READY_MS : WORKING_MS));
    if (fresh)
        link->on_update(link->context, answer, NULL);
}

static bool send_question(struct node_backup_link *link)
{
    char vm[PPN_UUID_TEXT], path[sizeof("/v1/vms//increment") + PPN_UUID_TEXT];
    ppn_request_id_text(&link->vm, vm);
    (void)snprintf(path, sizeof(path), "/v1/vms/%s/increment", vm);
    json_auto_t *body = json_pack("{s:o}", "question", node_backup_question_json(&link->question));
    return body != NULL && node_rpc_send(&link->call, WIRE_API_POST, path, "", body);
}

static json_t *ask_here(const struct node_backup_link *link, struct ppn_failure *failure)
{
    return node_backup_source_answer(link->sources, &link->source, &link->vm, &link->question,
                                     link->checksums_path, failure);
}

static void ask(void *context)
{
    struct node_backup_link *link = context;
    struct ppn_failure failure;
    if (is_local(link)) {
        json_t *answer = ask_here(link, &failure);
        take_answer(link, answer, answer == NULL ? &failure : NULL);
        json_decref(answer);
    } else if (!send_question(link)) {
        take_answer(link, NULL, NULL);
    }
}

enum ppn_error node_backup_link_open(struct node_backup_link *link,
                                     const struct ppn_node_id *source,
                                     const struct ppn_request_id *vm,
                                     const struct node_backup_question *question,
                                     const char *checksums_path, struct ppn_failure *failure)
{
    node_backup_link_close(link);
    link->source = *source;
    link->vm = *vm;
    link->question = *question;
    link->question.verb = NODE_BACKUP_BEGIN;
    os_random_bytes(&link->question.round, sizeof(link->question.round));
    link->checksums_path = checksums_path;
    struct ppn_hash key = node_backup_file_key(&link->question.round, NODE_BACKUP_CHECKSUMS);
    if (checksums_path != NULL && !is_local(link) &&
        node_transfer_offer(link->flows->transfers, &key, source, checksums_path, failure) !=
            PPN_OK)
        return failure->code;
    link->call = (struct node_rpc){.flows = link->flows,
                                   .member = *source,
                                   .timeout_s = ANSWER_S,
                                   .answer_max = ANSWER_MAX,
                                   .context = link,
                                   .answered = take_answer,
                                   .ask = ask};
    link->open = true;
    link->ready = false;
    link->last_heard = os_now(link->flows->pool->loop);
    node_rpc_repeat(&link->call, ppn_ms(0));
    return PPN_OK;
}

void node_backup_link_close(struct node_backup_link *link)
{
    struct ppn_hash key = node_backup_file_key(&link->question.round, NODE_BACKUP_CHECKSUMS);
    struct ppn_failure unheard;
    if (!link->open)
        return;
    link->open = false;
    link->question.verb = NODE_BACKUP_END;
    node_transfer_withdraw(link->flows->transfers, &key);
    node_rpc_close(&link->call);
    if (is_local(link))
        json_decref(ask_here(link, &unheard));
    else if (send_question(link))
        node_rpc_detach(&link->call);
}
