// SPDX-License-Identifier: ISC
#include "wg/device.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/base/name.h"
#include "lib/base/retry.h"
#include "lib/os/os_child.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_port.h"
#include "lib/os/os_socket.h"
#include "lib/os/os_supervisor.h"
#include "wg/device_internal.h"
#include "wg/device_reader.h"

enum {
    TOOL_TIMEOUT_S = 10,
    TOOL_OUTPUT_MAX = 256 * 1024,
    SOCKET_POLL_MS = 20,
    SOCKET_WAIT_MS = 5000,
    LEFTOVER_POLL_MS = 100,
    LEFTOVER_WAIT_MS = 2 * WG_OUTLIVES_MS,
    RESTART_MIN_MS = 200,
    RESTART_MAX_MS = 10000,
    LINK_TRIES_MAX = 6, /* of `ip link add` without a clear answer; about a minute at most */
    LINK_AGAIN_MS = 1000,
    EARLY_ENDS_MAX = 4 /* give up if wireguard-go ends this often before it is first ready */
};

/* Making the device, in order; each phase waits for one child or one timer. */
enum phase {
    PHASE_LINK_ADD,   /* `ip link add ... type wireguard` */
    PHASE_LINK_AGAIN, /* it gave no clear answer; waits to try again */
    PHASE_LINK_SHOW,  /* the interface exists; `ip link show` tells its type */
    PHASE_LEFTOVER,   /* waits for an earlier wireguard-go to end */
    PHASE_SOCKET,     /* waits for the control socket of wireguard-go */
    PHASE_KEY,        /* `wg set` private key and port */
    PHASE_ADDRESS,    /* `ip -batch`: address, MTU, up, route */
    PHASE_UP,         /* carries out updates */
    PHASE_BACKOFF,    /* wireguard-go ended; waits to restart it */
    PHASE_FAILED
};

enum chore { CHORE_NONE, CHORE_KEY, CHORE_ADDRESS };

struct wg_device {
    struct os_loop *loop;
    struct wg_device_config config;
    enum phase phase;
    enum wg_backend backend;
    struct ppn_failure failure;
    bool ready_said;
    bool busy;        /* an update is being carried out */
    bool key_due;     /* the device has another private key than the configuration */
    bool address_due; /* somebody took its address or route away, or it has new ones */
    bool guests_new;  /* the addresses for guests changed, so this is not a repair */
    enum chore chore; /* the job of the running tool, if it is not an update */
    struct ppn_mends mends;
    uint32_t link_tries;
    struct wg_update update;
    struct wg_set_command command;
    struct os_child *tool;
    struct wg_reader reader;
    struct os_supervisor daemon; /* wireguard-go */
    struct ppn_instant phase_until;
    uint32_t early_ends;
    struct os_timer timer;
    struct os_closure start;   /* the first step, once open has returned */
    struct os_closure refusal; /* the answer to an update that cannot be carried out now */
    struct os_closure outcome; /* on_ready with a failure */
};

static void say_failed(void *context)
{
    struct wg_device *device = context;
    device->ready_said = true;
    device->config.on_ready(device->config.context, WG_BACKEND_NONE, &device->failure);
}

/* Gives up creating the device. */
static void fail(struct wg_device *device, enum ppn_error code, const char *what, const char *next)
{
    device->phase = PHASE_FAILED;
    os_child_kill(device->tool);
    device->tool = NULL;
    (void)ppn_fail(&device->failure, code, "cannot create the mesh interface %s: %s; %s",
                   device->config.interface, what, next);
    os_defer(device->loop, &device->outcome);
}

static void tool_ended(void *context, const struct os_child_result *result);

/* The chore is tried again before the next update. */
static void chore_failed(struct wg_device *device)
{
    device->key_due = device->key_due || device->chore == CHORE_KEY;
    device->address_due = device->address_due || device->chore == CHORE_ADDRESS;
    device->chore = CHORE_NONE;
}

/* Starts a tool. If it cannot start, this is handled like a failed run. In PHASE_UP the failure is
 * deferred, because wg_device_run must not call back. */
static void run_tool(struct wg_device *device, const char *const *argv, struct ppn_slice input)
{
    PPN_ASSERT(device->tool == NULL);
    struct os_child_config config = {.argv = argv,
                                     .input = input,
                                     .output = OS_CHILD_CAPTURE,
                                     .output_max = TOOL_OUTPUT_MAX,
                                     .timeout = ppn_seconds(TOOL_TIMEOUT_S)};
    struct ppn_failure failure = {0};
    enum ppn_error error =
        os_child_spawn(device->loop, &config, tool_ended, device, &device->tool, &failure);
    if (error == PPN_OK)
        return;
    if (device->phase == PHASE_UP) {
        ppn_log(PPN_LOG_WARN, "wg-tool-failed", "cause=\"%s\"", failure.text);
        chore_failed(device);
        os_defer(device->loop, &device->refusal);
        return;
    }
    struct os_child_result result = {.error = error, .exit_code = -1};
    (void)ppn_text_copy(result.text, sizeof(result.text), failure.text);
    tool_ended(device, &result);
}

static void link_add(struct wg_device *device)
{
    const char *argv[] = {"ip", "link", "add", device->config.interface, "type", "wireguard", NULL};
    device->phase = PHASE_LINK_ADD;
    run_tool(device, argv, ppn_slice(NULL, 0));
}

static void link_show(struct wg_device *device)
{
    const char *argv[] = {"ip", "-details", "link", "show", "dev", device->config.interface, NULL};
    device->phase = PHASE_LINK_SHOW;
    run_tool(device, argv, ppn_slice(NULL, 0));
}

static void give_key(struct wg_device *device)
{
    char port[8], key[WG_KEY_TEXT + 1];
    device->key_due = false;
    snprintf(port, sizeof(port), "%u", (unsigned)device->config.listen_port);
    const char *argv[] = {"wg",          "set", device->config.interface,
                          "listen-port", port,  "private-key",
                          "/dev/stdin",  NULL};
    sodium_bin2base64(key, WG_KEY_TEXT, device->config.private_key, WG_KEY_SIZE,
                      sodium_base64_VARIANT_ORIGINAL);
    key[WG_KEY_TEXT - 1] = '\n';
    run_tool(device, argv, ppn_slice(key, WG_KEY_TEXT));
    sodium_memzero(key, sizeof(key));
}

static void set_key(struct wg_device *device)
{
    device->phase = PHASE_KEY;
    device->chore = CHORE_NONE;
    give_key(device);
}

static void give_address(struct wg_device *device)
{
    static const char *const argv[] = {"ip", "-batch", "-", NULL};
    char script[WG_ADDRESS_TEXT_MAX];
    device->address_due = false;
    wg_enable_ipv6(&device->config);
    wg_set_rules(&device->config, true);
    size_t size = wg_address_script(script, &device->config, device->backend);
    run_tool(device, argv, ppn_slice(script, size));
}

static void set_address(struct wg_device *device)
{
    device->phase = PHASE_ADDRESS;
    device->chore = CHORE_NONE;
    give_address(device);
}

/* Sets the key if that is due, else the address. False: neither is due. */
static bool start_chore(struct wg_device *device)
{
    if (!device->key_due && !device->address_due)
        return false;
    device->chore = device->key_due ? CHORE_KEY : CHORE_ADDRESS;
    if (device->key_due)
        give_key(device);
    else
        give_address(device);
    return true;
}

static void start_chore_if_idle(struct wg_device *device)
{
    if (device->phase == PHASE_UP && device->tool == NULL && !device->busy)
        (void)start_chore(device);
}

static void daemon_ended(void *context, const char *cause, struct ppn_duration wait)
{
    struct wg_device *device = context;
    ppn_log(PPN_LOG_ERROR, "wireguard-go-ended", "interface=%s cause=\"%s\" restart_ms=%lld",
            device->config.interface, cause, (long long)ppn_to_ms(wait));
    os_timer_stop(&device->timer);
    if (!device->ready_said && ++device->early_ends == EARLY_ENDS_MAX) {
        os_supervisor_stop(&device->daemon);
        fail(device, PPN_ERROR_UNSUPPORTED,
             "the kernel has no WireGuard, and wireguard-go keeps stopping",
             "install the package wireguard-go and check that /dev/net/tun is there");
        return;
    }
    os_child_kill(device->tool);
    device->tool = NULL;
    wg_reader_stop(&device->reader);
    device->phase = PHASE_BACKOFF;
}

static void start_daemon(void *context)
{
    struct wg_device *device = context;
    wg_remove_socket(device->config.interface);
    device->backend = WG_BACKEND_USERSPACE;
    if (!wg_start_userspace(&device->daemon, device->config.interface))
        return;
    device->phase = PHASE_SOCKET;
    device->phase_until = ppn_after(os_now(device->loop), ppn_ms(SOCKET_WAIT_MS));
    os_timer_after(&device->timer, ppn_ms(SOCKET_POLL_MS));
}

/* wireguard-go may bind its port only when the interface goes up, and then tells nobody that it
 * failed. So a taken port is found here, and treated as if `wg set` had reported it. */
static void set_userspace_key(struct wg_device *device)
{
    static const struct os_child_result taken = {
        .exit_code = 1, .err = {(const uint8_t *)WG_PORT_TAKEN, sizeof(WG_PORT_TAKEN) - 1}};
    const struct wg_device_config *config = &device->config;
    if (device->ready_said ||
        os_port_check(true, config->listen_port, config->interface, NULL) != PPN_ERROR_EXISTS) {
        set_key(device);
        return;
    }
    device->phase = PHASE_KEY;
    tool_ended(device, &taken);
}

static void timer_fired(void *context)
{
    struct wg_device *device = context;
    bool late = ppn_due(device->phase_until, os_now(device->loop));
    char path[WG_PATH_MAX];
    switch (device->phase) {
    case PHASE_SOCKET:
        /* The socket must accept connections first, because `wg` deletes one that does not. */
        wg_socket_path(device->config.interface, path);
        if (os_probe_unix(path, NULL) == PPN_OK) {
            set_userspace_key(device);
        } else if (late) {
            ppn_log(PPN_LOG_ERROR, "wireguard-go-silent", "interface=%s wait_ms=%d",
                    device->config.interface, SOCKET_WAIT_MS);
            os_child_terminate(device->daemon.child, ppn_seconds(1));
        } else {
            os_timer_after(&device->timer, ppn_ms(SOCKET_POLL_MS));
        }
        return;
    case PHASE_LEFTOVER:
        link_show(device);
        return;
    case PHASE_LINK_AGAIN:
        link_add(device);
        return;
    case PHASE_UP:
        device->address_due = true;
        start_chore_if_idle(device);
        return;
    case PHASE_LINK_ADD:
    case PHASE_LINK_SHOW:
    case PHASE_KEY:
    case PHASE_ADDRESS:
    case PHASE_BACKOFF:
    case PHASE_FAILED:
        return;
    }
    PPN_UNREACHABLE();
}

/* Tries again later, because the kernel did not refuse. The machine may be busy or still
 * booting. */
static void link_add_again(struct wg_device *device, const struct os_child_result *result)
{
    ppn_log(PPN_LOG_WARN, "mesh-interface", "interface=%s cause=\"%s\" try=%u of=%d",
            device->config.interface, wg_tool_cause(result), device->link_tries, LINK_TRIES_MAX);
    device->phase = PHASE_LINK_AGAIN;
    os_timer_after(&device->timer, ppn_ms(LINK_AGAIN_MS));
}

static void link_added(struct wg_device *device, const struct os_child_result *result)
{
    enum wg_link link = wg_link_of(result);
    if (link == WG_LINK_MADE) {
        device->backend = WG_BACKEND_KERNEL;
        set_key(device);
    } else if (link == WG_LINK_EXISTS) {
        device->phase_until = ppn_after(os_now(device->loop), ppn_ms(LEFTOVER_WAIT_MS));
        link_show(device);
    } else if (link == WG_LINK_NOT_PERMITTED) {
        fail(device, PPN_ERROR_PERMISSION, "not permitted", "start ppn-node as root");
    } else if (link == WG_LINK_NO_TOOL) {
        fail(device, PPN_ERROR_NOT_FOUND, "the program `ip` is missing",
             "install the package iproute2");
    } else if (link == WG_LINK_UNCLEAR && ++device->link_tries < LINK_TRIES_MAX) {
        link_add_again(device, result);
    } else if (device->config.mode == WG_MODE_KERNEL) {
        fail(device, PPN_ERROR_UNSUPPORTED, wg_tool_cause(result),
             "load the kernel's wireguard module, or use --mesh auto");
    } else {
        start_daemon(device);
    }
}

/* An interface with our name exists. A kernel interface is adopted with its sessions. A TUN
 * interface belongs to the wireguard-go of the previous daemon, which will end soon. */
static void link_shown(struct wg_device *device, const struct os_child_result *result)
{
    bool userspace = device->config.mode == WG_MODE_USERSPACE;
    if (!os_child_ok(result)) {
        if (userspace)
            start_daemon(device);
        else
            link_add(device);
    } else if (wg_tool_mentions(result, " wireguard ") && !userspace) {
        device->backend = WG_BACKEND_KERNEL;
        set_key(device);
    } else if (wg_tool_mentions(result, " tun ") &&
               !ppn_due(device->phase_until, os_now(device->loop))) {
        device->phase = PHASE_LEFTOVER;
        os_timer_after(&device->timer, ppn_ms(LEFTOVER_POLL_MS));
    } else {
        fail(device, PPN_ERROR_EXISTS,
             "an interface with that name exists and does not belong to PPN",
             "remove it (ip link del) or give another name with --interface");
    }
}

static void key_set(struct wg_device *device, const struct os_child_result *result)
{
    if (os_child_ok(result)) {
        set_address(device);
        return;
    }
    bool taken = !device->ready_said && wg_tool_mentions(result, WG_PORT_TAKEN);
    if (device->backend == WG_BACKEND_USERSPACE && result->error != PPN_ERROR_NOT_FOUND &&
        !(taken && device->early_ends == EARLY_ENDS_MAX - 1)) {
        /* wireguard-go may be failing. The supervisor starts it again after it has ended. */
        ppn_log(PPN_LOG_ERROR, "wg-set-failed", "interface=%s cause=\"%s\"",
                device->config.interface, wg_tool_cause(result));
        os_child_terminate(device->daemon.child, ppn_seconds(1));
        return;
    }
    fail(device, PPN_ERROR_IO, wg_tool_cause(result),
         taken ? wg_address_advice(&device->config, result)
               : "is the package wireguard-tools installed?");
}

static void address_set(struct wg_device *device, const struct os_child_result *result)
{
    if (!os_child_ok(result)) {
        fail(device, PPN_ERROR_IO, wg_tool_cause(result),
             wg_address_advice(&device->config, result));
        return;
    }
    device->phase = PHASE_UP;
    ppn_log(device->backend == WG_BACKEND_PLAIN ? PPN_LOG_WARN : PPN_LOG_INFO, "mesh-up",
            "interface=%s backend=%s%s", device->config.interface, wg_backend_name(device->backend),
            device->backend == WG_BACKEND_PLAIN ? " warning=\"NOTHING IS ENCRYPTED\"" : "");
    if (!device->ready_said) {
        device->ready_said = true;
        device->config.on_ready(device->config.context, device->backend, NULL);
        return;
    }
    struct wg_event event = {.kind = WG_EVENT_RESET};
    device->busy = false;
    os_defer_cancel(device->loop, &device->refusal);
    device->config.on_event(device->config.context, &event);
}

static void update_done(struct wg_device *device, const struct os_child_result *result)
{
    struct wg_event event = {.kind = WG_EVENT_APPLIED, .applied.batch = device->update.batch};
    if (!os_child_ok(result)) {
        event.applied.error = PPN_ERROR_IO;
        ppn_log(PPN_LOG_WARN, "wg-tool-failed", "interface=%s cause=\"%s\"",
                device->config.interface, wg_tool_cause(result));
    }

    device->busy = false;
    device->config.on_event(device->config.context, &event);
}

static void peers_read(void *context, const struct wg_peer_list *list)
{
    struct wg_device *device = context;
    struct wg_event event = {
        .kind = WG_EVENT_OBSERVED,
        .observed = {.error = list->error, .count = list->count, .peers = list->peers}};
    if (list->error != PPN_OK)
        ppn_log(PPN_LOG_WARN, "wg-read-failed", "interface=%s cause=\"%s\"",
                device->config.interface, ppn_error_text(list->error));

    device->busy = false;
    device->config.on_event(device->config.context, &event);
    start_chore_if_idle(device);
}

static void carry_out(struct wg_device *device)
{
    if (device->update.kind == WG_UPDATE_OBSERVE) {
        wg_reader_start(&device->reader, device->backend);
        return;
    }
    if (device->update.count > 0 && device->update.changes[0].kind == WG_ROUTE) {
        const char *argv[] = {"ip", "-batch", "-", NULL};
        char script[WG_ROUTES_TEXT_MAX];
        size_t size = wg_routes_script(script, device->config.interface, &device->update);
        run_tool(device, argv, ppn_slice(script, size));
        return;
    }
    wg_set_command(&device->command, device->config.interface, &device->update);
    run_tool(device, device->command.argv, ppn_slice(NULL, 0));
}

/* The waiting update runs even if the chore failed. */
static void chore_done(struct wg_device *device, const struct os_child_result *result)
{
    bool address = device->chore == CHORE_ADDRESS;
    if (os_child_ok(result)) {
        device->chore = CHORE_NONE;
    } else {
        chore_failed(device);
        ppn_log(PPN_LOG_WARN, "wg-set-failed", "interface=%s cause=\"%s\"",
                device->config.interface, wg_tool_cause(result));
    }
    if (device->busy)
        carry_out(device);
    if (!os_child_ok(result) || !address)
        return;
    if (!device->guests_new)
        ppn_log(PPN_LOG_WARN, "mesh-mended",
                "interface=%s text=\"something removed its address or route; they were restored\"",
                device->config.interface);
    device->guests_new = false;
    struct wg_event event = {.kind = WG_EVENT_ROUTES_GONE};
    device->config.on_event(device->config.context, &event);
}

static void tool_ended(void *context, const struct os_child_result *result)
{
    struct wg_device *device = context;
    device->tool = NULL;
    switch (device->phase) {
    case PHASE_LINK_ADD:
        link_added(device, result);
        return;
    case PHASE_LINK_SHOW:
        link_shown(device, result);
        return;
    case PHASE_KEY:
        key_set(device, result);
        return;
    case PHASE_ADDRESS:
        address_set(device, result);
        return;
    case PHASE_UP:
        if (device->chore != CHORE_NONE) {
            chore_done(device, result);
        } else {
            update_done(device, result);
            start_chore_if_idle(device);
        }
        return;
    case PHASE_LINK_AGAIN:
    case PHASE_LEFTOVER:
    case PHASE_SOCKET:
    case PHASE_BACKOFF:
    case PHASE_FAILED:
        break;
    }
    PPN_UNREACHABLE();
}

static void first_step(void *context)
{
    struct wg_device *device = context;
    switch (device->config.mode) {
    case WG_MODE_AUTO:
    case WG_MODE_KERNEL:
        link_add(device);
        return;
    case WG_MODE_USERSPACE:
        device->phase_until = ppn_after(os_now(device->loop), ppn_ms(LEFTOVER_WAIT_MS));
        link_show(device);
        return;
    case WG_MODE_PLAIN:
        device->backend = WG_BACKEND_PLAIN;
        set_address(device);
        return;
    }
    PPN_UNREACHABLE();
}

static void refuse(void *context)
{
    struct wg_device *device = context;
    struct wg_event event = {.kind = WG_EVENT_APPLIED};
    if (!device->busy)
        return;
    device->busy = false;
    if (device->update.kind == WG_UPDATE_APPLY) {
        event.applied.batch = device->update.batch;
        event.applied.error = PPN_ERROR_IO;
    } else {
        event.kind = WG_EVENT_OBSERVED;
        event.observed.error = PPN_ERROR_IO;
    }
    device->config.on_event(device->config.context, &event);
}

enum ppn_error wg_device_open(struct os_loop *loop, const struct wg_device_config *config,
                              struct wg_device **device, struct ppn_failure *failure)
{
    *device = NULL;
    enum ppn_error error = wg_check_config(config, failure);
    if (error != PPN_OK)
        return error;
    struct wg_device *made = calloc(1, sizeof(*made));
    if (made == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    made->loop = loop;
    made->config = *config;
    made->reader = (struct wg_reader){
        .loop = loop, .interface = made->config.interface, .context = made, .done = peers_read};
    const struct os_supervisor_config daemon = {.context = made,
                                                .first = ppn_ms(RESTART_MIN_MS),
                                                .most = ppn_ms(RESTART_MAX_MS),
                                                .start = start_daemon,
                                                .ended = daemon_ended};
    os_supervisor_init(&made->daemon, loop, &daemon);
    os_timer_init(&made->timer, loop, timer_fired, made);
    os_closure_init(&made->start, first_step, made);
    os_closure_init(&made->refusal, refuse, made);
    os_closure_init(&made->outcome, say_failed, made);
    os_defer(loop, &made->start);
    *device = made;
    return PPN_OK;
}

void wg_device_run(struct wg_device *device, const struct wg_update *update)
{
    PPN_ASSERT(device->ready_said && !device->busy && device->backend != WG_BACKEND_PLAIN);
    PPN_ASSERT(update->kind != WG_UPDATE_NONE);
    device->update = *update;
    device->busy = true;
    if (device->phase != PHASE_UP) {
        os_defer(device->loop, &device->refusal);
        return;
    }
    if (device->chore == CHORE_NONE && !start_chore(device))
        carry_out(device);
}

void wg_device_key(struct wg_device *device, const uint8_t private_key[static WG_KEY_SIZE])
{
    memcpy(device->config.private_key, private_key, WG_KEY_SIZE);
    device->key_due = device->backend != WG_BACKEND_PLAIN;
    start_chore_if_idle(device);
}

void wg_device_guests(struct wg_device *device, const struct wg_guests *guests)
{
    if (memcmp(&device->config.guests, guests, sizeof(*guests)) == 0)
        return;
    device->config.guests = *guests;
    device->address_due = device->guests_new = device->backend != WG_BACKEND_PLAIN;
    start_chore_if_idle(device);
}

/* A repair changes the network too, so this is called again. It then finds nothing to do. */
void wg_device_check(struct wg_device *device)
{
    if (device->phase == PHASE_UP)
        wg_set_rules(&device->config, true);
    if (device->phase != PHASE_UP || device->address_due || device->chore == CHORE_ADDRESS ||
        os_timer_armed(&device->timer) || wg_holds_addresses(&device->config))
        return;
    struct ppn_duration wait = ppn_mend_after(&device->mends, os_now(device->loop));
    os_timer_after(&device->timer, wait);
}

void wg_device_close(struct wg_device *device, bool remove)
{
    if (device == NULL)
        return;
    os_timer_stop(&device->timer);
    os_defer_cancel(device->loop, &device->start);
    os_defer_cancel(device->loop, &device->refusal);
    os_defer_cancel(device->loop, &device->outcome);
    os_child_kill(device->tool);
    wg_reader_stop(&device->reader);
    bool ran = device->daemon.child != NULL;
    os_supervisor_stop(&device->daemon);
    if (ran)
        wg_remove_socket(device->config.interface);
    if (remove && device->phase != PHASE_FAILED &&
        (device->backend == WG_BACKEND_KERNEL || device->backend == WG_BACKEND_PLAIN))
        wg_take_away(&device->config, device->backend);
    if (remove)
        wg_set_rules(&device->config, false);
    sodium_memzero(device->config.private_key, WG_KEY_SIZE);
    free(device);
}
