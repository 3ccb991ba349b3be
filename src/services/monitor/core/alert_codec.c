// SPDX-License-Identifier: ISC
#include "services/monitor/core/alert_codec.h"

#include <string.h>

#include "pool/wire/codec.h"

enum {
    ALERT_MAJOR = 1,
    ENTRY_SIZE_MAX = 1 + 2 * WIRE_SIZE_U8 + WIRE_SIZE_BIN32 + 3 * WIRE_SIZE_UINT + WIRE_SIZE_BOOL +
                     WIRE_SIZE_NAME
};

_Static_assert(1024 + ALERT_LEDGER_MAX * ENTRY_SIZE_MAX <= WIRE_ALERT_MAX, "a full ledger fits");

static const struct wire_scan_limits limits = {.bytes_max = PPN_FRAME_MAX,
                                               .items_max = 64 + 16 * ALERT_LEDGER_MAX,
                                               .depth_max = WIRE_DEPTH_MAX,
                                               .minimal = true};

static void gauge_fields(struct wire_codec *c, struct alert_gauge *gauge)
{
    wire_range(c, &gauge->verdict, 0, ALERT_BAD);
    wire_u8(c, &gauge->value, UINT8_MAX);
}

static void health_fields(struct wire_codec *c, struct alert_health *health)
{
    wire_array(c, 17);
    wire_range(c, &health->full, 0, ALERT_BAD);
    wire_text(c, health->full_note, ALERT_NOTE_MAX);
    wire_range(c, &health->failing, 0, ALERT_BAD);
    wire_text(c, health->failing_note, ALERT_NOTE_MAX);
    if (wire_more(c)) {
        gauge_fields(c, &health->heat);
        gauge_fields(c, &health->battery);
        gauge_fields(c, &health->wear);
        wire_text(c, health->wear_note, ALERT_NOTE_MAX);
        wire_bool(c, &health->nic_reset);
    }
    if (wire_more(c)) {
        wire_range(c, &health->missing.verdict, 0, ALERT_BAD);
        wire_u32(c, &health->missing.count);
        wire_text(c, health->missing.vm, PPN_NAME_MAX);
        wire_bytes(c, health->missing.id.bytes, PPN_REQUEST_ID_SIZE);
        wire_list(c, &health->missing.target_count, ALERT_TARGETS_MAX);
        for (uint32_t i = 0; i < health->missing.target_count; i++)
            wire_text(c, health->missing.targets[i], PPN_NAME_MAX);
        wire_end(c);
    }
    wire_end(c);
}

static void ledger_fields(struct wire_codec *c, struct alert_ledger *ledger, uint32_t *count)
{
    wire_array(c, 5);
    wire_u64(c, &ledger->attempt.sequence);
    wire_i64(c, &ledger->attempt.unix_ms);
    wire_text(c, ledger->attempt.by, PPN_NAME_MAX);
    wire_text(c, ledger->attempt.error, ALERT_NOTE_MAX);
    wire_list(c, count, ALERT_LEDGER_MAX);
    for (uint32_t i = 0; i < *count; i++) {
        struct alert_entry *entry = &ledger->entries[i];
        wire_array(c, 8);
        wire_u8(c, &entry->key.kind, UINT8_MAX);
        wire_bytes(c, entry->key.subject, sizeof(entry->key.subject));
        wire_u64(c, &entry->sequence);
        wire_u64(c, &entry->level);
        wire_bool(c, &entry->open);
        wire_u8(c, &entry->flaps, UINT8_MAX);
        wire_i64(c, &entry->unix_ms);
        wire_text(c, entry->name, PPN_NAME_MAX);
        wire_end(c);
    }
    wire_end(c);
    wire_end(c);
}

static void alert_fields(struct wire_codec *c, struct wire_alert *alert,
                         struct alert_ledger *ledger, uint32_t *count)
{
    wire_message(c, ALERT_MAJOR, 4);
    wire_enum(c, &alert->type, WIRE_ALERT_NOTIFIER, WIRE_ALERT_LATER);
    wire_bool(c, &alert->answer);
    if (alert->type == WIRE_ALERT_HEALTH)
        health_fields(c, &alert->health);
    if (alert->type == WIRE_ALERT_NOTIFIER) {
        wire_array(c, 5);
        wire_name(c, alert->channel, false);
        wire_u64(c, &alert->revision);
        wire_range(c, &alert->phase, 0, ALERT_SENDING);
        wire_u64(c, &alert->digest);
        bool has_ledger = wire_present(c, alert->has_ledger);
        if (has_ledger)
            ledger_fields(c, ledger, count);
        if (wire_reads(c))
            alert->has_ledger = has_ledger;
        wire_end(c);
    }
    wire_end(c);
}

enum ppn_error wire_alert_encode(const struct wire_alert *alert, const struct alert_ledger *ledger,
                                 uint32_t count, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    alert_fields(&c, (struct wire_alert *)alert, (struct alert_ledger *)ledger, &count);
    return wire_finish(&c);
}

enum ppn_error wire_alert_decode(struct ppn_slice bytes, struct wire_alert *alert,
                                 struct alert_ledger *ledger)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    memset(alert, 0, sizeof(*alert));
    ledger->count = 0;
    alert_fields(&c, alert, ledger, &ledger->count);
    return wire_finish(&c);
}
