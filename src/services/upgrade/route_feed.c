// SPDX-License-Identifier: ISC
/* The API routes of the release feed. POST /v1/upgrade/feed is defined with the other routes that
 * use the admin key. */

#include "lib/os/os_random.h"
#include "node/api/action.h"
#include "node/api/set_shared.h"
#include "node/membership/time.h"
#include "services/upgrade/upgrade_state.h"

static json_t *milliseconds(uint64_t unix_s)
{
    uint64_t unix_ms = unix_s * 1000;
    return unix_s != 0 ? json_integer((json_int_t)unix_ms) : NULL;
}

static json_t *release_json(const struct feed_view *view)
{
    const json_t *release = view->feed->release;
    json_t *before = json_object_get(view->runs, "packages");
    return json_pack(
        "{ss ss sO so so ss ss* so*}", "sha256", view->hash, "version",
        ppn_json_text(release, "version"), "bytes", json_object_get(release, "bytes"),
        "built_unix_ms", milliseconds(ppn_json_count(release, "built")), "packages_unix_ms",
        milliseconds(ppn_json_count(release, "packages_date")), "notes",
        ppn_json_text(release, "notes"), "compared_with", view->runs_on, "changes",
        before != NULL ? feed_changes(before, json_object_get(release, "packages")) : NULL);
}

json_t *feed_view_json(struct node_upgrade *upgrade)
{
    static const char *const states[] = {"none",  "unused",    "current", "downloading",
                                         "ready", "withdrawn", "approved"};
    static const char *const faults[FEED_FAULTS] = {
        "",      "unreachable", "malformed",   "forged",   "expired", "older",
        "clock", "format",      "unconfirmed", "download", "no-room"};
    char key[FEED_KEY_TEXT], scratch[PPN_FINGERPRINT_TEXT];
    struct feed_view view;
    feed_view(upgrade, &view);
    if (view.setting == NULL)
        return NULL;
    const struct feed_head *head = &view.feed->head;
    const struct feed_record *last = &view.duty.last;
    const json_t *bytes = node_shared_get(upgrade->flows->shared, FEED_BYTES_SETTING);
    return json_pack(
        "{ss ss ss sb ss* so* so* so* so* so* so* sO*}", "url", ppn_json_text(view.setting, "url"),
        "key", feed_key_text(head->sequence != 0 ? &head->by.key : &upgrade->feed.key, key),
        "state", states[view.state], "checking", view.duty.asked, "node",
        last->number != 0 ? node_member_name(upgrade->flows->pool, &last->member, scratch) : NULL,
        "checked_unix_ms", milliseconds(last->unix_s), "heard_unix_ms",
        milliseconds(view.heard_unix_s), "sequence",
        head->sequence != 0 ? json_integer((json_int_t)head->sequence) : NULL, "expires_unix_ms",
        milliseconds(head->expires_unix_s), "error",
        view.fault != FEED_GOOD
            ? json_pack("{ss ss}", "code", faults[view.fault], "message", view.cause)
            : NULL,
        "release", view.state != FEED_NONE ? release_json(&view) : NULL, "downloaded_bytes",
        view.state == FEED_DOWNLOADING ? json_object_get(bytes, view.hash) : NULL);
}

bool feed_offers(struct node_upgrade *upgrade, const struct ppn_hash *release)
{
    struct feed_view view;
    feed_view(upgrade, &view);
    return view.state >= FEED_READY && ppn_hash_equal(release, &view.feed->hash);
}

void feed_follow(const struct node_flows *flows, struct api_request *request, const char *url,
                 const struct feed_key *key)
{
    char text[FEED_KEY_TEXT];
    json_auto_t *value = json_pack("{ss+ ss sI sI}", "url", url, feed_url_suffix(url), "key",
                                   feed_key_text(key, text), "time",
                                   (json_int_t)node_time_now(flows->time).unix_ms / 1000, "request",
                                   (json_int_t)(os_random_u64() >> 1U));
    node_serve_set_shared(flows->shared, request, FEED_SETTING, value, NODE_SHARED_ALL);
}

static void unfollow(const struct node_call *call)
{
    node_serve_set_shared(call->flows->shared, call->request, FEED_SETTING, NULL, NODE_SHARED_ALL);
}

const struct node_action node_action_feed_unfollow = {.no_vm = true, .run = unfollow};

static void check(const struct node_call *call)
{
    json_auto_t *value = json_pack("{sI}", "request", (json_int_t)(os_random_u64() >> 1U));
    if (node_shared_get(call->flows->shared, FEED_SETTING) == NULL)
        api_reply_with(call->request, PPN_ERROR_NOT_FOUND, PPN_NEXT(FOLLOW_RELEASE_FEED),
                       "the pool follows no feed; to set one: {next}");
    else
        node_serve_set_shared(call->flows->shared, call->request, FEED_CHECK_SETTING, value,
                              NODE_SHARED_ALL);
}

const struct node_action node_action_feed_check = {.no_vm = true, .run = check};
