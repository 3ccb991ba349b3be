// SPDX-License-Identifier: ISC
#pragma once

/* Sends the pieces of a backup as a minimal tar archive, whose headers have only a name and a size.
 * Empty files carry the following signals.
 *
 *   checkpoint/N   empty: exactly the pieces with lower numbers have been sent or skipped
 *   disk/G         empty: this folder of pieces is lost. Only with "accept_damage"
 *   a piece        empty if it is lost or skipped, again only with "accept_damage" */

#include "services/backup/restic/restic_order.h"

#define RESTIC_CHECKPOINT_PREFIX "checkpoint/"

/* Skips the pieces with numbers below `first`, or the order's first "skip_pieces". The manifest
 * must be in job->answer. Returns CLOSED if the receiver has disconnected. */
enum ppn_error restic_archive_send(struct restic_job *job, int socket, uint32_t first) PPN_CHECK;
