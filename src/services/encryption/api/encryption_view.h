// SPDX-License-Identifier: ISC
#pragma once

/* The state of encryption as the API shows it: each member's helpers, and VMs waiting for keys. */

#include <jansson.h>

#include "node/pool/flows.h"

/* This shared setting outlasts the last sealed machine, as the replicas and backups of its VMs
 * do. */
#define NODE_WAS_SEALED "sealing/used"

/* The answer of GET /v1/encryption. The caller releases it. */
json_t *node_encryption_json(const struct node_flows *flows);

/* The field "opens" of this machine in that answer, or "" while encryption is off. */
const char *node_encryption_opens(const struct node_flows *flows);
