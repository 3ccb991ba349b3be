// SPDX-License-Identifier: ISC
#include "daemon/api/alarms.h"
#include "devices/api/device_locks.h"
#include "host/advice.h"
#include "https/https.h"
#include "node/pool/flows.h"
#include "devices/api/page.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "encryption/api/encryption_view.h"
#include "backup/schedule.h"
#include "encryption/keys/keys.h"
#include "encryption/keys/sealing.h"
#include "node/membership/log.h"
#include "node/membership/time.h"
#include "node/mesh/filter.h"
#include "node/mesh/mesh.h"
#include "node/peers/peers.h"
#include "node/peers/refusals.h"
#include "node/pool/shared_settings.h"
#include "node/reach/domains.h"
#include "node/reach/names.h"
#include "failover/takeover.h"
#include "node/vms/directory.h"
#include "devices/people/people.h"
#include "encryption/state_key/state_keys.h"
#include "devices/vpn/vpn.h"

static void add(struct node_alarms *alarms, const char *code, const char *fix, const char *format,
                ...) __attribute__((format(printf, 4, 5)));

static void add(struct node_alarms *alarms, const char *code, const char *fix, const char *format,
                ...)
{
    uint32_t at = alarms->count;
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(alarms->text[at], NODE_ALARM_TEXT, format, arguments);
    va_end(arguments);
    (void)snprintf(alarms->fix[at], NODE_ALARM_TEXT, "%s", fix);
    alarms->list[at] = (struct api_alarm_view){code, alarms->text[at], alarms->fix[at]};
    alarms->count++;
}

static void add_contradicted(const struct node_flows *flows,
                             const struct admission_contradicted *key, struct node_alarms *alarms)
{
    const struct admission *log = flows->pool->log;
    const struct admission_admin *admin = admission_admin_by_key(log, &key->author);
    struct ppn_node_id id = admission_key_node(&key->author);
    struct node_member member;
    char print[PPN_FINGERPRINT_TEXT], fix[NODE_ALARM_TEXT], who[128];
    ppn_fingerprint(&id, print);
    if (admin != NULL)
        (void)snprintf(who, sizeof(who), "admin key %s%s%s", admin->name,
                       admin->name[0] != '\0' ? " " : "", print);
    else
        (void)snprintf(who, sizeof(who), "node %s (%s)",
                       node_member_by_id(flows->pool, &id, &member) ? member.name : "?", print);
    if (admin != NULL && (admin->powers & ADMISSION_POWER_ROOT) != 0)
        (void)snprintf(fix, sizeof(fix),
                       "the key is disabled already; make a new one (ppn key new FILE), then with "
                       "the words on the paper: ppn recover --root 64-DIGITS");
    else if (admin != NULL)
        (void)snprintf(fix, sizeof(fix),
                       "the key is disabled already; look at what it signed (ppn log), then with "
                       "another admin key: ppn admin remove %s --trust-until ENTRY --key FILE",
                       print);
    else
        (void)snprintf(fix, sizeof(fix),
                       "ppn revoke %s; on that machine: ppn-node --rejoin (its VMs stay)", print);
    add(alarms, "contradiction", HOST_ADVICE_POOL(fix),
        "%s signed two different entries with the number %llu: the key was copied or stolen, or "
        "its holder misuses it",
        who, (unsigned long long)key->seq);
}

static void add_cloned(const struct node_flows *flows, const struct ppn_node_id *id,
                       struct node_alarms *alarms)
{
    struct node_member member;
    char print[PPN_FINGERPRINT_TEXT], fix[NODE_ALARM_TEXT];
    if (!node_member_by_id(flows->pool, id, &member))
        return;
    ppn_fingerprint(id, print);
    (void)snprintf(fix, sizeof(fix),
                   "ppn revoke %s; on the right machine: ppn-node --rejoin (its VMs stay)", print);
    add(alarms, "clone", HOST_ADVICE_POOL(fix),
        "two machines use the key of node %s (%s): a disk or a state directory was copied",
        member.name, print);
}

static void add_refusing(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    while (count < NODE_ALARMS_REFUSING_MAX && node_member_next(flows->pool, &cursor, &member)) {
        char fix[NODE_ALARM_TEXT];
        if (!node_peers_refused(flows->peers, &member.id))
            continue;
        count++;
        (void)snprintf(fix, sizeof(fix), "on %s: " NODE_REFUSED_FIX, member.name,
                       flows->pool->options.interface);
        add(alarms, "peer-refuses", fix, "node %s is alive, but " NODE_REFUSED_TEXT, member.name,
            PPN_PORT_PEER);
    }
}

static void add_newer(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    while (count < NODE_ALARMS_NEWER_MAX && node_member_next(flows->pool, &cursor, &member)) {
        if (!node_directory_newer(flows->directory, &member.id))
            continue;
        count++;
        add(alarms, "newer-version", "upgrade this machine: install the newer package",
            "node %s has a newer version of PPN: its VMs cannot be shown here", member.name);
    }
}

static void add_doubted(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    while (count < NODE_ALARMS_DOUBTED_MAX && node_member_next(flows->pool, &cursor, &member)) {
        const char *name = node_directory_doubted(flows->directory, &member.id);
        char fix[NODE_ALARM_TEXT];
        if (name[0] == '\0')
            continue;
        count++;
        (void)snprintf(fix, sizeof(fix),
                       "look at that machine; if somebody broke into it: ppn revoke %s",
                       member.name);
        add(alarms, "vm-doubted", fix,
            "node %s says that it runs the VM %s, and nobody asked it to, or another node has it",
            member.name, name);
    }
}

static void add_clocks(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct node_clock_off off[NODE_CLOCKS_OFF_MAX];
    uint32_t count = node_time_off(flows->time, off);
    for (uint32_t i = 0; i < count; i++) {
        char scratch[PPN_FINGERPRINT_TEXT], ahead[NODE_CLOCKS_AHEAD_TEXT], fix[NODE_ALARM_TEXT];
        const char *name =
            off[i].own ? flows->pool->name : node_member_name(flows->pool, &off[i].id, scratch);
        node_clocks_ahead_text(off[i].ahead_ms, ahead);
        (void)snprintf(fix, sizeof(fix),
                       "%s%s: sudo apt install systemd-timesyncd, or set the clock with date -s",
                       off[i].certain ? "on " : "run date on both; on the wrong one",
                       off[i].certain ? name : "");
        if (off[i].certain)
            add(alarms, "clock-off", fix,
                "the clock of node %s is %s those of the others: leases and invites end at a "
                "wrong time there",
                name, ahead);
        else
            add(alarms, "clock-off", fix,
                "the clock of node %s is %s that of %s: one of the two is wrong, and leases and "
                "invites end at a wrong time",
                name, ahead, flows->pool->name);
    }
}

/* Includes dead members, because the disk may be the cause. */
static void add_disks(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct gossip_member seen;
    struct node_member member;
    struct ppn_load load;
    uint32_t cursor = 0, count = 0;
    while (count < NODE_ALARMS_DISKS_MAX && node_member_next(flows->pool, &cursor, &member)) {
        if (ppn_node_id_equal(&member.id, &flows->pool->identity.id) ||
            node_gossip_member(flows->pool, &member.id, &seen) != PPN_OK ||
            !node_member_load(&seen, &load) || !load.disk_failed)
            continue;
        count++;
        add(alarms, "disk-failed", NODE_DISK_COPY ". Then replace that disk",
            "the disk of node %s cannot be written", member.name);
    }
}

static void add_disk_low(const struct node_pool *pool, struct node_alarms *alarms)
{
    char fix[NODE_ALARM_TEXT];
    if (!pool->disk_low)
        return;
    (void)snprintf(fix, sizeof(fix),
                   "free space on it. \"ppn trash empty --node %s\" deletes its removed VMs "
                   "permanently. Delete nothing in that folder by hand",
                   pool->name);
    add(alarms, "disk-low", fix,
        "the disk of %.200s on this machine is full, or nearly: a VM that cannot write is paused",
        pool->options.state_dir);
}

static void add_orphans(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct node_orphans orphans[NODE_ORPHANS_MAX];
    uint32_t count = flows->takeovers != NULL
                         ? node_takeover_orphans(flows, orphans)
                         : 0;
    for (uint32_t i = 0; i < count; i++) {
        char scratch[PPN_FINGERPRINT_TEXT], fix[NODE_ALARM_TEXT];
        const char *name = node_member_name(flows->pool, &orphans[i].node, scratch);
        (void)snprintf(fix, sizeof(fix), "if that machine is dead: ppn takeover %s", name);
        if (orphans[i].count == 1)
            add(alarms, "takeover", fix, "node %s is gone, and its VM %s can start from a copy",
                name, orphans[i].first);
        else
            add(alarms, "takeover", fix, "node %s is gone, and %u of its VMs can start from copies",
                name, orphans[i].count);
    }
}

static void add_backups(const struct node_flows *flows, struct node_alarms *alarms)
{
    char text[NODE_ALARM_TEXT];
    struct schedule_notice notice;
    if (node_schedule_any_notice(flows->schedule, &notice))
        add(alarms, "retention-shorter", notice.fix, "%s", notice.text);
    if (node_schedule_problem(flows->schedule, false, text, sizeof(text)))
        add(alarms, "backup-failed",
            "see ppn backups. It is tried again by itself; \"ppn backup VM\" tries at once", "%s",
            text);
    if (node_schedule_problem(flows->schedule, true, text, sizeof(text)))
        add(alarms, "proof-failed",
            "check that the VM itself boots. Then: ppn backup VM; ppn prove VM. If a backup is "
            "damaged, back up to a new place",
            "%s", text);
}

static void add_keys(const struct node_flows *flows, struct node_alarms *alarms)
{
    static struct node_vm vms[NODE_ALARMS_LOCKED_MAX];
    struct node_member member;
    char scratch[PPN_FINGERPRINT_TEXT], fix[NODE_ALARM_TEXT];
    uint32_t cursor = 0, count = 0;
    while (count < NODE_ALARMS_AWAY_MAX && node_member_next(flows->pool, &cursor, &member)) {
        if (!node_keys_away(flows->keys, &member.id))
            continue;
        count++;
        (void)snprintf(fix, sizeof(fix),
                       "if it is in your hands, on another machine: ppn unlock %s. If it was "
                       "stolen: ppn revoke %s",
                       member.name, member.name);
        add(alarms, "away", fix, "node %s is on another network than before, and gets no keys",
            member.name);
    }
    count = node_vms_waiting_for_keys(flows, vms, NODE_ALARMS_LOCKED_MAX);
    for (uint32_t i = 0; i < count; i++)
        add(alarms, "vm-locked", vms[i].info.status.reason, "the VM %s on %s waits for its key",
            vms[i].info.config.name, node_member_name(flows->pool, &vms[i].node, scratch));
}

static void add_unsealed(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct node_sealing_state state;
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    while (count < NODE_ALARMS_UNSEALED_MAX && node_member_next(flows->pool, &cursor, &member)) {
        if (!node_sealing_alarm(flows->keys, &member.id, &state))
            continue;
        count++;
        add(alarms, "unsealed", state.fix, "node %s is no longer sealed: %s", member.name,
            state.cause);
    }
}

/* The page reads the name, the cause and the words from the text. */
static void add_locked_disks(const struct node_flows *flows, struct node_alarms *alarms)
{
    const struct state_key_request *request;
    char scratch[PPN_FINGERPRINT_TEXT], fix[NODE_ALARM_TEXT];
    uint32_t cursor = 0;
    while ((request = node_state_keys_next(flows->state_keys, &cursor)) != NULL) {
        const char *name = node_member_name(flows->pool, &request->machine, scratch);
        struct node_sealing_state state = node_state_keys_cause(flows->state_keys, request);
        char cause[NODE_ALARM_TEXT] = "";
        if (state.pinned && !state.sealed) {
            add(alarms, "disk-locked", state.fix,
                "the disk of node %s is locked (%s), and gets no key", name, state.cause);
            continue;
        }
        if (state.pinned)
            (void)snprintf(cause, sizeof(cause), " (%s)", state.cause);
        (void)snprintf(fix, sizeof(fix),
                       "only if it is in your hands and you know why it is locked: ppn unlock %s "
                       "--words \"THE WORDS ON ITS SCREEN\". If it was stolen: ppn revoke %s",
                       name, name);
        add(alarms, "disk-locked", fix,
            "the disk of node %s is locked%s, and it asks for its key with the words: %s", name,
            cause, request->words);
    }
}

static void add_devices(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct node_device device;
    struct person person;
    char fix[NODE_ALARM_TEXT];
    uint32_t cursor = 0, count = 0;
    while (count < NODE_ALARMS_DEVICES_MAX && node_device_next(flows->pool, &cursor, &device)) {
        if (!node_device_sees_page(flows->pool, &device) || !node_device_locked(flows, &device))
            continue;
        if (device.person != 0 && !(people_find(flows->shared, device.person, &person) &&
                                    json_array_size(person.operate) > 0))
            continue;
        count++;
        (void)snprintf(fix, sizeof(fix),
                       "if it is yours and still opens the page, on a machine at home: ppn device "
                       "unlock %s. If you do not know it, or yours no longer connects, somebody "
                       "else has an admin key: replace that with ppn recover",
                       device.name);
        add(alarms, "device-locked", fix,
            "the device %s has the right to operate, but only looks until it is unlocked",
            device.name);
    }
}

static void add_settings(const struct node_flows *flows, struct node_alarms *alarms)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    const struct ppn_node_id *legacy = node_shared_legacy_member(flows->shared, NULL);
    uint32_t count = node_shared_count(flows->shared);
    if (legacy != NULL && count > WIRE_SHARED_LEGACY_NAMES_MAX / 4 * 3)
        add(alarms, "settings-limit", "upgrade that machine",
            "node %s has little or no room for new settings: its older version of PPN holds %d, "
            "and then learns of no new person, place or blocked device",
            node_member_name(flows->pool, legacy, scratch), WIRE_SHARED_LEGACY_NAMES_MAX);
    else if (count > NODE_SHARED_ORDINARY_MAX / 4 * 3)
        add(alarms, "settings-limit",
            "removed ones count too, so change a person instead of removing her and adding her again",
            "the pool has used over three quarters of its %d settings: at that limit it takes no "
            "new person, note or channel",
            NODE_SHARED_ORDINARY_MAX);
}

void node_alarms_read(const struct node_flows *flows, struct node_alarms *alarms)
{
    struct admission_alarms found;
    admission_alarms(flows->pool->log, &found);
    alarms->count = 0;
    if (found.frozen_version != 0)
        add(alarms, "frozen",
            "update ppn-node on this machine. If no ppn-node knows this version, a root key was "
            "stolen: ppn recover",
            "the network's log moved to version %u and this program knows %u: it no longer learns "
            "which machines are admitted or revoked",
            found.frozen_version, (unsigned)ADMISSION_VERSION);
    if (found.seal_conflict != 0)
        add(alarms, "seal-conflict",
            "stop one of them, make a new key (ppn key new FILE), then with the words on the "
            "paper: "
            "ppn recover --root 64-DIGITS; until then no seal counts",
            "two seals carry the number %llu: an authority runs twice",
            (unsigned long long)found.seal_conflict);
    for (uint32_t i = 0; i < found.contradicted_count; i++)
        add_contradicted(flows, &found.contradicted[i], alarms);
    struct ppn_node_id clones[NODE_CLONES_MAX];
    uint32_t count = node_gossip_clones(flows->gossip, clones);
    for (uint32_t i = 0; i < count; i++)
        add_cloned(flows, &clones[i], alarms);
    const char *unfiltered = node_filter_problem(flows->filter);
    if (unfiltered != NULL)
        add(alarms, "mesh-unfiltered",
            "check that \"sudo nft list ruleset\" works here (package nftables), then sudo "
            "systemctl restart ppn-node",
            "the firewall rules of the mesh are missing or old (%s): other members may reach every "
            "service of this machine",
            unfiltered);
    const char *fix, *guests = node_mesh_guests_problem(flows->mesh, &fix);
    if (guests != NULL)
        add(alarms, "guests-ipv6", fix, "%s", guests);
    const char *names = node_names_problem(flows->names, &fix);
    if (names != NULL)
        add(alarms, "no-names", fix, "VMs here have no DNS, and names of VMs do not resolve: %s",
            names);
    const char *page = node_page_problem(flows->page);
    if (page != NULL)
        add(alarms, "no-page", "it is tried again by itself; until then use ppn web",
            "phones and laptops that connect here get no page: %s", page);
    const char *https = node_https_problem(flows->https);
    if (https != NULL)
        add(alarms, "no-certificates", "it is tried again by itself; a certificate lasts a week",
            "certificates of the page or of VMs are not renewed here: %s", https);
    const char *vpn = node_vpn_problem(flows->vpn);
    if (vpn != NULL)
        add(alarms, "no-vpn", "it is tried again by itself; it needs UDP port 51819, nft and tc",
            "this machine cannot serve the VPN: %s", vpn);
    const char *domains = node_domains_problem(flows->domains);
    if (domains != NULL)
        add(alarms, "no-domains",
            "check that haproxy is installed, and that no other program has TCP port 443 or 80: "
            "sudo apt install haproxy",
            "this machine does not pass on connections for published domains: %s", domains);
    add_orphans(flows, alarms);
    add_unsealed(flows, alarms);
    add_keys(flows, alarms);
    add_locked_disks(flows, alarms);
    add_devices(flows, alarms);
    add_disk_low(flows->pool, alarms);
    add_disks(flows, alarms);
    add_refusing(flows, alarms);
    add_newer(flows, alarms);
    add_doubted(flows, alarms);
    add_clocks(flows, alarms);
    add_backups(flows, alarms);
    if (flows->shared != NULL)
        add_settings(flows, alarms);
}

bool node_alarms_has(const struct node_alarms *alarms, const struct api_alarm_view *alarm)
{
    for (uint32_t i = 0; i < alarms->count; i++) {
        if (strcmp(alarms->list[i].code, alarm->code) == 0 &&
            strcmp(alarms->list[i].text, alarm->text) == 0)
            return true;
    }
    return false;
}
