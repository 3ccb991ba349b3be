// SPDX-License-Identifier: ISC
#pragma once

/* The pool's certificate authority. It is one private shared setting, so each trusted member has it
 * and can sign on its own, and no rented machine gets it. The program ppn-certify does the signing.
 * docs/internals/https.md has the states and the failures. */

#include <jansson.h>

#include "lib/os/os_child.h"
#include "node/pool/flows.h"

#define HTTPS_AUTHORITY_SETTING "https/authority" /* private: an answer of ppn-certify */
#define HTTPS_PAGE_SETTING      "https/page"      /* shared with all members: {"http":false} */

/* Whether the pool has an authority, even if it is withheld from this node. */
bool https_is_on(const struct node_flows *flows);
/* The result is borrowed. It is NULL if there is no authority, or if this node is not trusted with
 * it. */
const json_t *https_authority(const struct node_flows *flows);
/* Whether programs, and the browsers that devices.h exempts, may connect without TLS. */
bool https_allows_http(const struct node_flows *flows);

/* Runs ppn-certify, and takes ownership of `order`, which services/https/certify/main.c describes. The
 * current time is added to the order. */
enum ppn_error https_certify(const struct node_flows *flows, json_t *order,
                             os_child_exit_fn *on_exit, void *context, struct os_child **child,
                             struct ppn_failure *failure) PPN_CHECK;
/* Runs it to create an authority. */
enum ppn_error https_create_authority(const struct node_flows *flows, os_child_exit_fn *on_exit,
                                      void *context, struct os_child **child,
                                      struct ppn_failure *failure);
/* Call this from `on_exit`. Returns the answer, which the caller releases, or NULL and a
 * failure. */
json_t *https_certified(const struct os_child_result *result, struct ppn_failure *failure);
