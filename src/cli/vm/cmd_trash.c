// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/common/cli.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_request.h"
#include "cli/common/cli_task.h"
#include "cli/sign/cli_admin.h"
#include "cli/vm/cli_shutdown.h"

/* Removing VMs, and the trash from which they come back. */

enum { TARGET_MAX = 512, POLL_MS = 100 };
enum { RESTART_PATIENCE_S = 20 }; /* for a daemon that ended before its answer */

struct said {
    bool yes, lost, purge;
    const char *node, *name; /* NULL: not given */
};

static struct said given;

static int refuse_f(const struct cli_arg *arg)
{
    return cli_usage(arg->cli, "there is no -f: use --yes to skip the confirmation, and run \"ppn "
                               "kill\" first to avoid waiting for the guest");
}

static bool said_yes(void)
{
    char answer[16] = "";
    return fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}

/* Asks about each VM that exists; one that does not is refused by the node. */
static bool confirmed(const json_t *vms, const char *name, bool lost)
{
    size_t index;
    json_t *vm;
    json_array_foreach(vms, index, vm)
    {
        const char *state = cli_text(vm, "state");
        bool off = strcmp(state, "stopped") == 0 || strcmp(state, "failed") == 0;
        if (!cli_vm_meant(vm, name))
            continue;
        const char *copy = cli_text(vm, "copy_state");
        if (lost && (strcmp(copy, "current") == 0 || strcmp(copy, "behind") == 0))
            (void)fprintf(stderr,
                          "%s has a replica, which \"ppn takeover %s\" can start. Give up the VM "
                          "and its replica anyway? [y/N] ",
                          name, cli_text(vm, "node"));
        else if (lost)
            (void)fprintf(
                stderr,
                "%s is %s on %s. Free its name? It stays off if that machine comes back. [y/N] ",
                name, state, cli_text(vm, "node"));
        else if (given.purge)
            (void)fprintf(stderr, "%s is %s on %s. Delete it and its disk permanently? [y/N] ", name,
                          state, cli_text(vm, "node"));
        else if (strcmp(state, "paused") == 0)
            (void)fprintf(stderr,
                          "%s is paused on %s, so it cannot shut down, and will lose any unwritten "
                          "data. Force it off and move it to the trash? [y/N] ",
                          name, cli_text(vm, "node"));
        else
            (void)fprintf(stderr, "%s is %s on %s. %s it to the trash? [y/N] ", name, state,
                          cli_text(vm, "node"), off ? "Put" : "Shut it down and move");
        return said_yes();
    }
    return true;
}

static int call_one(struct cli *cli, enum api_method method, const char *folder, const char *name,
                    const char *rest, json_t *body)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
    if (!cli_target(target, sizeof(target), folder, name, rest)) {
        json_decref(body);
        return cli_usage(cli, "\"%.40s...\" is too long for a name", name);
    }
    return cli_simple(cli, method, target, body, &answer);
}

/* An older disk of the same VM may lie in the trash of another node. */
static bool is_in_trash(struct cli *cli, const json_t *vm)
{
    struct api_client_call call = {.method = API_GET, .target = "/v1/trash"};
    struct api_client_failure failure;
    char *text = NULL;
    bool found = false;
    json_auto_t *answer =
        cli_request(cli, &call, &text, &failure) == PPN_OK ? json_loads(text, 0, NULL) : NULL;
    const json_t *vms = json_object_get(answer, "vms");
    for (size_t i = 0; i < json_array_size(vms); i++)
        found |= cli_vm_meant(json_array_get(vms, i), cli_text(vm, "id")) &&
                 strcmp(cli_text(json_array_get(vms, i), "node"), cli_text(vm, "node")) == 0;
    free(text);
    return found;
}

static bool arrives_in_trash(struct cli *cli, const json_t *vm)
{
    for (int waited_ms = 0; waited_ms < RESTART_PATIENCE_S * 1000; waited_ms += POLL_MS) {
        if (is_in_trash(cli, vm))
            return true;
        (void)nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    }
    return false;
}

/* If the answer is lost, the trash tells whether it worked. vm: as it was listed, or NULL. */
static int ask_to_remove(struct cli *cli, const char *name, const json_t *vm)
{
    char target[TARGET_MAX], *text = NULL;
    struct api_client_call call = {.method = API_DELETE, .target = target};
    struct api_client_failure failure;
    if (!cli_target(target, sizeof(target), "vms", name, ""))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", name);
    if (cli_request(cli, &call, &text, &failure) == PPN_OK) {
        json_t *answer = json_loads(text, 0, NULL);
        if (cli->json)
            (void)fputs(text, stdout);
        else
            cli_copy_warning(answer);
        json_decref(answer);
        free(text);
        return CLI_OK;
    }
    if (vm == NULL || !cli_answer_is_lost(&failure) || !arrives_in_trash(cli, vm))
        return cli_request_failed(cli, &call, &failure);
    if (cli->json)
        cli_print_json(
            json_pack("{si sb ss}", "schema", API_SCHEMA, "ok", true, "message", "removed"));
    return CLI_OK;
}

/* The VM's node shuts the guest down, and continues if this command is interrupted. */
static int remove_one(struct cli *cli, const char *name)
{
    bool off = true;
    json_auto_t *vms = cli_fetch_list(cli, "/v1/vms");
    const json_t *vm = NULL;
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(vms); i++)
        if (cli_vm_meant(json_array_get(vms, i), name) && count++ == 0)
            vm = json_array_get(vms, i);
    int code = ask_to_remove(cli, name, count == 1 ? vm : NULL);
    if (count == 1 && code == CLI_OK) /* the node answers before a slow guest is off */
        off = cli_wait_until_off(cli, cli_text(vm, "id"));
    if (code == CLI_OK && !cli->json && off)
        (void)printf("%s removed; \"ppn trash restore %s\" brings it back within 7 days. It is "
                     "deleted sooner if its machine's disk is full, or if new VMs need the space\n",
                     name, name);
    else if (code == CLI_OK && !cli->json)
        (void)printf("%s is still shutting down, and will be moved to the trash when it is off\n",
                     name);
    return code;
}

/* Makes a request about a listed VM, and prints nothing. */
static enum ppn_error ask_about(struct cli *cli, enum api_method method, const char *folder,
                                const json_t *vm, const char *rest,
                                struct api_client_failure *failure)
{
    char target[TARGET_MAX];
    struct api_client_call call = {.method = method, .target = target};

    (void)cli_target(target, sizeof(target), folder, cli_text(vm, "id"), rest);
    return cli_request(cli, &call, NULL, failure);
}

/* The disk is deleted by id and node, because the trash may hold other disks of the same name. */
static int purge_one(struct cli *cli, const char *name)
{
    struct api_client_failure failure;
    char target[TARGET_MAX], rest[TARGET_MAX];
    int code = CLI_OK;

    if (!cli_target(target, sizeof(target), "vms", name, ""))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", name);
    json_auto_t *answer = cli_call(cli, API_GET, target, NULL, NULL, &code);
    const json_t *vm = json_object_get(answer, "vm");
    if (vm == NULL)
        return code;

    /* The removal comes first, so that a refusal leaves the VM running. */
    if (ask_about(cli, API_DELETE, "vms", vm, "", &failure) != PPN_OK)
        return cli_failed(cli, &failure);
    (void)ask_about(cli, API_POST, "vms", vm, "/kill", &failure);

    /* A VM that has never run is deleted without passing through the trash. */
    (void)snprintf(rest, sizeof(rest), "?node=%s", cli_text(vm, "node"));
    if (!cli_wait_until_off(cli, cli_text(vm, "id")))
        return cli_fail(cli, PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_TRASH),
                        "%s is still stopping, and will be moved to the trash; see {next}", name);
    (void)arrives_in_trash(cli, vm);
    enum ppn_error error = ask_about(cli, API_DELETE, "trash", vm, rest, &failure);
    if (error != PPN_OK && error != PPN_ERROR_NOT_FOUND)
        return cli_failed(cli, &failure);
    if (error != PPN_OK && ask_about(cli, API_GET, "vms", vm, "", &failure) != PPN_ERROR_NOT_FOUND)
        return cli_fail(cli, PPN_ERROR_TIMEOUT, PPN_NEXT(LIST_TRASH),
                        "%s is not deleted yet, and will be moved to the trash; see {next}", name);

    if (cli->json)
        cli_print_json(json_pack("{si sb ss}", "schema", API_SCHEMA, "ok", true, "message", "deleted"));
    else
        (void)printf("%s deleted\n", name);
    return CLI_OK;
}

static int cmd_rm(struct cli *cli)
{
    if (given.purge && given.lost)
        return cli_usage(cli, "--purge needs the VM's machine, so it cannot be combined with --lost");

    bool yes = given.yes || isatty(STDIN_FILENO) != 1 || cli->json;
    int code = given.lost ? cli_own_key(cli) : CLI_OK;
    if (code != CLI_OK)
        return cli_finish(code);
    json_auto_t *list = yes ? NULL : cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    for (int i = 0; i < cli->arg_count && (yes || list != NULL); i++) {
        if (!yes && !confirmed(json_object_get(list, "vms"), cli->args[i], given.lost)) {
            (void)fprintf(stderr, "%s stays.\n", cli->args[i]);
            continue;
        }
        int one = given.lost ? call_one(cli, API_POST, "vms", cli->args[i], "/lost", NULL)
                  : given.purge ? purge_one(cli, cli->args[i])
                             : remove_one(cli, cli->args[i]);
        if (one == CLI_OK && !cli->json && given.lost)
            (void)printf("%s is given up, and its name is free. If its machine comes back, \"ppn "
                         "trash\" shows it\n",
                         cli->args[i]);
        code = code == CLI_OK ? one : code;
    }
    return cli_finish(code);
}

static const struct cli_option rm_options[] = {
    CLI_YES_OPTION(&given.yes),
    {"--purge", "force the VM off and delete it permanently, instead of keeping it in the trash",
     .flag = &given.purge},
    {"--lost",
     "remove a VM whose machine is lost: free its name, and keep the VM off if the machine returns",
     .flag = &given.lost},
    CLI_FORCE_OPTION,
    {"-f", .take = refuse_f},
    {0}};

CLI_COMMAND(cli_rm, "rm", "VM... [--purge] [--lost] [--yes]",
            "Shuts VMs down and moves them and their disks to the trash", .run = cmd_rm,
            .options = rm_options, .arguments = {1, CLI_MANY, "/v1/vms|..."},
            .examples = "ppn rm web\n");

/* Such a disk may have changes that exist nowhere else, so it is deleted only by name. */
static bool is_diverged(const json_t *vm)
{
    return strcmp(cli_text(vm, "divergence"), "confirmed") == 0;
}

static int list(struct cli *cli)
{
    static const char *const heads[] = {"NAME",        "NODE", "IMAGE", ">DISK",
                                        ">DELETED IN", "ID",   "NOTE"};
    struct cli_table table;
    json_t *answer, *vm;
    size_t index;
    int code = cli_simple(cli, API_GET, "/v1/trash", NULL, &answer);
    if (answer == NULL)
        return code;
    const json_t *vms = json_object_get(answer, "vms");
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(vms, index, vm)
    {
        char disk[CLI_TEXT_MAX];
        long long hours = (long long)cli_number(vm, "trash_hours", 0);
        cli_size_text((uint64_t)cli_number(vm, "disk_bytes", 0), disk);
        cli_cell(&table, CLI_BOLD, "%s", cli_text(vm, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(vm, "node"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(vm, "image"));
        cli_cell(&table, CLI_PLAIN, "%s", disk);
        if (is_diverged(vm))
            cli_cell(&table, CLI_PLAIN, "%s", "never");
        else
            cli_cell(&table, CLI_PLAIN, hours < 48 ? "%lldh" : "%lldd",
                     hours < 48 ? hours : hours / 24);
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(vm, "id"));
        cli_cell(&table, CLI_DIM, "%s", cli_text(vm, "reason"));
    }
    if (!cli->json && json_array_size(vms) > 0)
        cli_table_print(cli, &table, stdout);
    else
        free(table.cells);
    if (!cli->json && json_array_size(vms) == 0)
        (void)fputs("The trash is empty.\n", stderr);
    json_decref(answer);
    return cli_finish(CLI_OK);
}

/* Appends "?node=NAME" if a node was given. */
static const char *query(const struct said *said, const char *rest, char text[static TARGET_MAX])
{
    (void)snprintf(text, TARGET_MAX, "%s%s%s", rest, said->node != NULL ? "?node=" : "",
                   said->node != NULL ? said->node : "");
    return text;
}

/* If the node has to copy a large disk first, it answers with a task. */
static int restore_one(struct cli *cli, const struct said *said, const char *vm)
{
    char rest[TARGET_MAX], target[TARGET_MAX];
    int code = CLI_OK;
    if (!cli_target(target, sizeof(target), "trash", vm, query(said, "/restore", rest)))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", vm);

    json_t *body = said->name != NULL ? json_pack("{s:s}", "name", said->name) : NULL;
    json_auto_t *answer = cli_call(cli, API_POST, target, body, NULL, &code);
    const json_t *task = json_object_get(answer, "task");
    if (task != NULL) {
        json_auto_t *ended = NULL;
        code = cli_task_follow(cli, &(struct cli_task){.quiet = true}, task, &ended);
        (void)json_object_set(answer, "vm", json_object_get(json_object_get(ended, "result"), "vm"));
        (void)json_object_del(answer, "task");
    }

    if (code == CLI_OK && cli->json)
        cli_print_json(json_incref(answer));
    else
        cli_copy_warning(answer);

    const char *mac = cli_text(json_object_get(answer, "vm"), "lan_mac");
    if (code == CLI_OK && !cli->json && mac[0] != '\0')
        (void)fprintf(stderr, "Its MAC address on the LAN is %s.\n", mac);
    return code;
}

static int restore(struct cli *cli, const struct said *said)
{
    int code = CLI_OK;
    if (said->name != NULL && cli->arg_count > 2)
        return cli_usage(cli, "--name: for one VM at a time");
    for (int i = 1; i < cli->arg_count; i++) {
        const char *name = said->name != NULL ? said->name : cli->args[i];
        int one = restore_one(cli, said, cli->args[i]);
        if (one == CLI_OK && !cli->json)
            (void)printf("%s is back, stopped; \"ppn start %s\" starts it\n", name, name);
        code = code == CLI_OK ? one : code;
    }
    return cli_finish(code);
}

/* How many VMs in the trash are meant by this word, and the first of them. */
static size_t matches(const json_t *vms, const char *word, const struct said *said,
                      const json_t **first)
{
    size_t index, count = 0;
    json_t *vm;
    json_array_foreach(vms, index, vm)
    {
        if (!cli_vm_meant(vm, word) ||
            (said->node != NULL && strcmp(cli_text(vm, "node"), said->node) != 0))
            continue;
        *first = count++ == 0 ? vm : *first;
    }
    return count;
}

static int delete_one(struct cli *cli, const json_t *vm, bool yes)
{
    char rest[TARGET_MAX];
    const struct said there = {.node = cli_text(vm, "node")};
    if (!yes) {
        (void)fprintf(stderr, "Delete the disk of %s on %s permanently? [y/N] ",
                      cli_text(vm, "name"), cli_text(vm, "node"));
        if (!said_yes())
            return CLI_OK;
    }
    int code =
        call_one(cli, API_DELETE, "trash", cli_text(vm, "id"), query(&there, "", rest), NULL);
    if (code == CLI_OK && !cli->json)
        (void)printf("%s deleted\n", cli_text(vm, "name"));
    return code;
}

static int delete_named(struct cli *cli, const json_t *vms, const char *word,
                        const struct said *said)
{
    const json_t *vm = NULL;
    size_t count = matches(vms, word, said, &vm);
    if (count == 1)
        return delete_one(cli, vm, said->yes);
    if (count == 0)
        (void)fprintf(stderr, "ppn trash: no VM %s in the trash; see ppn trash\n", word);
    else
        (void)fprintf(stderr,
                      "ppn trash: %zu VMs named %s are in the trash; use the id that ppn trash "
                      "shows, or --node\n",
                      count, word);
    return count == 0 ? CLI_NOT_FOUND : CLI_REFUSED;
}

/* Deletes those named, or all. */
static int empty(struct cli *cli, const struct said *said)
{
    int code = CLI_OK;
    size_t index;
    json_t *vm;
    if (!said->yes && isatty(STDIN_FILENO) != 1)
        return cli_usage(cli, "this deletes disks permanently: add --yes");
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/trash", NULL, NULL, &code);
    const json_t *vms = json_object_get(answer, "vms");
    for (int i = 1; i < cli->arg_count && answer != NULL; i++) {
        int one = delete_named(cli, vms, cli->args[i], said);
        code = code == CLI_OK ? one : code;
    }
    if (cli->arg_count == 1) {
        json_array_foreach(vms, index, vm)
        {
            if (said->node != NULL && strcmp(cli_text(vm, "node"), said->node) != 0)
                continue;
            if (is_diverged(vm)) {
                (void)fprintf(stderr,
                              "Skipped %s, which may have changes that exist nowhere else. To "
                              "delete it, give its name.\n",
                              cli_text(vm, "name"));
                continue;
            }
            int one = delete_one(cli, vm, said->yes);
            code = code == CLI_OK ? one : code;
        }
    }
    return cli_finish(code);
}

static int cmd_trash(struct cli *cli)
{
    if (cli->arg_count == 0)
        return list(cli);
    if (strcmp(cli->args[0], "empty") == 0)
        return empty(cli, &given);
    if (strcmp(cli->args[0], "restore") == 0 && cli->arg_count > 1)
        return restore(cli, &given);
    return cli_usage(cli, "expected \"trash\", \"trash restore VM...\" or \"trash empty [VM...]\"");
}

static const struct cli_option trash_options[] = {
    {"--name NAME", "with restore: give the VM this name", .text = &given.name},
    {"--node NODE", "use only the trash on NODE", .text = &given.node},
    {"--yes", "with empty: do not ask for confirmation", .flag = &given.yes},
    {0}};

CLI_COMMAND(cli_trash, "trash", "[restore VM... | empty [VM...]]",
            "Lists, restores or permanently deletes removed VMs", .run = cmd_trash,
            .options = trash_options, .arguments = {0, CLI_MANY, "restore empty"},
            .examples = "ppn trash restore web\n");
