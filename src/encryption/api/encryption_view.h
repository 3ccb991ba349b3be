// SPDX-License-Identifier: ISC
#pragma once

/* The state of encryption as the API shows it: each member's helpers, and VMs waiting for keys. */

#include <jansson.h>

#include "node/pool/flows.h"

struct node_vm;

/* This shared setting outlasts the last sealed machine, as the copies and backups of its VMs do. */
#define NODE_WAS_SEALED "sealing/used"

/* The answer of GET /v1/encryption. The caller releases it. */
json_t *node_encryption_json(const struct node_flows *flows);

/* Fills in the first VMs that should run, and whose machine lacks their key. capacity: at least 1. */
uint32_t node_vms_waiting_for_keys(const struct node_flows *flows, struct node_vm *vms,
                                   uint32_t capacity);
