// SPDX-License-Identifier: ISC
#include "lib/host/power_policy.h"

enum { SMOOTH_MS = 60000, MINUTE_MS = 60000, FALL_PERCENT = 3, KILL_S = 60 };

static bool has_passed(const struct host_power_input *in, struct ppn_instant from, int64_t seconds)
{
    return ppn_due(ppn_after(from, ppn_seconds(seconds)), in->now);
}

uint8_t host_power_empty_percent(const struct host_power *supply)
{
    return HOST_BATTERY_EMPTY_PERCENT * (supply->worn ? 2 : 1);
}

static bool is_empty(const struct host_power_input *in)
{
    return in->supply.battery_percent <= host_power_empty_percent(&in->supply);
}

/* Smooths the drain rather than the minutes, because one reading near zero watts would add
 * hours. */
static void estimate(struct host_power_policy *policy, const struct host_power_input *in)
{
    unsigned percent = in->supply.battery_percent;
    double step_ms = (double)ppn_to_ms(ppn_between(policy->stepped, in->now));
    double fall_ms = (double)ppn_to_ms(ppn_between(policy->marked, in->now));
    bool settled = has_passed(in, policy->unplugged, HOST_SETTLE_S);
    bool readable = percent > 0 && percent <= 100 && policy->marked_percent <= 100;
    bool fell = readable && percent + FALL_PERCENT <= policy->marked_percent;

    /* The driver's rate is preferred. Without one, the drain follows from how long the charge took
     * to fall by FALL_PERCENT. */
    if (in->supply.minutes > 0) {
        double weight = policy->drain > 0 && settled ? step_ms / (step_ms + SMOOTH_MS) : 1;
        policy->drain += weight * (1.0 / in->supply.minutes - policy->drain);
    } else if (settled && fell && fall_ms > 0) {
        policy->drain = (policy->marked_percent - percent) * MINUTE_MS / fall_ms / percent;
    }

    /* The next fall is measured from here. */
    if (!settled || !readable || fell || percent > policy->marked_percent) {
        policy->marked = in->now;
        policy->marked_percent = in->supply.battery_percent;
    }
}

static uint16_t minutes_left(const struct host_power_policy *policy)
{
    if (policy->drain * UINT16_MAX <= 1)
        return 0;
    return policy->drain >= 1 ? 1 : (uint16_t)(1 / policy->drain + 0.001);
}

/* The battery is low if the charge is at its floor, or if the time left only suffices to stop the
 * guests. If the charge is unknown too, a managed machine gives up after HOST_BLIND_S. */
static bool is_low(const struct host_power_policy *policy, const struct host_power_input *in)
{
    uint32_t left_s = minutes_left(policy) * 60U;
    if (in->supply.battery_percent <= HOST_BATTERY_LOW_PERCENT * (in->supply.worn ? 2 : 1))
        return true;
    if (left_s > 0)
        return left_s <= in->stop_s + HOST_RESERVE_S &&
               has_passed(in, policy->unplugged, HOST_SETTLE_S);
    return in->supply.battery_percent > 100 && (in->abilities & PPN_WAKE_MANAGED) != 0 &&
           has_passed(in, policy->unplugged, HOST_BLIND_S);
}

/* Chooses the next phase for a machine that is LOW and still on battery. */
static enum host_power_phase go_down(const struct host_power_policy *policy,
                                     const struct host_power_input *in)
{
    bool empty = is_empty(in);

    /* The machine stays up until the guests are off or overdue, the other members have been
     * notified, and nobody has used it for a while. */
    if ((in->abilities & PPN_WAKE_MANAGED) == 0 || in->shuts_down || (in->trial && !empty) ||
        (in->vms_run && !ppn_due(policy->stop_deadline, in->now)) ||
        !has_passed(in, policy->since, HOST_ANNOUNCE_S) ||
        !has_passed(in, policy->last_used, empty ? HOST_IDLE_EMPTY_S : HOST_IDLE_S))
        return HOST_LOW;

    /* Suspending needs an alarm to resume, and enough charge to stay suspended. */
    bool suspends = (in->abilities & PPN_WAKE_ALARM) != 0 && !in->sealed && !empty && !in->vms_run;
    return suspends ? HOST_SUSPEND : HOST_OFF;
}

static enum host_power_phase next_phase(const struct host_power_policy *policy,
                                        const struct host_power_input *in, bool on_battery)
{
    switch (policy->phase) {
    case HOST_ON_MAINS:
    case HOST_ON_BATTERY:
        if (!on_battery)
            return HOST_ON_MAINS;
        return is_low(policy, in) ? HOST_LOW : HOST_ON_BATTERY;
    case HOST_LOW:
        if (on_battery)
            return go_down(policy, in);

        /* Mains power must be steady first, so that a flickering supply does not restart the
         * guests. */
        return has_passed(in, policy->last_on_battery, HOST_STEADY_S) ? HOST_ON_MAINS : HOST_LOW;
    case HOST_SUSPEND:
        return in->requested && !has_passed(in, policy->last_on_battery, HOST_REQUEST_S)
                   ? HOST_SUSPEND
                   : HOST_LOW;
    case HOST_OFF:
        break;
    }
    return in->shuts_down || !has_passed(in, policy->since, HOST_REQUEST_S) ? HOST_OFF : HOST_LOW;
}

static bool stays_awake(const struct host_power_input *in, bool on_battery)
{
    /* logind would suspend a managed machine without an alarm. */
    if (!on_battery || ((in->abilities & PPN_WAKE_MANAGED) != 0 && !in->shuts_down))
        return true;
    /* If the charge is unknown, there is no warning before the battery dies, so it is safer to
     * sleep. */
    if (in->supply.battery_percent > 100)
        return false;
    /* A sleeping machine would not notice that mains power is back. */
    return in->vms_run || (in->vms_wait && !is_empty(in));
}

static void note_supply(struct host_power_policy *policy, const struct host_power_input *in)
{
    if (policy->phase == HOST_ON_MAINS) {
        /* If the machine starts on battery, the gauge has already settled. Waiting would only start
         * guests that must stop again. */
        policy->unplugged = ppn_after(in->now, ppn_seconds(policy->begun ? 0 : -HOST_SETTLE_S));
        policy->last_used = in->now;
        policy->marked_percent = 0;
        policy->drain = 0;
    }
    policy->last_on_battery = in->now;
    estimate(policy, in);
}

struct host_power_decision host_power_step(struct host_power_policy *policy,
                                           const struct host_power_input *in)
{
    bool on_battery = in->supply.power == PPN_POWER_BATTERY;
    if (on_battery)
        note_supply(policy, in);

    enum host_power_phase was = policy->phase, phase = next_phase(policy, in, on_battery);

    /* A resume counts as use, so that a user who woke the machine has time to work with it. */
    if (in->key_pressed || was > HOST_LOW)
        policy->last_used = in->now;
    if (phase != was)
        policy->since = in->now;
    if (phase == HOST_LOW && was < HOST_LOW)
        policy->stop_deadline = ppn_after(in->now, ppn_seconds(in->stop_s + KILL_S));

    policy->phase = phase;
    policy->stepped = in->now;
    policy->begun = true;

    enum ppn_shutdown shutdown = phase >= HOST_LOW ? PPN_SHUTDOWN_POWER : PPN_SHUTDOWN_NONE;
    return (struct host_power_decision){
        .stay_awake = stays_awake(in, on_battery),
        .battery_low = phase >= HOST_LOW,
        .empty = is_empty(in),
        .minutes = on_battery ? minutes_left(policy) : 0,
        .shutdown = in->shuts_down && phase != HOST_OFF ? PPN_SHUTDOWN_OWNER : shutdown};
}
