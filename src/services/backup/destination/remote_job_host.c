// SPDX-License-Identifier: ISC
#include "services/backup/destination/remote_job_host.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "node/transfer/tunnel.h"
#include "services/backup/destination/backup_source.h"
#include "services/backup/destination/remote_job.h"
#include "services/backup/restic/restic_pieces.h"

static const struct ppn_failure no_memory = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};

struct node_remote_job_host {
    const struct node_flows *flows;
    struct node_restics *restics;
    LIST_HEAD(, remote) jobs;
};

struct remote {
    LIST_ENTRY(remote) link;
    struct node_remote_job_host *host;
    struct ppn_request_id id;
    struct ppn_node_id asker;
    struct restic_repository repo;
    char snapshot[RESTIC_ID_TEXT];
    struct node_tunnel *tunnel; /* for a dump, or for a disk that is served */
    bool serves, accept_damage, overlay;
    struct node_restic *job;
    uint64_t done_bytes, total_bytes;
    json_t *ready;
    struct ppn_failure failure;
    struct os_timer silence;
};

/* Earlier releases staged whole disks in this folder, and a crash could leave them behind. */
static void delete_staged_disks(const char *state_dir)
{
    char folder[OS_PATH_MAX];
    struct ppn_failure failure;
    (void)snprintf(folder, sizeof(folder), "%s/backup/errands", state_dir);
    if (os_delete(folder, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-leftover", "%s", failure.text);
}

static void end_job(void *context)
{
    struct remote *remote = context;
    LIST_REMOVE(remote, link);
    os_timer_stop(&remote->silence);
    node_restic_cancel(remote->job);
    node_tunnel_close(remote->tunnel);
    json_decref(remote->ready);
    free(remote);
}

static void on_done(void *context, const struct node_restic_result *result,
                    const struct ppn_failure *failure)
{
    struct remote *remote = context;
    remote->job = NULL;
    node_tunnel_close(remote->tunnel);
    remote->tunnel = NULL;
    if (failure == NULL)
        remote->ready = json_pack("{s:s, s:O}", "state", "ready", "answer", result->answer);
    if (remote->ready == NULL)
        remote->failure = failure != NULL ? *failure : no_memory;
}

static void on_progress(void *context, uint64_t done_bytes, uint64_t total_bytes)
{
    struct remote *remote = context;
    remote->done_bytes = done_bytes;
    remote->total_bytes = total_bytes;
}

/* Frees a slot for one more reader. The oldest reader is ended, because it has probably left
 * without notice. */
static void limit_serving(struct node_remote_job_host *host)
{
    struct remote *remote;
    unsigned served = 0;
    LIST_FOREACH (remote, &host->jobs, link) {
        if (!remote->serves || remote->job == NULL || ++served < NODE_REMOTE_SERVED_MAX)
            continue;
        node_restic_cancel(remote->job);
        on_done(remote, NULL,
                &PPN_FAILURE(PPN_ERROR_BUSY, "another reader has started; try again"));
    }
}

/* After CLOSED the client asks again, which restarts the job. */
static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct remote *remote = context;
    struct node_restic_request work = {&remote->repo, remote, on_done, on_progress, fd};
    if (failure != NULL) {
        (void)ppn_fail_with(&remote->failure, PPN_ERROR_CLOSED, failure->advice, "%s",
                            failure->text);
        return;
    }
    const char *verb = remote->serves ? "serve" : "dump";
    if (remote->serves)
        limit_serving(remote->host);
    remote->job = node_restic_order(remote->host->restics, &work,
                                    json_pack("{s:s, s:s, s:b, s:b}", "verb", verb, "snapshot",
                                              remote->snapshot, "accept_damage",
                                              remote->accept_damage, "overlay", remote->overlay));
    if (remote->job == NULL)
        remote->failure = no_memory;
}

static void expect_tunnel(struct remote *remote, const struct node_remote_job_request *request)
{
    struct node_tunnel_config config = {.key = node_remote_job_tunnel_key(&remote->id),
                                        .peer = remote->asker,
                                        .context = remote,
                                        .ready = on_tunnel};
    struct ppn_failure failure;
    remote->repo = *request->repo;
    remote->accept_damage = request->accept_damage;
    remote->overlay = request->overlay;
    memcpy(remote->snapshot, request->snapshot, sizeof(remote->snapshot));
    if (node_tunnel_expect(remote->host->flows->transfers, &config, &remote->tunnel, &failure))
        remote->failure = failure;
}

static void run(struct remote *remote, const struct node_remote_job_request *request)
{
    struct node_restics *restics = remote->host->restics;
    struct node_restic_request work = {request->repo, remote, on_done, on_progress, 0};
    if (request->verb == NODE_REMOTE_JOB_LIST) {
        remote->job = node_restic_list(restics, &work);
    } else if (request->verb == NODE_REMOTE_JOB_DESCRIBE) {
        remote->job = node_restic_describe(restics, &work, request->snapshot);
    } else {
        remote->job = node_restic_check(restics, &work, request->snapshot,
                                        (uint64_t)request->skip_pieces << RESTIC_PIECE_BITS);
    }
    if (remote->job == NULL)
        remote->failure = no_memory;
}

static json_t *begin(struct node_remote_job_host *host,
                     const struct node_remote_job_request *request)
{
    struct remote *remote = malloc(sizeof(*remote));
    if (remote == NULL)
        return NULL;
    *remote = (struct remote){.host = host, .id = request->id, .asker = request->asker};
    LIST_INSERT_HEAD(&host->jobs, remote, link);
    os_timer_init(&remote->silence, host->flows->pool->loop, end_job, remote);
    os_timer_after(&remote->silence, ppn_seconds(NODE_BACKUP_TIMEOUT_S));
    remote->serves = request->verb == NODE_REMOTE_JOB_SERVE;
    if (request->verb == NODE_REMOTE_JOB_DUMP || remote->serves)
        expect_tunnel(remote, request);
    else
        run(remote, request);
    return json_pack("{s:s}", "state", "begun");
}

static json_t *progress_of(const struct remote *remote)
{
    return json_pack("{s:s, s:I, s:I, s:b}", "state", "working", "done_bytes",
                     (json_int_t)remote->done_bytes, "total_bytes", (json_int_t)remote->total_bytes,
                     "queued", remote->job != NULL && node_restic_is_queued(remote->job));
}

json_t *node_remote_job_host_answer(struct node_remote_job_host *host,
                                    const struct node_remote_job_request *request,
                                    struct ppn_failure *failure)
{
    struct remote *remote = LIST_FIRST(&host->jobs);
    uint32_t count = 0;
    for (; remote != NULL && !ppn_request_id_equal(&remote->id, &request->id); count++)
        remote = LIST_NEXT(remote, link);
    *failure = no_memory;
    if (remote != NULL && !ppn_node_id_equal(&remote->asker, &request->asker)) {
        (void)ppn_fail(failure, PPN_ERROR_CONFLICT, "another machine is using this ID");
    } else if (request->verb == NODE_REMOTE_JOB_END) {
        if (remote != NULL)
            end_job(remote);
        return json_pack("{s:s}", "state", "ended");
    } else if (remote == NULL && count == NODE_REMOTE_JOBS_MAX) {
        (void)ppn_fail(failure, PPN_ERROR_BUSY, "%s is reading too many backups; try again later",
                       host->flows->pool->name);
    } else if (remote == NULL) {
        return begin(host, request);
    } else if (remote->failure.code != PPN_OK) {
        *failure = remote->failure;
        end_job(remote);
    } else {
        os_timer_after(&remote->silence, ppn_seconds(NODE_BACKUP_TIMEOUT_S));
        return remote->ready != NULL ? json_incref(remote->ready) : progress_of(remote);
    }
    return NULL;
}

struct node_remote_job_host *node_remote_job_host_open(const struct node_flows *flows,
                                                       struct node_restics *restics)
{
    struct node_remote_job_host *host = calloc(1, sizeof(*host));
    if (host == NULL)
        return NULL;
    host->flows = flows;
    host->restics = restics;
    delete_staged_disks(flows->pool->options.state_dir);
    return host;
}

void node_remote_job_host_close(struct node_remote_job_host *host)
{
    for (struct remote *remote = host != NULL ? LIST_FIRST(&host->jobs) : NULL, *next;
         remote != NULL; remote = next) {
        next = LIST_NEXT(remote, link);
        end_job(remote);
    }
    free(host);
}
