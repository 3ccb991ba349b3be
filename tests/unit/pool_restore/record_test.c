// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>

#include "lib/base/json.h"
#include "pool/admission/author.h"
#include "services/backup/settings/record.h"

static const struct ppn_wall now = {INT64_C(1800000000000)};
static struct admission *pool;
static struct admission_keypair admin, office, laptop, rented;
static struct ppn_hash phone;
static json_t *settings;

static void ingest(const struct admission_made *made)
{
    struct admission_update update = {0};
    cr_assert_eq(admission_ingest(pool, now, NULL, admission_made_slice(made), &update, NULL),
                 ADMISSION_ACCEPTED);
    admission_update_free(&update);
}

static struct ppn_hash sign(struct admission_entry *entry)
{
    struct admission_signer signer = admission_keypair_signer(&admin);
    struct admission_made made;
    struct ppn_failure why;
    cr_assert_eq(
        admission_make(pool, (struct admission_authors){&signer, 1}, now, entry, &made, &why),
        PPN_OK, "%s", why.text);
    ingest(&made);
    return made.id;
}

static void admit(struct admission_keypair *pair, const char *name, uint32_t rights)
{
    struct admission_entry entry = {.kind = ADMISSION_ADMIT, .as.admit.rights = rights};
    admission_keypair_from_seed((uint8_t[ADMISSION_SEED_SIZE]){(uint8_t)name[0]}, pair);
    memcpy(entry.as.admit.node.bytes, pair->key.bytes, PPN_ID_SIZE);
    cr_assert_eq(crypto_scalarmult_base(entry.as.admit.wg_key, pair->key.bytes), 0);
    (void)ppn_text_copy(entry.as.admit.name, sizeof(entry.as.admit.name), name);
    (void)sign(&entry);
}

static void remove_subject(const uint8_t *id)
{
    struct admission_entry entry = {.kind = ADMISSION_REVOKE};
    memcpy(entry.as.revoke.subject.bytes, id, PPN_ID_SIZE);
    (void)sign(&entry);
}

/* The settings claim more than the log grants: a second device, and a higher access level. */
static void set_up(void)
{
    struct admission_made made;
    char id[PPN_HEX_MAX];
    cr_assert_geq(sodium_init(), 0);
    admission_keypair_from_seed((uint8_t[ADMISSION_SEED_SIZE]){1}, &admin);

    struct admission_signer signer = admission_keypair_signer(&admin);
    struct admission_genesis genesis = {.network = "firm", .root_count = 1, .roots = {admin.key}};
    pool = admission_new(&(struct admission_config){0});
    cr_assert_eq(admission_make_genesis(admission_crypto_sodium(),
                                        (struct admission_authors){&signer, 1}, now, &genesis,
                                        &made, NULL),
                 PPN_OK);
    ingest(&made);

    admit(&office, "office", PPN_RIGHTS_OWN);
    admit(&laptop, "laptop", PPN_RIGHTS_OWN);
    admit(&rented, "rented", PPN_RIGHTS_OWN | PPN_RIGHT_RENTED);
    phone = sign(&(struct admission_entry){.kind = ADMISSION_DEVICE,
                                           .as.device = {{9}, "phone", admission_vpn_node(), 191}});

    ppn_hex(phone.bytes, sizeof(phone.bytes), id);
    settings = json_pack("{s{si si} s[{ss ss}]}", "active_devices", id, ADMISSION_MAY_OWNER,
                         "forged", 0, "devices", "id", "forged", "name", "spy");
}

static void tear_down(void)
{
    json_decref(settings);
    admission_free(pool);
}

TestSuite(record, .init = set_up, .fini = tear_down);

/* Verifies `record` as a new pool would, after also reading `other`, which may be NULL. */
static json_t *verify(const json_t *record, const json_t *other, enum ppn_error expected)
{
    struct admission *log =
        admission_new(&(struct admission_config){.network = admission_network(pool)});
    struct ppn_failure failure = {0};
    settings_record_merge(record, now, log);
    settings_record_merge(other, now, log);

    json_t *verified = settings_record_verify(record, log, &failure);
    admission_free(log);
    cr_assert_eq(failure.code, expected, "%s", failure.text);
    cr_assert_eq(verified != NULL, expected == PPN_OK);
    return verified;
}

Test(record, devices_come_only_from_the_log)
{
    json_auto_t *record = settings_record_sign(pool, settings, laptop.secret);
    json_auto_t *verified = verify(record, NULL, PPN_OK);
    const json_t *devices = json_object_get(verified, "devices");

    cr_assert_str_eq(ppn_json_text(verified, "writer"), "laptop");
    cr_assert_eq(json_array_size(devices), 1);
    cr_assert_str_eq(ppn_json_text(json_array_get(devices, 0), "name"), "phone");
    cr_assert_eq(ppn_json_count(json_array_get(devices, 0), "may"), ADMISSION_MAY_NOTHING);
}

Test(record, revocations_in_another_backup_apply)
{
    json_auto_t *stolen = settings_record_sign(pool, settings, laptop.secret);
    json_auto_t *earlier = settings_record_sign(pool, settings, office.secret);
    remove_subject(laptop.key.bytes);
    remove_subject(phone.bytes);
    json_auto_t *later = settings_record_sign(pool, settings, office.secret);

    verify(stolen, later, PPN_ERROR_UNAUTHORIZED);
    json_auto_t *verified = verify(earlier, later, PPN_OK);
    cr_assert_eq(json_array_size(json_object_get(verified, "devices")), 0);

    (void)json_array_remove(json_object_get(later, "log"), admission_entry_count(pool) - 1);
    verify(later, NULL, PPN_ERROR_SIGNATURE);
}

Test(record, only_a_trusted_member_can_sign)
{
    json_auto_t *by_rented = settings_record_sign(pool, settings, rented.secret);
    json_auto_t *by_stranger = settings_record_sign(pool, settings, admin.secret);
    verify(by_rented, NULL, PPN_ERROR_UNAUTHORIZED);
    verify(by_stranger, NULL, PPN_ERROR_UNAUTHORIZED);
}

Test(record, altered_and_newer_records_are_refused)
{
    json_auto_t *record = settings_record_sign(pool, settings, office.secret);
    cr_assert(ppn_json_put(record, "body", json_string("{}")));
    verify(record, NULL, PPN_ERROR_SIGNATURE);

    cr_assert(ppn_json_put(record, "version", json_integer(2)));
    verify(record, NULL, PPN_ERROR_VERSION);
}

Test(record, a_record_has_a_size_limit)
{
    cr_assert(ppn_json_put(settings, "notes", json_sprintf("%*s", SETTINGS_RECORD_MAX, "")));
    cr_assert_null(settings_record_sign(pool, settings, office.secret));
}

Test(record, secrets_need_their_key)
{
    const uint8_t key[SETTINGS_KEY_SIZE] = {1}, other[SETTINGS_KEY_SIZE] = {2};
    json_auto_t *box = settings_encrypt(settings, key);
    json_auto_t *opened = settings_decrypt(json_string_value(box), key);

    cr_assert(json_equal(opened, settings));
    cr_assert_null(settings_decrypt(json_string_value(box), other));
    cr_assert_null(settings_decrypt("AAAA", key));
}

Test(record, stored_secrets_keep_their_format)
{
    static const char stored[] =
        "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXdZ+P10uB1d8ImtIjcnZ9ZR8yAGnxq/YfQ10UnvJqDr8=";
    const uint8_t key[SETTINGS_KEY_SIZE] = {1};
    json_auto_t *opened = settings_decrypt(stored, key);
    cr_assert_str_eq(json_string_value(json_object_get(opened, "vpn")), "secret");
}
