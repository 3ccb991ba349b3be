// SPDX-License-Identifier: ISC
#include "daemon/shared_kinds.h"

#include "node/images/image_shares.h"
#include "node/keys/new_vms.h"
#include "node/vms/app_counters.h"
#include "node/vms/rented_images.h"
#include "services/backup/create/timeline.h"
#include "services/backup/secrets/credentials.h"
#include "services/backup/state/schedule_setting.h"
#include "services/change/annotations.h"
#include "services/devices/pcs/sightings.h"
#include "services/devices/people/people.h"

#define RULES(...) &(const struct shared_rules){__VA_ARGS__}

/* The name after the prefix identifies the setting in a problem, because no value has this key. */
#define BY_NAME .title_key = ""

static json_t *forbid(json_t *, json_t *)
{
    return json_false();
}

static const struct shared_field https_fields[] = {
    {.key = "http", .title = "plain HTTP", .choose = forbid}, {}};

static const struct shared_field vpn_fields[] = {
    {.key = "address", .title = "address", .with = {"bits"}},
    {.key = "bits", .title = "address", .with = {"address"}},
    {.key = "host", .title = "endpoint", .with = {"port"}},
    {.key = "port", .title = "endpoint", .with = {"host"}},
    {.key = "relay", .title = "relay"},
    {}};

static const struct shared_rules automatic = {.automatic = true};

/* The names are part of the stored format, and never change. */
const struct shared_kind node_shared_kinds[] = {
    /* What owners edit field by field. */
    {PEOPLE_PREFIX, &people_rules},
    {PEOPLE_TEAM_PREFIX, &people_team_rules},
    {PCS_PREFIX, &pcs_rules_of_merging},
    {SCHEDULE_SETTING_NAME, &schedule_rules},
    {SCHEDULE_LAST_NAME, &schedule_last_rules},
    {"annotations/", &node_annotations_rules},
    {"https/page", RULES(.fields = https_fields, .title = "the HTTPS setting")},
    {"vpn/config", RULES(.fields = vpn_fields, .identity = "key", .title = "the VPN")},

    /* What owners set as a whole, including all keys and credentials. A destination is not
     * forgotten in a conflict, because its password may be the only way to open its backups. */
    {"address/", RULES(.title = "the public address of", BY_NAME)},
    {"alerts/", RULES(.title = "the alert channel", BY_NAME)},
    {"backup-deletion/",
     RULES(.title = "the request to delete the backups of", .title_key = "name")},
    {"backup-place/", RULES(.removal = SHARED_REMOVAL_LOSES, .prevailing = "encrypted",
                            .credentials_date = NODE_CREDENTIALS_DATE,
                            .title = "the backup destination", .title_key = "location")},
    {"backup-verify-limit/", RULES(.title = "the limit for verifying a backup destination")},
    {"blocked-device/", RULES(.removal = SHARED_REMOVAL_LOSES, .title = "the block of a device")},
    {"https/authority", RULES(.title = "the certificate authority")},
    {"time-zone", RULES(.title = "the time zone")},
    {"upgrade/feed", RULES(.title = "the release feed")},

    /* What is named after its content, and so cannot conflict. */
    {"backup-key-erased/", &automatic},
    {"backup-phrase/", &automatic},
    {IMAGE_SHARE_PREFIX, &automatic},
    {"passkey/", &automatic},
    {"recovery/", &automatic},
    {"sealing/used", &automatic},

    /* What the daemons observe, and write again when it changes. */
    {NODE_COUNTERS_PREFIX, &automatic},
    {"backup-deletion-wait/", &automatic},
    {"backup-escrow/", &automatic},
    {"backup-expired/", &automatic},
    {TIMELINE_PREFIX, &automatic},
    {"backup-inventory/", &automatic},
    {"backup-protection/", &automatic},
    {"backup-reading/", &automatic},
    {"backup-refusal/", &automatic},
    {"backup-report/", &automatic},
    {"backup-secrets/", &automatic},
    {"backup-suspect/", &automatic},
    {"backup-unfinished/", &automatic},
    {"backup-verified/", &automatic},
    {"backup-view/", &automatic},
    {"devices-seen/", &automatic},
    {NODE_AWAITS_SWAP, &automatic},
    {"https/old-devices", &automatic},
    {"https/used/", &automatic},
    {RENTED_IMAGES_PREFIX, &automatic},
    {"no-internet/", &automatic},
    {PCS_SEEN_PREFIX, &automatic},
    {"rotation/", &automatic},
    {"upgrade/", &automatic},
    {"vpn/proven/", &automatic},
    {"vpn/server", &automatic},
    {"vpn/unlocked", &automatic},
    {}};
