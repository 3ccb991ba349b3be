// SPDX-License-Identifier: ISC
/* ppn recovery-points. */

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "lib/base/json.h"
#include "lib/base/step.h"

enum { TARGET_MAX = 512 };

static struct {
    const char *restore, *remove;
    bool allow_rented, keep_current;
    uint32_t grace_s;
    struct cli_task task;
} given;

static void print_points(const struct cli *cli, const json_t *points)
{
    static const char *const heads[] = {"NAME", ">AGE", "NODE", ">EXPIRES IN"};
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));

    for (size_t i = 0; i < json_array_size(points); i++) {
        const json_t *point = json_array_get(points, i);
        char age[CLI_TEXT_MAX], left[CLI_TEXT_MAX];
        cli_age_text(cli_now_ms() - cli_number(point, "data_unix_ms", 0), age);
        cli_age_text(cli_number(point, "expires_unix_ms", 0) - cli_now_ms(), left);
        cli_cell(&table, CLI_BOLD, "%s", cli_text(point, "name"));
        cli_cell(&table, CLI_PLAIN, "%s", age);
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(point, "node"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_flag(point, "pinned") ? "never" : left);
    }
    cli_table_print(cli, &table, stdout);
}

static void warn_of_unreachable(const json_t *answer)
{
    const json_t *names = json_object_get(answer, "unreachable");
    for (size_t i = 0; i < json_array_size(names); i++)
        (void)fprintf(stderr, "Could not check %s for recovery points.\n",
                      json_string_value(json_array_get(names, i)));
}

static int list(struct cli *cli, const char *target)
{
    json_auto_t *answer = NULL;
    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    if (code != CLI_OK || cli->json)
        return cli_finish(code);

    const json_t *points = json_object_get(answer, "recovery_points");
    if (json_array_size(points) > 0)
        print_points(cli, points);
    else
        (void)fprintf(stderr,
                      "No recovery points found. After a failover or a move, see also: ppn "
                      "snapshots %s\n",
                      cli->args[0]);
    warn_of_unreachable(answer);
    return cli_finish(CLI_OK);
}

static int restore(struct cli *cli, const char *vm, const json_t *point)
{
    char action[TARGET_MAX];
    int code = cli_confirm(cli, given.task.yes,
                           "Shut down %s and restore %s? The current disk is kept as a snapshot.",
                           cli->args[0], given.restore);
    if (code != CLI_OK)
        return code;

    (void)snprintf(action, sizeof(action), "recovery-points/%s/restore", given.restore);
    json_t *body = json_pack("{ss sb sI}", "node", cli_text(point, "node"), "allow_rented",
                             given.allow_rented, "grace_seconds", (json_int_t)given.grace_s);
    return cli_task_run_on(cli, &given.task, vm, action, body, NULL);
}

static int remove_point(struct cli *cli, const char *vm, const json_t *point)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
    int code = cli_confirm(cli, given.task.yes, "Permanently remove %s of %s?", given.remove,
                           cli->args[0]);
    if (code != CLI_OK)
        return code;

    (void)snprintf(target, sizeof(target), "/v1/copies/%s/recovery-points/%s?node=%s", vm,
                   given.remove, cli_text(point, "node"));
    code = cli_simple(cli, API_DELETE, target, NULL, &answer);
    if (code == CLI_OK && !cli->json)
        (void)printf("Removed %s.\n", given.remove);
    return cli_finish(code);
}

static int unpin(struct cli *cli, const json_t *entry)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
    int code = cli_confirm(cli, given.task.yes,
                           "Keep the current disk of %s, and delete its newer state in a week?",
                           cli->args[0]);
    if (code != CLI_OK)
        return code;

    (void)snprintf(target, sizeof(target), "/v1/trash/%s/unpin?node=%s", cli_text(entry, "id"),
                   cli_text(entry, "node"));
    code = cli_simple(cli, API_POST, target, NULL, &answer);
    if (code == CLI_OK && !cli->json)
        (void)printf("%s keeps its current disk. The newer state stays in the trash for a week, as "
                     "%s.\n",
                     cli->args[0], cli_text(entry, "name"));
    return code;
}

static int keep_current(struct cli *cli, const char *target)
{
    int code = CLI_OK;
    size_t found = 0;
    json_auto_t *points = cli_call(cli, API_GET, target, NULL, NULL, &code);
    json_auto_t *trash = points ? cli_call(cli, API_GET, "/v1/trash", NULL, NULL, &code) : NULL;
    const json_t *entries = json_object_get(trash, "vms");

    for (size_t i = 0; code == CLI_OK && i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        if (ppn_json_is(entry, "rewound_vm", cli_text(points, "vm_id"))) {
            code = unpin(cli, entry);
            found++;
        }
    }

    if (code == CLI_OK && found == 0)
        return cli_admin_failed(cli, PPN_ERROR_NOT_FOUND,
                                PPN_ADVISED(PPN_ERROR_NOT_FOUND, PPN_NEXT(STATUS),
                                            "no newer state of %s is waiting for a decision; see "
                                            "{next}",
                                            cli->args[0]));
    return cli_finish(code);
}

static int run(struct cli *cli)
{
    char target[TARGET_MAX];
    const char *name = given.restore != NULL ? given.restore : given.remove;
    if (given.restore != NULL && given.remove != NULL)
        return cli_usage(cli, "use either --restore or --remove");
    if (given.keep_current && name != NULL)
        return cli_usage(cli, "--keep-current cannot be combined with --restore or --remove");
    if (!cli_target(target, sizeof(target), "vms", cli->args[0], "/recovery-points"))
        return cli_usage(cli, "the VM's name is too long");
    if (given.keep_current)
        return keep_current(cli, target);
    if (name == NULL)
        return list(cli, target);

    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, target, NULL, NULL, &code);
    const json_t *point = ppn_json_item(json_object_get(answer, "recovery_points"), "name", name);
    if (answer == NULL)
        return code;
    if (point == NULL) {
        warn_of_unreachable(answer);
        return cli_admin_failed(
            cli, PPN_ERROR_NOT_FOUND,
            PPN_ADVISED(PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_RECOVERY_POINTS, cli->args[0]),
                        "%s has no recovery point %s; see {next}", cli->args[0], name));
    }

    const char *vm = cli_text(answer, "vm_id");
    return given.restore != NULL ? restore(cli, vm, point) : remove_point(cli, vm, point);
}

static const struct cli_option options[] = {
    {"--restore NAME", "restore this recovery point, saving the current disk as a snapshot first",
     .text = &given.restore},
    {"--allow-rented", "with --restore: trust a recovery point that is on a rented machine",
     .flag = &given.allow_rented},
    {"--grace TIME", "with --restore: force the VM off if it has not shut down after TIME",
     CLI_TIME(1, UINT32_MAX), .number = &given.grace_s,
     .error = "--grace needs a time such as 10s or 5m"},
    {"--remove NAME", "remove this recovery point to free disk space", .text = &given.remove},
    {"--keep-current",
     "if the VM's disk has gone back to an older state, keep that disk and let the newer state "
     "expire",
     .flag = &given.keep_current},
    CLI_TASK_OPTIONS(&given.task),
    {0}};

CLI_COMMAND(
    cli_recovery_points, "recovery-points", "VM [--restore NAME | --remove NAME | --keep-current]",
    "Lists or restores earlier states of a VM's replica", .run = run, .options = options,
    .arguments = {1, 1, "/v1/vms"},
    .examples = "ppn recovery-points web\nppn recovery-points web --restore recovery-5c1e09af\n");
