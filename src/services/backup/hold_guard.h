// SPDX-License-Identifier: ISC
#pragma once

/* Only the owner may release a hold (services/backup/state/hold.h). An app's alarm and its good versions are stored
 * on its disk, so while it is on hold, other devices may not replace or remove that disk either.
 * The device's own machine checks this, because a forwarded request does not name the device. */

#include "node/api/action.h"

/* Returns false after answering the request with an error. */
bool hold_guard_allows(const struct node_flows *flows, struct api_request *request,
                       const struct node_action *action);
