// SPDX-License-Identifier: ISC
#include "node/vms/moved.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/vms/address_rival.h"
#include "pool/admission/admission.h"
#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "lib/base/step.h"
#include "node/pool/loans.h"
#include "node/pool/owners.h"
#include "node/pool/pool.h"
#include "node/vms/assignment.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "node/vms/ownership.h"
#include "pool/ownership/record.h"
#include "vm/host/control/vm_hold.h"

enum {
    AGAIN_MS = 1000,
    /* A holder that does not list a VM may have moved it. That is the time to hear of the record. */
    MISSING_MS = 2000
};

/* Notes about a copy that is, or was, to be claimed. */
struct notice {
    struct ppn_request_id vm;
    bool forgotten; /* as in struct ownership_claimant */
    bool asked;     /* a person has started it since the holder was last on */
    struct ppn_instant missing_since;
    struct ppn_vm_ownership claimed; /* on the disk, but not yet in the copy; epoch 0: none */
    struct node_address_rival rival;
};

struct claim {
    struct node_moved *moved;
    struct claim *next;
    struct ppn_request_id vm;
    struct ppn_vm_ownership ownership;
    char name[PPN_NAME_MAX + 1];
    node_moved_fn *done; /* NULL: the copy is not in the trash */
    void *context;
};

struct node_moved {
    struct node_moved_config config;
    struct vm_host *host;
    struct os_timer again;
    struct claim *claims;
    uint32_t notice_count; /* total so far; new notices overwrite the oldest */
    struct notice notices[PPN_VMS_MAX];
};

static struct notice *find_notice(struct node_moved *moved, const struct ppn_request_id *vm)
{
    for (uint32_t i = 0; i < PPN_VMS_MAX && i < moved->notice_count; i++) {
        if (ppn_request_id_equal(&moved->notices[i].vm, vm))
            return &moved->notices[i];
    }
    return NULL;
}

static struct notice *notice_of(struct node_moved *moved, const struct ppn_request_id *vm)
{
    struct notice *notice = find_notice(moved, vm);
    if (notice != NULL)
        return notice;
    notice = &moved->notices[moved->notice_count++ % PPN_VMS_MAX];
    *notice = (struct notice){.vm = *vm, .missing_since = PPN_NEVER};
    return notice;
}

static bool may_force(const struct node_pool *pool)
{
    return (node_rights(pool) & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) == PPN_RIGHT_OPERATE;
}

static enum ownership_verdict judge(const struct node_moved *moved, const struct ppn_vm_info *info)
{
    return node_ownership_judge(moved->config.ownership, &info->id, &info->config,
                                &info->ownership);
}

/* ---- who else has it ---- */

struct search {
    const struct node_moved *moved;
    const struct ppn_vm_info *info;
    const struct ppn_ownership_record *record;
    struct ppn_node_id named; /* by the record, the log, or else the VM's addresses; zero: nobody */
    bool removed;             /* `named` has it in its trash */
    bool in_trash;            /* the same, at any epoch */
    bool address_taken;       /* by another VM */
    bool there;               /* a living machine lists it */
    bool missing;             /* `named` lives and does not list it */
    enum ownership_holder holder;
    struct ppn_node_id node; /* the holder */
};

static void suspect(struct search *search, const struct ppn_node_id *node, bool may_lack)
{
    const struct node_pool *pool = search->moved->config.pool;
    struct gossip_member member = {.state = GOSSIP_UNKNOWN};
    struct node_member host;
    if (ppn_node_id_is_zero(node) || !node_member_now(pool, node, &host) ||
        ppn_node_id_equal(&host.id, &pool->identity.id))
        return;
    (void)!node_gossip_member(pool, &host.id, &member);
    bool off = member.state == GOSSIP_DEAD || member.state == GOSSIP_LEFT ||
               (member.state == GOSSIP_UNKNOWN && node_settled(pool));
    bool lacks = !off && may_lack &&
                 node_directory_lacks(search->moved->config.directory, &host.id, &search->info->id);
    enum ownership_holder holder = off ? OWNERSHIP_HOLDER_OFF : OWNERSHIP_HOLDER_ON;
    search->missing = search->missing || lacks;
    if (search->holder == OWNERSHIP_HOLDER_NONE || (!lacks && holder > search->holder))
        search->node = host.id;
    if (!lacks && holder > search->holder)
        search->holder = holder;
}

static bool answers(const struct node_moved *moved, const struct ppn_node_id *node)
{
    return node_member_alive(moved->config.pool, node) &&
           node_directory_confirm(moved->config.directory, node);
}

static bool compare(void *context, const struct node_vm *vm)
{
    struct search *search = context;
    const struct node_pool *pool = search->moved->config.pool;
    if (!ppn_request_id_equal(&vm->info.id, &search->info->id)) {
        search->address_taken |=
            memcmp(vm->info.status.address.ipv6, search->info->status.address.ipv6, 16) == 0;
        return true;
    }
    bool named = node_member_was(pool, &vm->node, &search->named);
    if (vm->info.status.state == PPN_VM_TRASHED) {
        search->in_trash |= named && !ppn_node_id_equal(&vm->node, &pool->identity.id);
        search->removed |= named && search->record != NULL &&
                           ppn_vm_epoch(&vm->info.ownership) >= search->record->epoch;
        return true;
    }
    /* A member without `operate` could list any VM, so not every list counts. */
    if (ppn_node_id_equal(&vm->node, &pool->identity.id) || !(named || node_vm_trusted(pool, vm)))
        return true;
    search->there |= answers(search->moved, &vm->node);
    suspect(search, &vm->node, false);
    return true;
}

static struct search search_for(const struct node_moved *moved, const struct ppn_vm_info *info)
{
    const struct node_pool *pool = moved->config.pool;
    struct search search = {.moved = moved, .info = info, .record = node_owner_of(pool, &info->id)};
    struct admission_vm said;
    if (search.record != NULL && search.record->ended_unix_ms == 0)
        search.named = search.record->node;
    else if (search.record == NULL && admission_vm_find(pool->log, &info->id, &said))
        search.named = said.to;
    else if (search.record == NULL && !ppn_node_id_is_zero(&info->ownership.node))
        search.named = info->ownership.node;
    else if (search.record == NULL)
        (void)admission_guest_home(pool->log, info->status.address.ipv6, &search.named);
    const struct admission_loan *loan = node_loan_at(pool, info->status.address.ipv6);
    search.address_taken = loan != NULL && !ppn_request_id_equal(&loan->vm, &info->id);
    node_vm_each(moved->config.directory, compare, &search);
    /* The node of a record may not list the VM yet, while it arrives. A member without `operate`
     * does not see the trash of others. */
    if (!search.removed)
        suspect(&search, &search.named,
                search.record == NULL || !node_member_operates(pool, &pool->identity.id));
    return search;
}

/* ---- claims ---- */

static void end_claim(struct claim *claim, const struct ppn_failure *failure)
{
    struct node_moved *moved = claim->moved;
    struct claim **at = &moved->claims;
    enum ppn_error error = failure != NULL ? failure->code : PPN_OK;
    while (*at != claim)
        at = &(*at)->next;
    *at = claim->next;
    if (error == PPN_OK && claim->done != NULL)
        error = vm_host_untrash(moved->host, &claim->vm, claim->name);
    if (error == PPN_OK) {
        error = vm_host_own(moved->host, &claim->vm, &claim->ownership);
        if (error != PPN_OK)
            notice_of(moved, &claim->vm)->claimed = claim->ownership;
    }
    ppn_log(error == PPN_OK ? PPN_LOG_INFO : PPN_LOG_WARN, "vm-claimed",
            "name=%s epoch=%llu result=\"%s\"", claim->name,
            (unsigned long long)claim->ownership.epoch,
            failure != NULL ? failure->text : ppn_error_text(error));
    if (claim->done != NULL)
        claim->done(claim->context, error, failure);
    free(claim);
}

static void on_claimed(void *context, const struct ppn_ownership_record *record,
                       const struct ppn_failure *failure)
{
    (void)record;
    end_claim(context, failure);
}

/* The copy as this node signs it for itself. contested: its epoch must be above all others. */
static struct ppn_vm_ownership sign_for_self(const struct node_pool *pool,
                                             const struct ppn_vm_info *info, const char *name,
                                             bool contested)
{
    const struct ppn_ownership_record *highest = node_owner_highest(pool, &info->id);
    const struct ppn_node_id *self = &pool->identity.id;
    struct ppn_vm_ownership next = {.epoch = info->ownership.epoch, .node = *self};
    struct node_assignment_about about = {&pool->network, &info->id, name, info->config.group,
                                          self};
    uint32_t attempt = info->ownership.assignment.attempt;
    if (next.epoch >= ownership_epoch_limit(admission_entry_count(pool->log)))
        next.epoch = 1; /* of another pool */
    if (contested)
        next.epoch = ownership_next_epoch(&next, highest);
    if (attempt < node_vm_next_attempt(pool, &info->id))
        attempt = node_vm_next_attempt(pool, &info->id);
    if (contested && highest != NULL && attempt <= highest->attempt)
        attempt = highest->attempt + (highest->attempt < PPN_ATTEMPT_MAX);
    node_assignment_sign(&about, self, attempt, pool->identity.secret_key, &next.assignment);
    return next;
}

/* Whether any other machine of this pool may have had the VM. */
static bool is_known(const struct node_pool *pool, const struct search *search)
{
    return node_owner_highest(pool, &search->info->id) != NULL ||
           node_vm_next_attempt(pool, &search->info->id) > 0 ||
           search->holder != OWNERSHIP_HOLDER_NONE ||
           (admission_membership(pool->log, &search->named) != ADMISSION_STRANGER &&
            !node_member_was(pool, &pool->identity.id, &search->named));
}

/* `search` is NULL if the VM is this node's already, and only gets a new name. */
static void begin_claim(struct node_moved *moved, const struct ppn_vm_info *info,
                        const struct search *search, const struct claim *wish)
{
    const struct node_pool *pool = moved->config.pool;
    struct ppn_failure failure = {0};
    struct claim *claim = malloc(sizeof(*claim));
    if (claim == NULL) {
        if (wish->done != NULL)
            wish->done(wish->context, PPN_ERROR_NO_MEMORY, NULL);
        return;
    }
    bool recorded = search != NULL && may_force(pool) && is_known(pool, search);
    bool contested = recorded || (search != NULL && node_owner_highest(pool, &info->id) != NULL);
    *claim = *wish;
    claim->moved = moved;
    claim->vm = info->id;
    claim->ownership = sign_for_self(pool, info, claim->name, contested);
    claim->next = moved->claims;
    moved->claims = claim;
    if (!recorded) {
        end_claim(claim, NULL);
        return;
    }
    struct ppn_vm_info copy = *info;
    if (search->address_taken)
        copy.status.address = (struct vm_address){0};
    if (node_ownership_claim(moved->config.ownership, &copy, &claim->ownership, on_claimed, claim,
                             &failure) != PPN_OK)
        end_claim(claim, &failure);
}

/* A VM of this node has addresses of another one, and no record has asked for them: 0.2.0 ran it
 * before it claimed it, or this node lacked the right, or another VM had them. */
static bool lacks_addresses(const struct node_pool *pool, const struct node_member *self,
                            const struct ppn_vm_info *info)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, &info->id);
    const uint8_t *ipv6 = info->status.address.ipv6;
    struct ppn_vm_info own = *info;
    struct ppn_node_id home;
    node_vm_own_addresses(pool, self, &own);
    return may_force(pool) && ppn_address_is_zero(own.status.address.ipv6) &&
           ipv6[15] >= ADMISSION_VM_FIRST && ipv6[15] <= ADMISSION_VM_LAST &&
           (record == NULL || record->number == 0 || record->ended_unix_ms != 0) &&
           admission_guest_home(pool->log, ipv6, &home);
}

/* The VM has got a new key since its record was signed. A replica on a rented machine is checked
 * against that record, so it needs a new one. */
static bool outdates_record(const struct node_pool *pool, const struct ppn_vm_info *info)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, &info->id);
    uint8_t key_id[PPN_KEY_ID_SIZE];
    ownership_key_id(record, key_id);
    return !ppn_all_zero(key_id, sizeof(key_id)) && record->ended_unix_ms == 0 && may_force(pool) &&
           info->config.demand.encrypted &&
           memcmp(key_id, info->config.lock.key_id, sizeof(key_id)) != 0;
}

/* The VM has changed hands since this copy was made, and still exists. */
static bool is_older(const struct search *search)
{
    return search->record != NULL && search->record->ended_unix_ms == 0 &&
           search->record->epoch > ppn_vm_epoch(&search->info->ownership);
}

/* Whether a living machine has the VM, also if it does not list it yet. */
static bool is_beside(const struct search *search)
{
    const struct node_moved_config *config = &search->moved->config;
    return search->there ||
           (is_older(search) && search->holder == OWNERSHIP_HOLDER_ON &&
            answers(search->moved, &search->node) &&
            node_directory_lacks(config->directory, &search->node, &search->info->id));
}

static enum ownership_claim decide(struct node_moved *moved, struct search *search)
{
    const struct node_pool *pool = moved->config.pool;
    struct notice *notice = notice_of(moved, &search->info->id);
    enum ppn_vm_state state = search->info->status.state;
    struct ppn_instant now = os_now(pool->loop);
    notice->forgotten = notice->forgotten || is_beside(search);
    if (!search->missing) {
        notice->missing_since = PPN_NEVER;
    } else if (notice->missing_since.ns == PPN_NEVER.ns) {
        notice->missing_since = now;
        node_ownership_meet(moved->config.ownership, &search->node);
    }
    if (search->missing && !ppn_due(ppn_after(notice->missing_since, ppn_ms(MISSING_MS)), now))
        search->holder = OWNERSHIP_HOLDER_ON;
    notice->asked = notice->asked && !search->there;
    /* A claim would keep the removed disk from coming out of the trash. */
    bool outdated = (is_older(search) && search->removed && !notice->asked) ||
                    (search->in_trash && state == PPN_VM_STOPPED);
    struct ownership_claimant claimant = {.holder = search->holder,
                                          .wanted =
                                              state == PPN_VM_WAITING || state == PPN_VM_STARTING ||
                                              state == PPN_VM_RUNNING || state == PPN_VM_PAUSED,
                                          .forgotten = notice->forgotten,
                                          .outdated = outdated};
    return ownership_may_claim(&claimant);
}

/* True: the copy lacked a claim that is still the highest record. A new one would only use up an
 * epoch. */
static bool repeat_claim(struct node_moved *moved, const struct ppn_request_id *vm)
{
    const struct node_pool *pool = moved->config.pool;
    const struct ppn_ownership_record *record = node_owner_of(pool, vm);
    struct notice *notice = find_notice(moved, vm);
    if (notice == NULL || record == NULL || record->epoch != notice->claimed.epoch ||
        record->ended_unix_ms != 0 || !ppn_node_id_equal(&record->node, &pool->identity.id))
        return false;
    if (vm_host_own(moved->host, vm, &notice->claimed) == PPN_OK)
        notice->claimed.epoch = 0;
    return true;
}

static void note_rival(struct node_moved *moved, const struct ppn_vm_info *info)
{
    const struct node_moved_config *config = &moved->config;
    struct node_address_rival rival = node_address_rival(config->pool, config->directory, info);
    struct node_address_rival *known = &notice_of(moved, &info->id)->rival;
    bool changed = strcmp(known->name, rival.name) != 0 ||
                   strcmp(known->release.arguments[0], rival.release.arguments[0]) != 0;

    *known = rival;
    if (changed)
        node_own_vms_described(config->own_vms, false);
}

/* Adds the name of the VM that has this one's addresses to its reason. */
static void name_rival(void *context, struct ppn_vm_info *info)
{
    const struct notice *notice = find_notice(context, &info->id);
    if (notice == NULL || notice->rival.name[0] == '\0' ||
        ppn_advice_unpack(&info->status.reason_advice).cause != PPN_CAUSE_ADDRESS_TAKEN)
        return;

    struct ppn_advice advice = {.cause = PPN_CAUSE_ADDRESS_TAKEN, .next = notice->rival.release};
    ppn_vm_explain(&info->status, advice,
                   "other machines cannot reach it: another VM has its addresses (%s%s)",
                   notice->rival.name, notice->rival.trashed ? ", in the trash" : "");
}

/* False: look again later. */
static bool look_at(struct node_moved *moved, const struct node_member *self,
                    const struct ppn_vm_info *info)
{
    if (repeat_claim(moved, &info->id))
        return false;
    enum ownership_verdict verdict = judge(moved, info);
    bool unclaimed = verdict == OWNERSHIP_UNCLAIMED;
    bool rekeyed = verdict == OWNERSHIP_MAY_RUN && outdates_record(moved->config.pool, info);
    if (verdict == OWNERSHIP_MAY_RUN && !rekeyed && !lacks_addresses(moved->config.pool, self, info))
        return true;
    if (!unclaimed && verdict != OWNERSHIP_MAY_RUN)
        return verdict != OWNERSHIP_WRITING;
    struct search search = search_for(moved, info);
    /* The end of a VM's record may arrive before the record of its removal. */
    if (unclaimed && search.record != NULL && search.record->ended_unix_ms != 0 &&
        node_member_was(moved->config.pool, &self->id, &search.record->node) &&
        !node_ownership_synced(moved->config.ownership) && !node_settled(moved->config.pool))
        return false;
    if (search.address_taken)
        note_rival(moved, info);
    bool gains = unclaimed || (!search.address_taken && is_known(moved->config.pool, &search));
    if (!gains)
        return false;
    enum ownership_claim claim = rekeyed ? OWNERSHIP_CLAIM : decide(moved, &search);
    /* Its old data must not replace the VM later. Unlike the notice, a stop is on the disk. */
    if (unclaimed && info->status.state == PPN_VM_WAITING &&
        notice_of(moved, &info->id)->forgotten) {
        (void)!vm_host_kill(moved->host, &info->id);
        return false;
    }
    if (claim != OWNERSHIP_CLAIM)
        return false;
    struct claim wish = {0};
    memcpy(wish.name, info->config.name, sizeof(wish.name));
    begin_claim(moved, info, &search, &wish);
    return false;
}

static void look(void *context)
{
    static struct ppn_vm_info infos[PPN_VMS_MAX];
    struct node_moved *moved = context;
    const struct node_pool *pool = moved->config.pool;
    struct node_member self = {.id = pool->identity.id};
    uint32_t count = vm_host_list(moved->host, infos, PPN_VMS_MAX);
    bool done = true;
    if (pool->phase != NODE_MEMBER && pool->phase != NODE_REVOKED)
        return;
    (void)node_member_by_id(pool, &pool->identity.id, &self);
    for (uint32_t i = 0; i < count; i++) {
        if (infos[i].status.state == PPN_VM_TRASHED || infos[i].status.state == PPN_VM_DAMAGED)
            continue;
        if (vm_host_held(moved->host, &infos[i].id) == NULL)
            done = look_at(moved, &self, &infos[i]) && done;
        else
            done = !outdates_record(pool, &infos[i]) && done;
    }
    if (!done)
        os_timer_after(&moved->again, ppn_ms(AGAIN_MS));
}

void node_moved_touch(struct node_moved *moved)
{
    if (moved != NULL)
        os_timer_after(&moved->again, ppn_ms(0));
}

/* On any other machine the same commands would act on the VM itself, and not on this copy. */
static struct ppn_advice here(const struct node_pool *pool)
{
    return PPN_NEXT_OR(PPN_STEP(START_HERE, pool->name), PPN_STEP(REMOVE_HERE, pool->name));
}

static void explain_holder(const struct search *search, struct ppn_failure *why)
{
    const struct node_pool *pool = search->moved->config.pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *holder = node_member_name(pool, &search->node, scratch);
    if (is_beside(search))
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED, here(pool),
                            "a duplicate of the VM on %s: {other} here removes it. To run it "
                            "instead, remove the VM there, then {next} here",
                            holder);
    else if (node_member_alive(pool, &search->node))
        (void)ppn_fail(why, PPN_ERROR_REFUSED,
                       "%s may still be running this VM, and has not answered yet", holder);
    else
        (void)ppn_fail_with(
            why, PPN_ERROR_REFUSED, PPN_NEXT(REVOKE_FORCE, holder),
            "%s does not answer, and may still be running this VM. If that machine is lost: {next}",
            holder);
}

void node_moved_explain(struct node_moved *moved, const struct ppn_request_id *vm,
                        struct ppn_failure *why)
{
    struct ppn_vm_info info;
    if (!vm_host_find(moved->host, vm, &info) || judge(moved, &info) != OWNERSHIP_UNCLAIMED)
        return;
    struct search search = search_for(moved, &info);
    if (search.holder == OWNERSHIP_HOLDER_ON)
        explain_holder(&search, why);
    else if (decide(moved, &search) != OWNERSHIP_CLAIM && is_older(&search) && search.removed)
        (void)ppn_fail_with(why, PPN_ERROR_REFUSED,
                            PPN_NEXT_OR(here(moved->config.pool).next, PPN_STEP(LIST_TRASH)),
                            "this duplicate is older than the one in {other}. To use it anyway, "
                            "run {next} on its machine");
}

enum node_moved_start node_moved_start(struct node_moved *moved, const struct ppn_vm_info *info,
                                       struct ppn_failure *why)
{
    if (judge(moved, info) != OWNERSHIP_UNCLAIMED)
        return NODE_MOVED_NO_COPY;
    struct search search = search_for(moved, info);
    if (search.holder == OWNERSHIP_HOLDER_ON) {
        explain_holder(&search, why);
        return NODE_MOVED_REFUSED;
    }
    struct notice *notice = notice_of(moved, &info->id);
    notice->forgotten = false;
    notice->asked = true;
    node_moved_touch(moved);
    return NODE_MOVED_WAITS;
}

enum ppn_error node_moved_check_claimed(const struct node_moved *moved,
                                        const struct ppn_vm_info *info, struct ppn_failure *failure)
{
    if (info->status.state == PPN_VM_DAMAGED || judge(moved, info) != OWNERSHIP_UNCLAIMED)
        return PPN_OK;
    return ppn_fail_with(
        failure, PPN_ERROR_CONFLICT, here(moved->config.pool),
        "%s on %s is a restored copy, which may have old data. For the current VM, use another "
        "machine. Here, {next} starts using the restored copy, and {other} removes it",
        info->config.name, moved->config.pool->name);
}

/* ---- the trash ---- */

bool node_moved_needs_claim(const struct node_moved *moved, const struct ppn_vm_info *info)
{
    return judge(moved, info) != OWNERSHIP_MAY_RUN;
}

bool node_moved_holder(const struct node_moved *moved, const struct ppn_vm_info *info,
                       struct ppn_node_id *holder)
{
    const struct node_pool *pool = moved->config.pool;
    struct search search = search_for(moved, info);
    struct node_member member;
    if (search.record == NULL || search.removed || !node_member_now(pool, &search.named, &member))
        return false;
    *holder = member.id;
    return !ppn_node_id_equal(holder, &pool->identity.id);
}

void node_moved_restore(struct node_moved *moved, const struct ppn_vm_info *info, const char *name,
                        node_moved_fn *done, void *context)
{
    struct claim wish = {.done = done, .context = context};
    bool claims = node_moved_needs_claim(moved, info);
    if (vm_host_held(moved->host, &info->id) != NULL) {
        done(context, PPN_ERROR_BUSY, NULL);
        return;
    }
    if (!claims && strcmp(name, info->config.name) == 0) {
        done(context, vm_host_untrash(moved->host, &info->id, name), NULL);
        return;
    }
    struct search search = search_for(moved, info);
    (void)ppn_text_copy(wish.name, sizeof(wish.name), name);
    begin_claim(moved, info, claims ? &search : NULL, &wish);
}

enum ppn_error node_moved_open(const struct node_moved_config *config, struct node_moved **out,
                               struct ppn_failure *failure)
{
    struct node_moved *moved = calloc(1, sizeof(*moved));
    if (moved == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    moved->config = *config;
    moved->host = node_own_vms_host(config->own_vms);
    os_timer_init(&moved->again, config->pool->loop, look, moved);
    node_own_vms_add_describer(config->own_vms, name_rival, moved);
    *out = moved;
    return PPN_OK;
}

void node_moved_close(struct node_moved *moved)
{
    if (moved == NULL)
        return;
    while (moved->claims != NULL) {
        struct ppn_failure failure = {0};
        (void)!ppn_fail(&failure, PPN_ERROR_CANCELLED, "ppn-node is stopping");
        node_ownership_forget(moved->config.ownership, moved->claims);
        end_claim(moved->claims, &failure);
    }
    node_own_vms_remove_describer(moved->config.own_vms, moved);
    os_timer_stop(&moved->again);
    free(moved);
}
