// SPDX-License-Identifier: ISC
#include "node/vms/vanished.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/model/selftest_id.h"
#include "lib/os/os_clock.h"
#include "node/pool/owners.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory_internal.h"
#include "node/vms/ownership.h"
#include "pool/wire/vm.h"

enum {
    GRACE_S = 3, /* a machine may send its list before it has written the record */
    REVIEW_S = 2,
    REMIND_S = 30,
    LAUNCH_MAX_MS = 3600 * 1000,
    /* A row of the view has the key 'v' and the VM's id. Its value is the node's id, a byte for
     * `confirmed`, and the list from write_list. Older releases skip a key of this size. */
    KEY_SIZE = 1 + PPN_REQUEST_ID_SIZE,
    HEADER_SIZE = PPN_ID_SIZE + 1
};

struct vanished_vm {
    struct node_vm vm;
    int64_t newest_unix_ms; /* the creation of the newest VM in the last list that had this one */
    struct ppn_instant grace_until;
    bool confirmed;
};

static uint8_t encoded[HEADER_SIZE + WIRE_VM_LIST_MAX];
static struct ppn_publications no_publications;

static int64_t created_unix_ms(const struct ppn_vm_info *info)
{
    int64_t unix_ms = 0;
    (void)ppn_request_id_time(&info->id, &unix_ms);
    return unix_ms;
}

/* ---- the rules ---- */

/* A VM whose first launch fails is deleted without a removal record. */
static bool may_be_launching(const struct ppn_vm_info *info)
{
    enum ppn_vm_state state = info->status.state;
    return state != PPN_VM_RUNNING && state != PPN_VM_PAUSED && state != PPN_VM_STOPPED &&
           ppn_vm_epoch(&info->ownership) == 1 &&
           os_clock_wall().unix_ms - created_unix_ms(info) < LAUNCH_MAX_MS;
}

static bool is_watched(const struct node_vm *vm)
{
    const struct ppn_vm_info *info = &vm->info;
    enum ppn_vm_state state = info->status.state;
    return state != PPN_VM_TRASHED && state != PPN_VM_PREPARED && state != PPN_VM_DAMAGED &&
           !info->partial && info->ownership.standing == PPN_STANDING_HELD &&
           !ppn_is_selftest_id(&info->id) && !node_vm_has_copy(vm) && !may_be_launching(info);
}

/* A restore can bring back an earlier disk of the VM, which is in the trash or on its way there. */
static bool continues(const struct ppn_vm_info *now, const struct ppn_vm_info *then)
{
    uint64_t epoch = ppn_vm_epoch(&now->ownership), before = ppn_vm_epoch(&then->ownership);
    if (now->partial || epoch != before)
        return now->partial || epoch > before;
    return now->status.state != PPN_VM_TRASHED || now->config.revision >= then->config.revision;
}

/* An ended ownership record explains nothing, because a restored machine ends the records of the
 * VMs that it does not find. A VM that is shutting down already has the revision of its removal. */
static bool is_explained(const struct node_directory *directory, const struct node_vm *vm)
{
    const struct node_pool *pool = directory->pool;
    const struct ppn_vm_info *info = &vm->info;
    const struct ppn_ownership_record *record = node_owner_highest(pool, &info->id);
    uint64_t epoch = ppn_vm_epoch(&info->ownership);
    uint32_t revision = info->config.revision - (info->config.revision > 0);
    struct ppn_vm_info listed;

    /* Without `operate`, this node sees only a part of each list. */
    return !node_member_operates(pool, &pool->identity.id) ||
           !node_shared_trusted(pool, &vm->node) || (record != NULL && record->epoch > epoch) ||
           node_vm_disowned(pool, vm) ||
           node_vm_removal(pool, &info->id, &vm->node, epoch, revision) != NULL ||
           (node_directory_listed(directory, &vm->node, &info->id, &listed) &&
            continues(&listed, info));
}

static bool has_all_records(const struct node_directory *directory, const struct vanished_vm *entry)
{
    const struct node_pool *pool = directory->pool;
    struct ppn_instant now = os_now(pool->loop);
    if (!ppn_due(entry->grace_until, now))
        return false;
    if (!node_member_alive(pool, &entry->vm.node))
        return node_settled(pool) && node_ownership_synced(directory->ownership);
    if (node_ownership_compared_within(directory->ownership, &entry->vm.node,
                                       ppn_between(entry->grace_until, now)))
        return true;

    node_ownership_meet(directory->ownership, &entry->vm.node);
    return false;
}

/* ---- the entries ---- */

/* A list of one VM, with `newest_unix_ms` in place of the digest. */
static bool write_list(const struct vanished_vm *entry, struct ppn_writer *writer)
{
    return wire_vm_list_encode((uint64_t)entry->newest_unix_ms, &entry->vm.info, 1,
                               &no_publications, writer) == PPN_OK;
}

static bool read_list(struct ppn_slice list, struct vanished_vm *entry)
{
    static struct ppn_publications ignored;
    uint64_t newest = 0;
    uint32_t count = 0;
    enum ppn_error error = wire_vm_list_decode(list, &newest, &entry->vm.info, 1, &count, &ignored);
    entry->newest_unix_ms = (int64_t)newest;
    return error == PPN_OK && count == 1;
}

static struct ppn_slice key_of(const struct vanished_vm *entry, uint8_t key[static KEY_SIZE])
{
    key[0] = 'v';
    memcpy(key + 1, entry->vm.info.id.bytes, PPN_REQUEST_ID_SIZE);
    return ppn_slice(key, KEY_SIZE);
}

static void store(const struct node_directory *directory, const struct vanished_vm *entry)
{
    uint8_t key[KEY_SIZE];
    struct ppn_writer list = ppn_writer(encoded + HEADER_SIZE, WIRE_VM_LIST_MAX);
    memcpy(encoded, entry->vm.node.bytes, PPN_ID_SIZE);
    encoded[PPN_ID_SIZE] = entry->confirmed;
    if (write_list(entry, &list))
        store_view_put(directory->pool->store, STORE_VIEW_VMS, key_of(entry, key),
                       ppn_slice(encoded, HEADER_SIZE + ppn_written(&list).size));
}

/* Returns false if the VM has an entry already, or no more entries fit. */
static bool add(struct node_directory *directory, const struct vanished_vm *entry)
{
    uint32_t count = directory->vanished_count;
    for (uint32_t i = 0; i < count; i++)
        if (ppn_request_id_equal(&directory->vanished[i]->vm.info.id, &entry->vm.info.id))
            return false;

    struct vanished_vm *copy = count < NODE_VANISHED_MAX ? malloc(sizeof(*copy)) : NULL;
    if (copy == NULL) {
        ppn_log(PPN_LOG_WARN, "vm-vanished", "name=%s kept=0", entry->vm.info.config.name);
        return false;
    }

    *copy = *entry;
    copy->grace_until = ppn_after(os_now(directory->pool->loop), ppn_seconds(GRACE_S));
    directory->vanished[directory->vanished_count++] = copy;
    if (!os_timer_armed(&directory->review_vanished))
        os_timer_after(&directory->review_vanished, ppn_seconds(REVIEW_S));
    return true;
}

static void drop(struct node_directory *directory, uint32_t at)
{
    uint8_t key[KEY_SIZE];
    struct vanished_vm *entry = directory->vanished[at];
    store_view_delete(directory->pool->store, STORE_VIEW_VMS, key_of(entry, key));
    if (entry->confirmed)
        node_tell_alarms(directory->pool);

    directory->vanished[at] = directory->vanished[--directory->vanished_count];
    free(entry);
}

static void note(const struct list *list, const struct ppn_vm_info *before, uint32_t count)
{
    if (!list->records_removals || !node_directory_records_removals(list))
        return;

    struct vanished_vm entry = {.vm.node = list->id};
    for (uint32_t i = 0; i < count; i++)
        if (created_unix_ms(&before[i]) > entry.newest_unix_ms)
            entry.newest_unix_ms = created_unix_ms(&before[i]);

    for (uint32_t i = 0; i < count; i++) {
        entry.vm.info = before[i];
        /* The machine may give the VM's addresses to another one. */
        entry.vm.info.status.address = (typeof(entry.vm.info.status.address)){};
        if (is_watched(&entry.vm) && !is_explained(list->directory, &entry.vm) &&
            add(list->directory, &entry))
            store(list->directory, &entry);
    }
}

void node_vanished_frame(struct node_directory *directory, const struct ppn_node_id *from,
                         struct ppn_slice list)
{
    const struct node_pool *pool = directory->pool;
    struct vanished_vm entry = {.vm.node = pool->identity.id, .confirmed = true};
    if (node_shared_trusted(pool, from) && read_list(list, &entry) &&
        node_vm_assigned(pool, &entry.vm) && !is_explained(directory, &entry.vm) &&
        add(directory, &entry)) {
        store(directory, &entry);
        node_tell_alarms(pool);
    }
}

static void remind(const struct node_directory *directory, const struct vanished_vm *entry)
{
    const struct node_pool *pool = directory->pool;
    const struct ppn_node_id *node = &entry->vm.node;
    struct ppn_writer list = ppn_writer(encoded, sizeof(encoded));
    if (ppn_node_id_equal(node, &pool->identity.id) || !node_member_alive(pool, node) ||
        !node_member_has_features(pool, node, PPN_FEATURE_REMOVAL_RECORDS) ||
        !write_list(entry, &list))
        return;

    struct wire_peer_frame frame = {.kind = WIRE_PEER_VM_VANISHED, .vm_list = ppn_written(&list)};
    (void)!node_peers_send(directory->peers, node, &frame);
}

/* A VM that the restore has brought back under that name does not replace the vanished one. */
static bool drop_replaced(void *context, const struct node_vm *vm)
{
    struct node_directory *directory = context;
    for (uint32_t i = directory->vanished_count; i-- > 0;) {
        const struct vanished_vm *entry = directory->vanished[i];
        if (strcmp(entry->vm.info.config.name, vm->info.config.name) == 0 &&
            created_unix_ms(&vm->info) > entry->newest_unix_ms &&
            vm->info.status.state != PPN_VM_TRASHED && vm->info.status.state != PPN_VM_PREPARED &&
            node_vm_trusted(directory->pool, vm) && !node_vm_reappeared(directory->pool, vm))
            drop(directory, i);
    }
    return true;
}

static void review(void *context)
{
    struct node_directory *directory = context;
    struct ppn_instant now = os_now(directory->pool->loop);
    bool reminds = ppn_due(directory->remind_at, now);
    if (reminds)
        directory->remind_at = ppn_after(now, ppn_seconds(REMIND_S));

    node_vm_each(directory, drop_replaced, directory);
    for (uint32_t i = directory->vanished_count; i-- > 0;) {
        struct vanished_vm *entry = directory->vanished[i];
        if (is_explained(directory, &entry->vm)) {
            drop(directory, i);
        } else if (!entry->confirmed && has_all_records(directory, entry)) {
            ppn_log(PPN_LOG_WARN, "vm-vanished", "name=%s kept=1", entry->vm.info.config.name);
            entry->confirmed = true;
            store(directory, entry);
            remind(directory, entry);
            node_tell_alarms(directory->pool);
        } else if (entry->confirmed && reminds) {
            remind(directory, entry);
        }
    }

    if (directory->vanished_count > 0)
        os_timer_after(&directory->review_vanished, ppn_seconds(REVIEW_S));
}

const struct node_vm *node_vanished_next(const struct node_directory *directory, uint32_t *cursor)
{
    struct node_vm listed;
    while (*cursor < directory->vanished_count) {
        const struct vanished_vm *entry = directory->vanished[(*cursor)++];
        if (entry->confirmed && !is_explained(directory, &entry->vm) &&
            node_vm_by_id(directory, &entry->vm.info.id, &listed) == PPN_ERROR_NOT_FOUND)
            return &entry->vm;
    }
    return NULL;
}

static bool restore(void *context, struct ppn_slice key, struct ppn_slice value,
                    enum ppn_error error)
{
    if (error != PPN_OK || key.size != KEY_SIZE || value.size <= HEADER_SIZE)
        return true;

    struct vanished_vm entry = {.confirmed = value.data[PPN_ID_SIZE] != 0};
    memcpy(entry.vm.node.bytes, value.data, PPN_ID_SIZE);
    if (read_list(ppn_slice(value.data + HEADER_SIZE, value.size - HEADER_SIZE), &entry))
        (void)add(context, &entry);
    return true;
}

void node_vanished_open(struct node_directory *directory)
{
    directory->replaced = note;
    os_timer_init(&directory->review_vanished, directory->pool->loop, review, directory);
    if (store_scan(directory->pool->store, STORE_VIEW_VMS, ppn_slice("v", 1), restore, directory) !=
        PPN_OK)
        ppn_log(PPN_LOG_WARN, "vm-view", "text=\"the vanished VMs could not be read\"");
}

void node_vanished_close(struct node_directory *directory)
{
    if (directory == NULL)
        return;

    directory->replaced = NULL;
    os_timer_stop(&directory->review_vanished);
    for (uint32_t i = 0; i < directory->vanished_count; i++)
        free(directory->vanished[i]);
    directory->vanished_count = 0;
}
