// SPDX-License-Identifier: ISC
#pragma once

/* Evaluates filters in the format of rsync's --exclude-from, which Timeshift uses. Pure. A line is
 * a pattern to exclude, or "+ " and a pattern to include. */

#include <stdint.h>

enum { HOST_RSYNC_RULES_MAX = 512, HOST_RSYNC_PATH_MAX = 1024 };

struct host_rsync_filter {
    const char *rules[HOST_RSYNC_RULES_MAX]; /* borrowed */
    uint64_t count;
};

/* Ignores NULL, and rules beyond the limit. */
void host_rsync_add(struct host_rsync_filter *filter, const char *rule);

/* Whether rsync leaves out the file with this absolute path when it copies "/". */
bool host_rsync_excludes(const struct host_rsync_filter *filter, const char *file);
