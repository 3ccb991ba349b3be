// SPDX-License-Identifier: ISC
#pragma once

/* People name a task by the end of its UUID. The beginning is a time, which tasks share. */

#include <string.h>

enum { PPN_TASK_SHORT_ID = 8, PPN_TASK_KIND_MAX = 15 };

static inline const char *ppn_task_short_id(const char *id)
{
    size_t size = strlen(id);
    return size > PPN_TASK_SHORT_ID ? id + size - PPN_TASK_SHORT_ID : id;
}
