// SPDX-License-Identifier: ISC
#pragma once

/* Reads one HTTP/1.1 answer of ppn-node or of a command, in pieces of any size. Pure. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/slice.h"

enum { WEB_REPLY_LINE_MAX = 1023, WEB_REPLY_TYPE_MAX = 63 };

enum web_reply_state {
    WEB_REPLY_STATUS,
    WEB_REPLY_HEADERS,
    WEB_REPLY_BROKEN,
    WEB_REPLY_OPEN, /* the body ends with the connection; also after an upgrade */
    WEB_REPLY_DATA,
    WEB_REPLY_CHUNK_SIZE,
    WEB_REPLY_CHUNK_END,
    WEB_REPLY_DONE
};

/* Initialize it with zeros. */
struct web_reply {
    enum web_reply_state state;
    unsigned status;
    char type[WEB_REPLY_TYPE_MAX + 1];
    bool has_head, chunked, has_length;
    uint64_t length, left;
    char line[WEB_REPLY_LINE_MAX + 1];
    size_t line_size;
};

/* Consumes bytes from the front of *input, at least one if it has any, and returns those that
 * belong to the body. After the end or an error, it consumes everything and returns nothing. */
struct ppn_slice web_reply_read(struct web_reply *reply, struct ppn_slice *input);
/* Call this when the connection has ended. The state becomes DONE or BROKEN. */
void web_reply_end(struct web_reply *reply);
