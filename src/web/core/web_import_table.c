// SPDX-License-Identifier: ISC
#include "web/core/web_import_table.h"

#include <string.h>

#include "lib/base/name.h"

struct web_import_row *web_import_find(struct web_import_table *table, uint64_t account,
                                       const char *id)
{
    for (uint32_t i = 0; i < WEB_IMPORTS_MAX; i++) {
        struct web_import_row *row = &table->rows[i];
        if (row->state != WEB_IMPORT_FREE && row->account == account && strcmp(row->id, id) == 0)
            return row;
    }
    return NULL;
}

bool web_import_has_upload(const struct web_import_row *row)
{
    return row->state == WEB_IMPORT_UPLOADING || row->state == WEB_IMPORT_RUNNING ||
           row->state == WEB_IMPORT_KEPT;
}

bool web_import_may_add(const struct web_import_table *table, uint64_t account)
{
    uint32_t all = 0, own = 0;

    for (uint32_t i = 0; i < WEB_IMPORTS_MAX; i++) {
        const struct web_import_row *row = &table->rows[i];
        all += web_import_has_upload(row);
        own += web_import_has_upload(row) && row->account == account;
    }
    return all < WEB_IMPORTS_MAX && own < WEB_UPLOADS_EACH_MAX;
}

/* Returns a free row, or else the oldest result, or NULL. */
static struct web_import_row *spare_row(struct web_import_table *table)
{
    struct web_import_row *oldest = NULL;

    for (uint32_t i = 0; i < WEB_IMPORTS_MAX; i++) {
        struct web_import_row *row = &table->rows[i];
        if (row->state == WEB_IMPORT_FREE)
            return row;
        if (!web_import_has_upload(row) &&
            (oldest == NULL || ppn_before(row->added, oldest->added)))
            oldest = row;
    }
    return oldest;
}

struct web_import_row *web_import_add(struct web_import_table *table, uint64_t account,
                                      const char *id, struct ppn_instant now,
                                      struct ppn_failure *failure)
{
    struct web_import_row added = {.state = WEB_IMPORT_UPLOADING, .account = account, .added = now};
    struct web_import_row *row = spare_row(table);
    struct ppn_request_id parsed;

    if (ppn_request_id_parse(id, &parsed) != PPN_OK ||
        !ppn_text_copy(added.id, sizeof(added.id), id) ||
        web_import_find(table, account, id) != NULL) {
        (void)ppn_fail(failure, PPN_ERROR_INVALID, "\"keep\" must be a new UUID.");
        return NULL;
    }
    if (row == NULL || !web_import_may_add(table, account)) {
        (void)ppn_fail(failure, PPN_ERROR_BUSY,
                       "Too many imports are unfinished. Wait for one, or discard its upload.");
        return NULL;
    }

    *row = added;
    return row;
}

void web_import_stored(struct web_import_row *row)
{
    if (row->state == WEB_IMPORT_UPLOADING)
        row->state = WEB_IMPORT_RUNNING;
}

void web_import_ended(struct web_import_row *row, bool succeeded, struct ppn_instant now)
{
    if (row->state != WEB_IMPORT_RUNNING)
        return;

    row->attempts++;
    row->kept_until = ppn_after(now, ppn_seconds(WEB_UPLOAD_KEPT_S));
    if (succeeded)
        row->state = WEB_IMPORT_DONE;
    else
        row->state = row->attempts < WEB_IMPORT_ATTEMPTS_MAX ? WEB_IMPORT_KEPT : WEB_IMPORT_FAILED;
}

void web_import_released(struct web_import_row *row)
{
    if (web_import_has_upload(row))
        row->state = row->state == WEB_IMPORT_UPLOADING ? WEB_IMPORT_FREE : WEB_IMPORT_FAILED;
}

enum ppn_error web_import_retry(struct web_import_row *row, struct ppn_instant now,
                                struct ppn_failure *failure)
{
    if (row->state == WEB_IMPORT_UPLOADING || row->state == WEB_IMPORT_RUNNING)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "This import is already running. You can follow it under Activity.");
    if (row->state == WEB_IMPORT_DONE)
        return ppn_fail(failure, PPN_ERROR_CONFLICT, "This import has already succeeded.");
    if (row->state != WEB_IMPORT_KEPT || ppn_due(row->kept_until, now))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, WEB_UPLOAD_GONE);

    row->state = WEB_IMPORT_RUNNING;
    return PPN_OK;
}
