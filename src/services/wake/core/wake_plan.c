// SPDX-License-Identifier: ISC
#include "services/wake/core/wake_plan.h"

#include <string.h>

/* The network switch may lose power before the member can announce that its battery is low. */
bool wake_has_no_power(const struct ppn_wake *wake, const struct ppn_load *load)
{
    return wake->shutdown == PPN_SHUTDOWN_POWER ||
           (wake->shutdown == PPN_SHUTDOWN_NONE && load != NULL &&
            load->power == PPN_POWER_BATTERY);
}

static bool vanished_in(const struct wake_target *target, const struct wake_cut *cut)
{
    struct ppn_duration margin = ppn_seconds(WAKE_MARGIN_S);
    return cut->seen && ppn_due(cut->began, ppn_after(target->vanished, margin)) &&
           ppn_due(target->vanished, ppn_after(cut->ended, margin));
}

bool wake_is_due(struct wake_target *target, const struct wake_cut *cut,
                 const struct ppn_wake *wake, const struct ppn_load *load, struct ppn_instant now)
{
    target->in_cut |= vanished_in(target, cut);

    /* Nobody is woken during a power cut. The attempts start over when it ends. */
    if (cut->lasts) {
        target->tries = 0;
        target->next = now;
        return false;
    }

    /* A member is woken if it went down without power, or vanished during a cut without announcing
     * a shutdown. */
    bool wanted =
        wake_has_no_power(wake, load) || (wake->shutdown == PPN_SHUTDOWN_NONE && target->in_cut);
    if (!wanted || target->tries == WAKE_TRIES || !ppn_due(target->next, now))
        return false;
    /* The waits double, because each packet costs a machine without mains some of its battery. */
    target->next = ppn_after(now, ppn_seconds((int64_t)WAKE_FIRST_WAIT_S << target->tries++));
    return true;
}

bool wake_has_mac(const struct ppn_wake *wake)
{
    static const uint8_t none[PPN_MAC_SIZE];
    return memcmp(wake->mac, none, PPN_MAC_SIZE) != 0;
}

static bool has(const struct ppn_wake *wake, unsigned abilities)
{
    return (wake->abilities & abilities) == abilities;
}

bool wake_returns_automatically(const struct ppn_wake *wake, bool sealed)
{
    return has(wake, PPN_WAKE_AC) || (has(wake, PPN_WAKE_BATTERY | PPN_WAKE_ALARM) && !sealed);
}

enum wake_obstacle wake_obstacle(const struct ppn_profile *profile, bool sealed, bool has_waker)
{
    const struct ppn_wake *wake = &profile->wake;
    if (!has(wake, PPN_WAKE_MANAGED))
        return WAKE_NOT_MANAGED;
    if (has(wake, PPN_WAKE_AC))
        return WAKE_RETURNS;
    /* Many NICs forget their wake-on-LAN setting when they lose all power. */
    if (!has(wake, PPN_WAKE_BATTERY))
        return WAKE_NO_BATTERY;
    if (has(wake, PPN_WAKE_LAN) && wake_has_mac(wake) && has_waker)
        return WAKE_RETURNS;
    if (!wake_returns_automatically(wake, sealed))
        return WAKE_NO_ALARM;
    return profile->link == PPN_LINK_WIFI ? WAKE_WIFI_ONLY : WAKE_NO_LAN;
}
