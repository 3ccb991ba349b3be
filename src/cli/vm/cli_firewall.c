// SPDX-License-Identifier: ISC
#include "cli/vm/cli_firewall.h"

#include <string.h>

#include "cli/common/cli_print.h"
#include "lib/model/firewall.h"

/* ---- options ---- */

static int take_rule(const struct cli_arg *arg)
{
    const json_t *before = json_object_get(arg->cli->body, arg->option->key);
    char rules[PPN_OUTBOUND_TEXT] = "";
    struct ppn_failure why;

    enum ppn_error error = PPN_OK;
    for (size_t i = 0; !error && i < json_array_size(before); i++) {
        const json_t *rule = json_array_get(before, i);
        error = ppn_outbound_add(rules, json_string_value(rule), json_string_length(rule), &why);
    }
    if (error || ppn_outbound_add(rules, arg->value, strlen(arg->value), &why) != PPN_OK)
        return cli_usage(arg->cli, "--%s \"%.70s\": %s", arg->name, arg->value, why.text);

    struct ppn_outbound_rules all = ppn_outbound_rules(rules);
    json_t *array = json_array();
    for (uint32_t i = 0; i < all.count; i++) {
        ppn_outbound_text(all.list[i], rules);
        (void)json_array_append_new(array, json_string(rules));
    }
    return cli_put(arg, array);
}

#define OUTBOUND .take = take_rule, .key = "outbound"
#define INTERNET .key = "no_internet", .error = "give --internet or --no-internet, not both"

const struct cli_option cli_firewall_options[] = {
    {"--outbound RULE",
     "let the VM reach ADDRESS[/BITS][:PORT] on your LAN, such as 192.168.1.50:9100 (repeatable)",
     OUTBOUND},
    {"--no-internet", "keep the VM off the internet, apart from what --outbound lists", INTERNET,
     .json = "true"},
    {0}};

const struct cli_option cli_firewall_change_options[] = {
    {"--outbound RULE",
     "let the VM reach ADDRESS[/BITS][:PORT] on your LAN (repeatable; replaces all earlier rules)",
     OUTBOUND},
    {"--no-outbound", "remove all outbound rules", .key = "outbound", .json = "[]"},
    {"--outbound-here",
     "apply the outbound rules on the LAN that the VM's machine is on now, such as after a change "
     "of router",
     .key = "outbound_router", .json = "\"\""},
    {"--no-internet", "keep the VM off the internet, apart from what --outbound lists", INTERNET,
     .json = "true"},
    {"--internet", "let the VM reach the internet again", INTERNET, .json = "false"},
    {0}};

void cli_outbound_text(const json_t *rules, char *text, size_t capacity)
{
    text[0] = '\0';
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const char *rule = json_string_value(json_array_get(rules, i));
        size_t size = strlen(text);
        (void)snprintf(text + size, capacity - size, "%s%s", i > 0 ? ", " : "",
                       rule != NULL ? rule : "?");
    }
}

void cli_firewall_advise(const json_t *body, const json_t *vm)
{
    const char *router = cli_text(vm, "outbound_router");

    if (ppn_router_valid(router) && (json_object_get(body, "outbound") != NULL ||
                                     json_object_get(body, "outbound_router") != NULL))
        (void)fprintf(stderr, "The outbound rules apply only on the network of the router %.*s.\n",
                      (int)strcspn(router, "@"), router);
}
