// SPDX-License-Identifier: ISC
#include "cli/vm/cli_fields.h"

#include <inttypes.h>
#include <string.h>

#include "base/assert.h"
#include "base/vm_fields.h"
#include "cli/common/cli_print.h"
#include "input/name.h"
#include "input/size.h"

enum { VALUE_TEXT = PPN_LABELS_MAX * (PPN_NAME_MAX + PPN_LABEL_VALUE_MAX + 2) };

static bool is_used(const struct ppn_field *field, enum cli_fields_use use)
{
    if (field->option == NULL)
        return false;
    if (use == CLI_FIELDS_RUN)
        return (field->flags & PPN_FIELD_ASKED) != 0;
    return field->change != PPN_CHANGE_NEVER &&
           (use == CLI_FIELDS_CHANGE || field->type == PPN_FIELD_NUMBER ||
            field->type == PPN_FIELD_SIZE);
}

static bool can_be_cleared(const struct ppn_field *field)
{
    return field->type == PPN_FIELD_BOOL || field->type == PPN_FIELD_LABELS ||
           (field->flags & PPN_FIELD_EMPTY) != 0;
}

void cli_field_options(struct cli_field_options *options, enum cli_fields_use use,
                       const struct option *own)
{
    size_t count = 0;
    for (int row = 0; row < (int)ppn_vm_config_fields.count; row++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[row];
        int argument = field->type == PPN_FIELD_BOOL ? no_argument : required_argument;
        if (!is_used(field, use))
            continue;
        options->list[count++] = (struct option){field->option, argument, NULL, CLI_FIELD + row};
        /* Scripts may abbreviate --cpus to --cpu, which --cpu-type would make ambiguous. */
        if (strcmp(field->option, "cpus") == 0)
            options->list[count++] = (struct option){"cpu", argument, NULL, CLI_FIELD + row};
        if (use != CLI_FIELDS_CHANGE || !can_be_cleared(field))
            continue;
        (void)snprintf(options->negations[row], CLI_FIELD_NAME, "no-%s", field->option);
        options->list[count++] =
            (struct option){options->negations[row], no_argument, NULL, CLI_FIELD_NO + row};
    }
    do {
        PPN_ASSERT(count < CLI_FIELD_OPTIONS_MAX);
        options->list[count++] = *own;
    } while (own++->name != NULL);
}

static int put(json_t *object, const char *key, json_t *value)
{
    if (json_object_set_new(object, key, value) == 0)
        return CLI_OK;
    (void)fputs("ppn: out of memory, or an argument that is not valid UTF-8\n", stderr);
    return CLI_FAILED;
}

/* There is no upper check here, because the node's refusal names its limit. */
static int take_size(struct cli *cli, const struct ppn_field *field, json_t *body)
{
    enum input_size_use use =
        strcmp(field->option, "memory") == 0 ? INPUT_SIZE_MEMORY : INPUT_SIZE_DISK;
    struct ppn_failure why;
    uint64_t bytes = 0;
    if (input_size(optarg, &bytes, &why) != PPN_OK ||
        input_size_plausible(optarg, bytes, use, &why) != PPN_OK)
        return cli_usage(cli, "--%s: %s", field->option, why.text);
    if (bytes < field->min)
        return cli_usage(cli, "--%s: %s is too little for a VM", field->option, optarg);
    return put(body, field->key, json_integer(bytes > INT64_MAX ? INT64_MAX : (json_int_t)bytes));
}

static int take_number(struct cli *cli, const struct ppn_field *field, json_t *body)
{
    uint32_t count = 0;
    if (!cli_parse_count(optarg, (uint32_t)field->min, (uint32_t)field->max, &count))
        return cli_usage(cli, "--%s: a number from %" PRIu64 " to %" PRIu64, field->option,
                         field->min, field->max);
    return put(body, field->key, json_integer(count));
}

static int take_label(struct cli *cli, const struct ppn_field *field, json_t *body)
{
    char *key = NULL, *value = NULL;
    if (!cli_split_pair(optarg, &key, &value))
        return cli_usage(cli, "--%s: write KEY=VALUE", field->option);
    if (json_object_get(body, field->key) == NULL && put(body, field->key, json_object()) != CLI_OK)
        return CLI_FAILED;
    json_t *labels = json_object_get(body, field->key);
    return put(labels, key, json_string(value)) == CLI_OK ? CLI_OK : CLI_USAGE;
}

static json_t *cleared(const struct ppn_field *field)
{
    if (field->type == PPN_FIELD_BOOL)
        return json_false();
    return field->type == PPN_FIELD_LABELS ? json_object() : json_string("");
}

int cli_field_take(struct cli *cli, int letter, json_t *body)
{
    const struct ppn_field *field = ppn_field_by_key(&ppn_vm_config_fields, "memory_bytes");
    struct ppn_failure why;
    if (letter != 'm' && letter < CLI_FIELD)
        return CLI_USAGE;
    if (letter != 'm')
        field = &ppn_vm_config_fields.rows[(letter - CLI_FIELD) % PPN_FIELDS_MAX];
    if (letter >= CLI_FIELD_NO)
        return put(body, field->key, cleared(field));
    switch ((int)field->type) {
    case PPN_FIELD_BOOL:
        return put(body, field->key, json_true());
    case PPN_FIELD_SIZE:
        return take_size(cli, field, body);
    case PPN_FIELD_NUMBER:
        return take_number(cli, field, body);
    case PPN_FIELD_LABELS:
        return take_label(cli, field, body);
    default:
        if (field->valid == ppn_name_valid && input_new_name(optarg, &why) != PPN_OK)
            return cli_usage(cli, "--%s: %s", field->option, why.text);
        return put(body, field->key, json_string(optarg));
    }
}

static void labels_text(const json_t *labels, char *text, size_t capacity)
{
    const char *key = NULL;
    json_t *value = NULL;
    text[0] = '\0';
    json_object_foreach((json_t *)labels, key, value)
    {
        size_t size = strlen(text);
        (void)snprintf(text + size, capacity - size, "%s%s=%s", size > 0 ? " " : "", key,
                       cli_text(labels, key));
    }
}

void cli_field_text(const struct ppn_field *field, const json_t *value, char *text, size_t capacity)
{
    char size[CLI_TEXT_MAX];
    switch ((int)field->type) {
    case PPN_FIELD_BOOL:
        (void)snprintf(text, capacity, "%s", json_is_true(value) ? "yes" : "no");
        return;
    case PPN_FIELD_SIZE:
        cli_size_text((uint64_t)json_integer_value(value), size);
        (void)snprintf(text, capacity, "%s", size);
        return;
    case PPN_FIELD_NUMBER:
        (void)snprintf(text, capacity, "%lld", (long long)json_integer_value(value));
        return;
    case PPN_FIELD_LABELS:
        labels_text(value, text, capacity);
        return;
    default:
        (void)snprintf(text, capacity, "%s", json_is_string(value) ? json_string_value(value) : "");
    }
}

static bool is_zero(const struct ppn_field *field, const json_t *vm)
{
    const json_t *value = json_object_get(vm, field->key);
    if (field->type == PPN_FIELD_WORD && json_is_string(value))
        return strcmp(json_string_value(value), field->words[0]) == 0;
    return !json_is_true(value) && json_integer_value(value) == 0 &&
           json_string_length(value) == 0 && json_object_size(value) == 0;
}

void cli_fields_show(const struct cli *cli, const json_t *vm)
{
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        char text[VALUE_TEXT];
        if (field->heading == NULL || is_zero(field, vm))
            continue;
        cli_field_text(field, json_object_get(vm, field->key), text, sizeof(text));
        cli_fact(cli, field->heading, CLI_PLAIN, "%s", text);
    }
    for (uint32_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        const json_t *pending = json_object_get(json_object_get(vm, "pending"), field->key);
        char now[CLI_TEXT_MAX], next[CLI_TEXT_MAX];
        if (pending == NULL)
            continue;
        cli_field_text(field, json_object_get(pending, "now"), now, sizeof(now));
        cli_field_text(field, json_object_get(pending, "next"), next, sizeof(next));
        cli_fact(cli, "pending", CLI_YELLOW, "%s %s at its next start; it has %s now",
                 field->option, next, now);
    }
}
