// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/model/endpoint.h"
#include "lib/model/note.h"
#include "node/peers/peers.h"
#include "node/pool/owners.h"
#include "node/pool/shared_settings.h"
#include "node/pool/too_old.h"
#include "node/pool/untrusted_advice.h"
#include "node/vms/directory_internal.h"
#include "node/vms/own_vms.h"
#include "node/vms/publication.h"
#include "node/vms/vm_times.h"
#include "pool/ownership/ownership.h"
#include "pool/wire/vm.h"

enum {
    LIST_PATIENCE_S = 10,
    LIST_RETRY_S = 5,
    /* A pause per checked assignment, so that a member cannot keep the loop busy. */
    CHECK_PAUSE_MS = 10
};

static struct list *find_list(const struct node_directory *directory, const struct ppn_node_id *id)
{
    for (struct list *list = directory->lists; list != NULL; list = list->next) {
        if (ppn_node_id_equal(&list->id, id))
            return list;
    }
    return NULL;
}

static const struct ppn_vm_info *find_info(const struct ppn_vm_info *infos, uint32_t count,
                                           const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < count; i++) {
        if (ppn_request_id_equal(&infos[i].id, id))
            return &infos[i];
    }
    return NULL;
}

/* Whether the member is known to run a release that still accepts updates from one that is too
 * old. */
static bool replicates_for_old_members(const struct node_pool *pool, const char *name)
{
    struct node_member member;
    struct ppn_profile profile;
    return node_member_by_name(pool, name, &member) &&
           node_profile_by_id(pool, &member.id, &profile) &&
           profile.features < PPN_FEATURE(PPN_OLDEST_RELEASE_BIT + 1);
}

/* A member that is too old does not know why its replicas get no updates. It reports them as
 * current for a while, and blames their machines. */
static struct node_vm reported(const struct list *list, const struct ppn_vm_info *info)
{
    const struct node_pool *pool = list->directory->pool;
    struct node_vm vm = node_directory_heard(list, info);
    struct ppn_protection_status *status = &vm.info.status.protection;
    struct ppn_failure why;
    if (info->config.protection.copy == PPN_REPLICA_OFF || info->status.state == PPN_VM_TRASHED ||
        node_check_release(pool, &list->id, &why) == PPN_OK ||
        replicates_for_old_members(pool, status->replica_node))
        return vm;

    if (status->replica_state == PPN_REPLICA_CURRENT)
        status->replica_state = PPN_REPLICA_BEHIND;
    ppn_note_copy(status->replica_note, sizeof(status->replica_note), why.text);
    status->replica_advice = ppn_advice_pack(why.advice);

    ppn_note_copy(status->voter_note, sizeof(status->voter_note), "its machine must be upgraded");
    status->automatic = status->voters_overdue = status->sync_witnessed = false;
    status->sync_cause = PPN_CAUSE_NONE;
    if (status->sync_state == PPN_SYNC_IN_STEP || status->sync_state == PPN_SYNC_CATCHING_UP)
        status->sync_state = PPN_SYNC_DEGRADED;
    return vm;
}

/* Replaces a member's list and reports the changes. infos is taken over; NULL: the member is gone,
 * and the state of its disks is unknown. Returns false if only times have advanced. */
static bool replace(struct list *list, uint64_t digest, struct ppn_vm_info *infos, uint32_t count)
{
    const struct node_directory_hooks *hooks = &list->directory->hooks;
    struct ppn_vm_info *before = list->infos;
    uint32_t before_count = list->count;
    bool differs = count != before_count;
    list->infos = infos;
    list->count = count;
    list->digest = digest;
    for (uint32_t i = 0; i < count; i++) {
        const struct ppn_vm_info *old = find_info(before, before_count, &infos[i].id);
        struct node_vm vm = reported(list, &infos[i]);
        differs = differs || !node_vm_only_time_advanced(&before[i], &infos[i]);
        if (old != NULL && memcmp(old, &infos[i], sizeof(*old)) == 0)
            continue;
        if (old != NULL && node_vm_only_time_advanced(old, &infos[i]))
            hooks->time_changed(hooks->context, &vm);
        else
            hooks->vm_changed(hooks->context, &vm, false);
    }
    for (uint32_t i = 0; i < before_count; i++) {
        struct node_vm vm = reported(list, &before[i]);
        if (find_info(infos, count, &before[i].id) != NULL)
            continue;
        if (vm.info.status.state != PPN_VM_TRASHED)
            node_directory_left(list->directory, &vm);
        if (infos != NULL && vm.info.status.state == PPN_VM_TRASHED)
            ppn_vm_explain(&vm.info.status, PPN_CAUSE(NONE), "its disk was deleted from the trash");
        hooks->vm_changed(hooks->context, &vm, true);
    }
    if (infos != NULL && list->directory->replaced != NULL)
        list->directory->replaced(list, before, before_count);
    free(before);
    return differs;
}

/* Compares `vm` with `info`, which `node` lists. */
static enum ownership_witness hear(const struct node_pool *pool, const struct node_vm *vm,
                                   const struct ppn_vm_info *info, const struct ppn_node_id *node)
{
    struct node_vm listed = {*info, *node};
    /* The returning machine itself may get the new owner's list before the record. */
    if (ppn_node_id_equal(node, &pool->identity.id) && !node_settled(pool) &&
        vm->info.ownership.epoch > ppn_vm_epoch(&info->ownership))
        return OWNERSHIP_SILENT;
    struct ownership_listing word = node_vm_word_of(pool, vm),
                             other = node_vm_word_of(pool, &listed);
    return ownership_witness(&word, &other);
}

/* Whether another node has this VM for another owner. Of several the first one counts. */
static bool is_contested(const struct node_directory *directory, const struct node_vm *vm)
{
    struct ppn_vm_info own;
    const struct node_pool *pool = directory->pool;
    enum ownership_witness witness = OWNERSHIP_SILENT;
    /* A machine that returns after a takeover lists its old VMs until it has heard of that. */
    if (node_vm_disowned(pool, vm))
        return false;
    if (vm_host_find(node_own_vms_host(directory->own_vms), &vm->info.id, &own))
        witness = hear(pool, vm, &own, &pool->identity.id);
    for (const struct list *list = directory->lists; list != NULL && witness == OWNERSHIP_SILENT;
         list = list->next) {
        const struct ppn_vm_info *info = find_info(list->infos, list->count, &vm->info.id);
        if (info != NULL && !ppn_node_id_equal(&list->id, &vm->node))
            witness = hear(pool, vm, info, &list->id);
    }
    return witness == OWNERSHIP_CONTRADICTS;
}

/* Keeps the VMs with a valid assignment for this member. Known assignments are not checked
 * again. */
static uint32_t believe(struct list *list, struct ppn_vm_info *infos, uint32_t count)
{
    const struct node_pool *pool = list->directory->pool;
    char before[sizeof(list->doubted)], scratch[PPN_FINGERPRINT_TEXT];
    uint32_t kept = 0, checked = 0;
    memcpy(before, list->doubted, sizeof(before));
    list->doubted[0] = '\0';
    list->unassigned = false;
    for (uint32_t i = 0; i < count; i++) {
        const struct ppn_vm_info *old = find_info(list->infos, list->count, &infos[i].id);
        struct node_vm vm = {infos[i], list->id};
        bool known = old != NULL && strcmp(old->config.name, infos[i].config.name) == 0 &&
                     strcmp(old->config.group, infos[i].config.group) == 0 &&
                     memcmp(&old->ownership.assignment, &infos[i].ownership.assignment,
                            sizeof(old->ownership.assignment)) == 0;
        bool assigned = known || node_vm_assigned(pool, &vm);
        checked += !known;
        enum ppn_vm_state is = infos[i].status.state;
        /* A restored copy has no assignment, and does not pretend to run. */
        if (!assigned && (is == PPN_VM_STOPPED || is == PPN_VM_WAITING || is == PPN_VM_TRASHED))
            continue;
        if (!assigned || (!list->unassigned && is_contested(list->directory, &vm)))
            (void)ppn_text_copy(list->doubted, sizeof(list->doubted), infos[i].config.name);
        list->unassigned = list->unassigned || !assigned;
        if (assigned)
            infos[kept++] = infos[i];
    }
    if (list->doubted[0] != '\0' && strcmp(before, list->doubted) != 0)
        ppn_log(PPN_LOG_WARN, "vm-doubted", "node=%s name=%s",
                node_member_name(pool, &list->id, scratch), list->doubted);
    list->quiet = ppn_after(os_now(pool->loop), ppn_ms((int64_t)checked * CHECK_PAUSE_MS));
    return kept;
}

static bool has_contested(const struct list *list)
{
    for (uint32_t i = 0; i < list->count; i++) {
        struct node_vm vm = {list->infos[i], list->id};
        if (is_contested(list->directory, &vm))
            return true;
    }
    return false;
}

void node_directory_judge_again(struct node_directory *directory)
{
    for (struct list *list = directory->lists; list != NULL; list = list->next) {
        if (list->doubted[0] == '\0' || list->unassigned || has_contested(list))
            continue;
        list->doubted[0] = '\0';
        node_tell_alarms(directory->pool);
    }
}

static bool is_known(const struct list *list, const struct ppn_publication *publication)
{
    for (uint32_t i = 0; i < list->publication_count; i++) {
        if (memcmp(&list->publications[i], publication, sizeof(*publication)) == 0)
            return true;
    }
    return false;
}

/* Keeps the publications with a valid signature. Returns whether they changed. */
static bool take_publications(struct list *list, struct ppn_publications *publications)
{
    const struct node_directory *directory = list->directory;
    uint32_t kept = 0, checked = 0;
    for (uint32_t i = 0; i < publications->count; i++) {
        const struct ppn_publication *publication = &publications->list[i];
        bool known = is_known(list, publication);
        checked += !known;
        if (known || node_publication_check(&directory->pool->network, publication))
            publications->list[kept++] = *publication;
    }
    size_t size = kept * sizeof(publications->list[0]);
    bool same = kept == list->publication_count &&
                (kept == 0 || memcmp(list->publications, publications->list, size) == 0);
    struct ppn_publication *copy = same || kept == 0 ? NULL : malloc(size);
    list->quiet = ppn_after(list->quiet, ppn_ms((int64_t)checked * CHECK_PAUSE_MS));
    if (same || (kept > 0 && copy == NULL))
        return !same;
    if (kept > 0)
        memcpy(copy, publications->list, size);
    free(list->publications);
    list->publications = copy;
    list->publication_count = kept;
    directory->hooks.published(directory->hooks.context);
    return true;
}

enum list_change { LIST_UNREADABLE, LIST_ONLY_TIMES, LIST_CHANGED };

static enum list_change take_list(struct list *list, struct ppn_slice bytes)
{
    static struct ppn_publications publications;
    struct ppn_vm_info *infos = calloc(PPN_VMS_MAX, sizeof(*infos));
    uint64_t digest;
    uint32_t count;
    if (infos == NULL)
        return LIST_UNREADABLE;
    enum ppn_error error =
        wire_vm_list_decode(bytes, &digest, infos, PPN_VMS_MAX, &count, &publications);
    list->newer = error == PPN_ERROR_VERSION;
    if (error != PPN_OK) {
        free(infos);
        return LIST_UNREADABLE;
    }
    uint32_t listed_count = count;
    count = believe(list, infos, count);
    bool trusted = node_shared_trusted(list->directory->pool, &list->id);
    for (uint32_t i = 0; !trusted && i < count; i++)
        node_untrusted_vm(&infos[i]);
    struct ppn_vm_info *fitted = realloc(infos, (count + 1) * sizeof(*infos));
    bool differs = replace(list, digest, fitted != NULL ? fitted : infos, count);
    differs |= take_publications(list, &publications);
    node_directory_judge_again(list->directory);
    node_tell_alarms(list->directory->pool);
    /* A VM that was left out may count after a restart, when the log is complete. */
    return differs || count != listed_count ? LIST_CHANGED : LIST_ONLY_TIMES;
}

void node_directory_left(struct node_directory *directory, const struct node_vm *vm)
{
    uint32_t at = 0, count = directory->left_count;
    while (at < count && at < NODE_LEFT_MAX &&
           !ppn_request_id_equal(&directory->left[at].info.id, &vm->info.id))
        at++;
    if (at == count || at == NODE_LEFT_MAX)
        at = directory->left_count++ % NODE_LEFT_MAX;
    directory->left[at] = *vm;
}

/* Whether the addresses show that the VM runs on this member. Without this check, any member that
 * saw a publication could keep listing it after it was closed. */
static bool is_own(const struct node_pool *pool, const struct node_member *member,
                   const struct ppn_publication *publication)
{
    struct ppn_vm_info info = {.id = publication->vm};
    memcpy(info.status.address.ipv4, publication->ipv4, sizeof(info.status.address.ipv4));
    memcpy(info.status.address.ipv6, publication->ipv6, sizeof(info.status.address.ipv6));
    node_vm_own_addresses(pool, member, &info);
    return memcmp(info.status.address.ipv4, publication->ipv4, sizeof(info.status.address.ipv4)) ==
               0 &&
           memcmp(info.status.address.ipv6, publication->ipv6, sizeof(info.status.address.ipv6)) ==
               0;
}

void node_publication_each(const struct node_directory *directory, node_publication_fn *fn,
                           void *context)
{
    struct ppn_publications own;
    const struct node_pool *pool = directory->pool;
    vm_host_publications(node_own_vms_host(directory->own_vms), &own);
    for (uint32_t i = 0; i < own.count; i++) {
        if (node_publication_check(&pool->network, &own.list[i]))
            fn(context, &own.list[i], &pool->identity.id);
    }
    for (const struct list *list = directory->lists; list != NULL; list = list->next) {
        struct node_member member = {0};
        (void)node_member_by_id(pool, &list->id, &member);
        for (uint32_t i = 0; i < list->publication_count; i++) {
            const struct ppn_publication *publication = &list->publications[i];
            const struct ppn_vm_info *info = find_info(list->infos, list->count, &publication->vm);
            struct node_vm vm = {.node = list->id};
            if (info != NULL)
                vm.info = *info;
            if (is_own(pool, &member, publication) &&
                (info == NULL || (!node_vm_disowned(pool, &vm) && !node_vm_reappeared(pool, &vm))))
                fn(context, publication, &list->id);
        }
    }
}

const char *node_directory_doubted(const struct node_directory *directory,
                                   const struct ppn_node_id *id)
{
    const struct list *list = find_list(directory, id);
    return list != NULL ? list->doubted : "";
}

bool node_directory_newer(const struct node_directory *directory, const struct ppn_node_id *id)
{
    const struct list *list = find_list(directory, id);
    return list != NULL && list->newer;
}

static void tell_waiting(struct list *list)
{
    struct node_directory_wait *waiting = list->waiting;
    list->waiting = NULL;
    while (waiting != NULL) {
        struct node_directory_wait *wait = waiting;
        waiting = wait->next;
        wait->done(wait->context);
    }
}

static enum ppn_error ask(struct list *list, uint64_t digest)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_VM_LIST_WANT, .known_digest = list->digest};
    list->asked = digest;
    return node_exchange_open(list->directory->peers, &list->id, &list->exchange,
                              ppn_seconds(LIST_PATIENCE_S), &frame);
}

/* Retries by timer, because a member announces its digest again only when its load changes. That
 * may take hours. */
static void ask_again(struct list *list)
{
    struct os_loop *loop = list->directory->pool->loop;
    os_timer_at(&list->later, ppn_after(os_now(loop), ppn_seconds(LIST_RETRY_S)));
}

static void want(struct list *list, uint64_t digest)
{
    list->wanted = digest;
    if (list->digest == digest)
        node_directory_store_features(list);
    if ((list->digest == digest && !list->times_missed) || node_exchange_is_open(&list->exchange))
        return;
    if (!ppn_due(list->quiet, os_now(list->directory->pool->loop))) {
        os_timer_at(&list->later, list->quiet);
        return;
    }
    if (ask(list, digest) == PPN_OK)
        return;
    ppn_log(PPN_LOG_DEBUG, "vm-list-unasked", "digest=%llu", (unsigned long long)digest);
    ask_again(list);
}

static void want_later(void *context)
{
    struct list *list = context;
    struct gossip_member member;
    if (node_gossip_member(list->directory->pool, &list->id, &member) == PPN_OK &&
        member.state == GOSSIP_ALIVE)
        want(list, list->wanted);
}

static bool has_times(const struct list *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->infos[i].status.protection.replica_unix_ms != 0)
            return true;
    return false;
}

static void list_frame(void *context, const struct wire_peer_frame *frame)
{
    struct list *list = context;
    uint64_t asked = list->asked;
    list->answered = true;
    list->times_missed = false;
    if (frame->kind == WIRE_PEER_VM_LIST && frame->vm_list.size > 0) {
        enum list_change change = take_list(list, frame->vm_list);
        if (change != LIST_UNREADABLE)
            node_directory_store_features(list);
        if (change == LIST_CHANGED)
            node_directory_store_list(list, frame->vm_list);
        else if (change == LIST_ONLY_TIMES && has_times(list))
            node_directory_store_times_later(list);
    }
    node_exchange_close(&list->exchange, false, PPN_OK, NULL);
    /* It may have changed again since it was asked for. */
    if (list->wanted != asked)
        want(list, list->wanted);
    tell_waiting(list);
}

static void list_end(void *context, enum ppn_error reason, const char *text)
{
    struct list *list = context;
    char scratch[PPN_FINGERPRINT_TEXT];
    ppn_log(PPN_LOG_DEBUG, "vm-list", "from=%s reason=\"%s\" text=\"%s\"",
            node_member_name(list->directory->pool, &list->id, scratch), ppn_error_text(reason),
            text);
    ask_again(list);
    tell_waiting(list);
}

static struct list *get_list(struct node_directory *directory, const struct ppn_node_id *id)
{
    struct list *list = find_list(directory, id);
    if (list != NULL)
        return list;
    list = calloc(1, sizeof(*list));
    if (list == NULL)
        return NULL;
    list->directory = directory;
    list->id = *id;
    list->exchange =
        (struct node_exchange){.context = list, .on_frame = list_frame, .on_end = list_end};
    os_timer_init(&list->later, directory->pool->loop, want_later, list);
    list->next = directory->lists;
    directory->lists = list;
    return list;
}

enum ppn_error node_directory_ask(struct node_directory *directory, const struct ppn_node_id *id,
                                  struct node_directory_wait *wait)
{
    struct list *list = get_list(directory, id);
    if (list == NULL)
        return PPN_ERROR_NO_MEMORY;
    if (!node_exchange_is_open(&list->exchange)) {
        enum ppn_error error = ask(list, list->wanted);
        if (error != PPN_OK)
            return error;
    }
    wait->next = list->waiting;
    list->waiting = wait;
    return PPN_OK;
}

void node_directory_changed(struct node_directory *directory, const struct ppn_node_id *id,
                            uint64_t digest)
{
    struct list *list = get_list(directory, id);
    if (list != NULL)
        want(list, node_vm_list_digest(directory->pool, &directory->pool->identity.id, digest));
}

void node_directory_times(struct node_directory *directory, const struct ppn_node_id *id,
                          const struct wire_vm_times *times)
{
    struct list *list = find_list(directory, id);
    if (list == NULL || list->digest != times->digest)
        return;

    bool went_back = false;
    for (uint32_t i = 0; i < list->count; i++) {
        int64_t before_ms = list->infos[i].status.protection.replica_unix_ms;
        if (!node_vm_times_apply(times->times, &list->infos[i]))
            continue;

        went_back |= list->infos[i].status.protection.replica_unix_ms < before_ms;
        struct node_vm vm = reported(list, &list->infos[i]);
        node_directory_store_times_later(list);
        directory->hooks.time_changed(directory->hooks.context, &vm);
    }

    if (went_back)
        node_directory_store_times(list);
}

void node_directory_check(struct node_directory *directory, const struct ppn_node_id *id)
{
    struct list *list = find_list(directory, id);
    struct gossip_member member;
    struct ppn_load load;
    if (node_gossip_member(directory->pool, id, &member) != PPN_OK)
        return;

    if (member.state == GOSSIP_ALIVE && node_member_load(&member, &load)) {
        node_directory_changed(directory, id, load.vm_digest);
    } else if (list != NULL && member.state != GOSSIP_ALIVE && member.state != GOSSIP_SUSPECT) {
        list->times_missed = has_times(list);
        node_directory_store_times(list);
    }
}

bool node_directory_listed(const struct node_directory *directory, const struct ppn_node_id *id,
                           const struct ppn_request_id *vm, struct ppn_vm_info *info)
{
    if (ppn_node_id_equal(id, &directory->pool->identity.id))
        return vm_host_find(node_own_vms_host(directory->own_vms), vm, info);
    const struct list *list = find_list(directory, id);
    const struct ppn_vm_info *found = list != NULL ? find_info(list->infos, list->count, vm) : NULL;
    if (found != NULL)
        *info = *found;
    return found != NULL;
}

bool node_directory_lacks(const struct node_directory *directory, const struct ppn_node_id *id,
                          const struct ppn_request_id *vm)
{
    const struct node_pool *pool = directory->pool;
    const struct list *list = find_list(directory, id);
    struct gossip_member member;
    struct ppn_load load;
    if (node_gossip_member(pool, id, &member) != PPN_OK || !node_member_load(&member, &load))
        return false;
    uint64_t digest = node_vm_list_digest(pool, &pool->identity.id, load.vm_digest);
    if (list == NULL || list->digest != digest || list->wanted != digest)
        return false;
    const struct ppn_vm_info *info = find_info(list->infos, list->count, vm);
    return info == NULL || info->status.state == PPN_VM_TRASHED;
}

bool node_directory_confirm(const struct node_directory *directory, const struct ppn_node_id *id)
{
    struct list *list = find_list(directory, id);
    if (list != NULL && !list->answered && !node_exchange_is_open(&list->exchange))
        (void)!ask(list, list->wanted);
    return list != NULL && list->answered;
}

void node_directory_rights(struct node_directory *directory, const struct ppn_node_id *id)
{
    const struct node_pool *pool = directory->pool;
    struct node_member member;
    uint32_t cursor = 0;
    if (!ppn_node_id_equal(id, &pool->identity.id)) {
        node_own_vms_tell(directory->own_vms, id);
        return;
    }
    while (node_member_next(pool, &cursor, &member)) {
        if (!ppn_node_id_equal(&member.id, id))
            node_directory_check(directory, &member.id);
    }
}

void node_directory_forget(struct node_directory *directory, const struct ppn_node_id *id)
{
    static struct ppn_publications none;
    struct list **at = &directory->lists;
    while (*at != NULL && !ppn_node_id_equal(&(*at)->id, id))
        at = &(*at)->next;
    if (*at == NULL)
        return;
    struct list *gone = *at;
    *at = gone->next;
    node_exchange_close(&gone->exchange, false, PPN_OK, NULL);
    os_timer_stop(&gone->later);
    (void)replace(gone, 0, NULL, 0);
    (void)take_publications(gone, &none);
    node_directory_judge_again(directory);
    tell_waiting(gone);
    free(gone);
    node_directory_delete_list(directory, id);
}

static bool restore_list(void *context, struct ppn_slice key, struct ppn_slice value,
                         enum ppn_error error)
{
    struct node_directory *directory = context;
    struct ppn_node_id id;
    if (error != PPN_OK || key.size != sizeof(id.bytes))
        return true;
    memcpy(id.bytes, key.data, sizeof(id.bytes));
    /* The log reaches the disk before the view, so a power cut can bring back the list of a removed
     * member. */
    struct node_member member;
    if (!node_member_by_id(directory->pool, &id, &member)) {
        node_directory_delete_list(directory, &id);
        return true;
    }

    struct list *list = get_list(directory, &id);
    if (list == NULL || take_list(list, value) == LIST_UNREADABLE)
        return true;

    list->stored_digest = list->digest;
    list->times_missed = has_times(list);
    node_directory_restore_times(list);
    node_directory_restore_features(list);
    return true;
}

enum ppn_error node_directory_open(const struct node_directory_config *config,
                                   struct node_directory **out, struct ppn_failure *failure)
{
    struct node_directory *directory = calloc(1, sizeof(*directory));
    if (directory == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    directory->pool = config->pool;
    directory->peers = config->peers;
    directory->own_vms = config->own_vms;
    directory->ownership = config->ownership;
    directory->hooks = config->hooks;
    os_timer_init(&directory->store_times, config->pool->loop, node_directory_store_all_times,
                  directory);
    *out = directory;
    if (store_scan(config->pool->store, STORE_VIEW_VMS, ppn_slice(NULL, 0), restore_list,
                   directory) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "vm-view", "text=\"stored VM lists could not be read\"");
    return PPN_OK;
}

void node_directory_close(struct node_directory *directory)
{
    if (directory == NULL)
        return;

    node_directory_store_all_times(directory);
    os_timer_stop(&directory->store_times);
    while (directory->lists != NULL) {
        struct list *list = directory->lists;
        directory->lists = list->next;
        node_exchange_close(&list->exchange, false, PPN_OK, NULL);
        os_timer_stop(&list->later);
        free(list->infos);
        free(list->publications);
        free(list);
    }
    free(directory);
}

/* ---- walks over the VMs of the pool ---- */

/* Whether the VM moved to a member that went off before listing it. Then *vm shows it there. */
static bool never_arrived(const struct node_directory *directory, const struct node_vm *left,
                          struct node_vm *vm)
{
    const struct node_pool *pool = directory->pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, &left->info.id);
    struct node_member target;
    if (record == NULL || record->kind != PPN_OWNERSHIP_MOVE || record->ended_unix_ms != 0 ||
        record->epoch != ppn_vm_epoch(&left->info.ownership) + 1 ||
        !node_member_now(pool, &record->node, &target) ||
        ppn_node_id_equal(&target.id, &pool->identity.id) || node_member_alive(pool, &target.id) ||
        node_directory_listed(directory, &target.id, &left->info.id, &vm->info))
        return false;
    *vm = (struct node_vm){left->info, target.id};
    vm->info.ownership = ownership_of_record(record);
    memset(&vm->info.status.task, 0, sizeof(vm->info.status.task));
    ppn_vm_explain(&vm->info.status, PPN_NEXT(LIST_TASKS),
                   "its new machine went offline during the move; see {next}");
    return !node_vm_disowned(pool, vm);
}

/* The three each_* functions return false as soon as `fn` does. */
static bool each_own(const struct node_directory *directory, node_vm_fn *fn, void *context)
{
    struct ppn_vm_info *own = malloc(PPN_VMS_MAX * sizeof(*own));
    bool go_on = own != NULL;
    uint32_t count = own != NULL ? node_own_vms_list(directory->own_vms, own) : 0;
    for (uint32_t i = 0; go_on && i < count; i++) {
        struct node_vm vm = {own[i], directory->pool->identity.id};
        go_on = fn(context, &vm);
    }
    free(own);
    return go_on;
}

/* An id of NULL means all VMs. */
static bool each_listed(const struct list *list, const struct ppn_request_id *id, node_vm_fn *fn,
                        void *context)
{
    bool go_on = true;
    for (uint32_t i = 0; go_on && i < list->count; i++) {
        if (id != NULL && !ppn_request_id_equal(id, &list->infos[i].id))
            continue;
        struct node_vm vm = reported(list, &list->infos[i]);
        if (vm.info.status.state == PPN_VM_TRASHED || !node_vm_disowned(list->directory->pool, &vm))
            go_on = fn(context, &vm);
    }
    return go_on;
}

static bool each_left(const struct node_directory *directory, const struct ppn_request_id *id,
                      node_vm_fn *fn, void *context)
{
    bool go_on = true;
    for (uint32_t i = 0; go_on && i < directory->left_count && i < NODE_LEFT_MAX; i++) {
        struct node_vm vm;
        if ((id == NULL || ppn_request_id_equal(id, &directory->left[i].info.id)) &&
            never_arrived(directory, &directory->left[i], &vm))
            go_on = fn(context, &vm);
    }
    return go_on;
}

void node_vm_each(const struct node_directory *directory, node_vm_fn *fn, void *context)
{
    bool go_on = each_own(directory, fn, context);
    for (const struct list *list = directory->lists; go_on && list != NULL; list = list->next)
        go_on = each_listed(list, NULL, fn, context);
    if (go_on)
        (void)each_left(directory, NULL, fn, context);
}

void node_vm_each_with_id(const struct node_directory *directory, const struct ppn_request_id *id,
                          node_vm_fn *fn, void *context)
{
    struct node_vm own;
    own.node = directory->pool->identity.id;
    bool go_on = !node_own_vms_find(directory->own_vms, id, &own.info) || fn(context, &own);

    for (const struct list *list = directory->lists; go_on && list != NULL; list = list->next)
        go_on = each_listed(list, id, fn, context);
    if (go_on)
        (void)each_left(directory, id, fn, context);
}

static const struct list *list_after(const struct node_directory *directory,
                                     const struct ppn_node_id *last)
{
    const struct list *next = NULL;
    for (const struct list *list = directory->lists; list != NULL; list = list->next) {
        if (memcmp(&list->id, last, sizeof(*last)) > 0 &&
            (next == NULL || memcmp(&list->id, &next->id, sizeof(*last)) < 0))
            next = list;
    }
    return next;
}

bool node_vm_each_part(const struct node_directory *directory, struct node_vm_cursor *cursor,
                       node_vm_fn *fn, void *context)
{
    if (cursor->part == NODE_VMS_DONE)
        return false;
    const struct list *list = list_after(directory, &cursor->last);
    if (cursor->part == NODE_VMS_OWN) {
        cursor->part = NODE_VMS_OF_MEMBERS;
        (void)each_own(directory, fn, context);
    } else if (list != NULL) {
        cursor->last = list->id;
        (void)each_listed(list, NULL, fn, context);
    } else {
        cursor->part = NODE_VMS_DONE;
        (void)each_left(directory, NULL, fn, context);
    }
    return true;
}

const struct ppn_vm_info *node_directory_stored(const struct node_directory *directory,
                                                const struct node_vm *vm)
{
    const struct list *list = directory->lists;
    while (list != NULL && !ppn_node_id_equal(&list->id, &vm->node))
        list = list->next;
    for (uint32_t i = 0; list != NULL && i < list->count; i++) {
        if (ppn_request_id_equal(&list->infos[i].id, &vm->info.id))
            return &list->infos[i];
    }
    return NULL;
}
