// SPDX-License-Identifier: ISC
#include "node/vms/spawn/name_claims.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/base/text.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/vms/directory.h"
#include "node/vms/macs.h"
#include "node/vms/spawn/spawn.h"
#include "pool/wire/vm.h"

#define MAC_PREFIX "ppn-mac-"

struct node_name_claim {
    struct node_name_claims *claims;
    struct node_name_claim *next;
    const struct ppn_vm_spec *spec;
    struct wire_name_use own;
    struct ppn_request_id owner; /* own.request, until another request wins the name */
    /* The claim of the name waits for the claim of the MAC address, and both stay open until the
     * end. */
    struct node_name_claim *of_mac, *of_name;
    node_name_claimed_fn *done;
    void *context;
    uint32_t unanswered; /* counts one extra until all members have been asked */
    struct question {
        struct node_name_claim *claim;
        struct node_exchange exchange;
    } questions[NODE_NAME_ASKED_MAX];
};

static bool is_self(const struct node_pool *pool, const struct ppn_node_id *id)
{
    return ppn_node_id_equal(id, &pool->identity.id);
}

void node_name_of_mac(const char *mac, char name[static PPN_NAME_MAX + 1])
{
    (void)snprintf(name, PPN_NAME_MAX + 1, MAC_PREFIX "%s", mac);
    for (char *colon = name; (colon = strchr(colon, ':')) != NULL;)
        *colon = '-';
}

bool node_name_held_by(const struct ppn_vm_config *config, const char *name)
{
    char of_mac[PPN_NAME_MAX + 1];
    node_name_of_mac(config->demand.mac, of_mac);
    return strcmp(config->name, name) == 0 || strcmp(of_mac, name) == 0;
}

static bool is_listed(const struct node_name_claims *claims, const char *name,
                      const struct ppn_request_id *except, struct node_vm *vm)
{
    return node_vm_by_name(claims->directory, name, vm) != PPN_ERROR_NOT_FOUND &&
           node_vm_trusted(claims->pool, vm) && !ppn_request_id_equal(&vm->info.id, except);
}

enum ppn_error node_name_check_listed(const struct node_name_claims *claims,
                                      const struct ppn_vm_spec *spec, struct node_vm *vm,
                                      struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    if (!is_listed(claims, spec->config.name, &spec->id, vm))
        return PPN_OK;
    const char *where = node_member_name(claims->pool, &vm->node, scratch);
    if (is_self(claims->pool, &vm->node) || node_member_alive(claims->pool, &vm->node))
        return ppn_fail_with(
            failure, PPN_ERROR_EXISTS, PPN_NEXT(REMOVE, spec->config.name),
            "a VM named %s exists on %s; choose another --name, or remove it: {next}",
            spec->config.name, where);
    if (node_vm_has_copy(vm))
        return ppn_fail_with(failure, PPN_ERROR_EXISTS, PPN_NEXT(TAKEOVER, where),
                             "a VM named %s exists on %s, which is offline; choose another --name, "
                             "or start that VM from its replica: {next}",
                             spec->config.name, where);
    return ppn_fail_with(failure, PPN_ERROR_EXISTS, PPN_NEXT(REMOVE_LOST, spec->config.name),
                         "a VM named %s exists on %s, which is offline; choose another --name. If "
                         "that machine is gone permanently, free the name with: {next}",
                         spec->config.name, where);
}

/* Whether the encoded spec belongs to another request for the same name. */
static bool is_rival(struct ppn_slice bytes, const struct wire_name_use *use)
{
    static struct ppn_vm_spec spec;
    return bytes.size > 0 && wire_spec_decode(bytes, &spec) == PPN_OK &&
           node_name_held_by(&spec.config, use->name) &&
           !ppn_request_id_equal(&spec.id, &use->request);
}

void node_name_keep(struct node_name_claims *claims, const struct ppn_vm_info *vm, const char *name)
{
    struct node_name_kept *kept = &claims->kept[claims->kept_next++ % NODE_NAME_KEPT_MAX];
    *kept = (struct node_name_kept){
        .vm = vm->id,
        .revision = vm->config.revision,
        .until = ppn_after(os_now(claims->pool->loop), ppn_seconds(NODE_NAME_KEPT_S))};
    (void)ppn_text_copy(kept->name, sizeof(kept->name), name);
}

static bool keeps(const struct node_name_claims *claims, const struct node_name_kept *kept,
                  const struct wire_name_use *use)
{
    struct node_vm vm;
    if (strcmp(kept->name, use->name) != 0 || ppn_request_id_equal(&kept->vm, &use->request) ||
        ppn_due(kept->until, os_now(claims->pool->loop)) ||
        node_vm_by_id(claims->directory, &kept->vm, &vm) != PPN_OK)
        return false;
    return vm.info.config.revision == kept->revision ||
           (vm.info.status.state != PPN_VM_TRASHED &&
            node_name_held_by(&vm.info.config, kept->name));
}

struct own_search {
    const struct node_pool *pool;
    const struct wire_name_use *use;
    struct ppn_request_id owner;
};

static bool compare_own_mac(void *context, const struct node_vm *vm)
{
    struct own_search *search = context;
    char of_mac[PPN_NAME_MAX + 1];

    node_name_of_mac(vm->info.config.demand.mac, of_mac);
    if (is_self(search->pool, &vm->node) && vm->info.status.state != PPN_VM_TRASHED &&
        strcmp(of_mac, search->use->name) == 0)
        search->owner = vm->info.id;
    return ppn_request_id_equal(&search->owner, &search->use->request);
}

/* Returns the accepted request that holds the name on this node, or use->request if none does. */
static struct ppn_request_id accepted_owner(const struct node_name_claims *claims,
                                            const struct wire_name_use *use)
{
    const struct fleet *fleet = node_spawn_core(claims->spawn);
    struct fleet_request_view request;
    struct fleet_hold_view hold;
    struct node_vm vm;
    /* A lost request holds no name, because otherwise `ppn rm --lost` could not free it. */
    for (uint32_t cursor = 0; fleet_request_next(fleet, &cursor, &request);)
        if (!request.lost && is_rival(request.spec, use))
            return request.id;
    /* Reservations count too, because the node that made the request may be off. */
    for (uint32_t cursor = 0; fleet_hold_next(fleet, &cursor, &hold);)
        if (hold.state <= FLEET_HOLD_PREPARING &&
            node_member_operates(claims->pool, &hold.origin) && is_rival(hold.spec, use))
            return hold.id;
    for (uint32_t i = 0; i < NODE_NAME_KEPT_MAX; i++)
        if (keeps(claims, &claims->kept[i], use))
            return claims->kept[i].vm;
    if (claims->held != NULL && claims->held(claims->held_context, use->name, &vm.info.id))
        return vm.info.id;
    /* The requesting node may not have this node's latest VM list. */
    if (is_listed(claims, use->name, &use->request, &vm) && is_self(claims->pool, &vm.node))
        return vm.info.id;

    struct own_search search = {claims->pool, use, use->request};
    if (ppn_begins(use->name, MAC_PREFIX))
        node_vm_each(claims->directory, compare_own_mac, &search);
    return search.owner;
}

static bool is_leading(const struct node_name_claim *claim)
{
    return ppn_request_id_equal(&claim->owner, &claim->own.request);
}

/* Returns the request that gets the name, as far as this node knows. Among open claims the lowest
 * id wins, so two nodes that ask each other agree. Local claims that lose are marked. */
static struct ppn_request_id contend(struct node_name_claims *claims,
                                     const struct wire_name_use *use)
{
    struct ppn_request_id owner = accepted_owner(claims, use);
    if (!ppn_request_id_equal(&owner, &use->request))
        return owner;
    for (struct node_name_claim *claim = claims->open; claim != NULL; claim = claim->next) {
        if (!is_leading(claim) || strcmp(claim->own.name, use->name) != 0)
            continue;
        if (memcmp(claim->own.request.bytes, use->request.bytes, PPN_REQUEST_ID_SIZE) < 0)
            return claim->own.request;
        claim->owner = use->request;
    }
    return use->request;
}

void node_name_claims_frame(struct node_name_claims *claims, struct node_link *link,
                            const struct wire_peer_frame *frame)
{
    struct wire_peer_frame answer = {
        .kind = WIRE_PEER_NAME_HOLDER, .stream = frame->stream, .name_use = frame->name_use};
    /* A member without `operate` must neither learn the names of other members' VMs nor take them
     * away. */
    if (node_member_operates(claims->pool, node_link_peer(link)))
        answer.name_use.request = contend(claims, &frame->name_use);
    if (node_link_send(link, &answer) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "name-holder-unsent", "name=%s", frame->name_use.name);
}

static enum ppn_error mac_outcome(const struct node_name_claim *claim, struct ppn_failure *failure)
{
    const struct ppn_demand *demand = &claim->spec->config.demand;
    enum ppn_error error = node_mac_check(claim->claims->pool, claim->claims->directory,
                                          &claim->spec->id, demand, failure);
    if (error != PPN_OK || is_leading(claim))
        return error;

    return ppn_fail(failure, PPN_ERROR_CONFLICT,
                    "the MAC address %s is being given to another VM; choose another one",
                    demand->mac);
}

static enum ppn_error outcome(const struct node_name_claim *claim, struct ppn_failure *failure)
{
    char owner[PPN_UUID_TEXT];
    struct node_vm vm;
    if (claim->claims->pool->stopping)
        return ppn_fail(failure, PPN_ERROR_CLOSED,
                        "this node is stopping; try again when it is back");
    if (claim->spec->config.name[0] == '\0')
        return mac_outcome(claim, failure);
    enum ppn_error error = node_name_check_listed(claim->claims, claim->spec, &vm, failure);
    if (error == PPN_OK && is_leading(claim) && claim->of_mac != NULL)
        return mac_outcome(claim->of_mac, failure);
    if (error != PPN_OK || is_leading(claim))
        return error;
    ppn_request_id_text(&claim->owner, owner);
    return ppn_fail_with(failure, PPN_ERROR_EXISTS,
                         (struct ppn_advice){.cause = PPN_CAUSE_NAME_CLAIMED},
                         "a VM named %s is already being created; choose another --name, or wait "
                         "for it: repeat this command with --request-id %s",
                         claim->own.name, owner);
}

static void close_claim(const struct node_name_claim *claim)
{
    struct node_name_claim **at = &claim->claims->open;
    while (*at != claim)
        at = &(*at)->next;
    *at = claim->next;
}

static void count_answer(struct node_name_claim *claim)
{
    struct ppn_failure failure = {0};
    if (claim->of_name != NULL && --claim->unanswered > 0)
        return;
    if (claim->of_name != NULL)
        claim = claim->of_name;
    if (--claim->unanswered > 0)
        return;

    close_claim(claim);
    if (claim->of_mac != NULL)
        close_claim(claim->of_mac);
    claim->done(claim->context, outcome(claim, &failure) == PPN_OK ? NULL : &failure);
    free(claim); /* this also frees of_mac, which was allocated with it */
}

static void on_answer(void *context, const struct wire_peer_frame *frame)
{
    struct question *question = context;
    node_exchange_close(&question->exchange, false, PPN_OK, NULL);
    if (frame->kind == WIRE_PEER_NAME_HOLDER && is_leading(question->claim))
        question->claim->owner = frame->name_use.request;
    count_answer(question->claim);
}

/* A silent member counts as agreeing, because a pool must work while a laptop is away. */
static void on_no_answer(void *context, enum ppn_error, const char *)
{
    const struct question *question = context;
    count_answer(question->claim);
}

static void ask_members(struct node_name_claim *claim)
{
    const struct node_pool *pool = claim->claims->pool;
    struct node_member member;
    uint32_t cursor = 0, asked = 0;
    while (asked < NODE_NAME_ASKED_MAX && node_member_next(pool, &cursor, &member)) {
        struct wire_peer_frame frame = {.kind = WIRE_PEER_NAME_CLAIM, .name_use = claim->own};
        struct question *question = &claim->questions[asked];
        if (is_self(pool, &member.id) || !node_member_alive(pool, &member.id) ||
            !node_member_operates(pool, &member.id) ||
            node_peers_refused(claim->claims->peers, &member.id))
            continue;
        *question = (struct question){
            .claim = claim,
            .exchange = {.context = question, .on_frame = on_answer, .on_end = on_no_answer}};
        if (node_exchange_open(claim->claims->peers, &member.id, &question->exchange,
                               ppn_seconds(NODE_NAME_TIMEOUT_S), &frame) == PPN_OK) {
            claim->unanswered++;
            asked++;
        }
    }
}

static void open_claim(struct node_name_claim *claim, struct node_name_claims *claims,
                       const struct ppn_vm_spec *spec, const char *name)
{
    claim->claims = claims;
    claim->next = claims->open;
    claim->spec = spec;
    claim->own.request = spec->id;
    claim->unanswered = 1;
    (void)ppn_text_copy(claim->own.name, sizeof(claim->own.name), name);

    claim->owner = contend(claims, &claim->own);
    claims->open = claim;
    if (is_leading(claim))
        ask_members(claim);
}

enum ppn_error node_name_check_new(const char *name, struct ppn_failure *failure)
{
    if (strcmp(name, NODE_PAGE_NAME) != 0)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "a VM cannot be named " NODE_PAGE_NAME
                    ", because devices open the web UI at " NODE_PAGE_NAME
                    ".ppn; choose another name");
}

void node_name_claim(struct node_name_claims *claims, const struct ppn_vm_spec *spec, bool is_new,
                     node_name_claimed_fn *done, void *context)
{
    struct ppn_failure reserved;
    if (is_new && node_name_check_new(spec->config.name, &reserved) != PPN_OK) {
        done(context, &reserved);
        return;
    }
    bool named = spec->config.name[0] != '\0', both = named && spec->config.demand.mac[0] != '\0';
    struct node_name_claim *claim = calloc(both ? 2 : 1, sizeof(*claim));
    if (claim == NULL) {
        done(context, &PPN_FAILURE(PPN_ERROR_NO_MEMORY, "out of memory"));
        return;
    }

    char of_mac[PPN_NAME_MAX + 1];
    node_name_of_mac(spec->config.demand.mac, of_mac);
    claim->done = done;
    claim->context = context;
    open_claim(claim, claims, spec, named ? spec->config.name : of_mac);

    /* The second claim takes over the first one's extra count. */
    if (both) {
        claim->of_mac = claim + 1;
        claim->of_mac->of_name = claim;
        open_claim(claim->of_mac, claims, spec, of_mac);
    }
    count_answer(both ? claim->of_mac : claim);
}

enum ppn_error node_name_taken(const char *name, struct ppn_failure *failure)
{
    return ppn_fail(failure, PPN_ERROR_EXISTS,
                    "another VM is named %s, or is about to be; choose another name", name);
}
