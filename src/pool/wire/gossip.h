// SPDX-License-Identifier: ISC
#pragma once

/* Gossip packets <-> datagrams of at most PPN_DATAGRAM_MAX bytes:
 *
 *   [1, kind, probe, view digest, load digest, health, [item...], part]
 *
 * `part` depends on the kind:
 *
 *   CHECK, CHECKED  [subject, epoch, incarnation, outcome]
 *   DIGEST          [bucket...]
 *   RANGE           [first, last, [[tag, epoch, incarnation, profile, load, standing]...]]
 *   WANT            [[tag, kinds]...]
 *   others          nil
 *
 * Each item is a bin with unchanged bytes. The encoding stays within the sizes GOSSIP_ENCODED_* of
 * gossip/gossip_msg.h, which the core uses to fill a packet. */

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "gossip/gossip_msg.h"

/* A packet fits a datagram if its gossip_packet_size_max is at most PPN_DATAGRAM_MAX.
 * PPN_ERROR_TOO_BIG: it does not fit. Counts over their limits are bugs. */
enum ppn_error wire_gossip_encode(const struct gossip_packet *packet,
                                  struct ppn_writer *writer) PPN_CHECK;

/* Sets every field; items are borrowed from the bytes. Fields that a newer minor version appended
 * are ignored. An unknown kind, a count over its limit, an enum out of range: PPN_ERROR_INVALID. */
enum ppn_error wire_gossip_decode(struct ppn_slice bytes, struct gossip_packet *packet) PPN_CHECK;
