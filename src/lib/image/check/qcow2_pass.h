// SPDX-License-Identifier: ISC
#pragma once

/* This header is private to its folder. A pass reads all metadata once, and records what each
 * cluster is used for. */

#include "lib/image/check/qcow2_check.h"
#include "lib/image/image_qcow2_decode.h"

enum { QCOW2_FINDINGS_MAX = 64, QCOW2_REFERENCES_MAX = 1023 };

enum qcow2_use { USE_NONE, USE_METADATA, USE_REFCOUNTS, USE_L2, USE_DATA, USE_LEAKED };

struct qcow2_cluster {
    __extension__ uint16_t use : 3;
    __extension__ uint16_t contested : 1;   /* it was also claimed for another use */
    __extension__ uint16_t visited : 1;     /* it is an L2 table whose entries have been counted */
    __extension__ uint16_t overcounted : 1; /* its reference count exceeds its references */
    __extension__ uint16_t references : 10;
};

struct qcow2_findings {
    uint32_t count;
    struct qcow2_finding all[QCOW2_FINDINGS_MAX];
};

/* A Bloom filter with one hash function. It is used when there are too many findings for a list. */
struct qcow2_filter {
    uint64_t salt;
    uint8_t bits[64 * 1024];
};

struct qcow2_pass {
    const struct qcow2_file *file;
    const struct qcow2_findings *suspects; /* if set, all other findings are ignored */
    /* if set, findings that are not in this filter are ignored */
    const struct qcow2_filter *earlier;
    /* if set, it records findings even when `found` is full */
    struct qcow2_filter *seen;
    struct qcow2_findings found;
    struct qcow2_finding fatal; /* the finding that ended the pass early */

    struct qcow2_header header;
    uint64_t cluster_count;
    struct qcow2_table bitmaps;
    uint64_t bitmaps_bytes, bitmaps_extension_at;

    struct qcow2_cluster *clusters;
    uint8_t *outer, *inner; /* a cluster of the table being walked, and one that it points to */
    bool in_snapshot, snapshot_damaged;
    uint64_t blank_run; /* consecutive empty entries in the current L1 table */
    bool has_blank_sector;
    uint64_t lost_bytes;
};

struct qcow2_entry {
    uint64_t at, index;
    struct qcow2_raw_entry raw;
};
typedef void qcow2_visit_fn(struct qcow2_pass *pass, struct qcow2_entry entry);

/* The caller must zero the pass, and set `file` and any filters. Returns false if the pass ended
 * early. */
bool qcow2_pass_run(struct qcow2_pass *pass);
bool qcow2_pass_header(struct qcow2_pass *pass);

void qcow2_report(struct qcow2_pass *pass, enum qcow2_verdict verdict, uint64_t offset);
/* Reports a fault that ends the pass, and returns false. */
bool qcow2_give_up(struct qcow2_pass *pass, enum qcow2_verdict verdict, uint64_t offset);
/* If the read fails, this reports QCOW2_UNREADABLE and returns false. */
bool qcow2_read(struct qcow2_pass *pass, uint64_t offset, uint8_t *bytes, uint64_t size);

/* Visits the entries of a table, using `outer` as the buffer. */
void qcow2_walk(struct qcow2_pass *pass, struct qcow2_table table, qcow2_visit_fn *visit);
/* Visits the L2 table of an L1 entry, using `inner` as the buffer. Each entry's index is its
 * cluster number in the guest's disk. */
void qcow2_walk_l2(struct qcow2_pass *pass, struct qcow2_entry l1, qcow2_visit_fn *visit);

/* Returns NULL unless a cluster of the file, other than the header, starts at this offset. */
struct qcow2_cluster *qcow2_cluster_at(const struct qcow2_pass *pass, uint64_t offset);
/* Returns the offset of the cluster in which an L2 entry's data starts, or 0. If the entry has
 * reserved bits set, the offset is invalid. */
uint64_t qcow2_data_offset(const struct qcow2_pass *pass, struct qcow2_mapping mapping);
bool qcow2_mapping_valid(const struct qcow2_pass *pass, struct qcow2_mapping mapping);

/* Counts the entries of a cluster as if it were an L2 table. */
struct qcow2_census {
    uint32_t valid, invalid; /* empty entries are not counted */
    uint32_t exclusive;      /* valid entries with the COPIED flag */
    uint32_t leaked;         /* exclusive entries whose cluster has no reference */
};
struct qcow2_census qcow2_census(struct qcow2_pass *pass, uint64_t offset);

/* Returns the offset in an L1 entry. If the entry has reserved bits set, the offset is invalid. */
static inline uint64_t qcow2_target(uint64_t value)
{
    return qcow2_decode_pointer(value).strict_offset;
}
