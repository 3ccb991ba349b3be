// SPDX-License-Identifier: ISC
#include "services/monitor/send/smart.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/json.h"

enum { NVME_TOO_HOT = 2, CAUSE_MAX = 80, MODEL_MAX = 40, NO_WEAR = -1 };

static const json_t *inner(const json_t *object, const char *outer, const char *key)
{
    return json_object_get(json_object_get(object, outer), key);
}

/* Looks the attribute up by name, because smartctl renames it on disks where it means something else. */
static json_int_t unreadable_sectors(const json_t *answer)
{
    const json_t *table = inner(answer, "ata_smart_attributes", "table");
    for (size_t i = 0; i < json_array_size(table); i++) {
        const json_t *row = json_array_get(table, i);
        if (strcmp(ppn_json_text(row, "name"), "Current_Pending_Sector") == 0)
            return json_integer_value(inner(row, "raw", "value"));
    }
    return 0;
}

/* Some disks have a spare threshold of 99 percent, so for them the use of one spare block means
 * nothing. */
static json_int_t nvme_wear(const json_t *log)
{
    const json_t *spare = json_object_get(log, "available_spare");
    uint64_t used = ppn_json_count(log, "percentage_used");
    uint64_t left = ppn_json_count(log, "available_spare");
    uint64_t threshold = ppn_json_count(log, "available_spare_threshold");
    uint64_t spent = spare != NULL && left < 100 && threshold > 0 && threshold <= 50
                         ? (100 - left) * 100 / (100 - threshold)
                         : 0;
    return (json_int_t)(used > spent ? used : spent);
}

/* Apple's SATA SSDs count attribute 173 down from 200, and are worn out at its threshold of 100. This
 * also holds for the models that smartctl does not know. */
static json_int_t apple_wear(const json_t *answer)
{
    enum { ATTRIBUTE = 173, NEW = 200, WORN_OUT = 100 };
    const json_t *table = inner(answer, "ata_smart_attributes", "table");
    if (strncmp(ppn_json_text(answer, "model_name"), "APPLE SSD", strlen("APPLE SSD")) != 0)
        return NO_WEAR;

    for (size_t i = 0; i < json_array_size(table); i++) {
        const json_t *row = json_array_get(table, i);
        uint64_t value = ppn_json_count(row, "value");
        bool has_scale = value > WORN_OUT || ppn_json_count(row, "thresh") == WORN_OUT;
        if (ppn_json_count(row, "id") == ATTRIBUTE && has_scale && value >= 1 && value <= NEW)
            return (json_int_t)(NEW - value);
    }
    return NO_WEAR;
}

/* The device statistics are standardised, but attributes are specific to each manufacturer. These
 * attributes count down from 100, but only on a model that smartctl knows, and a value of 0 means
 * that the attribute is unused. With Phison's firmware SBF, as in Kingston's A400, only the raw
 * value counts down; the normalised value may count up. */
static json_int_t ata_wear(const json_t *answer)
{
    static const struct {
        uint64_t id;
        const char *name;
    } known[] = {{231, "SSD_Life_Left"},
                 {202, "Percent_Lifetime_Remain"},
                 {233, "Media_Wearout_Indicator"},
                 {177, "Wear_Leveling_Count"}};
    const json_t *pages = inner(answer, "ata_device_statistics", "pages");
    for (size_t i = 0; i < json_array_size(pages); i++) {
        const json_t *row = ppn_json_item(json_object_get(json_array_get(pages, i), "table"),
                                          "name", "Percentage Used Endurance Indicator");
        if (json_is_integer(json_object_get(row, "value")))
            return (json_int_t)ppn_json_count(row, "value");
    }
    json_int_t apple = apple_wear(answer);
    if (apple != NO_WEAR || !json_is_true(json_object_get(answer, "in_smartctl_database")))
        return apple;
    bool raw = strncmp(ppn_json_text(answer, "firmware_version"), "SBF", 3) == 0;
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        const json_t *row =
            ppn_json_item(inner(answer, "ata_smart_attributes", "table"), "name", known[i].name);
        uint64_t left = ppn_json_count(raw ? json_object_get(row, "raw") : row, "value");
        if (ppn_json_count(row, "id") == known[i].id && left >= 1 && left <= 100)
            return left == 1 ? 100 : (json_int_t)(100 - left); /* the attribute stops at 1 */
    }
    return NO_WEAR;
}

/* Returns NULL if the disk gives no verdict. */
static const char *state_of(const json_t *answer, char cause[static CAUSE_MAX])
{
    const json_t *passed = inner(answer, "smart_status", "passed");
    const json_t *warning = inner(answer, "nvme_smart_health_information_log", "critical_warning");
    json_int_t sectors = unreadable_sectors(answer);
    json_int_t media_errors =
        json_integer_value(inner(answer, "nvme_smart_health_information_log", "media_errors"));
    if (json_is_false(passed) && json_integer_value(warning) != NVME_TOO_HOT)
        (void)snprintf(cause, CAUSE_MAX, "it expects to fail soon");
    else if (sectors > 0)
        (void)snprintf(cause, CAUSE_MAX, "it cannot read %lld of its sectors", (long long)sectors);
    else if (media_errors > 0)
        (void)snprintf(cause, CAUSE_MAX, "it reports %lld media error%s", (long long)media_errors,
                       media_errors > 1 ? "s" : "");
    else
        return json_is_boolean(passed) ? "good" : NULL;
    return "failing";
}

static json_t *earlier_verdict(const char *name, const json_t *report)
{
    const json_t *disks = json_object_get(report, "disks");
    for (size_t i = 0; i < json_array_size(disks); i++) {
        json_t *row = json_array_get(disks, i);
        const char *state = ppn_json_text(row, "state");
        if (strcmp(ppn_json_text(row, "name"), name) == 0 &&
            (strcmp(state, "good") == 0 || strcmp(state, "failing") == 0))
            return json_incref(row);
    }
    return NULL;
}

static json_t *row_of(const char *name, const char *model, const char *state, const char *cause,
                      json_int_t wear)
{
    char note[ALERT_NOTE_MAX + 1] = "", clean[MODEL_MAX + 1];
    (void)snprintf(clean, sizeof(clean), "%s", model[0] != '\0' ? model : "no model");
    alert_clean(clean);
    if (cause[0] != '\0')
        (void)snprintf(note, sizeof(note), "/dev/%.20s (%s): %s", name, clean, cause);
    alert_clean(note);
    return json_pack("{s:s,s:s,s:s,s:s*,s:o*}", "name", name, "state", state, "note", note, "model",
                     wear != NO_WEAR ? clean : NULL, "wear_percent",
                     wear != NO_WEAR ? json_integer(wear < UINT8_MAX ? wear : UINT8_MAX) : NULL);
}

json_t *alert_smart_row(const char *name, struct ppn_slice output, const json_t *before)
{
    char cause[CAUSE_MAX] = "";
    json_auto_t *answer = json_loadb((const char *)output.data, output.size, 0, NULL);
    const json_t *nvme = json_object_get(answer, "nvme_smart_health_information_log");
    const char *state = state_of(answer, cause);
    bool asleep =
        json_integer_value(inner(answer, "smartctl", "exit_status")) == ALERT_SMART_ASLEEP;
    json_t *row = state == NULL ? earlier_verdict(name, before) : NULL;
    if (row != NULL)
        return row;
    if (state == NULL)
        state = asleep ? "asleep" : "unknown";
    return row_of(name, ppn_json_text(answer, "model_name"), state, cause,
                  nvme != NULL ? nvme_wear(nvme) : ata_wear(answer));
}

/* By JEDEC, life_time has an estimate for each of two kinds of cells: 1 is up to 10 percent used, 10
 * up to 100, and 11 beyond. pre_eol_info says how many of the reserved blocks are gone. */
json_t *alert_emmc_row(const char *name, const char *model, const char *life_time,
                       const char *pre_eol_info)
{
    enum { EXCEEDED = 11, RESERVE_LOW = 2, RESERVE_URGENT = 3 };
    char *rest = NULL;
    unsigned long first = strtoul(life_time, &rest, 16), second = strtoul(rest, NULL, 16);
    unsigned long step = first > second ? first : second, reserve = strtoul(pre_eol_info, NULL, 16);
    json_int_t wear = step >= 1 && step <= EXCEEDED ? (json_int_t)(step - 1) * 10 : NO_WEAR;
    if (reserve == RESERVE_URGENT)
        return row_of(name, model, "failing", "its reserved blocks are nearly used up", wear);
    if (reserve == RESERVE_LOW && wear < ALERT_WORN_PERCENT)
        wear = ALERT_WORN_PERCENT;
    return row_of(name, model, wear != NO_WEAR ? "good" : "unknown", "", wear);
}

struct alert_disks alert_disks_of(const json_t *report)
{
    const json_t *rows = json_object_get(report, "disks");
    struct alert_disks disks = {.verdict = json_is_array(rows) ? ALERT_GOOD : ALERT_UNKNOWN,
                                .smartctl = json_is_true(json_object_get(report, "smartctl"))};
    for (; disks.count < json_array_size(rows); disks.count++) {
        const json_t *row = json_array_get(rows, disks.count);
        const char *state = ppn_json_text(row, "state");
        disks.good += strcmp(state, "good") == 0;
        uint64_t wear = ppn_json_count(row, "wear_percent");
        if (wear > disks.wear_percent && wear <= UINT8_MAX) {
            disks.wear_percent = (uint8_t)wear;
            (void)snprintf(disks.worn, sizeof(disks.worn), "/dev/%.20s (%.40s)",
                           ppn_json_text(row, "name"), ppn_json_text(row, "model"));
            alert_clean(disks.worn);
        }
        if (disks.verdict != ALERT_BAD && strcmp(state, "asleep") == 0)
            disks.verdict = ALERT_UNKNOWN;
        if (disks.verdict != ALERT_BAD && strcmp(state, "failing") == 0) {
            disks.verdict = ALERT_BAD;
            (void)ppn_text_copy(disks.note, sizeof(disks.note), ppn_json_text(row, "note"));
            alert_clean(disks.note);
        }
    }
    return disks;
}

struct alert_health alert_health_of(const struct alert_disks *disks)
{
    struct alert_health health = {
        .failing = disks->verdict,
        .wear = {disks->verdict == ALERT_UNKNOWN ? ALERT_UNKNOWN : ALERT_GOOD,
                 disks->wear_percent}};
    memcpy(health.failing_note, disks->note, sizeof(health.failing_note));
    if (disks->wear_percent >= ALERT_WORN_PERCENT) {
        health.wear.verdict = ALERT_BAD;
        memcpy(health.wear_note, disks->worn, sizeof(health.wear_note));
    }
    return health;
}
