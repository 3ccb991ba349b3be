// SPDX-License-Identifier: ISC
#pragma once

/* The answers about sessions and tickets. */

#include "web/web_exchange.h"

struct web_secret web_secret_new(void);

/* For WEB_HANDLER_SIGN_IN, _SESSION and _TICKET, after the body. */
enum MHD_Result web_session_answer(struct web_exchange *exchange);
