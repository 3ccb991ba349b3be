// SPDX-License-Identifier: ISC
#include "services/monitor/core/condition.h"

void alert_clean(char *text)
{
    for (; *text != '\0'; text++) {
        if (*text < ' ' || *text > '~')
            *text = '?';
    }
}

bool alert_is_nearly_full(uint64_t total_bytes, uint64_t free_bytes, bool was)
{
    uint64_t most = (uint64_t)20 << 30;
    uint64_t least = total_bytes / 10 < most ? total_bytes / 10 : most;
    return free_bytes < (was ? least + least / 5 : least);
}

void alert_measure_battery(struct alert_gauge *battery, uint8_t percent)
{
    battery->value = percent;
    if (percent == 0 || percent >= 60)
        battery->verdict = ALERT_GOOD;
    else if (percent < 50)
        battery->verdict = ALERT_BAD;
}

void alert_measure_heat(struct alert_gauge *heat, uint32_t *count, struct alert_heat_sample sample)
{
    /* Firmware also throttles a cool processor, for example when the charger is weak. */
    bool hot = sample.near_limit || (sample.throttled && sample.celsius >= 70);
    if (hot && *count < ALERT_HEAT_TOP)
        ++*count;
    else if (!hot && *count > 0)
        --*count;
    if (hot)
        heat->value = sample.celsius;
    if (*count == ALERT_HEAT_TOP)
        heat->verdict = ALERT_BAD;
    else if (*count == 0)
        *heat = (struct alert_gauge){.verdict = ALERT_GOOD};
}
