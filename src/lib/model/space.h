// SPDX-License-Identifier: ISC
#pragma once

/* What uses the space on the disk that holds a machine's VMs. Every machine announces this, so that
 * any member can explain why a job found no space there. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/advice.h"

/* The values are sent to other nodes, so add new ones at the end. */
enum ppn_space_use {
    PPN_SPACE_VMS,
    PPN_SPACE_SNAPSHOTS, /* an upper bound for the part of VMS that snapshots keep */
    PPN_SPACE_REPLICAS,  /* with their snapshots and recovery points */
    PPN_SPACE_RESERVED,  /* free, but reserved for the growth of VMs and replicas */
    PPN_SPACE_IMAGES,    /* images that a VM or a replica needs */
    PPN_SPACE_UNUSED_IMAGES,
    PPN_SPACE_TRASH,      /* VMs that somebody removed */
    PPN_SPACE_SUPERSEDED, /* disks that a failover left behind, which may have newer writes */
    PPN_SPACE_THIN,       /* not a use: how far thin disks can grow beyond their reservations */
    PPN_SPACE_USES
};

/* All zeros means that PPN stores nothing there, or that the machine is too old to report it. */
struct ppn_space {
    uint64_t bytes[PPN_SPACE_USES];
};

bool ppn_space_known(const struct ppn_space *space);
/* The field in JSON, such as "trash_bytes". */
const char *ppn_space_key(enum ppn_space_use use);

/* A size in 16 bits, for gossip. Sizes up to 2 GiB are rounded to whole MiB, and larger ones to 11
 * significant bits. */
uint16_t ppn_space_pack(uint64_t bytes);
uint64_t ppn_space_unpack(uint16_t packed);

/* The advice for a job that has run out of disk space on `node`, or on the VM's own machine if
 * `node` is NULL. A problem that reports such a failure also lists what uses the space. */
struct ppn_advice ppn_space_advice(const char *node);
/* Returns the machine that such advice names, which may be "". Returns NULL if the advice is about
 * something else. */
const char *ppn_space_advice_node(const struct ppn_advice *advice);
