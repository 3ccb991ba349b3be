// SPDX-License-Identifier: ISC
#include "lib/input/invite.h"

#include "lib/base/step.h"
#include "lib/input/text.h"

static const char prefix[] = "ppn1-";

/* Appends the letters and digits at the start. Returns true if the line ends with them. */
static bool take_letters(struct ppn_slice line, struct ppn_writer *out)
{
    size_t size = 0;
    while (size < line.size &&
           input_only(ppn_slice(line.data + size, 1), INPUT_LETTERS INPUT_DIGITS "-"))
        size++;
    ppn_write(out, ppn_slice(line.data, size));
    out->data[out->size] = '\0';
    return size > 0 && size == line.size && !out->overflow;
}

/* Only the checksum can distinguish the rest of a wrapped invite from another word on the next
 * line. */
static enum ppn_error read_wrapped(struct ppn_slice rest, input_invite_check *check, char *invite,
                                   struct ppn_failure *failure)
{
    struct ppn_writer out = ppn_writer(invite, INPUT_INVITE_MAX);
    bool open = take_letters(input_trim(input_line(&rest)), &out);
    enum ppn_error error = check(invite, failure);
    while (error != PPN_OK && open) {
        open = take_letters(input_trim(input_line(&rest)), &out);
        if (check(invite, NULL) == PPN_OK)
            return PPN_OK;
    }
    return error;
}

enum ppn_error input_invite(struct ppn_slice text, input_invite_check *check,
                            char invite[static INPUT_INVITE_MAX + 1], uint32_t *line,
                            struct ppn_failure *failure)
{
    enum ppn_error first = PPN_OK;
    for (uint32_t number = 1; text.size > 0; number++) {
        struct ppn_slice here = text, words = input_line(&text);
        size_t at = input_find(words, prefix);
        if (at == words.size)
            continue;
        enum ppn_error error =
            read_wrapped(input_after(here, at), check, invite, first == PPN_OK ? failure : NULL);
        if (error == PPN_OK || first == PPN_OK) {
            *line = number;
            first = error;
        }
        if (error == PPN_OK)
            return PPN_OK;
    }
    invite[0] = '\0';
    if (first != PPN_OK)
        return first;
    *line = 0;
    return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(INVITE),
                         "contains no invite; save in it what \"{next}\" printed, starting with %s",
                         prefix);
}
