// SPDX-License-Identifier: ISC
#include "cli/vm/cli_data_disks.h"

#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/common/cli_task.h"
#include "lib/input/size.h"
#include "lib/model/disk_layout.h"

#define KEY "data_disks" /* in a change, it holds edits until they are resolved */

static int read_size(const struct cli_arg *arg, const char *text, uint64_t *bytes)
{
    struct ppn_failure why;

    if (input_size(text, bytes, &why) != PPN_OK ||
        input_size_plausible(text, *bytes, INPUT_SIZE_DISK, &why) != PPN_OK)
        return cli_usage(arg->cli, "--%s: %s", arg->name, why.text);
    if (*bytes < 1 << 20 || *bytes > PPN_DISKS_SPAN_MAX)
        return cli_usage(arg->cli, "--%s: give a size from 1M to %dG", arg->name,
                         (int)(PPN_DISKS_SPAN_MAX >> 30));
    return CLI_OK;
}

static int too_many(struct cli *cli)
{
    return cli_usage(cli, "--data-disk: a VM can have at most %d data disks", PPN_DATA_DISKS_MAX);
}

static int append(const struct cli_arg *arg, json_t *item)
{
    const json_t *owner = arg->option->object != NULL ? *arg->option->object : arg->cli->body;
    json_auto_t *list = json_array();

    (void)json_array_extend(list, json_object_get(owner, arg->option->key));
    (void)json_array_append_new(list, item);
    return json_array_size(list) > PPN_DATA_DISKS_MAX ? too_many(arg->cli)
                                                      : cli_put(arg, json_incref(list));
}

int cli_data_disk_take(const struct cli_arg *arg)
{
    uint64_t bytes = 0;
    int code = read_size(arg, arg->value, &bytes);

    return code == CLI_OK ? append(arg, json_integer((json_int_t)bytes)) : code;
}

/* Accepts SIZE, N=SIZE or N=+SIZE. A new disk has the number 0. */
static int take_edit(const struct cli_arg *arg)
{
    const char *value = arg->value, *equals = strchr(value, '=');
    const char *size = equals != NULL ? equals + 1 : value;
    int number = equals == value + 1 ? value[0] - '0' : 0;
    bool relative = size[0] == '+';
    uint64_t bytes = 0;

    if ((equals != NULL || relative) && (number < 1 || number > PPN_DATA_DISKS_MAX))
        return cli_usage(
            arg->cli, "--%s: to grow a disk, give its number from 1 to %d, as in 1=50G or 1=+10G",
            arg->name, PPN_DATA_DISKS_MAX);

    int code = read_size(arg, size + relative, &bytes);
    return code == CLI_OK ? append(arg, json_pack("{s:i, s:I, s:b}", "number", number, "bytes",
                                                  (json_int_t)bytes, "relative", relative))
                          : code;
}

const struct cli_option cli_data_disk_options[] = {
    {"--data-disk SIZE",
     "add a data disk, or grow disk N with N=SIZE (repeatable); takes effect at the next start",
     .key = KEY, .take = take_edit},
    {0}};

/* --disk SIZE grows a disk, so users may expect --data-disk SIZE to do the same. */
static int confirm_new_disk(struct cli *cli, size_t number, json_int_t bytes)
{
    char size[CLI_TEXT_MAX];

    cli_size_text((uint64_t)bytes, size);
    return cli_confirm(cli, cli->json || isatty(STDIN_FILENO) != 1,
                       "A data disk cannot be removed, and it limits the growth of the disk before "
                       "it. To grow data disk N instead, use N=SIZE. Add data disk %zu (%s)?",
                       number, size);
}

/* The next free number adds a disk too, so that a script can repeat its command. */
static int apply_edit(struct cli *cli, const json_t *edit, json_t *sizes)
{
    size_t number = (size_t)cli_number(edit, "number", 0), count = json_array_size(sizes);
    json_int_t bytes = cli_number(edit, "bytes", 0);
    bool relative = cli_flag(edit, "relative");

    if (number > count + !relative)
        return cli_usage(
            cli, "--data-disk: the VM has no data disk %zu; to add one, give only a size", number);
    int code = number == 0 ? confirm_new_disk(cli, count + 1, bytes) : CLI_OK;
    if (code != CLI_OK)
        return code;
    if (relative)
        bytes += json_integer_value(json_array_get(sizes, number - 1));

    if (number == 0 || number > count)
        (void)json_array_append_new(sizes, json_integer(bytes));
    else
        (void)json_array_set_new(sizes, number - 1, json_integer(bytes));
    return json_array_size(sizes) > PPN_DATA_DISKS_MAX ? too_many(cli) : CLI_OK;
}

int cli_data_disks_resolve(struct cli *cli, const char *typed, json_t *body)
{
    json_auto_t *edits = json_incref(json_object_get(body, KEY));
    char target[API_TARGET_MAX];
    int code = CLI_OK;
    if (edits == NULL)
        return CLI_OK;
    if (!cli_target(target, sizeof(target), "vms", typed, ""))
        return cli_usage(cli, "\"%.40s...\" is too long for a name", typed);

    json_auto_t *answer = cli_call(cli, API_GET, target, NULL, NULL, &code), *sizes = json_array();
    (void)json_array_extend(sizes, json_object_get(json_object_get(answer, "vm"), KEY));
    for (size_t i = 0; code == CLI_OK && i < json_array_size(edits); i++)
        code = apply_edit(cli, json_array_get(edits, i), sizes);

    (void)json_object_set(body, KEY, sizes);
    return code;
}

uint64_t cli_disks_total_bytes(const json_t *vm)
{
    const json_t *sizes = json_object_get(vm, KEY);
    uint64_t bytes = (uint64_t)cli_number(vm, "disk_bytes", 0);

    for (size_t i = 0; i < json_array_size(sizes); i++)
        bytes += (uint64_t)json_integer_value(json_array_get(sizes, i));
    return bytes;
}

void cli_data_disks_text(const json_t *sizes, char *text, size_t capacity)
{
    (void)snprintf(text, capacity, "%s", json_array_size(sizes) == 0 ? "none" : "");

    for (size_t i = 0; i < json_array_size(sizes); i++) {
        char size[CLI_TEXT_MAX];
        size_t used = strlen(text);
        cli_size_text((uint64_t)json_integer_value(json_array_get(sizes, i)), size);
        (void)snprintf(text + used, capacity - used, "%s%zu=%s", i > 0 ? ", " : "", i + 1, size);
    }
}
