// SPDX-License-Identifier: ISC
#include "services/https/https.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/os/os_poll.h"
#include "lib/os/os_process.h"
#include "node/membership/time.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/https/authority.h"
#include "services/https/devices.h"
#include "services/https/guests.h"

enum { CHECK_S = 10, RENEW_MS = 24 * 3600 * 1000 };

struct node_https {
    const struct node_flows *flows;
    struct node_shared_watch watch;
    struct os_timer check;
    struct https_guests guests;
    struct os_child *child;
    json_t *page;
    int64_t asked_unix_ms, issued_unix_ms;
    struct ppn_failure listening, signing; /* the last failures, or PPN_OK */
    bool http, unusable;                   /* the values that were last reported to the watcher */
    uint32_t storing;                      /* settings that are not on the disk yet */
    os_fn *changed;
    void *context;
};

static void note(struct node_https *https, struct ppn_failure *last, const struct ppn_failure *now)
{
    if (strcmp(last->text, now->text) == 0)
        return;
    *last = *now;
    if (now->code != PPN_OK)
        ppn_log(PPN_LOG_WARN, "no-certificates", "text=\"%s\"", now->text);
    node_tell_alarms(https->flows->pool);
}

/* The wait for the first certificate does not count, or each restart would reopen plain HTTP. */
static bool is_unusable(const struct node_https *https)
{
    return (https->page == NULL && https->signing.code != PPN_OK) ||
           https_page_name_taken(https->flows);
}

static void tell(struct node_https *https)
{
    https->http = https_allows_http(https->flows);
    https->unusable = is_unusable(https);
    if (https->changed != NULL)
        https->changed(https->context);
}

/* Takes ownership of `page`, which may be NULL. */
static void set_page(struct node_https *https, json_t *page)
{
    json_decref(https->page);
    https->page = page;
    tell(https);
}

static void on_certified(void *context, const struct os_child_result *result)
{
    struct node_https *https = context;
    struct ppn_failure failure = {0};
    json_t *page = https_certified(result, &failure);
    https->child = NULL;
    note(https, &https->signing, &failure);
    if (page == NULL)
        return;
    set_page(https, page);
    https->issued_unix_ms = https->asked_unix_ms;
    node_https_members(https); /* the root may have changed meanwhile */
}

/* The age is measured in the pool's time, so correcting the clock also leads to a new
 * certificate. */
static void renew(struct node_https *https, const json_t *authority)
{
    struct ppn_failure failure;
    int64_t now = node_time_now(https->flows->time).unix_ms;
    bool fresh =
        https->page != NULL && llabs(now - https->issued_unix_ms) < RENEW_MS &&
        json_equal(json_object_get(https->page, "root"), json_object_get(authority, "root"));
    if (fresh || https->child != NULL)
        return;
    https->asked_unix_ms = now;
    if (https_certify(https->flows,
                      json_pack("{sO ss}", "authority", authority, "name", NODE_PAGE_NAME),
                      on_certified, https, &https->child, &failure) != PPN_OK)
        note(https, &https->signing, &failure);
}

static void forget_page(struct node_https *https)
{
    os_child_kill(https->child);
    https->child = NULL;
    if (https->page != NULL)
        set_page(https, NULL);
}

/* ---- the first root ---- */

static void on_stored(void *context, const struct ppn_failure *failure)
{
    struct node_https *https = context;
    https->storing--;
    note(https, &https->signing, failure != NULL ? failure : &(struct ppn_failure){});
    if (failure == NULL)
        node_https_members(https);
}

static void on_created(void *context, const struct os_child_result *result)
{
    struct node_https *https = context;
    struct ppn_failure failure = {};
    json_auto_t *authority = https_certified(result, &failure);
    https->child = NULL;
    if (https_is_on(https->flows))
        node_https_members(https);
    else if (authority != NULL &&
             node_shared_set(https->flows->shared, HTTPS_AUTHORITY_SETTING, authority,
                             NODE_SHARED_PRIVATE, on_stored, https, &failure) == PPN_OK)
        https->storing++;
    else
        note(https, &https->signing, &failure);
}

/* Only the first trusted member creates the root, and only while it sees all the others. One that
 * is off may have a root that devices already trust, and the later root would replace it. */
static bool creates_root(const struct node_pool *pool)
{
    struct node_member member;
    bool is_first = false;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &pool->identity.id))
            is_first = true;
        else if (node_shared_trusted(pool, &member.id) &&
                 (!is_first || !node_member_alive(pool, &member.id)))
            return false;
    }
    return is_first;
}

/* A new pool and an upgraded one take the same steps. A new pool's list of old devices is empty. */
static void set_up(struct node_https *https)
{
    const struct node_flows *flows = https->flows;
    struct ppn_failure failure = {};
    if (https->storing > 0 || flows->pool->phase != NODE_MEMBER || flows->pool->stopping ||
        !node_shared_trusted(flows->pool, &flows->pool->identity.id) ||
        !node_shared_synced(flows->shared))
        return;

    if (!https_has_old_devices(flows) &&
        https_list_old_devices(flows, on_stored, https, &failure) == PPN_OK)
        https->storing++;
    if (https->child == NULL && !https_is_on(flows) && creates_root(flows->pool))
        (void)https_create_authority(flows, on_created, https, &https->child, &failure);
    if (failure.code != PPN_OK)
        note(https, &https->signing, &failure);
}

/* ---- following the authority ---- */

static void check(void *context)
{
    struct node_https *https = context;
    const struct node_pool *pool = https->flows->pool;
    const json_t *authority = https_authority(https->flows);
    struct ppn_failure failure = {0};
    if (https->http != https_allows_http(https->flows) || https->unusable != is_unusable(https))
        tell(https);
    os_timer_poll(&https->check, ppn_seconds(CHECK_S));
    set_up(https);
    if (os_process_is_root() && pool->options.mesh != NODE_MESH_PLAIN &&
        admission_founded(pool->log))
        (void)!https_guests_listen(&https->guests, &failure);
    /* Guests also request the list of their people, so the server listens in a pool without HTTPS
     * too. */
    if (!https_is_on(https->flows))
        return;
    note(https, &https->listening, &failure);
    if (authority != NULL) {
        renew(https, authority);
    } else {
        forget_page(https);
        note(https, &https->signing, &(struct ppn_failure){0});
    }
}

void node_https_members(struct node_https *https)
{
    if (https != NULL)
        os_timer_after(&https->check, ppn_ms(0));
}

const json_t *node_https_page(const struct node_https *https)
{
    return https->page;
}

bool node_https_required(const struct node_https *https, const struct node_device *device)
{
    return !is_unusable(https) && https_device_state(https->flows, device) == HTTPS_DEVICE_REQUIRED;
}

void node_https_watch(struct node_https *https, os_fn *changed, void *context)
{
    https->changed = changed;
    https->context = context;
}

const char *node_https_problem(const struct node_https *https)
{
    if (https == NULL)
        return NULL;
    if (https->signing.code != PPN_OK)
        return https->signing.text;
    return https->listening.code != PPN_OK ? https->listening.text : NULL;
}

struct node_https *node_https_open(const struct node_flows *flows)
{
    struct node_https *https = malloc(sizeof(*https));
    if (https == NULL)
        return NULL;
    *https =
        (struct node_https){.flows = flows, .watch = {check, https, NULL}, .guests.flows = flows};
    node_shared_watch(flows->shared, &https->watch);
    os_timer_init(&https->check, flows->pool->loop, check, https);
    node_https_members(https);
    return https;
}

void node_https_close(struct node_https *https)
{
    if (https == NULL)
        return;
    node_shared_unwatch(https->flows->shared, &https->watch);
    node_shared_forget(https->flows->shared, https);
    os_timer_stop(&https->check);
    https_guests_close(&https->guests);
    forget_page(https);
    free(https);
}
