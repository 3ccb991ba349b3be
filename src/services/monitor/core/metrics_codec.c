// SPDX-License-Identifier: ISC
#include "services/monitor/core/metrics_codec.h"

#include "pool/wire/codec.h"

enum {
    METRICS_MAJOR = 1,
    METRICS_SIZE_MAX = 3 + WIRE_SIZE_U32 + 2 * METRICS_COUNT * WIRE_SIZE_UINT,
    HEAD_SIZE_MAX = 96 + METRICS_SIZE_MAX + METRICS_NOTE_MAX
};

_Static_assert(HEAD_SIZE_MAX + PPN_VMS_MAX * (1 + WIRE_SIZE_BIN16 + METRICS_SIZE_MAX) <=
                   WIRE_METRICS_MAX,
               "a full node fits");

static const struct wire_scan_limits limits = {.bytes_max = PPN_FRAME_MAX,
                                               .items_max = 64 * (PPN_VMS_MAX + 2),
                                               .depth_max = WIRE_DEPTH_MAX,
                                               .minimal = true};

/* A metric that the sender does not have, or that does not apply to the subject, stays unknown. */
static void numbers(struct wire_codec *c, uint64_t values[static METRICS_COUNT],
                    enum metrics_subject subject, bool totals)
{
    wire_array(c, METRICS_COUNT);
    for (uint32_t i = 0; i < METRICS_COUNT && wire_more(c); i++) {
        uint64_t value = values[i];
        if (!wire_present(c, value != METRIC_UNKNOWN))
            continue;
        wire_u64(c, &value);
        if (value > (totals ? METRIC_MAX : metric_max(i)))
            wire_fail(c, PPN_ERROR_INVALID);
        if (wire_reads(c) && metric_applies(subject, i))
            values[i] = value;
    }
    wire_end(c);
}

static void metrics_fields(struct wire_codec *c, struct metrics *metrics,
                           enum metrics_subject subject)
{
    if (wire_reads(c))
        *metrics = metrics_unknown();
    wire_array(c, 3);
    wire_u32(c, &metrics->window_ms);
    numbers(c, metrics->now, subject, false);
    numbers(c, metrics->total, subject, true);
    wire_end(c);
}

static void machine_fields(struct wire_codec *c, struct metrics_machine *machine)
{
    wire_array(c, 10);
    metrics_fields(c, &machine->metrics, METRICS_OF_MACHINE);
    wire_u32(c, &machine->cpus);
    wire_u64(c, &machine->memory_bytes);
    wire_u64(c, &machine->disk_bytes);
    wire_enum(c, &machine->disk_health, METRICS_HEALTH_FAILING, METRICS_HEALTH_UNKNOWN);
    wire_bool(c, &machine->disk_nearly_full);
    wire_text(c, machine->disk_note, METRICS_NOTE_MAX);
    if (wire_more(c)) {
        wire_u32(c, &machine->updates.pending);
        wire_u32(c, &machine->updates.security);
        wire_i64(c, &machine->updates.lists_unix_ms);
    }
    wire_end(c);
}

static void report_fields(struct wire_codec *c, struct metrics_report *report)
{
    wire_message(c, METRICS_MAJOR, 4);
    wire_u32(c, &report->age_ms);
    bool has_machine = wire_present(c, report->has_machine);
    if (has_machine)
        machine_fields(c, &report->machine);
    if (wire_reads(c))
        report->has_machine = has_machine;
    wire_list(c, &report->vm_count, PPN_VMS_MAX);
    for (uint32_t i = 0; i < report->vm_count; i++) {
        wire_array(c, 2);
        wire_bytes(c, report->vms[i].id.bytes, PPN_REQUEST_ID_SIZE);
        metrics_fields(c, &report->vms[i].metrics, METRICS_OF_VM);
        wire_end(c);
    }
    wire_end(c);
    wire_end(c);
}

enum ppn_error wire_metrics_encode(const struct metrics_report *report, struct ppn_writer *writer)
{
    struct wire_codec c = wire_writing(writer);
    report_fields(&c, (struct metrics_report *)report);
    return wire_finish(&c);
}

enum ppn_error wire_metrics_decode(struct ppn_slice bytes, struct metrics_report *report)
{
    struct wire_codec c = wire_reading(bytes, &limits);
    *report = (struct metrics_report){0};
    report_fields(&c, report);
    return wire_finish(&c);
}
