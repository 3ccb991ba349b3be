// SPDX-License-Identifier: ISC
#pragma once

/* The part of the API that a person's device may use: GET /v1/me, and the routes with `.people`. */

struct api_request;

/* The `allows_person` of struct api_backend; `context` is the struct node_flows. */
bool node_allows_person(void *context, const struct api_request *request);
