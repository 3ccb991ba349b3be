// SPDX-License-Identifier: ISC
#include "daemon/host_facts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pool/admission/admission.h"
#include "lib/base/assert.h"
#include "lib/model/indirect.h"
#include "lib/base/log.h"
#include "daemon/advertised.h"
#include "daemon/disk_probe.h"
#include "daemon/kvm.h"
#include "daemon/offer.h"
#include "lib/host/boot.h"
#include "lib/host/facts.h"
#include "lib/host/os_release.h"
#include "node/pool/labels.h"
#include "node/pool/pool.h"
#include "lib/os/os_disk_probe.h"
#include "lib/os/os_file.h"
#include "lib/os/os_net.h"
#include "lib/os/os_poll.h"
#include "lib/os/os_space.h"
#include "pool/wire/facts.h"

enum { COLLECT_PERIOD_S = 10 };

struct node_host_facts {
    struct node_pool *pool;
    struct node_host_facts_hooks hooks;
    struct node_advertised *advertised;
    struct ppn_load said;         /* the load that was last published */
    struct ppn_indirect indirect; /* as the last regular collection found it */
    struct node_kvm kvm;
    struct node_disks disks;
    struct os_disk_probe disk;
    struct os_timer timer;
    struct os_closure collect;
    bool publishing;
    uint8_t said_profile[WIRE_PROFILE_MAX], said_load[WIRE_LOAD_MAX];
    size_t said_profile_size, said_load_size;
};

static void collect_candidates(struct node_host_facts *facts)
{
    struct node_pool *pool = facts->pool;
    node_advertised_refresh(&facts->advertised);
    (void)ppn_text_copy(pool->profile.dns_name, sizeof(pool->profile.dns_name),
                        node_advertised_name(facts->advertised));

    struct ppn_endpoint advertised[PPN_ENDPOINTS_MAX], observed;
    struct os_net_addresses own;
    struct node_offer_endpoints known = {
        .advertised = advertised,
        .advertised_count = node_advertised_list(facts->advertised, advertised),
        .own = &own,
        .mesh = pool->options.interface,
        .port = pool->options.listen.port,
    };
    if (os_net_addresses(&own, NULL) != PPN_OK)
        own.count = 0;
    if (pool->options.advertise_count == 0 &&
        facts->hooks.observed_endpoint(facts->hooks.context, &observed))
        known.observed = &observed;
    node_offer_endpoints(&known, &pool->profile);
    host_cloud("", node_offer_has_public_address(&known), pool->profile.cloud);
}

/* Labels from `ppn set` override those of the configuration file. */
static void collect_labels(struct node_pool *pool)
{
    pool->profile.label_count = 0;
    node_offer_labels(pool->settings.labels, pool->settings.label_count, &pool->profile);
    node_offer_labels(pool->options.labels, pool->options.label_count, &pool->profile);
}

static void collect_os(struct node_pool *pool)
{
    char folder[HOST_PATH_MAX];
    struct host_os_release release;
    struct host_boot boot;
    host_os_folder(pool->options.socket, folder);
    host_boot_read(folder, &boot);
    pool->profile.sealable = boot.sealable;
    (void)host_os_release(folder, &release);
    memcpy(pool->profile.os_release.bytes, release.hash.bytes, PPN_IMAGE_TAG_SIZE);
    pool->profile.os_packages_day = (uint32_t)(release.packages_unix_s / 86400);
}

static bool holds_admin_key(const struct node_pool *pool)
{
    struct admission_key key;
    if (!pool->identity.has_admin || pool->log == NULL)
        return false;
    memcpy(key.bytes, pool->identity.admin_id.bytes, sizeof(key.bytes));
    const struct admission_admin *admin = admission_admin_by_key(pool->log, &key);
    return admin != NULL && admin->live;
}

/* Returns those members of `among` that this machine does not reach directly now. */
static struct ppn_indirect find_indirect(const struct node_host_facts *facts,
                                         const struct ppn_indirect *among)
{
    const struct node_pool *pool = facts->pool;
    struct ppn_indirect found = {};
    struct node_member member;
    if (pool->phase != NODE_MEMBER || !ppn_indirect_any(among))
        return found;

    for (uint32_t cursor = 0; node_member_next(pool, &cursor, &member);)
        if (ppn_indirect_has(among, &member.id) &&
            facts->hooks.is_indirect(facts->hooks.context, &member.id))
            ppn_indirect_add(&found, &member.id);
    return found;
}

static void collect_load(struct node_host_facts *facts)
{
    struct ppn_load *load = &facts->pool->load;
    host_fill_load("", facts->pool->options.state_dir, load);
    load->memory_reserved_bytes = facts->pool->options.memory_reserve_bytes;
    load->vcpus_reserved = 0;
    struct os_net_lan lan = os_net_lan();
    load->lan_network = lan.address & lan.mask;
    facts->hooks.add_vms(facts->hooks.context, load);
    load->disk_failed =
        facts->disk.error_number != 0 || store_disk_error(facts->pool->store) != PPN_OK;
}

static bool lacks_room(const char *directory)
{
    return ppn_disk_allowance(PPN_WORK_GUEST, os_space_at(directory)) == 0;
}

/* The load cannot show this, because it counts the possible growth of VM disks as used. The VMs may
 * be on a separate disk. */
static void collect_disk_low(struct node_pool *pool)
{
    char vms[OS_PATH_MAX];
    const char *state = pool->options.state_dir;
    bool low = lacks_room(state) ||
               (os_path_join(vms, sizeof(vms), state, "vms") == PPN_OK && lacks_room(vms));
    if (low == pool->disk_low)
        return;
    pool->disk_low = low;
    node_tell_alarms(pool);
}

static void publish(struct node_host_facts *facts)
{
    uint8_t bytes[WIRE_PROFILE_MAX];
    if (!facts->publishing || facts->pool->gossip == NULL)
        return;
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_profile_encode(&facts->pool->profile, &writer);
    PPN_ASSERT(error == PPN_OK);
    if (writer.size != facts->said_profile_size ||
        memcmp(bytes, facts->said_profile, writer.size) != 0) {
        memcpy(facts->said_profile, bytes, writer.size);
        facts->said_profile_size = writer.size;
        facts->hooks.publish(facts->hooks.context, GOSSIP_PLANE_PROFILE, ppn_written(&writer));
    }
    facts->said = node_steady_load(&facts->said, &facts->pool->load, &facts->pool->profile);
    writer = ppn_writer(bytes, WIRE_LOAD_MAX);
    error = wire_load_encode(&facts->said, &writer);
    PPN_ASSERT(error == PPN_OK);
    if (writer.size != facts->said_load_size || memcmp(bytes, facts->said_load, writer.size) != 0) {
        memcpy(facts->said_load, bytes, writer.size);
        facts->said_load_size = writer.size;
        facts->hooks.publish(facts->hooks.context, GOSSIP_PLANE_LOAD, ppn_written(&writer));
    }
}

static void collect(void *context)
{
    struct node_host_facts *facts = context;
    collect_candidates(facts);
    collect_labels(facts->pool);
    facts->pool->profile.cordoned = facts->pool->settings.cordoned;
    facts->pool->profile.link = host_link("");
    host_wired_mac("", facts->pool->profile.wake.mac);
    facts->pool->profile.cpus = host_cpus(""); /* sealing may switch threads off */
    facts->hooks.add_services(facts->hooks.context, &facts->pool->profile);
    collect_load(facts);
    facts->pool->load.admin_key = holds_admin_key(facts->pool);
    publish(facts);
}

static int check_disks(void *context)
{
    struct node_host_facts *facts = context;
    return node_disks_check(&facts->disks);
}

/* The store logs its own failures. */
static void on_disk_changed(void *context)
{
    struct node_host_facts *facts = context;
    if (facts->disk.error_number == 0)
        ppn_log(PPN_LOG_INFO, "disk-writable", "directory=%s", facts->disks.state_dir);
    else if (store_disk_error(facts->pool->store) == PPN_OK)
        ppn_log(PPN_LOG_ERROR, "disk-unwritable", "directory=%s text=\"%s\"",
                (const char *)facts->disks.last_tried, strerror(facts->disk.error_number));
    collect(facts);
    node_tell_alarms(facts->pool);
}

static void on_timer(void *context)
{
    struct node_host_facts *facts = context;
    /* A new path is often relayed for a moment, so a member must be found twice in a row. */
    facts->pool->load.indirect = find_indirect(facts, &facts->indirect);
    facts->indirect = find_indirect(facts, &(struct ppn_indirect){.all = true});
    collect(facts);
    os_timer_poll(&facts->timer, ppn_seconds(COLLECT_PERIOD_S));
    collect_disk_low(facts->pool);
    os_disk_probe_run(&facts->disk);
    facts->hooks.polled(facts->hooks.context);
}

void node_host_facts_touch(struct node_host_facts *facts)
{
    os_defer(facts->pool->loop, &facts->collect);
}

enum ppn_error node_host_facts_open(const struct node_host_facts_config *config,
                                    struct node_host_facts **out, struct ppn_failure *failure)
{
    struct node_host_facts *facts = calloc(1, sizeof(*facts));
    if (facts == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    facts->pool = config->pool;
    facts->hooks = config->hooks;
    facts->advertised = node_advertised_open(config->pool);
    if (facts->advertised == NULL) {
        free(facts);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    host_fill_profile("", config->pool->options.state_dir, &facts->pool->profile);
    collect_os(facts->pool);
    facts->pool->profile.log_version = ADMISSION_VERSION;
    facts->pool->profile.features = PPN_FEATURES_ALL;
    facts->pool->profile.vcpus_per_cpu = config->pool->options.vcpus_per_cpu;
    os_timer_init(&facts->timer, config->pool->loop, on_timer, facts);
    os_closure_init(&facts->collect, collect, facts);
    os_timer_after(&facts->timer, ppn_seconds(COLLECT_PERIOD_S));
    collect_candidates(facts);    /* an invite needs the endpoints, even right after the start */
    collect_labels(facts->pool);  /* running guests need their VLANs before the first collection */
    node_host_facts_touch(facts); /* the first request may come before the mesh is up */
    facts->kvm = (struct node_kvm){
        .pool = facts->pool, .context = facts->hooks.context, .probed = facts->hooks.kvm_probed};
    node_kvm_start(&facts->kvm);
    node_disks_init(&facts->disks, facts->pool->options.state_dir);
    facts->disk = (struct os_disk_probe){.loop = facts->pool->loop,
                                         .context = facts,
                                         .check = check_disks,
                                         .changed = on_disk_changed};
    os_disk_probe_run(&facts->disk);
    *out = facts;
    return PPN_OK;
}

void node_host_facts_publish(struct node_host_facts *facts)
{
    facts->publishing = true;
    facts->said_profile_size = facts->said_load_size = 0; /* a new gossip core knows nothing yet */
    collect(facts);
}

void node_host_facts_close(struct node_host_facts *facts)
{
    if (facts == NULL)
        return;
    node_kvm_stop(&facts->kvm);
    os_disk_probe_close(&facts->disk);
    node_advertised_close(facts->advertised);
    os_timer_stop(&facts->timer);
    os_defer_cancel(facts->pool->loop, &facts->collect);
    free(facts);
}
