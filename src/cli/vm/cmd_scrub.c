// SPDX-License-Identifier: ISC
#include <inttypes.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "cli/vm/cli_scrub.h"
#include "lib/base/json.h"
#include "lib/os/os_clock.h"

enum { TARGET_MAX = 512 };

static struct cli_task task;
static bool accept_damage, list;

void cli_scrub_show(const struct cli *cli, const json_t *vm)
{
    int64_t scrubbed_ms = cli_number(vm, "scrubbed_unix_ms", 0), now_ms = os_clock_wall().unix_ms;
    uint64_t damaged_kib = (ppn_json_count(vm, "damage_pending_bytes") >> 10) +
                           (ppn_json_count(vm, "damage_lost_bytes") >> 10) +
                           (ppn_json_count(vm, "damage_undecided_bytes") >> 10);
    char age[CLI_TEXT_MAX];

    cli_age_text(now_ms > scrubbed_ms ? now_ms - scrubbed_ms : 0, age);
    if (cli_flag(vm, "scrubbing"))
        cli_fact(cli, "scrub", CLI_PLAIN, "in progress");
    else if (scrubbed_ms > 0)
        cli_fact(cli, "scrub", CLI_PLAIN, "finished %s ago", age);

    if (damaged_kib > 0)
        cli_fact(cli, "damage", CLI_RED, "%" PRIu64 " KiB; see ppn scrub %s --list", damaged_kib,
                 cli_text(vm, "name"));
}

static int list_damage(struct cli *cli, const char *vm)
{
    char target[TARGET_MAX];
    json_auto_t *answer = NULL;
    if (!cli_target(target, sizeof(target), "vms", vm, "/damage"))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", vm);

    int code = cli_simple(cli, API_GET, target, NULL, &answer);
    if (code != CLI_OK || cli->json)
        return code;

    const json_t *ranges = json_object_get(answer, "ranges");
    if (json_array_size(ranges) == 0)
        (void)fprintf(stderr, "No damaged ranges are known on the disk of %s.\n", vm);
    else
        (void)printf("%-15s %-12s %s\n", "OFFSET", "BYTES", "STATE");

    for (size_t i = 0; i < json_array_size(ranges); i++) {
        const json_t *range = json_array_get(ranges, i);
        (void)printf("%-15" PRIu64 " %-12" PRIu64 " %s", ppn_json_count(range, "offset"),
                     ppn_json_count(range, "bytes"), cli_text(range, "state"));
        if (ppn_json_count(range, "disk") > 0)
            (void)printf(" (data disk %" PRIu64 ", offset %" PRIu64 ")",
                         ppn_json_count(range, "disk"), ppn_json_count(range, "disk_offset"));
        (void)putchar('\n');
    }
    if (cli_flag(answer, "incomplete"))
        (void)fputs("The disk has more damaged ranges than can be listed.\n", stderr);
    return CLI_OK;
}

static int scrub_vm(struct cli *cli, const char *vm)
{
    return cli_task_run_on(cli, &task, vm, "scrub",
                           json_pack("{s:b}", "accept_damage", accept_damage), NULL);
}

/* Scrubs a machine's images, and then its VMs. The first failure determines the exit code. */
static int scrub_node(struct cli *cli, const json_t *node, const json_t *vms)
{
    const char *name = cli_text(node, "name");
    char target[TARGET_MAX];

    (void)snprintf(target, sizeof(target), "/v1/image-scrubs?node=%s", name);
    int code = cli_task_run(cli, &task, target, NULL, NULL);

    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        int one = ppn_json_is(vm, "node", name) ? scrub_vm(cli, cli_text(vm, "id")) : CLI_OK;
        code = code == CLI_OK ? one : code;
    }
    return code;
}

static int scrub_pool(struct cli *cli)
{
    int code = CLI_OK;
    json_auto_t *members = cli_call(cli, API_GET, "/v1/nodes", NULL, NULL, &code);
    json_auto_t *vms = members ? cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code) : NULL;
    if (!vms)
        return code;

    const json_t *nodes = json_object_get(members, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *state = cli_text(node, "state");
        if (strcmp(state, "alive") != 0 && strcmp(state, "suspect") != 0) {
            (void)fprintf(stderr, "%s was skipped, because it is offline.\n",
                          cli_text(node, "name"));
            continue;
        }

        int one = scrub_node(cli, node, json_object_get(vms, "vms"));
        code = code == CLI_OK ? one : code;
    }
    return code;
}

static int run(struct cli *cli)
{
    if (list && accept_damage)
        return cli_usage(cli, "--list and --accept-damage cannot be combined");
    if (cli->arg_count == 0 && (list || accept_damage))
        return cli_usage(cli, "%s needs the name of a VM", list ? "--list" : "--accept-damage");

    if (cli->arg_count == 0)
        return cli_finish(scrub_pool(cli));
    return cli_finish(list ? list_damage(cli, cli->args[0]) : scrub_vm(cli, cli->args[0]));
}

static const struct cli_option options[] = {
    {"--list", "list the ranges of the VM's disk that are known to be damaged, without scrubbing",
     .flag = &list},
    {"--accept-damage",
     "discard damaged data that cannot be repaired, so that replication and backups can continue",
     .flag = &accept_damage},
    CLI_DETACH_OPTIONS(&task),
    {0}};

CLI_COMMAND(cli_scrub, "scrub", "[VM] [--list | --accept-damage]",
            "Finds and repairs damage in disks, replicas and images", .run = run,
            .options = options, .arguments = {0, 1, "/v1/vms"},
            .examples = "ppn scrub\nppn scrub web\n");
