// SPDX-License-Identifier: ISC

/* /v1/devices: lists the phones and laptops together with the address of the web UI, and unlocks
 * devices. */

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "node/api/action.h"
#include "node/api/remote.h"
#include "node/keys/keys.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"
#include "services/devices/api/device_locks.h"
#include "services/devices/api/page.h"
#include "services/devices/people/people.h"
#include "services/devices/vpn/vpn.h"
#include "services/https/devices.h"

static json_t *address_json(const uint8_t address[static 16])
{
    char text[OS_ENDPOINT_TEXT] = "";
    if (!ppn_address_is_zero(address))
        os_address_text(address, text);
    return json_string(text);
}

static json_t *device_json(const struct node_flows *flows,
                           const struct admission_device_state *state)
{
    const struct node_pool *pool = flows->pool;
    const struct admission *log = pool->log;
    bool vpn = admission_device_is_vpn(&state->device);
    const struct admission_member *member =
        admission_member_by_id(log, vpn ? &pool->vpn_server : &state->device.node);
    uint8_t ipv4[16], ipv6[16];
    char id[PPN_HEX_MAX];
    struct ppn_node_id device;
    memcpy(device.bytes, state->id.bytes, sizeof(device.bytes));
    ppn_hex(state->id.bytes, sizeof(state->id.bytes), id);
    admission_device_addresses(log, &state->device, ipv4, ipv6);
    return json_pack("{ss ss ss so so sb ss so* sb sb sI}", "name", state->device.name, "id", id,
                     "node", member != NULL ? member->name : "", "ipv4", address_json(ipv4), "ipv6",
                     address_json(ipv6), "live", state->live, "may", admission_may_name(state->may),
                     "person", state->person != 0 ? people_id_json(state->person) : NULL, "vpn",
                     vpn, "blocked", node_device_is_blocked(pool, &device), "last_seen_unix_ms",
                     (json_int_t)node_vpn_last_seen_unix_ms(flows->vpn, &device));
}

static json_t *page_json(const struct node_flows *flows)
{
    char text[OS_ENDPOINT_TEXT];
    uint8_t address[16];
    if (!https_page_name_taken(flows))
        return json_string("http://" NODE_PAGE_NAME ".ppn");
    node_page_address(flows->pool, address);
    os_address_text(address, text);
    return json_sprintf("http://%s", text);
}

static void run_devices(const struct node_call *call)
{
    const struct admission *log = call->flows->pool->log;
    struct admission_device_state state;
    json_t *devices = json_array();
    for (uint32_t i = 0; admission_device_at(log, i, &state); i++) {
        if (!state.revoked)
            (void)json_array_append_new(devices, device_json(call->flows, &state));
    }
    api_reply_json(call->request,
                   json_pack("{so so}", "page", page_json(call->flows), "devices", devices));
}

/* The device's node may not have the latest log yet. BUSY makes the requesting node try again. */
static enum ppn_error find_unlockable(const struct node_call *call, struct node_device *device,
                                      struct ppn_failure *failure)
{
    const struct node_pool *pool = call->flows->pool;
    bool found = node_device_by_id(pool, api_request_segment(call->request, 0), device);
    bool has_key = node_keys_public(call->flows->keys, NULL);
    if (found && device->vpn) /* any member can store and share its unlock */
        device->node = pool->identity.id;
    if (found && has_key && node_device_has_lock(device))
        return PPN_OK;
    if (!api_request_asker(call->request).local)
        return ppn_fail(failure, PPN_ERROR_BUSY, "%s has not received this change yet", pool->name);
    if (!found)
        return ppn_fail_with(failure, PPN_ERROR_NOT_FOUND, PPN_NEXT(LIST_DEVICES),
                             "there is no such active device; see {next}");
    if (!has_key)
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "encryption is off in this pool, so no device is locked");
    return ppn_fail_with(
        failure, PPN_ERROR_CONFLICT, PPN_NEXT(DEVICE_RIGHT, device->name, "operate"),
        "%s does not have the `operate` permission, so it is not locked. To grant it: {next}",
        device->name);
}

static enum ppn_error check_asker(const struct node_call *call, struct ppn_failure *failure)
{
    const struct node_flows *flows = call->flows;
    char scratch[PPN_FINGERPRINT_TEXT];
    const char *name = node_member_name(flows->pool, &call->asker, scratch);
    if (!node_shared_trusted(flows->pool, &call->asker))
        return ppn_fail(
            failure, PPN_ERROR_UNAUTHORIZED,
            "%s is rented or does not have the `operate` permission; use another machine", name);
    if (node_keys_away(flows->keys, &call->asker))
        return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(UNLOCK_PHRASE, name),
                             "%s is on another network; use a machine that is on its usual "
                             "network, or first run this on it: {next}",
                             name);
    if (!node_keys_at_home(flows->keys, &call->asker))
        return ppn_fail_with(failure, PPN_ERROR_BUSY, PPN_CAUSE(NOT_HOME_YET),
                             "%s " KEYS_NOT_HOME_YET, name);
    return PPN_OK;
}

struct unlocking {
    const struct node_flows *flows;
    struct api_request *request;
    struct node_device device;
};

static void on_shared(void *context, const struct ppn_failure *failure)
{
    struct unlocking *unlocking = context;
    if (unlocking->request != NULL && failure != NULL)
        api_reply_failure(unlocking->request, failure);
    else if (unlocking->request != NULL)
        api_reply_json(unlocking->request, json_pack("{ss}", "name", unlocking->device.name));
    free(unlocking);
}

static void on_unlocked(void *context, enum ppn_error error)
{
    struct unlocking *unlocking = context;
    const struct node_flows *flows = unlocking->flows;
    struct ppn_failure failure;
    if (error != PPN_OK) {
        (void)ppn_fail_with(&failure, error, PPN_NEXT(DOCTOR),
                            "%s cannot write to its disk; see {next} there", flows->pool->name);
        on_shared(unlocking, &failure);
    } else if (!unlocking->device.vpn || flows->pool->stopping) {
        on_shared(unlocking, NULL);
    } else if (node_device_unlocks_share(flows, on_shared, unlocking, &failure) != PPN_OK) {
        on_shared(unlocking, &failure);
    }
    if (flows->pool->stopping)
        return;
    node_device_locks_follow(flows); /* the device may have lost its permission meanwhile */
    node_page_devices(flows->page);
    node_tell_alarms(flows->pool);
}

static void on_gone(void *context, struct api_request *)
{
    struct unlocking *unlocking = context;
    unlocking->request = NULL;
}

static void unlock_here(const struct node_call *call, const struct node_device *device)
{
    struct ppn_failure failure;
    if (check_asker(call, &failure) != PPN_OK) {
        api_reply_failure(call->request, &failure);
        return;
    }
    struct unlocking *unlocking = malloc(sizeof(*unlocking));
    if (unlocking == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return;
    }
    *unlocking = (struct unlocking){call->flows, call->request, *device};
    api_request_watch(call->request, &(struct api_watch){.context = unlocking, .gone = on_gone});
    node_device_unlock(call->flows, device, on_unlocked, unlocking);
}

static void run_unlock(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    struct ppn_failure failure;
    struct node_device device;
    const struct api_actor actor = api_request_asker(call->request).actor;
    if (strcmp(actor.via, "device") == 0 && !actor.owner)
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "a device cannot unlock devices; run the command on a machine");
    else if (find_unlockable(call, &device, &failure) != PPN_OK)
        api_reply_failure(call->request, &failure);
    else if (ppn_node_id_equal(&device.node, &pool->identity.id))
        unlock_here(call, &device);
    else if (api_request_asker(call->request).local)
        node_remote_forward(call->flows->remote, call->request, &device.node);
    else
        api_reply_error(call->request, PPN_ERROR_NOT_FOUND, "%s does not connect to %s",
                        device.name, pool->name);
}

const struct node_action node_action_device_unlock = {.no_vm = true, .run = run_unlock};
const struct node_action node_action_devices = {.no_vm = true, .run = run_devices};
