// SPDX-License-Identifier: ISC
#pragma once

/* The minisign keys and signatures of a feed (docs/reference/releases.md). */

#include "lib/base/id.h"
#include "lib/base/slice.h"

enum { FEED_MAX = 100 * 1024, FEED_URL_MAX = 1023, FEED_KEY_TEXT = 57, FEED_KEY_FILE_MAX = 2047 };

struct feed_key {
    uint8_t algorithm[2], id[8], ed25519[32];
};

struct feed_signed {
    struct ppn_slice text; /* the last part's text; borrowed from the file */
    struct feed_key key;   /* the key that signed the text */
    uint32_t key_changes;  /* how many key changes lead to this key */
};

/* Validates the address and key that the owner has entered. `key_text` is a public key, either
 * alone or as the contents of its file. */
enum ppn_error feed_setting_read(const char *url, struct ppn_slice key_text, struct feed_key *key,
                                 struct ppn_failure *failure) PPN_CHECK;
const char *feed_key_text(const struct feed_key *key, char text[static FEED_KEY_TEXT]);
/* What must be appended to an address that feed_setting_read has accepted. */
const char *feed_url_suffix(const char *url);
/* Returns the hash of the setting, which root keys sign in the log. */
struct ppn_hash feed_setting_hash(const char *url, const struct feed_key *key);

/* Returns INVALID if the file is not a feed, and SIGNATURE if no chain of key announcements leads
 * from `key` to the signer of the last part. */
enum ppn_error feed_verify(struct ppn_slice file, const struct feed_key *key,
                           struct feed_signed *found) PPN_CHECK;
