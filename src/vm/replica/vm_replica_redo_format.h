// SPDX-License-Identifier: ISC
#pragma once

/* Encodes and parses the records of the redo log (vm_replica_redo.h). The format is in
 * docs/internals/replicas.md. Pure. */

#include "lib/base/slice.h"
#include "vm/increment/vm_checksums.h"

enum {
    VM_REDO_HEADER = 72,
    VM_REDO_RECORD_MAX = 508 * 1024,
    VM_REDO_PAGE = 4096,
    VM_REDO_PAGE_ENTRY = 8 + VM_REDO_PAGE, /* an offset in next.qcow2, and the data there */
    VM_REDO_MARK = 16,
    VM_REDO_STAMP = 8
};

struct vm_redo_record {
    struct vm_checksum base;     /* of the state.json that the record continues */
    uint64_t sequence;           /* the higher one is newer */
    uint64_t file_bytes;         /* the size of next.qcow2 */
    struct ppn_slice facts;      /* the new state.json, whose journal is `commit` */
    struct ppn_slice list;       /* next.sums */
    struct ppn_slice pages;      /* the pages of next.qcow2 that are not all zeros */
    struct vm_checksum checksum; /* of all of these; it is set by encoding and by parsing */
};

/* The writer must be empty. It overflows if the record is too large. */
void vm_redo_encode(struct vm_redo_record *record, struct ppn_writer *writer);
/* Returns the size of the record that has this header, or 0 if it is not one that continues `base`. */
size_t vm_redo_size(const uint8_t header[static VM_REDO_HEADER], const struct vm_checksum *base);
/* The record's slices point into `bytes`. False: it is torn or damaged. */
bool vm_redo_parse(struct ppn_slice bytes, struct vm_redo_record *record);

/* A mark says that the record with this checksum has been applied, and gives the stamp after that. */
void vm_redo_mark_encode(const struct vm_checksum *record,
                         const uint8_t stamp[static VM_REDO_STAMP],
                         uint8_t mark[static VM_REDO_MARK]);
/* False: the mark is torn, or belongs to another record. */
bool vm_redo_mark_parse(const struct vm_checksum *record, const uint8_t mark[static VM_REDO_MARK],
                        uint8_t stamp[static VM_REDO_STAMP]);
