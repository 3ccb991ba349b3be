// SPDX-License-Identifier: ISC
#pragma once

#include <jansson.h>

enum { RESTIC_BOXES_MAX = 256 };

/* Appends the well-formed boxes in restic's list of an escrow's snapshots to the array `boxes`, as hex
 * strings. Anyone who can write to the destination controls that list. */
void restic_escrow_boxes(const json_t *snapshots, json_t *boxes);
