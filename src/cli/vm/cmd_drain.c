// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_only_copies.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/vm/move_plan.h"

/* What the drain or the reboot of a node would do. */
struct preview {
    bool reboots;     /* moves only running VMs, only live, and never to a rented machine */
    bool encrypted;   /* the node has an encrypted VM */
    json_t *plans;    /* the plan of each move */
    json_t *left;     /* VMs that cannot move: {"id", "name", "why"} */
    json_t *restarts; /* ids of the VMs that need a restart */
    json_t *rented;   /* ids of the VMs that go to a rented machine */
    json_t *usb;      /* ids of the VMs that lose a USB device */
    json_t *moving;   /* ids of the VMs that have a plan */
    json_t *what_if;  /* what exists only on a node that is drained, or NULL */
};

/* Asks for a dry run of the VM's move. A refusal is recorded in `left`, and is not an error. */
static void plan_move(struct cli *cli, const json_t *vm, struct preview *preview)
{
    char target[API_TARGET_MAX], *text = NULL;
    struct api_client_failure failure = {
        .failure = {PPN_ERROR_INVALID, "the move could not be planned"}};
    struct api_client_call call = {
        .method = API_POST, .target = target, .body = json_pack("{sb}", "dry_run", true)};
    json_auto_t *answer = NULL;
    if (cli_target(target, sizeof(target), "vms", cli_text(vm, "id"), "/move") &&
        api_client_do(cli_api(cli), &call, &text, &failure) == PPN_OK)
        answer = json_loads(text, 0, NULL);
    json_t *plan = json_object_get(answer, "plan");
    if (preview->reboots && (cli_plan_is(plan, "restart") || cli_flag(plan, "to_rented"))) {
        (void)ppn_fail(&failure.failure, PPN_ERROR_REFUSED, "%s",
                       cli_flag(plan, "to_rented") ? "only a rented machine could take it"
                                                   : cli_text(plan, "why"));
        plan = NULL;
    }
    cli_clean(failure.failure.text);
    if (plan == NULL)
        (void)json_array_append_new(preview->left,
                                    json_pack("{ss ss ss}", "id", cli_text(vm, "id"), "name",
                                              cli_text(vm, "name"), "why", failure.failure.text));
    else
        (void)json_array_append(preview->plans, plan);
    if (plan != NULL)
        (void)json_array_append(preview->moving, json_object_get(vm, "id"));
    if (cli_plan_is(plan, "restart"))
        (void)json_array_append(preview->restarts, json_object_get(vm, "id"));
    if (cli_flag(plan, "to_rented"))
        (void)json_array_append(preview->rented, json_object_get(vm, "id"));
    if (cli_flag(plan, "loses_usb"))
        (void)json_array_append(preview->usb, json_object_get(vm, "id"));
    json_decref((json_t *)call.body);
    free(text);
}

static const json_t *find_node(const json_t *answer, const char *who)
{
    const json_t *nodes = json_object_get(answer, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        if (ppn_json_is(node, "name", who) || ppn_json_is(node, "id", who) ||
            ppn_json_is(node, "fingerprint", who))
            return node;
    }
    return NULL;
}

static bool runs(const json_t *vm)
{
    const char *state = cli_text(vm, "state");
    return strcmp(state, "starting") == 0 || strcmp(state, "running") == 0 ||
           strcmp(state, "paused") == 0;
}

static int make_preview(struct cli *cli, const char *who, struct preview *preview)
{
    struct api_client_failure failure = {0};
    int code = CLI_OK;
    json_auto_t *nodes = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &code);
    const json_t *node = find_node(nodes, who);
    json_auto_t *answer =
        node != NULL ? cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code) : NULL;
    const json_t *vms = json_object_get(answer, "vms");
    if (nodes != NULL && node == NULL) {
        (void)ppn_fail(&failure.failure, PPN_ERROR_NOT_FOUND,
                       "no machine is called %.64s; see ppn nodes%s", who,
                       preview->reboots ? ". For a VM: ppn restart VM" : "");
        code = cli_failed(cli, &failure);
    }
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        if (!ppn_json_is(vm, "node_id", cli_text(node, "id")))
            continue;
        preview->encrypted |= cli_flag(vm, "encrypted");
        if (!preview->reboots || runs(vm))
            plan_move(cli, vm, preview);
    }
    if (answer != NULL && !preview->reboots)
        preview->what_if = cli_only_copies_fetch(cli, cli_text(node, "id"));
    return code;
}

static void print_preview(const struct cli *cli, FILE *out, const struct preview *preview)
{
    for (size_t i = 0; i < json_array_size(preview->plans); i++)
        cli_plan_print(out, json_array_get(preview->plans, i));
    for (size_t i = 0; i < json_array_size(preview->left); i++) {
        const json_t *vm = json_array_get(preview->left, i);
        (void)fprintf(out, "%s cannot move%s: %s\n", cli_text(vm, "name"),
                      preview->reboots ? ", so it is shut down and started again" : "",
                      cli_text(vm, "why"));
    }
    if (json_array_size(preview->plans) + json_array_size(preview->left) == 0)
        (void)fputs("There is no VM to move.\n", out);
    (void)cli_only_copies_print(cli, out, preview->what_if, preview->moving);
    if (!preview->reboots && json_array_size(preview->plans) > 0)
        (void)fputs("A VM that moves may leave its old disk on this machine as its replica.\n",
                    out);
}

static int begin(struct cli *cli, const struct cli_task *task, const char *target,
                 const struct preview *preview)
{
    size_t restarts = json_array_size(preview->restarts), rented = json_array_size(preview->rented);
    print_preview(cli, stderr, preview);
    int code = cli_confirm(cli, task->yes || restarts == 0,
                           "Move them, and restart %zu of them once?", restarts);
    if (code == CLI_OK)
        code = cli_confirm(cli, task->yes || rented == 0, "Move %zu of them to a rented machine?",
                           rented);
    size_t losing = json_array_size(preview->usb);
    if (code == CLI_OK)
        code = cli_confirm(cli, task->yes || losing == 0,
                           "Move %zu of them away from their USB devices?", losing);
    if (code != CLI_OK)
        return code;
    return cli_task_run(cli, task, target,
                        json_pack("{sO sO sO*}", "restart_vms", preview->restarts, "rented_vms",
                                  preview->rented, "usb_loss_vms",
                                  losing > 0 ? preview->usb : NULL),
                        NULL);
}

/* Without a helper, a machine cannot unlock its encrypted VMs automatically after a reboot. */
static void warn_of_phrase(struct cli *cli, const char *who)
{
    json_auto_t *state = cli_fetch(cli, "/v1/encryption");
    if (ppn_json_is(find_node(state, who), "opens", "paper"))
        (void)fputs("No other machine can help it to unlock encrypted VMs. After the reboot, they "
                    "will wait for the recovery phrase.\n",
                    stderr);
}

static int begin_reboot(struct cli *cli, const struct cli_task *task, const char *target,
                        const struct preview *preview, bool shut_down)
{
    print_preview(cli, stderr, preview);
    int code = cli_confirm(cli, task->yes, "Reboot it?");
    if (code != CLI_OK)
        return code;
    json_t *ids = json_array();
    for (size_t i = 0; i < json_array_size(preview->left); i++)
        (void)json_array_append(ids, json_object_get(json_array_get(preview->left, i), "id"));
    return cli_task_run(cli, task, target,
                        json_pack("{so sb}", "shutdown_vms", ids, "allow_shutdown", shut_down),
                        NULL);
}

static struct cli_task task;
static bool dry_run, shut_down;

static int run(struct cli *cli)
{
    bool reboots = strcmp(cli->command->name, "reboot") == 0;
    char target[API_TARGET_MAX];
    if (!cli_target(target, sizeof(target), "nodes", cli->args[0], reboots ? "/reboot" : "/drain"))
        return cli_usage(cli, "give the name of a machine");
    struct preview preview = {reboots,      false,        json_array(), json_array(), json_array(),
                              json_array(), json_array(), json_array(), NULL};
    int code = make_preview(cli, cli->args[0], &preview);
    if (reboots && preview.encrypted)
        warn_of_phrase(cli, cli->args[0]);
    if (code == CLI_OK && !dry_run && reboots)
        code = begin_reboot(cli, &task, target, &preview, shut_down);
    else if (code == CLI_OK && !dry_run)
        code = begin(cli, &task, target, &preview);
    else if (code == CLI_OK && cli->json)
        cli_print_json(json_pack("{si sO sO sO*}", "schema", API_SCHEMA, "plans", preview.plans,
                                 "left", preview.left, "only_there",
                                 json_object_get(preview.what_if, "only_there")));
    else if (code == CLI_OK)
        print_preview(cli, stdout, &preview);
    json_decref(preview.plans);
    json_decref(preview.left);
    json_decref(preview.restarts);
    json_decref(preview.rented);
    json_decref(preview.usb);
    json_decref(preview.moving);
    json_decref(preview.what_if);
    return cli_finish(code);
}

static const struct cli_option drain_options[] = {
    {"--dry-run", "show where each VM would go without moving anything", .flag = &dry_run},
    CLI_TASK_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_drain, "drain", "NODE [--dry-run] [--yes] [--detach]",
            "Moves all VMs off a machine, and reports any that cannot move", .run = run,
            .options = drain_options, .arguments = {1, 1, "/v1/nodes"},
            .examples = "ppn drain attic --dry-run\nppn drain attic\n");

static const struct cli_option reboot_options[] = {
    {"--dry-run", "show which VMs would be moved or shut down, without rebooting",
     .flag = &dry_run},
    {"--shut-down", "if a planned move fails, shut the VM down and reboot anyway",
     .flag = &shut_down},
    CLI_TASK_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_reboot, "reboot", "NODE [--dry-run] [--shut-down] [--yes] [--detach]",
            "Reboots a machine, moving its VMs away first and back afterwards", .run = run,
            .options = reboot_options, .arguments = {1, 1, "/v1/nodes"},
            .examples = "ppn reboot attic --dry-run\nppn reboot attic\n");
