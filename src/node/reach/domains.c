// SPDX-License-Identifier: ISC
#include "node/reach/domains.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/model/publication.h"
#include "lib/base/retry.h"
#include "lib/model/rights.h"
#include "lib/base/step.h"
#include "node/pool/pool.h"
#include "lib/os/os_file.h"
#include "lib/os/os_port.h"
#include "lib/os/os_process.h"
#include "lib/os/os_stream.h"
#include "lib/os/os_supervisor.h"

#define HAPROXY "/usr/sbin/haproxy"

enum {
    RESTART_FIRST_MS = 200,
    RESTART_MAX_S = 30, /* haproxy starts at most this long after it is installed */
    SETTLED_MS = 1000,
    CHANGE_MS = 200,
    /* Limits the old haproxy processes. Each lives until its connections end, and a member can
     * change its list every second. */
    OLD_MAX = 8,
    PATH_TEXT = NODE_PATH_MAX + 32
};

struct process {
    pid_t pid;
    uint64_t start_ticks;
};

struct node_domains {
    const struct node_pool *pool;
    struct node_domains_hooks hooks;
    char file[PATH_TEXT], spare[PATH_TEXT], bridge[PATH_TEXT];
    char *text;      /* in the file; NULL: there is no domain */
    int https, http; /* the open ports; -1: not open */
    bool bridge_away;
    struct os_supervisor proxy;
    struct process old[OLD_MAX]; /* oldest first; the last one may be the running one */
    uint32_t old_count;
    struct ppn_instant due;     /* a change waits until then; PPN_NEVER: none does */
    struct ppn_instant settled; /* the earliest time for the next change */
    struct ppn_mends changes;
    char problem[PPN_FAILURE_TEXT_MAX];
};

/* Port 443 is also that of the relay for networks without UDP. */
static bool shares_port(const struct node_pool *pool)
{
    return pool->options.relay_tcp_port == PPN_PORT_HTTPS &&
           (node_rights(pool) & PPN_RIGHT_RELAY) != 0;
}

static void close_ports(struct node_domains *domains)
{
    if (domains->https >= 0)
        (void)close(domains->https);
    if (domains->http >= 0)
        (void)close(domains->http);
    domains->https = domains->http = -1;
}

static enum ppn_error open_port(uint16_t port, int *fd, struct ppn_failure *failure)
{
    const struct ppn_endpoint any = {.port = port};
    return *fd >= 0 ? PPN_OK : os_listen_tcp(&any, NULL, false, fd, failure);
}

/* True if this call made ppn-bridge release port 443. */
static bool move_bridge(struct node_domains *domains, bool away)
{
    if (domains->bridge_away == away)
        return false;
    domains->bridge_away = away;
    domains->hooks.bridge(domains->hooks.context, away ? domains->bridge : NULL);
    return away;
}

/* Forgets the processes that have ended. If all places are still taken, the oldest one ends, with
 * its connections. */
static void make_room(struct node_domains *domains)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < domains->old_count; i++) {
        uint64_t ticks;
        if (os_process_start_ticks(domains->old[i].pid, &ticks) == PPN_OK &&
            ticks == domains->old[i].start_ticks)
            domains->old[kept++] = domains->old[i];
    }
    if (kept == OLD_MAX) {
        /* Only the loop reaps this child, so its pid cannot have been reused since the check. */
        (void)kill(domains->old[0].pid, SIGKILL);
        kept--;
        memmove(domains->old, domains->old + 1, kept * sizeof(domains->old[0]));
    }
    domains->old_count = kept;
}

/* Starts a haproxy that replaces the running one. */
static void run(struct node_domains *domains)
{
    char last[16];
    const char *argv[8] = {HAPROXY, "-db", "-q", "-f", domains->file};
    if (domains->proxy.child != NULL)
        os_child_abandon(domains->proxy.child);
    domains->proxy.child = NULL;
    make_room(domains);
    if (domains->old_count > 0) {
        (void)snprintf(last, sizeof(last), "%d", (int)domains->old[domains->old_count - 1].pid);
        argv[5] = "-sf";
        argv[6] = last;
    }
    const struct os_child_config config = {
        .argv = argv,
        .output_max = 4096,
        .fds = {{domains->https, NODE_DOMAINS_HTTPS_FD}, {domains->http, NODE_DOMAINS_HTTP_FD}},
        .fd_count = 2,
        .set_user = true,
        .uid = NODE_DOMAINS_UID,
        .gid = NODE_DOMAINS_UID,
        .no_new_privileges = true,
        .ends_with_us = true};
    if (!os_supervisor_run(&domains->proxy, &config))
        return;
    struct process started = {.pid = os_child_pid(domains->proxy.child)};
    if (os_process_start_ticks(started.pid, &started.start_ticks) == PPN_OK)
        domains->old[domains->old_count++] = started;
    struct ppn_instant now = os_now(domains->pool->loop);
    domains->settled =
        ppn_after(ppn_after(now, ppn_ms(SETTLED_MS)), ppn_mend_after(&domains->changes, now));
}

/* The relay keeps its port where haproxy could not run. */
static void start(void *context)
{
    struct node_domains *domains = context;
    struct ppn_failure failure = {0};
    domains->due = PPN_NEVER;
    if (access(HAPROXY, X_OK) != 0)
        (void)ppn_fail(&failure, PPN_ERROR_NOT_FOUND, "haproxy is not installed");
    if (failure.code != PPN_OK || open_port(PPN_PORT_HTTP, &domains->http, &failure) != PPN_OK) {
        close_ports(domains);
        (void)move_bridge(domains, false);
    } else if (move_bridge(domains, shares_port(domains->pool))) {
        os_timer_after(&domains->proxy.timer, ppn_ms(CHANGE_MS));
        return;
    } else if (open_port(PPN_PORT_HTTPS, &domains->https, &failure) == PPN_OK) {
        run(domains);
        return;
    } else {
        close_ports(domains); /* the program at port 443 may need port 80, too */
    }
    os_supervisor_restart(&domains->proxy, failure.text);
}

static void on_end(void *context, const char *cause, struct ppn_duration wait)
{
    struct node_domains *domains = context;
    if (strcmp(cause, domains->problem) == 0)
        return;
    ppn_log(PPN_LOG_WARN, "domains", "again_ms=%d cause=\"%s\"", (int)ppn_to_ms(wait), cause);
    (void)ppn_text_copy(domains->problem, sizeof(domains->problem), cause);
    node_tell_alarms(domains->pool);
}

/* Waits briefly, because changes come in bursts and the last haproxy needs time to take over. A new
 * change never moves the deadline back, so one member cannot delay the changes of others. */
static void apply_soon(struct node_domains *domains)
{
    struct ppn_instant soon = ppn_after(os_now(domains->pool->loop), ppn_ms(CHANGE_MS));
    domains->due =
        ppn_earlier(domains->due, ppn_due(domains->settled, soon) ? soon : domains->settled);
    os_timer_at(&domains->proxy.timer, domains->due);
}

static void stop(struct node_domains *domains)
{
    domains->due = PPN_NEVER;
    os_supervisor_stop(&domains->proxy);
    close_ports(domains);
    free(domains->text);
    domains->text = NULL;
    domains->problem[0] = '\0';
}

void node_domains_serve(struct node_domains *domains, const struct node_domain *list,
                        uint32_t count)
{
    struct ppn_failure failure = {0};
    size_t size = 0;
    if (count == 0 || !os_process_is_root()) {
        if (domains->text != NULL) {
            stop(domains);
            (void)move_bridge(domains, false);
        }
        return;
    }
    char *text =
        node_domains_text(list, count, shares_port(domains->pool) ? domains->bridge : NULL, &size);
    if (text == NULL || (domains->text != NULL && strcmp(text, domains->text) == 0)) {
        free(text);
        return;
    }
    if (os_file_exchange(domains->file, domains->spare, ppn_slice(text, size), 0644, &failure) !=
        PPN_OK) {
        ppn_log(PPN_LOG_WARN, "domains", "text=\"published domains were not updated: %s\"",
                failure.text);
        free(text);
        return;
    }
    free(domains->text);
    domains->text = text;
    apply_soon(domains);
}

enum ppn_error node_domains_check(const struct node_domains *domains, struct ppn_failure *failure)
{
    const struct node_pool *pool = domains->pool;
    if (access(HAPROXY, X_OK) != 0)
        return ppn_fail_with(failure, PPN_ERROR_UNSUPPORTED,
                             PPN_NEXT(INSTALL, "haproxy", pool->name),
                             "haproxy is missing on %s; run this there: {next}", pool->name);
    for (uint32_t i = 0; i < 2; i++) {
        uint16_t port = i == 0 ? PPN_PORT_HTTPS : PPN_PORT_HTTP;
        int own = i == 0 ? domains->https : domains->http;
        struct ppn_failure program = {0};
        if (own >= 0 || (i == 0 && shares_port(pool)) ||
            os_port_check(false, port, pool->options.interface, &program) == PPN_OK)
            continue;
        return ppn_fail(failure, PPN_ERROR_EXISTS,
                        "a domain needs TCP port %u of %s, but %s is using it: stop that program",
                        port, pool->name, program.text);
    }
    return PPN_OK;
}

const char *node_domains_problem(const struct node_domains *domains)
{
    if (domains == NULL || domains->problem[0] == '\0')
        return NULL;
    struct ppn_duration ran = ppn_between(domains->proxy.since, os_now(domains->pool->loop));
    return domains->proxy.child != NULL && ppn_to_ms(ran) >= SETTLED_MS ? NULL : domains->problem;
}

struct node_domains *node_domains_open(const struct node_pool *pool,
                                       const struct node_domains_hooks *hooks)
{
    struct node_domains *domains = calloc(1, sizeof(*domains));
    if (domains == NULL)
        return NULL;
    const struct os_supervisor_config proxy = {.context = domains,
                                               .first = ppn_ms(RESTART_FIRST_MS),
                                               .most = ppn_seconds(RESTART_MAX_S),
                                               .start = start,
                                               .ended = on_end};
    const char *socket = pool->options.socket, *slash = strrchr(socket, '/');
    int length = slash != NULL ? (int)(slash + 1 - socket) : 0;
    domains->pool = pool;
    domains->hooks = *hooks;
    domains->https = domains->http = -1;
    domains->due = PPN_NEVER;
    (void)snprintf(domains->file, PATH_TEXT, "%.*shaproxy.cfg", length, socket);
    (void)snprintf(domains->spare, PATH_TEXT, "%.*s.haproxy.cfg", length, socket);
    (void)snprintf(domains->bridge, PATH_TEXT, "%.*sbridge.sock", length, socket);
    os_supervisor_init(&domains->proxy, pool->loop, &proxy);
    return domains;
}

void node_domains_close(struct node_domains *domains)
{
    if (domains == NULL)
        return;
    stop(domains);
    free(domains);
}
