// SPDX-License-Identifier: ISC
#pragma once

/* Reads and writes the bytes of a signed item. The layout is described in gossip_msg.h. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "gossip/gossip_msg.h"

/* The kinds of report that an observer makes about a member. */
enum gossip_report_kind {
    GOSSIP_REPORT_OK = 1,    /* it answers */
    GOSSIP_REPORT_NO_ANSWER, /* it answered no ping of a whole probe */
    GOSSIP_REPORT_REFUSED,   /* its machine refused the ping: nobody listens there */
    GOSSIP_REPORT_DEGRADED,  /* it answers, but most pings are lost */
    GOSSIP_REPORT_END
};

enum { GOSSIP_ITEM_VERSION = 1, GOSSIP_TRANSCRIPT_PREFIX = 18 + PPN_HASH_SIZE + PPN_ID_SIZE };

struct gossip_item {
    enum gossip_item_kind kind;
    gossip_tag author;
    uint32_t epoch;
    uint32_t sequence;             /* of LIFE: the incarnation */
    enum gossip_standing standing; /* LIFE */
    struct ppn_slice body;         /* PROFILE, LOAD */
    gossip_tag subject;            /* REPORT: the member, and the incarnation of it, that the report
                                    * is about */
    uint32_t subject_epoch, subject_incarnation;
    enum gossip_report_kind report;
    uint8_t health; /* REPORT: the local health of the observer */
    struct ppn_slice bytes;
};

/* PPN_ERROR_INVALID: the item is malformed. The slices point into `bytes`. */
enum ppn_error gossip_item_read(struct ppn_slice bytes, struct gossip_item *item) PPN_CHECK;

/* Writes everything except the signature. */
void gossip_item_write(struct ppn_writer *writer, const struct gossip_item *item);

/* The bytes that are signed: a fixed prefix, the network, the author, and the item without its
 * signature. */
void gossip_transcript(struct ppn_writer *writer, const struct ppn_hash *network,
                       const struct ppn_node_id *author, struct ppn_slice unsigned_item);

gossip_tag gossip_tag_of(const struct ppn_node_id *id);
