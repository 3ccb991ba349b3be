// SPDX-License-Identifier: ISC
#include "lib/os/os_lab.h"

#include <stdlib.h>
#include <string.h>

bool os_in_lab(void)
{
    const char *value = getenv("PPN_LAB");
    return value != NULL && strcmp(value, "1") == 0;
}
