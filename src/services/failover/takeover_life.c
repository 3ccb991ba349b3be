// SPDX-License-Identifier: ISC
#include "services/failover/takeover_life.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/os/os_stream.h"

const char *const node_life_words[NODE_LIFE_KINDS] = {"none", "unsure", "machine", "daemon"};

struct node_life_probe {
    const struct node_pool *pool;
    struct ppn_node_id node;
    struct os_stream *stream;
    struct os_timer timer;
    node_life_probe_fn *done;
    void *context;
};

enum node_life node_life_heard(const struct node_pool *pool, const struct ppn_node_id *node)
{
    struct gossip_member seen = {.state = GOSSIP_UNKNOWN};
    struct node_member member;
    if (!node_member_now(pool, node, &member))
        return NODE_LIFE_NONE;
    (void)!node_gossip_member(pool, &member.id, &seen);
    if (seen.state == GOSSIP_ALIVE || ppn_node_id_equal(&member.id, &pool->identity.id))
        return NODE_LIFE_DAEMON;
    if (seen.state == GOSSIP_SUSPECT || (seen.state == GOSSIP_UNKNOWN && !node_settled(pool)))
        return NODE_LIFE_UNSURE;
    return NODE_LIFE_NONE;
}

void node_life_probe_cancel(struct node_life_probe *probe)
{
    if (probe == NULL)
        return;
    if (probe->stream != NULL)
        os_stream_close(probe->stream);
    os_timer_stop(&probe->timer);
    free(probe);
}

static void finish(struct node_life_probe *probe, enum node_life life)
{
    node_life_probe_fn *done = probe->done;
    void *context = probe->context;
    node_life_probe_cancel(probe);
    done(context, life);
}

static void on_silence(void *context)
{
    struct node_life_probe *probe = context;
    finish(probe, node_life_heard(probe->pool, &probe->node) == NODE_LIFE_NONE ? NODE_LIFE_NONE
                                                                               : NODE_LIFE_UNSURE);
}

static void on_connect(void *context)
{
    finish(context, NODE_LIFE_DAEMON);
}

static size_t on_read(void *, struct ppn_slice bytes)
{
    return bytes.size;
}

static void on_close(void *context, enum ppn_error reason, const char *)
{
    struct node_life_probe *probe = context;
    probe->stream = NULL;
    if (reason == PPN_ERROR_REFUSED)
        finish(probe, NODE_LIFE_MACHINE);
    else
        on_silence(probe);
}

struct node_life_probe *node_life_probe(const struct node_pool *pool,
                                        const struct ppn_node_id *node, node_life_probe_fn *done,
                                        void *context)
{
    static const struct os_stream_handler handler = {
        .on_connect = on_connect, .on_read = on_read, .on_close = on_close};
    struct os_stream_target target = {.to.port = PPN_PORT_PEER};
    struct ppn_failure failure;
    struct node_member member;
    struct node_life_probe *probe = malloc(sizeof(*probe));
    if (probe == NULL)
        return NULL;
    *probe =
        (struct node_life_probe){.pool = pool, .node = *node, .done = done, .context = context};
    struct os_stream_config config = {.handler = &handler, .context = probe};
    memcpy(target.from.address, pool->mesh_address, sizeof(target.from.address));
    bool asked =
        node_member_now(pool, node, &member) &&
        node_member_address(pool, &member.id, target.to.address) &&
        os_stream_connect(pool->loop, &target, &config, &probe->stream, &failure) == PPN_OK;
    os_timer_init(&probe->timer, pool->loop, on_silence, probe);
    os_timer_after(&probe->timer, ppn_ms(asked ? NODE_LIFE_PROBE_MS : 0));
    return probe;
}

enum ppn_error node_life_check(enum node_life life, const char *node, const char *witness,
                               struct ppn_failure *failure)
{
    if (life == NODE_LIFE_DAEMON)
        return ppn_fail_with(
            failure, PPN_ERROR_CONFLICT, PPN_NEXT(DRAIN, node),
            "%s is alive: %s reaches it. To move its VMs to other machines: {next}", node, witness);
    if (life == NODE_LIFE_MACHINE)
        return ppn_fail(
            failure, PPN_ERROR_CONFLICT,
            "ppn-node is not running on %s, but the machine is on and answers %s, so its VMs may "
            "still be running. Start ppn-node there, or switch the machine off",
            node, witness);
    if (life == NODE_LIFE_UNSURE)
        return ppn_fail(failure, PPN_ERROR_BUSY,
                        "%s does not know yet whether %s is gone; try again in a minute", witness,
                        node);
    return PPN_OK;
}
