// SPDX-License-Identifier: ISC
#pragma once

/* The sockets of the API. */

#include "api/api_backend.h"
#include "lib/base/error.h"

struct node_flows;
struct node_serve;

enum ppn_error node_serve_open(struct node_flows *flows,
                               void (*handler)(void *flows, struct api_request *request),
                               struct node_serve **serve, struct ppn_failure *failure) PPN_CHECK;
void node_serve_close(struct node_serve *serve);

/* The socket for the part of the API that remote admins may use. */
const char *node_serve_admin_socket(const struct node_serve *serve);
