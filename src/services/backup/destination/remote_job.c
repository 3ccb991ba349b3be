// SPDX-License-Identifier: ISC
#include "services/backup/destination/remote_job.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/base/step.h"
#include "lib/os/os_random.h"
#include "node/api/rpc.h"
#include "node/transfer/tunnel.h"
#include "services/backup/destination/backup_source.h"
#include "vm/json/vm_manifest.h"

#define ROUTE "/v1/backup-errands"

enum { ANSWER_S = 10, WORKING_MS = 300, IDLE_MS = 2000 };

struct node_remote_job {
    /* its data pointers are not valid after the job is opened */
    struct node_remote_job_config config;
    struct ppn_request_id id;
    json_t *body;
    uint32_t begins;
    struct ppn_instant last_heard;
    struct node_rpc call;
    bool dump, serve, queued;
    struct node_tunnel *tunnel;
};

struct ppn_hash node_remote_job_tunnel_key(const struct ppn_request_id *id)
{
    return node_transfer_key("errand", id, VM_MANIFEST_DISK);
}

static void fail(const struct node_remote_job *remote, const struct ppn_failure *failure)
{
    remote->config.done(remote->config.context, NULL, failure);
}

static void give_up(const struct node_remote_job *remote, const char *what)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    struct ppn_failure failure;
    (void)ppn_fail_with(&failure, PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_NODES),
                        "%s, which has the backups, %s; see {next}",
                        node_member_name(remote->config.flows->pool, &remote->call.member, scratch),
                        what);
    fail(remote, &failure);
}

/* ---- a dump ---- */

void node_remote_job_hang_up(struct node_remote_job *remote)
{
    node_tunnel_close(remote->tunnel);
    remote->tunnel = NULL;
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_remote_job *remote = context;
    if (failure != NULL)
        node_remote_job_hang_up(remote);
    else
        remote->config.unpack(remote->config.context, fd);
}

static void follow_dump(struct node_remote_job *remote, const char *state)
{
    struct node_tunnel_config config = {.key = node_remote_job_tunnel_key(&remote->id),
                                        .peer = remote->call.member,
                                        .context = remote,
                                        .ready = on_tunnel};
    struct ppn_failure failure;
    if (strcmp(state, "begun") == 0) {
        remote->config.unpack(remote->config.context, -1);
        node_remote_job_hang_up(remote);
        if (node_tunnel_dial(remote->config.flows->transfers, &config, &remote->tunnel, &failure))
            fail(remote, &failure);
    } else if (strcmp(state, "ready") == 0 && remote->tunnel == NULL) {
        give_up(remote, "was cut off");
    }
}

/* ---- polling ---- */

static void report_progress(const struct node_remote_job *remote, const json_t *answer)
{
    if (ppn_json_count(answer, "total_bytes") > 0)
        remote->config.progress(remote->config.context, ppn_json_count(answer, "done_bytes"),
                                ppn_json_count(answer, "total_bytes"));
}

static void on_answer(void *context, json_t *answer, const struct ppn_failure *failure)
{
    struct node_remote_job *remote = context;
    struct ppn_instant now = os_now(remote->config.flows->pool->loop);
    const char *state = json_string_value(json_object_get(answer, "state"));
    bool ready = state != NULL && strcmp(state, "ready") == 0;
    node_rpc_repeat(&remote->call, ppn_ms(ready || state == NULL ? IDLE_MS : WORKING_MS));
    if (state != NULL)
        remote->last_heard = now;
    remote->queued = json_is_true(json_object_get(answer, "queued"));
    /* An error has no "state". So CLOSED, from a member that is stopping, counts as silence. */
    if (failure != NULL && failure->code != PPN_ERROR_CLOSED) {
        struct ppn_failure cause = *failure;
        /* NO_SPACE is not passed on, because callers would blame this machine's disk. */
        cause.code = cause.code == PPN_ERROR_NO_SPACE ? PPN_ERROR_IO : cause.code;
        fail(remote, &cause);
    } else if (state == NULL) {
        if (ppn_due(ppn_after(remote->last_heard, ppn_seconds(NODE_BACKUP_TIMEOUT_S)), now))
            give_up(remote, "does not answer");
    } else if (strcmp(state, "begun") == 0 && ++remote->begins > NODE_REMOTE_JOB_BEGINS_MAX) {
        give_up(remote, "keeps restarting");
    } else if (remote->serve && remote->begins > 1) {
        give_up(remote, "was cut off");
    } else if (remote->dump || remote->serve) {
        if (remote->serve)
            report_progress(remote, answer);
        follow_dump(remote, state);
    } else if (!ready) {
        report_progress(remote, answer);
    } else {
        json_auto_t *result = json_incref(json_object_get(answer, "answer"));
        remote->config.done(remote->config.context, result, NULL);
    }
}

static void ask(void *context)
{
    struct node_remote_job *remote = context;
    if (!node_rpc_send(&remote->call, WIRE_API_POST, ROUTE, "", remote->body))
        on_answer(remote, NULL, NULL);
}

struct node_remote_job *node_remote_job_open(const struct node_remote_job_config *config)
{
    struct node_remote_job *remote = calloc(1, sizeof(*remote));
    const char *verb = json_string_value(json_object_get(config->order, "verb"));
    char id[PPN_UUID_TEXT];
    if (remote == NULL)
        return NULL;
    remote->config = *config;
    remote->dump = strcmp(verb, "fetch") == 0;
    remote->serve = strcmp(verb, "serve") == 0;
    remote->last_heard = os_now(config->flows->pool->loop);
    remote->call = (struct node_rpc){.flows = config->flows,
                                     .member = config->repo->node,
                                     .timeout_s = ANSWER_S,
                                     .answer_max = config->answer_max,
                                     .context = remote,
                                     .answered = on_answer,
                                     .ask = ask};
    os_random_bytes(&remote->id, sizeof(remote->id));
    ppn_request_id_text(&remote->id, id);
    remote->body = json_pack("{s:s, s:s, s:s, s:O*}", "errand", id, "verb",
                             remote->dump ? "dump" : verb, "place", config->repo->location.text,
                             "backup", json_object_get(config->order, "snapshot"));
    (void)json_object_set(remote->body, "skip_pieces",
                          json_object_get(config->order, "skip_pieces"));
    if (json_is_true(json_object_get(config->order, "accept_damage")))
        (void)json_object_set_new(remote->body, "accept_damage", json_true());
    if (json_is_true(json_object_get(config->order, "overlay")))
        (void)json_object_set_new(remote->body, "overlay", json_true());
    if (remote->body == NULL ||
        (remote->dump && !ppn_json_put(remote->body, "resumable", json_true()))) {
        json_decref(remote->body);
        free(remote);
        return NULL;
    }
    node_rpc_repeat(&remote->call, ppn_ms(0));
    return remote;
}

bool node_remote_job_is_queued(const struct node_remote_job *remote)
{
    return remote->queued;
}

void node_remote_job_close(struct node_remote_job *remote)
{
    if (remote == NULL)
        return;
    node_remote_job_hang_up(remote);
    (void)json_object_set_new(remote->body, "verb", json_string("end"));
    (void)node_rpc_send(&remote->call, WIRE_API_POST, ROUTE, "", remote->body);
    node_rpc_detach(&remote->call);
    json_decref(remote->body);
    free(remote);
}
