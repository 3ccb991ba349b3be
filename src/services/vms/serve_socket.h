// SPDX-License-Identifier: ISC
#pragma once

#include "api/api_request.h"
#include "lib/os/os_loop.h"

/* Upgrades the request and joins it to a connected socket, which it takes over. A slow reader on
 * either side makes the other side wait. */
void node_serve_socket(struct os_loop *loop, struct api_request *request, int fd);
