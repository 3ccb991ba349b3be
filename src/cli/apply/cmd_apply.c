// SPDX-License-Identifier: ISC
/* ppn apply reads the file, checks all of it, shows the differences, and only then changes VMs. */

#include <fcntl.h>
#include <unistd.h>

#include "cli/apply/apply_check.h"
#include "cli/apply/apply_execute.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_tags.h"
#include "lib/base/assert.h"
#include "services/app/core/recipe_yaml.h"

/* There is a plan and an outcome for each VM in the file. */
struct application {
    struct apply_file file;
    struct apply_plan *plans;
    struct apply_outcome *outcomes;
};

static bool dry_run, may_restart;

/* ---- output ---- */

static const char *action_of(const struct apply_plan *plan)
{
    bool restarts = may_restart && plan->needs_restart;

    if (plan->listed == NULL)
        return "create";
    return apply_plan_is_empty(plan) && !restarts ? "none" : "change";
}

static void print_differences(const json_t *differences)
{
    for (size_t i = 0; i < json_array_size(differences); i++) {
        const json_t *difference = json_array_get(differences, i);
        const char *from = cli_text(difference, "from"), *to = cli_text(difference, "to");
        const char *sign = from[0] == '\0' ? "+" : to[0] == '\0' ? "-" : "~";
        (void)printf("  %s %s: %s%s%s\n", sign, cli_text(difference, "option"), from,
                     sign[0] == '~' ? " -> " : "", to);
    }
}

static void print_plan(const struct cli *cli, const char *name, const struct apply_plan *plan)
{
    if (strcmp(action_of(plan), "none") == 0)
        return;
    (void)printf("%s%s %s%s\n", cli_colour(cli, CLI_BOLD), action_of(plan), name,
                 cli_colour(cli, CLI_PLAIN));

    print_differences(plan->differences);
    if (may_restart && plan->needs_restart)
        (void)puts("  ! restart");
}

/* Points out where the pool differs from the file in a way that ppn apply leaves alone. */
static void print_warnings(struct cli *cli, const struct apply_vm *vm,
                           const struct apply_plan *plan)
{
    const char *required = cli_text(vm->fields, "required_node");
    const char *node = cli_text(plan->listed, "node");
    char size[CLI_TEXT_MAX];

    if (plan->listed != NULL && required[0] != '\0' && strcmp(required, node) != 0)
        (void)fprintf(stderr, "Warning: %s stays on %s until you run: ppn move %s %s\n", vm->name,
                      node, vm->name, required);
    if (ppn_json_is(plan->listed, "state", "lost"))
        (void)fprintf(stderr, "Warning: %s is on %s, which is not responding.\n", vm->name, node);

    cli_size_text((uint64_t)cli_number(plan->listed, "disk_bytes", 0), size);
    if (plan->disk_is_larger)
        (void)fprintf(stderr, "Warning: %s keeps its %s disk, because disks cannot shrink.\n",
                      vm->name, size);

    cli_warn_about_labels(cli, vm->name, json_object_get(plan->change, "labels"));
}

static bool is_partial(const struct apply_outcome *outcome)
{
    return outcome->code != CLI_OK && outcome->changed && !dry_run;
}

/* A new array with the differences that a failure has left. */
static json_t *remaining(const struct apply_plan *plan, const struct apply_outcome *outcome)
{
    if (outcome->code == CLI_OK)
        return json_array();
    return json_incref(outcome->remaining != NULL ? outcome->remaining : plan->differences);
}

static void print_outcome(const char *name, const struct apply_plan *plan,
                          const struct apply_outcome *outcome)
{
    json_auto_t *left = remaining(plan, outcome);

    if (is_partial(outcome)) {
        (void)printf("%s was %s, but a later step failed%s\n", name,
                     plan->listed == NULL ? "created" : "changed",
                     json_array_size(left) > 0 ? ". These changes remain:" : ".");
        print_differences(left);
    }
    if (outcome->needs_restart)
        (void)printf("%s needs a restart to use its new settings; add --restart, or run: ppn "
                     "restart %s\n",
                     name, name);
}

static void print_summary(const struct application *all)
{
    size_t created = 0, changed = 0, failed = 0, partial = 0;

    for (size_t i = 0; i < all->file.count; i++) {
        const struct apply_outcome *outcome = &all->outcomes[i];
        bool done = outcome->changed && outcome->code == CLI_OK;
        partial += is_partial(outcome);
        failed += outcome->code != CLI_OK && !is_partial(outcome);
        created += done && all->plans[i].listed == NULL;
        changed += done && all->plans[i].listed != NULL;
        print_outcome(all->file.vms[i].name, &all->plans[i], outcome);
    }

    (void)printf(dry_run ? "Dry run: %zu to create, %zu to change, %zu unchanged"
                         : "%zu created, %zu changed, %zu unchanged",
                 created, changed, all->file.count - created - changed - failed - partial);
    if (failed > 0)
        (void)printf(", %zu not applied", failed);
    if (partial > 0)
        (void)printf(", %zu partly applied", partial);
    (void)puts(".");
}

static void print_report(const struct application *all)
{
    json_t *vms = json_array();
    bool changed = false;

    for (size_t i = 0; i < all->file.count; i++) {
        const struct apply_plan *plan = &all->plans[i];
        const struct apply_outcome *outcome = &all->outcomes[i];
        changed |= outcome->changed;
        (void)json_array_append_new(
            vms,
            json_pack("{s:s, s:s, s:O, s:b, s:b, s:b, s:b, s:o, s:b}", "name",
                      all->file.vms[i].name, "action", action_of(plan), "differences",
                      plan->differences, "restarted", outcome->restarted, "needs_restart",
                      outcome->needs_restart, "failed", outcome->code != CLI_OK, "partial",
                      is_partial(outcome), "remaining", remaining(plan, outcome), "checked", true));
    }

    cli_print_json(json_pack("{s:i, s:b, s:b, s:o}", "schema", API_SCHEMA, "dry_run", dry_run,
                             "changed", changed, "vms", vms));
}

/* ---- applying ---- */

static int first_failure(const struct application *all)
{
    for (size_t i = 0; i < all->file.count; i++)
        if (all->outcomes[i].code != CLI_OK)
            return all->outcomes[i].code;
    return CLI_OK;
}

static void report_refusals(struct application *all)
{
    struct cli *cli = all->file.cli;

    for (size_t i = 0; i < all->file.count; i++) {
        const struct apply_vm *vm = &all->file.vms[i];
        const struct apply_plan *plan = &all->plans[i];

        apply_locate(&all->file, plan->line);
        if (plan->refusal.code != PPN_OK)
            all->outcomes[i].code =
                cli_failed(cli, &(struct api_client_failure){.failure = plan->refusal});
        else if (plan->unplaced != NULL && vm->request.dry_run)
            all->outcomes[i].code =
                cli_fail(cli, PPN_ERROR_NO_CANDIDATE, CLI_NO_ADVICE, "no machine can run %s (%s)",
                         vm->name, json_string_value(plan->unplaced));
    }
}

/* A new VM that fits on no machine is tried first, so that a refusal ends the run before anything
 * changes. It is worth trying because an interrupted run may have reserved the space for this same
 * VM. */
static void try_unplaced(struct application *all)
{
    for (size_t i = 0; i < all->file.count; i++) {
        if (all->plans[i].unplaced == NULL || first_failure(all) != CLI_OK)
            continue;
        apply_locate(&all->file, all->file.vms[i].line);
        apply_execute_creation(&all->file, &all->file.vms[i], &all->outcomes[i]);
    }
}

/* Predicts the outcome for a VM that needs no steps, or whose steps are only shown. */
static void predict(const struct apply_plan *plan, struct apply_outcome *outcome)
{
    outcome->changed = dry_run && strcmp(action_of(plan), "none") != 0;
    outcome->restarted = dry_run && may_restart && plan->needs_restart;
    outcome->needs_restart = !may_restart && plan->needs_restart;
}

/* If the run ends early, a VM may still wait for the ports of its group. */
static void abandon_groups(struct application *all, const size_t *groups)
{
    for (size_t i = 0; i < all->file.count; i++)
        if (all->outcomes[i].code == CLI_OK && all->outcomes[groups[i]].code == CLI_NO_DAEMON &&
            json_array_size(all->outcomes[i].remaining) > 0)
            all->outcomes[i].code = CLI_NO_DAEMON;
}

/* Returns the exit code of the first VM that fails. */
static int apply_all(struct application *all)
{
    size_t *groups = apply_groups(&all->file, all->plans);

    report_refusals(all);
    try_unplaced(all);
    int stop = dry_run ? CLI_OK : first_failure(all);

    for (size_t i = 0; i < all->file.count; i++) {
        const struct apply_vm *vm = &all->file.vms[i];
        struct apply_outcome *outcome = &all->outcomes[i];

        apply_locate(&all->file, vm->line);
        if (vm->request.dry_run || !apply_has_work(vm, &all->plans[i], may_restart))
            predict(&all->plans[i], outcome);
        else if (stop == CLI_OK)
            apply_execute(&all->file, all->plans, groups, all->outcomes, i);
        else if (outcome->code == CLI_OK)
            outcome->code = stop;
        stop = outcome->code == CLI_NO_DAEMON ? CLI_NO_DAEMON : stop;
    }

    abandon_groups(all, groups);
    free(groups);
    return first_failure(all);
}

/* The steps share their code with commands that print a result. Here these results are progress
 * messages, so they go to standard error. */
static int apply_with_progress(struct application *all)
{
    struct cli *cli = all->file.cli;
    bool json = cli->json;
    int output = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);

    (void)dup2(STDERR_FILENO, STDOUT_FILENO);
    cli->json = false;
    int code = apply_all(all);
    cli->json = json;

    (void)fflush(stdout);
    (void)dup2(output, STDOUT_FILENO);
    (void)close(output);
    return code;
}

static int check(struct application *all)
{
    struct apply_pool pool = {0};
    bool has_ports = false;

    all->plans = calloc(all->file.count + 1, sizeof(*all->plans));
    all->outcomes = calloc(all->file.count + 1, sizeof(*all->outcomes));
    PPN_ASSERT(all->plans != NULL && all->outcomes != NULL);
    for (size_t i = 0; i < all->file.count; i++) {
        all->file.vms[i].request.dry_run |= dry_run;
        has_ports |= all->file.vms[i].ports != NULL;
    }

    int code = apply_pool_fetch(all->file.cli, has_ports, &pool);
    if (code == CLI_OK)
        code = apply_check(&all->file, &pool, all->plans);

    apply_pool_free(&pool);
    return code;
}

static int show_and_apply(struct application *all)
{
    struct cli *cli = all->file.cli;

    for (size_t i = 0; i < all->file.count && !cli->json; i++)
        print_plan(cli, all->file.vms[i].name, &all->plans[i]);
    (void)fflush(stdout);
    for (size_t i = 0; i < all->file.count; i++)
        print_warnings(cli, &all->file.vms[i], &all->plans[i]);

    int code = apply_with_progress(all);
    if (cli->json)
        print_report(all);
    else
        print_summary(all);
    return code;
}

static int cmd_apply(struct cli *cli)
{
    struct application all = {
        .file = {.cli = cli, .path = cli->args[0], .may_restart = may_restart}};
    char *text;
    size_t size;

    if (!cli_read_file(all.file.path, APP_YAML_FILE_MAX, &text, &size))
        return CLI_FAILED;

    int code = apply_file_read(&all.file, ppn_slice(text, size)) ? check(&all) : CLI_USAGE;
    if (code == CLI_OK)
        code = show_and_apply(&all);
    else
        (void)fputs("Nothing was changed.\n", stderr);

    for (size_t i = 0; all.plans != NULL && i < all.file.count; i++) {
        apply_plan_free(&all.plans[i]);
        json_decref(all.outcomes[i].remaining);
    }
    apply_file_free(&all.file);
    free(all.plans);
    free(all.outcomes);
    free(text);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--dry-run", "check the file against the pool and show the differences, but change nothing",
     .flag = &dry_run},
    {"--restart", "restart running VMs whose new settings take effect only at the next start",
     .flag = &may_restart},
    {0}};

CLI_COMMAND(cli_apply, "apply", "FILE [--dry-run] [--restart]",
            "Creates and changes VMs to match a YAML file", .run = cmd_apply, .options = options,
            .arguments = {1, 1, ":files"},
            .note = "FILE (- for standard input) has a map \"vms\" from names to settings: image, "
                    "ports, backup, and the long options of ppn run. For example: vms: {web: "
                    "{image: debian-13, memory: 2G, tags: [shop], ports: [\"8080:80\"]}}. VMs and "
                    "settings that the file does not mention stay as they are.",
            .examples = "ppn apply pool.yaml --dry-run\nppn apply pool.yaml --restart\n");
