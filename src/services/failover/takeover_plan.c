// SPDX-License-Identifier: ISC
#include "services/failover/takeover_plan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "lib/base/span.h"
#include "lib/model/arch.h"
#include "lib/model/endpoint.h"
#include "lib/model/priority.h"
#include "lib/os/os_clock.h"
#include "node/pool/too_old.h"
#include "node/vms/address_rival.h"
#include "node/vms/directory.h"
#include "node/vms/outbound_lan.h"
#include "node/vms/ownership.h"
#include "node/vms/spawn/placement_view.h"
#include "services/failover/takeover.h"
#include "services/failover/takeover_key.h"
#include "services/failover/takeover_losses.h"
#include "services/failover/takeover_offer.h"
#include "services/failover/takeover_verdict.h"
#include "services/replica/replica_fit.h"
#include "vm/replica/vm_replica.h"

enum { OFFERS_MAX = 4 * VM_REPLICAS_MAX, TEXT_MAX = 2 * PPN_FAILURE_TEXT_MAX };

static int64_t number_of(const json_t *object, const char *key)
{
    int64_t number = json_integer_value(json_object_get(object, key));
    return number > 0 ? number : 0;
}

static bool has(const json_t *object, const char *key)
{
    return ppn_json_text(object, key)[0] != '\0';
}

/* ---- reports ---- */

static json_t *offer_json(const struct node_flows *flows, const struct node_takeover_offer *offer)
{
    const char *replay_failure = node_takeover_replay_failure(flows->takeovers, &offer->replica.vm);
    struct node_takeover_verdict verdict =
        node_takeover_verdict(flows, &offer->replica, replay_failure != NULL,
                              ppn_after(os_clock_boottime(), ppn_seconds(-LEASE_CHECK_S)));
    struct ppn_vm_info info = node_takeover_info(&offer->replica);
    json_t *json = node_takeover_offer_json(&info, &offer->replica.source);
    (void)json_object_update_new(
        json, json_pack("{sI sb sI sI sI ss ss ss so}", "age_ms", (json_int_t)verdict.age_ms,
                        "wanted", offer->wanted, "memory_bytes",
                        (json_int_t)info.config.demand.memory_bytes, "need_bytes",
                        (json_int_t)offer->need_bytes, "free_bytes", (json_int_t)offer->free_bytes,
                        "problem", offer->problem.text, "no_room", offer->start_refusal.text,
                        "onward", offer->onward, "settings", node_takeover_settings(&info.config)));
    (void)node_takeover_verdict_add(json, &verdict);
    if (offer->replica.state == PPN_REPLICA_FIRST)
        (void)json_object_set_new(json, "incomplete", json_true());
    if (replay_failure != NULL)
        (void)json_object_set_new(json, "replay_failure", json_string(replay_failure));
    /* 0.6.0 expects the real refusal for an unencrypted VM in "onward_no_room". A release that does
     * not pass such a VM on would wrongly promise to start it here, so "no_room" stops it. */
    if (offer->onward[0] != '\0' && !info.config.demand.encrypted)
        (void)json_object_update_new(
            json,
            json_pack("{ss ss}", "onward_no_room", offer->start_refusal.text, "no_room",
                      "it runs no VMs. Run this command there to move the VM to another machine"));
    (void)ppn_advice_set(json, "problem_advice", &offer->problem.advice);
    return ppn_advice_set(json, "no_room_advice", &offer->start_refusal.advice);
}

json_t *node_takeover_report(const struct node_flows *flows, const struct ppn_node_id *dead,
                             enum node_life life)
{
    json_t *offers = json_array();
    struct node_replica replica;
    struct node_takeover_offer offer;
    for (uint32_t cursor = 0; node_replicas_next(flows->replicas, &cursor, &replica);) {
        if (node_takeover_offer(flows, &replica.vm, &offer) &&
            node_member_was(flows->pool, dead, &offer.owner))
            (void)json_array_append_new(offers, offer_json(flows, &offer));
    }
    return json_pack("{s:s, s:o}", "life", node_life_words[life], "offers", offers);
}

void node_takeover_add_report(const struct node_pool *pool, struct node_takeover_survey *survey,
                              const struct ppn_node_id *member, json_t *report)
{
    json_t *offers = json_object_get(report, "offers");
    struct ppn_vm_info info;
    struct ppn_node_id source;
    struct node_member target;
    if (!node_member_by_id(pool, member, &target))
        return;
    if (!json_is_array(offers) || json_array_size(offers) > VM_REPLICAS_MAX ||
        json_array_size(survey->offers) + json_array_size(offers) > OFFERS_MAX) {
        (void)json_array_append_new(survey->silent, json_string(target.name));
        return;
    }
    for (enum node_life life = NODE_LIFE_NONE; life < NODE_LIFE_KINDS; life++) {
        if (life > survey->life && ppn_json_is(report, "life", node_life_words[life])) {
            survey->life = life;
            (void)ppn_text_copy(survey->witness, sizeof(survey->witness), target.name);
        }
    }
    for (size_t i = 0; i < json_array_size(offers); i++) {
        json_t *offer = json_array_get(offers, i);
        struct ppn_failure too_old;
        if (node_check_release(pool, member, &too_old) != PPN_OK)
            (void)json_object_set_new(offer, "problem", json_string(too_old.text));
        if (node_takeover_offer_read(offer, &info, &source) &&
            json_object_update_new(offer,
                                   json_pack("{ss so sb}", "node", target.name, "node_id",
                                             ppn_json_hex(member->bytes, PPN_ID_SIZE), "rented",
                                             (target.rights & PPN_RIGHT_RENTED) != 0)) == 0)
            (void)json_array_append(survey->offers, offer);
    }
}

/* ---- the plan ---- */

static bool target_runs_vms(const struct node_pool *pool, const json_t *offer)
{
    struct ppn_node_id id;
    struct ppn_profile profile;
    return !node_takeover_unhex(offer, "node_id", id.bytes, PPN_ID_SIZE) ||
           !node_profile_by_id(pool, &id, &profile) || ppn_arch_runs_vms(profile.arch);
}

struct planning {
    const struct node_flows *flows;
    const struct node_takeover_params *params;
    const json_t *offers;
    json_t *rows;  /* by the VM's id */
    json_t *words; /* the requested VMs, with ids for the names that the dead machine listed */
};

/* Whether the word is "VM" or "VM@NODE" for this VM. Sets *node to NODE, or to "". */
static bool names(const json_t *word, const char *id, const char *name, const char **node)
{
    const char *text = json_string_value(word);
    size_t size = strcspn(text, "@");
    *node = text + size + (text[size] == '@');
    return (strlen(id) == size && strncmp(text, id, size) == 0) ||
           (strlen(name) == size && strncmp(text, name, size) == 0);
}

/* Turns names into ids, because a replica may still have a name that is now another VM's. */
static bool resolve_names(void *context, const struct node_vm *vm)
{
    const struct planning *planning = context;
    char id[PPN_UUID_TEXT];
    const char *node;
    if (vm->info.status.state == PPN_VM_TRASHED ||
        !ppn_node_id_equal(&vm->node, &planning->params->dead))
        return true;
    ppn_request_id_text(&vm->info.id, id);
    for (size_t i = 0; i < json_array_size(planning->words); i++) {
        if (names(json_array_get(planning->words, i), id, vm->info.config.name, &node))
            (void)json_array_set_new(planning->words, i, json_sprintf("%s@%s", id, node));
    }
    return true;
}

struct damage_search {
    const struct ppn_node_id *machine;
    const char *id; /* NULL matches any VM */
    bool found;
};

static bool find_damage(void *context, const struct node_vm *vm)
{
    struct damage_search *search = context;
    char id[PPN_UUID_TEXT];
    if (!ppn_is_damaged(&vm->info.status.damage) || vm->info.status.state == PPN_VM_TRASHED ||
        !ppn_node_id_equal(&vm->node, search->machine))
        return true;

    ppn_request_id_text(&vm->info.id, id);
    search->found |= search->id == NULL || strcmp(id, search->id) == 0;
    return !search->found;
}

bool node_takeover_has_damaged(const struct node_flows *flows, const struct ppn_node_id *machine)
{
    struct damage_search search = {.machine = machine};
    node_vm_each(flows->directory, find_damage, &search);
    return search.found;
}

static bool is_missing(const struct node_flows *flows, const struct ppn_node_id *machine,
                       const json_t *offer)
{
    struct ppn_request_id id;
    if (ppn_request_id_parse(ppn_json_text(offer, "id"), &id) != PPN_OK)
        return false;

    if (ppn_node_id_equal(machine, &flows->pool->identity.id))
        return node_replicas_vm_is_missing(flows->replicas, &id);

    /* The list may be slightly out of date. That is safe, because the machine itself has to
     * confirm. */
    struct ppn_vm_info listed;
    return node_directory_confirm(flows->directory, machine) &&
           (!node_directory_listed(flows->directory, machine, &id, &listed) ||
            listed.status.state == PPN_VM_TRASHED);
}

bool node_takeover_has_missing(const struct node_flows *flows, const struct ppn_node_id *machine,
                               const struct node_takeover_survey *survey)
{
    for (size_t i = 0; i < json_array_size(survey->offers); i++)
        if (is_missing(flows, machine, json_array_get(survey->offers, i)))
            return true;
    return false;
}

/* From a machine that is on, only damaged or lost VMs can be taken over. */
static void keep_damaged(const struct planning *planning)
{
    for (void *at = json_object_iter(planning->rows); at != NULL;) {
        struct damage_search search = {&planning->params->dead, json_object_iter_key(at), false};
        json_t *row = json_object_iter_value(at);
        at = json_object_iter_next(planning->rows, at);

        node_vm_each(planning->flows->directory, find_damage, &search);
        if (search.found)
            (void)json_object_set_new(row, "damaged", json_true());
        else if (is_missing(planning->flows, search.machine, json_object_get(row, "offer")))
            (void)json_object_set_new(row, "missing", json_true());
        else
            (void)json_object_del(planning->rows, search.id);
    }
}

/* Finds or adds the VM's row. Returns NULL if the request leaves the VM out. */
static json_t *row_for(struct planning *planning, const char *id, const char *name,
                       const char **node)
{
    const json_t *vms = planning->words;
    bool requested = json_array_size(vms) == 0;
    *node = "";
    for (size_t i = 0; !requested && i < json_array_size(vms); i++)
        requested = names(json_array_get(vms, i), id, name, node);
    if (requested && json_object_get(planning->rows, id) == NULL)
        (void)json_object_set_new(planning->rows, id, json_pack("{ss ss}", "id", id, "name", name));
    return requested ? json_object_get(planning->rows, id) : NULL;
}

/* Records why the VM cannot be recovered, with a code for programs. The format string gives the
 * text of the fix. */
__attribute__((format(printf, 5, 6))) static void refuse(json_t *row, const char *code,
                                                         const char *problem,
                                                         struct ppn_advice advice,
                                                         const char *format, ...)
{
    char fix[TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(fix, sizeof(fix), &advice, format, arguments);
    va_end(arguments);
    (void)json_object_update_new(
        row, ppn_advice_add(json_pack("{ss ss ss}", "code", code, "problem", problem, "fix", fix),
                            &advice));
}

/* Adds a warning. "warning" has all warnings as one text, and "warnings" lists each with its code
 * and its next step. */
__attribute__((format(printf, 4, 5))) static void
warn(json_t *row, const char *code, struct ppn_advice advice, const char *format, ...)
{
    char text[TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    ppn_vadvise(text, sizeof(text), &advice, format, arguments);
    va_end(arguments);
    (void)json_array_append_new(
        json_object_get(row, "warnings"),
        ppn_advice_add(json_pack("{ss ss}", "code", code, "text", text), &advice));
    (void)json_object_set_new(row, "warning",
                              json_sprintf("%s%s%s", ppn_json_text(row, "warning"),
                                           has(row, "warning") ? "; and " : "", text));
}

/* The row's problem quotes a text from the replica's machine, so it also gets the advice of that
 * text. */
static void pass_on(json_t *row, const char *key)
{
    struct ppn_advice advice = ppn_advice_read(json_object_get(json_object_get(row, "offer"), key));
    (void)ppn_advice_set(row, "problem_advice", &advice);
}

static void explain_no_replica(json_t *row, const struct ppn_vm_info *info)
{
    const struct ppn_protection_status *status = &info->status.protection;
    const char *name = info->config.name, *target = status->replica_node;
    char problem[TEXT_MAX];
    if (status->replica_state == PPN_REPLICA_CURRENT ||
        status->replica_state == PPN_REPLICA_BEHIND) {
        (void)snprintf(problem, sizeof(problem),
                       "its replica was on %s, which is unreachable or cannot read it", target);
        refuse(row, "copy-away", problem, PPN_NEXT(LIST_COPIES, target),
               "try again when %s is on, or see {next}", target);
    } else if (status->backup_unix_ms != 0) {
        refuse(row, "only-backup", "it has no replica", PPN_NEXT(RESTORE, name),
               "it has a backup: {next}");
    } else if (ppn_is_damaged(&info->status.damage)) {
        refuse(row, "no-copy", "it has no replica", PPN_NEXT(STATUS), "see {next}");
    } else {
        refuse(row, "no-copy", "it has no replica", PPN_CAUSE(NONE),
               "%s runs again when its machine, or that machine's disk, is back", name);
    }
}

static bool add_listed(void *context, const struct node_vm *vm)
{
    struct planning *planning = context;
    char id[PPN_UUID_TEXT];
    const char *node;
    if (vm->info.status.state == PPN_VM_TRASHED ||
        !ppn_node_id_equal(&vm->node, &planning->params->dead))
        return true;
    ppn_request_id_text(&vm->info.id, id);
    json_t *row = row_for(planning, id, vm->info.config.name, &node);
    if (row != NULL && json_object_get(row, "offer") == NULL && !has(row, "problem"))
        explain_no_replica(row, &vm->info);
    return true;
}

static bool is_newer(const json_t *offer, const json_t *other)
{
    if (number_of(offer, "epoch") != number_of(other, "epoch"))
        return number_of(offer, "epoch") > number_of(other, "epoch");
    return number_of(offer, "age_ms") < number_of(other, "age_ms");
}

/* Prefers a usable replica, then the later epoch, then the newer data. A rented machine could lie
 * about all three, so its replica comes last among the usable ones. */
static bool is_better(const json_t *offer, const json_t *other)
{
    bool rented = ppn_json_flag(offer, "rented");
    if (has(offer, "problem") != has(other, "problem"))
        return has(other, "problem");
    if (rented != ppn_json_flag(other, "rented"))
        return !rented;
    return is_newer(offer, other);
}

/* A member may offer a VM that another live machine has, either because its replica is old or
 * because it lies. */
static bool is_elsewhere(const struct planning *planning, const json_t *offer)
{
    struct ppn_request_id id;
    struct node_vm vm;
    return ppn_request_id_parse(ppn_json_text(offer, "id"), &id) != PPN_OK ||
           (node_vm_by_id(planning->flows->directory, &id, &vm) == PPN_OK &&
            !ppn_node_id_equal(&vm.node, &planning->params->dead) &&
            node_vm_trusted(planning->flows->pool, &vm));
}

static void add_offer(struct planning *planning, json_t *offer)
{
    const char *node;
    json_t *row = is_elsewhere(planning, offer) ? NULL
                                                : row_for(planning, ppn_json_text(offer, "id"),
                                                          ppn_json_text(offer, "name"), &node);
    if (row == NULL)
        return;
    const json_t *other = json_object_get(row, "offer");
    if (node[0] != '\0' && !ppn_json_is(offer, "node", node))
        refuse(row, "no-copy-there", "the machine that you named has no replica of it",
               PPN_CAUSE(NONE), "leave out @NODE");
    else if (other == NULL || is_better(offer, other))
        (void)json_object_set(row, "offer", offer);
}

static void warn_of_addresses(const struct node_flows *flows, json_t *row,
                              const struct ppn_vm_info *offered)
{
    struct node_address_rival rival = node_address_rival(flows->pool, flows->directory, offered);
    struct ppn_advice advice = {.cause = PPN_CAUSE_ADDRESS_TAKEN, .next = rival.release};
    if (rival.name[0] == '\0')
        warn(row, "address-lost", PPN_CAUSE(NONE),
             "other machines will not reach it, because its addresses no longer belong to it; a "
             "clone gets new ones");
    else if (rival.trashed)
        warn(row, "address-lost", advice,
             "it will be unreachable while %s, in the trash, has its addresses. Delete that VM if "
             "you no longer need it ({next}), or use a clone, which gets new addresses",
             rival.name);
    else
        warn(
            row, "address-lost", advice,
            "it will be unreachable while another VM, %s, has its addresses. If you no longer need "
            "that VM, remove it ({next}) and delete it from the trash. Otherwise use a clone, "
            "which gets new addresses",
            rival.name);
}

static void warn_of_identity(const struct node_flows *flows, json_t *row,
                             const struct ppn_vm_info *offered, const struct ppn_vm_info *validated)
{
    struct node_vm other;
    if (!ppn_address_is_zero(offered->status.address.ipv6) &&
        ppn_address_is_zero(validated->status.address.ipv6))
        warn_of_addresses(flows, row, offered);
    else if (node_vm_by_name(flows->directory, offered->config.name, &other) == PPN_OK &&
             !ppn_request_id_equal(&other.info.id, &offered->id))
        warn(row, "name-taken", PPN_NEXT(RENAME),
             "another VM now has its name; rename one of them afterwards: {next}");
}

static void warn_of_key(json_t *row, enum node_key_outlook outlook, const char *new_owner)
{
    (void)json_object_set_new(row, "needs_paper", json_boolean(outlook == NODE_KEY_PHRASE));
    if (outlook == NODE_KEY_PHRASE)
        warn(row, "needs-paper", PPN_NEXT(UNLOCK_PHRASE, new_owner),
             "it is encrypted, and starts only with the recovery phrase. On %s: {next}", new_owner);
    else if (outlook == NODE_KEY_AWAY)
        warn(row, "away", PPN_NEXT(UNLOCK, new_owner),
             "it is encrypted, and %s is on another network, so it waits until you run: {next}",
             new_owner);
    else if (outlook != NODE_KEY_AVAILABLE)
        warn(row, "needs-helper", PPN_NEXT(SHOW_ENCRYPTION),
             "it is encrypted, and waits until a helper of %s is on; see {next}", new_owner);
}

/* Returns false if it refused the row. */
static bool evaluate_encryption(const struct planning *planning, json_t *row,
                                const struct ppn_vm_info *info)
{
    const struct node_flows *flows = planning->flows;
    const json_t *offer = json_object_get(row, "offer");
    bool rented = ppn_json_flag(offer, "rented");
    bool moves = !target_runs_vms(flows->pool, offer) ||
                 (info->config.demand.encrypted && (rented || has(offer, "onward")));
    enum vm_replica_verdict verdict =
        node_takeover_evaluate_replica(flows, &planning->params->dead, info, rented);
    struct node_member new_owner;
    (void)json_object_set_new(row, "encrypted", json_boolean(info->config.demand.encrypted));
    if (verdict == VM_REPLICA_REFUSED) {
        refuse(row, "other-key",
               rented ? "its replica's encryption differs from the VM's, and a rented machine may "
                        "have changed it"
                      : "its replica's encryption differs from the VM's: it is older than the VM's "
                        "key, or somebody has changed it",
               PPN_NEXT(LIST_BACKUPS), "see {next}");
        return false;
    }
    if (verdict == VM_REPLICA_PLAIN)
        warn(row, "plain-copy", PPN_NEXT(ENCRYPT, info->config.name),
             "its replica is from before it was encrypted: repeat {next} afterwards");
    if (!info->config.demand.encrypted && !moves)
        return true;
    if (!node_member_by_name(flows->pool, ppn_json_text(offer, moves ? "onward" : "node"),
                             &new_owner) ||
        (new_owner.rights & PPN_RIGHT_RENTED) != 0) {
        refuse(row, "no-machine",
               has(offer, "problem") ? ppn_json_text(offer, "problem") : "no machine can run it",
               PPN_CAUSE(NONE),
               "its replica is kept. Try again when one of your own machines can run it");
        pass_on(row, "problem_advice");
        return false;
    }
    if (info->config.demand.sealed && has(offer, "problem"))
        return true; /* the offer already says what is wrong, so the key does not matter yet */
    if (moves)
        (void)json_object_set_new(row, "onward", json_string(new_owner.name));
    if (!info->config.demand.encrypted)
        return true;
    warn_of_key(
        row,
        node_takeover_outlook(flows, &info->config.lock, &new_owner.id, &planning->params->dead),
        new_owner.name);
    return true;
}

static void add_publication(void *context, const struct ppn_publication *publication,
                            const struct ppn_node_id *host)
{
    struct node_vm *vm = context;
    struct ppn_vm_config *config = &vm->info.config;
    if (ppn_request_id_equal(&publication->vm, &vm->info.id) &&
        ppn_node_id_equal(host, &vm->node) &&
        config->publication_count < PPN_PUBLICATIONS_OF_VM_MAX)
        config->publications[config->publication_count++] = *publication;
}

/* The VM as the dead machine listed it last, with its publications. */
static bool find_listed(const struct planning *planning, const struct ppn_request_id *id,
                        struct node_vm *vm)
{
    const struct node_directory *directory = planning->flows->directory;
    *vm = (struct node_vm){.node = planning->params->dead};
    if (!node_directory_listed(directory, &vm->node, id, &vm->info))
        return false;
    vm->info.config.publication_count = 0;
    node_publication_each(directory, add_publication, vm);
    return true;
}

static void warn_of_lan(const struct planning *planning, json_t *row,
                        const struct ppn_request_id *id, const char *new_owner)
{
    const struct node_flows *flows = planning->flows;
    const struct placement_node *from = NULL, *to = NULL;
    struct node_vm vm;
    size_t count = 0;
    if (!find_listed(planning, id, &vm))
        return;
    const struct ppn_demand *demand = &vm.info.config.demand;
    bool in_lan = demand->lan;
    for (uint32_t i = 0; i < vm.info.config.publication_count; i++)
        in_lan |= vm.info.config.publications[i].address_bits != 0;
    struct placement_node *nodes =
        in_lan ? node_placement_view(flows->pool, flows->peers, flows->keys, &count) : NULL;
    for (size_t i = 0; i < count; i++) {
        from = ppn_node_id_equal(&nodes[i].id, &vm.node) ? &nodes[i] : from;
        to = strcmp(nodes[i].name, new_owner) == 0 ? &nodes[i] : to;
    }
    const struct placement_node revoked = {0};
    const char *why =
        to ? placement_lan_loss(nodes, count, from ? from : &revoked, to, demand) : NULL;
    if (why != NULL)
        warn(row, "no-lan", PPN_CAUSE(NONE), "the office will not reach it on %s: %s", new_owner,
             why);
    free(nodes);
}

static void warn_of_outbound(const struct planning *planning, json_t *row,
                             const struct ppn_request_id *id, const char *new_owner)
{
    const struct node_pool *pool = planning->flows->pool;
    struct node_member target;
    struct node_vm vm;

    if (find_listed(planning, id, &vm) && vm.info.config.demand.firewall.outbound[0] != '\0' &&
        node_member_by_name(pool, new_owner, &target) && !node_same_lan(pool, &vm.node, &target.id))
        warn(row, "outbound-inactive", PPN_CAUSE(NONE),
             "its outbound rules will be off, because %s is on another network", new_owner);
}

static void warn_of_label(const struct planning *planning, json_t *row,
                          const struct ppn_request_id *id, const char *new_owner)
{
    struct ppn_failure warning;
    struct node_vm vm;

    if (find_listed(planning, id, &vm) &&
        node_replica_lacks_label(planning->flows->pool, new_owner, &vm.info.config, &warning))
        warn(row, "unmet-label", PPN_CAUSE(NONE), "%s", warning.text);
}

static void warn_of_replica(json_t *row, const char *node, int64_t age_ms, const char *problem,
                            struct ppn_advice advice)
{
    char age[PPN_SPAN_TEXT];
    warn(row, "newer-copy", advice,
         "%s has a newer replica, which is %s old. To lose less data, fix this first: %s", node,
         ppn_span_text(age_ms, age), problem);
}

/* Names each replica that has newer data than the chosen one, but cannot be used. */
static void warn_of_newer(const struct planning *planning, json_t *row,
                          const struct ppn_request_id *id)
{
    const json_t *chosen = json_object_get(row, "offer");
    struct node_vm vm = {};
    const struct ppn_protection_status *last = &vm.info.status.protection;
    bool unheard = find_listed(planning, id, &vm) && (last->replica_state == PPN_REPLICA_CURRENT ||
                                                      last->replica_state == PPN_REPLICA_BEHIND);

    for (size_t i = 0; i < json_array_size(planning->offers); i++) {
        const json_t *offer = json_array_get(planning->offers, i);
        const char *node = ppn_json_text(offer, "node");
        if (!ppn_json_is(offer, "id", ppn_json_text(row, "id")))
            continue;

        unheard = unheard && strcmp(node, last->replica_node) != 0;
        if (has(offer, "problem") && !ppn_json_flag(offer, "incomplete") && is_newer(offer, chosen))
            warn_of_replica(row, node, number_of(offer, "age_ms"), ppn_json_text(offer, "problem"),
                            ppn_advice_read(json_object_get(offer, "problem_advice")));
    }

    int64_t age_ms = os_clock_wall().unix_ms - last->replica_unix_ms;
    if (unheard && last->replica_unix_ms > number_of(chosen, "certain_unix_ms"))
        warn_of_replica(row, last->replica_node, age_ms,
                        "that machine is unreachable or cannot read the replica", PPN_CAUSE(NONE));
}

static json_t *losses(const struct planning *planning, const struct ppn_request_id *id,
                      const json_t *offer)
{
    struct node_vm vm;
    if (!find_listed(planning, id, &vm))
        return json_array();
    json_t *lost = node_takeover_losses(&vm.info, offer);
    for (uint32_t i = 0; i < PPN_USB_DEVICES_MAX; i++) {
        struct ppn_usb_device device = ppn_usb_unpack(&vm.info.config.usb[i]);
        if (device.id[0] != '\0' && !ppn_json_is(offer, "node", device.node))
            (void)json_array_append_new(lost,
                                        json_sprintf("its USB device %s, until it is back on %s",
                                                     device.name, device.node));
    }
    return lost;
}

static void add_verdict(json_t *row, const json_t *offer)
{
    (void)node_takeover_verdict_copy(row, offer);
    if (has(offer, "replay_failure"))
        warn(row, NODE_TAKEOVER_REPLAY_FAILED, PPN_CAUSE(NONE),
             "its last writes are lost if the replay of its write log fails again (%s)",
             ppn_json_text(offer, "replay_failure"));
}

/* `used` maps each node to the memory that earlier rows use there. */
static void evaluate(const struct planning *planning, json_t *row, json_t *used)
{
    const json_t *offer = json_object_get(row, "offer");
    const char *node = ppn_json_text(offer, "node"),
               *start_refusal = ppn_json_text(offer, "no_room");
    bool start = ppn_json_flag(offer, "wanted") && !planning->params->stopped;
    int64_t need = number_of(offer, "need_bytes");
    char problem[TEXT_MAX];
    struct ppn_vm_info offered, info;
    struct ppn_node_id source;
    struct ppn_failure failure;
    if (offer == NULL || !node_takeover_offer_read(offer, &offered, &source))
        return;
    info = offered;
    enum ppn_error error = node_takeover_validate(planning->flows, &source, &info, &failure);
    (void)json_object_update_new(
        row,
        json_pack("{ss sO sO sI sb ss s[] ss ss ss}", "node", node, "node_id",
                  json_object_get(offer, "node_id"), "rented", json_object_get(offer, "rented"),
                  "data_age_ms", (json_int_t)number_of(offer, "age_ms"), "start", start, "warning",
                  "", "warnings", "code", "ready", "problem", "", "fix", ""));
    add_verdict(row, offer);
    warn_of_newer(planning, row, &info.id);
    warn_of_identity(planning->flows, row, &offered, &info);
    (void)json_object_set_new(row, "lost", losses(planning, &info.id, offer));
    if (!evaluate_encryption(planning, row, &info))
        return;
    const char *new_owner = has(row, "onward") ? ppn_json_text(row, "onward") : node;
    warn_of_lan(planning, row, &info.id, new_owner);
    warn_of_outbound(planning, row, &info.id, new_owner);
    warn_of_label(planning, row, &info.id, new_owner);
    if (has(row, "onward") && !info.config.demand.encrypted)
        start_refusal = ppn_json_text(offer, "onward_no_room");
    int64_t taken = number_of(used, new_owner);
    if (start_refusal[0] == '\0' && need > number_of(offer, "free_bytes") - taken)
        start_refusal = "the other VMs use the memory that it needs";
    if (has(offer, "problem") || error != PPN_OK) {
        (void)snprintf(problem, sizeof(problem), "on %s: %s", node,
                       has(offer, "problem") ? ppn_json_text(offer, "problem") : failure.text);
        refuse(row, "copy-unusable", problem, PPN_NEXT(LIST_BACKUPS),
               "if that cannot be fixed, see {next}");
        pass_on(row, "problem_advice");
    } else if (start && start_refusal[0] != '\0') {
        (void)snprintf(problem, sizeof(problem), "%s cannot start it: %s", new_owner,
                       start_refusal);
        refuse(row, "no-room", problem,
               PPN_NEXT(TAKEOVER_STOPPED, planning->params->dead_name, info.config.name),
               "stop other VMs on %s. Or take it over without starting it, and then resize or move "
               "it: {next}",
               new_owner);
        pass_on(row, "no_room_advice");
    } else if (start) {
        (void)json_object_set_new(used, new_owner, json_integer(taken + need));
    }
}

static struct ppn_claim claim_of(const json_t *row)
{
    const json_t *offer = json_object_get(row, "offer");
    struct ppn_claim claim = {
        .priority = (uint32_t)number_of(json_object_get(offer, "settings"), "priority"),
        .memory_bytes = (uint64_t)number_of(offer, "memory_bytes")};

    (void)!ppn_request_id_parse(ppn_json_text(row, "id"), &claim.id);
    return claim;
}

static int compare(const void *one, const void *two)
{
    struct ppn_claim a = claim_of(*(json_t *const *)one), b = claim_of(*(json_t *const *)two);

    return ppn_claim_compare(&a, &b);
}

/* Evaluates the rows in the order of lib/model/priority.h, so that `ppn what-if` predicts the same
 * plan. */
static json_t *evaluate_all(const struct planning *planning)
{
    json_t **sorted = (json_t **)calloc(json_object_size(planning->rows) + 1, sizeof(*sorted));
    size_t count = 0;
    if (sorted == NULL)
        return NULL;
    json_t *rows = json_array(), *used = json_object();
    for (void *at = json_object_iter(planning->rows); at != NULL;
         at = json_object_iter_next(planning->rows, at))
        sorted[count++] = json_object_iter_value(at);
    qsort((void *)sorted, count, sizeof(*sorted), compare);
    for (size_t i = 0; i < count; i++) {
        evaluate(planning, sorted[i], used);
        (void)json_array_append(rows, sorted[i]);
    }
    json_decref(used);
    free((void *)sorted);
    return rows;
}

static enum ppn_error check_requested(const struct planning *planning, const json_t *rows,
                                      struct ppn_failure *failure)
{
    for (size_t i = 0; i < json_array_size(planning->words); i++) {
        const json_t *word = json_array_get(planning->words, i);
        const char *node;
        bool found = false;
        for (size_t k = 0; !found && k < json_array_size(rows); k++)
            found = names(word, ppn_json_text(json_array_get(rows, k), "id"),
                          ppn_json_text(json_array_get(rows, k), "name"), &node);
        if (!found && planning->params->alive)
            return ppn_fail_with(failure, PPN_ERROR_CONFLICT,
                                 PPN_NEXT(DRAIN, planning->params->dead_name),
                                 "%s is alive, so only its VMs with a damaged disk can fail over. "
                                 "To move the others: {next}",
                                 planning->params->dead_name);
        if (!found)
            return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                                 "%s has no VM %.*s, or it has already been taken over; see {next}",
                                 planning->params->dead_name,
                                 (int)strcspn(json_string_value(word), "@"),
                                 json_string_value(word));
    }
    return PPN_OK;
}

enum ppn_error node_takeover_plan(const struct node_flows *flows,
                                  const struct node_takeover_params *params,
                                  const struct node_takeover_survey *survey, json_t **rows,
                                  struct ppn_failure *failure)
{
    struct planning planning = {flows, params, survey->offers, json_object(),
                                json_deep_copy(params->vms)};
    if (params->vms != NULL && planning.words == NULL) {
        json_decref(planning.rows);
        *rows = NULL;
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    node_vm_each(flows->directory, resolve_names, &planning);
    for (size_t i = 0; i < json_array_size(survey->offers); i++)
        add_offer(&planning, json_array_get(survey->offers, i));
    node_vm_each(flows->directory, add_listed, &planning);
    if (params->alive)
        keep_damaged(&planning);
    *rows = planning.rows != NULL ? evaluate_all(&planning) : NULL;
    json_decref(planning.rows);
    enum ppn_error error = *rows != NULL ? check_requested(&planning, *rows, failure)
                                         : ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    json_decref(planning.words);
    return error;
}

enum ppn_error node_takeover_sign(const struct node_flows *flows, const struct ppn_node_id *dead,
                                  const json_t *row, struct node_takeover_order *order,
                                  struct ppn_failure *failure)
{
    struct ppn_request_id task = node_takeover_new_id();
    struct ppn_node_id source, target;
    struct ppn_vm_info info;
    *order = (struct node_takeover_order){.dead = *dead, .start = ppn_json_flag(row, "start")};
    order->damaged = ppn_json_flag(row, "damaged") || ppn_json_flag(row, "missing");
    if (!node_takeover_offer_read(json_object_get(row, "offer"), &info, &source) ||
        !node_takeover_unhex(row, "node_id", target.bytes, PPN_ID_SIZE))
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    enum ppn_error error = node_takeover_validate(flows, &source, &info, failure);
    return error != PPN_OK
               ? error
               : node_ownership_grant_takeover(flows->pool, &info, PPN_OWNERSHIP_TAKEOVER, &target,
                                               &task, &order->grant, failure);
}
