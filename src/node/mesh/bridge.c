// SPDX-License-Identifier: ISC
#include "node/mesh/bridge.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_process.h"
#include "lib/os/os_supervisor.h"
#include "wg/bridge/frame.h"

enum {
    RESTART_FIRST_MS = 500,
    RESTART_MAX_MS = 60000 /* the port may be in use now and free later */
};

struct node_bridge {
    const struct node_pool *pool;
    bool serves;
    const struct node_bridge_behind *behind; /* only if it serves */
    struct node_bridge_target target;
    node_bridge_fn *changed;
    void *context;
    struct os_supervisor process;
    bool up;
    struct bridge_report report;
    char said[PPN_FAILURE_TEXT_MAX]; /* why it last ended; a repeated cause is not logged */
};

static void set_up(struct node_bridge *bridge, bool up)
{
    char text[OS_ENDPOINT_TEXT];
    if (bridge->up == up)
        return;
    bridge->up = up;
    if (bridge->serves) {
        if (up)
            ppn_log(PPN_LOG_INFO, "relay-tcp", "port=%u", bridge->pool->options.relay_tcp_port);
        node_tell_self(bridge->pool);
        return;
    }
    os_endpoint_text(&bridge->target.to, text);
    ppn_log(PPN_LOG_INFO, "bridge", "to=%s state=%s cause=\"%s\"", text, up ? "up" : "down",
            bridge->report.text);
    bridge->changed(bridge->context);
}

static void on_end(void *context, const char *cause, struct ppn_duration wait)
{
    struct node_bridge *bridge = context;
    (void)wait;
    (void)ppn_text_copy(bridge->report.text, sizeof(bridge->report.text), cause);
    if (strcmp(bridge->said, cause) != 0)
        ppn_log(PPN_LOG_WARN, bridge->serves ? "relay-tcp" : "bridge",
                "text=\"ppn-bridge ended: %s\"%s", cause,
                bridge->serves
                    ? " effect=\"nodes on networks that block UDP cannot reach this relay\""
                    : "");
    (void)snprintf(bridge->said, sizeof(bridge->said), "%s", cause);
    set_up(bridge, false);
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct node_bridge *bridge = context;
    size_t used = 0;
    for (; bytes.size - used >= BRIDGE_REPORT; used += BRIDGE_REPORT)
        bridge_report_read(bytes.data + used, &bridge->report);
    if (used > 0)
        set_up(bridge, bridge->serves || bridge->report.open > 0);
    return used;
}

static void start(void *context)
{
    struct node_bridge *bridge = context;
    const struct node_options *options = &bridge->pool->options;
    char program[OS_PROGRAM_MAX], port[8], wireguard[8], first[8], last[8], user[16], proxy[16];
    char to[OS_ENDPOINT_TEXT], local[16];
    bool root = os_process_is_root();
    os_process_program("ppn-bridge", program);
    (void)snprintf(port, sizeof(port), "%u", options->relay_tcp_port);
    (void)snprintf(wireguard, sizeof(wireguard), "%u", options->listen.port);
    (void)snprintf(first, sizeof(first), "%u",
                   bridge->serves ? options->relay_port : bridge->target.relay_port);
    (void)snprintf(last, sizeof(last), "%u", options->relay_port_last);
    (void)snprintf(user, sizeof(user), "%d", root ? NODE_BRIDGE_UID : 0);
    (void)snprintf(local, sizeof(local), "127.83.0.%u", bridge->target.index + 1u);
    bool behind = bridge->serves && bridge->behind->socket[0] != '\0';
    (void)snprintf(proxy, sizeof(proxy), "%u", behind ? bridge->behind->proxy : 0);
    os_endpoint_text(&bridge->target.to, to);
    const char *serve[] = {program,
                           "serve",
                           behind ? "--behind" : "--port",
                           behind ? bridge->behind->socket : port,
                           "--wireguard",
                           wireguard,
                           "--relay-first",
                           first,
                           "--relay-last",
                           last,
                           "--user",
                           user,
                           behind ? "--proxy" : NULL,
                           proxy,
                           NULL};
    const char *connect[] = {program,       "connect", "--to",          to,    "--local", local,
                             "--wireguard", wireguard, "--relay-first", first, NULL};
    struct os_child_config config = {.argv = bridge->serves ? serve : connect,
                                     .output = OS_CHILD_CAPTURE,
                                     .output_max = 4096,
                                     .no_new_privileges = true};
    if (root && !bridge->serves) {
        config.set_user = true;
        config.uid = NODE_BRIDGE_UID;
        config.gid = NODE_BRIDGE_UID;
    }
    (void)os_supervisor_run(&bridge->process, &config);
}

static struct node_bridge *make(const struct node_pool *pool)
{
    struct node_bridge *bridge = calloc(1, sizeof(*bridge));
    if (bridge == NULL)
        return NULL;
    const struct os_supervisor_config process = {.context = bridge,
                                                 .first = ppn_ms(RESTART_FIRST_MS),
                                                 .most = ppn_ms(RESTART_MAX_MS),
                                                 .start = start,
                                                 .ended = on_end,
                                                 .control_fd = BRIDGE_CONTROL_FD,
                                                 .read = on_read};
    bridge->pool = pool;
    os_supervisor_init(&bridge->process, pool->loop, &process);
    return bridge;
}

struct node_bridge *node_bridge_serve(const struct node_pool *pool,
                                      const struct node_bridge_behind *behind)
{
    struct node_bridge *bridge = pool->options.relay_tcp_port != 0 ? make(pool) : NULL;
    if (bridge == NULL)
        return NULL;
    bridge->serves = true;
    bridge->behind = behind;
    if (pool->options.relay_port < BRIDGE_PORT_MIN)
        ppn_log(PPN_LOG_WARN, "relay-tcp",
                "text=\"the TCP relay is off, because relay-ports begins below %d\"",
                (int)BRIDGE_PORT_MIN);
    else
        start(bridge);
    return bridge;
}

struct node_bridge *node_bridge_connect(const struct node_pool *pool,
                                        const struct node_bridge_target *target,
                                        node_bridge_fn *changed, void *context)
{
    struct node_bridge *bridge = make(pool);
    if (bridge == NULL)
        return NULL;
    bridge->target = *target;
    bridge->changed = changed;
    bridge->context = context;
    start(bridge);
    return bridge;
}

void node_bridge_close(struct node_bridge *bridge)
{
    if (bridge == NULL)
        return;
    os_supervisor_stop(&bridge->process);
    if (bridge->serves && bridge->up)
        node_tell_self(bridge->pool);
    free(bridge);
}

bool node_bridge_up(const struct node_bridge *bridge)
{
    return bridge != NULL && bridge->up;
}

uint16_t node_bridge_port(const struct node_bridge *bridge)
{
    return node_bridge_up(bridge) ? bridge->pool->options.relay_tcp_port : 0;
}

const struct bridge_report *node_bridge_report(const struct node_bridge *bridge)
{
    return &bridge->report;
}

struct ppn_endpoint node_bridge_local(const struct node_bridge *bridge, bool wireguard)
{
    PPN_ASSERT(!bridge->serves);
    uint16_t port = wireguard ? (uint16_t)bridge->report.wireguard_port : bridge->target.relay_port;
    return (struct ppn_endpoint){
        {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 83, 0, (uint8_t)(bridge->target.index + 1)},
        port};
}
