// SPDX-License-Identifier: ISC
#pragma once

/* Answers the requests that sign in, describe a session, or get a ticket for a console. */

#include "web/web_exchange.h"

struct web_secret web_secret_new(void);

/* For WEB_HANDLER_SIGN_IN, _SESSION and _TICKET, after the body. */
enum MHD_Result web_session_answer(struct web_exchange *exchange);
