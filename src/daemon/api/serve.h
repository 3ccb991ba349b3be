// SPDX-License-Identifier: ISC
#pragma once

/* The backend of the API. It asks the flows, and answers with typed views. */

#include "api/api_backend.h"
#include "base/error.h"

struct node_flows;
struct node_serve;

/* `handler` is passed in, because action_table.c needs the actions of this file. */
enum ppn_error node_serve_open(struct node_flows *flows,
                               void (*handler)(void *flows, struct api_request *request),
                               struct node_serve **serve, struct ppn_failure *failure) PPN_CHECK;
void node_serve_close(struct node_serve *serve);

/* The socket for the part of the API that remote admins may use. */
const char *node_serve_admin_socket(const struct node_serve *serve);
