// SPDX-License-Identifier: ISC
#pragma once

/* A settings record: the pool's settings and admission log, signed by the machine that made a backup
 * (docs/internals/backups.md#the-pools-settings). No I/O. Each function that returns JSON returns a
 * new reference, or NULL on failure. */

#include <jansson.h>

#include "pool/admission/admission.h"

enum {
    /* About 35,000 log entries. A restore keeps several records in memory. */
    SETTINGS_RECORD_MAX = 16 * 1024 * 1024,
    SETTINGS_KEY_SIZE = 32
};

/* `secret_key` is a node key in libsodium's form. Fails if the record would be too large. */
json_t *settings_record_sign(const struct admission *log, const json_t *settings,
                             const uint8_t *secret_key);

/* Adds the record's log entries to `log`, which checks each one, and stops at the first bad entry.
 * Merge all records before you verify any, because one may revoke the signer of another. */
void settings_record_merge(const json_t *record, struct ppn_wall made, struct admission *log);

/* Returns the settings, with the signer's name in "writer" and the fields of settings_of_log. A device
 * is included only if both the signer and `log` vouch for it, with the lower of their access levels.
 *
 *   VERSION       a newer release wrote the record
 *   SIGNATURE     it is damaged, altered, or belongs to another pool
 *   UNAUTHORIZED  according to `log`, the signer is revoked, rented, or may not operate */
json_t *settings_record_verify(const json_t *record, const struct admission *log,
                               struct ppn_failure *failure);

/* The settings that the log determines: "pool", "pool_id", "guest_range", "machines", and "devices",
 * including revoked devices. */
json_t *settings_of_log(const struct admission *log);

/* These encrypt a JSON object into a JSON string, and decrypt it again. */
json_t *settings_encrypt(const json_t *secrets, const uint8_t key[static SETTINGS_KEY_SIZE]);
json_t *settings_decrypt(const char *text, const uint8_t key[static SETTINGS_KEY_SIZE]);
