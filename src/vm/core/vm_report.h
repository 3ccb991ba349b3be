// SPDX-License-Identifier: ISC
#pragma once

/* Parses the reports of an app's runner, and decides when the pool is notified about a guest. Pure.
 *
 *   usage USED TOTAL                  in bytes; an older runner has no such line
 *   problem CODE warning|error TEXT   the first PPN_APP_PROBLEMS_MAX count
 *   sync                              the recipe reads PPN_SYNC
 *   https runner|app                  who serves its HTTPS
 *   internal                          its last domain was internal
 *   acme URL                          its account at the certificate authority
 *   app ok|failed                     ends the report, which replaces the one before
 *
 * Each change makes every member fetch and store the node's list of VMs. So:
 *
 *   what happens                              the pool is notified
 *   anything, however often                   at most once in VM_REPORT_PAUSE_S; the last state counts
 *   the usage reaches a higher level          at once
 *   it moves by a hundredth of the total      at once; to a lower level, a GiB is enough
 *   it moves by less, but by a MiB or more    after VM_REPORT_DRIFT_S, unless that lowers its level
 *   the VM no longer runs                     at once, that nothing is known
 *   the VM is encrypted                       no text, since members store the list unencrypted */

#include <stddef.h>

#include "lib/base/time.h"
#include "lib/model/guest_report.h"

enum {
    VM_REPORT_LINE_MAX = 255, /* the rest of a longer line is dropped */
    VM_REPORT_PAUSE_S = 10,
    VM_REPORT_DRIFT_S = 900
};

struct vm_app_report {
    bool ok, sync;
    struct ppn_disk_usage usage;
    struct ppn_https_status https;
    struct ppn_app_problem problems[PPN_APP_PROBLEMS_MAX];
};

/* Initialize it with zeros. */
struct vm_report_reader {
    struct vm_app_report begun;
    size_t size;
    char line[VM_REPORT_LINE_MAX + 1];
};

/* Parses the next piece of the guest's output, which may contain anything. Returns true if at least
 * one report ended in this piece, and sets *report to the last of them. Its texts are printable
 * ASCII. */
bool vm_report_read(struct vm_report_reader *reader, const char *text,
                    struct vm_app_report *report);
/* Parses one line "usage USED TOTAL". For any other line it returns false, and leaves *usage
 * unchanged. */
bool vm_report_parse_usage(const char *line, struct ppn_disk_usage *usage);

/* All zeros for a new process. The shell may set heard.usage and heard.lan before an event. */
struct vm_report {
    struct ppn_guest_report heard, shown;
    bool older_runner; /* the runner's last report had no usage */
    bool delayed;      /* a change waits for the end of the pause */
    struct ppn_instant pause_to, drift_at;
};

void vm_report_hear(struct vm_report *report, const struct vm_app_report *app, bool encrypted);
/* Call it after each event. Returns true if `shown` has changed. */
bool vm_report_judge(struct vm_report *report, struct ppn_instant now, bool runs);

static inline struct ppn_instant vm_report_deadline(const struct vm_report *report)
{
    return report->delayed ? report->pause_to : PPN_NEVER;
}
