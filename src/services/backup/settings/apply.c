// SPDX-License-Identifier: ISC
#include "services/backup/settings/apply.h"

#include <endian.h>
#include <sodium.h>
#include <stdio.h>

#include "lib/base/advice_json.h"
#include "lib/base/json.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "node/pool/shared_settings.h"
#include "services/devices/people/people.h"
#include "services/devices/vpn/settings.h"
#include "wg/device.h"

void restore_apply_stop(struct restore_apply *apply)
{
    if (apply->request != NULL)
        api_request_release(apply->request);
    apply->request = NULL;

    os_defer_cancel(apply->flows->pool->loop, &apply->wake);
    node_shared_forget(apply->flows->shared, apply);
}

/* Returns false if more of the response has yet to arrive. */
static bool pull_answer(struct restore_apply *apply)
{
    enum api_pull pulled =
        api_request_answer(apply->request) != NULL ? API_PULL_BYTES : API_PULL_WAIT;
    while (pulled == API_PULL_BYTES && apply->size < sizeof(apply->answer)) {
        size_t size = 0;
        pulled = api_request_pull(apply->request, apply->answer + apply->size,
                                  sizeof(apply->answer) - apply->size, &size);
        apply->size += size;
    }
    return pulled != API_PULL_WAIT;
}

static void on_wake(void *context)
{
    struct restore_apply *apply = context;
    struct ppn_failure failure = apply->failure;
    if (apply->request != NULL && !pull_answer(apply))
        return;

    json_auto_t *answer = json_loadb((const char *)apply->answer, apply->size, 0, NULL);
    if (apply->request != NULL && answer == NULL)
        (void)ppn_fail(&failure, PPN_ERROR_CLOSED, "the response was interrupted");
    (void)ppn_failure_read(json_object_get(answer, "error"), "code", "message", &failure);

    restore_apply_stop(apply);
    apply->done(apply->context, answer, failure.code != PPN_OK ? &failure : NULL);
}

static void wake(void *context, struct api_request *)
{
    struct restore_apply *apply = context;
    os_defer(apply->flows->pool->loop, &apply->wake);
}

static enum ppn_error nothing_to_do(struct restore_apply *apply)
{
    wake(apply, NULL);
    return PPN_OK;
}

static enum ppn_error invalid(struct restore_apply *apply)
{
    return ppn_fail(&apply->failure, PPN_ERROR_INVALID,
                    "the backup does not contain a valid value");
}

/* ---- the API ---- */

static enum ppn_error send_request(struct restore_apply *apply, enum api_method method,
                                   const char *path, struct ppn_slice body)
{
    const struct api_transport transport = {.context = apply, .wake = wake};
    const struct api_question question = {.method = method,
                                          .target = path,
                                          .body_size = body.size,
                                          .asker = {.local = true, .actor = apply->actor}};
    if (api_request_open(&apply->request, apply->flows->backend, &transport, &question) != PPN_OK)
        return ppn_fail(&apply->failure, PPN_ERROR_BUSY,
                        "the machine is handling too many requests");

    (void)api_request_feed(apply->request, body);
    api_request_feed_end(apply->request);
    wake(apply, NULL);
    return PPN_OK;
}

static enum ppn_error call(struct restore_apply *apply, const json_t *step)
{
    enum api_method method;
    if (api_method_parse(ppn_json_text(step, "method"), &method) != PPN_OK)
        return invalid(apply);

    char *body =
        method == API_GET ? strdup("") : json_dumps(json_object_get(step, "body"), JSON_COMPACT);
    if (body == NULL)
        return invalid(apply);

    enum ppn_error error =
        send_request(apply, method, ppn_json_text(step, "path"), ppn_slice(body, strlen(body)));
    free(body);
    return error;
}

/* ---- shared settings ---- */

static void on_stored(void *context, const struct ppn_failure *failure)
{
    struct restore_apply *apply = context;
    if (failure != NULL)
        apply->failure = *failure;
    wake(apply, NULL);
}

static enum ppn_error store(struct restore_apply *apply, const char *name, const json_t *value,
                            bool public)
{
    if (!json_is_object(value))
        return invalid(apply);
    return node_shared_set(apply->flows->shared, name, value,
                           public ? NODE_SHARED_ALL : NODE_SHARED_PRIVATE, on_stored, apply,
                           &apply->failure);
}

static enum ppn_error set(struct restore_apply *apply, const json_t *step)
{
    return store(apply, ppn_json_text(step, "name"), json_object_get(step, "value"),
                 json_is_true(json_object_get(step, "public")));
}

/* The VPN keeps its old LAN address if that fits this LAN, because the router forwards to it. */
static bool use_old_endpoint(const json_t *old, struct vpn_config *config)
{
    struct ppn_endpoint address;
    if (os_endpoint_parse(ppn_json_text(old, "address"), VPN_PORT, &address) == PPN_OK &&
        node_lan_has(&config->lan, address.address))
        memcpy(config->lan.address, address.address, sizeof(address.address));

    /* Restored devices still have the old relay's address. If the new pool has no relay yet, keeping
     * the old one raises a problem that asks for a replacement. */
    struct vpn_relay relay = vpn_config_relay(old);
    if (relay.endpoint.port != 0 && vpn_uses_relay(config))
        relay.node = config->relay.node;
    config->relay = relay;
    if (vpn_uses_relay(config))
        config->host[0] = '\0';

    const char *host = ppn_json_text(old, "host");
    json_auto_t *endpoint = json_sprintf("%s:%u", host, (unsigned)ppn_json_count(old, "port"));
    return host[0] == '\0' ||
           (endpoint != NULL && vpn_endpoint_parse(json_string_value(endpoint), config));
}

static enum ppn_error set_vpn(struct restore_apply *apply, const json_t *step)
{
    const char *key = json_string_value(json_object_get(step, "key"));
    struct vpn_config config;
    struct wg_key public;
    if (!vpn_config_read(apply->flows, &config) || vpn_device_count(apply->flows->pool) > 0)
        return ppn_fail(&apply->failure, PPN_ERROR_CONFLICT,
                        "the VPN was changed during the restore");

    wg_key_pair(config.key, &public);
    bool valid = use_old_endpoint(json_object_get(step, "config"), &config) &&
                 (key == NULL || ppn_unhex(key, config.key, sizeof(config.key)) == PPN_OK);

    json_auto_t *value = valid ? vpn_config_json(&config) : NULL;
    sodium_memzero(&config, sizeof(config));
    return store(apply, VPN_CONFIG_SETTING, value, false);
}

/* ---- devices ---- */

static enum ppn_error sign(struct restore_apply *apply, struct admission_entry *entry)
{
    const struct node_flows *flows = apply->flows;
    const struct node_identity *identity = &flows->pool->identity;
    struct admission_keypair pair = {.key = admission_node_key(&identity->admin_id)};
    struct admission_made made;
    if (node_log_check_latest(flows->log, &apply->failure) != PPN_OK)
        return apply->failure.code;

    memcpy(pair.secret, identity->admin_secret, sizeof(pair.secret));
    struct admission_signer signer = admission_keypair_signer(&pair);
    enum ppn_error error =
        admission_make(flows->pool->log, (struct admission_authors){&signer, 1},
                       node_time_now(flows->time), entry, &made, &apply->failure);
    admission_keypair_wipe(&pair);
    if (error != PPN_OK)
        return error;

    const uint32_t prefix = htobe32(made.size);
    uint8_t body[sizeof(prefix) + sizeof(made.bytes)];
    memcpy(body, &prefix, sizeof(prefix));
    memcpy(body + sizeof(prefix), made.bytes, made.size);
    return send_request(apply, API_POST, "/v1/log/entries",
                        ppn_slice(body, sizeof(prefix) + made.size));
}

static bool find_device(const struct restore_apply *apply, const json_t *step,
                        struct admission_device_state *state)
{
    char key[PPN_HEX_MAX];
    for (uint32_t i = 0; admission_device_at(apply->flows->pool->log, i, state); i++) {
        ppn_hex(state->device.wg_key, sizeof(state->device.wg_key), key);
        if (strcmp(key, ppn_json_text(json_object_get(step, "device"), "key")) == 0)
            return true;
    }
    return false;
}

static enum ppn_error add_device(struct restore_apply *apply, const json_t *step)
{
    const json_t *old = json_object_get(step, "device");
    struct admission_entry entry = {.kind = ADMISSION_DEVICE,
                                    .as.device.node = admission_vpn_node()};
    struct admission_device *device = &entry.as.device;
    struct admission_device_state known;
    if (find_device(apply, step, &known))
        return nothing_to_do(apply);

    if (ppn_unhex(ppn_json_text(old, "key"), device->wg_key, sizeof(device->wg_key)) != PPN_OK ||
        !ppn_text_copy(device->name, sizeof(device->name), ppn_json_text(old, "name")))
        return invalid(apply);

    admission_device_for(apply->flows->pool->log, device,
                         people_id_parse(ppn_json_text(old, "person")));
    device->number = (uint32_t)ppn_json_count(old, "number");
    return sign(apply, &entry);
}

static enum ppn_error grant_device(struct restore_apply *apply, const json_t *step)
{
    struct admission_entry entry = {.kind = ADMISSION_RIGHTS,
                                    .as.rights.rights = (uint32_t)ppn_json_count(step, "may")};
    struct admission_device_state device;
    if (!find_device(apply, step, &device) || !device.live)
        return ppn_fail(&apply->failure, PPN_ERROR_CONFLICT,
                        "its key or address is already in use");
    if (device.may == entry.as.rights.rights)
        return nothing_to_do(apply);

    memcpy(entry.as.rights.node.bytes, device.id.bytes, sizeof(device.id.bytes));
    return sign(apply, &entry);
}

static enum ppn_error unlock_device(struct restore_apply *apply, const json_t *step)
{
    char id[PPN_HEX_MAX], path[API_TARGET_MAX];
    struct admission_device_state device;
    if (!find_device(apply, step, &device))
        return invalid(apply);

    ppn_hex(device.id.bytes, sizeof(device.id.bytes), id);
    (void)snprintf(path, sizeof(path), "/v1/devices/%s/unlock", id);
    return send_request(apply, API_POST, path, ppn_slice("", 0));
}

static enum ppn_error dispatch(struct restore_apply *apply, const json_t *step)
{
    static const struct {
        const char *name;
        enum ppn_error (*run)(struct restore_apply *apply, const json_t *step);
    } kinds[] = {
        {"call", call},
        {"set", set},
        {"vpn", set_vpn},
        {"add-device", add_device},
        {"grant-device", grant_device},
        {"unlock-device", unlock_device},
    };

    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        if (strcmp(kinds[i].name, ppn_json_text(step, "do")) == 0)
            return kinds[i].run(apply, step);
    return invalid(apply);
}

void restore_apply_begin(struct restore_apply *apply, const json_t *step)
{
    os_closure_init(&apply->wake, on_wake, apply);
    apply->failure = (struct ppn_failure){0};
    apply->size = 0;

    apply->failure.code = dispatch(apply, step);
    if (apply->failure.code != PPN_OK)
        wake(apply, NULL);
}
