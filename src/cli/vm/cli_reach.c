// SPDX-License-Identifier: ISC
#include "cli/vm/cli_reach.h"

#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/vm/cli_publish.h"
#include "lib/model/vm_group.h"

enum { TARGET_MAX = 512, NAMES_MAX = 8, NAME_TEXT = 64, LIST_TEXT = NAMES_MAX * NAME_TEXT + 96 };

void cli_reach_fetch(struct cli *cli, json_t *vm)
{
    char target[TARGET_MAX];
    bool fits = cli_target(target, sizeof(target), "vms", cli_text(vm, "id"), "/reach");
    json_auto_t *answer = fits ? cli_fetch(cli, target) : NULL;
    json_t *reach = json_object_get(answer, "reach");

    if (answer != NULL || cli_text(vm, "ipv6")[0] == '\0')
        (void)json_object_set(vm, "reach", reach != NULL ? reach : json_null());
}

/* Writes "shop", "shop and db", or "shop, db and 3 more". The items are texts, or have a name. */
static const char *list_text(const json_t *items, char text[static LIST_TEXT])
{
    size_t count = json_array_size(items), size = 0;

    text[0] = '\0';
    for (size_t i = 0; i < count && i < NAMES_MAX; i++) {
        const json_t *item = json_array_get(items, i);
        const char *separator = i + 1 == count ? " and " : ", ";
        size += (size_t)snprintf(
            text + size, LIST_TEXT - size, "%s%.*s", i == 0 ? "" : separator, NAME_TEXT,
            json_is_string(item) ? json_string_value(item) : cli_text(item, "name"));
    }
    if (count > NAMES_MAX)
        (void)snprintf(text + size, LIST_TEXT - size, " and %zu more", count - NAMES_MAX);
    return text;
}

/* ---- who can reach the VM ---- */

static void show_lan_clients(const struct cli *cli, const json_t *vm, const json_t *interface)
{
    long long vlan = cli_number(interface, "vlan", 0);

    if (!cli_flag(interface, "connected"))
        return;
    if (vlan != 0)
        cli_fact(cli, "reached", CLI_PLAIN,
                 "by everybody on VLAN %lld, on all its ports; your router decides who else", vlan);
    else
        cli_fact(cli, "reached", CLI_PLAIN, "by everybody in the LAN of %s, on all its ports%s",
                 cli_text(vm, "node"),
                 cli_flag(interface, "tags") ? "; the guest can also join any VLAN there" : "");
}

static void show_pool_clients(const struct cli *cli, const json_t *vm, const json_t *reach)
{
    const json_t *vms = json_object_get(reach, "vms"), *people = json_object_get(reach, "people");
    const char *group = cli_text(vm, "group"), *plural = json_array_size(vms) == 1 ? "" : "s";
    const char *own = cli_flag(reach, "devices") ? "your machines and devices" : "your machines";
    bool on_lan = cli_flag(json_object_get(reach, "lan_interface"), "connected");
    char names[LIST_TEXT];

    if (cli_flag(reach, "rented"))
        cli_fact(cli, "reached", CLI_PLAIN, "by %s; its provider can read it", own);
    else if (json_array_size(vms) == 0)
        cli_fact(cli, "reached", CLI_PLAIN, "by %s, and no VM%s%s", own,
                 cli_flag(reach, "complete") ? "" : " that this machine may list",
                 on_lan ? ", except through the LAN" : "");
    else if (ppn_group_isolates(group))
        cli_fact(cli, "reached", CLI_YELLOW, "by %s, and the VM%s %s", own, plural,
                 list_text(vms, names));
    else
        cli_fact(cli, "reached", CLI_PLAIN, "by %s, and the VM%s %s of the %s%s", own, plural,
                 list_text(vms, names), group[0] != '\0' ? "group " : "default group", group);

    if (json_array_size(people) > 0)
        cli_fact(cli, "reached", CLI_PLAIN, "by the devices of %s", list_text(people, names));
}

static void show_separated(const struct cli *cli, const json_t *reach, const char *cause,
                           const char *why)
{
    const json_t *separated = json_object_get(reach, "separated");
    json_auto_t *chosen = json_array();
    char names[LIST_TEXT];

    for (size_t i = 0; i < json_array_size(separated); i++)
        if (ppn_json_is(json_array_get(separated, i), "cause", cause))
            (void)json_array_append(chosen, json_array_get(separated, i));
    if (json_array_size(chosen) > 0)
        cli_fact(cli, "blocked", CLI_YELLOW, "to and from %s of its group: %s",
                 list_text(chosen, names), why);
}

static void show_group_limits(const struct cli *cli, const json_t *vm, const json_t *reach)
{
    if (cli_flag(reach, "rented"))
        return;

    show_separated(cli, reach, "rented", "a VM on a rented machine is in no group");
    show_separated(cli, reach, "permission",
                   "a machine without the `operate` permission does not know both VMs");
    if (cli_flag(reach, "crowded"))
        cli_fact(cli, "blocked", CLI_YELLOW,
                 "to and from some VMs of its group: the groups on %s are too large",
                 cli_text(vm, "node"));
    if (!cli_flag(reach, "complete"))
        cli_fact(cli, "note", CLI_PLAIN,
                 "this machine cannot list all VMs, so the group may have more");
}

/* ---- what the VM can reach ---- */

static void add(json_t *list, bool wanted, const char *text)
{
    if (wanted)
        (void)json_array_append_new(list, json_string(text));
}

static void show_networks(const struct cli *cli, const json_t *reach)
{
    const json_t *interface = json_object_get(reach, "lan_interface");
    long long vlan = cli_number(interface, "vlan", 0);
    bool disconnected = interface != NULL && !cli_flag(interface, "connected");
    bool has_vms = json_array_size(json_object_get(reach, "vms")) > 0;
    char lan[NAME_TEXT] = "your LAN", all[NAME_TEXT] = "your whole LAN", text[LIST_TEXT];
    json_auto_t *open = json_array();

    if (vlan != 0) {
        (void)snprintf(lan, sizeof(lan), "VLAN %lld", vlan);
        (void)snprintf(all, sizeof(all), "all of VLAN %lld", vlan);
    }
    add(open, ppn_json_is(reach, "lan", "all"), all);
    add(open, ppn_json_is(reach, "lan", "all") && vlan != 0,
        "whatever your router allows from there");
    add(open, ppn_json_is(reach, "internet", "all"), "the internet");
    add(open, has_vms, "the VMs of its group");

    bool offline = ppn_json_is(reach, "internet", "none"),
         off_lan = ppn_json_is(reach, "lan", "none");
    bool any = json_array_size(open) > 0;
    const char *negation = any ? ", but not " : "not ";
    if (any || offline || off_lan)
        cli_fact(cli, "reaches", disconnected ? CLI_YELLOW : CLI_PLAIN, "%s%s%s%s%s%s",
                 list_text(open, text), offline || off_lan ? negation : "",
                 offline ? "the internet" : "", offline && off_lan ? " or " : "",
                 off_lan ? lan : "", disconnected ? ": its LAN interface is disconnected" : "");
}

static void show_blocked_rule(const struct cli *cli, const json_t *vm, const json_t *rule,
                              const char *target)
{
    /* A cause is about the owner of the address, or else about the VM's machine. */
    static const struct {
        const char *cause, *before, *after;
    } texts[] = {
        {"machine", "the address belongs to the pool's machine ", ""},
        {"lan-interface", "the address belongs to the VM ", "; put both VMs in one group"},
        {"published-port", "the address belongs to the VM ", "; put both VMs in one group"},
        {"other-lan", "", " is on another network, or has a new router (see --outbound-here)"},
        {"no-router", "", " has not found its router"},
        {"too-many", "", " has too many rules"}};
    const char *owner = cli_text(rule, "owner");

    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++) {
        if (!ppn_json_is(rule, "cause", texts[i].cause))
            continue;
        cli_fact(cli, "blocked", CLI_YELLOW, "the rule for %s does not apply: %s%s%s", target,
                 texts[i].before, owner[0] != '\0' ? owner : cli_text(vm, "node"), texts[i].after);
        return;
    }
    cli_fact(cli, "blocked", CLI_YELLOW, "the rule for %s does not apply%s", target,
             ppn_json_is(rule, "cause", "vm-range") ? ": the pool's VMs use that range" : "");
}

static void show_rule(const struct cli *cli, const json_t *vm, const json_t *rule)
{
    const json_t *skips = json_object_get(rule, "skips");
    const char *router = cli_text(vm, "outbound_router");
    long long port = cli_number(rule, "port", 0);
    char target[NAME_TEXT], text[LIST_TEXT];

    if (port != 0)
        (void)snprintf(target, sizeof(target), "port %lld of %s", port, cli_text(rule, "range"));
    else
        (void)snprintf(target, sizeof(target), "all ports of %s", cli_text(rule, "range"));

    if (cli_flag(rule, "applies"))
        cli_fact(cli, "reaches", CLI_PLAIN, "%s, on the network of the router %.*s%s%s", target,
                 (int)strcspn(router, "@"), router,
                 json_array_size(skips) > 0 ? "; the rule skips the pool's own " : "",
                 list_text(skips, text));
    else
        show_blocked_rule(cli, vm, rule, target);
}

void cli_reach_show(const struct cli *cli, const json_t *vm, const json_t *ports)
{
    const json_t *reach = json_object_get(vm, "reach"), *rules = json_object_get(reach, "rules");

    if (!json_is_object(reach)) {
        cli_fact(cli, "reached", CLI_PLAIN,
                 reach != NULL ? "by nobody: it has no network"
                               : "unknown: ppn-node did not say, and may need an upgrade");
        cli_publish_show(cli, ports, vm);
        return;
    }

    show_lan_clients(cli, vm, json_object_get(reach, "lan_interface"));
    show_pool_clients(cli, vm, reach);
    cli_publish_show(cli, ports, vm);
    show_networks(cli, reach);
    for (size_t i = 0; i < json_array_size(rules); i++)
        show_rule(cli, vm, json_array_get(rules, i));
    show_group_limits(cli, vm, reach);
}
