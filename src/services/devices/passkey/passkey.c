// SPDX-License-Identifier: ISC
#include "services/devices/passkey/passkey.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/step.h"
#include "lib/os/os_process.h"
#include "lib/os/os_random.h"
#include "node/api/remote.h"
#include "node/keys/keys.h"
#include "node/pool/shared_settings.h"
#include "pool/admission/passkeys.h"
#include "services/devices/passkey/import_permit.h"

enum { CHECK_TIMEOUT_S = 60, FAULT_MAX = 256 };

struct slot {
    struct ppn_node_id device;
    char nonce[PASSKEY_NONCE_TEXT]; /* empty if there is no nonce */
    struct ppn_instant nonce_until, reading_until;
    struct ppn_node_id reader; /* the mark of the passkey that approved the reading */
};

struct node_passkeys {
    struct slot slots[PASSKEY_DEVICES_MAX];
    uint32_t oldest;
    struct import_permits imports;
};

struct node_passkeys *passkeys_new(void)
{
    return calloc(1, sizeof(struct node_passkeys));
}

/* ---- who asks ---- */

bool passkey_asker(const struct node_flows *flows, const struct api_request *request,
                   struct node_device *device)
{
    const struct api_actor actor = api_request_asker(request).actor;
    struct node_device one;
    uint32_t count = 0; /* two devices that were added at once may share a name */
    for (uint32_t cursor = 0; actor.owner && node_device_next(flows->pool, &cursor, &one);) {
        if (node_device_sees_page(flows->pool, &one) && strcmp(one.name, actor.who) == 0) {
            *device = one;
            count++;
        }
    }
    return count == 1 && device->may == ADMISSION_MAY_OWNER;
}

/* A member that is not at home may have been stolen with its admin key, and could then name any
 * passkey. */
static bool may_pass_on(const struct node_flows *flows, const struct ppn_node_id *member)
{
    return node_shared_trusted(flows->pool, member) &&
           (!node_keys_public(flows->keys, NULL) || node_keys_at_home(flows->keys, member));
}

bool passkey_caller(const struct node_call *call, struct node_device *device)
{
    const struct node_flows *flows = call->flows;
    const char *id = json_string_value(json_object_get(call->body, "device"));
    const char *why = NULL;
    if (api_request_asker(call->request).local) {
        if (passkey_asker(flows, call->request, device))
            return true;
        api_reply_with(call->request, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_DEVICES),
                       "only a device with `owner` access has a passkey; see {next}");
        return false;
    }
    if (!may_pass_on(flows, &call->asker)) {
        why = "the machine that serves the web UI is rented, or is not on its usual network";
    } else if (id == NULL || !node_device_by_id(flows->pool, id, device) ||
               device->may != ADMISSION_MAY_OWNER) {
        why = "the machine with the admin key does not know this device as an owner's device";
    }
    if (why != NULL)
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED, "%s", why);
    return why == NULL;
}

const json_t *passkey_of(const struct node_flows *flows, const struct node_device *device,
                         struct ppn_failure *failure)
{
    char name[sizeof(PASSKEY_PREFIX) + PPN_HEX_MAX] = PASSKEY_PREFIX;
    const struct admission_passkey passkey = admission_passkey_of(flows->pool->log, &device->id);
    if (!passkey.exists) {
        (void)ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                       "this device has no passkey yet; create one at the top of the web UI");
        return NULL;
    }
    ppn_hex(passkey.mark.bytes, sizeof(passkey.mark.bytes), name + strlen(name));
    /* Any trusted member can write a setting, but only an admin key can write the log. */
    const json_t *setting = node_shared_get(flows->shared, name);
    const json_t *key = json_object_get(setting, "public_key");
    const struct ppn_node_id mark = admission_passkey_mark(
        &device->id,
        ppn_slice(json_is_string(key) ? json_string_value(key) : "", json_string_length(key)));
    if (ppn_node_id_equal(&mark, &passkey.mark))
        return setting;
    (void)ppn_fail_with(
        failure, PPN_ERROR_CONFLICT, PPN_NEXT(DEVICE_RIGHT, device->name, "owner"),
        "%s does not have the passkey that the log names. Try again, or allow a new one: {next}",
        flows->pool->name);
    return NULL;
}

bool passkey_is_current(const struct node_flows *flows, const struct node_device *device,
                        const struct ppn_node_id *mark)
{
    const struct admission_passkey passkey = admission_passkey_of(flows->pool->log, &device->id);

    return passkey.exists && ppn_node_id_equal(&passkey.mark, mark);
}

/* ---- nonces and reading ---- */

static struct slot *find_slot(const struct node_flows *flows, const struct node_device *device)
{
    for (uint32_t i = 0; i < PASSKEY_DEVICES_MAX; i++) {
        if (ppn_node_id_equal(&flows->passkeys->slots[i].device, &device->id))
            return &flows->passkeys->slots[i];
    }
    return NULL;
}

static struct slot *slot_for(const struct node_flows *flows, const struct node_device *device)
{
    struct node_passkeys *passkeys = flows->passkeys;
    struct slot *slot = find_slot(flows, device);
    if (slot != NULL)
        return slot;
    slot = &passkeys->slots[passkeys->oldest];
    passkeys->oldest = (passkeys->oldest + 1) % PASSKEY_DEVICES_MAX;
    *slot = (struct slot){.device = device->id, .reading_until = os_now(flows->pool->loop)};
    return slot;
}

void passkey_new_nonce(const struct node_flows *flows, const struct node_device *device,
                       char nonce[static PASSKEY_NONCE_TEXT])
{
    uint8_t bytes[PASSKEY_NONCE_TEXT / 2];
    struct slot *slot = slot_for(flows, device);
    os_random_bytes(bytes, sizeof(bytes));
    ppn_hex(bytes, sizeof(bytes), slot->nonce);
    slot->nonce_until = ppn_after(os_now(flows->pool->loop), ppn_seconds(PASSKEY_NONCE_SECONDS));
    memcpy(nonce, slot->nonce, PASSKEY_NONCE_TEXT);
}

bool passkey_take_nonce(const struct node_flows *flows, const struct node_device *device,
                        const char *nonce)
{
    struct slot *slot = find_slot(flows, device);
    if (slot == NULL || slot->nonce[0] == '\0')
        return false;
    bool same = strcmp(nonce, slot->nonce) == 0;
    slot->nonce[0] = '\0';
    return same && !ppn_due(slot->nonce_until, os_now(flows->pool->loop));
}

void passkey_let_read(const struct node_flows *flows, const struct node_device *device,
                      const struct ppn_node_id *mark)
{
    struct slot *slot = slot_for(flows, device);

    slot->reader = *mark;
    slot->reading_until =
        ppn_after(os_now(flows->pool->loop), ppn_seconds(PASSKEY_READING_SECONDS));
}

bool passkey_may_read(const struct node_flows *flows, const struct node_device *device)
{
    const struct slot *slot = find_slot(flows, device);
    return slot != NULL && !ppn_due(slot->reading_until, os_now(flows->pool->loop)) &&
           passkey_is_current(flows, device, &slot->reader);
}

void passkey_let_import(const struct node_flows *flows, const struct ppn_node_id *mark,
                        const char *vm)
{
    import_permit_add(&flows->passkeys->imports, mark, vm, os_now(flows->pool->loop));
}

void passkey_end_import(const struct node_flows *flows, const struct node_device *device,
                        const char *vm)
{
    const struct admission_passkey passkey = admission_passkey_of(flows->pool->log, &device->id);

    import_permit_end(&flows->passkeys->imports, &passkey.mark, vm);
}

bool passkey_may_import(const struct node_flows *flows, const struct node_device *device,
                        const struct api_request *request)
{
    const struct admission_passkey passkey = admission_passkey_of(flows->pool->log, &device->id);

    return passkey.exists && import_permit_use(&flows->passkeys->imports, &passkey.mark, request,
                                               os_now(flows->pool->loop));
}

/* ---- the machine with the admin key ---- */

static bool find_admin(const struct node_pool *pool, struct node_member *member)
{
    struct gossip_member heard;
    struct ppn_load load;
    for (uint32_t cursor = 0; node_member_next(pool, &cursor, member);) {
        if (!ppn_node_id_equal(&member->id, &pool->identity.id) &&
            node_shared_trusted(pool, &member->id) && node_member_may_hear(pool, &member->id) &&
            node_gossip_member(pool, &member->id, &heard) == PPN_OK &&
            node_member_load(&heard, &load) && load.admin_key)
            return true;
    }
    return false;
}

bool passkey_pass_on(const struct node_call *call, const struct node_device *device, bool required)
{
    const struct node_pool *pool = call->flows->pool;
    struct node_member admin;
    char id[PPN_HEX_MAX];
    if (pool->load.admin_key)
        return false;
    if (!api_request_asker(call->request).local || !find_admin(pool, &admin)) {
        if (required)
            api_reply_with(call->request, PPN_ERROR_UNREACHABLE, PPN_NEXT(RECOVER_HERE),
                           "this needs the admin key, and no running machine has it. Switch on the "
                           "one that does, usually the first. If it is lost, use your recovery "
                           "phrase on another machine: {next}");
        return required;
    }
    ppn_hex(device->id.bytes, sizeof(device->id.bytes), id);
    if (json_object_set_new(call->body, "device", json_string(id)) == 0 &&
        api_request_set_body(call->request, call->body))
        node_remote_forward(call->flows->remote, call->request, &admin.id);
    else
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
    return true;
}

/* ---- ppn-passkey ---- */

enum ppn_error passkey_check(const struct node_flows *flows, const char *what, const json_t *order,
                             os_child_exit_fn *on_exit, void *context, struct os_child **child,
                             struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX];
    char *text = json_dumps(order, JSON_COMPACT);
    if (text == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    os_process_helper("ppn-passkey", PPN_HELPERS_FROM_SBIN, program);
    const char *const argv[] = {program, what, NULL};
    const struct os_child_config config = {.argv = argv,
                                           .input = ppn_slice(text, strlen(text)),
                                           .output_max = FAULT_MAX,
                                           .no_new_privileges = true,
                                           .timeout = ppn_seconds(CHECK_TIMEOUT_S)};
    enum ppn_error error =
        program[0] != '\0'
            ? os_child_spawn(flows->pool->loop, &config, on_exit, context, child, failure)
            : ppn_fail(failure, PPN_ERROR_NOT_FOUND, "ppn-passkey is missing; install PPN again");
    free(text);
    return error;
}

enum ppn_error passkey_checked(const struct os_child_result *result, struct ppn_failure *failure)
{
    if (os_child_ok(result))
        return PPN_OK;
    if (result->err.size == 0)
        return ppn_fail(failure, PPN_ERROR_IO, "ppn-passkey failed: %s", result->text);
    return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED, "the passkey's response was refused: %s",
                    (const char *)result->err.data);
}
