// SPDX-License-Identifier: ISC
#pragma once

/* Scans disk.qcow2 for bad sectors. A scrub repairs only what the guest sees, but a move copies the
 * entire file, and an export may read a snapshot.
 *
 *   the sector holds          then
 *   data of the current disk  it enters the damage record, and the caller waits for the repair
 *   data in an overlay        it is recorded as lost, and the scan fails;
 *                             with `accept_damage` it becomes a hole
 *   nothing                   it becomes a hole, unless only one snapshot is scanned
 *   data of snapshots only    the scan fails; with `accept_damage` it becomes a hole
 *   metadata                  the scan fails
 *
 * Only sectors that cannot be read are ever changed, so a scan may be interrupted and repeated. */

#include "vm/sectors/sectors_protocol.h"

#include "lib/base/id.h"

struct vm_host;

struct vm_sector_scan {
    /* The caller sets these fields, and zeroes the rest. */
    struct vm_host *host;
    struct ppn_request_id vm;
    uint32_t layer; /* a value above 0 selects an overlay of a move */
    uint64_t from;  /* an offset in the file */
    /* The only snapshot that matters, which a hold must keep from being removed. With "" all of the
     * file matters, and nothing may write to it. */
    char tag[SECTOR_TAG];
    bool accept_damage;
    bool read_only; /* no sector becomes a hole, so the guest may be writing */
    /* Called once from the loop. `failure` is NULL on success. */
    void (*done)(void *context, const struct ppn_failure *failure);
    void *context;

    uint64_t disk_sectors, snapshot_sectors;
    char lost[PPN_FAILURE_TEXT_MAX]; /* names the sectors of snapshots, or is "" */
    struct scrub_ranges in_overlay;  /* the blocks whose data the overlay has lost */
    struct vm_helper *helper;
};

enum ppn_error vm_sector_scan_begin(struct vm_sector_scan *scan,
                                    struct ppn_failure *failure) PPN_CHECK;
/* `done` is not called. The scan need not be running. */
void vm_sector_scan_cancel(struct vm_sector_scan *scan);
