// SPDX-License-Identifier: ISC
#pragma once

/* The last entry that a key signed, in a file FILE.last beside the key's own FILE.
 *
 * A key that signs two entries with the same sequence number loses its power forever. That must not
 * happen to an honest admin. It could happen when a command is interrupted, or when the admin asks
 * another node that has not yet received the last entry. So a command first writes the signed
 * envelope to this file and then submits it. The next command reads the file. If a node does not
 * have that entry yet, the command submits it first, or waits. The file holds nothing secret. */

#include "pool/admission/admission.h"
#include "lib/base/error.h"
#include "lib/base/slice.h"

/* Only one command at a time may sign with a key: from reading the last entry until the answer to
 * the new one. Waits up to LAST_SIGNED_WAIT_S for another command. BUSY; IO. Close *fd to release
 * the lock; the end of the program releases it, too. */
enum { LAST_SIGNED_WAIT_S = 10 };
enum ppn_error last_signed_lock(const char *key_path, int *fd,
                                struct ppn_failure *failure) PPN_CHECK;

/* Durable when this returns. IO. */
enum ppn_error last_signed_write(const char *key_path, struct ppn_slice envelope,
                                 struct ppn_failure *failure) PPN_CHECK;

/* NOT_FOUND: nothing was signed yet, or the file is not needed any more. IO. */
enum ppn_error last_signed_read(const char *key_path, uint8_t bytes[static ADMISSION_ENVELOPE_MAX],
                                size_t *size, struct ppn_failure *failure) PPN_CHECK;

/* Whether the log has an entry of the same author with the same number or a higher one. */
bool admin_overtaken(const struct admission *log, const struct admission_entry *entry);

enum last_signed {
    LAST_SIGNED_SETTLED, /* it is in the log, or no node will ever accept it */
    LAST_SIGNED_MISSING, /* it was missing and is now in this copy: submit it first */
    LAST_SIGNED_BEHIND   /* this copy of the log lacks its ancestors: do not sign */
};

/* Adds the last signed entry to this copy of the log, if it is missing. An entry that is refused
 * here is refused by all nodes, because only its ancestors decide. */
enum last_signed last_signed_settle(struct admission *log, struct ppn_wall now,
                                    struct ppn_slice envelope);
