// SPDX-License-Identifier: ISC
/* The conflicts between changes of shared settings, until the owner dismisses them. */

#include <stdio.h>

#include "lib/base/json.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "pool/shared/shared_conflicts.h"
#include "services/problem/parts.h"

enum { LIST_TEXT = 256 };

/* Returns the name of the member whose id begins with these digits, or NULL. */
static const char *member_name(const struct node_pool *pool, const char *digits)
{
    struct node_member member;
    char id[PPN_HEX_MAX];
    for (uint32_t cursor = 0;
         strlen(digits) >= SHARED_NODE_DIGITS && node_member_next(pool, &cursor, &member);) {
        ppn_hex(member.id.bytes, PPN_ID_SIZE, id);
        if (strncmp(id, digits, strlen(digits)) == 0)
            return member.name;
    }
    return NULL;
}

/* A subject that is the id of a VM or a machine is shown by its name. */
static void describe(const struct node_flows *flows, const json_t *note,
                     char what[static PROBLEM_VALUE_MAX + 1])
{
    const char *subject = ppn_json_text(note, "subject");
    struct ppn_request_id id;
    struct node_vm vm;
    if (ppn_request_id_parse(subject, &id) == PPN_OK &&
        node_vm_by_id(flows->directory, &id, &vm) == PPN_OK)
        subject = vm.info.config.name;
    else if (member_name(flows->pool, subject) != NULL)
        subject = member_name(flows->pool, subject);

    (void)snprintf(what, PROBLEM_VALUE_MAX + 1, "%.100s%s%.300s", ppn_json_text(note, "title"),
                   subject[0] != '\0' ? " " : "", subject);
}

static void append(char list[static LIST_TEXT], const char *item)
{
    size_t size = strlen(list);
    if (item != NULL && size + strlen(", ") + strlen(item) < LIST_TEXT)
        (void)stpcpy(stpcpy(list + size, size > 0 ? ", " : ""), item);
}

void node_problems_find_in_conflicts(const struct node_flows *flows,
                                     const struct problem_subject *pool, struct problem_list *list)
{
    const json_t *notes = node_shared_get(flows->shared, SHARED_CONFLICTS_SETTING);
    for (const char *id = NULL; shared_next_key(notes, &id);) {
        const json_t *note = json_object_get(notes, id), *titles = json_object_get(note, "fields");
        const char *kept = ppn_json_text(note, "kept");
        char what[PROBLEM_VALUE_MAX + 1], fields[LIST_TEXT] = "", nodes[LIST_TEXT] = "";
        describe(flows, note, what);
        for (size_t i = 0; i < json_array_size(titles); i++)
            append(fields, json_string_value(json_array_get(titles, i)));
        for (const char *node = NULL; shared_next_key(json_object_get(note, "nodes"), &node);)
            append(nodes, member_name(flows->pool, node));

        if (strcmp(kept, "removal") == 0)
            PROBLEM_ADD(list, SETTINGS_CONFLICT_REMOVED, pool, id, what, nodes, kept);
        else if (strcmp(kept, "change") == 0)
            PROBLEM_ADD(list, SETTINGS_CONFLICT_KEPT, pool, id, what, nodes, kept);
        else
            PROBLEM_ADD(list, SETTINGS_CONFLICT, pool, id, what, fields, nodes, kept);
    }
}
