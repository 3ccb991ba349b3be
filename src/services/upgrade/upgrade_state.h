// SPDX-License-Identifier: ISC
#pragma once

/* The internals of struct node_upgrade, for this folder only. */

#include <jansson.h>

#include "services/move/drain.h"
#include "services/upgrade/feed_check.h"
#include "services/upgrade/release_file.h"
#include "services/upgrade/upgrade.h"

/* A member's progress, for users. */
struct upgrade_progress {
    char state[16];
    char text[UPGRADE_CAUSE_MAX + 1];
    struct ppn_advice advice;
    uint64_t approval;
    uint64_t file_bytes; /* the size of the release that it can pass on; 0 if none */
};

/* See node_upgrade_authorize. */
struct upgrade_policy_request {
    bool open, withdraws;
    struct ppn_hash release;
    struct ppn_instant again_at;
};

struct node_upgrade {
    const struct node_flows *flows;
    struct os_timer timer;
    struct node_reboot_hook hook;
    struct admission_release approved;
    uint32_t log_entries; /* when `approved` was read */
    struct upgrade_record record, storing;
    bool is_storing, closed;
    struct release_file file;
    struct upgrade_policy_request policy_request;
    struct feed_cache feed;
    struct feed_check check;

    char folder[HOST_PATH_MAX];     /* /run/ppn-os */
    struct host_os_release running; /* zeros on Debian */
    uint64_t boot;
    bool trial;
    struct ppn_request_id drained; /* the task that has called the reboot hook */

    /* The other members. They are queried only while this node or one of them has work to do. */
    struct upgrade_peer *peers;
    struct upgrade_progress *progress; /* with the same indexes */
    uint32_t peer_count, next_source;
    struct node_survey *survey;
    struct ppn_instant ask_at, ask_until;

    struct os_stream *slot; /* the request in progress */
    enum upgrade_action request;
    uint64_t request_for;              /* the approval of a `write`, or the claim of a `try` */
    char error[UPGRADE_CAUSE_MAX + 1]; /* the error of that request, or "" */
    struct ppn_instant retry_at;
    uint64_t written, armed; /* `request_for` of the last successful `write` and `try` */
};

/* ---- members.c ---- */

/* Updates `peers` from the log, and queries them if that is due. Returns false if memory runs
 * out. */
bool upgrade_members_ask(struct node_upgrade *upgrade, bool wake);
/* Makes this node keep querying the members for some seconds. */
void upgrade_members_wake(struct node_upgrade *upgrade);
/* Returns NULL if the member has reported nothing about the current approval. */
const struct upgrade_progress *upgrade_member_progress(const struct node_upgrade *upgrade,
                                                       const struct ppn_node_id *id);

/* ---- policy.c ---- */

/* Returns false if the owner has sealed this machine, and the release is not in the policy. */
bool upgrade_policy_allows(const struct node_upgrade *upgrade, const struct ppn_hash *release);
/* Applies upgrade->policy_request to the sealing policy. */
void upgrade_policy_follow(struct node_upgrade *upgrade);

/* ---- progress.c ---- */

/* Whether this machine runs PPN OS, and an approved release that has not failed differs from the
 * one that it runs. */
bool upgrade_is_behind(const struct node_upgrade *upgrade);
/* The error of this request to the slot, or NULL. */
const char *upgrade_slot_error(const struct node_upgrade *upgrade, enum upgrade_action request,
                               uint64_t request_for);
/* Returns whether this machine has work to do. */
bool upgrade_own_progress(const struct node_upgrade *upgrade, struct upgrade_progress *progress);
