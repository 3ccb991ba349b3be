// SPDX-License-Identifier: ISC
#pragma once

/* ppn-keys-sim: sealing and rotation in random worlds. sim.c has the owner and the faults,
 * adversary.c the attacks, and invariants.c what must hold. A machine's identity is its number. */

#include "pool/keys/keys_internal.h"
#include "world.h"

enum { SIM_MACHINES = 4, NOBODY = MACHINES, RELEASES = 3 };

/* What the adversary, who has the victim's WireGuard key, does to the messages between members. */
enum tampering {
    TAMPER_NONE,
    TAMPER_QUESTION,  /* attaches its own question to a quote */
    TAMPER_RECIPIENT, /* asks for the sealing key, encrypted to its own key */
    TAMPER_SESSION,   /* continues under another session */
    TAMPER_REPLAY,    /* repeats one quote for ever */
    TAMPER_SILENCE,   /* lets everything pass except quotes */
    TAMPER_RELAY,     /* relays the quotes that the victim makes for it */
    TAMPER_POLICY,    /* adds its own pin to the policy */
    TAMPERINGS
};

/* The last quote that has reached a machine from an honest system, as that sent it. */
struct shown {
    struct ppn_instant at;
    uint64_t session;
    struct software software;
    struct keys_point ask, recipient;
};

struct sim_machine {
    struct software home; /* what it runs when the adversary has not changed it */
    bool sealed_by_owner;
    uint32_t rotates_to; /* the phrase of its current order, or PHRASES */
    uint32_t phrase;     /* of the last key that it had */
    uint32_t had;        /* the phrases of the keys that it has left for a successor */
    uint32_t starts, forgot;
    bool was_confirmed;
    struct tpm quoted; /* when it sent its last quote, which may arrive after its next start */
    struct shown shown[SIM_MACHINES];
};

struct sim {
    struct world *world;
    uint32_t count;
    uint32_t adversary; /* the adversary's member, which is last. With the pool key it is rented */
    uint32_t stolen, victim;
    enum tampering tampering;
    uint32_t locks, discarded; /* sets of phrases */
    struct sim_machine machines[SIM_MACHINES];
};

extern struct sim sim;
extern bool sim_real_sodium;

static inline uint32_t sim_below(uint32_t bound)
{
    return (uint32_t)ppn_random_below(&sim.world->random, bound);
}

static inline struct keys *sim_core(uint32_t m)
{
    return sim.world->machines[m].core;
}

#define CHECK(condition) WORLD_CHECK(sim.world, condition)

void invariants_watch(uint32_t m, const struct keys_update *update);
void invariants_note_quote(uint32_t from, uint32_t to, const struct keys_message *message);
/* Whether the machine is sealed, by its own policy and by what really runs there. */
bool invariants_is_sealed(uint32_t m);
void invariants_check_locks(void);

void adversary_intercept(uint32_t from, uint32_t to, struct keys_message *message);
void adversary_act(void);
/* Ends the attacks, and gives the machines their own software back. */
void adversary_leave(void);
