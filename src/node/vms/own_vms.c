// SPDX-License-Identifier: ISC
#include "node/vms/own_vms.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/base/hash.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/step.h"
#include "node/keys/keys.h"
#include "lib/host/swap.h"
#include "node/images/images.h"
#include "node/peers/peers.h"
#include "node/pool/loans.h"
#include "node/pool/pool.h"
#include "node/tasks/tasks.h"
#include "node/vms/assignment.h"
#include "node/vms/ownership.h"
#include "node/vms/reconcile.h"
#include "node/vms/removals.h"
#include "node/vms/vm_owner.h"
#include "node/vms/vm_times.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "lib/os/os_path.h"
#include "vm/guest/vm_legacy.h"
#include "vm/host/control/vm_write_log.h"
#include "vm/increment/vm_increment.h"
#include "vm/migrate/vm_moves.h"
#include "pool/wire/vm.h"

enum { TOLD_MAX = 64, OBEY_AGAIN_S = 1, DESCRIBERS_MAX = 5 };
/* Rounds without changes run together, and their times are collected for TIMES_DELAY_S. */
enum { TIMES_EVERY_S = 15, TIMES_DELAY_S = 1 };

struct describer {
    node_own_vms_describe_fn *describe;
    void *context;
};

/* What the hooks last heard of a VM, as far as describers write it. */
struct reported {
    struct ppn_request_id id;
    enum ppn_vm_state state;
    struct ppn_protection_status protection;
};

struct node_own_vms {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_images *images;
    struct node_tasks *const *tasks;
    struct node_ownership *ownership;
    struct node_keys *keys;
    struct node_own_vms_hooks hooks;
    struct vm_host *host;
    uint64_t digest;
    struct os_closure publish;
    struct os_timer obey;
    struct node_missing_vms missed;
    struct describer describers[DESCRIBERS_MAX];
    struct os_timer times;          /* publishes times that have changed */
    struct ppn_instant times_quiet; /* the earliest time for that */
    struct os_timer repeat_times;
    uint64_t times_digest; /* of the times that were last published */
    struct node_vm_times_history history;
    struct reported *reported;
    uint32_t reported_count;
};

struct vm_host *node_own_vms_host(const struct node_own_vms *own)
{
    return own->host;
}

uint64_t node_own_vms_digest(const struct node_own_vms *own)
{
    return own->digest;
}

/* ---- the list ---- */

/* A damaged VM has lost its assignment, and others would drop it from this node's list. */
static void sign_damaged(const struct node_own_vms *own)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    const struct node_pool *pool = own->pool;
    uint32_t count = vm_host_list(own->host, infos, PPN_VMS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        struct ppn_vm_ownership next = {.node = pool->identity.id};
        struct node_assignment_about about = {&pool->network, &infos[i].id, infos[i].config.name,
                                              infos[i].config.group, &next.node};
        if (infos[i].status.state != PPN_VM_DAMAGED)
            continue;
        node_assignment_sign(&about, &next.node, node_vm_next_attempt(pool, &infos[i].id),
                             pool->identity.secret_key, &next.assignment);
        (void)!vm_host_own(own->host, &infos[i].id, &next);
    }
}

void node_own_vms_settle(struct node_own_vms *own)
{
    node_reconcile_verify(own->pool, own->host);
    sign_damaged(own);
    os_defer(own->pool->loop, &own->publish);
}

/* Hides addresses that the VM does not own. It may have brought them from another machine. Or two
 * halves of a partitioned pool gave the same IPv4 block to two machines. */
static void forget_lost_address(const struct node_pool *pool, struct ppn_vm_info *info)
{
    const struct ppn_vm_info had = *info;
    struct node_member self;
    if (!node_member_by_id(pool, &pool->identity.id, &self))
        return;
    node_vm_own_addresses(pool, &self, info);
    /* A guest's problem has a field of its own, so it need not hide a lost address. */
    if (info->status.state == PPN_VM_TRASHED ||
        (info->status.reason[0] != '\0' &&
         ppn_advice_unpack(&info->status.reason_advice).cause != PPN_CAUSE_GUEST_PROBLEM))
        return;
    if (!ppn_address_is_zero(had.status.address.ipv6) &&
        ppn_address_is_zero(info->status.address.ipv6))
        node_vm_explain_addresses(pool, &had, &info->status);
    else if (!ppn_address_is_zero(had.status.address.ipv4) &&
             ppn_address_is_zero(info->status.address.ipv4))
        ppn_vm_explain(
            &info->status, PPN_CAUSE(NONE),
            "its IPv4 address belongs to another machine: others can reach it only over IPv6");
}

void node_own_vms_obey(struct node_own_vms *own)
{
    if (!node_reconcile(own->pool, own->ownership, own->host, &own->missed))
        os_timer_after(&own->obey, ppn_seconds(OBEY_AGAIN_S));
}

static void obey_later(void *context)
{
    node_own_vms_obey(context);
}

static void describe_vm(const struct node_own_vms *own, struct ppn_vm_info *info)
{
    forget_lost_address(own->pool, info);
    node_tasks_mark(*own->tasks, info);
    for (const struct describer *d = own->describers; d < own->describers + DESCRIBERS_MAX; d++)
        if (d->describe != NULL)
            d->describe(d->context, info);
}

uint32_t node_own_vms_list(const struct node_own_vms *own, struct ppn_vm_info *infos)
{
    uint32_t count = vm_host_list(own->host, infos, PPN_VMS_MAX);
    for (uint32_t i = 0; i < count; i++)
        describe_vm(own, &infos[i]);
    return count;
}

bool node_own_vms_find(const struct node_own_vms *own, const struct ppn_request_id *id,
                       struct ppn_vm_info *info)
{
    if (!vm_host_find(own->host, id, info))
        return false;

    describe_vm(own, info);
    return true;
}

static enum ppn_error tell(const struct node_own_vms *own, const struct ppn_node_id *member)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_VM_CHANGED, .known_digest = own->digest};
    return node_peers_send(own->peers, member, &frame);
}

void node_own_vms_tell(const struct node_own_vms *own, const struct ppn_node_id *member)
{
    if (node_member_alive(own->pool, member) && tell(own, member) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "vm-rights-untold", "count=1");
}

/* People look at the list right after a change. So up to TOLD_MAX members are told at once; the
 * others learn it by gossip. */
static void tell_all(const struct node_own_vms *own)
{
    const struct node_pool *pool = own->pool;
    struct node_member member;
    uint32_t cursor = 0, told = 0;
    while (told < TOLD_MAX && node_member_next(pool, &cursor, &member)) {
        if (!ppn_node_id_equal(&member.id, &pool->identity.id) &&
            node_member_alive(pool, &member.id))
            told += tell(own, &member.id) == PPN_OK;
    }
}

/* The times of the VMs that the member may see, or of all if it is NULL. They are valid until the
 * next call. */
static struct ppn_slice times_for(const struct node_own_vms *own, const struct ppn_vm_info *infos,
                                  uint32_t count, const struct ppn_node_id *member)
{
    static uint8_t bytes[PPN_VMS_MAX * WIRE_VM_TIME_SIZE];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    for (uint32_t i = 0; i < count; i++)
        if (member == NULL || node_vm_allows(own->pool, &infos[i], member))
            node_vm_times_write(&writer, &infos[i]);
    return ppn_written(&writer);
}

static struct wire_peer_frame times_frame(const struct node_own_vms *own,
                                          const struct ppn_vm_info *infos, uint32_t count,
                                          const struct ppn_node_id *member)
{
    return (struct wire_peer_frame){
        .kind = WIRE_PEER_VM_TIMES,
        .vm_times = {.digest = node_vm_list_digest(own->pool, member, own->digest),
                     .unix_ms = (uint64_t)os_clock_wall().unix_ms,
                     .times = times_for(own, infos, count, member)}};
}

/* Sends the times if they have changed, unless the members will fetch the whole list anyway. */
static void publish_times(struct node_own_vms *own, const struct ppn_vm_info *infos, uint32_t count,
                          bool with_list)
{
    const struct node_pool *pool = own->pool;
    struct ppn_slice all = times_for(own, infos, count, NULL);
    uint64_t digest = ppn_hash64((struct ppn_hash_key){0, 0}, all);
    struct node_member member;
    if (all.size == 0 || digest == own->times_digest)
        return;

    own->times_digest = digest;
    os_timer_after(&own->repeat_times, ppn_seconds(NODE_VM_TIMES_REPEAT_S));
    for (uint32_t cursor = 0; !with_list && node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &pool->identity.id) ||
            !node_member_alive(pool, &member.id))
            continue;
        struct wire_peer_frame frame = times_frame(own, infos, count, &member.id);
        if (frame.vm_times.times.size > 0)
            (void)!node_peers_send(own->peers, &member.id, &frame);
    }
}

static struct reported *find_reported(const struct node_own_vms *own,
                                      const struct ppn_request_id *id)
{
    for (uint32_t i = 0; i < own->reported_count; i++) {
        if (ppn_request_id_equal(&own->reported[i].id, id))
            return &own->reported[i];
    }
    return NULL;
}

static bool only_time_advanced(const struct reported *old, const struct reported *now)
{
    struct ppn_protection_status advanced;
    if (old == NULL || old->state != now->state || old->protection.replica_unix_ms == 0 ||
        now->protection.replica_unix_ms < old->protection.replica_unix_ms)
        return false;

    /* memcmp also compares padding, but a false difference only costs a longer event. */
    memcpy(&advanced, &old->protection, sizeof(advanced));
    advanced.replica_unix_ms = now->protection.replica_unix_ms;
    return memcmp((const uint8_t *)&advanced, (const uint8_t *)&now->protection,
                  sizeof(advanced)) == 0;
}

static void report_described(struct node_own_vms *own, const struct ppn_vm_info *infos,
                             uint32_t count)
{
    static const struct reported none;
    struct reported *now = calloc(count + 1, sizeof(*now));
    if (now == NULL)
        return; /* the next change reports this one too */
    for (uint32_t i = 0; i < count; i++) {
        const struct ppn_vm_status *status = &infos[i].status;
        const struct reported *old = find_reported(own, &infos[i].id);
        now[i].id = infos[i].id;
        now[i].state = status->state;
        memcpy(&now[i].protection, &status->protection, sizeof(status->protection));
        if (status->state == PPN_VM_TRASHED)
            continue;
        if ((old != NULL && old->state != status->state) ||
            memcmp(old != NULL ? &old->protection : &none.protection, &status->protection,
                   sizeof(status->protection)) != 0)
            own->hooks.vm_described(own->hooks.context,
                                    &(struct node_vm){infos[i], own->pool->identity.id},
                                    old != NULL ? &old->protection : &none.protection,
                                    only_time_advanced(old, &now[i]));
    }
    free(own->reported);
    own->reported = now;
    own->reported_count = count;
}

/* The host knows nothing of copies and backups, and describers may not run inside its hooks. */
static void report_changed(struct node_own_vms *own, struct node_vm *vm)
{
    struct reported *last = find_reported(own, &vm->info.id);
    if (last != NULL) {
        last->state = vm->info.status.state;
        vm->info.status.protection = last->protection;
    }
    os_defer(own->pool->loop, &own->publish);
    own->hooks.vm_changed(own->hooks.context, vm, false);
}

static void refresh(void *context)
{
    struct node_own_vms *own = context;
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    static struct ppn_publications publications;
    uint32_t count = node_own_vms_list(own, infos);
    report_described(own, infos, count);
    vm_host_publications(own->host, &publications);

    uint64_t digest = node_vm_times_list_digest(&own->history, infos, count, &publications);
    publish_times(own, infos, count, digest != own->digest);
    if (digest == own->digest)
        return;
    own->digest = digest;
    os_timer_after(&own->obey, ppn_ms(0)); /* a VM may have arrived, or been deleted */
    tell_all(own);
    own->hooks.list_changed(own->hooks.context);
}

void node_own_vms_add_describer(struct node_own_vms *own, node_own_vms_describe_fn *describe,
                                void *context)
{
    uint32_t i = 0;
    while (i < DESCRIBERS_MAX && own->describers[i].describe != NULL)
        i++;
    PPN_ASSERT(i < DESCRIBERS_MAX);
    own->describers[i] = (struct describer){describe, context};
}

void node_own_vms_remove_describer(struct node_own_vms *own, const void *context)
{
    for (uint32_t i = 0; i < DESCRIBERS_MAX; i++)
        if (own->describers[i].context == context)
            own->describers[i] = (struct describer){0};
}

void node_own_vms_described(struct node_own_vms *own, bool only_time)
{
    struct ppn_instant now = os_now(own->pool->loop);
    struct ppn_instant soon = ppn_after(now, ppn_seconds(TIMES_DELAY_S));
    if (!only_time) {
        os_timer_stop(&own->times);
        own->times_quiet = ppn_after(now, ppn_seconds(TIMES_EVERY_S));
        os_defer(own->pool->loop, &own->publish);
    } else if (!os_timer_armed(&own->times)) {
        os_timer_at(&own->times, ppn_before(soon, own->times_quiet) ? own->times_quiet : soon);
    }
}

static void on_times_due(void *context)
{
    node_own_vms_described(context, false);
}

static void repeat_times(void *context)
{
    struct node_own_vms *own = context;
    own->times_digest = 0;
    os_defer(own->pool->loop, &own->publish);
}

/* The publications of VMs that the member may see, and those that it may have to answer. */
static void visible(const struct node_own_vms *own, const struct ppn_vm_info *infos, uint32_t count,
                    const struct ppn_node_id *member, struct ppn_publications *publications)
{
    uint32_t kept = 0;
    vm_host_publications(own->host, publications);
    for (uint32_t i = 0; i < publications->count; i++) {
        const struct ppn_publication *publication = &publications->list[i];
        bool shown = node_publication_concerns(own->pool, publication, member);
        for (uint32_t k = 0; !shown && k < count; k++)
            shown = ppn_request_id_equal(&infos[k].id, &publication->vm);
        if (shown)
            publications->list[kept++] = *publication;
    }
    publications->count = kept;
}

void node_own_vms_frame(struct node_own_vms *own, struct node_link *link,
                        const struct wire_peer_frame *frame)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    static struct ppn_publications publications;
    static uint8_t bytes[WIRE_VM_LIST_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct wire_peer_frame answer = {.kind = WIRE_PEER_VM_LIST, .stream = frame->stream};
    refresh(own);
    uint32_t all = node_own_vms_list(own, infos), count = 0;
    for (uint32_t i = 0; i < all; i++) {
        if (node_vm_allows(own->pool, &infos[i], node_link_peer(link)))
            infos[count++] = infos[i];
    }
    visible(own, infos, count, node_link_peer(link), &publications);
    uint64_t digest = node_vm_list_digest(own->pool, node_link_peer(link), own->digest);
    if (frame->known_digest != digest || count == 0) {
        if (wire_vm_list_encode(digest, infos, count, &publications, &writer) != PPN_OK)
            return;
        answer.vm_list = ppn_written(&writer);
    } else {
        struct wire_peer_frame times = times_frame(own, infos, count, node_link_peer(link));
        if (times.vm_times.times.size > 0)
            (void)!node_link_send(link, &times);
    }
    if (node_link_send(link, &answer) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "vm-list-unsent", "count=%u", count);
}

/* ---- addresses ---- */

_Static_assert((int)VM_NUMBER_LAST == (int)ADMISSION_VM_LAST, "a device meets no VM");

static struct vm_block block_of(const struct node_member *member)
{
    struct vm_block block;
    memcpy(block.ipv4, member->guests4, sizeof(block.ipv4));
    memcpy(block.ipv6, member->guests6, sizeof(block.ipv6));
    return block;
}

static void add_devices(const struct node_pool *pool, struct vm_pool *known)
{
    struct node_device device;
    /* The devices of this node come first, so that they fit in the list. */
    for (int here = 1; here >= 0; here--) {
        uint32_t cursor = 0;
        while (known->device_count < VM_DEVICES_MAX && node_device_next(pool, &cursor, &device)) {
            bool own = ppn_node_id_equal(&device.node, &pool->identity.id);
            if (own != (here == 1))
                continue;
            known->sees_page[known->device_count] = node_device_sees_page(pool, &device);
            known->personal[known->device_count] = device.person != 0;
            struct vm_block *block = &known->devices[known->device_count++];
            memcpy(block->ipv4, device.guests4, sizeof(block->ipv4));
            memcpy(block->ipv6, device.guests6, sizeof(block->ipv6));
            known->carries_devices = known->carries_devices || own;
        }
    }
}

void node_own_vms_members(struct node_own_vms *own)
{
    static struct vm_block machines[PPN_MEMBERS_MAX];
    const struct node_pool *pool = own->pool;
    struct vm_pool known = {.machines = machines};
    struct node_member member;
    uint32_t cursor = 0;
    bool is_member = node_member_by_id(pool, &pool->identity.id, &member);
    if (is_member) {
        known.own = block_of(&member);
        known.rented = (member.rights & PPN_RIGHT_RENTED) != 0;
        node_guest_ranges(pool, known.range4, &known.range4_bits, known.network6);
        if (pool->options.mesh != NODE_MESH_PLAIN)
            (void)ppn_text_copy(known.mesh, sizeof(known.mesh), pool->options.interface);
    }
    if (is_member)
        add_devices(pool, &known);
    while (is_member && node_member_next(pool, &cursor, &member)) {
        if ((member.rights & PPN_RIGHT_RENTED) == 0 && known.machine_count < PPN_MEMBERS_MAX)
            machines[known.machine_count++] = block_of(&member);
    }
    if (is_member)
        node_loans_lent(pool, known.lent);
    if (vm_host_pool(own->host, is_member ? &known : NULL) != PPN_OK)
        ppn_log(PPN_LOG_ERROR, "vm-network",
                "text=\"out of memory: the members that VMs may reach were not updated\"");
    os_defer(pool->loop, &own->publish); /* addresses of a VM may have come or gone */
}

/* ---- hooks of vm_host ---- */

static bool find_image(void *context, const struct ppn_hash *hash, struct vm_image *out)
{
    const struct node_own_vms *own = context;
    struct image_store *store = node_images_store(own->images);
    const struct image *image = image_store_by_hash(store, hash);
    if (image == NULL || image->bad_header)
        return false;
    image_store_path(store, image, out->path);
    out->format = image->facts.format;
    out->virtual_bytes = image->facts.virtual_bytes;
    return true;
}

static enum ppn_error require_image(void *context, const struct ppn_hash *hash,
                                    struct ppn_instant since, struct ppn_failure *failure)
{
    const struct node_own_vms *own = context;
    return image_scrub_require(node_images_scrubber(own->images), hash, since, failure);
}

static bool room(void *context, const struct vm_record *record, struct ppn_failure *why)
{
    const struct node_own_vms *own = context;
    if (vm_legacy_lacks_address(record) && own->pool->phase != NODE_MEMBER) {
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_NEXT(STATUS),
                            "it gets its address when this machine has joined; see {next}");
        return false;
    }

    /* The VM waits instead of failing, so that it starts as soon as the image is repaired. */
    const struct image *image =
        image_store_by_hash(node_images_store(own->images), &record->config.demand.image_hash);
    if (image != NULL && image->bad_header && !vm_standalone(record)) {
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED, PPN_NEXT(STATUS),
                            "its base image is damaged, and must be repaired first; see {next}");
        return false;
    }
    return own->hooks.room(own->hooks.context, record, why);
}

static void memory_budget(void *context, const struct vm_record *record,
                          struct vm_memory_budget *budget)
{
    const struct node_own_vms *own = context;
    own->hooks.memory(own->hooks.context, record, budget);
}

static bool may_run(void *context, const struct vm_record *record, struct ppn_failure *why)
{
    const struct node_own_vms *own = context;
    return node_ownership_may_run(own->ownership, &record->id, &record->config, &record->ownership,
                                  why);
}

static bool has_task(void *context, const struct ppn_request_id *id)
{
    const struct node_own_vms *own = context;
    return *own->tasks == NULL || node_tasks_holder(*own->tasks, id) != NULL;
}

static void on_changed(void *context, const struct ppn_vm_info *info)
{
    struct node_own_vms *own = context;
    struct node_vm vm = {*info, own->pool->identity.id};
    ppn_log(PPN_LOG_INFO, "vm", "name=%s state=%s ready=%d reason=\"%s\"", info->config.name,
            ppn_vm_state_name(info->status.state), info->status.ready, info->status.reason);
    /* A VM that has never run does not pass through the trash. */
    const struct vm_record *record = own->host != NULL ? vm_host_record(own->host, &info->id) : NULL;
    if (record != NULL && record->removing)
        node_removals_review(own->ownership, &vm, true);
    report_changed(own, &vm);
}

void node_own_vms_task_changed(struct node_own_vms *own, const struct ppn_request_id *id)
{
    struct node_vm vm = {.node = own->pool->identity.id};
    if (!vm_host_find(own->host, id, &vm.info) || vm.info.status.state == PPN_VM_TRASHED)
        return;
    report_changed(own, &vm);
}

static void on_removed(void *context, const struct ppn_request_id *id)
{
    struct node_own_vms *own = context;
    struct node_vm vm = {.info.id = *id, .node = own->pool->identity.id};
    os_defer(own->pool->loop, &own->publish);
    own->hooks.vm_changed(own->hooks.context, &vm, true);
}

static void on_expected(void *context)
{
    const struct node_own_vms *own = context;
    own->hooks.list_changed(own->hooks.context);
}

static enum ppn_error unfit_for_keys(void *context, struct ppn_failure *why)
{
    const struct node_own_vms *own = context;
    if ((node_rights(own->pool) & PPN_RIGHT_RENTED) != 0)
        return ppn_fail_with(why, PPN_ERROR_UNSUPPORTED, PPN_NEXT(MOVE_AWAY),
                             "its machine is rented, and never gets the key of an encrypted VM; "
                             "move it to one of your own with: {next}");
    if (host_has_unencrypted_swap(""))
        return ppn_fail_with(why, PPN_ERROR_UNSUPPORTED, PPN_NEXT(ENCRYPT_SWAP, own->pool->name),
                             "its machine has swap that is not encrypted, where its key could end "
                             "up; run this there: {next}");
    return PPN_OK;
}

/* The default follows the socket, so that two nodes on one machine do not share it. */
static void find_runtime_dir(const struct node_options *options, char path[static OS_PATH_MAX])
{
    if (options->runtime_dir[0] != '\0')
        (void)ppn_text_copy(path, OS_PATH_MAX, options->runtime_dir);
    else
        os_path_beside(path, options->socket, "secret");
}

static void want_key(void *context, const struct ppn_vm_lock *lock)
{
    const struct node_own_vms *own = context;
    node_keys_want(own->keys, lock);
}

static bool pool_key(void *context, bool sealed, struct keys_pool_public *key)
{
    const struct node_own_vms *own = context;
    if (sealed)
        return node_keys_sealed(own->keys, NULL) &&
               node_keys_public(node_keys_sealing(own->keys), key);
    return node_keys_public(own->keys, key);
}

static const struct vm_host_hooks host_hooks = {
    .want_key = want_key,
    .pool_key = pool_key,
    .unfit = unfit_for_keys,
    .image = find_image,
    .require_image = require_image,
    .room = room,
    .memory = memory_budget,
    .may_run = may_run,
    .has_task = has_task,
    .changed = on_changed,
    .removed = on_removed,
    .expected = on_expected,
};

/* ---- open and close ---- */

enum ppn_error node_own_vms_open(const struct node_own_vms_config *config,
                                 struct node_own_vms **out, struct ppn_failure *failure)
{
    struct node_own_vms *own = calloc(1, sizeof(*own));
    if (own == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    char runtime_dir[OS_PATH_MAX];
    find_runtime_dir(&config->pool->options, runtime_dir);
    struct vm_host_config host = {
        .loop = config->pool->loop,
        .worker = config->pool->worker,
        .state_dir = config->pool->options.state_dir,
        .runtime_dir = runtime_dir,
        .network = true,
        .hooks = &host_hooks,
        .context = own,
    };
    own->pool = config->pool;
    own->peers = config->peers;
    own->images = config->images;
    own->tasks = config->tasks;
    own->ownership = config->ownership;
    own->keys = config->keys;
    own->hooks = config->hooks;
    os_timer_init(&own->obey, config->pool->loop, obey_later, own);
    os_timer_init(&own->times, config->pool->loop, on_times_due, own);
    os_timer_init(&own->repeat_times, config->pool->loop, repeat_times, own);
    os_closure_init(&own->publish, refresh, own);
    *out = own;
    enum ppn_error error = vm_host_open(&host, &own->host, failure);
    if (error == PPN_OK)
        error = vm_host_restore(own->host, failure);
    if (error == PPN_OK)
        node_reconcile_note_missing(own->pool, own->host, &own->missed);
    if (error == PPN_OK)
        error = vm_moves_open(own->host, failure);
    if (error == PPN_OK)
        error = vm_increments_open(own->host, failure);
    if (error == PPN_OK)
        error = vm_write_logs_open(own->host, failure);
    if (error == PPN_OK)
        os_defer(config->pool->loop, &own->publish);
    return error;
}

void node_own_vms_close(struct node_own_vms *own)
{
    if (own == NULL)
        return;
    vm_host_close(own->host);
    os_defer_cancel(own->pool->loop, &own->publish);
    os_timer_stop(&own->obey);
    os_timer_stop(&own->times);
    os_timer_stop(&own->repeat_times);
    free(own->reported);
    free(own);
}
