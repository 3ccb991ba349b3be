// SPDX-License-Identifier: ISC
#pragma once

/* The services of the daemon. daemon/node.c opens them and fills this struct, which lives as long
 * as the daemon. The last group belongs to the API itself. */

#include "node/pool/pool.h"

struct api_backend;

struct node_flows {
    struct node_pool *pool;
    struct node_peers *peers;
    struct node_transfers *transfers;

    struct node_time *time;
    struct node_log *log;
    struct node_log_sync *log_sync;
    struct node_rekey *rekey;
    struct node_joins *joins;
    struct node_join_server *join_server;
    struct node_join_client *join_client;
    struct node_gossip *gossip;
    struct node_shared *shared;
    struct node_shared_sync *shared_sync;
    struct node_zone *zone;

    struct node_mesh *mesh;
    struct node_relay *relay;
    struct node_addresses *addresses;
    struct node_routers *routers;
    struct node_filter *filter;

    struct node_keys *keys;
    struct node_tasks *tasks;
    struct node_images *images;
    struct node_ownership *ownership;
    struct node_own_vms *own_vms;
    struct vm_host *host; /* of own_vms */
    struct vm_growth *growth;
    struct node_directory *directory;
    struct node_groups *groups;
    struct people_reach *people;
    struct node_routing *routing;
    struct node_moved *moved;
    struct node_startup_wait *startup_wait;
    struct node_names *names;
    struct node_domains *domains;
    struct node_publish *publish;
    struct node_spawn *spawn;
    struct node_spawn_origin *spawn_origin;
    struct node_spawn_target *spawn_target;
    struct node_moves *moves;
    struct node_leases *leases;
    struct node_clones *clones;
    struct node_takeovers *takeovers;
    struct node_backups *backups;
    struct node_schedule *schedule;
    struct node_updates *updates;
    struct node_files *files;
    struct usb_devices *usb_devices;
    struct node_replicas *replicas;
    struct node_scrubs *scrubs;
    struct node_alerts *alerts;
    struct node_reports *reports;
    struct node_device_blocks *device_blocks;
    struct node_passkeys *passkeys;
    struct node_https *https;
    struct node_vpn *vpn;
    struct node_state_keys *state_keys;
    struct node_upgrade *upgrade;
    const struct node_reboot_hook *reboot_hook; /* of the upgrade; see services/move/drain.h */

    struct node_events *events;
    struct node_event_poller *poller;
    struct node_history *history;
    struct node_requests *requests;
    struct node_page *page;
    struct node_remote *remote;
    const struct api_backend *backend; /* answers the requests of people and members */
};
