// SPDX-License-Identifier: ISC
#include "placement/what_if.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/arch.h"
#include "lib/model/indirect.h"
#include "lib/model/priority.h"
#include "lib/model/too_old.h"
#include "lib/model/vlan.h"
#include "lib/model/vm_sync.h"
#include "placement/failover.h"

enum { AGE_TEXT = 32, VMS_NAMED_MAX = 4 };

struct loss {
    const struct what_if_pool *pool;
    uint32_t lost;
    const char *name; /* the name of the lost machine */
    struct what_if_effect *effects, spare;
    uint32_t count, capacity;
};

const char *what_if_kind_name(enum what_if_kind kind)
{
    static const char *const names[WHAT_IF_KINDS] = {
        "restarts", "takeover", "no-lan",    "no-room",    "no-operator", "sealed", "backup",
        "lost",     "orphans",  "admin-key", "relay",      "tunnels",     "ports",  "copies",
        "backups",  "keys",     "vpn",       "vm-missing", "disk-rewound"};
    PPN_ASSERT(kind < WHAT_IF_KINDS);
    return names[kind];
}

int what_if_order(const void *a, const void *b)
{
    const struct ppn_vm_info *x = ((const struct what_if_vm *)a)->info;
    const struct ppn_vm_info *y = ((const struct what_if_vm *)b)->info;
    struct ppn_claim one = ppn_claim_of(&x->id, &x->config.demand, x->status.protection.automatic);
    struct ppn_claim two = ppn_claim_of(&y->id, &y->config.demand, y->status.protection.automatic);

    return ppn_claim_compare(&one, &two);
}

static struct what_if_effect *add(struct loss *c, enum what_if_kind kind, bool blocks)
{
    struct what_if_effect *effect = c->count < c->capacity ? &c->effects[c->count] : &c->spare;
    c->count++;
    *effect =
        (struct what_if_effect){.kind = kind, .blocks = blocks, .node = "", .data_age_ms = -1};
    return effect;
}

__attribute__((format(printf, 3, 0))) static void word(char text[static WHAT_IF_TEXT],
                                                       const struct ppn_advice *advice,
                                                       const char *format, va_list arguments)
{
    ppn_vadvise(text, WHAT_IF_TEXT, advice, format, arguments);
    /* Notes come from other members, and truncating one may split a character. */
    for (char *at = text; *at != '\0'; at++)
        if (*at < ' ' || *at > '~')
            *at = '?';
}

__attribute__((format(printf, 2, 3))) static void say(char text[static WHAT_IF_TEXT],
                                                      const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    word(text, &PPN_CAUSE(NONE), format, arguments);
    va_end(arguments);
}

__attribute__((format(printf, 3, 4))) static void
advise(struct what_if_effect *effect, struct ppn_advice advice, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    effect->advice = advice;
    word(effect->fix, &advice, format, arguments);
    va_end(arguments);
}

/* Rounds up, so that the data is never older than reported. */
static const char *age_text(int64_t ms, char text[static AGE_TEXT])
{
    static const struct {
        int64_t below_s, unit_s;
        const char *word;
    } units[] = {{120, 1, "s"}, {7200, 60, "min"}, {172800, 3600, "h"}, {INT64_MAX, 86400, "days"}};
    int64_t seconds = ms / 1000 + 1;
    size_t i = 0;
    while (seconds >= units[i].below_s)
        i++;
    (void)snprintf(text, AGE_TEXT, "%lld %s",
                   (long long)((seconds + units[i].unit_s - 1) / units[i].unit_s), units[i].word);
    return text;
}

static int64_t age_of(const struct loss *c, int64_t unix_ms)
{
    return c->pool->now_unix_ms > unix_ms ? c->pool->now_unix_ms - unix_ms : 0;
}

/* Whether a node is up after the loss. A suspect node counts, since it is usually only slow. */
static bool remains(const struct loss *c, uint32_t node)
{
    return node != WHAT_IF_NOWHERE && node != c->lost &&
           c->pool->nodes[node].state <= PLACEMENT_STATE_SUSPECT &&
           c->pool->nodes[node].profile != NULL && c->pool->nodes[node].load != NULL;
}

static bool is_operator(const struct placement_node *node)
{
    return (node->rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) == PPN_RIGHT_OPERATE;
}

static bool is_sealed(const struct placement_node *node)
{
    return node->sealed;
}

static bool has_admin_key(const struct placement_node *node)
{
    return node->load != NULL && node->load->admin_key;
}

/* Returns the name of a remaining machine for which `is` returns true, or NULL. */
static const char *another(const struct loss *c, bool (*is)(const struct placement_node *))
{
    for (uint32_t i = 0; i < c->pool->node_count; i++)
        if (remains(c, i) && is(&c->pool->nodes[i]))
            return c->pool->nodes[i].name;
    return NULL;
}

static bool stay_connected(const struct loss *c, uint32_t a, uint32_t b)
{
    const struct placement_node *nodes = c->pool->nodes;
    return placement_connected(nodes, c->pool->node_count, &nodes[c->lost], &nodes[a], &nodes[b]);
}

/* The VM's own report of its voters may be a few seconds old, or come from an older release. */
static bool has_witness(const struct loss *c, const struct what_if_vm *vm)
{
    const struct placement_node *nodes = c->pool->nodes;
    for (uint32_t i = 0; i < c->pool->node_count; i++)
        if (remains(c, i) && i != vm->replica_node &&
            placement_witness(nodes, c->pool->node_count, &nodes[c->lost], &nodes[vm->replica_node],
                              &nodes[i]) == PLACEMENT_WITNESS_FITS)
            return true;
    return false;
}

static bool has_helper(const struct loss *c, const struct what_if_vm *vm, uint32_t node)
{
    const struct what_if_duties *duties = c->pool->duties;
    for (uint32_t i = 0; i < c->pool->node_count; i++) {
        uint64_t helps = vm->info->config.demand.sealed
                             ? duties[node].sealing_helpers & duties[i].as_sealing_helper
                             : duties[node].helpers & duties[i].as_helper;
        if (remains(c, i) && helps != 0 && stay_connected(c, node, i))
            return true;
    }
    return false;
}

static bool any_opens(const struct loss *c, const struct what_if_vm *vm)
{
    for (uint32_t i = 0; i < c->pool->node_count; i++)
        if (remains(c, i) && has_helper(c, vm, i))
            return true;
    return false;
}

/* ---- VMs ---- */

static bool has_replica(const struct loss *c, const struct what_if_vm *vm)
{
    enum ppn_replica_state state = vm->info->status.protection.replica_state;
    return (state == PPN_REPLICA_CURRENT || state == PPN_REPLICA_BEHIND) &&
           remains(c, vm->replica_node);
}

static bool stays_off(const struct ppn_vm_info *info)
{
    return info->status.state == PPN_VM_STOPPED || info->status.state == PPN_VM_FAILED;
}

static struct placement_onward move_on(const struct loss *c, const struct what_if_vm *vm)
{
    const struct placement_node *nodes = c->pool->nodes;
    return placement_onward(nodes, c->pool->node_count, &nodes[vm->replica_node].id,
                            &nodes[c->lost].id, &vm->info->config.demand,
                            vm->info->status.data_bytes);
}

/* Returns where a VM with a replica would run. If the replica's machine must not run the VM, a
 * takeover moves it on to one of the owner's machines. Returns WHAT_IF_NOWHERE if no machine is
 * left for it. */
static uint32_t destination(const struct loss *c, const struct what_if_vm *vm)
{
    const struct placement_node *nodes = c->pool->nodes;
    const struct ppn_demand *demand = &vm->info->config.demand;
    if (!placement_only_holds(&nodes[vm->replica_node], demand))
        return vm->replica_node;

    const struct placement_node *node = move_on(c, vm).node;
    uint32_t found = node != NULL ? (uint32_t)(node - nodes) : WHAT_IF_NOWHERE;
    return remains(c, found) && !placement_only_holds(node, demand) ? found : WHAT_IF_NOWHERE;
}

static void shrink_guests(const struct loss *c, uint32_t node, struct ppn_load *load)
{
    for (const struct what_if_vm *vm = c->pool->vms; vm < c->pool->vms + c->pool->vm_count; vm++) {
        if (vm->node != node)
            continue;

        uint64_t saving = ppn_balloon_saving_bytes(&vm->info->config, &vm->info->status);
        load->memory_reserved_bytes = ppn_minus(load->memory_reserved_bytes, saving);
        load->memory_available_bytes += vm->info->status.balloon.returnable_bytes;
    }
}

/* Finds a VM that would compete for the target's memory, and has a minimum that does not count. */
static const struct ppn_vm_info *unshrinkable(const struct loss *c, uint32_t target)
{
    for (const struct what_if_vm *vm = c->pool->vms; vm < c->pool->vms + c->pool->vm_count; vm++) {
        enum ppn_balloon_state state = vm->info->status.balloon.state;
        if (state == PPN_BALLOON_OFF || state == PPN_BALLOON_READY || stays_off(vm->info))
            continue;

        if (vm->node == target ||
            (vm->node == c->lost && has_replica(c, vm) && destination(c, vm) == target))
            return vm->info;
    }
    return NULL;
}

/* Whether the VM starts at its destination, after the VMs before it. One that is off takes no
 * memory there, but must be able to start. */
static bool has_capacity(const struct loss *c, const struct what_if_vm *last, bool shrinking,
                         struct ppn_failure *why)
{
    uint32_t target = destination(c, last);
    if (target != last->replica_node) {
        struct placement_onward onward = move_on(c, last);
        *why = onward.refusal;
        if (!onward.accepts || (!stays_off(last->info) && why->code != PPN_OK))
            return false;
        shrinking = false; /* a move must find the VM's full size free */
    }

    struct placement_node node = c->pool->nodes[target];
    struct ppn_load load = *node.load;
    struct placement_verdict verdict = {0};
    struct placement_request request = {.demand = &last->info->config.demand,
                                        .asker_rights = last->requester_rights};
    node.load = &load;
    if (shrinking)
        shrink_guests(c, target, &load);
    bool competes =
        placement_standby(&node, &request, &verdict) == PLACEMENT_FITS && !stays_off(last->info);
    for (const struct what_if_vm *vm = c->pool->vms; competes && vm <= last; vm++) {
        if (vm->node != c->lost || !has_replica(c, vm) || stays_off(vm->info) ||
            destination(c, vm) != target)
            continue;
        request.demand = &vm->info->config.demand;
        request.asker_rights = vm->requester_rights;
        request.memory_saving_bytes =
            shrinking ? ppn_balloon_boot_saving_bytes(&vm->info->config, &vm->info->status) : 0;
        if (placement_failover(&node, &request, &verdict) != PLACEMENT_FITS)
            continue;
        load.memory_reserved_bytes += verdict.memory_need_bytes;
        load.memory_available_bytes -= verdict.memory_need_bytes;
    }
    if (verdict.reason != PLACEMENT_FITS)
        placement_refuse(&node, &request, &verdict, why);
    return verdict.reason == PLACEMENT_FITS;
}

static void from_stranded_replica(const struct loss *c, const struct what_if_vm *vm,
                                  const char *data, struct what_if_effect *e)
{
    bool rented = (c->pool->nodes[vm->replica_node].rights & PPN_RIGHT_RENTED) != 0;
    e->kind = WHAT_IF_NO_KEY;
    e->needs_recovery_phrase = vm->info->config.demand.encrypted && !any_opens(c, vm);
    if (vm->info->config.demand.sealed) {
        say(e->text,
            "%s would survive on %s, with %s, but no sealed machine would be left "
            "to run it",
            vm->info->config.name, e->node, data);
        advise(e, PPN_NEXT(LIST_NODES), "seal a second machine; {next} shows what each one needs");
        return;
    }
    if (!ppn_arch_runs_vms(c->pool->nodes[vm->replica_node].profile->arch)) {
        e->kind = WHAT_IF_NO_CAPACITY;
        say(e->text,
            "%s would survive on %s, with %s, but no machine would be left that can run it",
            vm->info->config.name, e->node, data);
        advise(e, PPN_NEXT(ENROLL), "%s runs no VMs; add a PC of your own: {next}", e->node);
        return;
    }
    say(e->text, "%s would survive on %s, with %s, but %s%s", vm->info->config.name, e->node, data,
        rented ? "a rented machine cannot run it, so you would need a new machine of your own"
               : "could not start there: its swap is not encrypted",
        rented && e->needs_recovery_phrase ? ", and the recovery phrase" : "");
    if (rented)
        advise(e, PPN_NEXT(ENROLL), "add a second machine of your own: {next}");
    else
        advise(e, PPN_NEXT(ENCRYPT_SWAP, e->node), "on %s: {next}", e->node);
}

/* The last report of a machine that is down may no longer be true for its VM. */
static void say_data(const struct loss *c, const struct what_if_vm *vm, struct what_if_effect *e,
                     char data[static WHAT_IF_TEXT])
{
    const struct ppn_protection_status *status = &vm->info->status.protection;
    bool known = vm->info->config.protection.sync && !ppn_sync_misses_files(vm->info) &&
                 !ppn_sync_misses_commits(&vm->info->config.demand) &&
                 c->pool->nodes[vm->node].state == PLACEMENT_STATE_ALIVE &&
                 status->sync_state != PPN_SYNC_IDLE && status->sync_state != PPN_SYNC_UNKNOWN;
    bool in_step = known && status->sync_state == PPN_SYNC_IN_STEP;
    char age[AGE_TEXT];
    e->in_step = in_step && status->sync_witnessed && has_witness(c, vm);
    if (in_step)
        say(data, "all its saved data (its replica is in sync%s)",
            e->in_step ? "" : ", but no witness could confirm that");
    else
        say(data, "data %s old%s", age_text(e->data_age_ms, age),
            known ? " (its replica is not in sync)" : "");
}

/* The commands here describe what would follow the loss. They are not advice to follow now. */
static void say_start(const struct loss *c, const char *machine, bool automatic, const char *data,
                      struct what_if_effect *e)
{
    struct ppn_advice then = PPN_NEXT_OR(PPN_STEP(TAKEOVER, c->name), PPN_STEP(UNLOCK_PHRASE));
    const char *name = e->vm->config.name, *verb = stays_off(e->vm) ? "remain stopped" : "start";
    const char *phrase =
        e->needs_recovery_phrase ? " once you enter the recovery phrase there" : "";
    char takeover[WHAT_IF_TEXT], unlock[WHAT_IF_TEXT], usb[WHAT_IF_TEXT] = "";
    struct ppn_usb_device device;
    e->usb_devices = ppn_usb_count(e->vm->config.usb, c->name, &device);
    if (e->usb_devices > 0)
        say(usb, ", but without its USB device %s%s", device.name,
            e->usb_devices > 1 ? " and others" : "");
    const char *rules = e->loses_outbound
                            ? ". Its outbound rules would be off, because that is another network"
                            : "";
    ppn_advise(takeover, sizeof(takeover), &then, "after {next}");
    ppn_advise(unlock, sizeof(unlock), &then, " ({other})");
    const char *shrinks = e->shrinks ? ". Guests there would run with less memory" : "";
    char label[WHAT_IF_TEXT] = "";
    if (e->unmet_label != NULL)
        say(label, ". It requires the label %s=%s, which %s does not have", e->unmet_label->key,
            e->unmet_label->value, machine);
    say(e->text, "%s would %s on %s %s%s%s, with %s%s%s%s%s", name, verb, machine,
        automatic ? "automatically" : takeover, phrase, e->needs_recovery_phrase ? unlock : "",
        data, usb, label, rules, shrinks);
    say(e->plain, "%s would %s on %s %s%s, with %s%s%s%s%s", name, verb, machine,
        automatic ? "automatically" : "after a manual failover", phrase, data, usb, label, rules,
        shrinks);
}

static const char *lan_loss(const struct loss *c, const struct what_if_vm *vm, uint32_t target)
{
    const struct placement_node *nodes = c->pool->nodes;
    const struct ppn_demand *demand = &vm->info->config.demand;
    if (!demand->lan && !vm->published)
        return NULL;
    return placement_lan_loss(nodes, c->pool->node_count, &nodes[c->lost], &nodes[target], demand);
}

static void say_why_behind(const struct ppn_vm_info *info, struct what_if_effect *e)
{
    const struct ppn_protection_status *status = &info->status.protection;
    struct ppn_advice noted = ppn_advice_unpack(&status->replica_advice);
    const char *cause = status->replica_note[0] != '\0' ? status->replica_note
                                                        : ppn_replica_delay_text(noted.cause);
    if (noted.next.action == PPN_ACTION_NONE)
        noted.next = PPN_STEP(SHOW_VM, info->config.name);

    if (cause[0] == '\0')
        advise(e, noted, "find out why its replica is out of date: {next}");
    else if (noted.other.action == PPN_ACTION_NONE)
        advise(e, noted, "its replica is not up to date (%s); start with {next}", cause);
    else
        advise(e, noted, "its replica is not up to date (%s); start with {next}, or use {other}",
               cause);
}

static void say_how_to_fit(const struct loss *c, const struct what_if_vm *vm, uint32_t target,
                           struct what_if_effect *e)
{
    const char *machine = c->pool->nodes[target].name;
    const struct ppn_vm_info *rigid = unshrinkable(c, target);
    struct placement_request request = {.demand = &vm->info->config.demand,
                                        .asker_rights = vm->requester_rights};
    struct placement_verdict verdict;

    if (rigid != NULL &&
        placement_standby(&c->pool->nodes[target], &request, &verdict) == PLACEMENT_FITS)
        advise(e, PPN_NEXT(SHOW_VM, rigid->config.name),
               "%s %s; see {next}. Or free up memory on %s", rigid->config.name,
               ppn_balloon_text(rigid->status.balloon.state), machine);
    else
        advise(e, PPN_NEXT(PROTECT_ON, vm->info->config.name),
               "free up resources on %s, or keep the replica elsewhere: {next}", machine);
}

static void say_how_to_connect(const struct loss *c, const struct what_if_vm *vm, uint32_t target,
                               struct what_if_effect *e)
{
    const struct placement_node *node = &c->pool->nodes[target];
    const char *name = vm->info->config.name;
    uint16_t vlan = vm->info->config.demand.vlan;
    char id[sizeof("65535")];

    (void)snprintf(id, sizeof(id), "%u", vlan);
    if (vlan == 0)
        advise(e, PPN_NEXT(PROTECT_ON, name),
               "keep the replica on a machine that is wired to the office network: {next}");
    else if (node->profile != NULL && node->profile->link == PPN_LINK_CABLE &&
             !ppn_profile_carries_vlan(node->profile, vlan))
        advise(e, PPN_NEXT_OR(PPN_STEP(ADD_VLAN, node->name, id), PPN_STEP(PROTECT_ON, name)),
               "if the switch port of %s carries VLAN %s, use {next}. Otherwise, keep the replica "
               "elsewhere: {other}",
               node->name, id);
    else
        advise(e, PPN_NEXT(PROTECT_ON, name),
               "keep the replica on a wired machine that carries VLAN %s: {next}", id);
}

/* Whether the replica's machine could keep the VM's ports, after those of the VMs before it. */
static bool ports_fit(const struct loss *c, const struct what_if_vm *last)
{
    const struct what_if_vm *vms = c->pool->vms;
    uint32_t used = 0;
    if (last->ports == 0)
        return true;

    for (const struct what_if_vm *vm = vms; vm < vms + c->pool->vm_count; vm++)
        used += vm->node == last->replica_node ? vm->ports : 0;
    for (const struct what_if_vm *vm = vms; vm < last; vm++)
        if (vm->node == c->lost && vm->replica_node == last->replica_node && has_replica(c, vm) &&
            used + vm->ports <= PPN_PUBLICATIONS_MAX)
            used += vm->ports;
    return used + last->ports <= PPN_PUBLICATIONS_MAX;
}

static void say_how_to_upgrade(const struct placement_node *node, struct what_if_effect *e)
{
    advise(e, node->profile->os_packages_day != 0 ? PPN_NEXT(UPGRADE_TO) : PPN_NEXT(ENROLL),
           "upgrade %s: {next}", node->name);
}

/* Whether the VM is unprotected because its machine, or that of its replica, is too old. */
static bool needs_upgrade(const struct loss *c, const struct what_if_vm *vm,
                          struct what_if_effect *e)
{
    const struct placement_node *own = &c->pool->nodes[vm->node];
    const struct placement_node *target = &c->pool->nodes[vm->replica_node];
    const char *name = vm->info->config.name;
    char age[AGE_TEXT];

    if (ppn_is_too_old(target->profile)) {
        e->kind = WHAT_IF_NO_CAPACITY;
        say(e->text,
            "%s would not be protected, because its replica is on %s, whose version of PPN is "
            "too old",
            name, target->name);
        say_how_to_upgrade(target, e);
    } else if (ppn_is_too_old(own->profile)) {
        say(e->text,
            "%s would not be protected, because the version of PPN on %s is too old. Its replica "
            "on %s has data %s old",
            name, own->name, target->name, age_text(e->data_age_ms, age));
        if (own->state <= PLACEMENT_STATE_SUSPECT)
            say_how_to_upgrade(own, e);
        else
            advise(e, PPN_NEXT(TAKEOVER, own->name),
                   "switch %s on and upgrade it, or fail over: {next}", own->name);
    } else {
        return false;
    }
    return true;
}

/* Whether the replica's machine could not take the VM over at all. */
static bool is_refused(const struct loss *c, const struct what_if_vm *vm, struct what_if_effect *e)
{
    const struct placement_node *node = &c->pool->nodes[vm->replica_node];
    const char *name = vm->info->config.name;
    struct placement_verdict verdict;
    if (placement_accepts(node, &verdict) == PLACEMENT_FITS && !vm->bad_signer && ports_fit(c, vm))
        return false;

    e->kind = WHAT_IF_NO_CAPACITY;
    if (vm->bad_signer) {
        say(e->text,
            "%s could not start from its replica on %s, because the machine that signed its name "
            "does not have the `operate` permission",
            name, e->node);
        advise(e, PPN_NEXT_OR(PPN_STEP(RENAME, name), PPN_STEP(LIST_RIGHTS)),
               "rename it, which signs it again ({next}), or restore that permission: see {other}");
    } else if (verdict.reason == PLACEMENT_FITS) {
        say(e->text, "%s has a replica on %s, whose VMs would have more than %d published ports",
            name, e->node, PPN_PUBLICATIONS_MAX);
        advise(e, PPN_NEXT_OR(PPN_STEP(PROTECT_ON, name), PPN_STEP(LIST_PUBLISHED)),
               "keep the replica elsewhere ({next}), or close some ports: see {other}");
    } else if (verdict.reason == PLACEMENT_VMS_OFF) {
        say(e->text, "%s has a replica on %s, but the VMs of that machine are turned off", name,
            e->node);
        advise(e, PPN_NEXT(RESTART_DAEMON, e->node),
               "unless %s is shutting down, run there: {next}", e->node);
    } else {
        say(e->text, "%s has a replica on %s, but that machine cannot write to its disk", name,
            e->node);
        advise(e, PPN_NEXT(PROTECT_ON, name),
               "replace the disk of %s, or keep the replica elsewhere: {next}", e->node);
    }
    return true;
}

static const struct ppn_label *unmet_label(const struct placement_node *node,
                                           const struct ppn_demand *demand)
{
    struct placement_verdict verdict;
    return placement_unmet(node, &(struct placement_request){.demand = demand}, &verdict) ==
                   PLACEMENT_LABEL
               ? &demand->labels[verdict.label]
               : NULL;
}

static void from_replica(struct loss *c, const struct what_if_vm *vm)
{
    const struct ppn_protection_status *status = &vm->info->status.protection;
    const char *name = vm->info->config.name;
    char data[WHAT_IF_TEXT];
    struct ppn_failure why;
    struct what_if_effect *e = add(c, WHAT_IF_TAKEOVER, true);
    e->vm = vm->info;
    e->node = c->pool->nodes[vm->replica_node].name;
    e->data_age_ms = age_of(c, status->replica_unix_ms - vm->clock_lead_ms);
    if (needs_upgrade(c, vm, e) || is_refused(c, vm, e))
        return;
    say_data(c, vm, e, data);
    uint32_t target = destination(c, vm);
    if (target == WHAT_IF_NOWHERE) {
        from_stranded_replica(c, vm, data, e);
        return;
    }
    const char *machine = c->pool->nodes[target].name;
    e->needs_recovery_phrase = vm->info->config.demand.encrypted && !has_helper(c, vm, target);
    e->loses_outbound = vm->info->config.demand.firewall.outbound[0] != '\0' &&
                        !placement_same_lan(&c->pool->nodes[vm->node], &c->pool->nodes[target]);
    if (another(c, is_operator) == NULL) {
        e->kind = WHAT_IF_NO_OPERATOR;
        say(e->text, "%s has a replica on %s, but no machine of yours would be left to start it",
            name, e->node);
        advise(e, PPN_NEXT(ENROLL), "add a second machine of your own: {next}");
    } else if (lan_loss(c, vm, target) != NULL) {
        e->kind = WHAT_IF_NO_LAN;
        say(e->text, "%s has a replica, but the office would not reach it on %s: %s", name, machine,
            lan_loss(c, vm, target));
        say_how_to_connect(c, vm, target, e);
    } else if (!has_capacity(c, vm, true, &why)) {
        e->kind = WHAT_IF_NO_CAPACITY;
        say(e->text, "%s has a replica on %s, but could not start %s%s: %s", name, e->node,
            target == vm->replica_node ? "there" : "on ", target == vm->replica_node ? "" : machine,
            why.text);
        say_how_to_fit(c, vm, target, e);
    } else {
        bool automatic = status->automatic && !stays_off(vm->info) && target == vm->replica_node &&
                         has_witness(c, vm);
        e->kind = automatic && !e->needs_recovery_phrase ? WHAT_IF_RESTARTS : WHAT_IF_TAKEOVER;
        e->blocks = status->replica_state == PPN_REPLICA_BEHIND;
        e->shrinks = !has_capacity(c, vm, false, &why);
        e->unmet_label = unmet_label(&c->pool->nodes[target], &vm->info->config.demand);
        say_start(c, machine, automatic, data, e);
        if (e->blocks)
            say_why_behind(vm->info, e);
        else if (e->unmet_label != NULL)
            advise(e, PPN_NEXT(PROTECT_ON, name),
                   "give a second machine that label, and keep the replica there: {next}");
    }
}

static void say_how_to_replicate(const struct loss *c, const struct what_if_vm *vm,
                                 struct what_if_effect *e)
{
    const struct ppn_protection_status *status = &vm->info->status.protection;
    const char *name = vm->info->config.name;
    struct ppn_advice protect = PPN_NEXT(PROTECT, name),
                      noted = ppn_advice_unpack(&status->replica_advice);
    bool wanted = vm->info->config.protection.copy != PPN_REPLICA_OFF;
    if (noted.next.action == PPN_ACTION_NONE)
        noted.next = PPN_STEP(SHOW_VM, name);
    if (vm->node != c->lost && vm->info->status.damage.metadata) {
        advise(e, PPN_NEXT(START_FROM_REPLICA, c->pool->nodes[vm->node].name, name),
               "its own disk is corrupt; recover it now: {next}");
    } else if (vm->node != c->lost && c->pool->duties[vm->node].replaced) {
        advise(e, PPN_NEXT(TAKEOVER, c->pool->nodes[vm->node].name),
               "its machine was replaced; fail over: {next}");
    } else if (vm->node != c->lost) {
        advise(e, PPN_NEXT(TAKEOVER, c->pool->nodes[vm->node].name),
               "its machine is down; switch the machine on, or fail over: {next}");
    } else if (c->pool->node_count == 1) {
        advise(e, PPN_NEXT(ENROLL), "add a second machine: {next}");
    } else if (ppn_is_too_old(c->pool->nodes[vm->node].profile)) {
        say_how_to_upgrade(&c->pool->nodes[vm->node], e);
    } else if (vm->info->partial) {
        advise(e, PPN_NEXT_OR(PPN_STEP(UPGRADE), protect.next), "upgrade %s, then: {other}",
               c->name);
    } else if (status->replica_state == PPN_REPLICA_FIRST && status->replica_note[0] != '\0') {
        advise(e, noted, "its first replica is delayed: %s", status->replica_note);
    } else if (status->replica_state == PPN_REPLICA_FIRST) {
        protect.cause = PPN_CAUSE_FIRST_COPY;
        advise(e, protect, "wait for its first replica: {next}");
    } else if (status->replica_state != PPN_REPLICA_DAMAGED &&
               vm->replica_node != WHAT_IF_NOWHERE && !remains(c, vm->replica_node)) {
        if (c->pool->duties[vm->replica_node].replaced)
            advise(e, PPN_NEXT(REVOKE, status->replica_node),
                   "its replica's machine was replaced; revoke it to get a new replica: {next}");
        else
            advise(e, PPN_NEXT(SWITCH_ON, status->replica_node), "{next}, which has its replica");
    } else if (wanted && status->replica_note[0] != '\0') {
        advise(e, noted, "%s; start with {next}", status->replica_note);
    } else {
        /* A VM that is configured to have a replica gets it automatically, even after a move. */
        protect.cause = wanted ? PPN_CAUSE_FIRST_COPY : PPN_CAUSE_NONE;
        advise(e, protect, "{next}");
    }
}

static void without_replica(struct loss *c, const struct what_if_vm *vm)
{
    const struct ppn_protection_status *status = &vm->info->status.protection;
    char age[AGE_TEXT];
    struct what_if_effect *e = add(c, WHAT_IF_LOST, true);
    e->vm = vm->info;
    say_how_to_replicate(c, vm, e);
    if (status->backup_unix_ms == 0) {
        say(e->text, "%s would be gone", vm->info->config.name);
    } else if (vm->backup_node == c->lost) {
        say(e->text, "%s would be gone, unless the disk with its backups survives %s",
            vm->info->config.name, c->name);
    } else {
        e->kind = WHAT_IF_BACKUP;
        e->data_age_ms = age_of(c, status->backup_unix_ms);
        e->needs_recovery_phrase = vm->info->config.demand.encrypted && !any_opens(c, vm);
        bool nowhere = vm->info->config.demand.sealed && another(c, is_sealed) == NULL;
        say(e->text, "%s would have only its backup, with data %s old%s%s", vm->info->config.name,
            age_text(e->data_age_ms, age),
            e->needs_recovery_phrase ? ", which only the recovery phrase can unlock" : "",
            nowhere ? ", and no sealed machine to run it" : "");
    }
}

/* Whether the lost machine holds the replica of a VM whose own disk is offline or corrupt. */
static bool has_only_this_replica(const struct loss *c, const struct what_if_vm *vm)
{
    const struct placement_node *nodes = c->pool->nodes;
    return vm->replica_node == c->lost && nodes[c->lost].state <= PLACEMENT_STATE_SUSPECT &&
           vm->node != WHAT_IF_NOWHERE &&
           (nodes[vm->node].state > PLACEMENT_STATE_SUSPECT || vm->info->status.damage.metadata);
}

/* The VM's data can still be read on its own machine, but only its replica can run. */
static bool needs_this_replica(const struct loss *c, const struct what_if_vm *vm)
{
    return vm->replica_node == c->lost &&
           c->pool->nodes[c->lost].state <= PLACEMENT_STATE_SUSPECT && remains(c, vm->node) &&
           c->pool->nodes[vm->node].load->disk_failed;
}

static void from_failed_disk(struct loss *c, const struct what_if_vm *vm)
{
    const char *machine = c->pool->nodes[vm->node].name;
    struct what_if_effect *e = add(c, WHAT_IF_NO_CAPACITY, true);
    e->vm = vm->info;
    e->node = c->name;
    say(e->text, "%s would be left only on %s, which cannot write to its disk",
        vm->info->config.name, machine);
    advise(e, PPN_NEXT(TAKEOVER, machine),
           "replace that disk, or switch %s off and fail over: {next}", machine);
}

/* ---- the pool ---- */

static const uint8_t *address_of(const struct ppn_profile *profile, enum ppn_endpoint_kind kind)
{
    for (uint32_t i = 0; i < profile->candidate_count; i++)
        if (profile->candidates[i].kind == kind)
            return profile->candidates[i].endpoint.address;
    return NULL;
}

/* Machines behind different routers need a relay to meet, even if they then talk directly. */
static bool needs_relay(const struct loss *c)
{
    const uint8_t *router = NULL;
    for (uint32_t i = 0; i < c->pool->node_count; i++) {
        const struct ppn_profile *profile = c->pool->nodes[i].profile;
        if (!remains(c, i) || address_of(profile, PPN_ENDPOINT_PUBLIC) != NULL)
            continue;
        const uint8_t *seen = address_of(profile, PPN_ENDPOINT_OBSERVED);
        if (seen != NULL && router != NULL &&
            memcmp(seen, router, sizeof(profile->candidates->endpoint.address)) != 0)
            return true;
        router = seen != NULL ? seen : router;
    }
    return false;
}

/* Finds two machines that reach each other now, but only through the lost one. */
static bool relays_between(const struct loss *c, uint32_t *a, uint32_t *b)
{
    const struct placement_node *nodes = c->pool->nodes;
    uint32_t count = c->pool->node_count;
    for (*a = 0; *a < count; ++*a) {
        if (!remains(c, *a) || !ppn_indirect_any(&nodes[*a].load->indirect))
            continue;
        for (*b = 0; *b < count; ++*b)
            if (remains(c, *b) && !stay_connected(c, *a, *b) &&
                placement_connected(nodes, count, NULL, &nodes[*a], &nodes[*b]))
                return true;
    }
    return false;
}

static void evaluate_relay(struct loss *c)
{
    const struct placement_node *nodes = c->pool->nodes;
    uint32_t a, b;
    if (!placement_is_relay(&nodes[c->lost]))
        return;

    if (relays_between(c, &a, &b)) {
        struct what_if_effect *e = add(c, WHAT_IF_RELAY, true);
        say(e->text,
            "%s and %s would lose contact with each other, because only %s relays between "
            "them",
            nodes[a].name, nodes[b].name, c->name);
        advise(e, PPN_NEXT(LIST_RIGHTS),
               "connect them directly, or give a second machine that both can reach the relay "
               "permission: see {next}");
    } else if (another(c, placement_is_relay) == NULL && needs_relay(c)) {
        struct what_if_effect *e = add(c, WHAT_IF_RELAY, true);
        say(e->text, "the only relay would be gone, so machines behind different routers may lose "
                     "contact with each other");
        advise(e, PPN_NEXT(LIST_RIGHTS),
               "give a second machine with a public address the relay permission: see {next}");
    }
}

static void evaluate_orphans(struct loss *c)
{
    const struct ppn_load *load = c->pool->nodes[c->lost].load;
    const struct what_if_duties *duties = &c->pool->duties[c->lost];
    if (load == NULL || !load->orphans)
        return;
    struct what_if_effect *e = add(c, WHAT_IF_ORPHANS, true);
    say(e->text, "the only replica of %s, whose machine is offline or revoked, would be gone",
        duties->orphan != NULL ? duties->orphan : "a VM");
    if (duties->revoked != NULL)
        advise(e, PPN_NEXT(TAKEOVER, duties->revoked), "{next}");
    else
        advise(e, PPN_NEXT_OR(PPN_STEP(LIST_COPIES, c->name), PPN_STEP(TAKEOVER)),
               "find out which VM with {next}; then: {other}");
}

/* After another machine was restored to an earlier day, this one has data that exists nowhere else. */
static void evaluate_newer_data(struct loss *c)
{
    const struct what_if_duties *duties = &c->pool->duties[c->lost];
    if (duties->lost_by != NULL) {
        struct what_if_effect *e = add(c, WHAT_IF_MISSING, true);
        say(e->text, "the only replica of %s, which is missing from %s, would be gone",
            duties->missing_vm != NULL ? duties->missing_vm : "a VM", duties->lost_by);
        advise(e, PPN_NEXT(TAKEOVER, duties->lost_by), "start it from its replica: {next}");
    }
    if (duties->pin[0] != '\0') {
        struct what_if_effect *e = add(c, WHAT_IF_PIN, true);
        say(e->text, "%s, the newer state of a disk that went back in time, would be gone",
            duties->pin);
        advise(e, PPN_NEXT(STATUS), "restore that state, or keep the current one: see {next}");
    }
}

static void evaluate_roles(struct loss *c)
{
    const struct placement_node *node = &c->pool->nodes[c->lost];
    if (has_admin_key(node) && another(c, has_admin_key) == NULL) {
        struct what_if_effect *e = add(c, WHAT_IF_ADMIN_KEY, c->pool->no_recovery);
        if (e->blocks) {
            say(e->text,
                "the only admin key would be gone, so no machine could join or be revoked");
            advise(e, PPN_NEXT_OR(PPN_STEP(NEW_ADMIN_KEY), PPN_STEP(ADD_ROOT_KEY)),
                   "create a second root key: {next}, then {other}");
        } else {
            ppn_advise(e->text, sizeof(e->text), &PPN_NEXT(RECOVER),
                       "its admin key would be gone; another root key or the recovery phrase "
                       "({next}) can replace it");
            say(e->plain, "its admin key would be gone; another root key or the recovery phrase "
                          "can replace it");
        }
    }
}

static bool vpn_remains(const struct loss *c)
{
    bool remaining = false;
    for (uint32_t i = 0; i < c->pool->node_count; i++)
        remaining |= remains(c, i) && c->pool->duties[i].vpn;
    return remaining;
}

static bool pcs_remain(const struct loss *c)
{
    bool remaining = false;
    for (uint32_t i = 0; i < c->pool->node_count; i++)
        remaining |= remains(c, i) && c->pool->duties[i].pcs;
    return remaining;
}

static void evaluate_vpn(struct loss *c)
{
    if (c->pool->vpn_devices > 0 && c->pool->duties[c->lost].vpn_relay) {
        struct what_if_effect *e = add(c, WHAT_IF_VPN, false);
        say(e->text, "phones and laptops that connect through this relay would lose their tunnels");
        advise(e, PPN_NEXT(SHOW_VPN), "you would need to choose another relay: see {next}");
        return;
    }

    if (c->pool->vpn_devices == 0 || !c->pool->duties[c->lost].vpn)
        return;
    if (!vpn_remains(c)) {
        struct what_if_effect *e = add(c, WHAT_IF_VPN, true);
        say(e->text, "phones and laptops would lose their tunnels, because no other machine in its "
                     "network can serve the VPN");
        advise(e, PPN_NEXT(ENROLL),
               "start a second machine of your own in that network, or add one: {next}");
    } else if (c->pool->vpn_router != NULL) {
        struct what_if_effect *e = add(c, WHAT_IF_VPN, true);
        say(e->text, "phones and laptops may not connect, because none has reached the VPN through "
                     "your router yet");
        advise(e, PPN_NEXT(SHOW_VPN),
               "in your router, %s. Then connect a device from outside the office",
               c->pool->vpn_router);
    } else if (c->pool->duties[c->lost].pcs && !pcs_remain(c)) {
        struct what_if_effect *e = add(c, WHAT_IF_VPN, true);
        say(e->text, "nobody could reach the office PCs from home, because no other machine is on "
                     "their network");
        advise(e, PPN_NEXT(ENROLL),
               "start a second machine of your own in that network, or add one: {next}");
    }
}

static void evaluate_duties(struct loss *c)
{
    const struct what_if_duties *duties = &c->pool->duties[c->lost];
    if (duties->tunnels > 0) {
        bool others = c->pool->vpn_devices > 0 && vpn_remains(c);
        for (uint32_t i = 0; i < c->pool->node_count; i++)
            others |= remains(c, i) && c->pool->duties[i].tunnels > 0;
        struct what_if_effect *e = add(c, WHAT_IF_TUNNELS, !others);
        say(e->text, "%u %s would lose %s tunnel", duties->tunnels,
            duties->tunnels == 1 ? "phone or laptop" : "phones or laptops",
            duties->tunnels == 1 ? "its" : "their");
        e->count = duties->tunnels;
        if (c->pool->vpn_on)
            advise(e, PPN_NEXT(LIST_DEVICES),
                   "add each device again under a new name, so that it uses the VPN, and then "
                   "remove the "
                   "old one: see {next}");
        else
            advise(e, PPN_NEXT(VPN_ON),
                   "turn on the VPN, follow its instructions, and add the devices "
                   "again: {next}");
    }
    evaluate_vpn(c);
    if (duties->ports > 0) {
        struct what_if_effect *e = add(c, WHAT_IF_PORTS, false);
        say(e->text, "published ports or domains at its address would be unreachable: %u",
            duties->ports);
        e->count = duties->ports;
        advise(e, PPN_NEXT(LIST_PUBLISHED), "publish them on another machine too: see {next}");
    }
}

static void evaluate_stores(struct loss *c)
{
    uint32_t replicas = 0, backups = 0;
    for (uint32_t i = 0; i < c->pool->vm_count; i++) {
        const struct what_if_vm *vm = &c->pool->vms[i];
        replicas += vm->replica_node == c->lost && !has_only_this_replica(c, vm) &&
                    !needs_this_replica(c, vm);
        backups += c->pool->vms[i].backup_node == c->lost;
    }
    if (replicas > 0) {
        struct what_if_effect *e = add(c, WHAT_IF_REPLICAS, false);
        e->count = replicas;
        say(e->text, "replicas of other machines' VMs would be recreated where there is space: %u",
            replicas);
    }
    if (backups > 0)
        say(add(c, WHAT_IF_BACKUPS, false)->text,
            "backups would stop, because only %s can reach the backup destination", c->name);
}

/* Reports VMs left without a helper. They keep running until a reboot, because their keys are in
 * memory. */
static void evaluate_keys(struct loss *c)
{
    const struct what_if_vm *first = NULL;
    uint32_t count = 0;
    for (const struct what_if_vm *vm = c->pool->vms; vm < c->pool->vms + c->pool->vm_count; vm++) {
        if (!vm->info->config.demand.encrypted || !remains(c, vm->node) ||
            has_helper(c, vm, vm->node))
            continue;
        first = count++ == 0 ? vm : first;
    }
    if (first == NULL)
        return;
    struct what_if_effect *e = add(c, WHAT_IF_KEYS, false);
    e->needs_recovery_phrase = true;
    say(e->text,
        "no helper would be left for %s: after a reboot, %s%s would need the recovery phrase",
        c->pool->nodes[first->node].name, first->info->config.name,
        count > 1 ? " and other encrypted VMs" : "");
    e->count = count;
    advise(e, PPN_NEXT_OR(PPN_STEP(SHOW_ENCRYPTION), PPN_STEP(UNLOCK_PHRASE)),
           "keep the recovery phrase at hand ({other}), or add a helper: see {next}");
}

/* Names what a blocking effect puts at risk. */
static const char *subject_of(const struct what_if_effect *effect)
{
    static const char *const subjects[WHAT_IF_KINDS] = {
        [WHAT_IF_ORPHANS] = "the VMs of a revoked machine",
        [WHAT_IF_MISSING] = "a VM that is missing from its machine",
        [WHAT_IF_PIN] = "the newer state of a VM",
        [WHAT_IF_ADMIN_KEY] = "the only admin key",
        [WHAT_IF_RELAY] = "the only relay",
        [WHAT_IF_TUNNELS] = "the tunnels of phones and laptops",
        [WHAT_IF_VPN] = "the VPN"};
    return effect->vm != NULL ? effect->vm->config.name : subjects[effect->kind];
}

__attribute__((format(printf, 2, 3))) static void append(char text[static WHAT_IF_SENTENCE],
                                                         const char *format, ...)
{
    size_t used = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + used, WHAT_IF_SENTENCE - used, format, arguments);
    va_end(arguments);
}

void what_if_sentence(const char *node, const struct what_if_effect *effects, uint32_t count,
                      const struct what_if_effect *worst, char text[static WHAT_IF_SENTENCE])
{
    uint32_t named = 0, more_vms = 0;
    (void)snprintf(text, WHAT_IF_SENTENCE, "If %s fails, %s.", node,
                   worst->plain[0] != '\0' ? worst->plain : worst->text);
    for (const struct what_if_effect *e = effects; e < effects + count; e++) {
        if (!e->blocks || e == worst)
            continue;
        if (e->vm != NULL && named >= VMS_NAMED_MAX)
            more_vms++;
        else
            append(text, "%s%s", named++ == 0 ? " Also at risk: " : ", ", subject_of(e));
    }
    if (more_vms > 0)
        append(text, " and %u more VM%s", more_vms, more_vms == 1 ? "" : "s");
    if (named > 0)
        append(text, ".");
}

uint32_t what_if(const struct what_if_pool *pool, uint32_t lost, struct what_if_effect *effects,
                 uint32_t capacity)
{
    PPN_ASSERT(lost < pool->node_count);
    struct loss c = {.pool = pool,
                     .lost = lost,
                     .name = pool->nodes[lost].name,
                     .effects = effects,
                     .capacity = capacity};
    for (const struct what_if_vm *vm = pool->vms; vm < pool->vms + pool->vm_count; vm++) {
        if (vm->node == lost && has_replica(&c, vm))
            from_replica(&c, vm);
        else if (vm->node == lost || has_only_this_replica(&c, vm))
            without_replica(&c, vm);
        else if (needs_this_replica(&c, vm))
            from_failed_disk(&c, vm);
    }
    evaluate_orphans(&c);
    evaluate_newer_data(&c);
    evaluate_roles(&c);
    evaluate_relay(&c);
    evaluate_duties(&c);
    evaluate_stores(&c);
    evaluate_keys(&c);
    return c.count;
}
