// SPDX-License-Identifier: ISC
#include "daemon/host_facts.h"
#include "daemon/node.h"
#include "daemon/offer.h"
#include "daemon/space.h"
#include "node/keys/new_vms.h"
#include "services/failover/takeover.h"
#include "services/failover/takeover_orphans.h"
#include "node/images/images.h"
#include "node/membership/gossip.h"
#include "node/mesh/mesh.h"
#include "node/mesh/relay.h"
#include "node/reach/lan_peers.h"
#include "node/reach/lan_vlans.h"
#include "node/vms/autostart.h"
#include "node/vms/own_vms.h"
#include "node/vms/spawn/spawn_room.h"
#include "vm/host/vm_care.h"
#include "vm/host/space/vm_reservation.h"
#include "vm/host/space/vm_space.h"

static bool observed_endpoint(void *context, struct ppn_endpoint *endpoint)
{
    const struct node *node = context;
    return node_mesh_seen(node->flows.mesh, endpoint);
}

static bool is_indirect(void *context, const struct ppn_node_id *member)
{
    const struct node_mesh *mesh = ((const struct node *)context)->flows.mesh;
    const struct path_candidate *path = node_mesh_proven_path(mesh, member);
    if (path != NULL)
        return path_mailbox_class(path->class);
    return node_mesh_core(mesh, member) != NULL && !node_mesh_reaches(mesh, member);
}

static void add_services(void *context, struct ppn_profile *profile)
{
    const struct node *node = context;
    profile->relay_port = node_relay_port(node->flows.relay);
    profile->relay_port_last = profile->relay_port != 0 ? node->pool.options.relay_port_last : 0;
    profile->relay_tcp_port = node_relay_tcp_port(node->flows.relay);
    profile->image_count =
        node_images_tags(node->flows.images, profile->images, PPN_IMAGE_TAGS_MAX);
}

static void update_vlans(const struct node *node)
{
    node_lan_vlans_update(&node->pool, vm_host_nic(node_own_vms_host(node->flows.own_vms)));
}

static void add_vms(void *context, struct ppn_load *load)
{
    const struct node *node = context;
    struct vm_host_usage usage = vm_host_usage(node_own_vms_host(node->flows.own_vms));
    struct fleet_reserve promised = node_spawn_target_reserved(node->flows.spawn_target);
    node_offer_reserve(usage.memory_bytes, usage.vcpus, usage.disk_bytes, load);
    node_offer_reserve(promised.memory_bytes, promised.vcpus, promised.disk_bytes, load);
    vm_host_publish_reservations(node_own_vms_host(node->flows.own_vms));
    load->orphans = node->flows.takeovers != NULL && node_takeover_holds_orphan(&node->flows);
    update_vlans(node);
    if (usage.vm_count > 0)
        node_lan_peers_update(&node->pool, vm_host_nic(node_own_vms_host(node->flows.own_vms)));
    load->damaged_image = image_scrub_damaged(node_images_scrubber(node->flows.images));
    load->space = node_space(&node->flows, usage.disk_bytes + promised.disk_bytes);
    load->vms_off = vm_host_is_off(node_own_vms_host(node->flows.own_vms));
    load->vm_count = usage.vm_count;
    load->vm_digest = node_own_vms_digest(node->flows.own_vms);
}

static void publish(void *context, enum gossip_plane plane, struct ppn_slice body)
{
    const struct node *node = context;
    node_gossip_publish(node->flows.gossip, plane, body);
}

static void on_kvm_probed(void *context, const char *cpu)
{
    const struct node *node = context;
    node_autostart_kvm_probed(node->autostart, cpu);
}

static void on_polled(void *context)
{
    const struct node *node = context;
    node_new_vms_poll(&node->flows);
}

enum ppn_error node_open_host_facts(struct node *node, struct ppn_failure *failure)
{
    struct node_host_facts_config config = {
        .pool = &node->pool,
        .hooks = {node, observed_endpoint, is_indirect, add_services, add_vms, publish,
                  on_polled, on_kvm_probed},
    };
    enum ppn_error error = node_host_facts_open(&config, &node->host_facts, failure);
    if (error == PPN_OK)
        update_vlans(node);
    return error;
}
