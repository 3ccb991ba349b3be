// SPDX-License-Identifier: ISC
#include "node/api/sealed.h"

#include <string.h>

#include "lib/base/step.h"
#include "lib/model/vm.h"
#include "node/keys/sealing.h"
#include "node/vms/directory.h"
#include "pool/admission/admission.h"

#define NEXT "Use the web UI on one of the owner's trusted devices; see {next}"

/* ---- devices ---- */

static bool is_listed(const struct node_flows *flows, const uint8_t id[static PPN_HASH_SIZE])
{
    const struct attest_policy *policy = node_sealing_policy(flows->keys);
    for (uint32_t i = 0; i < policy->device_count; i++) {
        if (memcmp(policy->devices[i].bytes, id, PPN_HASH_SIZE) == 0)
            return true;
    }
    return false;
}

bool node_sealed_lists_device(const struct node_flows *flows, const struct ppn_node_id *device)
{
    return is_listed(flows, device->bytes);
}

/* A device is identified only by its address, and WireGuard follows the log a moment later than
 * ppn-web does. So entries that are void or revoked count too, because an admin key could switch
 * between two of them. */
static bool shares_address(const struct admission *log, const struct node_device *device)
{
    struct admission_device_state other;
    uint8_t ipv4[16], ipv6[16];
    for (uint32_t i = 0; admission_device_at(log, i, &other); i++) {
        admission_device_addresses(log, &other.device, ipv4, ipv6);
        if (memcmp(ipv4, device->guests4, sizeof(ipv4)) == 0 &&
            memcmp(other.id.bytes, device->id.bytes, PPN_HASH_SIZE) != 0)
            return true;
    }
    return false;
}

const char *node_sealed_device_obstacle(const struct node_flows *flows,
                                        const struct node_device *device)
{
    if (device->vpn)
        return "the device connects through the VPN, whose key other machines have too";
    if (device->person != 0 || device->may != ADMISSION_MAY_OWNER)
        return "the device does not have the `owner` permission";
    if (!node_device_sees_page(flows->pool, device))
        return "the device's tunnel ends at another machine";
    if (shares_address(flows->pool->log, device))
        return "another device was given the address of this one";
    return NULL;
}

bool node_sealed_name_taken(const struct node_flows *flows, const struct node_device *device)
{
    struct admission_device_state other;
    if (!node_sealing_confirmed(flows->keys) || is_listed(flows, device->id.bytes))
        return false;
    for (uint32_t i = 0; admission_device_at(flows->pool->log, i, &other); i++) {
        if (is_listed(flows, other.id.bytes) && strcmp(other.device.name, device->name) == 0)
            return true;
    }
    return false;
}

/* ppn-web identifies a device by its name, and does not serve one for which node_sealed_name_taken
 * is true. */
static const char *distrust_reason_for_device(const struct node_flows *flows, const char *name)
{
    const char *reason = "this device is not trusted";
    struct node_device device;
    for (uint32_t cursor = 0; reason != NULL && node_device_next(flows->pool, &cursor, &device);) {
        if (strcmp(device.name, name) == 0 && is_listed(flows, device.id.bytes))
            reason = node_sealed_device_obstacle(flows, &device);
    }
    return reason;
}

/* ---- requests ---- */

/* Returns why the caller has no authority, or NULL if it has. */
static const char *distrust_reason_for_request(const struct node_flows *flows,
                                               const struct api_request *request)
{
    const struct api_asker asker = api_request_asker(request);
    if (!asker.local && !node_keys_sealed(flows->keys, &asker.member))
        return "the request came through a machine that is not sealed";
    if (!asker.local)
        return asker.claims_authority ? NULL : "the request did not come from a trusted device";
    if (api_request_socket(request) == API_SOCKET_ADMINS)
        return "an admin key is not enough";
    if (asker.actor.personal)
        return "a person's device is never trusted";
    if (strcmp(asker.actor.via, "device") == 0)
        return asker.actor.trusted ? NULL : distrust_reason_for_device(flows, asker.actor.who);
    return asker.actor.via[0] != '\0' ? NULL : "the user is not known";
}

bool node_sealed_has_authority(const struct node_flows *flows, const struct api_request *request)
{
    return distrust_reason_for_request(flows, request) == NULL;
}

bool node_request_is_sealed(const struct node_flows *flows, struct api_request *request)
{
    return node_keys_sealed(flows->keys, NULL) && node_sealed_has_authority(flows, request);
}

static enum ppn_error guard_machine(void *context, struct api_request *request,
                                    struct ppn_failure *failure)
{
    const struct node_flows *flows = context;
    const char *reason = distrust_reason_for_request(flows, request);
    if (reason == NULL)
        return PPN_OK;
    return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(SHOW_SEALING),
                         "%s is sealed, and %s. " NEXT, flows->pool->name, reason);
}

static enum ppn_error guard_sealed(void *context, struct api_request *request,
                                   struct ppn_failure *failure)
{
    const struct node_flows *flows = context;
    if (node_keys_sealed(flows->keys, NULL))
        return guard_machine(context, request, failure);
    return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(SHOW_SEALING),
                         "this needs a sealed machine, and %s is not one: %s. " NEXT,
                         flows->pool->name,
                         node_sealing_state(flows->keys, &flows->pool->identity.id).cause);
}

static enum ppn_error pass(const struct node_flows *flows, struct api_request *request,
                           api_guard_fn *guard, struct ppn_failure *failure)
{
    enum ppn_error error = guard((void *)flows, request, failure);
    if (error == PPN_OK)
        api_request_guard(request, guard);
    return error;
}

enum ppn_error node_sealed_check(const struct node_flows *flows, struct api_request *request,
                                 struct ppn_failure *failure)
{
    return pass(flows, request, guard_sealed, failure);
}

enum ppn_error node_sealed_check_machine(const struct node_flows *flows,
                                         struct api_request *request, struct ppn_failure *failure)
{
    const struct api_asker asker = api_request_asker(request);
    if (node_sealing_lost(flows->keys) && (!asker.local || strcmp(asker.actor.via, "cli") != 0 ||
                                           distrust_reason_for_request(flows, request) != NULL))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "%s is no longer sealed. Press p, then s, on its screen, or reinstall it",
                        flows->pool->name);
    return node_sealing_confirmed(flows->keys) ? pass(flows, request, guard_machine, failure)
                                               : PPN_OK;
}

enum ppn_error node_sealed_check_copy(const struct node_flows *flows, struct api_request *request,
                                      const struct ppn_vm_config *config,
                                      struct ppn_failure *failure)
{
    return ppn_config_sealed(config) ? node_sealed_check(flows, request, failure) : PPN_OK;
}

enum ppn_error node_sealed_check_vm(const struct node_flows *flows, struct api_request *request,
                                    const struct ppn_vm_config *config, struct ppn_failure *failure)
{
    if (!ppn_config_sealed(config) || api_request_route(request)->sealed == API_SEALED_HARMLESS)
        return PPN_OK;
    if (node_sealed_check(flows, request, failure) != PPN_OK)
        return failure->code;
    /* If the lock does not match the pool's key, someone else may have created the VM to capture
     * the owner's passwords. */
    if (!ppn_vm_lock_sealed(&config->lock) || !node_keys_fit(flows->keys, &config->lock))
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "%s was not sealed with the key of %s, so nobody can open it. If it comes "
                        "from another pool, use a sealed machine in that pool",
                        config->name, flows->pool->name);
    return PPN_OK;
}

enum ppn_error node_sealed_check_key(const struct node_flows *flows,
                                     const struct ppn_request_id *vm,
                                     const struct ppn_vm_config *config,
                                     struct ppn_failure *failure)
{
    struct node_member member;
    struct ppn_vm_info listed;
    for (uint32_t cursor = 0; node_member_next(flows->pool, &cursor, &member);)
        if (node_directory_listed(flows->directory, &member.id, vm, &listed) &&
            listed.status.state != PPN_VM_TRASHED && ppn_vm_lock_sealed(&listed.config.lock) &&
            memcmp(listed.config.lock.key_id, config->lock.key_id, PPN_KEY_ID_SIZE) != 0 &&
            node_sealing_state(flows->keys, &member.id).pinned)
            return ppn_fail_with(
                failure, PPN_ERROR_REFUSED, PPN_NEXT(LIST_BACKUPS),
                "%s was sealed with another key on %s; somebody may have changed it. See {next}",
                config->name, member.name);
    return PPN_OK;
}

enum ppn_error node_sealed_check_route(void *context, struct api_request *request,
                                       struct ppn_failure *failure)
{
    return api_request_route(request)->sealed == API_SEALED_MACHINE
               ? node_sealed_check_machine(context, request, failure)
               : PPN_OK;
}

bool node_sealed_pass_on(const struct node_flows *flows, struct api_request *request)
{
    struct ppn_failure unused;
    /* Following a task needs no authority, so such a request may continue after the authority is
     * lost. */
    return api_request_route(request)->sealed == API_SEALED_HARMLESS
               ? node_request_is_sealed(flows, request)
               : node_sealed_check(flows, request, &unused) == PPN_OK;
}
