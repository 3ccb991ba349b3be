// SPDX-License-Identifier: ISC
#include "cli/vm/import_review.h"

#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/model/disk_layout.h"
#include "vm/json/vm_manifest.h"

enum { LABEL_WIDTH = 12, FATE_WIDTH = 9, ANSWER_MAX = 16 };

static const char *text_or_null(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static enum import_switch switch_of(const json_t *object, const char *key)
{
    if (json_object_get(object, key) == NULL)
        return IMPORT_UNSET;
    return cli_flag(object, key) ? IMPORT_ON : IMPORT_OFF;
}

struct import_options import_review_options(const json_t *body, const json_t *disk_options)
{
    const char *firmware = text_or_null(disk_options, "firmware");
    struct import_options options = {.system_disk = text_or_null(disk_options, "system_disk"),
                                     .mac = text_or_null(body, "mac"),
                                     .group = text_or_null(body, "group"),
                                     .empty_disks = json_object_get(disk_options, "data_disks"),
                                     .cpus = (uint64_t)cli_number(body, "vcpus", 0),
                                     .memory_bytes = (uint64_t)cli_number(body, "memory_bytes", 0),
                                     .system_bytes = (uint64_t)cli_number(body, "disk_bytes", 0),
                                     .vlan = (uint64_t)cli_number(body, "vlan", 0),
                                     .from_ovf = cli_flag(disk_options, "from_ovf"),
                                     .windows = cli_flag(disk_options, "windows"),
                                     .lan = switch_of(body, "lan"),
                                     .tpm = switch_of(disk_options, "tpm"),
                                     .no_boot_check = cli_flag(disk_options, "unchecked"),
                                     .one_disk = json_object_get(disk_options, "entry") != NULL};

    if (options.lan == IMPORT_UNSET &&
        (options.vlan != 0 || json_object_get(body, "vlan_tags") != NULL))
        options.lan = IMPORT_ON;
    if (firmware != NULL)
        options.uefi = strcmp(firmware, "uefi") == 0 ? IMPORT_ON : IMPORT_OFF;
    return options;
}

struct import_source import_review_export(const struct ppn_vm_config *config, struct ovf_vm *vm)
{
    const struct ppn_demand *demand = &config->demand;
    struct ppn_disk_layout layout = ppn_disks_layout(demand);
    struct import_source source = {.vm = vm,
                                   .disk_count = layout.count,
                                   .group = config->group,
                                   .no_network = config->no_network,
                                   .is_export = true};

    *vm = (struct ovf_vm){.cpus = demand->vcpus,
                          .memory_bytes = demand->memory_bytes,
                          .adapter_count = demand->lan,
                          .adapters = {{.connection = UNPACK_BRIDGED}},
                          .uefi = demand->firmware == PPN_FIRMWARE_UEFI,
                          .windows = demand->windows,
                          .tpm = demand->tpm};
    for (size_t i = 0; i < layout.count; i++)
        source.disks[i] = (struct import_source_disk){
            .file = vm_manifest_file_name(VM_MANIFEST_DISK), .bytes = layout.disks[i].bytes};
    return source;
}

static void print_remark(const struct cli *cli, FILE *out, enum cli_colour colour, const char *text)
{
    bool coloured = out == stdout;

    if (text[0] != '\0')
        (void)fprintf(out, "  %*s  %s%s%s\n", LABEL_WIDTH + FATE_WIDTH, "",
                      coloured ? cli_colour(cli, colour) : "", text,
                      coloured ? cli_colour(cli, CLI_PLAIN) : "");
}

void import_review_print(const struct cli *cli, const json_t *plan, FILE *out)
{
    const json_t *items = json_object_get(plan, "items");

    if (!cli->json)
        (void)fputs("Import plan:\n", out);
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        const char *fate = cli_text(item, "fate"), *warning = cli_text(item, "warning");

        if (!cli->json) {
            (void)fprintf(out, "  %-*s %-*s %s\n", LABEL_WIDTH, cli_text(item, "label"), FATE_WIDTH,
                          strcmp(fate, "left_out") == 0 ? "left out" : fate,
                          cli_text(item, "text"));
            print_remark(cli, out, CLI_YELLOW, warning);
            print_remark(cli, out, CLI_DIM, cli_text(item, "hint"));
        } else if (warning[0] != '\0') {
            (void)fprintf(stderr, "%s\n", warning);
        }
    }
    (void)fflush(out);
}

/* A script that captures the output may still have a terminal, and must not wait for an answer. */
static bool is_interactive(const struct cli *cli)
{
    return !cli->json && isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1 &&
           isatty(STDERR_FILENO) == 1;
}

bool import_review_confirm_lan(const struct cli *cli, const struct import_plan *plan)
{
    char answer[ANSWER_MAX] = "";
    if (plan->lan_reason != IMPORT_LAN_NEEDS_CONFIRMATION || !plan->options->from_ovf ||
        !is_interactive(cli))
        return false;

    (void)fputs("Connect the VM to your LAN, where anyone can reach all its ports? [y/N] ", stderr);
    return fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}

void import_review_apply(const struct import_plan *plan, json_t *body, json_t *disk)
{
    const struct import_source_disk *system = &plan->source->disks[plan->system_disk];
    json_auto_t *settings =
        json_pack("{s:I, s:I, s:s*}", "vcpus", (json_int_t)plan->cpus, "memory_bytes",
                  (json_int_t)plan->memory_bytes, "mac", plan->mac[0] != '\0' ? plan->mac : NULL);
    json_auto_t *platform =
        json_pack("{s:I, s:s, s:b, s:b}", "size_bytes", (json_int_t)system->bytes, "firmware",
                  plan->uefi ? "uefi" : "bios", "windows", plan->windows, "tpm", plan->tpm);
    static const char *const for_this_program[] = {"entry", "from_ovf", "system_disk", "unchecked"};

    (void)json_object_update_missing(body, settings);
    (void)json_object_update(disk, platform);
    for (size_t i = 0; i < sizeof(for_this_program) / sizeof(for_this_program[0]); i++)
        (void)json_object_del(disk, for_this_program[i]);
    (void)json_object_set(body, "disk", disk);
}
