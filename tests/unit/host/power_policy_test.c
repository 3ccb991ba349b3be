// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/random.h"
#include "lib/host/power_policy.h"

enum { STEP_S = 2, LAPTOP = PPN_WAKE_MANAGED | PPN_WAKE_BATTERY | PPN_WAKE_ALARM };

static struct host_power_policy policy;
static struct host_power_input in;
static struct host_power_decision decision;

static enum host_power_phase pass(int seconds)
{
    for (; seconds > 0; seconds -= STEP_S) {
        enum host_power_phase was = policy.phase;
        in.now = ppn_after(in.now, ppn_seconds(STEP_S));
        decision = host_power_step(&policy, &in);
        in.requested |= policy.phase > HOST_LOW && was == HOST_LOW;
    }
    return policy.phase;
}

static void cut_mains(uint8_t abilities, uint8_t percent, uint16_t minutes)
{
    policy = (struct host_power_policy){0};
    in = (struct host_power_input){
        .supply = {.power = PPN_POWER_MAINS}, .abilities = abilities, .stop_s = 60};
    cr_assert_eq(pass(10), HOST_ON_MAINS);
    cr_assert(decision.stay_awake && !decision.battery_low);
    in.supply = (struct host_power){
        .power = PPN_POWER_BATTERY, .battery_percent = percent, .minutes = minutes};
}

Test(host_power, an_unmanaged_machine_only_stops_its_guests)
{
    cut_mains(PPN_WAKE_BATTERY, 21, 0);
    cr_expect(pass(600) == HOST_ON_BATTERY && !decision.stay_awake, "carried away without VMs");
    in.vms_run = true;
    cr_expect(pass(2) == HOST_ON_BATTERY && decision.stay_awake);
    in.supply.battery_percent = 20;
    cr_expect_eq(pass(2), HOST_LOW);
    in.supply.battery_percent = 30;
    in.vms_run = false;
    in.vms_wait = true;
    cr_expect(pass(3600) == HOST_LOW && decision.stay_awake, "the reading recovers");
    in.supply.battery_percent = 5;
    cr_expect(pass(3600) == HOST_LOW && !decision.stay_awake);
    cut_mains(PPN_WAKE_BATTERY, 255, 0);
    in.vms_run = true;
    cr_expect(pass(3600) == HOST_ON_BATTERY && !decision.stay_awake, "no reading");
}

Test(host_power, guests_stop_by_the_minutes_left)
{
    cut_mains(LAPTOP, 90, 1);
    cr_expect_eq(pass(20), HOST_ON_BATTERY, "the first readings do not count");
    in.supply.minutes = 15;
    cr_expect(pass(60) == HOST_ON_BATTERY && decision.minutes == 15);
    in.supply.minutes = 3;
    cr_expect_eq(pass(6), HOST_ON_BATTERY, "a burst of load");
    in.supply.minutes = 15;
    cr_expect_eq(pass(300), HOST_ON_BATTERY);
    in.stop_s = 900;
    cr_expect(pass(2) == HOST_LOW && decision.shutdown == PPN_SHUTDOWN_POWER);

    policy = (struct host_power_policy){0};
    cr_expect_eq(pass(2), HOST_LOW, "after a start on the battery no guest starts in vain");
    cut_mains(LAPTOP, 40, 200);
    in.supply.worn = true;
    cr_expect_eq(pass(2), HOST_LOW);
    cut_mains(LAPTOP, 255, 0);
    cr_expect(pass(290) == HOST_ON_BATTERY && pass(12) == HOST_LOW, "no reading");
}

Test(host_power, it_suspends_when_idle_and_returns_when_mains_is_steady)
{
    cut_mains(LAPTOP, 15, 0);
    cr_expect(pass(170) == HOST_LOW && decision.stay_awake);
    in.key_pressed = true;
    pass(2);
    in.key_pressed = false;
    cr_expect(pass(170) == HOST_LOW && pass(3600) == HOST_SUSPEND);
    in.requested = false;
    cr_expect(pass(170) == HOST_LOW && pass(20) == HOST_SUSPEND, "somebody has woken it");
    in.supply.power = PPN_POWER_MAINS;
    cr_expect(pass(50) == HOST_SUSPEND && decision.battery_low, "it may still suspend");
    cr_expect(pass(20) == HOST_ON_MAINS && decision.shutdown == PPN_SHUTDOWN_NONE);
    for (int i = 0; i < 5; i++) {
        in.supply.power = PPN_POWER_BATTERY;
        pass(2);
        in.supply.power = PPN_POWER_MAINS;
        cr_expect_eq(pass(10), HOST_LOW, "a loose plug");
    }
}

Test(host_power, what_switches_it_off_and_what_keeps_it_up)
{
    cut_mains(LAPTOP, 15, 0);
    in.sealed = true;
    cr_expect_eq(pass(190), HOST_OFF);
    in.shuts_down = true;
    cr_expect(pass(600) == HOST_OFF && decision.shutdown == PPN_SHUTDOWN_POWER);
    cut_mains(LAPTOP & ~PPN_WAKE_ALARM, 15, 0);
    cr_expect(pass(190) == HOST_OFF && pass(60) == HOST_LOW, "nothing carries it out");
    cut_mains(LAPTOP, 15, 0);
    in.vms_run = true;
    in.stop_s = 900;
    cr_expect(pass(950) == HOST_LOW && pass(20) == HOST_OFF, "a guest cannot be ended");
    cut_mains(LAPTOP, 15, 0);
    in.trial = true;
    cr_expect_eq(pass(600), HOST_LOW);
    in.supply.battery_percent = 5;
    cr_expect(pass(2) == HOST_OFF && decision.empty);
    cut_mains(LAPTOP, 3, 0);
    in.shuts_down = true;
    cr_expect(pass(600) == HOST_LOW && decision.shutdown == PPN_SHUTDOWN_OWNER);
}

/* One machine in one cut. The battery lasts `life_s` under load, and twenty times as long in suspend. */
static void simulate(uint64_t seed)
{
    struct ppn_random random;
    ppn_random_init(&random, seed);
    bool windows = ppn_random_below(&random, 2), has_rate = ppn_random_below(&random, 3) > 0;
    int stop_s = windows ? 900 : 60, stopping_s = 0;
    int life_s = stop_s + 400 + (int)ppn_random_below(&random, 9000), left_s = life_s;
    int cut_s = 10 + (int)ppn_random_below(&random, 4 * (uint64_t)life_s);
    cut_mains(LAPTOP, 100, 0);
    in.stop_s = (uint32_t)stop_s;
    in.sealed = ppn_random_below(&random, 4) == 0;
    in.vms_run = true;
    for (; cut_s > 0 && policy.phase != HOST_OFF; cut_s -= STEP_S) {
        left_s -= policy.phase != HOST_SUSPEND || cut_s % 40 < STEP_S ? STEP_S : 0;
        cr_assert(left_s > 0, "seed %lu: the battery is flat", seed);
        in.supply.battery_percent = (uint8_t)(100 * left_s / life_s);
        if (policy.phase == HOST_SUSPEND && in.supply.battery_percent > HOST_BATTERY_EMPTY_PERCENT)
            continue;
        int noisy_minutes = left_s * (70 + (int)ppn_random_below(&random, 61)) / 6000;
        in.supply.minutes = (uint16_t)(has_rate ? noisy_minutes + (noisy_minutes == 0) : 0);
        in.requested = false;
        bool was_low = decision.battery_low;
        pass(STEP_S);
        if (decision.battery_low && !was_low)
            cr_assert(in.supply.battery_percent <= 20 || left_s < 2 * (stop_s + HOST_RESERVE_S),
                      "seed %lu: stopped with %d s left", seed, left_s);
        cr_assert(decision.battery_low || !was_low, "seed %lu: guests start without mains", seed);
        stopping_s += decision.battery_low ? STEP_S : 0;
        in.vms_run = stopping_s < stop_s;
        cr_assert(policy.phase <= HOST_LOW || !in.vms_run, "seed %lu", seed);
        cr_assert(policy.phase != HOST_SUSPEND || !in.sealed, "seed %lu", seed);
    }
    in.supply.power = PPN_POWER_MAINS;
    in.requested = false;
    cr_assert(policy.phase == HOST_OFF || pass(HOST_STEADY_S + 4) == HOST_ON_MAINS, "seed %lu",
              seed);
}

Test(host_power, no_battery_runs_flat_and_no_guest_stops_early)
{
    for (uint64_t seed = 0; seed < 300; seed++)
        simulate(seed);
}
