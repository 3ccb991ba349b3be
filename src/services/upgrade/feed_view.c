// SPDX-License-Identifier: ISC
#include "services/upgrade/feed_view.h"

#include <stdio.h>

#include "lib/base/number.h"
#include "lib/input/text.h"
#include "node/keys/sealing.h"
#include "node/membership/time.h"
#include "services/upgrade/upgrade_state.h"

const char *feed_setting_name(const char *kind, const struct ppn_node_id *member,
                              char name[static NODE_SHARED_NAME_MAX])
{
    char id[PPN_HEX_MAX];
    ppn_hex(member->bytes, PPN_ID_SIZE, id);
    (void)snprintf(name, NODE_SHARED_NAME_MAX, "upgrade/%s/%s", kind, id);
    return name;
}

static bool take_if_newer(struct feed_cache *cache, json_t *file)
{
    struct feed feed;
    bool newer = feed_read(file, &cache->key, &feed) == FEED_GOOD &&
                 feed_is_newer(&feed.head, &cache->newest.head);
    feed_clear(newer ? &cache->newest : &feed);
    if (newer)
        cache->newest = feed;
    return newer;
}

/* The feeds of revoked members count too, since only the publisher can have signed them. */
static void refresh(const struct node_flows *flows, const json_t *setting, struct feed_cache *cache)
{
    struct node_shared_entry entry;
    uint64_t revisions = admission_entry_count(flows->pool->log);
    for (uint32_t at = 0; node_shared_next(flows->shared, "upgrade/", &at, &entry);)
        revisions += entry.revision + ppn_read_u64(entry.signer.bytes);
    if (revisions == cache->revisions)
        return;
    const char *url = ppn_json_text(setting, "url"), *key = ppn_json_text(setting, "key");
    cache->revisions = revisions;
    cache->in_log = feed_setting_read(url, input_string(key), &cache->key, NULL) == PPN_OK &&
                    admission_feed_key_is(flows->pool->log, feed_setting_hash(url, &cache->key));
    if (!cache->in_log)
        return;
    json_auto_t *remembered = json_incref(cache->newest.file);
    feed_clear(&cache->newest);
    for (uint32_t at = 0; node_shared_next(flows->shared, "upgrade/record/", &at, &entry);)
        (void)take_if_newer(cache, json_object_get(entry.value, "feed"));
    cache->erased = take_if_newer(cache, remembered);
    cache->withdrawn = admission_release_withdrawn(flows->pool->log, &cache->newest.hash);
}

/* An approval on a sealed machine gives the release access to the sealed VMs, which an admin key
 * alone may not do. So a sealed machine accepts the setting only from a sealed machine, where its
 * route needs authority. */
static bool has_authority(const struct node_flows *flows)
{
    struct node_shared_entry entry;
    uint32_t at = 0;
    return !flows->pool->identity.has_admin || !node_sealing_confirmed(flows->keys) ||
           (node_shared_next(flows->shared, FEED_SETTING, &at, &entry) &&
            attest_pin_of(node_sealing_policy(flows->keys), &entry.signer) != NULL);
}

static struct feed_record take_record(const struct node_flows *flows, const struct ppn_node_id *id,
                                      struct feed_view *view)
{
    char name[NODE_SHARED_NAME_MAX];
    const json_t *json = node_shared_get(flows->shared, feed_setting_name("record", id, name));
    uint64_t fault = ppn_json_count(json, "fault");
    struct feed_record record = {.member = *id,
                                 .number = ppn_json_count(json, "number"),
                                 .unix_s = ppn_json_count(json, "time"),
                                 .failures = (uint32_t)ppn_json_count(json, "failures"),
                                 .fault =
                                     fault < FEED_FAULTS ? (enum feed_fault)fault : FEED_FORMAT};
    if (ppn_json_is(json, "release", view->hash))
        record.held = (enum feed_held)ppn_min(ppn_json_count(json, "held"), FEED_HELD_COMPLETE);
    view->duty.asked &= ppn_json_count(json, "request") != view->request;
    if (record.number > view->duty.last.number) {
        view->duty.last = record;
        view->fault = record.fault;
        view->cause = ppn_json_text(json, "cause");
        view->heard_unix_s = ppn_json_count(json, "heard");
    }
    return record;
}

/* For an older or a rented machine, only the date of its packages is known. */
static bool is_behind(const struct node_flows *flows, const struct node_member *member,
                      const struct ppn_profile *profile, struct feed_view *view)
{
    char name[NODE_SHARED_NAME_MAX], tag[PPN_HEX_MAX];
    const json_t *release = view->feed->release;
    const json_t *runs =
        node_shared_get(flows->shared, feed_setting_name("runs", &member->id, name));
    uint64_t built = ppn_json_count(runs, "built");
    ppn_hex(profile->os_release.bytes, PPN_IMAGE_TAG_SIZE, tag);
    if (strncmp(view->hash, tag, strlen(tag)) == 0)
        return false;
    if (strncmp(ppn_json_text(runs, "release"), tag, strlen(tag)) != 0)
        return profile->os_packages_day <= ppn_json_count(release, "packages_date") / FEED_DAY_S;
    if (built > ppn_json_count(release, "built"))
        return false;
    if (json_object_size(json_object_get(runs, "packages")) > 0 &&
        (view->runs == NULL || built < ppn_json_count(view->runs, "built"))) {
        view->runs = runs;
        view->runs_on = member->name;
    }
    return true;
}

static bool can_check(const struct node_pool *pool, const struct ppn_node_id *id)
{
    struct gossip_member seen;
    return node_shared_trusted(pool, id) && node_gossip_member(pool, id, &seen) == PPN_OK &&
           (seen.state == GOSSIP_UNKNOWN ? !node_settled(pool) : node_member_may_hear(pool, id));
}

static enum feed_state view_members(const struct node_flows *flows, struct feed_view *view)
{
    struct node_member member;
    struct ppn_profile profile;
    view->own = take_record(flows, &flows->pool->identity.id, view);
    bool used = false, behind = false, held = view->own.held == FEED_HELD_COMPLETE;
    for (uint32_t at = 0; node_member_next(flows->pool, &at, &member);) {
        struct feed_record record = take_record(flows, &member.id, view);
        if (!node_profile_by_id(flows->pool, &member.id, &profile))
            continue;
        used |= profile.os_packages_day != 0;
        behind |= profile.os_packages_day != 0 && is_behind(flows, &member, &profile, view);
        if (!can_check(flows->pool, &member.id))
            continue;
        view->duty.rank += feed_goes_before(&record, &view->own);
        held |= record.held == FEED_HELD_COMPLETE;
    }
    if (view->feed->head.expires_unix_s <= view->now_unix_s)
        return FEED_NONE;
    if (!behind)
        return used ? FEED_CURRENT : FEED_UNUSED;
    if (flows->upgrade->feed.withdrawn)
        return FEED_WITHDRAWN;
    view->duty.lacks_file = !held;
    if (admission_release_is(&flows->upgrade->approved, &view->feed->hash))
        return FEED_APPROVED;
    return held ? FEED_READY : FEED_DOWNLOADING;
}

void feed_view(struct node_upgrade *upgrade, struct feed_view *view)
{
    static const struct feed none;
    const struct node_flows *flows = upgrade->flows;
    *view = (struct feed_view){
        .setting = node_shared_get(flows->shared, FEED_SETTING), .feed = &none, .cause = ""};
    if (view->setting == NULL)
        return;
    refresh(flows, view->setting, &upgrade->feed);
    if (!upgrade->feed.in_log || !has_authority(flows)) {
        view->fault = FEED_UNCONFIRMED;
        view->cause = upgrade->feed.in_log ? "its key was not given on a sealed machine"
                                           : "no admin key has signed its address and key";
        return;
    }
    view->feed = &upgrade->feed.newest;
    ppn_hex(view->feed->hash.bytes, PPN_HASH_SIZE, view->hash);
    view->now_unix_s = (uint64_t)node_time_now(flows->time).unix_ms / 1000;
    view->request = ppn_json_count(view->setting, "request") ^
                    ppn_json_count(node_shared_get(flows->shared, FEED_CHECK_SETTING), "request");
    view->duty.asked = true;
    view->state = view_members(flows, view);
    if (view->fault >= FEED_DOWNLOAD && !view->duty.lacks_file)
        view->fault = FEED_GOOD;
    uint64_t since =
        view->heard_unix_s != 0 ? view->heard_unix_s : ppn_json_count(view->setting, "time");
    /* A time in the future must not hide that the feed has been silent. */
    view->silent_days =
        (since > view->now_unix_s ? since - view->now_unix_s : view->now_unix_s - since) /
        FEED_DAY_S;
}
