// SPDX-License-Identifier: ISC
#include "vm/secret/vm_firewall_tag.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/step.h"

bool vm_firewall_tag_applies(const struct ppn_vm_config *config)
{
    return ppn_config_sealed(config) && ppn_firewall_any(&config->demand.firewall);
}

static void compute(const struct ppn_firewall *firewall, const struct vm_key *key,
                    uint8_t tag[static VM_FIREWALL_TAG_SIZE])
{
    char message[PPN_OUTBOUND_TEXT + PPN_ROUTER_TEXT + 2], secret[KEYS_TEXT];

    (void)snprintf(message, sizeof(message), "%c %s %s", firewall->no_internet ? '1' : '0',
                   firewall->outbound, firewall->router);
    vm_key_text(key, VM_KEY_FIREWALL, secret);
    crypto_generichash(tag, VM_FIREWALL_TAG_SIZE, (const uint8_t *)message, strlen(message),
                       (const uint8_t *)secret, KEYS_TEXT - 1);
    sodium_memzero(secret, sizeof(secret));
}

void vm_firewall_tag_set(struct vm_record *record, const struct vm_key *key)
{
    memset(record->firewall_tag, 0, sizeof(record->firewall_tag));
    if (vm_firewall_tag_applies(&record->config))
        compute(&record->config.demand.firewall, key, record->firewall_tag);
}

static bool login_opens(const struct vm_record *record, const struct vm_key *key,
                        enum vm_key_use use)
{
    struct ppn_slice ciphertext = ppn_slice(record->login_sealed, sizeof(record->login_sealed));
    uint8_t secret[sizeof(record->login_secret)];

    bool opened = vm_key_decrypt(key, use, ciphertext, secret) == PPN_OK;
    sodium_memzero(secret, sizeof(secret));
    return opened;
}

enum ppn_error vm_firewall_tag_check(const struct vm_record *record, const struct vm_key *key,
                                     struct ppn_failure *failure)
{
    const struct ppn_firewall *firewall = &record->config.demand.firewall;
    bool tagged = vm_firewall_tag_applies(&record->config);
    uint8_t tag[VM_FIREWALL_TAG_SIZE];

    if (!ppn_config_sealed(&record->config))
        return PPN_OK;

    compute(firewall, key, tag);
    if (tagged ? sodium_memcmp(tag, record->firewall_tag, sizeof(tag)) == 0
               : login_opens(record, key, VM_KEY_LOGIN))
        return PPN_OK;

    /* Whoever removes the settings can damage the login secret too, so damage is no excuse. */
    bool damaged = !tagged && !login_opens(record, key, VM_KEY_LOGIN_TAGGED);
    return ppn_fail_with(
        failure, PPN_ERROR_CORRUPT, PPN_NEXT(CHANGE, record->config.name),
        "%s; confirm its network access (--[no-]internet, --[no-]outbound): {next}",
        damaged ? "its login secret is damaged" : "its firewall settings were changed");
}
