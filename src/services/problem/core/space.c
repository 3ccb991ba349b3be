// SPDX-License-Identifier: ISC
#include "services/problem/core/space.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum { MIB_SHIFT = 20, MIB_PER_GIB = 1024 };

struct item {
    enum ppn_space_use use;
    const char *before, *after;
};

/* A disk that a failover left behind may have the newest writes, so it is never listed as safe to
 * delete. */
static const struct item needed[] = {{PPN_SPACE_VMS, "", "for VM disks"},
                                     {PPN_SPACE_REPLICAS, "", "for replicas"},
                                     {PPN_SPACE_RESERVED, "", "reserved for their growth"},
                                     {PPN_SPACE_IMAGES, "", "for their images"},
                                     {PPN_SPACE_SUPERSEDED, "", "for disks kept after a failover"},
                                     {0}};
static const struct item removable[] = {{PPN_SPACE_TRASH, "", "of removed VMs in the trash"},
                                        {PPN_SPACE_UNUSED_IMAGES, "", "of unused images"},
                                        {PPN_SPACE_SNAPSHOTS, "up to ", "of snapshots"},
                                        {0}};

const char *problem_space_node(const struct problem *problem)
{
    if (problem->advice.next.action == PPN_ACTION_EMPTY_TRASH)
        return problem->advice.next.arguments[0];
    return ppn_space_advice_node(&problem->advice);
}

void problem_explain_space(struct problem_list *list, const char *node,
                           const struct ppn_space *space)
{
    for (uint32_t i = 0; i < list->count; i++) {
        const char *named = problem_space_node(&list->items[i]);
        if (named != NULL && strcmp(named, node) == 0)
            list->items[i].space = *space;
    }
}

static void append(char text[static PROBLEM_SENTENCE], const char *more)
{
    size_t size = strlen(text);
    (void)ppn_text_copy(text + size, PROBLEM_SENTENCE - size, more);
}

/* Returns false, and appends nothing, if all of the items are empty. */
static bool append_items(char text[static PROBLEM_SENTENCE], const char *opening,
                         const struct item *items, const struct ppn_space *space)
{
    bool any = false;

    for (const struct item *item = items; item->after != NULL; item++) {
        char size[2 * PROBLEM_NUMBER_TEXT];
        uint64_t mib = space->bytes[item->use] >> MIB_SHIFT;
        if (mib == 0)
            continue;

        if (mib < MIB_PER_GIB)
            (void)snprintf(size, sizeof(size), "%" PRIu64 " MiB ", mib);
        else
            (void)snprintf(size, sizeof(size), "%.1f GiB ", (double)mib / MIB_PER_GIB);
        append(text, any ? ", " : opening);
        append(text, item->before);
        append(text, size);
        append(text, item->after);
        any = true;
    }
    return any;
}

void problem_append_space(const struct problem *problem, char text[static PROBLEM_SENTENCE])
{
    char opening[2 * PPN_STEP_ARGUMENT_MAX];
    const char *node = problem_space_node(problem);
    if (node == NULL || !ppn_space_known(&problem->space))
        return;

    (void)snprintf(opening, sizeof(opening), ". Space in use on %s: ", node);
    (void)append_items(text, opening, needed, &problem->space);

    if (!append_items(text, ". Safe to delete there, if you no longer need them: ", removable,
                      &problem->space))
        append(text, ". None of this is safe to delete, so move a VM or a replica elsewhere");
}
