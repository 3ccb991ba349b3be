// SPDX-License-Identifier: ISC
#include "lib/base/advice_packed.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/step.h"

static void append_step(struct ppn_packed_advice *packed, const struct ppn_step *step)
{
    const char *first = ppn_step_argument_valid(step->arguments[0]) ? step->arguments[0] : "";
    const char *second = ppn_step_argument_valid(step->arguments[1]) ? step->arguments[1] : "";
    size_t used = strlen(packed->text), capacity = sizeof(packed->text) - used;
    int size = snprintf(packed->text + used, capacity, "|%s%s%s%s%s", ppn_action_name(step->action),
                        first[0] != '\0' || second[0] != '\0' ? " " : "", first,
                        second[0] != '\0' ? " " : "", second);
    if ((size_t)size < capacity)
        return;
    memset(packed->text + used, 0, capacity);
    if (capacity > 1)
        packed->text[used] = '|';
}

struct ppn_packed_advice ppn_advice_pack(struct ppn_advice advice)
{
    struct ppn_packed_advice packed = {""};
    (void)snprintf(packed.text, sizeof(packed.text), "%s", ppn_cause_name(advice.cause));
    if (advice.next.action != PPN_ACTION_NONE || advice.other.action != PPN_ACTION_NONE)
        append_step(&packed, &advice.next);
    if (advice.other.action != PPN_ACTION_NONE)
        append_step(&packed, &advice.other);
    return packed;
}

/* Ends the text at its first separator, and returns it. *rest becomes what follows, or "". */
static char *cut(char **rest, char separator)
{
    char *start = *rest, *end = start;
    while (*end != '\0' && *end != separator)
        end++;
    *rest = end + (*end != '\0');
    *end = '\0';
    return start;
}

static struct ppn_step unpack_step(char *text)
{
    enum ppn_action action = ppn_action_parse(cut(&text, ' '));
    const char *values[PPN_STEP_ARGUMENTS] = {0};
    char name[PPN_STEP_NAME_MAX + 1];
    for (unsigned i = 0; i < PPN_STEP_ARGUMENTS && ppn_action_argument(action, i, name); i++) {
        const char *value = cut(&text, ' ');
        values[i] = ppn_step_argument_valid(value) ? value : NULL;
    }
    return ppn_step(action, values[0], values[1]);
}

struct ppn_advice ppn_advice_unpack(const struct ppn_packed_advice *packed)
{
    struct ppn_packed_advice copy = *packed;
    char *rest = copy.text;
    copy.text[PPN_PACKED_ADVICE_MAX] = '\0';
    struct ppn_advice advice = {.cause = ppn_cause_parse(cut(&rest, '|'))};
    advice.next = unpack_step(cut(&rest, '|'));
    advice.other = unpack_step(cut(&rest, '|'));
    return advice;
}
