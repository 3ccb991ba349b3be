// SPDX-License-Identifier: ISC
#pragma once

#include "lib/base/time.h"

struct os_stream;

/* Blocks until the peer of a UNIX stream has read all that the socket has taken, or for `limit`.
 * It is only for a program that is about to exit. Returns false if bytes are left. */
bool os_stream_linger(const struct os_stream *stream, struct ppn_duration limit);
