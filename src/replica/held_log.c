// SPDX-License-Identifier: ISC
#include "replica/held_log.h"

#include "base/log.h"
#include "node/transfer/tunnel.h"
#include "replica/held.h"
#include "vm/replica/vm_replica_log.h"

void node_held_log_stop(struct node_held *held)
{
    struct vm_replica *replica = vm_replica_find(held->store, &held->vm);
    if (held->log.tunnel != NULL && replica != NULL && !held->gone)
        vm_replica_log_stop(replica);
    node_tunnel_close(held->log.tunnel);
    held->log.tunnel = NULL;
}

static void on_end(void *context, const struct ppn_failure *failure)
{
    struct node_held *held = context;
    ppn_log(PPN_LOG_INFO, "sync-log-ended", "vm=%s text=\"%s\"", held->name,
            failure != NULL ? failure->text : "");
    node_held_log_stop(held);
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_held *held = context;
    struct vm_replica *replica = vm_replica_find(held->store, &held->vm);
    struct ppn_failure cause;
    if (failure != NULL || replica == NULL || held->gone)
        on_end(held, failure);
    else if (vm_replica_log_receive(replica, held->log.id, fd, on_end, held, &cause) != PPN_OK)
        on_end(held, &cause);
    else
        node_tunnel_unthrottle(held->log.tunnel);
}

void node_held_log_open(struct node_held *held, uint64_t id)
{
    struct ppn_failure failure;
    struct node_tunnel_config config = {.key = node_replica_log_key(&held->vm, id),
                                        .peer = held->source,
                                        .context = held,
                                        .ready = on_tunnel};
    if (id == held->log.id)
        return;
    node_held_log_stop(held);
    held->log.id = id;
    if (node_tunnel_dial(held->flows->transfers, &config, &held->log.tunnel, &failure) != PPN_OK)
        on_end(held, &failure);
}
