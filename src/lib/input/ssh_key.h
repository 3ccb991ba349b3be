// SPDX-License-Identifier: ISC
#pragma once

/* Public SSH keys, in the form of OpenSSH or of RFC 4716, which PuTTY saves. Each key is decoded,
 * so a truncated one is detected. Keys may be wrapped, quoted, or joined without a line end. */

#include "lib/base/limits.h"
#include "lib/base/slice.h"

enum { INPUT_SSH_FILE_MAX = 1024 * 1024 };

/* Initialise it with {.rest = TEXT}, where TEXT comes from input_text and is borrowed. */
struct input_ssh_reader {
    struct ppn_slice rest;
    uint32_t lines_read;
};

struct input_ssh_key {
    char text[PPN_SSH_KEY_TEXT_MAX + 1]; /* "KIND BASE64 COMMENT": one line of UTF-8 */
    size_t key_size;                     /* the length of "KIND BASE64", which identifies the key */
    /* the line on which the key begins; also set after an error */
    uint32_t line;
    bool comment_cut;      /* the comment was truncated to fit PPN_SSH_KEY_TEXT_MAX */
    bool comment_not_utf8; /* the comment was left out */
};

/* Whether the text contains a private key from OpenSSH, OpenSSL or PuTTY. Call this first. */
bool input_ssh_is_private(struct ppn_slice text);

/* Reads the next key, or returns NOT_FOUND at the end. After INVALID, TOO_BIG or UNSUPPORTED (a
 * certificate), the reader continues after the bad key. No failure quotes the text, which may be
 * secret. */
enum ppn_error input_ssh_next(struct input_ssh_reader *reader, struct input_ssh_key *key,
                              struct ppn_failure *failure) PPN_CHECK;
