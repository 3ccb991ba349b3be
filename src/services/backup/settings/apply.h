// SPDX-License-Identifier: ISC
#pragma once

/* Carries out one step of a plan. Wherever a route exists, the step calls this node's own API in the
 * owner's name, so a value from a backup gets the same checks and history entry as one from a user.
 *
 *   "do"            other fields         effect
 *   call            method, path, body   calls the API
 *   set             name, value, public  stores a shared setting
 *   vpn             config, key          gives the VPN its old endpoint, and this key or a new one
 *   add-device      device               signs the device into the log with the admin key
 *   grant-device    device, may          signs its access level
 *   unlock-device   device               unlocks it in a pool with encryption
 *
 * The task itself turns the steps "restore" and "wait" into calls. */

#include <jansson.h>

#include "api/api_request.h"
#include "node/pool/flows.h"

/* The caller embeds this struct, zeroed, and sets the first group of fields. */
struct restore_apply {
    const struct node_flows *flows;
    struct api_actor actor;
    void *context;
    /* Called once per step, from the loop. `answer` is the API's response, or NULL. */
    void (*done)(void *context, const json_t *answer, const struct ppn_failure *failure);

    struct os_closure wake;
    struct api_request *request;
    struct ppn_failure failure;
    size_t size;
    uint8_t answer[API_BODY_MAX];
};

void restore_apply_begin(struct restore_apply *apply, const json_t *step);
/* Abandons the current step, if there is one. It may still take effect. */
void restore_apply_stop(struct restore_apply *apply);
