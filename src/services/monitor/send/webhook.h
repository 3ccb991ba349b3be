// SPDX-License-Identifier: ISC
#pragma once

/* The JSON that a webhook gets. A chat service with a format of its own is recognized by its URL,
 * so a stored channel needs no field for it. Pure. */

#include <jansson.h>

#include "services/monitor/core/message.h"

/* `fields` is the message of the order (jobs.h). The caller releases the result, which is NULL if
 * memory runs out. */
json_t *alert_webhook_body(const char *url, const struct alert_message *message,
                           const json_t *fields);
