// SPDX-License-Identifier: ISC
#pragma once

/* What every part of ppn-node needs and may read: this machine's options, keys and store, who is a
 * member of the pool, who is alive, and what each member says of itself. It knows no other part of
 * the daemon. Who writes a field stands beside it; everybody else only reads. */

#include <stdbool.h>
#include <stdint.h>

#include "base/error.h"
#include "base/facts.h"
#include "base/id.h"
#include "base/name.h"
#include "base/rights.h"
#include "base/time.h"
#include "gossip/gossip.h"
#include "node/pool/identity.h"
#include "node/pool/options.h"
#include "os/os_loop.h"
#include "os/os_worker.h"
#include "store/store.h"
#include "wire/stored.h"

struct admission;
struct admission_loan;

enum node_phase {
    NODE_STARTING,
    NODE_JOINING, /* looking for a seed, or waiting for approval */
    NODE_MEMBER,
    NODE_DENIED, /* an admin said no */
    NODE_REVOKED /* no member any more */
};

/* News that any part may have. node.c says who hears them; a part does not know who does. */
struct node_news {
    void *context;
    /* Something that this node says of itself changed. */
    void (*self)(void *context);
    /* Something changed that an alarm may tell of. */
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

    struct node_identity identity;       /* by rekey.c, too */
    struct wire_settings settings;       /* settings.h */
    uint32_t settings_saving;            /* on their way to the disk */
    char name[PPN_NAME_MAX + 1];         /* as admitted; before that as asked for */
    char network_name[PPN_NAME_MAX + 1]; /* "" before the first join */
    struct ppn_hash network;             /* zero before the first join */
    uint8_t mesh_address[16];            /* zero before membership */
    enum node_phase phase;
    char problem[PPN_FAILURE_TEXT_MAX]; /* what a person should look at, or "" */

    const struct admission *log;  /* who is a member */
    bool log_latest;              /* node_log_latest */
    struct admission_loan *loans; /* loans.h */
    uint32_t loan_count;
    const struct gossip *gossip; /* who is alive; NULL while there is no mesh */
    struct ppn_profile profile;  /* of this machine, as measured: by host_facts.c */
    struct ppn_load load;        /* likewise */
    bool disk_low;               /* likewise: its disk is full, or nearly */
};

/* ---- news ---- */

void node_tell_self(const struct node_pool *pool);
void node_tell_alarms(const struct node_pool *pool);

/* A copy from a dying disk may be damaged, so it must not overwrite a good one. */
#define NODE_DISK_COPY_TO "to a new empty folder on another disk. Keep your older copy"
#define NODE_DISK_COPY                                                                             \
    "copy all of its state directory (usually /var/lib/ppn) now, " NODE_DISK_COPY_TO

/* While store_disk_error() says so. */
#define NODE_DISK_PROBLEM                                                                          \
    "the disk of this machine cannot be written: " NODE_DISK_COPY ". sudo dmesg shows the cause"

/* Ends the daemon with this exit code once the present callbacks returned. */
void node_fatal(struct node_pool *pool, const char *event, const char *text);
/* The same, because the store could not write `what`, without which it cannot go on. */
void node_fatal_unwritten(struct node_pool *pool, const char *event, const char *what);

/* ---- who is a member, as the log says ---- */

struct node_member {
    struct ppn_node_id id;
    const char *name; /* lives until the next change of the log */
    uint8_t address[16];
    uint8_t guests4[16]; /* the first of the 256 IPv4 addresses for its VMs; zero: it has none */
    uint8_t guests6[16]; /* and of a /96 */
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
/* The admitted name, or the short fingerprint of an id that is none. */
const char *node_member_name(const struct node_pool *pool, const struct ppn_node_id *id,
                             char scratch[static PPN_FINGERPRINT_TEXT]);
/* Whether it is `id`, or the same machine with another identity (ppn admit --replaces). */
bool node_member_was(const struct node_pool *pool, const struct ppn_node_id *member,
                     const struct ppn_node_id *id);
/* The member that has this identity, or had it before. False: that machine is out. */
bool node_member_now(const struct node_pool *pool, const struct ppn_node_id *id,
                     struct node_member *member);
/* Whether it is a member with the right `operate`. */
bool node_member_operates(const struct node_pool *pool, const struct ppn_node_id *id);
/* What this node may do; 0 while it is no member. */
uint32_t node_rights(const struct node_pool *pool);
/* What to do when this node is the only member that its network ever had, although it was told where
 * to join: founded by mistake, and then put right in the configuration, which a member does not look
 * at. Else NULL, also for the last machine of a pool whose others were revoked. */
const char *node_alone(const struct node_pool *pool);
/* Where the addresses of all members' VMs are: the first of an IPv4 range, the length of its prefix,
 * and the first of a /48. */
void node_guest_ranges(const struct node_pool *pool, uint8_t range4[static 16],
                       uint8_t *range4_bits, uint8_t network6[static 16]);
/* All members: start with *cursor = 0; false at the end. */
bool node_member_next(const struct node_pool *pool, uint32_t *cursor, struct node_member *member);

/* A phone or laptop of people, without PPN. It is no member. */
struct node_device {
    struct ppn_node_id id;            /* of its entry in the log */
    struct ppn_node_id node;          /* the member where its tunnel ends */
    uint8_t wg_key[PPN_ID_SIZE];      /* public */
    uint8_t guests4[16], guests6[16]; /* its addresses, among that member's guests; zero: none */
};
/* All devices that count and have addresses: like node_member_next. */
bool node_device_next(const struct node_pool *pool, uint32_t *cursor, struct node_device *device);

/* ---- who is alive, and what each says of itself ---- */

/* NOT_FOUND: no member, or there is no mesh. */
enum ppn_error node_gossip_member(const struct node_pool *pool, const struct ppn_node_id *id,
                                  struct gossip_member *member) PPN_CHECK;
/* Decoded bodies of a member; false where it never said one. */
bool node_member_profile(const struct gossip_member *member, struct ppn_profile *profile);
bool node_member_load(const struct gossip_member *member, struct ppn_load *load);
/* What a member says of itself; for this node what it would say now. */
bool node_profile_by_id(const struct node_pool *pool, const struct ppn_node_id *id,
                        struct ppn_profile *profile);
/* True when work may be sent there now. */
bool node_member_alive(const struct node_pool *pool, const struct ppn_node_id *id);
/* Whether this node runs long enough to know who is there. */
bool node_settled(const struct node_pool *pool);
/* True unless it is lost, dead or left: news is for suspects and for those not heard yet, too. */
bool node_member_may_hear(const struct node_pool *pool, const struct ppn_node_id *id);
