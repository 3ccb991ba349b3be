// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the files of the API's backend, serve*.c. Each of them answers the requests about
 * the topic in its name; serve.c answers from what this node already knows. */

#include <jansson.h>

#include "api/api_backend.h"
#include "node/pool/flows.h"
#include "daemon/api/serve.h"
#include "node/pool/pool.h"
#include "node/api/action.h"
#include "node/api/find.h"
#include "replica/reply.h"

/* Upgrades the request and joins it to a connected socket, which it takes over. A slow reader on
 * either side makes the other side wait. */
void node_serve_socket(struct os_loop *loop, struct api_request *request, int fd);
