// SPDX-License-Identifier: ISC
#include "monitor/core/condition.h"

void alert_clean(char *text)
{
    for (; *text != '\0'; text++) {
        if (*text < ' ' || *text > '~')
            *text = '?';
    }
}

bool alert_is_nearly_full(uint64_t total_bytes, uint64_t free_bytes, bool was)
{
    uint64_t most = (uint64_t)20 << 30;
    uint64_t least = total_bytes / 10 < most ? total_bytes / 10 : most;
    return free_bytes < (was ? least + least / 5 : least);
}
