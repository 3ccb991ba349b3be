// SPDX-License-Identifier: ISC
#pragma once

/* A few machines with the core of src/pool/keys, in virtual time. Messages and disks go through the real
 * codec. The world asserts at each write and each message:
 *
 *   1. No disk has a share for a release key that the same machine ever had, nor the pool's key.
 *   2. A rented machine gets no share, no answer and no pool key, and stores no share.
 *   3. Nobody helps a machine that is at the thief's site, or whose revocation it knows.
 *   4. A machine of an older release gets no message.
 *
 * A world has either the pool key or the sealing key, since the two cores share nothing. */

#include <setjmp.h>

#include "lib/base/random.h"
#include "pool/keys/keys_core.h"
#include "pool/wire/keys.h"
#include "tpm.h"

enum { MACHINES = 7, IDENTITIES = 24, EVER_KEYS = 64, LETTERS = 512, PHRASES = 9 };
enum site { OFFICE, ANNEX, CLOUD, THIEF, SITES };
enum standing { STRANGER, MEMBER, LAPSED, REVOKED };

struct log {
    uint32_t length;
    struct {
        enum standing standing;
        uint32_t machine, first;
        bool rented;
        bool other_tunnel; /* the log has a WireGuard key that is not the machine's */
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
    bool cut_off; /* it reaches only the machines that are cut off too */

    struct tpm tpm;
    bool is_quoting;
    struct ppn_hash nonce;
    struct ppn_instant quoted_at;

    uint32_t starts, opened, refused, forgot, finished;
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
    struct keys_pool_secret phrase; /* phrases[0] */
    uint32_t phrase_count;
    struct keys_pool_secret phrases[PHRASES];
    struct keys_pool_public keys[PHRASES];
    bool sealing;
    uint32_t crash_percent; /* of the writes, during which the power fails */
    /* Optional. The first sees each update, and NULL after a turn. The second may change a message
     * that is about to arrive. */
    void (*watch)(uint32_t m, const struct keys_update *update);
    void (*intercept)(uint32_t from, uint32_t to, struct keys_message *message);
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
/* The same for the sealing key. Each machine has a TPM of its own, and has booted release 0. */
struct world *world_new_sealing(uint64_t seed, uint32_t own);
void world_free(struct world *world);
void world_run(struct world *world, int64_t ms);
/* Carries out what the core of this machine wants, after an input. */
void world_turn(struct world *world, uint32_t m);
/* Tells the core the members and the network, as the daemon does before each input. */
void world_refresh(struct world *world, uint32_t m);
#define WORLD_CHECK(world, condition)                                                              \
    ((condition) ? (void)0 : world_fail(world, #condition, __FILE__, __LINE__))
/* Aborts, or jumps to world_escape if that is set. */
_Noreturn void world_fail(const struct world *world, const char *text, const char *file, int line);
extern jmp_buf *world_escape;

/* The owner creates another recovery phrase. Returns its index. */
uint32_t world_new_phrase(struct world *world);
/* Returns the phrase of this key, or PHRASES if it is not the owner's. */
uint32_t world_phrase_of(const struct world *world, const struct keys_pool_public *key);

struct ppn_node_id world_id(const struct world *world, uint32_t m);
struct keys_stored world_disk(const struct world *world, uint32_t m);
bool world_is_member(const struct world *world, uint32_t m);
bool world_is_rented(const struct world *world, uint32_t m);
/* Whether the share and the release key together give the key of these settings. */
bool world_share_opens(const struct world *world, const struct keys_share *share,
                       const struct keys_scalar *key, const struct keys_settings *settings);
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
void world_cut_off(struct world *world, uint32_t m, bool cut_off);
void world_cut_power(struct world *world, uint32_t m);
/* Switches it off, takes it there, which takes a minute, and switches it on. */
void world_carry(struct world *world, uint32_t m, enum site site);

/* These run until the core has answered. */
/* `error` is what the core has said to an order. */
enum ppn_error world_finish(struct world *world, uint32_t m, enum ppn_error error);
bool world_opens(struct world *world, uint32_t m);
enum ppn_error world_switch_on(struct world *world, uint32_t m);
/* helper: MACHINES for any. */
enum ppn_error world_name_helper(struct world *world, uint32_t m, uint32_t helper);
enum ppn_error world_unlock(struct world *world, uint32_t at, uint32_t m);
void world_enter_phrase(struct world *world, uint32_t m);
