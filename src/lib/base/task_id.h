// SPDX-License-Identifier: ISC
#pragma once

/* Users identify a task by the end of its UUID. The beginning is a timestamp, which several tasks
 * may share. */

#include <string.h>

enum { PPN_TASK_SHORT_ID = 8, PPN_TASK_KIND_MAX = 15 };

static inline const char *ppn_task_short_id(const char *id)
{
    size_t size = strlen(id);
    return size > PPN_TASK_SHORT_ID ? id + size - PPN_TASK_SHORT_ID : id;
}
