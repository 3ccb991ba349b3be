// SPDX-License-Identifier: ISC
#pragma once

/* Decides what a machine does while mains power is off (docs/reference/hardware.md). Pure.
 *
 *   MAINS    -> BATTERY   mains fails
 *   BATTERY  -> MAINS     mains power returns
 *   BATTERY  -> LOW       the minutes left only suffice to stop the guests, or the charge is at its floor
 *   LOW      -> MAINS     mains has been back for HOST_STEADY_S
 *   LOW      -> SUSPEND   the guests are off, nobody uses the machine, and an alarm can resume it
 *   LOW      -> OFF       the same without an alarm, or sealed, or nearly empty, or a guest cannot be ended
 *   SUSPEND  -> LOW       it stays awake: mains is back, the battery is empty, or somebody woke it
 *   OFF      -> LOW       the shutdown has not begun within HOST_REQUEST_S
 *
 * Invariants:
 *   1. Once the phase is LOW, no guest starts until mains power returns.
 *   2. No guest runs in a suspended machine, so none needs its fence.
 *   3. Only a managed machine suspends or switches off, only on battery, and never while its owner
 *      is shutting it down.
 *   4. A sealed machine never suspends, because its keys would stay in memory.
 *
 *   failure                             result
 *   the driver gives no rate            the minutes are estimated from the falling charge
 *   it gives no charge either           a managed machine runs on for HOST_BLIND_S; another may sleep
 *   a worn battery dies early           its floor is twice as high
 *   a guest ignores the power button    it is killed after its timeout, as in every shutdown
 *   suspend fails                       the machine loses PPN_WAKE_ALARM, and switches off
 *   a request is not carried out        it is withdrawn when mains is back
 *   a release is on trial               it stays up, because switching off would fail the trial */

#include "lib/base/time.h"
#include "lib/host/battery.h"

enum {
    /* Guests shut down at this charge at the latest. The remainder powers the suspended machine. */
    HOST_BATTERY_LOW_PERCENT = 20,
    /* At this charge the machine stops waiting for mains power, so that it goes down before the
     * battery dies. */
    HOST_BATTERY_EMPTY_PERCENT = 5,
    HOST_RESERVE_S = 300, /* a margin on top of the time that the guests may take to stop */
    HOST_SETTLE_S = 30,   /* gauges are wrong just after mains has failed */
    HOST_BLIND_S = 300,
    HOST_STEADY_S = 20,
    HOST_IDLE_S = 180, /* counted from a start, a resume, a key press or a power failure */
    HOST_IDLE_EMPTY_S = 30,
    HOST_ANNOUNCE_S = 10, /* time for the other members to learn why it goes down */
    HOST_REQUEST_S = 60
};

enum host_power_phase { HOST_ON_MAINS, HOST_ON_BATTERY, HOST_LOW, HOST_SUSPEND, HOST_OFF };

struct host_power_input {
    struct ppn_instant now; /* this clock stops while the machine is suspended */
    struct host_power supply;
    uint8_t abilities; /* enum ppn_wake_ability */
    uint32_t stop_s;   /* the longest that a guest may take to stop */
    bool vms_run;      /* guests are running or shutting down */
    bool vms_wait;     /* guests are waiting to start automatically */
    bool shuts_down;   /* the result of vm_host_is_off */
    bool sealed, trial;
    bool key_pressed; /* a key was pressed since the last step */
    bool requested;   /* the request to go down has not been carried out yet */
};

/* Initialize it with zeros. */
struct host_power_policy {
    bool begun;
    enum host_power_phase phase;
    struct ppn_instant stepped, since, unplugged, last_on_battery, last_used;
    struct ppn_instant stop_deadline;
    double drain; /* smoothed share of the remaining charge that is used per minute; 0 if unknown */
    struct ppn_instant marked; /* when the charge was `marked_percent` */
    uint8_t marked_percent;
};

struct host_power_decision {
    bool stay_awake;  /* do not sleep, even if the lid is closed */
    bool battery_low; /* guests shut down, and none starts */
    bool empty;
    uint16_t minutes; /* the time left on the battery, or 0 if unknown */
    enum ppn_shutdown shutdown;
};

/* Call it every few seconds, and request SUSPEND or OFF when that phase begins. */
struct host_power_decision host_power_step(struct host_power_policy *policy,
                                           const struct host_power_input *in);

uint8_t host_power_empty_percent(const struct host_power *supply);
