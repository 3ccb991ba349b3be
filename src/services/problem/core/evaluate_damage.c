// SPDX-License-Identifier: ISC
#include "services/problem/core/judge.h"

#include "lib/model/disk_fit.h"
#include "lib/model/disk_layout.h"

/* The level rises when the owner has to decide, so that the alert is sent again. */
enum { LEVEL_PENDING = 1, LEVEL_DECIDE };

static void evaluate_ranges(struct problem_list *list, const struct problem_subject *subject,
                            const char *node, const struct ppn_vm_status *status)
{
    const struct ppn_damage_status *damage = &status->damage;
    enum ppn_replica_state replica = status->protection.replica_state;
    enum problem_row row = PROBLEM_DAMAGE_PENDING;
    uint64_t bytes = damage->pending_bytes;

    if (damage->lost_bytes > 0) {
        bool can_start = replica == PPN_REPLICA_CURRENT || replica == PPN_REPLICA_BEHIND;
        row = can_start ? PROBLEM_DAMAGE_LOST_WITH_REPLICA : PROBLEM_DAMAGE_LOST;
        bytes = damage->lost_bytes;
    } else if (damage->undecided_bytes > 0) {
        row = PROBLEM_DAMAGE_UNDECIDED;
        bytes = damage->undecided_bytes;
    }

    PROBLEM_ADD_ROW(list, row, subject, node, PROBLEM_NUMBER(bytes >> 10))->level =
        row == PROBLEM_DAMAGE_PENDING ? LEVEL_PENDING : LEVEL_DECIDE;
}

static void evaluate_size(struct problem_list *list, const struct problem_subject *subject,
                          const char *node, uint64_t image_bytes)
{
    char size[PPN_DISK_SIZE_TEXT];
    ppn_disk_size_text(image_bytes, size);

    if (ppn_disks_span_is_marked(image_bytes))
        PROBLEM_ADD(list, DISK_UNLISTED, subject, node);
    else
        PROBLEM_ADD(list, DISK_OVERSIZED, subject, node, size);
}

void problem_evaluate_damage(struct problem_list *list, const struct problem_subject *subject,
                             const char *node, const struct ppn_vm_status *status)
{
    const struct ppn_damage_status *damage = &status->damage;
    if (damage->metadata)
        return; /* damaged metadata has its own problem, which must be solved first */

    if (damage->pending_bytes > 0 || damage->lost_bytes > 0 || damage->undecided_bytes > 0)
        evaluate_ranges(list, subject, node, status);
    else if (damage->snapshot[0])
        PROBLEM_ADD(list, SNAPSHOT_DAMAGED, subject, node, damage->snapshot);

    if (status->oversized_bytes > 0)
        evaluate_size(list, subject, node, status->oversized_bytes);
    if (damage->scrub_overdue)
        PROBLEM_ADD(list, SCRUB_OVERDUE, subject, node);
}
