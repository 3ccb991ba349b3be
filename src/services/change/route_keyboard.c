// SPDX-License-Identifier: ISC
/* GET and PUT of /v1/vms/VM/keyboard: the layout that the guest uses. PPN does not set it there.
 * The answer has the keys of each character, so that no client needs tables of its own. */

#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"
#include "services/change/annotations.h"
#include "services/change/core/keyboard.h"

enum { NAMES_MAX = 128, UTF8_MAX = 4 };

static json_t *stroke_json(struct keyboard_stroke stroke)
{
    return stroke.modifier != 0 ? json_pack("[i,i]", stroke.modifier, stroke.key)
                                : json_pack("[i]", stroke.key);
}

static json_t *keys_json(const struct keyboard_layout *layout, bool windows)
{
    json_t *keys = json_object();
    for (char32_t character = 1; character <= KEYBOARD_CHARACTER_MAX; character++) {
        struct keyboard_stroke strokes[2];
        uint32_t count = keyboard_strokes(layout, windows, character, strokes);
        if (count == 0)
            continue;
        char text[UTF8_MAX + 1] = "";
        struct ppn_writer writer = ppn_writer(text, UTF8_MAX);
        input_write_character(&writer, character);
        (void)json_object_set_new(keys, text,
                                  json_pack("[o,o*]", stroke_json(strokes[0]),
                                            count > 1 ? stroke_json(strokes[1]) : NULL));
    }
    return keys;
}

static void get(const struct node_call *call)
{
    char id[PPN_UUID_TEXT];
    struct node_vm vm;
    if (!node_annotated_vm(call, &vm, id))
        return;
    const struct ppn_demand *demand = &vm.info.config.demand;
    const struct keyboard_layout *layout =
        keyboard_layout(node_annotation(call->flows, id, "keyboard"));
    /* Cloud images use the US layout. Users who install a system choose the layout of their own
     * keyboard. */
    if (layout == NULL)
        layout = keyboard_layout(
            ppn_demand_by_hand(demand) || vm.info.status.no_cloud_init ? "other" : "us");
    json_t *all = json_array();
    for (const struct keyboard_layout *one = keyboard_layouts; one->name != NULL; one++)
        (void)json_array_append_new(all,
                                    json_pack("{s:s,s:s}", "name", one->name, "title", one->title));
    api_reply_json(call->request, json_pack("{s:s,s:o,s:o}", "layout", layout->name, "layouts", all,
                                            "keys", keys_json(layout, demand->windows)));
}

const struct node_action node_action_keyboard = {.no_vm = true, .run = get};

struct arguments {
    char layout[PPN_NAME_MAX + 1];
};

static const struct api_field fields[] = {
    {API_TEXT(struct arguments, layout, "layout"), .required = true}, API_FIELDS_END};

static void set(const struct node_call *call)
{
    const char *name = ((const struct arguments *)call->arguments)->layout;
    char id[PPN_UUID_TEXT], names[NAMES_MAX] = "";
    struct node_vm vm;
    if (name[0] == '\0' || keyboard_layout(name) != NULL) {
        if (node_annotated_vm(call, &vm, id))
            node_annotate(call, id, "keyboard", name);
        return;
    }
    for (const struct keyboard_layout *one = keyboard_layouts; one->name != NULL; one++)
        (void)snprintf(names + strlen(names), sizeof(names) - strlen(names), " %s", one->name);
    api_reply_error(call->request, PPN_ERROR_INVALID, "unknown keyboard layout; choose one of:%s",
                    names);
}

const struct node_action node_action_keyboard_set = {
    .no_vm = true, .arguments_size = sizeof(struct arguments), .fields = fields, .run = set};
