// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>
#include <string.h>

#include "lib/model/mac.h"
#include "pool/keys/backup_key.h"
#include "vm/arrival/vm_verify.h"
#include "vm/host/control/vm_hardware_id.h"
#include "vm/net/vm_address.h"

static const uint8_t seed[KEYS_SIZE] = {1}, other_seed[KEYS_SIZE] = {2};

/* Stored boxes depend on the derivation. The value comes from Python's hashlib.blake2b. */
Test(backup_key, derivation_is_stable)
{
    struct backup_secret secret;
    char text[KEYS_TEXT];
    backup_secret_from_phrase(seed, &secret);
    ppn_hex(secret.bytes, sizeof(secret), text);
    cr_assert_str_eq(text, "ac20d957b52a190e7b2fede51298b4ec13fff7e3cef543ebd4d5d0f9876122f5");
}

Test(backup_key, only_its_phrase_opens_an_intact_box)
{
    struct backup_secret secret, other;
    struct backup_box box;
    uint8_t clear[BACKUP_BOX_CLEAR_MAX];
    cr_assert(sodium_init() >= 0);
    struct backup_certificate certificate = backup_certificate_from_phrase(seed);
    backup_secret_from_phrase(seed, &secret);
    backup_secret_from_phrase(other_seed, &other);

    cr_assert(backup_box_seal(&certificate.key, ppn_slice("pw", 2), &box));
    cr_assert(backup_box_open(&secret, &box, clear));
    cr_assert_str_eq((char *)clear, "pw");
    cr_assert_not(backup_box_open(&other, &box, clear));

    for (size_t i = 0; i < sizeof(box); i++) {
        box.bytes[i] ^= 1;
        cr_assert_not(backup_box_open(&secret, &box, clear));
        box.bytes[i] ^= 1;
    }
}

Test(backup_key, a_certificate_fits_no_other_key)
{
    struct keys_pool_secret secret;
    keys_pool_from_phrase(seed, &secret);
    struct keys_pool_public pool = keys_pool_public(&secret);
    struct backup_certificate own = backup_certificate_from_phrase(seed);
    struct backup_certificate other = backup_certificate_from_phrase(other_seed);

    cr_assert(backup_certificate_by_recovery_key(&own));
    cr_assert(backup_certificate_by_pool_key(&own, &pool));
    cr_assert_not(backup_certificate_by_pool_key(&other, &pool));

    own.key = other.key;
    cr_assert_not(backup_certificate_by_recovery_key(&own));
    cr_assert_not(backup_certificate_by_pool_key(&own, &pool));
}

Test(hardware_id, a_record_rewritten_by_an_older_version_can_still_move)
{
    static struct vm_record record = {.id.bytes[15] = 1, .config.demand.lan = true};
    const struct vm_granted grant = {0};
    struct ppn_failure failure;
    ppn_vm_lan_mac(&(struct ppn_request_id){.bytes[11] = 7}, &(struct ppn_demand){.lan = true},
                   record.status.address.lan_mac);
    cr_assert_eq(vm_verify_record(&grant, &record, &failure), PPN_ERROR_REFUSED);

    vm_hardware_id_infer(&record);
    cr_assert_eq(vm_verify_record(&grant, &record, &failure), PPN_OK);
}
