// SPDX-License-Identifier: ISC
#include "services/failover/orphan_survey.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/json.h"
#include "lib/model/selftest_id.h"
#include "lib/os/os_poll.h"
#include "node/api/action.h"
#include "node/api/survey.h"
#include "node/pool/owners.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/failover/takeover_offer.h"
#include "services/failover/takeover_order.h"
#include "vm/replica/vm_replica_types.h"

enum { POLL_S = 5, REPEAT_S = 10 };

bool node_machine_is_gone(const struct node_pool *pool, const struct ppn_node_id *node)
{
    struct gossip_member seen;
    if (ppn_node_id_equal(node, &pool->identity.id) ||
        node_gossip_member(pool, node, &seen) != PPN_OK || seen.cause == GOSSIP_CAUSE_REFUSED)
        return false;
    return seen.state == GOSSIP_UNKNOWN ? node_settled(pool) : !node_member_may_hear(pool, node);
}

static bool sees_all_vms(const struct node_pool *pool)
{
    return pool->phase == NODE_MEMBER && node_member_operates(pool, &pool->identity.id);
}

/* Whether this node may be unaware of some VMs of that machine. */
static bool is_unlisted(const struct node_flows *flows, const struct ppn_node_id *machine)
{
    static const struct ppn_request_id no_vm;
    struct node_member member;
    if (!node_member_now(flows->pool, machine, &member))
        return admission_membership(flows->pool->log, machine) != ADMISSION_STRANGER;

    return sees_all_vms(flows->pool) && node_machine_is_gone(flows->pool, &member.id) &&
           !node_directory_lacks(flows->directory, &member.id, &no_vm);
}

/* An answer may be older than the VM's takeover. */
static bool is_orphan(const struct node_flows *flows, const struct node_unlisted_vm *vm)
{
    const struct ppn_ownership_record *record = node_owner_of(flows->pool, &vm->vm);
    struct node_vm listed;

    return is_unlisted(flows, &vm->owner) && !ppn_is_selftest_id(&vm->vm) &&
           (record == NULL ||
            (record->ended_unix_ms == 0 && ppn_node_id_equal(&record->node, &vm->owner))) &&
           node_vm_by_id(flows->directory, &vm->vm, &listed) == PPN_ERROR_NOT_FOUND;
}

/* Returns false if no takeover could start a VM from this replica. */
static bool describe(const struct node_flows *flows, const struct node_replica *replica,
                     struct node_unlisted_vm *vm)
{
    struct node_takeover_offer offer;
    if (replica->state != PPN_REPLICA_CURRENT || !node_takeover_offer(flows, &replica->vm, &offer))
        return false;

    *vm = (struct node_unlisted_vm){
        .vm = replica->vm, .owner = offer.owner, .replica_node = flows->pool->identity.id};
    return ppn_text_copy(vm->name, sizeof(vm->name), replica->record->config.name);
}

void node_orphan_survey_each(const struct node_orphan_survey *survey,
                             void (*visit)(void *context, const struct node_unlisted_vm *vm),
                             void *context)
{
    const struct node_flows *flows = survey->flows;
    struct node_replica replica;
    struct node_unlisted_vm own;

    for (uint32_t cursor = 0; node_replicas_next(flows->replicas, &cursor, &replica);) {
        if (is_unlisted(flows, &replica.source) && describe(flows, &replica, &own) &&
            is_orphan(flows, &own))
            visit(context, &own);
    }

    for (size_t i = 0; i < survey->heard.count; i++) {
        const struct node_unlisted_vm *vm = &survey->heard.all[i];
        if (node_member_alive(flows->pool, &vm->replica_node) && is_orphan(flows, vm) &&
            !(node_replicas_find(flows->replicas, &vm->vm, &replica) &&
              replica.state == PPN_REPLICA_CURRENT && is_unlisted(flows, &replica.source)))
            visit(context, vm);
    }
}

/* ---- at the replicas' machine ---- */

/* The answer is not filtered by owner, because the asker may learn of a revocation first. */
static void run_list(const struct node_call *call)
{
    json_t *vms = json_array();
    struct node_replica replica;
    struct node_unlisted_vm vm;

    for (uint32_t cursor = 0; node_replicas_next(call->flows->replicas, &cursor, &replica);) {
        if (!describe(call->flows, &replica, &vm))
            continue;

        struct ppn_vm_info info = node_takeover_info(&replica);
        json_t *row = node_takeover_offer_json(&info, &replica.source);
        (void)json_object_set_new(row, "owner", ppn_json_hex(vm.owner.bytes, PPN_ID_SIZE));
        (void)json_array_append_new(vms, row);
    }
    api_reply_json(call->request, json_pack("{so}", "vms", vms));
}

const struct node_action node_action_takeover_candidates = {.no_vm = true, .run = run_list};

/* ---- asking ---- */

static bool announces_orphans(const struct node_pool *pool, const struct ppn_node_id *member)
{
    struct gossip_member seen;
    struct ppn_load load;

    return !ppn_node_id_equal(member, &pool->identity.id) &&
           node_gossip_member(pool, member, &seen) == PPN_OK && node_member_load(&seen, &load) &&
           load.orphans;
}

static uint64_t mix(uint64_t digest, const struct ppn_node_id *member)
{
    uint8_t key[crypto_shorthash_KEYBYTES] = {};
    memcpy(key, &digest, sizeof(digest));
    (void)crypto_shorthash((uint8_t *)&digest, member->bytes, PPN_ID_SIZE, key);
    return digest;
}

/* Returns a digest of the reasons to ask, or 0 if there is none. It also changes when a member
 * comes back meanwhile. */
static uint64_t reasons(const struct node_orphan_survey *survey)
{
    const struct node_pool *pool = survey->flows->pool;
    uint64_t digest = 0;
    struct node_member member;
    uint32_t alive = 0;

    for (uint32_t cursor = 0; sees_all_vms(pool) && node_member_next(pool, &cursor, &member);) {
        alive += node_member_may_hear(pool, &member.id);
        if (is_unlisted(survey->flows, &member.id) || announces_orphans(pool, &member.id))
            digest = mix(digest, &member.id);
    }
    return digest == 0 ? 0 : digest + alive;
}

/* An untrusted member must show the signature that a takeover requires. Its own does not count,
 * because it can sign any name for a VM that it claims to have requested. The signature covers the
 * replica's source, so only an ownership record can name another owner. */
static bool is_proven(const struct node_flows *flows, const struct node_unlisted_vm *vm,
                      const struct ppn_node_id *source, struct ppn_vm_info *info)
{
    const struct node_pool *pool = flows->pool;
    struct ppn_failure failure;

    return !node_member_was(pool, &vm->replica_node, &info->ownership.assignment.owner) &&
           (ppn_node_id_equal(source, &vm->owner) || node_owner_of(pool, &vm->vm) != NULL) &&
           node_takeover_validate(flows, source, info, &failure) == PPN_OK;
}

/* Returns false unless the row is an orphan that this node can believe in. */
static bool read_orphan(const struct node_flows *flows, const struct ppn_node_id *member,
                        const json_t *row, struct node_unlisted_vm *vm)
{
    struct ppn_vm_info info;
    struct ppn_node_id source;
    if (!node_takeover_offer_read(row, &info, &source))
        return false;

    *vm = (struct node_unlisted_vm){.vm = info.id, .replica_node = *member};
    return ppn_text_copy(vm->name, sizeof(vm->name), info.config.name) &&
           node_takeover_unhex(row, "owner", vm->owner.bytes, PPN_ID_SIZE) &&
           is_orphan(flows, vm) &&
           (node_shared_trusted(flows->pool, member) || is_proven(flows, vm, &source, &info));
}

static bool is_up(const struct node_pool *pool, const struct ppn_node_id *member)
{
    return node_member_may_hear(pool, member) && !node_machine_is_gone(pool, member);
}

static bool on_answer(void *context, const struct ppn_node_id *member, json_t *answer)
{
    struct node_orphan_survey *survey = context;
    struct node_unlisted_vms *list = &survey->hearing;
    const json_t *vms = json_object_get(answer, "vms");
    list->incomplete |= !json_is_array(vms) && is_up(survey->flows->pool, member);

    for (size_t i = 0; i < json_array_size(vms) && i < VM_REPLICAS_MAX; i++) {
        struct node_unlisted_vm vm;
        if (!read_orphan(survey->flows, member, json_array_get(vms, i), &vm))
            continue;

        struct node_unlisted_vm *all = reallocarray(list->all, list->count + 1, sizeof(*all));
        list->incomplete |= all == NULL;
        if (all == NULL)
            break;
        list->all = all;
        list->all[list->count++] = vm;
    }
    return true;
}

static void on_surveyed(void *context)
{
    struct node_orphan_survey *survey = context;
    const struct node_pool *pool = survey->flows->pool;

    free(survey->heard.all);
    survey->heard = survey->hearing;
    survey->hearing = (struct node_unlisted_vms){};
    survey->survey = NULL;
    survey->has_news = false;
    survey->repeat_at = ppn_after(os_now(pool->loop), ppn_seconds(REPEAT_S));

    node_orphan_survey_touch(survey, false);
    node_tell_alarms(pool);
}

static bool is_current(const struct node_orphan_survey *survey)
{
    uint64_t now = reasons(survey);
    return !survey->revoked && !survey->has_news && (now == 0 || now == survey->asked);
}

/* An older member's load reports the replicas of revoked machines, so only those of a member can
 * stay hidden there. */
static bool may_be_hidden(const struct node_flows *flows)
{
    const struct node_pool *pool = flows->pool;
    struct node_member member;
    struct ppn_profile profile;
    bool unlisted = false, older = false;

    for (uint32_t cursor = 0; !unlisted && node_member_next(pool, &cursor, &member);)
        unlisted = is_unlisted(flows, &member.id);

    for (uint32_t cursor = 0; unlisted && !older && node_member_next(pool, &cursor, &member);)
        older = is_up(pool, &member.id) && node_profile_by_id(pool, &member.id, &profile) &&
                (profile.features & PPN_FEATURE_FAILOVER_REPORTS) == 0;
    return older;
}

const char *node_orphan_survey_doubt(const struct node_orphan_survey *survey)
{
    if (!is_current(survey) || survey->heard.incomplete)
        return "the machines have not listed their replicas yet";
    if (may_be_hidden(survey->flows))
        return "an older machine may have replicas of a machine that is offline; upgrade it";
    return NULL;
}

static void refresh(void *context)
{
    struct node_orphan_survey *survey = context;
    const struct node_pool *pool = survey->flows->pool;
    bool repeats = (survey->heard.count > 0 || survey->heard.incomplete) &&
                   ppn_due(survey->repeat_at, os_now(pool->loop));

    os_timer_poll(&survey->timer, ppn_seconds(POLL_S));
    if (survey->survey == NULL && reasons(survey) == 0)
        survey->asked = 0; /* the same reason may arise again */
    if (survey->survey != NULL || pool->stopping || !sees_all_vms(pool) ||
        (is_current(survey) && !repeats))
        return;

    survey->has_news = !is_current(survey);
    survey->asked = reasons(survey);
    survey->revoked = false;
    survey->survey =
        node_survey_begin(&(struct node_survey_config){.flows = survey->flows,
                                                       .path = "/v1/takeovers",
                                                       .query = "",
                                                       .features = PPN_FEATURE_FAILOVER_REPORTS,
                                                       .context = survey,
                                                       .answered = on_answer,
                                                       .done = on_surveyed});
}

void node_orphan_survey_touch(struct node_orphan_survey *survey, bool revoked)
{
    survey->revoked |= revoked;
    os_timer_after(&survey->timer, ppn_ms(0));
}

void node_orphan_survey_open(struct node_orphan_survey *survey, const struct node_flows *flows)
{
    *survey = (struct node_orphan_survey){.flows = flows};
    os_timer_init(&survey->timer, flows->pool->loop, refresh, survey);
    os_timer_poll(&survey->timer, ppn_seconds(POLL_S));
}

void node_orphan_survey_close(struct node_orphan_survey *survey)
{
    if (survey->survey != NULL)
        node_survey_cancel(survey->survey);
    os_timer_stop(&survey->timer);
    free(survey->heard.all);
    free(survey->hearing.all);
}
