// SPDX-License-Identifier: ISC
#include "pool/admission/member_name.h"

#include <stdio.h>
#include <string.h>

void admission_name_with_suffix(const char *asked, const char *id, int digits,
                                char name[static PPN_NAME_MAX + 1])
{
    (void)snprintf(name, PPN_NAME_MAX + 1, "%.*s-%.*s", PPN_NAME_MAX - 1 - digits, asked, digits,
                   id);
}

bool admission_name_matches(const char *name, const char *asked, const char *id)
{
    for (int digits = ADMISSION_SUFFIX_MIN; digits <= ADMISSION_SUFFIX_MAX; digits *= 2) {
        char longer[PPN_NAME_MAX + 1];
        admission_name_with_suffix(asked, id, digits, longer);
        if (strcmp(name, longer) == 0)
            return true;
    }
    return strcmp(name, asked) == 0;
}
