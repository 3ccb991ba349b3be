// SPDX-License-Identifier: ISC
#include <string.h>
#include <unistd.h>

#include "lib/model/rights.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_effects.h"

enum { TARGET_MAX = 512 };

struct wish {
    const char *who;
    uint32_t rights;
    bool own; /* it is not rented any more */
    bool yes;
};

static const struct {
    uint32_t right;
    const char *with, *without;
} sentences[] = {
    {PPN_RIGHT_HOST, "It runs VMs for other members.", "It runs no VMs."},
    {PPN_RIGHT_OPERATE, "Its users can manage all VMs of the pool.",
     "Its users can manage only the VMs that were created from it or that run on it."},
    {PPN_RIGHT_RELAY, "It may relay traffic for others.", "It does not relay traffic for others."},
    {PPN_RIGHT_RENTED, "It is rented: its provider can read all its data.",
     "It is your own machine."},
};

int cli_add_right(const struct cli_arg *arg)
{
    char text[PPN_RIGHTS_TEXT];
    uint32_t rights = cli_take_rights(arg->cli->body);
    if (strcmp(arg->name, "rented") == 0)
        rights = (rights & PPN_RIGHT_RELAY) | PPN_RIGHTS_RENTED;
    else
        rights |= PPN_RIGHT_RELAY;
    (void)json_object_set_new(arg->cli->body, "rights", json_string(ppn_rights_text(rights, text)));
    return CLI_OK;
}

int cli_on_rented(struct cli *cli, bool *rented)
{
    json_t *node;
    size_t index;
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &code);
    *rented = answer == NULL;
    json_array_foreach(json_object_get(answer, "nodes"), index, node)
    {
        if (cli_flag(node, "self"))
            *rented = (cli_take_rights(node) & PPN_RIGHT_RENTED) != 0;
    }
    return code;
}

/* A machine stays rented unless --own is given. Asks for confirmation before a rented machine gets
 * more rights, because its provider could then read private VMs, or read and delete all VMs. */
static int confirm(struct cli *cli, struct wish *wish, const char *name, uint32_t old)
{
    char answer[16] = "";
    if (!wish->own)
        wish->rights |= old & PPN_RIGHT_RENTED;
    bool rented = ((old | wish->rights) & PPN_RIGHT_RENTED) != 0;
    bool operates = (wish->rights & ~old & PPN_RIGHT_OPERATE) != 0;
    bool owned = (old & ~wish->rights & PPN_RIGHT_RENTED) != 0;
    if (!rented || (!operates && !owned))
        return CLI_OK;
    (void)fprintf(stderr, "%s is a rented machine.%s%s", name,
                  operates ? " With the `operate` permission, its provider could read and delete "
                             "all VMs of the pool."
                           : "",
                  owned ? " As your own machine, it would also run private VMs, and its provider "
                          "could read them."
                        : "");
    if (wish->yes || cli->json || isatty(STDIN_FILENO) != 1) {
        (void)fprintf(stderr, wish->yes ? "\n" : " Add --yes to do it anyway.\n");
        return wish->yes ? CLI_OK : CLI_REFUSED;
    }
    (void)fprintf(stderr, " Do it anyway? [y/N] ");
    return fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y')
               ? CLI_OK
               : CLI_REFUSED;
}

static int unknown(const char *who)
{
    (void)fprintf(stderr, "ppn rights: no member is called %s; see ppn nodes\n", who);
    return CLI_NOT_FOUND;
}

static int told(struct cli *cli, const char *name, uint32_t rights)
{
    char text[PPN_RIGHTS_TEXT];
    ppn_rights_text(rights, text);
    if (cli->json) {
        cli_print_json(json_pack("{s:i,s:s,s:s}", "schema", 1, "name", name, "rights", text));
        return CLI_OK;
    }
    (void)printf("%s: %s\n", name, text);
    for (size_t i = 0; i < sizeof(sentences) / sizeof(sentences[0]); i++)
        (void)printf("  %s\n",
                     (rights & sentences[i].right) != 0 ? sentences[i].with : sentences[i].without);
    return CLI_OK;
}

static int sign_here(struct cli *cli, const struct cli_keys *keys, struct wish *wish)
{
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS};
    const struct admission_member *member = NULL;
    struct cli_admin admin;
    char name[PPN_NAME_MAX + 1] = "";
    int code = cli_admin_open(cli, keys, &admin);
    if (code == CLI_OK && admission_node_find(admin.log, wish->who, &entry.as.rights.node))
        member = admission_member_by_id(admin.log, &entry.as.rights.node);
    if (code == CLI_OK)
        code =
            member == NULL ? unknown(wish->who) : confirm(cli, wish, member->name, member->rights);
    if (code == CLI_OK) {
        (void)ppn_text_copy(name, sizeof(name), member->name);
        entry.as.rights.rights = wish->rights;
        code = cli_admin_sign(cli, &admin, &entry);
    }
    cli_admin_close(&admin);
    return code == CLI_OK ? told(cli, name, wish->rights) : code;
}

static int by_node(struct cli *cli, struct wish *wish, bool set)
{
    char target[TARGET_MAX], text[PPN_RIGHTS_TEXT];
    json_t *node, *found = NULL, *done;
    size_t index;
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &code);
    if (answer == NULL)
        return code;
    json_array_foreach(json_object_get(answer, "nodes"), index, node)
    {
        if (cli_node_meant(node, wish->who))
            found = node;
    }
    uint32_t old = cli_take_rights(found);
    const char *name = cli_text(found, "name");
    if (found == NULL)
        code = unknown(wish->who);
    else if (set)
        code = confirm(cli, wish, name, old);
    if (code == CLI_OK && set && !cli_target(target, sizeof(target), "nodes", wish->who, "/rights"))
        code = cli_usage(cli, "the name is too long");
    if (code == CLI_OK && set)
        code = cli_own_key(cli);
    if (code == CLI_OK && set) {
        ppn_rights_text(wish->rights, text);
        done = cli_call(cli, API_POST, target, json_pack("{s:s}", "rights", text), NULL, &code);
        json_decref(done);
    }
    if (code == CLI_OK)
        code = told(cli, name, set ? wish->rights : old);
    return code;
}

static struct cli_keys keys;
static struct wish wish;

static int cmd_rights(struct cli *cli)
{
    bool set = cli->arg_count == 2;
    wish.who = cli->args[0];
    if (set && ppn_rights_parse(cli->args[1], &wish.rights) != PPN_OK)
        return cli_usage(
            cli,
            "LIST must be none, or any of host, operate, relay and rented, separated by commas");
    if (wish.own && (!set || (wish.rights & PPN_RIGHT_RENTED) != 0))
        return cli_usage(cli, "--own needs a list of permissions without \"rented\"");
    json_t *ports = set ? cli_ports_before(cli) : NULL;
    int code =
        set && cli_signs_here(cli, &keys) ? sign_here(cli, &keys, &wish) : by_node(cli, &wish, set);
    cli_ports_name(cli, ports);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"LIST", .help =
                 "the machine's new permissions: none, or any of host, operate, relay and rented, "
                 "separated by commas; a rented machine stays rented unless you add --own"},
    {"--own", "mark a rented machine as your own", .flag = &wish.own},
    {"--yes", "do not ask for confirmation before giving a rented machine more permissions",
     .flag = &wish.yes},
    CLI_SIGNING_OPTIONS(&keys),
    {0}};

CLI_COMMAND(cli_rights, "rights", "NODE [LIST [--own] [--yes]] [--key FILE]...",
            "Shows or sets what a machine is allowed to do in the pool", .run = cmd_rights,
            .options = options,
            .arguments = {1, 2, "/v1/nodes|host,operate host,rented host,operate,relay none"},
            .examples = "ppn rights attic host,operate\n");
