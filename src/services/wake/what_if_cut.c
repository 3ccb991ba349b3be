// SPDX-License-Identifier: ISC
#include "services/wake/what_if_cut.h"

#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/base/step.h"
#include "lib/model/rights.h"
#include "node/reach/lan.h"
#include "services/wake/core/wake_plan.h"

#define FIRMWARE "set its firmware to start it when power returns (\"Wake on AC\", \"AC recovery\")"

/* A profile has no prefix length, so this assumes the length that nearly every office uses. */
enum { LAN_BITS = 24, TEXT_MAX = 320 };

static const struct {
    const char *code, *cause, *fix;
} obstacles[] = {
    [WAKE_NOT_MANAGED] = {"not-managed", "PPN is not allowed to manage its power", NULL},
    [WAKE_NO_BATTERY] = {"no-battery",
                         "it has no battery, and PPN cannot tell whether its firmware starts it",
                         FIRMWARE},
    [WAKE_WIFI_ONLY] = {"wifi-only", "once its battery is empty, nothing can wake it over Wi-Fi",
                        "connect it by Ethernet, or " FIRMWARE},
    [WAKE_NO_ALARM] =
        {"no-alarm", "it cannot suspend with an alarm, and no other machine can wake it",
         "wire it to the same network as a second laptop and enable wake-on-LAN, or " FIRMWARE},
    [WAKE_NO_LAN] = {"no-waker", "once its battery is empty, no other machine can wake it",
                     "enable wake-on-LAN in its firmware and put a second laptop in its "
                     "network, or " FIRMWARE},
    [WAKE_NO_WAKER_RETURNS] = {
        "no-waker", "after a day or so the laptops that could wake it run out of battery too",
        "for one machine in its network, " FIRMWARE}};

static bool share_a_lan(const struct ppn_profile *one, const struct ppn_profile *other)
{
    for (uint32_t i = 0; i < one->candidate_count; i++) {
        struct node_lan lan = {.bits = LAN_BITS};
        memcpy(lan.address, one->candidates[i].endpoint.address, sizeof(lan.address));
        if (node_lan_has(&lan, lan.address) && node_lan_in(&lan, other, one))
            return true;
    }
    return false;
}

/* `abilities` lists what the waking machine must also have. */
static bool has_waker(const struct placement_node *nodes, uint32_t count,
                      const struct placement_node *node, unsigned abilities)
{
    for (const struct placement_node *other = nodes; other < nodes + count; other++) {
        if (other != node && other->profile != NULL &&
            wake_returns_automatically(&other->profile->wake, other->sealed) &&
            (other->profile->wake.abilities & abilities) == abilities &&
            share_a_lan(node->profile, other->profile))
            return (node->rights & PPN_RIGHT_OPERATE) != 0;
    }
    return false;
}

json_t *node_what_if_cut(const struct placement_node *nodes, uint32_t count, uint32_t index)
{
    const struct placement_node *node = &nodes[index];
    const struct ppn_profile *profile = node->profile;
    if (profile == NULL || (node->rights & PPN_RIGHT_RENTED) != 0 || profile->cloud[0] != '\0' ||
        (profile->link == PPN_LINK_UNKNOWN && (profile->wake.abilities & PPN_WAKE_BATTERY) == 0))
        return NULL;
    enum wake_obstacle obstacle =
        wake_obstacle(profile, node->sealed, has_waker(nodes, count, node, 0));
    if (obstacle == WAKE_RETURNS && (profile->wake.abilities & PPN_WAKE_AC) == 0 &&
        !has_waker(nodes, count, node, PPN_WAKE_AC))
        obstacle = WAKE_NO_WAKER_RETURNS;
    if (obstacle == WAKE_RETURNS)
        return NULL;
    struct ppn_advice advice = {0};
    char consent[TEXT_MAX];
    const char *fix = obstacles[obstacle].fix;
    if (fix == NULL) {
        advice = PPN_NEXT(MANAGE_HARDWARE, node->name);
        ppn_advise(consent, sizeof(consent), &advice, "to allow this, on %s: {next}", node->name);
        fix = consent;
    }
    json_t *text = json_sprintf("After a long power cut %s may stay off: %s", node->name,
                                obstacles[obstacle].cause);
    return ppn_advice_add(
        json_pack("{ss so ss}", "code", obstacles[obstacle].code, "text", text, "fix", fix),
        &advice);
}
