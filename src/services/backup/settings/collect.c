// SPDX-License-Identifier: ISC
#include "services/backup/settings/collect.h"

#include <sodium.h>
#include <stdio.h>

#include "lib/base/json.h"
#include "lib/model/selftest_id.h"
#include "node/keys/keys.h"
#include "node/membership/time.h"
#include "node/pool/shared_settings.h"
#include "node/vms/directory.h"
#include "services/backup/create/backup_validate.h"
#include "services/backup/destination/verify_state.h"
#include "services/backup/secrets/phrase.h"
#include "services/backup/settings/record.h"
#include "services/backup/state/flow.h"
#include "services/backup/state/schedule_setting.h"
#include "services/change/annotations.h"
#include "services/devices/pcs/pcs.h"
#include "services/devices/people/people.h"
#include "services/devices/vpn/settings.h"
#include "services/https/authority.h"
#include "services/monitor/alert_channel.h"
#include "services/upgrade/feed_view.h"
#include "services/zone/zone.h"

struct inventory {
    const struct node_flows *flows;
    json_t *vms;
};

static bool add_vm(void *context, const struct node_vm *vm)
{
    const struct inventory *inventory = context;
    const struct node_flows *flows = inventory->flows;
    const struct ppn_vm_config *config = &vm->info.config;
    char id[PPN_UUID_TEXT], name[PPN_NAME_MAX + 1];
    if (vm->info.status.state == PPN_VM_TRASHED || ppn_is_selftest_id(&vm->info.id))
        return true;

    ppn_request_id_text(&vm->info.id, id);
    node_backup_name(flows->pool, vm, name);
    (void)json_array_append_new(
        inventory->vms,
        json_pack("{ss ss s{} ss ss sb sb}", "id", id, "name", name, "ports", "notes",
                  node_annotation(flows, id, "notes"), "keyboard",
                  node_annotation(flows, id, "keyboard"), "no_backup",
                  config->protection.no_backup && node_shared_trusted(flows->pool, &vm->node),
                  "allow_rented", config->protection.copy == PPN_REPLICA_ANY));
    return true;
}

/* A restore publishes in the owner's name, so only what an operator published is recorded. */
static void add_port(void *context, const struct ppn_publication *port, const struct ppn_node_id *)
{
    const struct inventory *inventory = context;
    const struct node_pool *pool = inventory->flows->pool;
    char id[PPN_UUID_TEXT], text[PPN_PUBLICATION_TEXT];
    struct node_member listener;
    if (!node_member_operates(pool, &port->signer))
        return;

    ppn_request_id_text(&port->vm, id);
    ppn_publication_text(port, text);
    (void)ppn_json_put(
        json_object_get(ppn_json_item(inventory->vms, "id", id), "ports"), text,
        json_string(node_member_now(pool, &port->node, &listener) ? listener.name : ""));
}

static json_t *vms_json(const struct node_flows *flows)
{
    struct inventory inventory = {flows, json_array()};
    node_vm_each(flows->directory, add_vm, &inventory);
    node_publication_each(flows->directory, add_port, &inventory);
    return inventory.vms;
}

static json_t *person_json(const struct person *person)
{
    return json_pack("{so ss sO* sO* sO* sO*}", "id", people_id_json(person->id), "name",
                     person->name, "vms", person->vms, "operate", person->operate, "teams",
                     person->teams, "pcs", person->pcs);
}

static json_t *people_json(const struct node_flows *flows)
{
    json_t *people = json_array();
    struct person person;
    for (uint32_t cursor = 0; people_next(flows->shared, &cursor, &person);)
        (void)json_array_append_new(people, person_json(&person));
    return people;
}

static json_t *teams_json(const struct node_flows *flows)
{
    json_t *teams = json_array();
    struct person team;
    for (uint32_t cursor = 0; people_next_team(flows->shared, &cursor, &team);)
        (void)json_array_append_new(teams, person_json(&team));
    return teams;
}

static json_t *pcs_json(const struct node_flows *flows)
{
    json_t *all = json_array();
    struct pc_list pcs;
    pcs_load(flows->shared, &pcs);
    for (const struct pc *pc = pcs.at; pc < pcs.at + pcs.count; pc++) {
        json_t *value = pc_value(pc);
        (void)ppn_json_put(value, "id", json_string(pc->id));
        (void)json_array_append_new(all, value);
    }
    return all;
}

static json_t *active_devices_json(const struct node_pool *pool)
{
    json_t *devices = json_object();
    struct node_device device;
    char id[PPN_HEX_MAX];
    for (uint32_t cursor = 0; node_device_next(pool, &cursor, &device);) {
        ppn_hex(device.id.bytes, sizeof(device.id.bytes), id);
        (void)ppn_json_put(devices, id, json_integer(device.may));
    }
    return devices;
}

static json_t *alerts_json(const struct node_flows *flows, json_t *secrets)
{
    json_t *alerts = json_array();
    struct node_shared_entry entry;
    for (uint32_t cursor = 0;
         node_shared_next(flows->shared, NODE_ALERTS_PREFIX, &cursor, &entry);) {
        const char *name = entry.name + strlen(NODE_ALERTS_PREFIX);
        (void)json_array_append_new(alerts, json_pack("{ss sb}", "name", name, "private",
                                                      entry.audience == NODE_SHARED_PRIVATE));
        json_t *channel = json_deep_copy(entry.value);
        /* Consent for rented machines is never restored, because a backup could be forged. */
        (void)json_object_del(channel, ALERT_ALLOW_RENTED);
        (void)json_object_del(channel, ALERT_EXPOSED);
        (void)ppn_json_put(secrets, name, channel);
    }
    return alerts;
}

static json_t *destinations_json(const struct node_flows *flows, json_t *secrets)
{
    json_t *destinations = json_array();
    struct restic_repository repo;
    for (uint32_t cursor = 0; node_repository_next(flows->backups, &cursor, &repo);) {
        /* A downloaded repository has the same ID as its original, but must not replace the
         * original in a schedule. */
        if (restic_repository_is_read_only(&repo))
            continue;

        char name[sizeof(VERIFY_LIMIT_PREFIX) + RESTIC_REPOSITORY_KEY_TEXT] = VERIFY_LIMIT_PREFIX;
        restic_repository_key(repo.location.text, name + strlen(name));
        const json_t *limit = json_object_get(node_shared_get(flows->shared, name), "bytes");

        (void)json_array_append_new(
            destinations, json_pack("{ss ss sO* ss*}", "location", repo.location.text, "repository",
                                    repo.repository, "verify_limit", limit, "ssh_key_id",
                                    repo.ssh_key_id[0] != '\0' ? repo.ssh_key_id : NULL));
        if (repo.location.kind != RESTIC_FOLDER && !restic_repository_is_locked(&repo))
            (void)ppn_json_put(secrets, repo.location.text, restic_repository_json(&repo));
    }

    sodium_memzero(&repo, sizeof(repo));
    return destinations;
}

static json_t *collect(const struct node_flows *flows)
{
    const struct node_shared *shared = flows->shared;
    json_t *vpn = json_deep_copy(node_shared_get(shared, VPN_CONFIG_SETTING));
    json_t *secrets = json_pack("{s{} s{} sO* sO*}", "alerts", "destinations", "https",
                                https_authority(flows), "vpn", json_object_get(vpn, "key"));
    (void)json_object_del(vpn, "key");

    json_t *settings = json_pack("{so}", "secrets", secrets);
    if (settings == NULL) {
        json_decref(vpn);
        return NULL;
    }

    /* A setting that the pool does not have is NULL, and is left out. */
    const struct {
        const char *key;
        json_t *value;
    } fields[] = {
        {"time_unix_ms", json_integer(node_time_now(flows->time).unix_ms)},
        {"time_zone", json_string(node_zone_name(flows))},
        {"vms", vms_json(flows)},
        {"people", people_json(flows)},
        {"teams", teams_json(flows)},
        {"pcs", pcs_json(flows)},
        {"active_devices", active_devices_json(flows->pool)},
        {"vpn", vpn},
        {"https", json_boolean(https_is_on(flows))},
        {"https_only", json_boolean(!https_allows_http(flows))},
        {"alerts", alerts_json(flows, json_object_get(secrets, "alerts"))},
        {"destinations", destinations_json(flows, json_object_get(secrets, "destinations"))},
        {"schedule", json_deep_copy(node_shared_get(shared, SCHEDULE_SETTING_NAME))},
        {"feed", json_boolean(node_shared_get(shared, FEED_SETTING) != NULL)},
        {"encryption", json_boolean(node_keys_public(flows->keys, NULL))},
        {"sealing", json_boolean(node_keys_public(node_keys_sealing(flows->keys), NULL))},
    };
    for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
        (void)ppn_json_put(settings, fields[i].key, fields[i].value);
    return settings;
}

json_t *settings_current(const struct node_flows *flows)
{
    const struct node_pool *pool = flows->pool;
    json_t *removed = json_object();
    struct wire_shared record;
    for (uint32_t i = 0; node_shared_record(flows->shared, i, &pool->identity.id, &record); i++)
        if (wire_shared_removed(&record))
            (void)ppn_json_put(removed, record.name, json_true());

    json_auto_t *current = json_pack("{ss sb so}", "node", pool->name, "admin_key",
                                     pool->identity.has_admin, "removed", removed);
    if (json_object_update_new(current, collect(flows)) != 0 ||
        json_object_update_new(current, settings_of_log(pool->log)) != 0)
        return NULL;
    return json_incref(current);
}

/* Encrypts the secrets to the recovery phrase. If the pool has none, only the backup password protects
 * them. Other destinations' credentials are then left out, so that one password cannot open them all. */
static void protect_secrets(const struct node_backups *backups, json_t *settings)
{
    json_t *secrets = json_object_get(settings, "secrets");
    uint8_t key[SETTINGS_KEY_SIZE];
    randombytes_buf(key, sizeof(key));
    (void)ppn_json_put(secrets, "pool_id",
                       ppn_json_hex(backups->flows->pool->network.bytes, PPN_HASH_SIZE));

    json_auto_t *boxes = node_phrase_seal(backups, ppn_slice(key, sizeof(key)));
    if (boxes != NULL && json_array_size(boxes) == 0) {
        (void)json_object_del(secrets, "destinations");
    } else {
        (void)ppn_json_put(
            settings, "encrypted",
            json_pack("{sO so}", "keys", boxes, "data", settings_encrypt(secrets, key)));
        (void)json_object_del(settings, "secrets");
    }
    sodium_memzero(key, sizeof(key));
}

static json_t *make_record(struct node_backups *backups, struct node_task *task)
{
    const struct node_pool *pool = backups->flows->pool;
    json_auto_t *settings = collect(backups->flows);
    protect_secrets(backups, settings);

    json_t *record = settings_record_sign(pool->log, settings, pool->identity.secret_key);
    backups->settings_omitted = false;
    if (record != NULL)
        return record;

    const json_t *vms = json_object_get(settings, "vms");
    for (size_t i = 0; i < json_array_size(vms); i++)
        (void)json_object_del(json_array_get(vms, i), "notes");

    record = settings_record_sign(pool->log, settings, pool->identity.secret_key);
    node_task_note(task, "The pool's %s are too large to be included in this backup.",
                   record != NULL ? "notes" : "settings");
    backups->settings_omitted = record == NULL;
    return record;
}

void settings_backup_register(struct node_backups *backups)
{
    backups->settings_record = make_record;
}

bool settings_backup_omitted(const struct node_backups *backups)
{
    return backups != NULL && backups->settings_omitted;
}
