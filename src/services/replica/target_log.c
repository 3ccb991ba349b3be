// SPDX-License-Identifier: ISC
#include "services/replica/target_log.h"

#include "lib/base/log.h"
#include "node/transfer/tunnel.h"
#include "services/replica/replica_link.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_log.h"

void node_target_log_stop(struct node_target_log *log)
{
    struct vm_replica *replica = vm_replica_find(log->store, &log->vm);
    if (log->tunnel != NULL && replica != NULL)
        vm_replica_log_stop(replica);
    node_tunnel_close(log->tunnel);
    log->tunnel = NULL;
}

static void on_end(void *context, const struct ppn_failure *failure)
{
    struct node_target_log *log = context;
    ppn_log(PPN_LOG_INFO, "sync-log-ended", "vm=%s text=\"%s\"", log->name,
            failure != NULL ? failure->text : "");
    node_target_log_stop(log);
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_target_log *log = context;
    struct vm_replica *replica = vm_replica_find(log->store, &log->vm);
    struct ppn_failure cause;
    if (failure != NULL || replica == NULL)
        on_end(log, failure);
    else if (vm_replica_log_receive(replica, log->id, fd, on_end, log, &cause) != PPN_OK)
        on_end(log, &cause);
    else
        node_tunnel_unthrottle(log->tunnel);
}

void node_target_log_open(struct node_target_log *log, const struct ppn_node_id *source,
                          uint64_t id)
{
    struct ppn_failure failure;
    struct node_tunnel_config config = {.key = node_replica_log_key(&log->vm, id),
                                        .peer = *source,
                                        .context = log,
                                        .ready = on_tunnel};
    if (id == log->id)
        return;
    node_target_log_stop(log);
    log->id = id;
    if (node_tunnel_dial(log->flows->transfers, &config, &log->tunnel, &failure) != PPN_OK)
        on_end(log, &failure);
}
