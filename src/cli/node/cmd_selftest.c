// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "lib/os/os_clock.h"

static struct cli_task task;
static bool last;

static void print_steps(const struct cli *cli, const json_t *steps)
{
    int width = 0;
    for (size_t i = 0; i < json_array_size(steps); i++) {
        int length = (int)strlen(cli_text(json_array_get(steps, i), "node"));
        width = length > width ? length : width;
    }

    for (size_t i = 0; i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);
        const char *result = cli_text(step, "result");
        enum cli_colour colour = strcmp(result, "passed") == 0   ? CLI_GREEN
                                 : strcmp(result, "failed") == 0 ? CLI_RED
                                                                 : CLI_YELLOW;
        (void)printf("%s%-7s%s  %-12s  %-*s  %s\n", cli_colour(cli, colour), result,
                     cli_colour(cli, CLI_PLAIN), cli_text(step, "step"), width,
                     cli_text(step, "node"), CLI_ADVISED(cli, step, "text"));
    }
}

static void add_flag(struct cli_table *table, const json_t *machine, const char *key)
{
    bool works = cli_flag(machine, key);

    cli_cell(table, works ? CLI_PLAIN : CLI_YELLOW, "%s", works ? "yes" : "no");
}

static void print_machines(const struct cli *cli, const json_t *machines)
{
    static const char *const heads[] = {"MACHINE", "KVM", "KERNEL WIREGUARD", "LARGE PACKETS",
                                        ">DISK FLUSH"};
    struct cli_table table;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));

    for (size_t i = 0; i < json_array_size(machines); i++) {
        const json_t *machine = json_array_get(machines, i);
        double flush_ms = json_number_value(json_object_get(machine, "flush_ms"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(machine, "node"));
        add_flag(&table, machine, "kvm");
        add_flag(&table, machine, "kernel_wireguard");
        if (cli_flag(machine, "large_packets_tested"))
            add_flag(&table, machine, "large_packets");
        else
            cli_cell(&table, CLI_DIM, "not tested");
        if (flush_ms > 0)
            cli_cell(&table, CLI_PLAIN, "%.1f ms", flush_ms);
        else
            cli_cell(&table, CLI_DIM, "not tested");
    }
    cli_table_print(cli, &table, stdout);
}

static void print_result(const struct cli *cli, const json_t *result)
{
    const json_t *steps = json_object_get(result, "steps");
    size_t skipped = 0;
    for (size_t i = 0; i < json_array_size(steps); i++)
        skipped += ppn_json_is(json_array_get(steps, i), "result", "skipped");

    print_steps(cli, steps);
    (void)putchar('\n');
    print_machines(cli, json_object_get(result, "machines"));

    if (!cli_flag(result, "passed"))
        (void)puts("\nThe self-test did not pass.");
    else if (skipped == 0)
        (void)puts("\nThe self-test passed.");
    else
        (void)printf("\nThe self-test passed, but skipped %zu %s.\n", skipped,
                     skipped == 1 ? "step" : "steps");
}

static int show_last(struct cli *cli)
{
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/selftest", NULL, NULL, &code);
    const json_t *result = json_object_get(answer, "selftest");
    char age[CLI_TEXT_MAX];
    if (answer == NULL)
        return code;
    if (result == NULL)
        return cli_fail(cli, PPN_ERROR_NOT_FOUND, CLI_NO_ADVICE,
                        "no self-test has run on this machine; run \"ppn selftest\"");

    if (cli->json) {
        cli_print_json(json_incref(answer));
    } else {
        cli_age_text(os_clock_wall().unix_ms - cli_number(result, "finished", 0) * 1000, age);
        (void)printf("Age of this result: %s\n\n", age);
        print_result(cli, result);
    }
    return cli_finish(cli_flag(result, "passed") ? CLI_OK : CLI_FAILED);
}

static int run(struct cli *cli)
{
    json_auto_t *finished = NULL;
    if (last)
        return show_last(cli);

    task.quiet = !cli->json && !task.detach;
    int code = cli_task_run(cli, &task, "/v1/selftest", NULL, &finished);
    const json_t *result = json_object_get(json_object_get(finished, "result"), "selftest");
    if (task.quiet && result != NULL)
        print_result(cli, result);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--last", "show the result of the last self-test on this machine, without running a new one",
     .flag = &last},
    CLI_DETACH_OPTION(&task),
    {0}};

CLI_COMMAND(cli_selftest, "selftest", "[--last]",
            "Tests the pool and its hardware with small, disposable VMs", .run = run,
            .options = options, .examples = "ppn selftest\n");
