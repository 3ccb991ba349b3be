// SPDX-License-Identifier: ISC
#pragma once

/* One event of services/backup/state/report.h, and its stored form. No I/O. */

#include <jansson.h>

#include "lib/base/id.h"
#include "services/backup/restic/restic_repository.h"
#include "vm/core/vm_boot_verdict.h"

/* The names in report_kind_words are stored, and must not change. */
enum report_kind {
    REPORT_MADE,
    REPORT_FAILED, /* if the event has no VM, the repository is at fault */
    REPORT_TEST_PASSED,
    REPORT_TEST_FAILED,
    REPORT_TEST_INCONCLUSIVE, /* a restore test reached no verdict */
    /* These are about a repository. If the event has a note, the work failed. */
    REPORT_RETENTION_RAN, /* even if it deleted nothing */
    REPORT_FORGOT,        /* retention deleted backups */
    REPORT_PRUNED,
    REPORT_WAITED, /* how long a shorter retention, or a VM that was included again, has waited */
    REPORT_LISTED, /* the runner's last listing; a note says why it could not back up there */
    REPORT_KINDS
};
extern const char *const report_kind_words[REPORT_KINDS];

enum { REPORT_SNAPSHOT_TEXT = 17 }; /* the start of a snapshot's id */

struct report_event {
    struct ppn_request_id vm;
    enum report_kind kind;
    char repo[RESTIC_REPOSITORY_KEY_TEXT];
    uint64_t order;
    int64_t at_ms;    /* by the writer's clock */
    int64_t data_ms;  /* MADE, TEST_PASSED: when the data was captured. WAITED: the time waited */
    int64_t first_ms; /* MADE: at_ms of the VM's first backup there. WAITED: when the wait began */
    char snapshot[REPORT_SNAPSHOT_TEXT];
    uint32_t boot_s;
    /* TEST_PASSED: its coverage; both are 0 if PPN 0.4.0 ran it */
    uint64_t verified_bytes, data_bytes;
    enum vm_boot_verdict_sign sign;
    bool app; /* replaces the sign APP, which 0.3.0 cannot read */
    char note[PPN_PROTECTION_NOTE_MAX + 1];
    struct ppn_packed_advice advice; /* the steps that the note advises */
    bool own;                        /* this node wrote it; not stored */
};

static inline const char *report_sign_word(const struct report_event *event)
{
    return vm_boot_verdict_sign_words[event->app ? VM_BOOT_VERDICT_APP : event->sign];
}

/* Omits the kind, which is in the name of the setting. Returns NULL if memory runs out. */
json_t *report_event_json(const struct report_event *event);
bool report_event_read(const json_t *object, enum report_kind kind, struct report_event *event);

/* Copies a sentence into a note. A sentence that is too long is truncated, but never inside a
 * character. */
void report_note(char note[static PPN_PROTECTION_NOTE_MAX + 1], const char *format, ...)
    __attribute__((format(printf, 2, 3)));
