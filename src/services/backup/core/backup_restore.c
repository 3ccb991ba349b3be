// SPDX-License-Identifier: ISC
#include "services/backup/core/backup_restore.h"

enum { BATCH_SHORT_S = 60, BATCH_LONG_S = 150 };

bool backup_restore_should_retry(const struct backup_restore_facts *facts)
{
    enum ppn_error error = facts->error;
    if (facts->stalled_s >= BACKUP_RESTORE_TIMEOUT_S)
        return false;
    if (error == PPN_ERROR_NO_SPACE)
        return facts->under_way || facts->freeing;

    /* REFUSED includes a provider's daily limit on downloads. */
    bool temporary = error == PPN_ERROR_UNREACHABLE || error == PPN_ERROR_TIMEOUT ||
                     error == PPN_ERROR_CLOSED || error == PPN_ERROR_BUSY ||
                     error == PPN_ERROR_REFUSED || error == PPN_ERROR_UNAUTHORIZED ||
                     (error == PPN_ERROR_IO && facts->io_errors < BACKUP_RESTORE_IO_ERRORS_MAX);
    return temporary && facts->under_way;
}

uint32_t backup_restore_next_batch(uint32_t pieces, int64_t took_s)
{
    if (took_s < BATCH_SHORT_S)
        return 2 * pieces;
    return took_s > BATCH_LONG_S && pieces > BACKUP_RESTORE_FIRST_BATCH ? pieces / 2 : pieces;
}
