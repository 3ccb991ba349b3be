// SPDX-License-Identifier: ISC

/* GET /v1/what-if and /v1/what-if/NODE. They use what this node knows. Only the second one asks
 * other members, for their images. */

#include "services/failover/route_what_if.h"
#include "lib/model/selftest_id.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/os/os_clock.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "node/keys/keys.h"
#include "node/membership/time.h"
#include "node/pool/former.h"
#include "node/vms/directory.h"
#include "node/vms/own_vms.h"
#include "node/vms/spawn/placement_view.h"
#include "services/devices/pcs/sightings.h"
#include "services/devices/vpn/relay_choice.h"
#include "services/devices/vpn/settings.h"
#include "services/failover/only_there.h"
#include "services/failover/orphan_survey.h"
#include "services/failover/takeover.h"
#include "services/failover/takeover_offer.h"
#include "services/monitor/core/condition.h"
#include "services/replica/missing_vms.h"
#include "services/wake/what_if_cut.h"

enum { EFFECTS_MAX = PPN_VMS_MAX + WHAT_IF_KINDS };

struct orphan_names {
    char vm[PPN_NAME_MAX + 1], owner[PPN_FINGERPRINT_TEXT];
};

struct survey {
    const struct node_flows *flows;
    struct what_if_pool pool;
    struct placement_node *nodes;
    struct what_if_duties *duties;
    struct ppn_vm_info **copies; /* VMs whose shown state differs from the stored one */
    uint32_t copy_count;
    struct ppn_vm_info *own; /* an array of PPN_VMS_MAX */
    bool failed;
    struct what_if_vm *vms;
    uint32_t vm_capacity;
    struct what_if_effect *effects; /* an array of EFFECTS_MAX */
    struct orphan_names *orphans;   /* one for each node */
    char router[VPN_ROUTER_TEXT];
};

static uint32_t index_of(const struct survey *s, const struct ppn_node_id *id)
{
    for (uint32_t i = 0; i < s->pool.node_count; i++)
        if (ppn_node_id_equal(&s->nodes[i].id, id))
            return i;
    return WHAT_IF_NOWHERE;
}

static uint32_t index_by_name(const struct survey *s, const char *name)
{
    for (uint32_t i = 0; name[0] != '\0' && i < s->pool.node_count; i++)
        if (strcmp(s->nodes[i].name, name) == 0)
            return i;
    return WHAT_IF_NOWHERE;
}

static bool count_vm(void *context, const struct node_vm *)
{
    ((struct survey *)context)->vm_capacity++;
    return true;
}

/* Returns a pointer to the VM that stays valid. A VM takes several kilobytes, so it is copied only
 * if necessary. */
static const struct ppn_vm_info *keep(struct survey *s, const struct node_vm *vm)
{
    const struct ppn_vm_info *stored = node_directory_stored(s->flows->directory, vm);
    const struct ppn_vm_status *status = &vm->info.status;
    /* memcmp also compares padding, but a false difference only costs a copy. */
    const void *known = stored != NULL ? &stored->status.protection : NULL;
    if (known != NULL && stored->status.state == status->state &&
        memcmp(known, (const uint8_t *)&status->protection, sizeof(status->protection)) == 0)
        return stored;
    struct ppn_vm_info *copy = malloc(sizeof(*copy));
    if (copy != NULL) {
        *copy = vm->info;
        s->copies[s->copy_count++] = copy;
    }
    return copy;
}

static void note_pin(struct survey *s, const struct node_vm *entry)
{
    uint32_t target = index_of(s, &entry->node);
    if (entry->info.status.protection.rewound_vm[0] != '\0' && target != WHAT_IF_NOWHERE)
        memcpy(s->duties[target].pin, entry->info.config.name, sizeof(s->duties[target].pin));
}

/* `info` points to the same VM in memory that outlives the survey, or is NULL. */
static bool add_vm(struct survey *s, const struct node_vm *vm, const struct ppn_vm_info *info)
{
    struct node_member requester = {0};
    const struct ppn_vm_status *status = &vm->info.status;
    if (status->state == PPN_VM_TRASHED)
        note_pin(s, vm);
    if (status->state == PPN_VM_TRASHED || status->state == PPN_VM_PREPARED ||
        ppn_is_selftest_id(&vm->info.id) || s->pool.vm_count == s->vm_capacity)
        return true;
    if (info == NULL)
        info = keep(s, vm);
    s->failed = info == NULL;
    if (s->failed)
        return false;
    int64_t copied_ms = status->protection.replica_unix_ms;
    int64_t lead_ms = copied_ms - node_time_local_ms(s->flows->time, &vm->node, copied_ms);
    (void)node_member_now(s->flows->pool, ppn_vm_requester(&info->ownership), &requester);
    /* A damaged VM is listed with its machine's signature, and its replica has the real one. */
    bool bad_signer =
        status->state != PPN_VM_DAMAGED && !node_takeover_may_sign(s->flows->pool, info);
    s->vms[s->pool.vm_count++] =
        (struct what_if_vm){.info = info,
                            .node = index_of(s, &vm->node),
                            .replica_node = index_by_name(s, status->protection.replica_node),
                            .backup_node = index_by_name(s, status->protection.backup_node),
                            .requester_rights = requester.rights,
                            .clock_lead_ms = lead_ms,
                            .bad_signer = bad_signer};
    return true;
}

static bool take_vm(void *context, const struct node_vm *vm)
{
    return add_vm(context, vm, NULL);
}

static void take_vms(struct survey *s)
{
    const struct node_flows *flows = s->flows;
    struct node_vm_cursor cursor = {.part = NODE_VMS_OF_MEMBERS};
    for (uint32_t i = 0, count = node_own_vms_list(flows->own_vms, s->own); i < count; i++)
        (void)add_vm(s, &(struct node_vm){s->own[i], flows->pool->identity.id}, &s->own[i]);
    while (!s->failed && node_vm_each_part(flows->directory, &cursor, take_vm, s))
        ;
}

static void take_port(void *context, const struct ppn_publication *publication,
                      const struct ppn_node_id *)
{
    struct survey *s = context;
    uint32_t node = index_of(s, &publication->node);
    if (node != WHAT_IF_NOWHERE)
        s->duties[node].ports++;
    for (struct what_if_vm *vm = s->vms; vm < s->vms + s->pool.vm_count; vm++) {
        if (!ppn_request_id_equal(&vm->info->id, &publication->vm))
            continue;
        vm->ports++;
        vm->published |= publication->address_bits != 0;
    }
}

static void take_orphan(void *context, const struct node_unlisted_vm *vm)
{
    struct survey *s = context;
    uint32_t node = index_of(s, &vm->replica_node);
    if (node == WHAT_IF_NOWHERE || s->nodes[node].load == NULL || s->duties[node].orphan != NULL)
        return;

    struct orphan_names *names = &s->orphans[node];
    ((struct ppn_load *)s->nodes[node].load)->orphans = true; /* a private copy */
    memcpy(names->vm, vm->name, sizeof(names->vm));
    s->duties[node].orphan = names->vm;
    s->duties[node].revoked = node_former_name(s->flows->pool, &vm->owner, names->owner);
}

/* The published loads are a few seconds old, and cover only revoked machines. */
static void take_orphans(struct survey *s)
{
    uint32_t self = index_of(s, &s->flows->pool->identity.id);
    if (self == WHAT_IF_NOWHERE || s->flows->takeovers == NULL)
        return;

    ((struct ppn_load *)s->nodes[self].load)->orphans = false;
    node_orphan_survey_each(node_takeovers_survey(s->flows->takeovers), take_orphan, s);
}

static void take_missing_vms(struct survey *s)
{
    for (const struct placement_node *node = s->nodes; node < s->nodes + s->pool.node_count;
         node++) {
        const struct alert_missing_vms *missing =
            node_replicas_missing_of(s->flows->replicas, &node->id);
        if (missing == NULL || missing->verdict != ALERT_BAD)
            continue;

        for (uint32_t i = 0; i < missing->target_count; i++) {
            uint32_t target = index_by_name(s, missing->targets[i]);
            if (target == WHAT_IF_NOWHERE)
                continue;
            s->duties[target].lost_by = node->name;
            s->duties[target].missing_vm =
                i == 0 && ppn_name_valid(missing->vm) ? missing->vm : NULL;
        }
    }
}

static void take_keys(struct survey *s)
{
    struct keys_view view;
    node_keys_view(s->flows->keys, &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        uint32_t node = index_of(s, &view.members[i].id);
        if (node == WHAT_IF_NOWHERE)
            continue;
        s->duties[node].as_helper = UINT64_C(1) << i;
        s->duties[node].helpers = view.members[i].away ? 0 : view.members[i].shares;
    }
    node_keys_view(node_keys_sealing(s->flows->keys), &view);
    for (uint32_t i = 0; i < view.member_count; i++) {
        uint32_t node = index_of(s, &view.members[i].id);
        if (node == WHAT_IF_NOWHERE)
            continue;
        s->duties[node].as_sealing_helper = UINT64_C(1) << i;
        if (s->nodes[node].sealed && !view.members[i].away)
            s->duties[node].sealing_helpers = view.members[i].shares;
    }
}

static void take_vpn(struct survey *s)
{
    struct vpn_config config;
    s->pool.vpn_on = vpn_config_read(s->flows, &config);
    if (!s->pool.vpn_on)
        return;
    sodium_memzero(config.key, sizeof(config.key));
    s->pool.vpn_devices = vpn_device_count(s->flows->pool);
    for (uint32_t i = 0; i < s->pool.node_count; i++) {
        s->duties[i].vpn = vpn_can_serve(s->flows, &config, &s->nodes[i].id);
        s->duties[i].pcs = s->duties[i].vpn && pcs_found_by(s->flows, &s->nodes[i].id);
        s->duties[i].vpn_relay =
            !ppn_node_id_is_zero(&config.relay.node) &&
            node_member_was(s->flows->pool, &s->nodes[i].id, &config.relay.node);
    }
    vpn_router_text(&config, s->router);
    if (s->router[0] != '\0' && !vpn_was_reached(s->flows, &config))
        s->pool.vpn_router = s->router;
}

static void survey_free(struct survey *s)
{
    free(s->nodes);
    free(s->duties);
    free(s->orphans);
    for (uint32_t i = 0; i < s->copy_count; i++)
        free(s->copies[i]);
    free((void *)s->copies);
    free(s->own);
    free(s->vms);
    free(s->effects);
}

/* Returns false if memory runs out. */
static bool survey(const struct node_flows *flows, struct survey *s)
{
    size_t count = 0;
    struct node_device device;
    *s = (struct survey){.flows = flows};
    node_vm_each(flows->directory, count_vm, s);
    s->nodes = node_placement_view(flows->pool, flows->peers, flows->keys, &count);
    s->own = malloc(PPN_VMS_MAX * sizeof(*s->own));
    s->duties = calloc(count + 1, sizeof(*s->duties));
    s->orphans = calloc(count + 1, sizeof(*s->orphans));
    s->copies = (struct ppn_vm_info **)calloc(s->vm_capacity + 1, sizeof(*s->copies));
    s->vms = calloc(s->vm_capacity + 1, sizeof(*s->vms));
    s->effects = malloc(EFFECTS_MAX * sizeof(*s->effects));
    if (!s->nodes || !s->duties || !s->orphans || !s->own || !s->copies || !s->vms || !s->effects)
        return false;
    s->pool =
        (struct what_if_pool){.nodes = s->nodes,
                              .duties = s->duties,
                              .node_count = (uint32_t)count,
                              .vms = s->vms,
                              .no_recovery = count > 0 && node_lacks_recovery_key(flows->pool->log),
                              .now_unix_ms = os_clock_wall().unix_ms};
    for (size_t i = 0; i < count; i++)
        s->duties[i].replaced = node_successor_name(flows->pool, &s->nodes[i].id) != NULL;
    take_vms(s);
    qsort(s->vms, s->pool.vm_count, sizeof(*s->vms), what_if_order);
    take_orphans(s);
    take_missing_vms(s);
    take_keys(s);
    take_vpn(s);
    node_publication_each(flows->directory, take_port, s);
    for (uint32_t cursor = 0; node_device_next(flows->pool, &cursor, &device);)
        if (!device.vpn && index_of(s, &device.node) != WHAT_IF_NOWHERE)
            s->duties[index_of(s, &device.node)].tunnels++;
    return !s->failed;
}

static uint32_t simulate_loss(struct survey *s, uint32_t node)
{
    uint32_t count = what_if(&s->pool, node, s->effects, EFFECTS_MAX);
    return count < EFFECTS_MAX ? count : EFFECTS_MAX;
}

static bool is_down(const struct placement_node *node)
{
    return node->state > PLACEMENT_STATE_SUSPECT;
}

/* A list that matches the announced digest is never fetched again, and counts as confirmed. */
static bool has_list(const struct survey *s, const struct ppn_node_id *id)
{
    static const struct ppn_request_id no_vm;
    return node_directory_confirm(s->flows->directory, id) ||
           node_directory_lacks(s->flows->directory, id, &no_vm);
}

/* Returns why this node cannot know the answer, or NULL. */
static const char *why_unknown(const struct survey *s)
{
    const struct node_pool *pool = s->flows->pool;
    if (pool->phase != NODE_MEMBER)
        return "this machine is not in a pool";
    if (!node_member_operates(pool, &pool->identity.id))
        return "this machine sees only its own VMs; ask on one with the `operate` permission";
    for (const struct node_task *task = NULL; (task = node_tasks_next(s->flows->tasks, task));)
        if (node_takeover_stuck(task) != NULL)
            return "a failover on this machine has not finished";
    for (uint32_t i = 0; i < s->pool.node_count; i++) {
        const struct ppn_node_id *id = &s->nodes[i].id;
        if (is_down(&s->nodes[i]) && !node_settled(pool) &&
            (pool->gossip == NULL || node_member_may_hear(pool, id)))
            return "this machine has just started";
        if (node_directory_newer(s->flows->directory, id))
            return "a machine runs a newer version; upgrade this one";
        if (!ppn_node_id_equal(id, &pool->identity.id) && !is_down(&s->nodes[i]) &&
            !has_list(s, id))
            return "a machine has not listed its VMs yet";
    }
    return NULL;
}

/* The same for an answer that would be "safe". Further orphans cannot refute any other answer. */
static const char *why_not_certain(const struct survey *s)
{
    const struct node_takeovers *takeovers = s->flows->takeovers;
    const char *unknown = why_unknown(s);

    if (unknown == NULL && takeovers != NULL)
        return node_orphan_survey_doubt(node_takeovers_survey(takeovers));
    return unknown;
}

/* ---- one machine ---- */

static json_t *values_json(const struct what_if_effect *e)
{
    json_t *values = json_pack("{ss* ss*}", "vm", e->vm != NULL ? e->vm->config.name : NULL,
                               "holder", e->node[0] != '\0' ? e->node : NULL);
    if (e->count > 0)
        (void)json_object_set_new(values, "count", json_integer(e->count));
    if (e->usb_devices > 0)
        (void)json_object_set_new(values, "usb_devices", json_integer(e->usb_devices));
    if (e->unmet_label != NULL)
        (void)json_object_set_new(
            values, "unmet_label",
            json_sprintf("%s=%s", e->unmet_label->key, e->unmet_label->value));
    return values;
}

static json_t *effect_json(const struct what_if_effect *e)
{
    char id[PPN_UUID_TEXT];
    const char *code = what_if_kind_name(e->kind);
    json_t *json =
        json_pack("{ss ss so sb ss ss* ss}", e->vm != NULL ? "fate" : "kind", code, "code", code,
                  "values", values_json(e), "blocks", e->blocks, "text", e->text, "plain_text",
                  e->plain[0] != '\0' ? e->plain : NULL, "fix", e->fix);
    (void)ppn_advice_add(json, &e->advice);
    if (e->needs_recovery_phrase)
        (void)json_object_set_new(json, "needs_paper", json_true());
    if (e->shrinks)
        (void)json_object_set_new(json, "shrinks_guests", json_true());
    if (e->loses_outbound)
        (void)json_object_set_new(json, "warning_code", json_string("outbound-inactive"));
    if (e->vm == NULL)
        return json;
    ppn_request_id_text(&e->vm->id, id);
    (void)json_object_update_new(json,
                                 json_pack("{ss ss ss sb}", "id", id, "name", e->vm->config.name,
                                           "node", e->node, "in_step", e->in_step));
    if (e->data_age_ms >= 0)
        (void)json_object_set_new(json, "data_age_ms", json_integer(e->data_age_ms));
    return json;
}

static json_t *node_json(struct survey *s, uint32_t node, const struct node_image_census *census)
{
    json_t *vms = json_array(), *others = json_array();
    bool safe = true;
    uint32_t count = simulate_loss(s, node);
    for (uint32_t i = 0; i < count; i++) {
        const struct what_if_effect *effect = &s->effects[i];
        safe &= !effect->blocks;
        (void)json_array_append_new(effect->vm != NULL ? vms : others, effect_json(effect));
    }
    struct node_only_there facts = {s->flows, &s->pool, node, s->effects, count, census};
    return json_pack("{ss sb so so so so*}", "node", s->nodes[node].name, "safe", safe, "vms", vms,
                     "effects", others, "only_there", node_only_there(&facts), "power_cut",
                     node_what_if_cut(s->nodes, s->pool.node_count, node));
}

/* Returns why the list "only_there" may be incomplete, or NULL. */
static json_t *only_there_note(const struct placement_node *node, const char *unknown)
{
    if (unknown != NULL)
        return json_sprintf("More may exist only on %s, because %s.", node->name, unknown);
    if (is_down(node))
        return json_sprintf("%s is offline, so PPN knows only what it last reported.", node->name);
    return NULL;
}

/* A request about one machine, which waits for the members' lists of images. */
struct question {
    const struct node_flows *flows;
    struct api_request *request; /* NULL if the client has disconnected */
    struct node_image_census census;
};

static void answer_question(const struct question *question)
{
    struct node_member member;
    struct survey s;
    /* The machine may have been revoked in the meantime. */
    if (!node_serve_path_member(question->flows, question->request, &member))
        return;
    bool made = survey(question->flows, &s);
    uint32_t node = made ? index_of(&s, &member.id) : WHAT_IF_NOWHERE;
    json_t *answer = made ? node_json(&s, node, &question->census) : NULL;
    const char *unknown = NULL;
    if (answer != NULL)
        unknown =
            json_is_true(json_object_get(answer, "safe")) ? why_not_certain(&s) : why_unknown(&s);
    if (unknown != NULL)
        (void)json_object_update_new(answer,
                                     json_pack("{sb ss}", "safe", false, "unknown", unknown));
    json_t *note = answer != NULL ? only_there_note(&s.nodes[node], unknown) : NULL;
    if (note != NULL)
        (void)json_object_set_new(answer, "only_there_note", note);
    api_reply_json(question->request, answer);
    survey_free(&s);
}

static void on_asker_gone(void *context, struct api_request *)
{
    ((struct question *)context)->request = NULL;
}

static void on_image(void *context, const struct node_image_found *image)
{
    node_image_census_add(&((struct question *)context)->census, image);
}

static void on_images_end(void *context)
{
    struct question *question = context;
    if (question->request != NULL && question->flows->pool->stopping)
        api_reply_error(question->request, PPN_ERROR_CLOSED, "ppn-node is stopping");
    else if (question->request != NULL)
        answer_question(question);
    node_image_census_free(&question->census);
    free(question);
}

static void run_node(const struct node_call *call)
{
    struct node_member member;
    if (!node_serve_path_member(call->flows, call->request, &member))
        return;
    struct question *question = node_call_allocate(call, sizeof(*question));
    if (question == NULL)
        return;
    *question = (struct question){.flows = call->flows, .request = call->request};
    api_request_watch(call->request,
                      &(struct api_watch){.context = question, .gone = on_asker_gone});
    node_images_survey(call->flows->pool, call->flows->peers, on_image, on_images_end, question);
}

/* ---- the summary for the whole pool ---- */

/* Ranks effects for the summary: a machine that is down with VMs comes first, then lost data. */
static int weight(const struct placement_node *node, const struct what_if_effect *effect)
{
    if (effect->vm != NULL && is_down(node))
        return 4;
    if (!effect->blocks)
        return 0;
    if (effect->kind == WHAT_IF_LOST || effect->kind == WHAT_IF_ORPHANS ||
        effect->kind == WHAT_IF_MISSING || effect->kind == WHAT_IF_PIN)
        return 3;
    return effect->vm != NULL ? 2 : 1;
}

/* A machine that does not respond may still be running behind a broken network, or this machine may
 * be the one that is cut off. */
static void report_silent(const struct survey *s, struct node_what_if_verdict *verdict)
{
    const char *name = verdict->node;
    uint32_t heard = 0;
    for (uint32_t i = 0; i < s->pool.node_count; i++)
        heard += !is_down(&s->nodes[i]);
    verdict->result = NODE_WHAT_IF_SILENT;
    verdict->code = "silent";
    verdict->advice = PPN_NEXT(TAKEOVER, name);
    (void)snprintf(verdict->sentence, sizeof(verdict->sentence),
                   "%s and its VMs are not responding.", name);
    if (s->duties[index_of(s, &verdict->node_id)].replaced) {
        ppn_advise(verdict->fix, sizeof(verdict->fix), &verdict->advice,
                   "%s was replaced; see which VMs can fail over: {next}", name);
        return;
    }
    ppn_advise(verdict->fix, sizeof(verdict->fix), &verdict->advice,
               "%sswitch %s on, or see which VMs can fail over: {next}",
               heard == 1 ? "check this machine's network: it cannot reach any other machine. Then "
                          : "",
               name);
}

/* One machine in the summary. `worst` is NULL if losing the machine does no harm, and is valid
 * until the next call of simulate_loss(). */
struct row {
    struct node_what_if_verdict verdict;
    const struct what_if_effect *worst;
    int weight;
    bool needs_recovery_phrase;
    const char *loses_usb; /* the name of a VM that would start without a USB device, or NULL */
    const char *loses_outbound; /* the same for a VM whose outbound rules would be off */
    const char *loses_label;    /* the same for a VM that would start without a required label */
};

static void evaluate(struct survey *s, uint32_t index, struct row *row)
{
    const struct placement_node *node = &s->nodes[index];
    struct node_what_if_verdict *verdict = &row->verdict;
    uint32_t count = simulate_loss(s, index);
    *row = (struct row){.verdict = {.code = "safe", .node_id = node->id}};
    (void)ppn_text_copy(verdict->node, sizeof(verdict->node), node->name);
    for (const struct what_if_effect *effect = s->effects; effect < s->effects + count; effect++) {
        row->needs_recovery_phrase |= effect->needs_recovery_phrase;
        if (effect->usb_devices > 0)
            row->loses_usb = effect->vm->config.name;
        if (effect->loses_outbound)
            row->loses_outbound = effect->vm->config.name;
        if (effect->unmet_label != NULL)
            row->loses_label = effect->vm->config.name;
        if (weight(node, effect) > row->weight) {
            row->worst = effect;
            row->weight = weight(node, effect);
        }
    }
    if (row->worst == NULL)
        return;
    verdict->kind = row->worst->kind;
    if (row->worst->vm != NULL)
        memcpy(verdict->vm, row->worst->vm->config.name, sizeof(verdict->vm));
    if (row->worst->vm != NULL && is_down(node)) {
        report_silent(s, verdict);
        return;
    }
    verdict->result = NODE_WHAT_IF_AT_RISK;
    verdict->code = what_if_kind_name(verdict->kind);
    verdict->advice = row->worst->advice;
    memcpy(verdict->fix, row->worst->fix, sizeof(verdict->fix));
    what_if_sentence(node->name, s->effects, count, row->worst, verdict->sentence);
}

static json_t *verdict_json(const struct node_what_if_verdict *verdict)
{
    return ppn_advice_add(json_pack("{sb ss ss ss}", "safe", verdict->result == NODE_WHAT_IF_SAFE,
                                    "code", verdict->code, "sentence", verdict->sentence, "fix",
                                    verdict->fix),
                          &verdict->advice);
}

static json_t *row_json(const struct row *row)
{
    json_t *json = row->worst != NULL ? verdict_json(&row->verdict)
                                      : json_pack("{sb ss}", "safe", true, "code", "safe");
    (void)json_object_set_new(json, "node", json_string(row->verdict.node));
    if (row->needs_recovery_phrase)
        (void)json_object_set_new(json, "needs_paper", json_true());
    if (row->loses_usb != NULL)
        (void)json_object_set_new(json, "usb_vm", json_string(row->loses_usb));
    if (row->loses_outbound != NULL)
        (void)json_object_set_new(json, "outbound_vm", json_string(row->loses_outbound));
    if (row->worst != NULL && row->verdict.result == NODE_WHAT_IF_AT_RISK)
        (void)json_object_set_new(json, "effect", effect_json(row->worst));
    return json;
}

/* Appends a row for each machine to `rows`, unless that is NULL. Returns the index of the machine
 * whose loss would be worst. */
static uint32_t evaluate_pool(struct survey *s, struct node_what_if_verdict *verdict, json_t *rows)
{
    const char *unknown = why_unknown(s), *phrase_without = NULL;
    char usb[WHAT_IF_TEXT] = "", rules[WHAT_IF_TEXT] = "", label[WHAT_IF_TEXT] = "";
    uint32_t worst = WHAT_IF_NOWHERE;
    struct row row;
    int most = 0;
    *verdict =
        (struct node_what_if_verdict){.code = "safe", .sentence = "You can lose any one machine."};
    for (uint32_t i = 0; unknown == NULL && i < s->pool.node_count; i++) {
        evaluate(s, i, &row);
        if (phrase_without == NULL && row.needs_recovery_phrase)
            phrase_without = s->nodes[i].name;
        if (row.loses_usb != NULL)
            (void)snprintf(usb, sizeof(usb), " Without %s, %s would be missing a USB device.",
                           s->nodes[i].name, row.loses_usb);
        if (row.loses_outbound != NULL)
            (void)snprintf(rules, sizeof(rules),
                           " Without %s, the outbound rules of %s would be off.", s->nodes[i].name,
                           row.loses_outbound);
        if (row.loses_label != NULL)
            (void)snprintf(
                label, sizeof(label),
                " Without %s, %s would start on a machine that does not have its labels.",
                s->nodes[i].name, row.loses_label);
        if (row.weight > most) {
            most = row.weight;
            worst = i;
            *verdict = row.verdict;
        }
        if (rows != NULL)
            (void)json_array_append_new(rows, row_json(&row));
    }
    if (most == 0)
        unknown = why_not_certain(s);
    if (unknown != NULL) {
        verdict->result = NODE_WHAT_IF_UNKNOWN;
        verdict->code = "unknown";
        (void)snprintf(verdict->sentence, sizeof(verdict->sentence),
                       "It is not known whether you can lose a machine: %s.", unknown);
    } else if (most == 0 && phrase_without != NULL) {
        (void)snprintf(
            verdict->sentence, sizeof(verdict->sentence),
            "You can lose any one machine. Without %s, encrypted VMs need the recovery phrase.",
            phrase_without);
    }
    size_t size = strlen(verdict->sentence);
    if (verdict->result == NODE_WHAT_IF_SAFE)
        (void)snprintf(verdict->sentence + size, sizeof(verdict->sentence) - size, "%s%s%s", usb,
                       rules, label);
    return worst;
}

static json_t *pool_json(struct survey *s)
{
    struct node_what_if_verdict verdict;
    json_t *rows = json_array();
    uint32_t worst = evaluate_pool(s, &verdict, rows);
    json_t *answer = verdict_json(&verdict);
    (void)json_object_update(answer, json_array_get(rows, worst));
    for (uint32_t i = 0; i < json_array_size(rows); i++) {
        json_t *cut = node_what_if_cut(s->nodes, s->pool.node_count, i);
        if (cut != NULL)
            (void)json_object_set_new(json_array_get(rows, i), "power_cut", cut);
    }
    (void)json_object_set_new(answer, "nodes", rows);
    if (verdict.result == NODE_WHAT_IF_UNKNOWN)
        (void)json_object_set_new(answer, "unknown", json_string(why_not_certain(s)));
    return answer;
}

bool node_what_if(const struct node_flows *flows, struct node_what_if_verdict *verdict)
{
    struct survey s;
    bool made = survey(flows, &s);
    if (made)
        (void)evaluate_pool(&s, verdict, NULL);
    survey_free(&s);
    return made;
}

json_t *node_what_if_pool(const struct node_flows *flows)
{
    struct survey s;
    json_t *answer = survey(flows, &s) ? pool_json(&s) : NULL;
    survey_free(&s);
    return answer;
}

static void run_pool(const struct node_call *call)
{
    api_reply_json(call->request, node_what_if_pool(call->flows));
}

const struct node_action node_action_what_if = {.no_vm = true, .run = run_pool};
const struct node_action node_action_what_if_node = {.no_vm = true, .run = run_node};
