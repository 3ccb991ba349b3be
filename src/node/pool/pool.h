// SPDX-License-Identifier: ISC
#pragma once

/* State that every part of ppn-node may read: the options, keys and store of this machine, the
 * members, their liveness, and their profiles and loads. It depends on no other part of the daemon.
 * A comment beside a field names its writer; all other code only reads it. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/model/rights.h"
#include "lib/base/time.h"
#include "gossip/gossip.h"
#include "node/pool/identity.h"
#include "node/pool/options.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_worker.h"
#include "lib/store/store.h"
#include "pool/wire/stored.h"

struct admission;
struct admission_loan;
struct ownership_table;
struct problem_kvm;
struct problem_power;

enum node_phase {
    NODE_STARTING,
    NODE_JOINING, /* looking for a seed, or waiting for approval */
    NODE_MEMBER,
    NODE_DENIED, /* an admin said no */
    NODE_REVOKED /* no member any more */
};

/* Any part may report these changes. node.c decides who receives them. */
struct node_news {
    void *context;
    /* The profile or load of this node changed. */
    void (*self)(void *context);
    /* An alarm may have begun or ended. */
    void (*alarms)(void *context);
};

struct node_pool {
    struct node_options options;
    struct os_loop *loop;
    struct os_worker *worker;
    struct store *store;
    uint64_t boot; /* a random number of this start */
    struct ppn_instant started;
    struct node_news news;
    int exit_code;
    bool stopping;

    struct node_identity identity;       /* rekey.c writes it, too */
    struct wire_settings settings;       /* settings.h */
    uint32_t settings_saving;            /* writes that have not finished */
    char name[PPN_NAME_MAX + 1];         /* the admitted name; until then the requested one */
    char network_name[PPN_NAME_MAX + 1]; /* "" before the first join */
    struct ppn_hash network;             /* zero before the first join */
    uint8_t mesh_address[16];            /* zero before membership */
    enum node_phase phase;
    char problem[PPN_FAILURE_TEXT_MAX]; /* a problem to show to people, or "" */
    struct ppn_advice problem_advice;

    const struct admission *log;  /* who is a member */
    bool log_latest;              /* node_log_latest */
    struct admission_loan *loans; /* loans.h */
    uint32_t loan_count;
    const struct ppn_node_id *blocked_devices; /* by services/devices/api/device_blocks.c */
    uint32_t blocked_device_count;
    const struct ownership_table *owners;       /* owners.h; by node/vms/ownership.c */
    const struct gossip *gossip;                /* who is alive; NULL while there is no mesh */
    struct ppn_node_id vpn_server;              /* by services/devices/vpn/vpn.c; zero: no member is that */
    struct ppn_profile profile;                 /* of this machine, as measured: by host_facts.c */
    struct ppn_load load;                       /* likewise; `router` by services/address/routers.c */
    bool disk_low;                              /* likewise: its disk is full, or nearly */
    bool battery_low;                           /* power.c: no VM may start */
    const struct problem_kvm *kvm;              /* by daemon/kvm.c, or NULL */
    const struct problem_power *power;          /* by daemon/power.c, or NULL */
};

/* ---- news ---- */

void node_tell_self(const struct node_pool *pool);
void node_tell_alarms(const struct node_pool *pool);

/* Shown while battery_low is set. */
#define NODE_BATTERY_LOW_TEXT                                                                      \
    "the machine's battery is low; VMs start when it is on mains power again"

/* A copy from a dying disk may be damaged, so it must not overwrite a good one. */
#define NODE_DISK_COPY_TO "to a new empty folder on another disk. Keep your older copy"
#define NODE_DISK_COPY                                                                             \
    "copy all of its state directory (usually /var/lib/ppn) now, " NODE_DISK_COPY_TO

/* Whether the state folder or the folder of the VMs cannot be written. */
bool node_disk_failed(const struct node_pool *pool);

/* Shown while node_disk_failed() returns true. */
#define NODE_DISK_PROBLEM                                                                          \
    "the disk of this machine cannot be written: " NODE_DISK_COPY ". sudo dmesg shows the cause"

/* Logs the text and ends the daemon with exit code 1 after the running callbacks return. */
void node_fatal(struct node_pool *pool, const char *event, const char *text);
/* The same, when the store could not write `what` and the daemon needs it. */
void node_fatal_unwritten(struct node_pool *pool, const char *event, const char *what);

/* ---- who is a member, as the log says ---- */

struct node_member {
    struct ppn_node_id id;
    const char *name; /* lives until the next change of the log */
    uint8_t address[16];
    uint8_t guests4[16]; /* the first of the 256 IPv4 addresses for its VMs; zero: it has none */
    uint8_t guests6[16]; /* the first address of its /96 for VMs */
    uint32_t rights;     /* PPN_RIGHT_* */
    int64_t lease_until_unix_ms; /* 0: for ever */
};

bool node_member_address(const struct node_pool *pool, const struct ppn_node_id *id,
                         uint8_t address[static 16]);
bool node_member_by_address(const struct node_pool *pool, const uint8_t address[static 16],
                            struct ppn_node_id *id);
bool node_member_by_id(const struct node_pool *pool, const struct ppn_node_id *id,
                       struct node_member *member);
bool node_member_by_name(const struct node_pool *pool, const char *name,
                         struct node_member *member);
/* The name of the member, or the short fingerprint if the id is not a member. */
const char *node_member_name(const struct node_pool *pool, const struct ppn_node_id *id,
                             char scratch[static PPN_FINGERPRINT_TEXT]);
/* Whether it is `id`, or the same machine with another identity (ppn admit --replaces). */
bool node_member_was(const struct node_pool *pool, const struct ppn_node_id *member,
                     const struct ppn_node_id *id);
/* The member that has this identity, or had it before. False: that machine is not a member any
 * more. */
bool node_member_now(const struct node_pool *pool, const struct ppn_node_id *id,
                     struct node_member *member);
/* Whether it is a member with the right `operate`. */
bool node_member_operates(const struct node_pool *pool, const struct ppn_node_id *id);
/* What this node may do; 0 while it is no member. */
uint32_t node_rights(const struct node_pool *pool);
/* Whether this node founded its own pool by mistake: the pool never had another member, but the
 * configuration says where to join. A member ignores that setting. False if all other members were
 * revoked. */
bool node_alone(const struct node_pool *pool);
/* The address ranges of all VMs: the first IPv4 address, its prefix length, and the first address
 * of the IPv6 /48. */
void node_guest_ranges(const struct node_pool *pool, uint8_t range4[static 16],
                       uint8_t *range4_bits, uint8_t network6[static 16]);
/* All members: start with *cursor = 0; false at the end. */
bool node_member_next(const struct node_pool *pool, uint32_t *cursor, struct node_member *member);

/* A phone or laptop without PPN. It is not a member. */
struct node_device {
    struct ppn_node_id id;            /* of its entry in the log */
    struct ppn_node_id node;          /* the member where its tunnel ends */
    uint8_t wg_key[PPN_ID_SIZE];      /* public */
    uint8_t guests4[16], guests6[16]; /* its addresses, among that member's guests; zero: none */
    char name[PPN_NAME_MAX + 1];
    uint32_t may;    /* enum admission_may */
    uint64_t person; /* services/devices/people/people.h; 0: it is nobody's, and reaches all VMs */
    bool vpn;        /* its `node` is the pool's vpn_server, and its addresses are no member's */
};
/* Whether this node serves it the page: it has a right or is a person's, it has an IPv4 address,
 * and its tunnel ends here. */
bool node_device_sees_page(const struct node_pool *pool, const struct node_device *device);
/* Where devices find the page: the first address of the range for VMs, as for their DNS. */
void node_page_address(const struct node_pool *pool, uint8_t address[static 16]);
bool node_device_is_blocked(const struct node_pool *pool, const struct ppn_node_id *device);
/* Iterates over the valid devices that have addresses and are not blocked, like node_member_next. */
bool node_device_next(const struct node_pool *pool, uint32_t *cursor, struct node_device *device);
/* One of those, by its whole id in hex. */
bool node_device_by_id(const struct node_pool *pool, const char *id, struct node_device *device);

/* ---- liveness, profiles and loads ---- */

/* NOT_FOUND: no member, or there is no mesh. */
enum ppn_error node_gossip_member(const struct node_pool *pool, const struct ppn_node_id *id,
                                  struct gossip_member *member) PPN_CHECK;
/* Decode the profile or load of a member. False: it never sent one. */
bool node_member_profile(const struct gossip_member *member, struct ppn_profile *profile);
bool node_member_load(const struct gossip_member *member, struct ppn_load *load);
/* Whether the member has announced all these features. */
bool node_member_has_features(const struct node_pool *pool, const struct ppn_node_id *member,
                              ppn_feature_set features);
/* The profile that a member sent; for this node, the present profile. */
bool node_profile_by_id(const struct node_pool *pool, const struct ppn_node_id *id,
                        struct ppn_profile *profile);
/* The same for its load, which is all zeros if it never sent one. */
struct ppn_load node_load_by_id(const struct node_pool *pool, const struct ppn_node_id *id);
/* True when work may be sent there now. */
bool node_member_alive(const struct node_pool *pool, const struct ppn_node_id *id);
/* Whether this node has run long enough to know which members are alive. */
bool node_settled(const struct node_pool *pool);
/* True unless the member is unreachable, dead or has left. Suspects and members that were not heard
 * yet also get news. */
bool node_member_may_hear(const struct node_pool *pool, const struct ppn_node_id *id);

/* Whether there is only one root key and no recovery key. */
bool node_lacks_recovery_key(const struct admission *log);
