// SPDX-License-Identifier: ISC
#include "services/replica/target_recovery.h"

#include <inttypes.h>

#include "node/transfer/transfer.h"
#include "vm/core/vm.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_snapshots.h"

#define LIST_FILE   "extract.list"
#define BLOCKS_FILE "extract.qcow2"

struct ppn_hash node_recovery_key(const struct ppn_request_id *session,
                                  enum node_recovery_file file)
{
    return node_transfer_key("recovery-point", session, file);
}

/* Returns NULL, and fails the session, if the replica is gone. */
static struct vm_replica *locate(struct node_target_recovery *recovery, const char *name,
                                 char path[static VM_PATH_MAX + 1])
{
    struct vm_replica *replica = vm_replica_find(recovery->store, &recovery->vm);
    if (replica != NULL)
        vm_replica_file(vm_replica_directory(replica), name, path);
    else
        (void)ppn_fail(&recovery->failure, PPN_ERROR_NOT_FOUND, "the replica was removed");
    return replica;
}

void node_target_recovery_stop(struct node_target_recovery *recovery)
{
    char path[VM_PATH_MAX + 1];
    os_timer_stop(&recovery->idle);
    node_pull_forget(recovery->pull);
    vm_checksums_cancel(recovery->extraction);
    for (enum node_recovery_file file = 0; file <= NODE_RECOVERY_BLOCKS; file++) {
        struct ppn_hash key = node_recovery_key(&recovery->session, file);
        node_transfer_withdraw(recovery->flows->transfers, &key);
    }

    if (locate(recovery, LIST_FILE, path))
        (void)!os_file_remove(path, NULL);
    if (locate(recovery, BLOCKS_FILE, path))
        (void)!os_file_remove(path, NULL);

    recovery->session = (struct ppn_request_id){{0}};
    recovery->pull = NULL;
    recovery->extraction = NULL;
    recovery->extracted = false;
    recovery->failure = (struct ppn_failure){0};
}

static void on_idle(void *context)
{
    node_target_recovery_stop(context);
}

void node_target_recovery_init(struct node_target_recovery *recovery,
                               const struct node_flows *flows, struct vm_replicas *store,
                               const struct ppn_request_id *vm)
{
    *recovery = (struct node_target_recovery){.flows = flows, .store = store, .vm = *vm};
    os_timer_init(&recovery->idle, flows->pool->loop, on_idle, recovery);
    node_target_recovery_stop(recovery); /* a crash may have left files */
}

static bool offer(struct node_target_recovery *recovery, enum node_recovery_file file,
                  const char *path)
{
    struct ppn_hash key = node_recovery_key(&recovery->session, file);
    return node_transfer_offer(recovery->flows->transfers, &key, &recovery->asker, path,
                               &recovery->failure) == PPN_OK;
}

static void on_extracted(void *context, const struct vm_checksums_result *result,
                         const struct ppn_failure *failure)
{
    struct node_target_recovery *recovery = context;
    char path[VM_PATH_MAX + 1];
    recovery->extraction = NULL;

    if (failure != NULL)
        recovery->failure = *failure;
    else if (result->unreadable > 0)
        (void)ppn_fail(&recovery->failure, PPN_ERROR_CORRUPT,
                       "the recovery point is damaged at byte %" PRIu64
                       "; restore another one, or a backup",
                       result->first_block << VM_REPLICA_BLOCK_BITS);
    else if (locate(recovery, BLOCKS_FILE, path))
        recovery->extracted = offer(recovery, NODE_RECOVERY_BLOCKS, path);
}

static void on_list(void *context, const struct ppn_failure *failure)
{
    struct node_target_recovery *recovery = context;
    char list[VM_PATH_MAX + 1], blocks[VM_PATH_MAX + 1];
    struct vm_checksums_config config = {
        .list = list, .increment = blocks, .done = on_extracted, .context = recovery};
    const struct vm_replica *replica = locate(recovery, LIST_FILE, list);
    recovery->pull = NULL;

    if (failure != NULL)
        recovery->failure = *failure;
    else if (locate(recovery, BLOCKS_FILE, blocks))
        (void)!vm_replica_extract(replica, &recovery->point, config, &recovery->extraction,
                                  &recovery->failure);
}

static void pull_list(struct node_target_recovery *recovery)
{
    char path[VM_PATH_MAX + 1];
    struct node_pull_config config = {
        .key = node_recovery_key(&recovery->session, NODE_RECOVERY_LIST),
        .from = recovery->asker,
        .path = path,
        .timeout = ppn_seconds(NODE_RECOVERY_TIMEOUT_S),
        .max_bytes = 2 * (VM_DISK_MAX >> VM_REPLICA_BLOCK_BITS) * VM_CHECKSUMS_ENTRY,
        .use.work = PPN_WORK_REPAIR,
        .context = recovery,
        .done = on_list};
    if (locate(recovery, LIST_FILE, path))
        (void)!node_pull_start(recovery->flows->transfers, &config, &recovery->pull,
                               &recovery->failure);
}

static void offer_point(struct node_target_recovery *recovery)
{
    const char *directory = vm_replica_directory(vm_replica_find(recovery->store, &recovery->vm));
    char table[VM_PATH_MAX + 1], pack[VM_PATH_MAX + 1];
    vm_recovery_point_path(directory, &recovery->point, VM_RECOVERY_TABLE, table);
    vm_recovery_point_path(directory, &recovery->point, VM_RECOVERY_PACK, pack);

    if (offer(recovery, NODE_RECOVERY_TABLE, table))
        (void)offer(recovery, NODE_RECOVERY_PACK, pack);
}

void node_target_recovery_serve(struct node_target_recovery *recovery,
                                const struct ppn_node_id *asker,
                                const struct ppn_request_id *session,
                                const struct ppn_request_id *point, bool extract)
{
    if (!os_timer_armed(&recovery->idle) || !ppn_request_id_equal(session, &recovery->session)) {
        node_target_recovery_stop(recovery);
        recovery->session = *session;
        recovery->point = *point;
        recovery->asker = *asker;
        offer_point(recovery);
    }
    os_timer_after(&recovery->idle, ppn_seconds(NODE_RECOVERY_TIMEOUT_S));

    bool begun = recovery->pull != NULL || recovery->extraction != NULL || recovery->extracted;
    if (extract && !begun && recovery->failure.code == PPN_OK)
        pull_list(recovery);
}
