// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

enum { SENTENCE_MAX = 2048 };

struct wish {
    struct cli_task task;
    const char *node; /* NULL: placement chooses */
    bool dry_run, restart;
};

static bool is_way(const json_t *plan, const char *way)
{
    return strcmp(cli_text(plan, "way"), way) == 0;
}

/* A note has no full stop of its own. */
static void print_note(FILE *out, const char *note)
{
    char text[SENTENCE_MAX];
    (void)snprintf(text, sizeof(text), "Note: %s.", note);
    cli_clean(text);
    (void)fprintf(out, "%s\n", text);
}

static void print_plan(FILE *out, const json_t *plan)
{
    static const char *const parts[][2] = {
        {"image_bytes", "its image"}, {"disk_bytes", "its disk"}, {"memory_bytes", "its memory"}};
    char how[SENTENCE_MAX], size[CLI_TEXT_MAX];
    const char *lead = "To send: ";
    const json_t *notes = json_object_get(plan, "notes");
    if (is_way(plan, "restart"))
        (void)snprintf(how, sizeof(how), "with one restart, because %s", cli_text(plan, "why"));
    else
        (void)snprintf(how, sizeof(how), "%s",
                       is_way(plan, "live") ? "live, without a restart" : "while it is off");
    cli_clean(how);
    (void)fprintf(out, "%s goes from %s to %s %s.\n", cli_text(plan, "vm"), cli_text(plan, "from"),
                  cli_text(plan, "to"), how);
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        int64_t bytes = cli_number(plan, parts[i][0], 0);
        if (bytes <= 0)
            continue;
        cli_size_text((uint64_t)bytes, size);
        (void)fprintf(out, "%s%s (%s)", lead, parts[i][1], size);
        lead = ", ";
    }
    if (lead[0] == ',')
        (void)fputs(".\n", out);
    for (size_t i = 0; i < json_array_size(notes); i++)
        if (json_is_string(json_array_get(notes, i)))
            print_note(out, json_string_value(json_array_get(notes, i)));
}

static int begin(struct cli *cli, const struct wish *wish, const char *target, const json_t *plan)
{
    bool restarts = is_way(plan, "restart");
    print_plan(stderr, plan);
    int code = cli_confirm(cli, wish->task.yes || wish->restart || !restarts,
                           "Move %s, and restart it once?", cli_text(plan, "vm"));
    if (code != CLI_OK)
        return code;
    /* It goes where the plan said, and is restarted only if the plan said so. */
    json_t *body = json_pack("{ss sb sb}", "node", cli_text(plan, "to"), "restart", wish->restart,
                             "allow_restart", restarts);
    return cli_task_run(cli, &wish->task, target, body, NULL);
}

static int run(struct cli *cli, int argc, char **argv)
{
    enum { DRY_RUN = CLI_LONG, RESTART };
    static const struct option options[] = {{"dry-run", no_argument, NULL, DRY_RUN},
                                            {"restart", no_argument, NULL, RESTART},
                                            CLI_TASK_OPTIONS};
    struct wish wish = {0};
    char target[API_TARGET_MAX];
    int code = CLI_OK;
    for (int option; (option = cli_task_getopt(cli, &wish.task, argc, argv, "", options)) != -1;) {
        wish.dry_run |= option == DRY_RUN;
        wish.restart |= option == RESTART;
    }
    if (!cli_arguments(cli, argc, 1, 2))
        return cli->exit;
    wish.node = optind + 1 < argc ? argv[optind + 1] : NULL;
    json_t *body =
        json_pack("{sb sb ss*}", "dry_run", true, "restart", wish.restart, "node", wish.node);
    if (body == NULL || (wish.node != NULL && wish.node[0] == '\0') ||
        !cli_target(target, sizeof(target), "vms", argv[optind], "/move")) {
        json_decref(body);
        return cli_usage(cli, "give the name of a VM, and perhaps that of a node");
    }
    json_t *answer = cli_call(cli, API_POST, target, body, NULL, &code);
    const json_t *plan = json_object_get(answer, "plan");
    if (answer == NULL)
        return code;
    if (!wish.dry_run)
        code = begin(cli, &wish, target, plan);
    else if (cli->json)
        cli_print_json(json_incref(answer));
    else
        print_plan(stdout, plan);
    json_decref(answer);
    return cli_finish(code);
}

const struct cli_command cli_move = {
    .name = "move",
    .synopsis = "VM [NODE] [--dry-run] [--restart] [--yes] [--detach]",
    .summary = "move a VM to another machine, live if the CPUs allow it",
    .options = "  NODE             where it goes; without it, the best node that fits\n"
               "  --dry-run        only say where it would go, how, and how much is sent\n"
               "  --restart        do not move it live: copy it while it runs, then restart it "
               "once\n" CLI_YES_HELP CLI_DETACH_HELP,
    .run = run,
    .group = CLI_GROUP_VMS,
    .examples = "ppn move web attic\nppn move web --dry-run\n",
    .complete = "/v1/vms|/v1/nodes"};
