// SPDX-License-Identifier: ISC
#pragma once

/* Runs this member's checks of the release feed (services/upgrade/core/feed.h). `ppn download` talks to the
 * server, as the user nobody. The release is stored in STATE/upgrade/feed as HASH.part, and renamed
 * to its hash once it is verified. */

#include "services/upgrade/feed_view.h"
#include "services/upgrade/release_file.h"

struct feed_check {
    struct os_child *child;
    bool storing, verifying;
    bool download_next, was_due;
    uint64_t request;      /* the request that this daemon last checked for; 0 if none */
    uint64_t number, rank; /* from struct feed_duty; the wait starts over when they change */
    uint64_t shared_bytes; /* the progress that this member has last reported */
    struct ppn_instant due_since, share_at;
    /* These describe the download. The worker owns them while `verifying`. */
    struct host_os_release expected;
    char path[OS_PATH_MAX], part[OS_PATH_MAX + sizeof(".part")];
    struct ppn_failure failure;
};

/* Call it every few seconds. */
void feed_check_step(struct node_upgrade *upgrade);
/* Call this after the worker has closed. */
void feed_check_close(struct node_upgrade *upgrade);
