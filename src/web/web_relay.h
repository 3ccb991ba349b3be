// SPDX-License-Identifier: ISC
#pragma once

/* Forwards a request to ppn-node or to the child process of a command, and returns its answer.
 * Whichever side is slower sets the pace: at most WEB_RELAY_QUEUE_MAX bytes wait in each direction.
 * None of the browser's headers is forwarded. */

#include "lib/base/slice.h"
#include "web/web_exchange.h"

enum { WEB_RELAY_QUEUE_MAX = 128 * 1024 };

/* Sets exchange->relay, or turns the verdict into a refusal. */
void web_relay_open(struct web_exchange *exchange);
/* Returns how many bytes of the body it accepted. If that is not all of them, it has suspended the
 * exchange. */
size_t web_relay_write(struct web_relay *relay, struct ppn_slice bytes);
/* Call this after the body. It suspends the exchange until the head of the answer is known. */
enum MHD_Result web_relay_answer(struct web_relay *relay);
/* Ends its connection and its child, unless that keeps an upload (web_imports.h). NULL is allowed. */
void web_relay_close(struct web_relay *relay);
