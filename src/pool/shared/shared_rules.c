// SPDX-License-Identifier: ISC
#include "pool/shared/shared_rules.h"

#include <string.h>

const struct shared_rules *shared_rules_of(const struct shared_kind *kinds, const char *name)
{
    static const struct shared_rules by_default;
    for (const struct shared_kind *kind = kinds; kind != NULL && kind->name != NULL; kind++) {
        size_t size = strlen(kind->name);
        if (strncmp(name, kind->name, size) == 0 &&
            (name[size] == '\0' || kind->name[size - 1] == '/'))
            return kind->rules;
    }
    return &by_default;
}
