// SPDX-License-Identifier: ISC
#pragma once

/* The answer to POST /v1/copies/VM/read (docs/internals/scrub.md). No I/O. */

#include "vm/scrub/vm_scrub_hooks.h"

enum { SCRUB_ANSWER_MAX = 2 * SCRUB_BATCH_MAX * SCRUB_BLOCK_BYTES };

/* Encodes `block_count` blocks, or the checksums if that is 0. Returns NULL if memory runs out. */
json_t *scrub_answer_json(const struct ppn_request_id *point, const struct scrub_shared *shared,
                          const struct scrub_answer *result, uint32_t block_count);
/* Fills in the answer in `fetch`, except for `outcome` and `trusted`. Returns INVALID if it is
 * malformed. */
enum ppn_error scrub_answer_parse(const json_t *answer, struct vm_scrub_fetch *fetch) PPN_CHECK;
