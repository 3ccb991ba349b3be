// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "services/move/core/move_source.h"
#include "vm/core/vm_convergence.h"

#define MB 1e6

struct outcome {
    bool converged;
    double seconds;
};

/* QEMU's passes over 4 GB of memory. The guest rewrites a part of it at a rate that the throttle
 * lowers, and QEMU throttles more after two passes that were outrun by half. */
static struct outcome migrate(double link_rate, double dirty_rate, double hot_bytes)
{
    struct vm_memory_progress progress = {0};
    struct vm_memory_report report = {.passes = 1};
    double seconds = 0, left = 4000 * MB;
    for (int outrun = 0; seconds < 7200; report.passes++) {
        if (vm_memory_stalled(&progress, (struct ppn_instant){(int64_t)(seconds * 1e9)}, &report))
            break;
        if (left / link_rate * 1000 <= vm_downtime_ms(&progress))
            return (struct outcome){true, seconds};
        double took = left / link_rate;
        double dirty = took * dirty_rate * (100 - report.throttle_percent) / 100;
        dirty = dirty < hot_bytes ? dirty : hot_bytes;
        if (dirty > left / 2 && ++outrun % 2 == 0 &&
            report.throttle_percent < VM_THROTTLE_MAX_PERCENT)
            report.throttle_percent += VM_THROTTLE_STEP_PERCENT;
        report.sent_bytes += (uint64_t)left;
        seconds += took;
        left = dirty;
    }
    return (struct outcome){false, seconds};
}

Test(convergence, a_guest_that_outruns_the_link_is_given_up_in_minutes)
{
    struct outcome outcome = migrate(12 * MB, 1000 * MB, 200 * MB);
    cr_expect(!outcome.converged && outcome.seconds < 600, "%f s", outcome.seconds);
}

Test(convergence, a_guest_that_can_arrive_does)
{
    cr_expect(migrate(12 * MB, 1 * MB, 4000 * MB).converged, "it is nearly idle");
    cr_expect(migrate(12 * MB, 100 * MB, 1000 * MB).converged, "only at full throttle");
    cr_expect(migrate(12 * MB, 1000 * MB, 7 * MB).converged, "only with the longest pause");
}

static int stalls_after_s(int64_t gain_per_s)
{
    struct vm_backlog backlog = {0};
    for (int s = 0; s < 900; s++)
        if (vm_disk_stalled(&backlog, (struct ppn_instant){ppn_seconds(s).ns},
                            (uint64_t)(1000000000 - s * gain_per_s)))
            return s;
    return -1;
}

Test(convergence, a_disk_must_gain)
{
    cr_expect_eq(stalls_after_s(-500000), VM_DISK_STALLED_S);
    cr_expect_eq(stalls_after_s(0), VM_DISK_STALLED_S);
    cr_expect_eq(stalls_after_s(200000), -1);
}

static struct move_source after_failed_switch(enum ppn_error code, bool may_restart)
{
    struct move_source source = {
        .record = {.step = MOVE_STEP_SWITCH, .layer = 1, .live = true, .may_restart = may_restart},
        .work = MOVE_SOURCE_MIGRATE,
        .working = true};
    move_source_done(&source, &PPN_FAILURE(code, "too busy"), (struct ppn_instant){0});
    return source;
}

Test(convergence, it_is_not_tried_again)
{
    struct move_source source = after_failed_switch(PPN_ERROR_TOO_BIG, false);
    const char *text = source.ending.code ? source.ending.text : source.record.failure.text;
    cr_expect(strstr(text, "too busy. Try again") && strstr(text, "--restart"), "%s", text);
    cr_expect_eq(after_failed_switch(PPN_ERROR_TOO_BIG, true).record.step, MOVE_STEP_HALT);
    cr_expect_eq(after_failed_switch(PPN_ERROR_TIMEOUT, false).record.step, MOVE_STEP_COPY);
}
