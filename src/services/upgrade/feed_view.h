// SPDX-License-Identifier: ISC
#pragma once

/* What the pool knows about its release feed. That comes from a hash in the log, and from these
 * shared settings:
 *
 *   upgrade/feed       {"url", "key", "time", "request"}
 *   upgrade/check      {"request"}: a new random number in either setting requests a check
 *   upgrade/download   {HASH: bytes}: how much of that release has arrived
 *   upgrade/record/ID  a member's struct feed_record, with "request", "heard", "cause", "release", "feed"
 *   upgrade/runs/ID    {"release", "built", "packages"} of a machine with PPN OS */

#include "node/pool/shared_settings.h"
#include "services/upgrade/feed_json.h"

#define FEED_SETTING       "upgrade/feed"
#define FEED_CHECK_SETTING "upgrade/check"
#define FEED_BYTES_SETTING "upgrade/download"

struct api_request;
struct node_flows;
struct node_upgrade;

enum feed_state {
    FEED_NONE,
    FEED_UNUSED,
    FEED_CURRENT,
    FEED_DOWNLOADING,
    FEED_READY,
    FEED_WITHDRAWN,
    FEED_APPROVED
};

/* Signatures are verified again only when the log or one of the settings has changed. */
struct feed_cache {
    uint64_t revisions;
    bool in_log, withdrawn;
    bool erased; /* `newest` is no longer in any record */
    struct feed_key key;
    struct feed newest;
};

/* Its pointers are borrowed until the caller returns to the loop. */
struct feed_view {
    const json_t *setting; /* NULL if the pool follows no feed */
    const struct feed *feed;
    char hash[PPN_HEX_MAX];
    enum feed_state state;
    enum feed_fault fault;
    const char *cause;
    uint64_t request, now_unix_s, heard_unix_s, silent_days;
    struct feed_record own;
    struct feed_duty duty;
    const json_t *runs; /* the setting "runs" of the machine to compare with, or NULL */
    const char *runs_on;
};

void feed_view(struct node_upgrade *upgrade, struct feed_view *view);
/* `kind` is "record" or "runs". */
const char *feed_setting_name(const char *kind, const struct ppn_node_id *member,
                              char name[static NODE_SHARED_NAME_MAX]);

/* ---- route_feed.c ---- */

/* For GET /v1/upgrade. Returns NULL if the pool follows no feed. */
json_t *feed_view_json(struct node_upgrade *upgrade);
/* Stores the setting, and answers the request. */
void feed_follow(const struct node_flows *flows, struct api_request *request, const char *url,
                 const struct feed_key *key);
bool feed_offers(struct node_upgrade *upgrade, const struct ppn_hash *release);
