// SPDX-License-Identifier: ISC
#pragma once

/* Decides which WireGuard key this node uses while a new key replaces the old one (see rekey.h).
 * All functions are pure; rekey.c carries out the decisions. */

#include <stdbool.h>

#include "lib/base/time.h"

enum {
    NODE_KEY_SWAP_MS = 1000, /* delay from the commit to the key change, plus up to 1 s */
    NODE_KEY_TURN_S = 20,    /* how long one key is tried before the other */
    NODE_KEY_ALIVE_S = 15    /* a member that is alive this long after a change uses that key */
};

struct node_key_turns {
    bool next;                /* the device has the next key */
    bool named;               /* the log names the next key */
    struct ppn_instant since; /* when the device got its present key */
    /* time from the last full second to `since`; handshake times have only full seconds */
    struct ppn_duration slack;
    struct ppn_instant until; /* when the device gets the other key */
};

/* Records that the device now has the next key, or the old one. */
void node_key_turns_use(struct node_key_turns *turns, bool next, struct ppn_instant now,
                        struct ppn_wall wall);

/* Call it when the fold has changed. Returns true if the log has just named the next key; the
 * device must then get that key at turns->until. That time is a full second of the wall clock,
 * because the device reports handshakes in full seconds. Otherwise a handshake just before the
 * change could look like one after it. */
bool node_key_turns_named(struct node_key_turns *turns, bool named, struct ppn_instant now,
                          struct ppn_wall wall);

/* Whether a member has reached this node with the key that the device has now. */
struct node_key_meeting {
    bool shook_hands; /* there was a handshake; `age` is the time since the last one */
    struct ppn_duration age;
    bool alive;
};
bool node_key_turns_met(const struct node_key_turns *turns, struct ppn_instant now,
                        const struct node_key_meeting *member);

enum node_key_act {
    NODE_KEY_REST,  /* do nothing until the fold changes */
    NODE_KEY_LOOK,  /* do nothing now; call again soon */
    NODE_KEY_SWAP,  /* the device gets the other key */
    NODE_KEY_SETTLE /* delete the old key */
};
/* device: the WireGuard device exists. met: a member has reached this node with the present key, or
 * there is no other member. */
enum node_key_act node_key_turns_act(const struct node_key_turns *turns, struct ppn_instant now,
                                     bool device, bool met);
