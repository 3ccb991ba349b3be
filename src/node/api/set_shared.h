// SPDX-License-Identifier: ISC
#pragma once

#include "api/api_request.h"
#include "node/pool/shared_settings.h"

/* A callback whose context is a request. It answers with the failure, or with success for NULL. */
void node_serve_done(void *request, const struct ppn_failure *failure);

/* Calls node_shared_set, and answers `request` when the value is on this node's disk, or with the
 * failure. It ends any watch of the request. */
void node_serve_set_shared(struct node_shared *shared, struct api_request *request,
                           const char *name, const json_t *value,
                           enum node_shared_audience audience);
