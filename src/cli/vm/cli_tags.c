// SPDX-License-Identifier: ISC
#include "cli/vm/cli_tags.h"

#include "cli/common/cli_advice.h"
#include "lib/base/json.h"

const char *cli_tags_text(const json_t *tags, char text[static PPN_TAGS_TEXT_MAX + 1])
{
    text[0] = '\0';
    for (size_t i = 0; i < json_array_size(tags); i++) {
        const json_t *tag = json_array_get(tags, i);
        if (ppn_tags_add(text, json_string_value(tag), json_string_length(tag), NULL) != PPN_OK)
            break;
    }
    return text;
}

int cli_tags_take(const struct cli_arg *arg)
{
    char tags[PPN_TAGS_TEXT_MAX + 1], tag[PPN_TAG_MAX + 1];
    const char *typed = arg->value;
    struct ppn_failure why;

    (void)cli_tags_text(json_object_get(arg->cli->body, arg->option->key), tags);
    do {
        size_t size = strcspn(typed, ",");
        if (ppn_tags_add(tags, typed, size, &why) != PPN_OK)
            return cli_usage(arg->cli, "--%s \"%.70s\": %s", arg->name, arg->value, why.text);
        typed += size + strspn(typed + size, ", ");
    } while (*typed != '\0');

    json_t *array = json_array();
    for (const char *next = tags; ppn_tags_next(&next, tag);)
        (void)json_array_append_new(array, json_string(tag));
    return cli_put(arg, array);
}

static bool removes_all;

const struct cli_option cli_tag_edit_options[] = {
    {"--tag TAG", "add a tag (repeatable)", CLI_TAGS("tags")},
    {"--untag TAG", "remove a tag (repeatable)", CLI_TAGS("removed_tags")},
    {"--no-tag", "remove all tags except those given with --tag", .flag = &removes_all},
    {0}};

int cli_tags_edit(struct cli *cli, const char *vm)
{
    json_t *added = json_object_get(cli->body, "tags");
    const json_t *removed = json_object_get(cli->body, "removed_tags");
    int code = CLI_OK;

    if (added == NULL && removed == NULL && !removes_all)
        return CLI_OK;

    json_auto_t *listed = cli_vm_listed(cli, vm);
    /* send another request, to distinguish a missing VM from an unresponsive node */
    if (listed == NULL) {
        json_decref(cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code));
        return code != CLI_OK ? code
                              : cli_fail(cli, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_VMS),
                                         "there is no VM %s; see {next}", vm);
    }

    const json_t *before = removes_all ? NULL : json_object_get(listed, "tags");
    json_t *tags = json_array();
    for (size_t i = 0; i < json_array_size(before); i++)
        if (!ppn_json_has(removed, json_string_value(json_array_get(before, i))))
            (void)json_array_append(tags, json_array_get(before, i));
    (void)json_array_extend(tags, added);

    (void)json_object_del(cli->body, "removed_tags");
    return ppn_json_put(cli->body, "tags", tags) ? CLI_OK : CLI_FAILED;
}

static bool has_labels(const json_t *node, json_t *labels)
{
    const char *key;
    json_t *value;

    json_object_foreach(labels, key, value)
    {
        if (!json_equal(value, json_object_get(json_object_get(node, "labels"), key)))
            return false;
    }
    return true;
}

void cli_warn_about_labels(struct cli *cli, const char *vm, json_t *labels)
{
    json_auto_t *nodes = json_object_size(labels) > 0 ? cli_fetch_list(cli, "/v1/nodes") : NULL;

    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (has_labels(json_array_get(nodes, i), labels))
            return;

    if (nodes != NULL)
        (void)fprintf(stderr,
                      "Warning: no machine has the labels that %s requires, so it cannot be moved, "
                      "cloned or replicated. Labels select machines; to mark a VM, use a tag "
                      "instead: ppn change %s --no-label --tag TAG\n",
                      vm, vm);
}
