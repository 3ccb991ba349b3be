// SPDX-License-Identifier: ISC
#include "node/transfer/tunnel.h"

#include <stdlib.h>
#include <unistd.h>

#include "lib/base/step.h"
#include "lib/os/os_clock.h"
#include "lib/transfer/transfer_retry.h"
#include "node/transfer/dial.h"
#include "node/transfer/jobs.h"
#include "node/transfer/pacer.h"

enum state {
    DIALLING, /* the thread owns `tcp` and `failure` */
    EXPECTING,
    DECIDED, /* the timer will call `ready` */
    TOLD
};

struct node_tunnel {
    struct node_transfer_job job;
    struct node_tunnel_config config;
    enum state state;
    bool closed;  /* closed while DIALLING; freed when the thread ends */
    bool revoked; /* the peer or this node was revoked */
    bool unthrottled;
    struct node_dialler dialler;
    struct node_dial_target target;
    struct os_tcp tcp;
    struct ppn_failure failure;
    struct node_pacer pacer;
    struct os_timer timer;
};

static void release(struct node_tunnel *tunnel)
{
    os_timer_stop(&tunnel->timer);
    node_pacer_end(&tunnel->pacer, tunnel->job.jobs);
    if (tunnel->tcp.fd >= 0) {
        os_tcp_shut(tunnel->tcp.fd, false);
        (void)close(tunnel->tcp.fd);
    }
    node_transfer_job_remove(&tunnel->job);
    sodium_memzero(&tunnel->dialler, sizeof(tunnel->dialler));
    free(tunnel);
}

static void pace(struct node_tunnel *tunnel)
{
    if (tunnel->tcp.fd >= 0 && !tunnel->unthrottled &&
        node_pacer_tick(&tunnel->pacer, tunnel->job.jobs, tunnel->tcp.fd))
        os_timer_after(&tunnel->timer, ppn_ms(TRANSFER_PACE_TICK_MS));
    else
        node_pacer_end(&tunnel->pacer, tunnel->job.jobs);
}

static void on_timer(void *context)
{
    struct node_tunnel *tunnel = context;
    if (tunnel->state == TOLD) {
        pace(tunnel);
        return;
    }
    struct ppn_failure failure = tunnel->failure;
    tunnel->state = TOLD;
    if (tunnel->revoked) {
        os_tcp_abort(&tunnel->tcp);
        (void)ppn_fail(&failure, PPN_ERROR_UNAUTHORIZED,
                       "%s and this node are no longer in the same pool", tunnel->target.name);
    }
    if (tunnel->tcp.fd >= 0)
        os_tcp_keep_alive(tunnel->tcp.fd, ppn_seconds(NODE_TUNNEL_SILENCE_S));
    pace(tunnel);
    tunnel->config.ready(tunnel->config.context, tunnel->tcp.fd,
                         tunnel->tcp.fd < 0 ? &failure : NULL);
}

static void decide(struct node_tunnel *tunnel)
{
    tunnel->state = DECIDED;
    os_timer_after(&tunnel->timer, ppn_ms(0));
}

static bool proceed(void *context)
{
    const struct node_tunnel *tunnel = context;
    return !tunnel->job.stop;
}

static void dial(void *context)
{
    struct node_tunnel *tunnel = context;
    struct transfer_retry retry =
        transfer_retry_begin(1, tunnel->config.timeout, os_clock_monotonic());
    while (proceed(tunnel) && !transfer_retry_expired(&retry, os_clock_monotonic())) {
        struct transfer_frame answer;
        struct ppn_duration pause;
        (void)transfer_retry_next(&retry, os_clock_monotonic(), &pause);
        if (os_tcp_pause(&tunnel->tcp, pause) == PPN_OK &&
            node_dial(&tunnel->dialler, &tunnel->target, &tunnel->job.key, true, &tunnel->tcp,
                      &answer) == PPN_OK &&
            answer.kind == TRANSFER_TUNNEL)
            return;
        os_tcp_abort(&tunnel->tcp);
    }
}

static void on_dialled(void *context, [[maybe_unused]] bool cancelled)
{
    struct node_tunnel *tunnel = context;
    node_transfer_job_join(&tunnel->job);
    if (tunnel->closed)
        release(tunnel);
    else
        decide(tunnel);
}

static bool take(struct node_transfer_job *job, int fd)
{
    struct node_tunnel *tunnel = (struct node_tunnel *)job;
    const struct transfer_frame answer = {.kind = TRANSFER_TUNNEL};
    if (tunnel->state != EXPECTING || node_transfer_answer(fd, &answer) != PPN_OK)
        return false;
    tunnel->tcp.fd = fd;
    decide(tunnel);
    return true;
}

static void drop(struct node_transfer_job *job, const struct ppn_node_id *peer)
{
    struct node_tunnel *tunnel = (struct node_tunnel *)job;
    if (peer != NULL && !ppn_node_id_equal(&job->peer, peer))
        return;
    tunnel->revoked = true;
    job->stop = true;
    if (tunnel->state == EXPECTING)
        decide(tunnel);
    else if (tunnel->state == TOLD && tunnel->tcp.fd >= 0)
        os_tcp_shut(tunnel->tcp.fd, true);
}

void node_tunnel_unthrottle(struct node_tunnel *tunnel)
{
    tunnel->unthrottled = true;
    if (tunnel->state == TOLD && tunnel->tcp.fd >= 0)
        os_tcp_limit_rate(tunnel->tcp.fd, 0);
}

void node_tunnel_close(struct node_tunnel *tunnel)
{
    if (tunnel == NULL)
        return;
    tunnel->closed = true;
    tunnel->job.stop = true;
    if (tunnel->state != DIALLING)
        release(tunnel);
}

static void close_tunnel(struct node_transfer_job *job)
{
    struct node_tunnel *tunnel = (struct node_tunnel *)job;
    tunnel->closed = true;
    if (tunnel->state == DIALLING)
        node_transfer_job_join(job);
    else
        release(tunnel);
}

static const struct node_transfer_kind kind = {.drop = drop, .close = close_tunnel, .accept = take};

static enum ppn_error open_tunnel(struct node_transfers *transfers,
                                  const struct node_tunnel_config *config, enum state state,
                                  struct node_tunnel **out, struct ppn_failure *failure)
{
    struct node_transfer_jobs *jobs = node_transfer_jobs(transfers);
    struct node_tunnel *tunnel = calloc(1, sizeof(*tunnel));
    *out = NULL;
    if (tunnel == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    tunnel->job =
        (struct node_transfer_job){.kind = &kind, .key = config->key, .peer = config->peer};
    tunnel->config = *config;
    if (config->timeout.ns == 0)
        tunnel->config.timeout = ppn_seconds(NODE_TUNNEL_TIMEOUT_S);
    tunnel->state = state;
    tunnel->tcp = (struct os_tcp){-1, ppn_seconds(NODE_TRANSFER_SILENCE_S), proceed, tunnel};
    os_timer_init(&tunnel->timer, jobs->pool->loop, on_timer, tunnel);
    node_transfer_job_add(jobs, &tunnel->job);
    enum ppn_error error = node_dial_target(jobs->pool, &config->peer, &tunnel->target, failure);
    (void)ppn_fail_with(&tunnel->failure, PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_NODES),
                        "no connection to %s was established within %lld s; see {next}",
                        tunnel->target.name, (long long)(ppn_to_ms(tunnel->config.timeout) / 1000));
    if (error == PPN_OK && state == DIALLING) {
        node_dialler_init(&tunnel->dialler, jobs->pool);
        error = node_transfer_job_run(&tunnel->job, dial, on_dialled, failure);
    }
    if (error != PPN_OK) {
        release(tunnel);
        return error;
    }
    if (state == EXPECTING)
        os_timer_after(&tunnel->timer, tunnel->config.timeout);
    *out = tunnel;
    return PPN_OK;
}

enum ppn_error node_tunnel_expect(struct node_transfers *transfers,
                                  const struct node_tunnel_config *config,
                                  struct node_tunnel **tunnel, struct ppn_failure *failure)
{
    return open_tunnel(transfers, config, EXPECTING, tunnel, failure);
}

enum ppn_error node_tunnel_dial(struct node_transfers *transfers,
                                const struct node_tunnel_config *config,
                                struct node_tunnel **tunnel, struct ppn_failure *failure)
{
    return open_tunnel(transfers, config, DIALLING, tunnel, failure);
}
