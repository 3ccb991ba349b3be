// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/backup/cli_repository.h"
#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"

enum { CONTENT_TEXT = 1024 };

#define INTERNAL_WARNING                                                                           \
    "A theft or a fire takes an internal disk with its machine: back up to a second destination "  \
    "too.\n"

static void content_text(const json_t *disk, char text[static CONTENT_TEXT])
{
    const json_t *volume;
    char size[CLI_TEXT_MAX];
    size_t i;
    text[0] = '\0';
    json_array_foreach(json_object_get(disk, "volumes"), i, volume)
    {
        const char *type = cli_text(volume, "type"), *label = cli_text(volume, "label");
        size_t used = strlen(text);
        cli_size_text((uint64_t)cli_number(volume, "size_bytes", 0), size);
        (void)snprintf(text + used, CONTENT_TEXT - used, "%s%s %s%s%s%s", i > 0 ? ", " : "", size,
                       type[0] != '\0' ? type : "unknown", label[0] != '\0' ? " \"" : "", label,
                       label[0] != '\0' ? "\"" : "");
    }
    if (text[0] == '\0')
        (void)ppn_text_copy(text, CONTENT_TEXT, "no file system");
    cli_clean(text);
}

/* The largest file system that PPN can mount, or NULL. */
static const json_t *usable_volume(const json_t *disk)
{
    const json_t *volume, *best = NULL;
    size_t i;
    json_array_foreach(json_object_get(disk, "volumes"), i, volume)
    {
        if (cli_text(volume, "path")[0] != '\0' &&
            cli_number(volume, "size_bytes", 0) > cli_number(best, "size_bytes", 0))
            best = volume;
    }
    /* The small boot partition beside NTFS is not what the owner means. */
    return cli_number(best, "size_bytes", 0) > cli_number(disk, "size_bytes", 0) / 10 ? best : NULL;
}

static void print_disks(const struct cli *cli, const json_t *disks)
{
    static const char *const heads[] = {"ID",    "MACHINE", "MODEL",
                                        ">SIZE", "CONTENT", "DESTINATION"};
    char size[CLI_TEXT_MAX], content[CONTENT_TEXT];
    struct cli_table table;
    const json_t *disk;
    size_t i;
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    json_array_foreach(disks, i, disk)
    {
        const json_t *volume = usable_volume(disk);
        cli_size_text((uint64_t)cli_number(disk, "size_bytes", 0), size);
        content_text(disk, content);
        cli_cell(&table, CLI_DIM, "%s", cli_text(disk, "id"));
        cli_cell(&table, CLI_PLAIN, "%s", cli_text(disk, "node"));
        cli_cell(&table, CLI_BOLD, "%s%s", cli_text(disk, "model"),
                 cli_flag(disk, "internal") ? " (internal)" : "");
        cli_cell(&table, CLI_PLAIN, "%s", size);
        cli_cell(&table, CLI_PLAIN, "%s%s", content, cli_flag(disk, "in_use") ? " (in use)" : "");
        if (volume != NULL)
            cli_cell(&table, CLI_PLAIN, "%s:%s", cli_text(disk, "node"), cli_text(volume, "path"));
        else
            cli_cell(&table, CLI_DIM, "%s", cli_flag(disk, "in_use") ? "-" : "needs --format");
    }
    cli_table_print(cli, &table, stdout);
}

static void show(const struct cli *cli, json_t *answer, const json_t *disks)
{
    const json_t *name;
    size_t i;
    if (cli->json) {
        cli_print_json(json_incref(answer));
        return;
    }
    if (json_array_size(disks) > 0)
        print_disks(cli, disks);
    else
        (void)fputs("No USB disk is plugged in.\n", stderr);
    if (json_array_size(json_object_get(answer, "internal_disks")) > 0)
        (void)fputs(INTERNAL_WARNING, stderr);
    json_array_foreach(json_object_get(answer, "silent"), i, name)
    {
        (void)fprintf(stderr, "%s did not list its disks: it is off, or needs an upgrade.\n",
                      json_string_value(name));
    }
}

static int format(struct cli *cli, const json_t *disk, bool yes)
{
    char size[CLI_TEXT_MAX], content[CONTENT_TEXT], model[CLI_CELL_MAX], target[API_TARGET_MAX];
    const char *node = cli_text(disk, "node");
    json_auto_t *answer = NULL;
    cli_size_text((uint64_t)cli_number(disk, "size_bytes", 0), size);
    content_text(disk, content);
    (void)ppn_text_copy(model, sizeof(model), cli_text(disk, "model"));
    cli_clean(model);
    (void)fprintf(stderr, "%s, %s, on %s has: %s\n", model, size, node, content);
    if (cli_flag(disk, "internal"))
        (void)fputs("It is inside that machine. " INTERNAL_WARNING, stderr);
    int code = cli_confirm(cli, yes, "Erase all of it permanently?");
    if (code != CLI_OK || !cli_target(target, sizeof(target), "nodes", node, "/format-usb-disk"))
        return code != CLI_OK ? code : CLI_FAILED;
    code = cli_simple(cli, API_POST, target, json_pack("{s:s}", "disk", cli_text(disk, "id")),
                      &answer);
    if (code == CLI_OK && !cli->json)
        (void)printf("It is formatted. To use it: ppn backup --every day --to %s:%s\n", node,
                     cli_text(usable_volume(json_object_get(answer, "disk")), "path"));
    return code;
}

static int format_by_id(struct cli *cli, const json_t *disks, const char *id, bool yes)
{
    const json_t *disk, *found = NULL;
    struct ppn_failure failure;
    size_t i;
    json_array_foreach(disks, i, disk)
    {
        if (!ppn_json_is(disk, "id", id))
            continue;
        if (found != NULL)
            return cli_usage(cli, "two machines have a disk with this ID: unplug the other one");
        found = disk;
    }
    if (found != NULL)
        return format(cli, found, yes);
    (void)ppn_fail(&failure, PPN_ERROR_NOT_FOUND, "no disk has the ID %.64s; see ppn usb", id);
    return cli_admin_failed(cli, failure.code, &failure);
}

static const char *id;
static bool yes;

static int run(struct cli *cli)
{
    int code = CLI_OK;
    api_client_timeout(cli_api(cli), CLI_REPOSITORY_TIMEOUT_S);
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/usb-disks", NULL, NULL, &code);
    json_auto_t *disks = json_copy(json_object_get(answer, "disks"));
    (void)json_array_extend(disks, json_object_get(answer, "internal_disks"));
    if (answer != NULL && id != NULL)
        code = format_by_id(cli, disks, id, yes);
    else if (answer != NULL)
        show(cli, answer, disks);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--format ID", "erase this disk and format it as ext4", .text = &id},
    CLI_YES_OPTION(&yes),
    {0}};

CLI_COMMAND(cli_usb, "usb", "[--format ID]",
            "Lists the USB disks and spare internal disks available for backups", .run = run,
            .options = options, .examples = "ppn usb\nppn usb --format 5c0e7a41d2b9f368\n");
