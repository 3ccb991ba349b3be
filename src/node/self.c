// SPDX-License-Identifier: ISC
#include "node/self.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admission/entry.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/retry.h"
#include "host/facts.h"
#include "host/kvm.h"
#include "node/advertised.h"
#include "node/api/flows.h"
#include "node/membership/gossip.h"
#include "node/membership/log.h"
#include "node/mesh/mesh.h"
#include "node/mesh/relay.h"
#include "node/offer.h"
#include "node/pool/labels.h"
#include "node/vms/images.h"
#include "node/vms/own_vms.h"
#include "node/vms/spawn_target.h"
#include "os/os_file.h"
#include "os/os_net.h"
#include "vm/vm_start.h"
#include "wire/facts.h"

enum {
    COLLECT_PERIOD_S = 10,
    LOG_PATIENCE_MS = 5000, /* VMs wait so long for the log of others */
    LOG_LOOK_MS = 100,
    KVM_PROBES_MAX = 6 /* while one takes too long: the last a quarter of an hour after the first */
};

struct node_self {
    const struct node_flows *flows;
    struct node_advertised *advertised;
    struct ppn_load said; /* as the others know it */
    struct host_kvm_probe *probe;
    uint32_t probes; /* of KVM, so far */
    struct os_timer probe_again, start_vms;
    char cpu[HOST_CPU_MAX + 1];
    struct os_timer timer;
    struct os_closure collect;
    bool publishing;
    uint8_t said_profile[WIRE_PROFILE_MAX], said_load[WIRE_LOAD_MAX];
    size_t said_profile_size, said_load_size;
};

static void collect_candidates(struct node_self *self)
{
    struct node_pool *pool = self->flows->pool;
    struct ppn_endpoint advertised[PPN_ENDPOINTS_MAX], observed;
    struct os_net_addresses own;
    struct node_offer_endpoints known = {
        .advertised = advertised,
        .advertised_count = node_advertised_list(self->advertised, advertised),
        .own = &own,
        .mesh = pool->options.interface,
        .port = pool->options.listen.port,
    };
    if (os_net_addresses(&own, NULL) != PPN_OK)
        own.count = 0;
    if (pool->options.advertise_count == 0 && node_mesh_seen(self->flows->mesh, &observed))
        known.observed = &observed;
    node_offer_endpoints(&known, &pool->profile);
}

/* An IPv4 address of the machine itself, not of a router before it. IPv6 tells nothing: at home it
 * is public too. */
static bool has_public_address(const struct ppn_profile *profile)
{
    for (uint32_t i = 0; i < profile->candidate_count; i++) {
        if (profile->candidates[i].kind == PPN_ENDPOINT_LAN &&
            host_public_ipv4(profile->candidates[i].endpoint.address))
            return true;
    }
    return false;
}

/* What `ppn set` said wins over the configuration file. */
static void collect_labels(struct node_pool *pool)
{
    pool->profile.label_count = 0;
    node_offer_labels(pool->settings.labels, pool->settings.label_count, &pool->profile);
    node_offer_labels(pool->options.labels, pool->options.label_count, &pool->profile);
}

static void collect_load(struct node_self *self)
{
    struct ppn_load *load = &self->flows->pool->load;
    struct vm_host_usage usage = vm_host_usage(node_own_vms_host(self->flows->own_vms));
    struct fleet_reserve promised = node_spawn_target_reserved(self->flows->spawn_target);
    host_fill_load("", self->flows->pool->options.state_dir, load);
    load->memory_reserved_bytes = self->flows->pool->options.memory_reserve_bytes;
    load->vcpus_reserved = 0;
    node_offer_reserve(usage.memory_bytes, usage.vcpus, usage.disk_bytes, load);
    node_offer_reserve(promised.memory_bytes, promised.vcpus, promised.disk_bytes, load);
    load->vm_count = usage.vm_count;
    load->disk_failed = store_disk_error(self->flows->pool->store) != PPN_OK;
    load->vm_digest = node_own_vms_digest(self->flows->own_vms);
}

static bool lacks_room(const char *directory)
{
    struct os_space space;
    return os_file_space(directory, &space, NULL) == PPN_OK &&
           space.free_bytes < vm_room_bytes(space.total_bytes);
}

/* The load cannot tell this: it counts as used what the VMs may still write. The VMs may have a disk
 * of their own. */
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

static void publish(struct node_self *self)
{
    uint8_t bytes[WIRE_PROFILE_MAX];
    if (!self->publishing || self->flows->pool->gossip == NULL)
        return;
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_profile_encode(&self->flows->pool->profile, &writer);
    PPN_ASSERT(error == PPN_OK);
    if (writer.size != self->said_profile_size ||
        memcmp(bytes, self->said_profile, writer.size) != 0) {
        memcpy(self->said_profile, bytes, writer.size);
        self->said_profile_size = writer.size;
        node_gossip_publish(self->flows->gossip, GOSSIP_PLANE_PROFILE, ppn_written(&writer));
    }
    self->said = node_steady_load(&self->said, &self->flows->pool->load,
                                  self->flows->pool->profile.memory_total_bytes);
    writer = ppn_writer(bytes, WIRE_LOAD_MAX);
    error = wire_load_encode(&self->said, &writer);
    PPN_ASSERT(error == PPN_OK);
    if (writer.size != self->said_load_size || memcmp(bytes, self->said_load, writer.size) != 0) {
        memcpy(self->said_load, bytes, writer.size);
        self->said_load_size = writer.size;
        node_gossip_publish(self->flows->gossip, GOSSIP_PLANE_LOAD, ppn_written(&writer));
    }
}

static void collect(void *context)
{
    struct node_self *self = context;
    collect_candidates(self);
    collect_labels(self->flows->pool);
    self->flows->pool->profile.cordoned = self->flows->pool->settings.cordoned;
    self->flows->pool->profile.link = host_link("");
    host_cloud("", has_public_address(&self->flows->pool->profile),
               self->flows->pool->profile.cloud);
    self->flows->pool->profile.relay_port = node_relay_port(self->flows->relay);
    self->flows->pool->profile.relay_tcp_port = node_relay_tcp_port(self->flows->relay);
    self->flows->pool->profile.image_count = node_images_tags(
        self->flows->images, self->flows->pool->profile.images, PPN_IMAGE_TAGS_MAX);
    collect_load(self);
    publish(self);
}

static void on_timer(void *context)
{
    struct node_self *self = context;
    collect(self);
    os_timer_after(&self->timer, ppn_seconds(COLLECT_PERIOD_S));
    collect_disk_low(self->flows->pool);
}

void node_self_touch(struct node_self *self)
{
    os_defer(self->flows->pool->loop, &self->collect);
}

/* Another machine may have taken a VM of this one meanwhile, or a person has freed its name: the log
 * of the others says so. */
static void start_vms(void *context)
{
    struct node_self *self = context;
    const struct node_pool *pool = self->flows->pool;
    struct ppn_instant until = ppn_after(pool->started, ppn_ms(LOG_PATIENCE_MS));
    if (!node_log_latest(self->flows->log) && !ppn_due(until, os_now(pool->loop))) {
        os_timer_after(&self->start_vms, ppn_ms(LOG_LOOK_MS));
        return;
    }
    node_own_vms_obey(self->flows->own_vms);
    vm_host_set_cpu(node_own_vms_host(self->flows->own_vms), self->cpu);
}

static void on_kvm(void *context, const struct host_kvm_report *report)
{
    struct node_self *self = context;
    self->probes++;
    if (report->unsure && self->probes < KVM_PROBES_MAX)
        os_timer_after(&self->probe_again, ppn_retry_after(self->probes));
    if (self->probes > 1 && report->level <= self->flows->pool->profile.kvm)
        return; /* what was proven once stays so */
    self->flows->pool->profile.kvm = report->level;
    self->flows->pool->profile.isolation_max =
        report->level >= PPN_KVM_FAST ? PPN_ISOLATION_KVM_SANDBOX : PPN_ISOLATION_TCG;
    (void)ppn_text_copy(self->cpu, sizeof(self->cpu), report->cpu);
    ppn_log(PPN_LOG_INFO, "kvm", "level=%s cpu=\"%s\" cached=%d claimed=%d reason=\"%s\"",
            host_kvm_level_name(report->level), report->cpu, report->cached, report->claimed,
            report->reason);
    start_vms(self);
    node_tell_self(self->flows->pool);
}

static void start_probe(void *context)
{
    struct node_self *self = context;
    char cache[NODE_PATH_MAX + 16];
    struct ppn_failure failure = {0};
    (void)snprintf(cache, sizeof(cache), "%s/kvm-probe", self->flows->pool->options.state_dir);
    if (self->probe != NULL)
        host_kvm_free(self->probe);
    self->probe = NULL;
    struct host_kvm_config config = {.cache_path = cache, .context = self, .on_done = on_kvm};
    if (host_kvm_start(self->flows->pool->loop, &config, &self->probe, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "kvm-probe", "cause=\"%s\"", failure.text);
}

enum ppn_error node_self_open(const struct node_flows *flows, struct node_self **out,
                              struct ppn_failure *failure)
{
    struct node_self *self = calloc(1, sizeof(*self));
    if (self == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    self->flows = flows;
    self->advertised = node_advertised_open(flows->pool);
    if (self->advertised == NULL) {
        free(self);
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    }
    host_fill_profile("", flows->pool->options.state_dir, &self->flows->pool->profile);
    self->flows->pool->profile.log_version = ADMISSION_VERSION;
    os_timer_init(&self->timer, flows->pool->loop, on_timer, self);
    os_timer_init(&self->probe_again, flows->pool->loop, start_probe, self);
    os_timer_init(&self->start_vms, flows->pool->loop, start_vms, self);
    os_closure_init(&self->collect, collect, self);
    os_timer_after(&self->timer, ppn_seconds(COLLECT_PERIOD_S));
    collect_candidates(self); /* an invite made at once already carries them */
    start_probe(self);
    *out = self;
    return PPN_OK;
}

void node_self_publish(struct node_self *self)
{
    self->publishing = true;
    self->said_profile_size = self->said_load_size = 0; /* a new gossip core knows nothing yet */
    collect(self);
}

void node_self_close(struct node_self *self)
{
    if (self == NULL)
        return;
    if (self->probe != NULL)
        host_kvm_free(self->probe);
    node_advertised_close(self->advertised);
    os_timer_stop(&self->timer);
    os_timer_stop(&self->probe_again);
    os_timer_stop(&self->start_vms);
    os_defer_cancel(self->flows->pool->loop, &self->collect);
    free(self);
}
