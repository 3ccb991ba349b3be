// SPDX-License-Identifier: ISC
#include "services/backup/settings/record.h"

#include <inttypes.h>
#include <sodium.h>

#include "lib/base/json.h"
#include "node/pool/guest_range.h"
#include "services/backup/secrets/json_box.h"

#define DOMAIN "ppn-pool-settings-1"

enum { VERSION = 1, BASE64 = sodium_base64_VARIANT_ORIGINAL };

static json_t *encode(const void *bytes, size_t size)
{
    size_t capacity = sodium_base64_encoded_len(size, BASE64);
    char *text = malloc(capacity);
    if (text == NULL)
        return NULL;

    json_t *string = json_string(sodium_bin2base64(text, capacity, bytes, size, BASE64));
    free(text);
    return string;
}

static bool decode(const char *text, uint8_t *bytes, size_t capacity, size_t *size)
{
    return text != NULL &&
           sodium_base642bin(bytes, capacity, text, strlen(text), NULL, size, NULL, BASE64) == 0;
}

/* ---- the log ---- */

static json_t *device_json(const struct admission_device_state *state)
{
    const struct admission_device *device = &state->device;

    return json_pack("{so ss so si sb sb si so*}", "id",
                     ppn_json_hex(state->id.bytes, PPN_HASH_SIZE), "name", device->name, "key",
                     ppn_json_hex(device->wg_key, sizeof(device->wg_key)), "number",
                     (int)device->number, "vpn", admission_device_is_vpn(device), "live",
                     state->live, "may", (int)state->may, "person",
                     state->person != 0 ? json_sprintf("%016" PRIx64, state->person) : NULL);
}

json_t *settings_of_log(const struct admission *log)
{
    json_t *machines = json_array(), *devices = json_array();
    struct admission_device_state state;
    for (uint32_t i = 0; i < admission_member_count(log); i++)
        (void)json_array_append_new(machines, json_string(admission_member_at(log, i)->name));
    for (uint32_t i = 0; admission_device_at(log, i, &state); i++)
        (void)json_array_append_new(devices, device_json(&state));

    const struct admission_range range = admission_guest_range(log);
    const struct ppn_hash network = admission_network(log);
    char range_text[NODE_RANGE_TEXT];
    node_guest_range_text(&range, range_text);

    return json_pack("{ss so ss so so}", "pool", admission_network_name(log), "pool_id",
                     ppn_json_hex(network.bytes, sizeof(network.bytes)), "guest_range", range_text,
                     "machines", machines, "devices", devices);
}

void settings_record_merge(const json_t *record, struct ppn_wall made, struct admission *log)
{
    const json_t *entries = json_object_get(record, "log");
    struct admission_update update = {0};
    uint8_t envelope[ADMISSION_ENVELOPE_MAX];
    size_t size;
    if (json_dumpb(record, NULL, 0, JSON_COMPACT) > SETTINGS_RECORD_MAX)
        return;

    for (size_t i = 0; i < json_array_size(entries); i++) {
        const char *text = json_string_value(json_array_get(entries, i));
        if (!decode(text, envelope, sizeof(envelope), &size) ||
            admission_ingest(log, made, NULL, ppn_slice(envelope, size), &update, NULL) ==
                ADMISSION_REFUSED)
            break;
        admission_update_reset(&update);
    }
    admission_update_free(&update);
}

/* ---- signing ---- */

/* The signature also covers the log, so that nobody else can cut a revocation off its end. */
struct transcript {
    char domain[sizeof(DOMAIN)];
    struct ppn_hash network, content;
};

static void hash_string(crypto_generichash_state *state, const json_t *string)
{
    const char *text = json_is_string(string) ? json_string_value(string) : "";
    (void)crypto_generichash_update(state, (const uint8_t *)text, strlen(text) + 1);
}

static struct transcript transcript_of(const json_t *record, const struct admission *log)
{
    struct transcript transcript = {.domain = DOMAIN, .network = admission_network(log)};
    const json_t *entries = json_object_get(record, "log");
    crypto_generichash_state state;

    (void)crypto_generichash_init(&state, NULL, 0, PPN_HASH_SIZE);
    hash_string(&state, json_object_get(record, "body"));
    for (size_t i = 0; i < json_array_size(entries); i++)
        hash_string(&state, json_array_get(entries, i));
    (void)crypto_generichash_final(&state, transcript.content.bytes, PPN_HASH_SIZE);
    return transcript;
}

json_t *settings_record_sign(const struct admission *log, const json_t *settings,
                             const uint8_t *secret_key)
{
    uint8_t signer[crypto_sign_PUBLICKEYBYTES], signature[crypto_sign_BYTES];
    json_auto_t *entries = json_array();
    for (uint32_t i = 0; i < admission_entry_count(log); i++) {
        struct ppn_slice envelope = admission_record_at(log, i).envelope;
        if (json_array_append_new(entries, encode(envelope.data, envelope.size)) != 0)
            return NULL;
    }

    char *body = json_dumps(settings, JSON_COMPACT);
    (void)crypto_sign_ed25519_sk_to_pk(signer, secret_key);
    /* The log only grows, so it comes first: successive backups then share most parts of a large
     * record. */
    json_auto_t *record =
        json_pack("{si so sO ss}", "version", VERSION, "signer",
                  ppn_json_hex(signer, sizeof(signer)), "log", entries, "body", body);
    free(body);

    const struct transcript transcript = transcript_of(record, log);
    (void)crypto_sign_detached(signature, NULL, (const uint8_t *)&transcript, sizeof(transcript),
                               secret_key);
    if (!ppn_json_put(record, "signature", ppn_json_hex(signature, sizeof(signature))))
        return NULL;

    bool fits = json_dumpb(record, NULL, 0, JSON_COMPACT) <= SETTINGS_RECORD_MAX;
    return fits ? json_incref(record) : NULL;
}

/* ---- verifying ---- */

static enum ppn_error check_signer(const json_t *record, const struct admission *log,
                                   struct ppn_node_id *signer, struct ppn_failure *failure)
{
    const struct transcript transcript = transcript_of(record, log);
    uint8_t signature[crypto_sign_BYTES];

    if (ppn_json_count(record, "version") > VERSION)
        return ppn_fail(failure, PPN_ERROR_VERSION, "a newer version of PPN saved them");

    if (!admission_founded(log) ||
        ppn_unhex(ppn_json_text(record, "signer"), signer->bytes, sizeof(signer->bytes)) !=
            PPN_OK ||
        ppn_unhex(ppn_json_text(record, "signature"), signature, sizeof(signature)) != PPN_OK ||
        crypto_sign_verify_detached(signature, (const uint8_t *)&transcript, sizeof(transcript),
                                    signer->bytes) != 0)
        return ppn_fail(failure, PPN_ERROR_SIGNATURE, "their signature is not valid");

    const struct admission_member *member = admission_member_by_id(log, signer);
    if (member == NULL ||
        (member->rights & (PPN_RIGHT_OPERATE | PPN_RIGHT_RENTED)) != PPN_RIGHT_OPERATE)
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "the machine that saved them was revoked or not trusted");
    return PPN_OK;
}

/* `active` maps the ID of each device that worked at the time of the backup to its access level. */
static void keep_active_devices(json_t *devices, const json_t *active)
{
    for (size_t i = json_array_size(devices); i-- > 0;) {
        json_t *device = json_array_get(devices, i), *may = json_object_get(device, "may");
        const json_t *then = json_object_get(active, ppn_json_text(device, "id"));

        if (then == NULL || !json_is_true(json_object_get(device, "live")))
            (void)json_array_remove(devices, i);
        else
            (void)json_integer_set(may, json_integer_value(may) & json_integer_value(then));
    }
}

json_t *settings_record_verify(const json_t *record, const struct admission *log,
                               struct ppn_failure *failure)
{
    struct ppn_node_id signer;
    if (check_signer(record, log, &signer, failure) != PPN_OK)
        return NULL;

    json_auto_t *settings = json_loads(ppn_json_text(record, "body"), 0, NULL);
    if (json_object_update_new(settings, settings_of_log(log)) != 0 ||
        !ppn_json_put(settings, "writer",
                      json_string(admission_member_by_id(log, &signer)->name))) {
        (void)ppn_fail(failure, PPN_ERROR_SIGNATURE, "they are malformed");
        return NULL;
    }

    keep_active_devices(json_object_get(settings, "devices"),
                        json_object_get(settings, "active_devices"));
    return json_incref(settings);
}

/* ---- secrets ---- */

json_t *settings_encrypt(const json_t *secrets, const uint8_t key[static SETTINGS_KEY_SIZE])
{
    return json_box_encrypt(secrets, key, encode);
}

json_t *settings_decrypt(const char *text, const uint8_t key[static SETTINGS_KEY_SIZE])
{
    size_t capacity = strlen(text) + 1, size = 0;
    uint8_t *box = malloc(capacity);
    json_t *secrets =
        box != NULL && decode(text, box, capacity, &size) ? json_box_decrypt(box, size, key) : NULL;
    free(box);
    return secrets;
}
