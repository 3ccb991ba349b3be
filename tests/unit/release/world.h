// SPDX-License-Identifier: ISC
#pragma once

/* A few machines with the core of src/keys, in virtual time. Messages and disks go through the real
 * codec. The world asserts at each write and each message:
 *
 *   1. No disk has a share for a release key that the same machine ever had, nor the pool's key.
 *   2. A rented machine gets no share, no answer and no pool key, and stores no share.
 *   3. Nobody helps a machine that is at the thief's, or whose revocation it knows.
 *   4. A machine of an older release gets no message. */

#include "base/random.h"
#include "keys/keys_core.h"
#include "wire/keys.h"

enum { MACHINES = 7, IDENTITIES = 24, EVER_KEYS = 64, LETTERS = 512 };
enum site { OFFICE, ANNEX, CLOUD, THIEF, SITES };
enum standing { STRANGER, MEMBER, LAPSED, REVOKED };

struct log {
    uint32_t length;
    struct {
        enum standing standing;
        uint32_t machine, first;
        bool rented;
    } identities[IDENTITIES];
};

struct machine {
    bool exists, on, full, old;
    enum site site;
    uint32_t identity;
    struct log log; /* it may be behind */
    struct keys *core;
    struct ppn_instant tick_at, written_at, arrived_at;
    const struct keys_stored *writing;
    uint8_t disk[WIRE_KEYS_MAX];
    size_t disk_size;
    uint32_t ever_count;
    struct keys_point ever[EVER_KEYS];

    uint32_t opened, refused, forgot, finished;
    enum keys_why why;
    enum ppn_error error;
};

struct letter {
    uint32_t from, to; /* identities */
    size_t size;
    uint8_t *bytes;
};

struct world {
    uint64_t seed;
    struct ppn_random random;
    struct ppn_instant now;
    struct keys_pool_secret phrase;
    struct log log;
    uint32_t identity_count, loss_percent, sent;
    bool relayed;                             /* no machine sees another site's address */
    uint8_t routers[SITES], addresses[SITES]; /* router 0: there is none */
    struct machine machines[MACHINES];
    uint32_t letter_count;
    struct letter letters[LETTERS];
};

/* `own` machines in the office, all running; encryption is off. */
struct world *world_new(uint64_t seed, uint32_t own);
void world_free(struct world *world);
void world_run(struct world *world, int64_t ms);
/* Carries out what the core of this machine wants, after an input. */
void world_turn(struct world *world, uint32_t m);
#define WORLD_CHECK(world, condition) world_check(world, condition, #condition, __LINE__)
void world_check(const struct world *world, bool holds, const char *text, int line);

struct ppn_node_id world_id(const struct world *world, uint32_t m);
struct keys_stored world_disk(const struct world *world, uint32_t m);
bool world_is_member(const struct world *world, uint32_t m);
bool world_is_rented(const struct world *world, uint32_t m);
/* Whether the disks of the two together give the pool's key. */
bool world_has_way(const struct world *world, uint32_t m, uint32_t helper);

/* A new machine, not admitted and off. */
uint32_t world_plug(struct world *world, enum site site);
/* at: the machine where the owner types it; MACHINES: none. replaces: IDENTITIES for none. */
void world_admit(struct world *world, uint32_t m, bool rented, uint32_t replaces, uint32_t at);
/* Both of them, and starts it. */
uint32_t world_join(struct world *world, enum site site, bool rented, uint32_t at);
void world_set_standing(struct world *world, uint32_t identity, enum standing standing);
void world_rejoin(struct world *world, uint32_t m);
void world_start(struct world *world, uint32_t m);
void world_cut_power(struct world *world, uint32_t m);
/* Switches it off, takes it there, which takes a minute, and switches it on. */
void world_carry(struct world *world, uint32_t m, enum site site);

/* These run until the core has answered. */
bool world_opens(struct world *world, uint32_t m);
enum ppn_error world_switch_on(struct world *world, uint32_t m);
/* helper: MACHINES for any. */
enum ppn_error world_name_helper(struct world *world, uint32_t m, uint32_t helper);
enum ppn_error world_unlock(struct world *world, uint32_t at, uint32_t m);
void world_type_paper(struct world *world, uint32_t m);
