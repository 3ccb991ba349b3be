// SPDX-License-Identifier: ISC
/* Tells damage from concurrent writes. A pass reads the tables at different times, so it may see a
 * reference to a cluster that has been freed since. Only damage appears in every pass. */

#include "image/check/qcow2_check.h"

#include "base/assert.h"
#include "image/check/qcow2_pass.h"

enum { CONFIRMATIONS = 12, ATTEMPTS_MAX = 8 };

static struct qcow2_finding attempt(const struct qcow2_file *file)
{
    struct qcow2_findings suspects = {0};
    bool complete = true;

    for (uint32_t i = 0; i <= CONFIRMATIONS; i++) {
        struct qcow2_pass pass = {.file = file, .suspects = i > 0 ? &suspects : NULL};
        uint64_t version = file->version(file->context);
        complete &= qcow2_pass_run(&pass) && pass.found.count < QCOW2_FINDINGS_MAX;

        /* A full list, or a pass that ended early, may have left out the real fault. */
        suspects = pass.found;
        if (suspects.count == 0)
            return (struct qcow2_finding){complete ? QCOW2_SOUND : QCOW2_UNDECIDED, 0};

        /* One confirmation is enough if nobody wrote, which spares a failing disk. */
        if (i > 0 && version != 0 && version == file->version(file->context))
            break;
    }
    return suspects.all[0];
}

struct qcow2_finding qcow2_check(const struct qcow2_file *file)
{
    struct qcow2_finding finding = {QCOW2_UNDECIDED, 0};

    for (uint32_t i = 0; i < ATTEMPTS_MAX && finding.verdict == QCOW2_UNDECIDED; i++)
        finding = attempt(file);
    return finding;
}

const char *qcow2_verdict_text(enum qcow2_verdict verdict)
{
    static const char *const texts[QCOW2_VERDICTS] = {
        [QCOW2_SOUND] = "the metadata is intact",
        [QCOW2_UNDECIDED] = "the disk is changing too fast, or memory is short",
        [QCOW2_BAD_HEADER] = "the header is invalid",
        [QCOW2_MARKED_CORRUPT] = "QEMU has found invalid metadata",
        [QCOW2_UNREADABLE] = "a sector with metadata is unreadable",
        [QCOW2_BAD_L1] = "an entry of the L1 table is invalid",
        [QCOW2_BAD_L2] = "an entry of an L2 table is invalid",
        [QCOW2_BAD_REFCOUNTS] = "the tables disagree with the reference counts",
        [QCOW2_BAD_SNAPSHOT_LIST] = "the list of snapshots is invalid",
        [QCOW2_BAD_BITMAPS] = "a dirty bitmap is invalid",
        [QCOW2_NO_SPACE] = "there is not enough disk space to keep what the repair would remove",
        [QCOW2_LOST_TABLE] = "a part of the L1 table was wiped"};

    PPN_ASSERT(verdict < QCOW2_VERDICTS);
    return texts[verdict];
}
