// SPDX-License-Identifier: ISC
#include "daemon/power.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/log.h"
#include "lib/host/os_release.h"
#include "lib/host/power_policy.h"
#include "lib/os/os_file.h"
#include "lib/os/os_lab.h"
#include "lib/os/os_path.h"
#include "lib/os/os_poll.h"
#include "lib/os/os_supervisor.h"
#include "lib/os/os_worker.h"
#include "node/keys/keys.h"
#include "node/pool/flows.h"
#include "services/problem/core/judge.h"
#include "services/wake/waker.h"
#include "vm/host/vm_host.h"

/* An empty file here also masks PPN's settings for logind, so one switch covers both. */
#define OPT_OUT_FILE "/etc/systemd/logind.conf.d/ppn.conf"

enum { CHECK_PERIOD_S = 2, RETRY_MAX_S = 300, CAUSE_MAX = 200 };

/* Batteries are slow to read, so on mains power only every third check reads them. */
enum { CHECKS_PER_READING = 3 };

/* Each wake-up by the alarm drains the battery, so a machine with a nearly empty battery is woken
 * less often. */
enum { OFF_ALARM_S = 3600, OFF_ALARM_EMPTY_S = 4 * 3600 };

struct node_power {
    const struct node_flows *flows;
    struct node_pool *pool;
    struct vm_host *vms;
    struct os_timer timer;
    struct os_supervisor inhibitor;
    bool held;             /* logind has granted the inhibitor */
    char cause[CAUSE_MAX]; /* why logind has not granted the inhibitor, or "" */
    struct problem_power facts;
    /* separate, since DNS lookups block the pool's worker in a power cut */
    struct os_worker *reader;
    struct host_power supply;
    struct {
        struct host_power supply;
        bool lid_closed;
    } fresh; /* belongs to the reader while `reading` */
    bool reading;
    struct host_power_policy policy;
    struct node_waker waker;
    uint32_t checks;
    time_t console_read; /* when a key was last read from the machine's screen */
    bool died;           /* the previous boot ended without a shutdown by the owner */
    char os_folder[HOST_PATH_MAX];
    char folder[OS_PATH_MAX], request[OS_PATH_MAX], running[OS_PATH_MAX];
};

/* The inner shell starts only when the inhibitor is held, and says so on the control socket. */
static void start_inhibitor(void *context)
{
    static const char command[] =
        "exec systemd-inhibit --what=sleep:handle-lid-switch --mode=block --who=PPN "
        "--why='This machine runs VMs for its pool' sh -c 'echo; exec sleep infinity' >&3";
    const char *argv[] = {"sh", "-c", command, NULL};
    struct node_power *power = context;
    (void)os_supervisor_run(&power->inhibitor,
                            &(struct os_child_config){.argv = argv, .ends_with_us = true});
}

static size_t on_granted(void *context, struct ppn_slice bytes)
{
    struct node_power *power = context;
    power->held = true;
    power->cause[0] = '\0';
    return bytes.size;
}

static void on_inhibitor_ended(void *context, const char *cause, struct ppn_duration)
{
    struct node_power *power = context;
    if (power->cause[0] == '\0')
        ppn_log(PPN_LOG_WARN, "sleep-inhibitor", "cause=\"%s\"", cause);
    power->held = false;
    (void)ppn_text_copy(power->cause, sizeof(power->cause), cause);
}

static void inhibit(struct node_power *power, bool wanted)
{
    /* Without the system bus there is no logind that could put the machine to sleep. */
    if (!wanted || !os_file_exists("/run/dbus/system_bus_socket")) {
        os_supervisor_stop(&power->inhibitor);
        power->held = false;
        power->cause[0] = '\0';
    } else if (!os_supervisor_active(&power->inhibitor)) {
        start_inhibitor(power);
    }
}

static bool has_file(const char *folder, const char *name)
{
    char path[OS_PATH_MAX];
    return os_path_join(path, sizeof(path), folder, name) == PPN_OK && os_file_exists(path);
}

static uint8_t read_abilities(const struct node_power *power, bool opted_out)
{
    unsigned abilities = power->supply.has_battery ? PPN_WAKE_BATTERY : 0;
    if (!opted_out && has_file(power->folder, "managed"))
        abilities |= PPN_WAKE_MANAGED | (has_file(power->folder, "alarm") ? PPN_WAKE_ALARM : 0U) |
                     (has_file(power->folder, "lan") ? PPN_WAKE_LAN : 0U) |
                     (has_file(power->folder, "ac") ? PPN_WAKE_AC : 0U);
    return (uint8_t)abilities;
}

static bool was_key_pressed(struct node_power *power)
{
    struct stat console;
    if (os_in_lab() || stat("/dev/tty1", &console) != 0 || console.st_atime == power->console_read)
        return false;
    power->console_read = console.st_atime;
    return true;
}

static struct host_power_decision decide(struct node_power *power, uint8_t abilities)
{
    const struct node_pool *pool = power->pool;
    struct vm_host_usage usage = vm_host_usage(power->vms);
    struct host_power_input input = {
        .now = os_now(pool->loop),
        .supply = power->supply,
        .abilities = abilities,
        .stop_s = usage.windows ? PPN_SHUTDOWN_WINDOWS_S : PPN_SHUTDOWN_S,
        .vms_run = vm_host_running(power->vms) > 0,
        .vms_wait = !vm_host_is_off(power->vms) && usage.waiting_bytes > 0,
        .shuts_down = vm_host_is_off(power->vms),
        .sealed = node_keys_sealed(power->flows->keys, &pool->identity.id) ||
                  has_file(power->os_folder, "sealed"),
        .trial = has_file(power->os_folder, "trial"),
        .key_pressed = was_key_pressed(power),
        .requested = os_file_exists(power->request)};
    return host_power_step(&power->policy, &input);
}

/* Creates or withdraws the request for the phase that has begun. The policy repeats a request that
 * fails. */
static void request_phase(const struct node_power *power, bool empty)
{
    struct ppn_failure failure = {0};
    char line[32];
    if (power->policy.phase <= HOST_LOW) {
        (void)!os_file_remove(power->request, NULL);
        return;
    }
    bool off = power->policy.phase == HOST_OFF;
    int alarm_s = empty ? OFF_ALARM_EMPTY_S : OFF_ALARM_S;
    (void)snprintf(line, sizeof(line), "%s %d\n", off ? "off" : "suspend",
                   off ? alarm_s : host_power_empty_percent(&power->supply));
    (void)!os_file_replace(power->request, ppn_slice(line, strlen(line)), 0600, &failure);
    ppn_log(PPN_LOG_WARN, off ? "power-off" : "suspend", "percent=%u failure=\"%s\"",
            power->supply.battery_percent, failure.text);
}

static void publish(struct node_power *power, const struct host_power_decision *decision,
                    uint8_t abilities)
{
    struct node_pool *pool = power->pool;
    struct ppn_wake *wake = &pool->profile.wake;
    if (decision->battery_low != pool->battery_low)
        ppn_log(PPN_LOG_WARN, "battery", "low=%d percent=%u minutes=%u", decision->battery_low,
                power->supply.battery_percent, decision->minutes);
    /* The charge and the remaining minutes can wait for the next regular load report. */
    if (pool->load.power != power->supply.power || pool->battery_low != decision->battery_low ||
        wake->shutdown != decision->shutdown || wake->abilities != abilities)
        node_tell_self(pool);
    wake->abilities = abilities;
    wake->shutdown = decision->shutdown;
    pool->load.power = power->supply.power;
    pool->load.battery_percent = power->supply.battery_percent;
    pool->load.battery_minutes = decision->minutes;
    pool->load.battery_low = pool->battery_low = decision->battery_low;
}

/* The file `running` holds the id of this boot until the owner shuts the machine down. So a machine
 * without a battery can detect a power cut at its next start. */
static void note_boot(struct node_power *power)
{
    struct host_identity identity;
    char last[HOST_BOOT_ID_MAX + 2] = "";
    host_identity("", &identity);
    (void)!os_file_read_text(power->running, last, sizeof(last));
    if (strcmp(last, identity.boot_id) == 0)
        return;
    power->died = last[0] != '\0';
    (void)!os_file_replace(power->running, ppn_slice(identity.boot_id, strlen(identity.boot_id)),
                           0600, NULL);
}

static void act(struct node_power *power, const struct host_power_decision *decision)
{
    const struct node_pool *pool = power->pool;
    if (decision->battery_low)
        vm_host_park(power->vms);
    if (decision->shutdown == PPN_SHUTDOWN_OWNER)
        (void)!os_file_remove(power->running, NULL);
    node_waker_step(&power->waker, pool, power->died || power->supply.power == PPN_POWER_BATTERY);
    power->died = power->died && pool->gossip == NULL;
}

static void check(struct node_power *power)
{
    struct stat file;
    /* The nodes of a test lab run on a developer's machine, and must ignore its battery. */
    bool watches = !os_in_lab() || os_file_exists(power->folder);
    bool opted_out = !os_in_lab() && stat(OPT_OUT_FILE, &file) == 0 && file.st_size == 0;
    enum host_power_phase was = power->policy.phase;
    uint8_t abilities = read_abilities(power, opted_out);
    struct host_power_decision decision = {
        .shutdown = vm_host_is_off(power->vms) ? PPN_SHUTDOWN_OWNER : PPN_SHUTDOWN_NONE};
    if (watches && !opted_out)
        decision = decide(power, abilities);
    else
        power->policy = (struct host_power_policy){0};
    publish(power, &decision, abilities);
    if (power->policy.phase != was)
        request_phase(power, decision.empty);
    if (!watches)
        return;
    act(power, &decision);
    inhibit(power, decision.stay_awake && !os_in_lab());
    power->facts = (struct problem_power){.opt_out_file = opted_out ? OPT_OUT_FILE : NULL,
                                          .cause = power->cause,
                                          .unheard = power->waker.unheard,
                                          .unheard_count = power->waker.unheard_count,
                                          .battery_low = decision.battery_low,
                                          .on_battery = power->supply.power == PPN_POWER_BATTERY,
                                          .awake = power->held};
}

static void ask_firmware(void *context)
{
    struct node_power *power = context;
    host_power("", &power->fresh.supply);
    power->fresh.lid_closed = host_lid_closed("");
}

static void take_reading(struct node_power *power)
{
    power->supply = power->fresh.supply;
    power->pool->load.lid_closed = power->fresh.lid_closed;
}

static void on_reading(void *context, bool cancelled)
{
    struct node_power *power = context;
    if (cancelled || os_worker_stopping(power->reader))
        return;
    power->reading = false;
    take_reading(power);
    check(power);
}

/* While a reading hangs, the checks continue with the previous reading. */
static void on_timer(void *context)
{
    struct node_power *power = context;
    bool due = power->policy.phase != HOST_ON_MAINS || ++power->checks % CHECKS_PER_READING == 0;
    os_timer_poll(&power->timer, ppn_seconds(CHECK_PERIOD_S));
    if (due && !power->reading &&
        os_worker_submit(power->reader, ask_firmware, on_reading, power) == PPN_OK)
        power->reading = true;
    else
        check(power);
}

static void find_files(struct node_power *power)
{
    const struct node_options *options = &power->pool->options;
    os_path_beside(power->folder, options->socket, "power");
    os_path_beside(power->request, options->socket, "power/request");
    (void)snprintf(power->running, sizeof(power->running), "%s/running", options->state_dir);
    host_os_folder(options->socket, power->os_folder);
}

enum ppn_error node_power_open(const struct node_flows *flows, struct vm_host *vms,
                               struct node_power **out, struct ppn_failure *failure)
{
    struct node_pool *pool = flows->pool;
    struct node_power *power = calloc(1, sizeof(*power));
    if (power == NULL || os_worker_open(pool->loop, 1, &power->reader, NULL) != PPN_OK) {
        free(power);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    struct os_supervisor_config inhibitor = {.context = power,
                                             .first = ppn_seconds(1),
                                             .most = ppn_seconds(RETRY_MAX_S),
                                             .start = start_inhibitor,
                                             .ended = on_inhibitor_ended,
                                             .control_fd = 3,
                                             .read = on_granted};
    power->flows = flows;
    power->pool = pool;
    power->vms = vms;
    pool->power = &power->facts;
    os_supervisor_init(&power->inhibitor, pool->loop, &inhibitor);
    os_timer_init(&power->timer, pool->loop, on_timer, power);
    find_files(power);
    if (!os_in_lab() || os_file_exists(power->folder))
        note_boot(power);
    /* A request that the previous daemon left must not suspend the guests that are starting now. */
    (void)!os_file_remove(power->request, NULL);
    pool->load.battery_percent = UINT8_MAX;
    ask_firmware(power); /* immediately, so that no guest starts on a low battery */
    take_reading(power);
    os_timer_after(&power->timer, ppn_ms(0));
    *out = power;
    return PPN_OK;
}

void node_power_close(struct node_power *power)
{
    if (power == NULL)
        return;
    power->pool->power = NULL;
    os_timer_stop(&power->timer);
    os_worker_close(power->reader);
    os_supervisor_stop(&power->inhibitor);
    free(power);
}
