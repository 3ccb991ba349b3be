// SPDX-License-Identifier: ISC
#include "cli/vm/ls_filter.h"

#include <fnmatch.h>

#include "cli/common/cli_print.h"
#include "cli/vm/cli_tags.h"
#include "lib/base/json.h"
#include "lib/input/name.h"

/* Collects the values of a repeated option in an array of cli->body. */
static int take_choice(const struct cli_arg *arg)
{
    json_t *earlier = json_object_get(arg->cli->body, arg->option->key);
    char name[PPN_NAME_MAX + 1];

    if (!input_known_name(arg->value, name))
        return cli_usage(arg->cli, "--%s: \"%.70s\" is not a valid name", arg->name, arg->value);

    json_t *choices = earlier != NULL ? json_incref(earlier) : json_array();
    (void)json_array_append_new(choices, json_string(name));
    return cli_put(arg, choices);
}

static int take_state(const struct cli_arg *arg)
{
    bool known = strcasecmp(arg->value, "booting") == 0;

    for (enum ppn_vm_state state = 0; state <= PPN_VM_UNKNOWN; state++)
        known |= strcasecmp(arg->value, ppn_vm_state_name(state)) == 0;
    if (known)
        return take_choice(arg);

    return cli_usage(arg->cli, "--state: expected one of: %s", arg->option->complete);
}

const struct cli_option ls_filter_options[] = {
    {"--tag TAG", "list only VMs with this tag; if repeated, they must have all of these tags",
     CLI_TAGS("tags")},
    {"--node NODE", "list only VMs on this machine (repeatable)", .take = take_choice,
     .key = "node"},
    {"--group NAME", "list only VMs in this group (repeatable)", .take = take_choice,
     .key = "group"},
    {"--state STATE", "list only VMs in this state (repeatable); running includes booting",
     .take = take_state, .key = "state",
     .complete = "running booting starting waiting stopping stopped paused failed damaged lost"},
    {0}};

static bool allows(const struct cli *cli, const char *key, const char *value)
{
    const json_t *choices = json_object_get(cli->body, key);

    return choices == NULL || ppn_json_has(choices, value);
}

static bool matches_name(const struct cli *cli, const json_t *vm)
{
    for (int i = 0; i < cli->arg_count; i++)
        if (cli_vm_meant(vm, cli->args[i]) ||
            fnmatch(cli->args[i], cli_text(vm, "name"), FNM_CASEFOLD) == 0)
            return true;
    return cli->arg_count == 0;
}

static bool is_selected(const struct cli *cli, const json_t *vm)
{
    const json_t *tags = json_object_get(cli->body, "tags");
    const char *group = cli_text(vm, "group"), *state = cli_text(vm, "state");
    bool booting = strcmp(state, "running") == 0 && !cli_flag(vm, "ready");

    for (size_t i = 0; i < json_array_size(tags); i++)
        if (!ppn_json_has(json_object_get(vm, "tags"), json_string_value(json_array_get(tags, i))))
            return false;

    return matches_name(cli, vm) && allows(cli, "node", cli_text(vm, "node")) &&
           allows(cli, "group", group[0] != '\0' ? group : "default") &&
           (allows(cli, "state", state) || (booting && allows(cli, "state", "booting")));
}

bool ls_is_filtered(const struct cli *cli)
{
    return cli->arg_count > 0 || json_object_size(cli->body) > 0;
}

void ls_filter(const struct cli *cli, json_t *vms)
{
    for (size_t i = json_array_size(vms); i > 0; i--)
        if (!is_selected(cli, json_array_get(vms, i - 1)))
            (void)json_array_remove(vms, i - 1);
}
