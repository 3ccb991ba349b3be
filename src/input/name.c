// SPDX-License-Identifier: ISC
#include "input/name.h"

#include <string.h>

#include "input/text.h"

void input_suggest_name(const char *text, char name[static PPN_NAME_MAX + 1])
{
    size_t size = 0;
    for (; *text != '\0' && size < PPN_NAME_MAX; text++) {
        if (strchr(INPUT_LETTERS INPUT_DIGITS, *text) != NULL)
            name[size++] = input_lower((uint8_t)*text);
        else if (size > 0 && name[size - 1] != '-')
            name[size++] = '-';
    }
    name[size > 0 && name[size - 1] == '-' ? size - 1 : size] = '\0';
}

enum ppn_error input_new_name(const char *text, struct ppn_failure *failure)
{
    char name[PPN_NAME_MAX + 1];
    if (ppn_name_valid(text))
        return PPN_OK;
    input_suggest_name(text, name);
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "'%.70s' is not a valid name: 1 to %d of a-z, 0-9 and '-', with no '-' at "
                    "either end; try %s",
                    text, PPN_NAME_MAX, name[0] != '\0' ? name : "web-1");
}

bool input_known_name(const char *text, char name[static PPN_NAME_MAX + 1])
{
    struct ppn_slice all = input_trim(input_string(text));
    struct ppn_slice label = ppn_slice(all.data, input_find(all, "."));
    struct ppn_slice domain = input_after(all, label.size);
    bool ours = domain.size == 0 || (domain.size == 4 && input_begins(domain, ".ppn")) ||
                (domain.size == 5 && input_begins(domain, ".ppn."));
    if (!input_copy(name, PPN_NAME_MAX + 1, label) || !ours)
        return false;
    for (char *c = name; *c != '\0'; c++)
        *c = input_lower((uint8_t)*c);
    return ppn_name_valid(name);
}

bool input_name_means(const char *text, const char *name)
{
    char known[PPN_NAME_MAX + 1];
    return input_known_name(text, known) && strcmp(known, name) == 0;
}
