// SPDX-License-Identifier: ISC
#include "api/api_json.h"

#include "host/advice.h"

json_t *api_json_alarm(const struct api_alarm_view *alarm)
{
    return json_pack("{s:s, s:s, s:s}", "code", alarm->code, "text",
                     HOST_ADVICE(HOST_ADVICE_PAGE, alarm->text), "fix",
                     HOST_ADVICE(HOST_ADVICE_PAGE, alarm->fix));
}

json_t *api_json_alarms(const struct api_alarm_view *alarms, uint32_t count)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < count && list != NULL; i++) {
        if (json_array_append_new(list, api_json_alarm(&alarms[i])) != 0) {
            json_decref(list);
            return NULL;
        }
    }
    return list;
}

json_t *api_json_findings(const struct ppn_finding *findings, uint32_t count)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < count; i++) {
        const struct ppn_finding *one = &findings[i];
        if (one->code == NULL)
            continue;
        /* The text may quote another program, and JSON takes only UTF-8. */
        char text[sizeof(one->text)];
        for (size_t at = 0; at < sizeof(text); at++)
            text[at] = (unsigned char)one->text[at] < 0x80 ? one->text[at] : '?';
        (void)json_array_append_new(list,
                                    json_pack("{s:s, s:s, s:s, s:s}", "code", one->code, "severity",
                                              one->severity, "text", text, "fix",
                                              HOST_ADVICE(HOST_ADVICE_PAGE, one->fix)));
    }
    return list;
}
