// SPDX-License-Identifier: ISC
/* Distinguishes damage from concurrent writes. A pass reads the tables at different times, so it
 * may see a reference to a cluster that has been freed since. Only damage appears in every pass. */

#include "lib/image/check/qcow2_check.h"

#include "lib/base/assert.h"
#include "lib/image/check/qcow2_pass.h"

enum { FILTERED_PASSES_MAX = 8, CONFIRMATIONS = 12, ATTEMPTS_MAX = 8 };

static bool is_unchanged(const struct qcow2_file *file, uint64_t version)
{
    return version != 0 && version == file->version(file->context);
}

/* A guest can change thousands of clusters during one pass over a large disk, so the findings of
 * several passes are intersected until they fit into the list. Returns false if the real fault may
 * be missing from the list, because the list is full or a pass ended early. */
static bool find_suspects(const struct qcow2_file *file, struct qcow2_findings *suspects)
{
    struct qcow2_filter filters[2];
    bool complete = true;

    for (uint32_t i = 0; i < FILTERED_PASSES_MAX; i++) {
        struct qcow2_pass pass = {
            .file = file, .earlier = i > 0 ? &filters[(i - 1) % 2] : NULL, .seen = &filters[i % 2]};
        uint64_t version = file->version(file->context);

        *pass.seen = (struct qcow2_filter){.salt = i};
        complete &= qcow2_pass_run(&pass);
        *suspects = pass.found;
        if (suspects->count < QCOW2_FINDINGS_MAX || is_unchanged(file, version))
            break;
    }
    return complete && suspects->count < QCOW2_FINDINGS_MAX;
}

static struct qcow2_finding attempt(const struct qcow2_file *file)
{
    struct qcow2_findings suspects;
    bool complete = find_suspects(file, &suspects);

    for (uint32_t i = 0; i < CONFIRMATIONS && suspects.count > 0; i++) {
        struct qcow2_pass pass = {.file = file, .suspects = &suspects};
        uint64_t version = file->version(file->context);

        complete &= qcow2_pass_run(&pass);
        suspects = pass.found;

        /* One confirmation is enough if the file did not change. This saves a failing disk from
         * further reads. */
        if (is_unchanged(file, version))
            break;
    }

    if (suspects.count > 0)
        return suspects.all[0];
    return (struct qcow2_finding){complete ? QCOW2_SOUND : QCOW2_UNDECIDED, 0};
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
