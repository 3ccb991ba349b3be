// SPDX-License-Identifier: ISC
#include "node/membership/time.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/log.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_lab.h"
#include "lib/os/os_path.h"

/* A slower answer is ignored, because one of the two machines may have been asleep. */
enum { ROUND_TRIP_MAX_S = 10 };

/* A member may be dead when this daemon starts again, and its VMs are still listed with its times.
 * So a lead is stored: rounded up by LEAD_STEP_MS, which keeps the writes rare. */
#define LEAD_PREFIX "clock-lead/"
enum { LEAD_KEY_SIZE = sizeof(LEAD_PREFIX) - 1 + PPN_ID_SIZE, LEAD_STEP_MS = 1000 };

enum {
    NTP_VALID_S = 24 * 3600, /* systemd-timesyncd asks at least every 35 minutes */
    SET_AGAIN_S = 300        /* if the clock is still wrong, or its RTC takes no time */
};

struct node_time {
    const struct node_pool *pool;
    struct node_peers *peers;
    struct node_clocks clocks;
    struct ppn_node_id asked; /* last, and when */
    struct ppn_instant asked_at;
    bool told; /* the alarm about a wrong clock was raised */
    bool polled; /* all members were asked since this clock seems to need setting */
    struct ppn_instant set_at; /* the next request for that is not made before */
};

/* A lab's nodes share one machine, so each has these files beside its socket. */
static const char *host_file(const struct node_time *time, const char *path,
                             char scratch[static OS_PATH_MAX])
{
    os_path_beside(scratch, time->pool->options.socket, strrchr(path, '/') + 1);
    return os_in_lab() ? scratch : path;
}

/* A Raspberry Pi 4 has no RTC. A lab's node has one unless there is a file that says otherwise. */
static bool has_rtc(const struct node_time *time)
{
    char scratch[OS_PATH_MAX];
    return os_in_lab() ? !os_file_exists(host_file(time, "/no-rtc", scratch))
                       : os_file_exists("/sys/class/rtc/rtc0");
}

/* The sandbox forbids adjtimex. When systemd restores a saved time, it leaves the RTC as it is. */
static enum node_clock_source read_source(const struct node_time *time)
{
    char scratch[OS_PATH_MAX], rtc[32];
    struct stat file;
    int64_t now_s = os_clock_wall().unix_ms / 1000;
    if (stat(host_file(time, "/run/systemd/timesync/synchronized", scratch), &file) == 0 &&
        llabs(now_s - file.st_mtime) < NTP_VALID_S)
        return NODE_CLOCK_NTP;
    const char *path = host_file(time, "/sys/class/rtc/rtc0/since_epoch", scratch);
    if (!os_file_exists(path))
        return has_rtc(time) ? NODE_CLOCK_RTC : NODE_CLOCK_RESTORED;
    /* The kernel refuses to read an RTC whose date is invalid. */
    return os_file_read_text(path, rtc, sizeof(rtc)) == PPN_OK &&
                   llabs(now_s - strtoll(rtc, NULL, 10)) <= NODE_CLOCKS_APART_S
               ? NODE_CLOCK_RTC
               : NODE_CLOCK_RESTORED;
}

struct node_time *node_time_new(const struct node_pool *pool, struct node_peers *peers)
{
    struct node_time *time = calloc(1, sizeof(*time));
    if (time != NULL) {
        time->pool = pool;
        time->peers = peers;
        time->clocks.source = read_source(time);
    }
    return time;
}

void node_time_free(struct node_time *time)
{
    free(time);
}

struct ppn_wall node_time_now(struct node_time *time)
{
    return node_clocks_now(&time->clocks, os_clock_boottime(), os_clock_wall());
}

static struct ppn_slice lead_key(const struct ppn_node_id *id, uint8_t key[static LEAD_KEY_SIZE])
{
    memcpy(key, LEAD_PREFIX, LEAD_KEY_SIZE - PPN_ID_SIZE);
    memcpy(key + LEAD_KEY_SIZE - PPN_ID_SIZE, id->bytes, PPN_ID_SIZE);
    return ppn_slice(key, LEAD_KEY_SIZE);
}

static int64_t stored_lead_ms(const struct node_time *time, const struct ppn_node_id *id)
{
    uint8_t key[LEAD_KEY_SIZE], value[sizeof(uint64_t)];
    size_t size = 0;
    enum ppn_error error = store_get_copy(time->pool->store, STORE_META, lead_key(id, key), value,
                                          sizeof(value), &size);
    return error == PPN_OK && size == sizeof(value) ? (int64_t)(ppn_read_u64(value) & INT64_MAX)
                                                    : 0;
}

static void store_lead(const struct node_time *time, const struct ppn_node_id *id, int64_t lead_ms)
{
    uint8_t key[LEAD_KEY_SIZE], value[sizeof(uint64_t)];
    struct ppn_writer writer = ppn_writer(value, sizeof(value));
    struct store_batch batch;
    int64_t stored_ms = stored_lead_ms(time, id);
    int64_t wanted_ms = lead_ms > LEAD_STEP_MS / 10 ? lead_ms + LEAD_STEP_MS : 0;
    if (wanted_ms > 0 ? lead_ms <= stored_ms && stored_ms <= wanted_ms + LEAD_STEP_MS
                      : stored_ms <= 2 * LEAD_STEP_MS)
        return;
    ppn_write_u64(&writer, (uint64_t)wanted_ms);
    store_batch_init(&batch);
    store_batch_put(&batch, STORE_META, lead_key(id, key), ppn_written(&writer));
    store_commit(time->pool->store, &batch, NULL, NULL);
}

static int64_t lead_of(struct node_time *time, const struct ppn_node_id *id)
{
    int64_t own_lead_ms = node_time_now(time).unix_ms - os_clock_wall().unix_ms;
    if (ppn_node_id_equal(id, &time->pool->identity.id))
        return own_lead_ms;
    int64_t lead_ms = node_clocks_lead_ms(&time->clocks, os_clock_boottime(), id);
    return lead_ms != 0 ? lead_ms : stored_lead_ms(time, id);
}

int64_t node_time_local_ms(struct node_time *time, const struct ppn_node_id *id, int64_t unix_ms)
{
    int64_t lead_ms = lead_of(time, id);
    return lead_ms > 0 && unix_ms > lead_ms ? unix_ms - lead_ms : unix_ms;
}

void node_time_ask(struct node_time *time, const struct ppn_node_id *id)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_PING,
                                    .token = (uint64_t)os_clock_boottime().ns};
    struct ppn_instant now = os_now(time->pool->loop);
    /* One list may bring many VMs. */
    if (now.ns == time->asked_at.ns && ppn_node_id_equal(id, &time->asked))
        return;
    time->asked = *id;
    time->asked_at = now;
    enum ppn_error error = node_peers_send(time->peers, id, &frame);
    if (error != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "clock-unasked", "cause=\"%s\"", ppn_error_text(error));
}

void node_time_compare(struct node_time *time, const struct ppn_node_id *id, struct ppn_wall wall)
{
    if (llabs(wall.unix_ms - os_clock_wall().unix_ms) > LEAD_STEP_MS ||
        llabs(lead_of(time, id)) > LEAD_STEP_MS)
        node_time_ask(time, id);
}

static void answer(const struct node_time *time, struct node_link *link, uint64_t token)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_PONG};
    frame.pong.token = token;
    frame.pong.unix_ms = (uint64_t)os_clock_wall().unix_ms;
    frame.pong.source = time->clocks.source;
    if (node_link_send(link, &frame) != PPN_OK)
        ppn_log(PPN_LOG_DEBUG, "peer-pong-unsent", "token=%llu", (unsigned long long)token);
}

bool node_time_frame(struct node_time *time, struct node_link *link,
                     const struct wire_peer_frame *frame)
{
    struct node_member member;
    struct ppn_instant now = os_clock_boottime();
    if (frame->kind == WIRE_PEER_PING) {
        answer(time, link, frame->token);
        return false;
    }
    /* Ignore the answers to keepalive PINGs: their tokens are not recent times. */
    bool recent =
        frame->pong.token <= (uint64_t)now.ns &&
        (uint64_t)now.ns - frame->pong.token <= (uint64_t)ppn_seconds(ROUND_TRIP_MAX_S).ns;
    if (!recent || !node_member_by_id(time->pool, node_link_peer(link), &member))
        return false;
    int64_t before_ms = lead_of(time, &member.id);
    struct node_clock *clock =
        node_clocks_heard(&time->clocks, &member.id, member.lease_until_unix_ms != 0, now,
                          (struct ppn_wall){(int64_t)frame->pong.unix_ms});
    clock->trusted = node_shared_trusted(time->pool, &member.id);
    if (frame->pong.source <= NODE_CLOCK_RESTORED)
        clock->source = (enum node_clock_source)frame->pong.source;
    int64_t lead_ms = node_clocks_lead_ms(&time->clocks, now, &member.id);
    store_lead(time, &member.id, lead_ms);
    return lead_ms - LEAD_STEP_MS > (before_ms > 0 ? before_ms : 0);
}

void node_time_knock(struct node_time *time, const struct ppn_node_id *id, struct ppn_wall wall)
{
    node_clocks_heard(&time->clocks, id, true, os_clock_boottime(), wall);
}

uint32_t node_time_off(const struct node_time *time,
                       struct node_clock_off off[static NODE_CLOCKS_OFF_MAX])
{
    return node_clocks_off(&time->clocks, os_clock_boottime(), off);
}

/* False: some member does not seem to be on. */
static bool ask_all(struct node_time *time)
{
    struct node_member member;
    bool all = true;
    for (uint32_t cursor = 0; node_member_next(time->pool, &cursor, &member);) {
        if (ppn_node_id_equal(&member.id, &time->pool->identity.id))
            continue;
        if (node_member_alive(time->pool, &member.id))
            node_time_ask(time, &member.id);
        else
            all = false;
    }
    return all;
}

/* ppn-clock.path waits for this file. It names the time of the boot, which does not grow old. */
static void request_setting(struct node_time *time)
{
    char path[OS_PATH_MAX], text[32];
    struct ppn_failure failure;
    struct ppn_instant now = os_clock_boottime();
    int64_t zero_ms;
    os_path_beside(path, time->pool->options.socket, "set-clock");
    /* A correct clock is set only to repair the RTC, so a machine without one would ask for ever. */
    bool wanted =
        node_clocks_target(&time->clocks, now, &zero_ms) &&
        (has_rtc(time) || llabs(zero_ms - time->clocks.own.zero_ms) / 1000 >= NODE_CLOCKS_APART_S);
    if (!wanted) {
        if (time->set_at.ns != 0 && os_file_remove(path, NULL) == PPN_OK)
            time->set_at.ns = 0;
        time->polled = false;
    } else if (ppn_due(time->set_at, now) && !time->polled) {
        /* The readings may be old, or lack the members that would outvote them. */
        time->polled = ask_all(time) || node_settled(time->pool);
    } else if (ppn_due(time->set_at, now)) {
        int size = snprintf(text, sizeof(text), "%lld\n", (long long)zero_ms);
        if (os_file_replace(path, ppn_slice(text, (size_t)size), 0600, &failure) != PPN_OK)
            ppn_log(PPN_LOG_WARN, "clock-request", "cause=\"%s\"", failure.text);
        time->set_at = ppn_after(now, ppn_seconds(SET_AGAIN_S));
        time->polled = false;
    }
}

bool node_time_check(struct node_time *time)
{
    struct node_clock_off off[NODE_CLOCKS_OFF_MAX];
    time->clocks.source = read_source(time);
    /* A revoked member answers no more, and its last reading is kept for an hour. */
    for (uint32_t i = 0; i < time->clocks.count; i++)
        time->clocks.list[i].trusted &= node_shared_trusted(time->pool, &time->clocks.list[i].id);
    (void)node_time_now(time);
    request_setting(time);
    bool wrong = node_time_off(time, off) > 0;
    if (wrong && !time->told)
        ppn_log(PPN_LOG_WARN, "clock-off",
                "text=\"the clocks of the members differ by more than a minute: see ppn status\"");
    if (wrong || time->told)
        node_tell_alarms(time->pool);
    time->told = wrong;
    return wrong;
}
