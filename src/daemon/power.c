// SPDX-License-Identifier: ISC
#include "daemon/power.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/log.h"
#include "host/power_policy.h"
#include "node/pool/pool.h"
#include "os/os_file.h"
#include "os/os_lab.h"
#include "os/os_supervisor.h"
#include "problem/core/judge.h"
#include "vm/host/vm_host.h"

/* An empty file here also masks PPN's settings for logind, so one switch covers both. */
#define OPT_OUT_FILE "/etc/systemd/logind.conf.d/ppn.conf"

enum { CHECK_PERIOD_S = 2, RETRY_MAX_S = 300, CAUSE_MAX = 200 };

struct node_power {
    struct node_pool *pool;
    struct vm_host *vms;
    struct os_timer timer;
    struct os_supervisor inhibitor;
    bool held;             /* logind has granted the inhibitor */
    char cause[CAUSE_MAX]; /* why it has not; "": no failure */
    struct problem_power facts;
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

static void on_inhibitor_ended(void *context, const char *cause, struct ppn_duration wait)
{
    struct node_power *power = context;
    (void)wait;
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

static void check(void *context)
{
    struct node_power *power = context;
    struct node_pool *pool = power->pool;
    struct stat file;
    bool opted_out = stat(OPT_OUT_FILE, &file) == 0 && file.st_size == 0;
    struct host_power_state state = {.supply = {pool->load.power, pool->load.battery_percent},
                                     .vms_run = vm_host_running(power->vms) > 0,
                                     .vms_wait = !vm_host_is_off(power->vms) &&
                                                 vm_host_usage(power->vms).waiting_bytes > 0,
                                     .was_low = pool->battery_low};
    /* Battery hardware is slow to read, so use the load's value, except at the start. */
    if (state.supply.power == PPN_POWER_UNKNOWN)
        host_power("", &state.supply);
    struct host_power_decision decision = {0};
    if (!opted_out)
        decision = host_power_decide(&state);
    if (decision.battery_low != pool->battery_low)
        ppn_log(PPN_LOG_WARN, "battery", "low=%d percent=%u", decision.battery_low,
                state.supply.battery_percent);
    pool->battery_low = decision.battery_low;
    if (decision.battery_low)
        vm_host_park(power->vms);
    inhibit(power, decision.stay_awake);
    power->facts = (struct problem_power){.opt_out_file = opted_out ? OPT_OUT_FILE : NULL,
                                          .cause = power->cause,
                                          .battery_low = decision.battery_low,
                                          .on_battery = state.supply.power == PPN_POWER_BATTERY,
                                          .awake = power->held};
    os_timer_after(&power->timer, ppn_seconds(CHECK_PERIOD_S));
}

enum ppn_error node_power_open(struct node_pool *pool, struct vm_host *vms, struct node_power **out,
                               struct ppn_failure *failure)
{
    struct node_power *power = calloc(1, sizeof(*power));
    if (power == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    struct os_supervisor_config inhibitor = {.context = power,
                                             .first = ppn_seconds(1),
                                             .most = ppn_seconds(RETRY_MAX_S),
                                             .start = start_inhibitor,
                                             .ended = on_inhibitor_ended,
                                             .control_fd = 3,
                                             .read = on_granted};
    power->pool = pool;
    power->vms = vms;
    pool->power = &power->facts;
    os_supervisor_init(&power->inhibitor, pool->loop, &inhibitor);
    os_timer_init(&power->timer, pool->loop, check, power);
    /* The nodes of a lab run on a developer's machine, which they must not keep awake. */
    if (!os_in_lab())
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
    os_supervisor_stop(&power->inhibitor);
    free(power);
}
