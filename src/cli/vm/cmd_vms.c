// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/model/vm.h"
#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/vm/cli_data_disks.h"
#include "cli/vm/cli_balloon.h"
#include "cli/vm/cli_fields.h"
#include "cli/vm/cli_protect.h"
#include "cli/vm/cli_scrub.h"
#include "cli/vm/cli_reach.h"
#include "cli/vm/cli_tags.h"
#include "cli/vm/cli_usb_devices.h"
#include "cli/vm/cmd_notes.h"
#include "cli/vm/ls_filter.h"

enum { TARGET_MAX = 512, VMS_OFF_TIMEOUT_S = PPN_SHUTDOWN_WINDOWS_S + 30 };

static const char *shown_state(const json_t *vm)
{
    const char *state = cli_text(vm, "state");
    return strcmp(state, "running") == 0 && !cli_flag(vm, "ready") ? "booting" : state;
}

static bool is_cut_off(const json_t *vm)
{
    const char *state = cli_text(vm, "lan_state");
    return state[0] != '\0' && strcmp(state, "ok") != 0;
}

static struct ppn_disk_usage usage_of(const json_t *vm)
{
    const json_t *usage = json_object_get(vm, "disk_usage");
    return (struct ppn_disk_usage){(uint64_t)cli_number(usage, "used_bytes", 0),
                                   (uint64_t)cli_number(usage, "total_bytes", 0)};
}

static enum cli_colour usage_colour(struct ppn_disk_usage usage)
{
    static const enum cli_colour colours[] = {CLI_PLAIN, CLI_YELLOW, CLI_RED};
    return colours[ppn_disk_level(usage)];
}

/* "" unless it is an app that runs, or the office does not reach it. */
static const char *health_text(const json_t *vm, enum cli_colour *colour)
{
    const char *health = cli_text(vm, "health");
    bool ok = strcmp(health, "ok") == 0, failed = strcmp(health, "failed") == 0;
    *colour = ok ? CLI_GREEN : failed ? CLI_RED : CLI_YELLOW;
    if (strcmp(cli_text(vm, "state"), "running") != 0)
        return "";
    if (!failed && is_cut_off(vm)) {
        *colour = CLI_RED;
        return "not reachable from the office";
    }
    if (ok && json_object_get(vm, "app_problems") != NULL) {
        *colour = CLI_YELLOW;
        return "the app answers, but reports a problem";
    }
    if (ok || failed)
        return ok ? "the app answers" : "the app does not answer";
    return strcmp(health, "starting") == 0 ? "the app is starting" : "";
}

static bool is_damaged(const json_t *vm)
{
    return cli_flag(vm, "disk_corrupt") || cli_number(vm, "damage_pending_bytes", 0) > 0 ||
           cli_number(vm, "damage_lost_bytes", 0) > 0 ||
           cli_number(vm, "damage_undecided_bytes", 0) > 0;
}

static void note_cell(struct cli_table *table, const json_t *vm)
{
    const char *task = cli_text(vm, "task"), *reason = cli_text(vm, "reason");
    enum cli_colour colour;
    const char *health = health_text(vm, &colour);
    if (is_damaged(vm) && strcmp(cli_text(vm, "state"), "waiting") != 0) {
        colour = CLI_RED;
        health = cli_flag(vm, "disk_corrupt") ? "its disk is corrupt" : "its disk is damaged";
    }

    if (task[0] == '\0' && health[0] != '\0')
        cli_cell(table, colour, "%s%s%s", health, reason[0] != '\0' ? "; " : "", reason);
    else if (task[0] == '\0')
        cli_cell(table, cli_flag(vm, "locked") ? CLI_YELLOW : CLI_DIM, "%s", reason);
    else
        cli_cell(table, CLI_YELLOW, "task: %s%s%s", task, reason[0] != '\0' ? "; " : "", reason);
}

static void print_overview(const struct cli *cli, const json_t *vms)
{
    static const char *const heads[] = {"NAME",  "STATE", "NODE",      "IMAGE", ">MEMORY", ">CPUS",
                                        ">DISK", ">AGE",  "ISOLATION", "REPLICA", ">USED", "NOTE"};
    struct cli_table table;
    json_t *vm;
    size_t index;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(vms, index, vm)
    {
        char memory[CLI_TEXT_MAX], disk[CLI_TEXT_MAX], age[CLI_TEXT_MAX];
        cli_size_text((uint64_t)cli_number(vm, "memory_bytes", 0), memory);
        cli_size_text(cli_disks_total_bytes(vm), disk);
        cli_age_text(cli_now_ms() - cli_number(vm, "created_unix_ms", cli_now_ms()), age);
        cli_cell(&table, CLI_BOLD, "%s", cli_text(vm, "name"));
        cli_cell(&table, cli_state_colour(shown_state(vm)), "%s", shown_state(vm));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(vm, "node"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(vm, "image"));
        cli_cell(&table, CLI_PLAIN, "%s", memory);
        cli_cell(&table, CLI_PLAIN, "%lld", (long long)cli_number(vm, "vcpus", 0));
        cli_cell(&table, CLI_PLAIN, "%s", disk);
        cli_cell(&table, CLI_PLAIN, "%s", age);
        bool emulated = strcmp(cli_text(vm, "isolation"), "tcg") == 0;
        cli_cell(&table, emulated ? CLI_YELLOW : CLI_PLAIN, "%s%s",
                 emulated ? "emulated" : cli_text(vm, "isolation"),
                 cli_flag(vm, "sealed") ? ",sealed" : "");
        cli_protect_cell(&table, vm);
        struct ppn_disk_usage usage = usage_of(vm);
        if (usage.total_bytes > 0)
            cli_cell(&table, usage_colour(usage), "%u%%", ppn_disk_percent(usage));
        else
            cli_cell(&table, CLI_DIM, "-");
        note_cell(&table, vm);
    }
    cli_table_print(cli, &table, stdout);
}

static void print_addresses(const struct cli *cli, const json_t *vms)
{
    static const char *const heads[] = {"NAME", "STATE", "NODE", "IPV4", "IPV6", "LAN", "MAC", "TAGS"};
    struct cli_table table;
    char tags[PPN_TAGS_TEXT_MAX + 1];

    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        cli_cell(&table, CLI_BOLD, "%s", cli_text(vm, "name"));
        cli_cell(&table, cli_state_colour(shown_state(vm)), "%s", shown_state(vm));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(vm, "node"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(vm, "ipv4"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_flag(vm, "no_cloud_init") ? "" : cli_text(vm, "ipv6"));
        cli_cell(&table, is_cut_off(vm) ? CLI_RED : CLI_PLAIN, "%s", cli_text(vm, "lan_address"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(vm, "lan_mac"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_tags_text(json_object_get(vm, "tags"), tags));
    }
    cli_table_print(cli, &table, stdout);
}

/* The output is meant for other commands, so it has the id where the name does not select the VM. */
static void print_names(const json_t *vms)
{
    for (size_t i = 0; i < json_array_size(vms); i++) {
        const json_t *vm = json_array_get(vms, i);
        (void)puts(cli_text(vm, cli_flag(vm, "by_id_only") ? "id" : "name"));
    }
}

static bool with_addresses, only_names;

static int cmd_ps(struct cli *cli)
{
    int code = CLI_OK;

    if (cli->json && !ls_is_filtered(cli))
        return cli_finish(cli_simple(cli, API_GET, "/v1/vms", NULL, NULL));

    json_auto_t *answer = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    if (answer == NULL)
        return code;
    json_t *vms = json_object_get(answer, "vms");
    ls_filter(cli, vms);

    if (cli->json)
        cli_print_json(json_incref(answer));
    else if (only_names)
        print_names(vms);
    else if (json_array_size(vms) == 0 && ls_is_filtered(cli))
        (void)fputs("No VM matches. \"ppn ls\" lists all VMs.\n", stderr);
    else if (json_array_size(vms) == 0)
        (void)fprintf(stderr, "No VMs that this machine may manage. Start one with \"ppn run "
                              "IMAGE\"; \"ppn image ls\" shows the images.\n");
    else if (with_addresses)
        print_addresses(cli, vms);
    else
        print_overview(cli, vms);
    return cli_finish(CLI_OK);
}

static const struct cli_option ls_options[] = {
    {.include = ls_filter_options},
    {"-a, --addresses", "show addresses and tags instead of sizes", .flag = &with_addresses},
    {"-q, --quiet", "print only the names, one per line", .flag = &only_names},
    {0}};

CLI_COMMAND(cli_ls, "ls", "[PATTERN]... [OPTION]...", "Lists the VMs in the pool", .run = cmd_ps,
            .options = ls_options, .arguments = {0, CLI_MANY, "/v1/vms|..."},
            .note = "A PATTERN selects VMs by name, and can contain the wildcards * and ?.",
            .examples = "ppn ls\nppn ls --tag shop --addresses\n");

CLI_COMMAND(cli_ps, "ps", "[PATTERN]... [OPTION]...", "Lists the VMs in the pool (an alias for ls)",
            .run = cmd_ps, .options = ls_options, .arguments = {0, CLI_MANY, "/v1/vms|..."},
            .examples = "ppn ps --json\n");

/* ---- show ---- */

static void show_report(const struct cli *cli, const json_t *vm)
{
    struct ppn_disk_usage usage = usage_of(vm);
    char used[CLI_TEXT_MAX], total[CLI_TEXT_MAX];
    const json_t *problem;
    size_t index;
    json_array_foreach(json_object_get(vm, "app_problems"), index, problem)
    {
        bool error = strcmp(cli_text(problem, "severity"), "error") == 0;
        cli_fact(cli, "problem", error ? CLI_RED : CLI_YELLOW, "%s",
                 cli_text(problem, cli_text(problem, "message")[0] != '\0' ? "message" : "code"));
    }
    cli_size_text(usage.used_bytes, used);
    cli_size_text(usage.total_bytes, total);
    if (usage.total_bytes > 0)
        cli_fact(cli, "used", usage_colour(usage), "%s of %s (%u%%)", used, total,
                 ppn_disk_percent(usage));
}

static void show_app(const struct cli *cli, const json_t *vm)
{
    const char *result = cli_text(vm, "update_result"), *note = cli_text(vm, "update_note");
    char when[CLI_TEXT_MAX];
    enum cli_colour colour;
    const char *health = health_text(vm, &colour);
    if (cli_text(vm, "app")[0] != '\0')
        cli_fact(cli, "app", CLI_PLAIN, "%s", cli_text(vm, "app"));
    if (cli_text(vm, "lan_address")[0] != '\0')
        cli_fact(cli, "office", is_cut_off(vm) ? CLI_RED : CLI_PLAIN, "%s",
                 cli_text(vm, "lan_address"));
    if (cli_text(vm, "app_url")[0] != '\0')
        cli_fact(cli, "address", CLI_PLAIN, "%s", cli_text(vm, "app_url"));
    if (health[0] != '\0')
        cli_fact(cli, "health", colour, "%s", health);
    show_report(cli, vm);
    if (strcmp(cli_text(vm, "update"), "nightly") == 0)
        cli_fact(cli, "updates", CLI_PLAIN, "every night");
    cli_age_text(cli_now_ms() - cli_number(vm, "update_unix_ms", 0), when);
    if (cli_number(vm, "update_unix_ms", 0) != 0)
        cli_fact(cli, "updated", strcmp(result, "done") == 0 ? CLI_PLAIN : CLI_RED,
                 "%s ago: %s%s%s", when, result, note[0] != '\0' ? "; " : "", note);
}

static void show(const struct cli *cli, const json_t *ports, const json_t *vm)
{
    char memory[CLI_TEXT_MAX], disk[CLI_TEXT_MAX], age[CLI_TEXT_MAX];
    static const char *const texts[][2] = {{"isolation", "isolation"}, {"machine", "machine_type"},
                                           {"CPU model", "cpu_model"}, {"note", "reason"},
                                           {"IPv4", "ipv4"},           {"IPv6", "ipv6"},
                                           {"LAN MAC", "lan_mac"}};
    cli_size_text((uint64_t)cli_number(vm, "memory_bytes", 0), memory);
    cli_size_text((uint64_t)cli_number(vm, "disk_bytes", 0), disk);
    cli_age_text(cli_now_ms() - cli_number(vm, "created_unix_ms", cli_now_ms()), age);
    cli_fact(cli, "name", CLI_BOLD, "%s", cli_text(vm, "name"));
    cli_fact(cli, "state", cli_state_colour(shown_state(vm)), "%s", shown_state(vm));
    if (cli_text(vm, "task")[0] != '\0')
        cli_fact(cli, "task", CLI_YELLOW, "%s; see ppn tasks %s", cli_text(vm, "task"),
                 cli_text(vm, "name"));
    show_app(cli, vm);
    cli_fact(cli, "node", CLI_PLAIN, "%s", cli_text(vm, "node"));
    cli_fact(cli, "image", CLI_PLAIN, "%s", cli_text(vm, "image"));
    cli_fact(cli, "memory", CLI_PLAIN, "%s", memory);
    cli_fact(cli, "CPUs", CLI_PLAIN, "%lld", (long long)cli_number(vm, "vcpus", 0));
    cli_fact(cli, "disk", CLI_PLAIN, "%s", disk);
    if (strcmp(cli_text(vm, "firmware"), "uefi") == 0)
        cli_fact(cli, "firmware", CLI_PLAIN, "uefi");
    cli_fields_show(cli, vm);
    cli_balloon_show(cli, vm);
    cli_usb_devices_show(cli, vm);
    cli_protect_show(cli, vm);
    cli_scrub_show(cli, vm);
    cli_fact(cli, "age", CLI_PLAIN, "%s", age);
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        if (strcmp(texts[i][1], "ipv6") == 0 && cli_flag(vm, "no_cloud_init"))
            cli_fact(cli, texts[i][0], CLI_DIM, "none: the guest has no cloud-init");
        else if (cli_text(vm, texts[i][1])[0] != '\0')
            cli_fact(cli, texts[i][0], CLI_PLAIN, "%s", cli_text(vm, texts[i][1]));
    }
    cli_reach_show(cli, vm, ports);
}

static int cmd_show(struct cli *cli)
{
    int code = CLI_OK;
    json_t *vm, *found = json_array();
    size_t index;
    json_auto_t *vms = cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code);
    json_auto_t *ports =
        vms != NULL ? cli_call(cli, API_GET, "/v1/ports", NULL, NULL, &code) : NULL;
    json_array_foreach(json_object_get(vms, "vms"), index, vm)
    {
        if (ports != NULL && cli_vm_meant(vm, cli->args[0]) && json_array_append(found, vm) == 0)
            cli_reach_fetch(cli, vm);
    }
    if (ports != NULL && json_array_size(found) == 0) {
        struct api_client_failure missing = {0};
        (void)ppn_fail(&missing.failure, PPN_ERROR_NOT_FOUND, "there is no VM %s; see ppn ps",
                       cli->args[0]);
        code = cli_failed(cli, &missing);
    } else if (ports != NULL && cli->json) {
        cli_print_json(json_pack("{s:i, s:O}", "schema", 1, "vms", found));
    } else if (ports != NULL) {
        json_array_foreach(found, index, vm)
        {
            show(cli, json_object_get(ports, "ports"), vm);
            cli_notes_show(cli, vm);
        }
    }
    json_decref(found);
    return cli_finish(code);
}

CLI_COMMAND(cli_show, "show", "VM", "Shows a VM's details, its addresses and who can reach it",
            .run = cmd_show, .arguments = {1, 1, "/v1/vms"}, .examples = "ppn show web\n");

/* ---- all VMs of this machine ---- */

static int cmd_vms_off(struct cli *cli)
{
    struct api_client_failure failure;
    struct api_client_call call = {.method = API_POST, .target = "/v1/host/vms-off"};
    api_client_timeout(cli_api(cli), VMS_OFF_TIMEOUT_S);
    if (api_client_do(cli_api(cli), &call, NULL, &failure) != PPN_OK)
        return cli_failed(cli, &failure);
    return cli_finish(CLI_OK);
}

CLI_COMMAND(cli_vms_off, "vms-off", "",
            "Shuts down all VMs on this machine until ppn-node restarts", .run = cmd_vms_off,
            .examples = "ppn vms-off\n");

/* ---- logs ---- */

struct logs {
    bool raw;
    struct cli_filter filter;
};

static bool on_log(void *context, struct ppn_slice bytes)
{
    struct logs *logs = context;
    uint8_t clean[16 * 1024];
    while (bytes.size > 0) {
        size_t size = bytes.size < sizeof(clean) ? bytes.size : sizeof(clean);
        const uint8_t *from = bytes.data;
        size_t made = size;
        if (!logs->raw) {
            made = cli_filter(&logs->filter, bytes.data, size, clean);
            from = clean;
        }
        if (fwrite(from, 1, made, stdout) != made)
            return false;
        bytes.data += size;
        bytes.size -= size;
    }
    return fflush(stdout) == 0;
}

static bool follow, raw;
static uint32_t tail;

static int cmd_logs(struct cli *cli)
{
    char target[TARGET_MAX], rest[64];
    struct api_client_failure failure;
    struct logs logs = {.raw = raw || !cli->terminal};
    (void)snprintf(rest, sizeof(rest), "/logs?follow=%d&tail=%u", follow, tail);
    if (!cli_target(target, sizeof(target), "vms", cli->args[0], rest))
        return cli_usage(cli, "the name is too long");
    struct api_client_call call = {
        .method = API_GET, .target = target, .context = &logs, .on_bytes = on_log};
    api_client_timeout(cli_api(cli), 0);
    if (api_client_do(cli_api(cli), &call, NULL, &failure) != PPN_OK)
        return cli_failed(cli, &failure);
    return cli_finish(CLI_OK);
}

static const struct cli_option logs_options[] = {
    {"-f, --follow", "keep showing new output", .flag = &follow},
    {"-n, --tail LINES", "show only this many of the latest lines",
     CLI_NUMBER(0, API_TAIL_LINES_MAX), .number = &tail},
    {"--raw", "keep terminal escape sequences", .flag = &raw},
    {0}};

CLI_COMMAND(cli_logs, "logs", "VM [-f] [-n LINES] [--raw]",
            "Shows the output of a VM's serial console", .run = cmd_logs, .options = logs_options,
            .arguments = {1, 1, "/v1/vms"}, .examples = "ppn logs web -f\n");
