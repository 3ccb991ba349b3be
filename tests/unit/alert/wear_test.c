// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/base/json.h"
#include "lib/base/random.h"
#include "pool/wire/codec.h"
#include "services/monitor/core/alert_codec.h"
#include "services/monitor/send/smart.h"

/* Returns the wear of the row, or -1. */
static int wear_of(json_t *row, struct alert_health *health)
{
    const json_t *wear = json_object_get(row, "wear_percent");
    json_auto_t *report = json_pack("{s[o]}", "disks", row);
    struct alert_disks disks = alert_disks_of(report);
    *health = alert_health_of(&disks);
    return wear != NULL ? (int)json_integer_value(wear) : -1;
}

#define NVME(used, spare, threshold)                                                               \
    "'nvme_smart_health_information_log':{'critical_warning':0,'percentage_used':" #used           \
    ",'available_spare':" #spare ",'available_spare_threshold':" #threshold "}"
#define ATTRIBUTE(known, id, name, value)                                                          \
    "'in_smartctl_database':" #known ",'ata_smart_attributes':{'table':[{'id':9,'name':"           \
    "'Power_On_Hours','value':5},{'id':" #id ",'name':'" name "','value':" #value "}]}"
#define APPLE(value, threshold)                                                                    \
    "'ata_smart_attributes':{'table':[{'id':173,'value':" #value ",'thresh':" #threshold "}]}"
#define PHISON(value, raw)                                                                         \
    "'firmware_version':'SBFKB1C3','in_smartctl_database':true,'ata_smart_attributes':{'table':["  \
    "{'id':231,'name':'SSD_Life_Left','value':" #value ",'raw':{'value':" #raw "}}]}"
#define STATISTICS(used)                                                                           \
    "'ata_device_statistics':{'pages':[{'number':7,'table':[{'offset':8,'name':"                   \
    "'Percentage Used Endurance Indicator','value':" #used "}]}]}"

Test(wear, each_maker_tells_it_in_its_own_way)
{
    static const struct {
        const char *model, *fields;
        int wear;
    } disks[] = {{"SAMSUNG MZVLB256HAHQ", NVME(7, 100, 10), 7},
                 {"INTEL SSDPEKKW256G7", NVME(12, 15, 10), 94},
                 {"APPLE SSD AP0256", NVME(3, 99, 99), 3},
                 {"KBG30ZMS128G", NVME(255, 100, 10), 255},
                 {"QEMU NVMe Ctrl", NVME(0, 0, 0), 0},
                 {"Samsung SSD 850 EVO", ATTRIBUTE(true, 177, "Wear_Leveling_Count", 8), 92},
                 {"INTEL SSDSC2BW180A4", ATTRIBUTE(true, 233, "Media_Wearout_Indicator", 1), 100},
                 {"CT500MX500SSD1", ATTRIBUTE(true, 202, "Percent_Lifetime_Remain", 71), 29},
                 {"KINGSTON SV300S37A", ATTRIBUTE(true, 231, "SSD_Life_Left", 97), 3},
                 {"KINGSTON SA400S37240G", PHISON(2, 98), 2},
                 {"KINGSTON SA400S37120G", PHISON(100, 7), 93},
                 {"WDC WDS500G2B0A", ATTRIBUTE(true, 230, "Media_Wearout_Indicator", 2), -1},
                 {"APPLE SSD SM0256G", APPLE(190, 100), 10},
                 {"APPLE SSD SD0128F", APPLE(96, 100), 104},
                 {"APPLE SSD TS064E", APPLE(100, 0), -1},
                 {"Another SSD", APPLE(190, 100), -1},
                 {"No name", ATTRIBUTE(false, 177, "Wear_Leveling_Count", 3), -1},
                 {"ADATA SP900", ATTRIBUTE(true, 233, "Media_Wearout_Indicator", 0), -1},
                 {"Micron 1100", STATISTICS(91) "," ATTRIBUTE(true, 231, "SSD_Life_Left", 50), 91},
                 {"ST500LM021", ATTRIBUTE(true, 194, "Temperature_Celsius", 4), -1}};
    for (size_t i = 0; i < sizeof(disks) / sizeof(disks[0]); i++) {
        char text[1024];
        struct alert_health health;
        (void)snprintf(text, sizeof(text), "{'model_name':'%s','smart_status':{'passed':true},%s}",
                       disks[i].model, disks[i].fields);
        for (char *quote = text; (quote = strchr(quote, '\'')) != NULL;)
            *quote = '"';
        int wear = wear_of(alert_smart_row("sda", ppn_slice(text, strlen(text)), NULL), &health);
        cr_expect_eq(wear, disks[i].wear, "%s: %d", disks[i].model, wear);
        cr_expect_eq(health.wear.verdict, wear >= 90 ? ALERT_BAD : ALERT_GOOD);
        cr_expect_eq(strstr(health.wear_note, disks[i].model) != NULL, wear >= 90);
        cr_expect_eq(health.failing, ALERT_GOOD);
    }
}

Test(wear, an_emmc_counts_in_tenths_and_by_its_reserve)
{
    struct alert_health health;
    cr_expect_eq(wear_of(alert_emmc_row("mmcblk0", "A", "0x00 0x00", "0x00"), &health), -1);
    cr_expect_eq(wear_of(alert_emmc_row("mmcblk0", "A", "nonsense", ""), &health), -1);
    cr_expect_eq(wear_of(alert_emmc_row("mmcblk0", "A", "0x01 0x0a", "0x01"), &health), 90);
    cr_expect_eq(wear_of(alert_emmc_row("mmcblk0", "A", "0x0b 0x01", "0x01"), &health), 100);
    cr_expect_eq(wear_of(alert_emmc_row("mmcblk0", "A", "0x02 0x02", "0x02"), &health), 90);
    cr_expect_eq(health.failing, ALERT_GOOD);
    cr_expect_eq(wear_of(alert_emmc_row("mmcblk0", "A", "0x02 0x02", "0x03"), &health), 10);
    cr_expect_eq(health.failing, ALERT_BAD);
}

Test(wear, a_wandering_estimate_of_the_battery_changes_no_verdict)
{
    static const struct alert_gauge steps[] = {
        {ALERT_UNKNOWN, 55}, {ALERT_BAD, 49}, {ALERT_BAD, 59}, {ALERT_GOOD, 60},
        {ALERT_GOOD, 50},    {ALERT_BAD, 1},  {ALERT_GOOD, 0}};
    struct alert_gauge battery = {0};
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        alert_measure_battery(&battery, steps[i].value);
        cr_expect_eq(battery.verdict, steps[i].verdict, "step %zu", i);
    }
}

static struct alert_gauge heat;
static uint32_t count = ALERT_HEAT_START;

static enum alert_verdict after(unsigned samples, uint8_t celsius, bool near_limit, bool throttled)
{
    while (samples-- > 0)
        alert_measure_heat(&heat, &count,
                           (struct alert_heat_sample){celsius, near_limit, throttled});
    return heat.verdict;
}

Test(heat, it_takes_ten_minutes_to_begin_and_to_end)
{
    cr_expect_eq(after(ALERT_HEAT_START - 1, 50, false, false), ALERT_UNKNOWN);
    cr_expect_eq(after(500, 55, false, true), ALERT_GOOD, "a weak charger");
    cr_expect_eq(after(59, 97, true, false), ALERT_GOOD);
    cr_expect_eq(after(500, 88, false, true), ALERT_BAD);
    cr_expect(after(59, 60, false, false) == ALERT_BAD && heat.value == 88);
    cr_expect_eq(after(1, 60, false, false), ALERT_GOOD);
}

Test(heat, short_bursts_raise_nothing)
{
    struct ppn_random random;
    ppn_random_init(&random, 1);
    for (unsigned i = 0; i < 100000; i++)
        cr_assert_neq(after(1, 90, false, ppn_random_below(&random, 3) == 0), ALERT_BAD);
}

/* Reads or writes a report of health as 0.3.0 does. */
static enum ppn_error older_health(struct wire_codec c, struct alert_health *health)
{
    uint8_t type = WIRE_ALERT_HEALTH;
    bool answer = false;
    wire_message(&c, 1, 4);
    wire_u8(&c, &type, UINT8_MAX);
    wire_bool(&c, &answer);
    wire_array(&c, 4);
    wire_range(&c, &health->full, 0, ALERT_BAD);
    wire_text(&c, health->full_note, ALERT_NOTE_MAX);
    wire_range(&c, &health->failing, 0, ALERT_BAD);
    wire_text(&c, health->failing_note, ALERT_NOTE_MAX);
    wire_end(&c);
    wire_end(&c);
    return wire_finish(&c);
}

Test(wear, older_members_and_newer_ones_read_each_other)
{
    static const struct wire_scan_limits limits = {
        .bytes_max = 1024, .items_max = 64, .depth_max = WIRE_DEPTH_MAX, .minimal = true};
    static struct alert_ledger ledger;
    uint8_t bytes[1024];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    struct alert_health older = {0};
    struct wire_alert read, sent = {.health = {.failing = ALERT_BAD,
                                               .heat = {ALERT_BAD, 99},
                                               .wear = {ALERT_BAD, 255},
                                               .wear_note = "sda",
                                               .nic_reset = true}};
    cr_assert_eq(wire_alert_encode(&sent, NULL, 0, &writer), PPN_OK);
    cr_assert_eq(wire_alert_decode(ppn_written(&writer), &read, &ledger), PPN_OK);
    cr_expect(read.health.heat.value == 99 && read.health.wear.value == 255 &&
              read.health.nic_reset);
    cr_expect_str_eq(read.health.wear_note, "sda");
    cr_assert_eq(older_health(wire_reading(ppn_written(&writer), &limits), &older), PPN_OK);
    writer = ppn_writer(bytes, sizeof(bytes));
    cr_assert_eq(older_health(wire_writing(&writer), &older), PPN_OK);
    cr_assert_eq(wire_alert_decode(ppn_written(&writer), &read, &ledger), PPN_OK);
    cr_expect(read.health.failing == ALERT_BAD && read.health.heat.verdict == ALERT_UNKNOWN);
}
