// SPDX-License-Identifier: ISC
#pragma once

/* The log on an admin's own machine. A node exports it, and this machine checks it from the genesis
 * on. So a node can hide entries, but it cannot invent any. The admin's commands make new entries
 * from this copy (see pool/admission/author.h) and can submit them to any node. */

#include "pool/admission/admission.h"
#include "lib/base/error.h"
#include "lib/base/slice.h"

enum { ADMIN_EXPORT_MAX = 256 * 1024 * 1024 }; /* for ADMISSION_ENTRIES_MAX large entries */

/* exported: the envelopes, each after its length in 4 bytes, as GET /v1/log/export gives them.
 * network: the id that the genesis must have; zero accepts any, and then the caller shows it to the
 * user. After PPN_OK the caller must free *log. CORRUPT: it is cut short, or an entry does not
 * verify or lacks an ancestor; NOT_FOUND: there is no entry; NO_MEMORY. */
enum ppn_error admin_log_read(struct ppn_slice exported, const struct ppn_hash *network,
                              struct ppn_wall now, struct admission **log,
                              struct ppn_failure *failure) PPN_CHECK;

/* Ingests a new entry into the copy. So the command knows the reason of a refusal before it sends
 * anything, and the next entry follows this one. Errors as for admission_ingest. */
enum ppn_error admin_log_add(struct admission *log, struct ppn_wall now, struct ppn_slice envelope,
                             struct ppn_failure *failure) PPN_CHECK;
