// SPDX-License-Identifier: ISC
#pragma once

/* The states of the imports that continue without their browser. Pure.
 *
 *   UPLOADING ── stored ──> RUNNING ── success ──> DONE
 *       │                    │   ^
 *    released          failure   retry
 *       v                    v   │
 *      FREE                  KEPT ── released ──> FAILED
 *
 * An upload is released when it expires, or when its process ends. The last permitted attempt leads
 * to FAILED instead of KEPT. Its account can remove an import in any state.
 *
 * Invariants:
 * 1. The upload exists exactly in UPLOADING, RUNNING and KEPT.
 * 2. Only the account that added an import can find it.
 * 3. At most one attempt runs for an upload.
 *
 * docs/internals/web.md has the failures. */

#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/id.h"
#include "lib/base/time.h"

enum {
    WEB_IMPORTS_MAX = 16,     /* when the table is full, a new import replaces the oldest result */
    WEB_UPLOADS_EACH_MAX = 4, /* uploads that exist for one account */
    WEB_IMPORT_ATTEMPTS_MAX = 8,
    WEB_UPLOAD_KEPT_S = 3600 /* after each failure */
};

#define WEB_UPLOAD_GONE "The upload is no longer stored. Select the file to import it again."

enum web_import_state {
    WEB_IMPORT_FREE,
    WEB_IMPORT_UPLOADING,
    WEB_IMPORT_RUNNING,
    WEB_IMPORT_KEPT,
    WEB_IMPORT_FAILED,
    WEB_IMPORT_DONE
};

struct web_import_row {
    enum web_import_state state;
    uint64_t account; /* the serial of a struct web_account */
    char id[PPN_UUID_TEXT];
    uint32_t attempts;
    struct ppn_instant added, kept_until;
};

struct web_import_table {
    struct web_import_row rows[WEB_IMPORTS_MAX];
};

/* Returns NULL if the account has no such import. */
struct web_import_row *web_import_find(struct web_import_table *table, uint64_t account,
                                       const char *id);

bool web_import_has_upload(const struct web_import_row *row);
bool web_import_may_add(const struct web_import_table *table, uint64_t account);

/* Returns a row in UPLOADING, or NULL with a failure. */
struct web_import_row *web_import_add(struct web_import_table *table, uint64_t account,
                                      const char *id, struct ppn_instant now,
                                      struct ppn_failure *failure);

/* These events are ignored in a state that does not expect them. */
void web_import_stored(struct web_import_row *row);
void web_import_ended(struct web_import_row *row, bool succeeded, struct ppn_instant now);
void web_import_released(struct web_import_row *row);

enum ppn_error web_import_retry(struct web_import_row *row, struct ppn_instant now,
                                struct ppn_failure *failure) PPN_CHECK;
