// SPDX-License-Identifier: ISC
#pragma once

/* The passkeys of devices with the `owner` permission. docs/internals/passkeys.md has the states,
 * the invariants and the failures. */

#include "lib/os/os_child.h"
#include "node/api/action.h"

enum {
    /* devices that have a nonce or may read; when full, the oldest is evicted */
    PASSKEY_DEVICES_MAX = 16,
    PASSKEY_NONCE_TEXT = 2 * 32 + 1,
    PASSKEY_NONCE_SECONDS = 180,
    PASSKEY_READING_SECONDS = 300,
    PASSKEY_ADDING_HOURS = 24
};

/* The shared setting with {"id","public_key"}; the passkey's mark follows, in hex. */
#define PASSKEY_PREFIX "passkey/"

struct node_passkeys;

/* Returns NULL if memory runs out. Free the result with free(). */
struct node_passkeys *passkeys_new(void);

/* Finds the device with the `owner` permission that sent this request through this node's web
 * UI. */
bool passkey_asker(const struct node_flows *flows, const struct api_request *request,
                   struct node_device *device);
/* The same for a request that a member may have forwarded, with the device's id in the field
 * "device". Returns false after answering the request with an error. */
bool passkey_caller(const struct node_call *call, struct node_device *device);

/* Returns the setting with the device's passkey, if the log confirms that passkey. Otherwise it
 * returns NULL, and *failure explains how to get a passkey. */
const json_t *passkey_of(const struct node_flows *flows, const struct node_device *device,
                         struct ppn_failure *failure);

/* Whether the log still names the passkey with this mark. Once it does not, all approvals of that
 * passkey are invalid. */
bool passkey_is_current(const struct node_flows *flows, const struct node_device *device,
                        const struct ppn_node_id *mark);

/* A device has one nonce at a time. Taking the nonce consumes it, even if the text is wrong. */
void passkey_new_nonce(const struct node_flows *flows, const struct node_device *device,
                       char nonce[static PASSKEY_NONCE_TEXT]);
bool passkey_take_nonce(const struct node_flows *flows, const struct node_device *device,
                        const char *nonce);

/* One approval covers all GET requests of the device for PASSKEY_READING_SECONDS. */
void passkey_let_read(const struct node_flows *flows, const struct node_device *device,
                      const struct ppn_node_id *mark);
bool passkey_may_read(const struct node_flows *flows, const struct node_device *device);

/* One approval covers all requests of one import (import_permit.h). */
void passkey_let_import(const struct node_flows *flows, const struct ppn_node_id *mark,
                        const char *vm);
void passkey_end_import(const struct node_flows *flows, const struct node_device *device,
                        const char *vm);
bool passkey_may_import(const struct node_flows *flows, const struct node_device *device,
                        const struct api_request *request);

/* Forwards the call to the member that has the admin key, or refuses it if `required` is set and no
 * such member is alive. Returns false if this node must answer the call itself. */
bool passkey_pass_on(const struct node_call *call, const struct node_device *device, bool required);

/* Runs ppn-passkey; `what` is "key" or "assertion". passkey_checked reads its result. */
enum ppn_error passkey_check(const struct node_flows *flows, const char *what, const json_t *order,
                             os_child_exit_fn *on_exit, void *context, struct os_child **child,
                             struct ppn_failure *failure) PPN_CHECK;
enum ppn_error passkey_checked(const struct os_child_result *result,
                               struct ppn_failure *failure) PPN_CHECK;
