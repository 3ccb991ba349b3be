// SPDX-License-Identifier: ISC

/* /v1/pcs: lists, adds, changes and removes office PCs. */

#include <stdio.h>

#include "lib/base/json.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "node/api/action.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "services/devices/pcs/lan.h"
#include "services/devices/pcs/sightings.h"

enum { ASK_MS = 100, ASKS_MAX = 35 }; /* the kernel sends three ARP requests in that time */

/* ---- showing ---- */

static json_t *pc_json(const struct node_pool *pool, const struct pc *pc)
{
    char alias[PC_ADDRESS_TEXT];
    json_t *json = pc_value(pc);
    (void)json_object_del(json, "number");
    (void)ppn_json_put(json, "id", json_string(pc->id));
    (void)ppn_json_put(json, "ipv4",
                       json_string(pc_address_text(pcs_block(pool) + pc->number, alias)));
    return json;
}

static int compare_names(const void *a, const void *b)
{
    const struct pc *one = a, *other = b;
    return strcmp(one->name, other->name);
}

static void list(const struct node_call *call)
{
    json_t *all = json_array();
    struct pc_list pcs;
    pcs_load(call->flows->shared, &pcs);
    qsort(pcs.at, pcs.count, sizeof(*pcs.at), compare_names);

    for (const struct pc *pc = pcs.at; pc < pcs.at + pcs.count; pc++) {
        json_t *json = pc_json(call->flows->pool, pc), *machines = json_array();
        struct pc_status status = pc_status(call->flows, pc, machines);
        (void)json_object_update_new(
            json, json_pack("{sb so ss*}", "online", status.online, "machines", machines, "problem",
                            status.problem[0] != '\0' ? status.problem : nullptr));
        (void)json_array_append_new(all, json);
    }
    api_reply_json(call->request, json_pack("{so}", "pcs", all));
}

const struct node_action node_action_pcs = {.no_vm = true, .run = list};

/* ---- the request ---- */

struct asked {
    struct pc pc; /* its name, address and ports are zero unless the request has them */
    char address[PC_ADDRESS_TEXT];
};

static bool is_address(const char *text)
{
    return pc_address_parse(text) != 0;
}

static const struct api_field fields[] = {
    {API_NAME(struct asked, pc.name, "name")},
    {API_CHECKED(struct asked, address, "address", is_address,
                 "a PC's address is its IPv4 address in the office, such as 192.168.1.50")},
    API_FIELDS_END};

static void read_ports(struct api_fields *body, void *arguments)
{
    struct asked *asked = arguments;
    json_auto_t *ports = api_field_take(body, "ports");
    asked->pc.address = pc_address_parse(asked->address);
    if (ports != nullptr && (!pc_ports_read(ports, &asked->pc) || asked->pc.port_count == 0))
        api_fields_fail(body, "field \"ports\" must be a list of 1 to %d numbers from 1 to 65535",
                        PC_PORTS_MAX);
}

/* A request that waits for the PC's answer, and then for the disk. */
struct edit {
    const struct node_flows *flows;
    struct api_request *request;
    struct pc asked; /* as in struct asked; its id is "" for a new PC */
    uint32_t asks;
    struct os_timer timer;
    json_t *answer;
};

static void finish(void *context, const struct ppn_failure *failure)
{
    struct edit *edit = context;
    api_request_watch(edit->request, &(struct api_watch){.context = nullptr});
    if (failure != nullptr)
        api_reply_failure(edit->request, failure);
    else
        api_reply_json(edit->request, json_incref(edit->answer));
    json_decref(edit->answer);
    free(edit);
}

/* A NULL value removes the PC. */
static void store(struct edit *edit, const struct pc *pc, const json_t *value)
{
    char setting[sizeof(PCS_PREFIX) + sizeof(pc->id)];
    struct ppn_failure failure;
    (void)snprintf(setting, sizeof(setting), PCS_PREFIX "%s", pc->id);
    edit->answer = json_pack("{so}", "pc", pc_json(edit->flows->pool, pc));

    /* Without a watch the request lives until it is answered. */
    api_request_watch(edit->request, &(struct api_watch){.context = nullptr});
    if (node_shared_set(edit->flows->shared, setting, value, NODE_SHARED_PRIVATE, finish, edit,
                        &failure) != PPN_OK)
        finish(edit, &failure);
}

/* ---- checks ---- */

static enum ppn_error not_found(struct ppn_failure *failure)
{
    return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(SHOW_VPN),
                         "no office PC has that name or id, or several do; see {next}");
}

static enum ppn_error check_name(const struct node_flows *flows, const struct pc_list *pcs,
                                 const char *name, struct ppn_failure *failure)
{
    struct node_member member;
    struct node_vm vm;
    const char *owner = nullptr;
    if (!pc_name_valid(name))
        owner = "the web UI";
    else if (node_member_by_name(flows->pool, name, &member))
        owner = "a machine";
    else if (node_vm_by_name(flows->directory, name, &vm) != PPN_ERROR_NOT_FOUND)
        owner = "a VM";
    for (uint32_t i = 0; i < pcs->count; i++) {
        if (strcmp(pcs->at[i].name, name) == 0)
            owner = "another office PC";
    }
    return owner == nullptr
               ? PPN_OK
               : ppn_fail(failure, PPN_ERROR_EXISTS,
                          "%s.ppn is already the name of %s; choose another name", name, owner);
}

static enum ppn_error begin_new(const struct pc_list *pcs, struct pc *pc,
                                struct ppn_failure *failure)
{
    uint8_t random[10];
    if (pcs->count == PCS_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL,
                        "a pool can have at most %d office PCs; remove one first", PCS_MAX);

    os_random_bytes(random, sizeof(random));
    const struct ppn_request_id id = ppn_request_id_make(os_clock_wall().unix_ms, random);
    *pc = (struct pc){.ports = {PC_DEFAULT_PORT}, .port_count = 1, .number = pcs_free_number(pcs)};
    ppn_request_id_text(&id, pc->id);
    return PPN_OK;
}

/* Computes the PC as the request leaves it, apart from its MAC address. */
static enum ppn_error apply(const struct edit *edit, struct pc *pc, struct ppn_failure *failure)
{
    const struct pc *asked = &edit->asked;
    struct pc_list pcs;
    pcs_load(edit->flows->shared, &pcs);
    const struct pc *old = pcs_find(&pcs, asked->id);
    if (old != nullptr)
        *pc = *old;
    else if (asked->id[0] != '\0')
        return not_found(failure);
    else if (begin_new(&pcs, pc, failure) != PPN_OK)
        return failure->code;

    if (asked->name[0] != '\0' && strcmp(asked->name, pc->name) != 0) {
        if (check_name(edit->flows, &pcs, asked->name, failure) != PPN_OK)
            return failure->code;
        memcpy(pc->name, asked->name, sizeof(pc->name));
    }
    if (asked->port_count > 0) {
        memcpy(pc->ports, asked->ports, sizeof(pc->ports));
        pc->port_count = asked->port_count;
    }
    if (asked->address != 0)
        pc->address = asked->address;
    return PPN_OK;
}

/* Fills in the PC's MAC address. Fails with UNREACHABLE while nothing has answered. */
static enum ppn_error identify(const struct node_flows *flows, struct pc *pc,
                               struct ppn_failure *failure)
{
    const char *machine = flows->pool->name;
    char address[PC_ADDRESS_TEXT];
    struct pcs_lan lan;
    pcs_lan_read(flows, &lan);
    (void)pc_address_text(pc->address, address);

    if (ppn_router_closes(flows->pool->load.router))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "%s is behind a router that the pool does not know; use a machine in "
                        "your office",
                        machine);
    if (!pcs_lan_has(&lan, pc->address))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%s is not an address on the network of %s; check the address, or use a "
                        "machine that is on the same network as the PC",
                        address, machine);
    if (pcs_lan_is_pool_address(&lan, pc->address))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%s belongs to a machine, a VM or the VPN of this pool; enter the address "
                        "of a PC",
                        address);
    if (!pcs_lan_ask(&lan, pc->address, pc->mac))
        return ppn_fail(failure, PPN_ERROR_UNREACHABLE,
                        "nothing answers at %s on the network of %s; switch the PC on, and check "
                        "its address",
                        address, machine);
    if (pcs_lan_is_router(&lan, pc->address, pc->mac))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "your router answers at %s; enter the address of a PC", address);
    return PPN_OK;
}

/* ---- add, change and remove ---- */

/* Each attempt starts from the current settings, because they may change during the wait. */
static void attempt(void *context)
{
    struct edit *edit = context;
    struct ppn_failure failure = {.code = PPN_ERROR_NO_MEMORY, .text = "out of memory"};
    struct pc pc = {};
    enum ppn_error error = apply(edit, &pc, &failure);
    if (error == PPN_OK && edit->asked.address != 0)
        error = identify(edit->flows, &pc, &failure);

    json_auto_t *value = error == PPN_OK ? pc_value(&pc) : nullptr;
    if (value != nullptr)
        store(edit, &pc, value);
    else if (error == PPN_ERROR_UNREACHABLE && ++edit->asks < ASKS_MAX)
        os_timer_after(&edit->timer, ppn_ms(ASK_MS));
    else
        finish(edit, &failure);
}

static void on_gone(void *context, struct api_request *)
{
    struct edit *edit = context;
    os_timer_stop(&edit->timer);
    free(edit);
}

/* Returns NULL after answering the request with an error. */
static struct edit *begin(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    if (!node_shared_trusted(pool, &pool->identity.id)) {
        api_reply_error(
            call->request, PPN_ERROR_UNAUTHORIZED,
            "%s is rented or does not have the `operate` permission; use a machine in your office",
            pool->name);
        return nullptr;
    }

    struct edit *edit = node_call_allocate(call, sizeof(*edit));
    if (edit == nullptr)
        return nullptr;
    *edit = (struct edit){.flows = call->flows, .request = call->request};
    os_timer_init(&edit->timer, pool->loop, attempt, edit);
    api_request_watch(call->request, &(struct api_watch){.context = edit, .gone = on_gone});
    return edit;
}

/* Finds the PC that the path names. Returns false after ending the edit with an error. */
static bool find(struct edit *edit, struct pc *pc)
{
    struct ppn_failure failure;
    struct pc_list pcs;
    pcs_load(edit->flows->shared, &pcs);
    const struct pc *found = pcs_find(&pcs, api_request_segment(edit->request, 0));
    if (found == nullptr) {
        (void)not_found(&failure);
        finish(edit, &failure);
        return false;
    }
    *pc = *found;
    return true;
}

static void add(const struct node_call *call)
{
    const struct asked *asked = call->arguments;
    if (asked->pc.name[0] == '\0' || asked->pc.address == 0) {
        api_reply_error(call->request, PPN_ERROR_INVALID,
                        "an office PC needs a name and an address");
        return;
    }

    struct edit *edit = begin(call);
    if (edit == nullptr)
        return;
    edit->asked = asked->pc;
    attempt(edit);
}

static void change(const struct node_call *call)
{
    const struct asked *asked = call->arguments;
    struct edit *edit = begin(call);
    struct pc old;
    if (edit == nullptr || !find(edit, &old))
        return;

    edit->asked = asked->pc;
    memcpy(edit->asked.id, old.id, sizeof(old.id));
    attempt(edit);
}

static void remove_one(const struct node_call *call)
{
    struct edit *edit = begin(call);
    struct pc old;
    if (edit != nullptr && find(edit, &old))
        store(edit, &old, nullptr);
}

const struct node_action node_action_pc_add = {.no_vm = true,
                                               .arguments_size = sizeof(struct asked),
                                               .fields = fields,
                                               .read = read_ports,
                                               .run = add};
const struct node_action node_action_pc_change = {.no_vm = true,
                                                  .arguments_size = sizeof(struct asked),
                                                  .fields = fields,
                                                  .read = read_ports,
                                                  .run = change};
const struct node_action node_action_pc_remove = {.no_vm = true, .run = remove_one};
