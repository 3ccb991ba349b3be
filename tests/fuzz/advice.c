// SPDX-License-Identifier: ISC
/* Advice as another member sends it: packed, or as JSON. */

#include <string.h>

#include "fuzz.h"
#include "lib/base/advice_json.h"
#include "lib/base/advice_packed.h"
#include "lib/base/step.h"

/* No argument can be read as an option or be special to a shell, and each step can be turned into
 * text. */
static void check_step(const struct ppn_step *step)
{
    char text[PPN_STEP_TEXT];
    for (size_t i = 0; i < PPN_STEP_ARGUMENTS; i++) {
        const char *argument = step->arguments[i];
        PPN_ASSERT(strnlen(argument, PPN_STEP_ARGUMENT_MAX + 1) <= PPN_STEP_ARGUMENT_MAX);
        PPN_ASSERT(argument[0] != '-' && strpbrk(argument, "!\"#$&'()*;<>?[\\]`{|}~") == NULL);
        for (const char *at = argument; *at != '\0'; at++)
            PPN_ASSERT(*at > ' ' && *at <= '~');
    }
    PPN_ASSERT(ppn_step_text(step, PPN_READER_SHELL, text) == (step->action != PPN_ACTION_NONE));
    (void)ppn_step_text(step, PPN_READER_NO_SHELL, text);
}

static bool is_same_or_none(const struct ppn_step *read, const struct ppn_step *written)
{
    return read->action == PPN_ACTION_NONE || memcmp(read, written, sizeof(*read)) == 0;
}

/* Forwarding advice changes nothing, except that packing may leave out an entire step. */
static void check(const struct ppn_advice *advice)
{
    check_step(&advice->next);
    check_step(&advice->other);
    json_auto_t *json = ppn_advice_add(json_object(), advice);
    struct ppn_advice read = ppn_advice_read(json);
    PPN_ASSERT(memcmp(&read, advice, sizeof(read)) == 0);
    struct ppn_packed_advice packed = ppn_advice_pack(*advice);
    read = ppn_advice_unpack(&packed);
    PPN_ASSERT(read.cause == advice->cause && is_same_or_none(&read.next, &advice->next) &&
               is_same_or_none(&read.other, &advice->other));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct ppn_packed_advice packed = {""};
    if (size == 0)
        return 0;
    memcpy(packed.text, data, size < sizeof(packed.text) ? size : sizeof(packed.text));
    struct ppn_advice advice = ppn_advice_unpack(&packed);
    check(&advice);
    json_auto_t *json = json_loadb((const char *)data, size, 0, NULL);
    advice = ppn_advice_read(json);
    check(&advice);
    return 0;
}
