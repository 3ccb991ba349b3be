// SPDX-License-Identifier: ISC
#pragma once

/* One real core. The test plays all other members, and can sign for them. */

#include "lib/base/random.h"
#include "gossip/gossip.h"
#include "gossip/item.h"

enum { LONE_MEMBERS_MAX = 72, LONE_ACTIONS_MAX = 512 };

struct lone_seen {
    enum gossip_action_kind kind;
    struct ppn_node_id node;
    uint32_t epoch, what;
    enum gossip_state state;
    enum gossip_cause cause;
    struct ppn_instant at;
    struct gossip_packet packet; /* without its items */
    enum gossip_item_kind items[GOSSIP_ITEMS_MAX];
};

struct lone_core {
    struct gossip *core;
    struct ppn_instant now;
    struct ppn_node_id ids[LONE_MEMBERS_MAX]; /* 0: the core itself */
    uint32_t members;
    struct lone_seen seen[LONE_ACTIONS_MAX]; /* of the last step, or since lone_clear */
    uint32_t seen_count;
    uint32_t rate_bytes_s;        /* 0: the default */
    double sent_level, sent_most; /* bytes sent beyond that rate: now, and at most */
    struct ppn_instant sent_at;
};

/* Admits the members and starts nothing. */
void lone_open(struct lone_core *lone, uint32_t members);
/* Also starts the core, under epoch 1. */
void lone_start(struct lone_core *lone, uint32_t members);
/* The same with another bandwidth cap. */
void lone_start_capped(struct lone_core *lone, uint32_t members, uint32_t rate_bytes_s);
/* Also makes all other members alive under epoch 1 and incarnation 1, with profiles, and clears `seen`. */
void lone_meet(struct lone_core *lone, uint32_t members);
void lone_close(struct lone_core *lone);
void lone_clear(struct lone_core *lone);
enum ppn_error lone_step(struct lone_core *lone, const struct gossip_event *event);

/* Gives the core its TICKs until `time` has passed. */
void lone_wait(struct lone_core *lone, struct ppn_duration time);

/* The same, and all members except `silent` answer every ping at once. */
void lone_answer(struct lone_core *lone, uint32_t silent, struct ppn_duration time);

/* The first packet of this kind to this member since lone_clear; NULL: none. */
const struct lone_seen *lone_sent(const struct lone_core *lone, enum gossip_packet_kind kind,
                                  uint32_t to);

/* Gives the core a packet from member `from`. */
void lone_packet(struct lone_core *lone, uint32_t from, struct gossip_packet *packet);
void lone_item(struct lone_core *lone, uint32_t from, struct ppn_slice item);

/* An item with the signature of member `signer`. The bytes stay valid for four more calls. */
struct ppn_slice lone_sign(struct lone_core *lone, uint32_t signer, const struct gossip_item *item);
struct ppn_slice lone_life(struct lone_core *lone, uint32_t of, uint32_t epoch,
                           uint32_t incarnation, enum gossip_standing standing);
struct ppn_slice lone_body(struct lone_core *lone, uint32_t of, enum gossip_item_kind kind,
                           uint32_t epoch, uint32_t sequence, const char *body);
struct ppn_slice lone_report(struct lone_core *lone, uint32_t by, uint32_t of, uint32_t epoch,
                             uint32_t incarnation, enum gossip_report_kind report);

struct gossip_member lone_member(const struct lone_core *lone, uint32_t index);
uint32_t lone_count(const struct lone_core *lone, enum gossip_action_kind kind);
