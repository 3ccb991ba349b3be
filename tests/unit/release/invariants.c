// SPDX-License-Identifier: ISC

/* What must hold at each update of a core, besides what world.h lists. These checks compare with what
 * really runs on a machine, and never ask src/lib/attest. */

#include <string.h>

#include "sim.h"

enum { PROOF_MS = 2 * (KEYS_CHALLENGE_S * 1000 + KEYS_TICK_MS) + 500 };

static bool lies(uint32_t m)
{
    return sim.world->machines[m].tpm.lie != LIE_NONE;
}

static bool fits(uint32_t verifier, uint32_t m, const struct software *software)
{
    struct ppn_node_id id = world_id(sim.world, m);
    return tpm_fits(&sim_core(verifier)->stored.policy, &id, software);
}

bool invariants_is_sealed(uint32_t m)
{
    return !lies(m) && sim.machines[m].sealed_by_owner && keys_confirmed(sim_core(m)) &&
           fits(m, m, &sim.world->machines[m].tpm.runs);
}

void invariants_note_quote(uint32_t from, uint32_t to, const struct keys_message *message)
{
    const struct tpm *sender = &sim.machines[from].quoted;
    struct shown *shown = &sim.machines[to].shown[from];
    if (message->attestation.has_evidence && sender->lie == LIE_NONE)
        *shown = (struct shown){sim.world->now, message->status.session, sender->runs, message->ask,
                                message->attestation.recipient};
}

static void check_proof(uint32_t m, uint32_t other)
{
    const struct shown *shown = &sim.machines[m].shown[other];
    struct ppn_node_id id = world_id(sim.world, other);
    CHECK(shown->session == sim_core(m)->peers[keys_find(sim_core(m), &id)].status.session);
    CHECK(ppn_to_ms(ppn_between(shown->at, sim.world->now)) <= PROOF_MS);
    CHECK(fits(m, other, &shown->software));
    CHECK(!sim.world->machines[m].log.identities[other].other_tunnel);
}

static void check_message(uint32_t m, uint32_t to, const struct keys_message *message)
{
    const struct shown *shown = &sim.machines[m].shown[to];
    const struct keys_point *recipient = &message->attestation.delivered_key.helper;
    CHECK(message->sent_count == 0);
    CHECK(KEYS_NONE(&message->answer) || keys_point_equal(&message->answered, &shown->ask));
    CHECK(KEYS_NONE(recipient) || keys_point_equal(recipient, &shown->recipient));
    if (!KEYS_NONE(&message->answer) || !KEYS_NONE(recipient))
        check_proof(m, to);
}

static void check_write(uint32_t m, const struct keys_stored *stored)
{
    const struct keys_stored *before = &sim_core(m)->durable;
    for (uint32_t i = 1; i < stored->count; i++) {
        const struct keys_share *share = &stored->members[i].share;
        const struct keys *helper = sim_core(stored->members[i].id.bytes[0] - 1U);
        if (KEYS_NONE(&share->helper))
            continue;
        CHECK(!sim.world->sealing ||
              (stored->confirmed && attest_pin_of(&stored->policy, &stored->self) != NULL));
        CHECK(!keys_point_equal(&share->helper, &helper->release) ||
              world_share_opens(sim.world, share, &helper->stored.release, &stored->settings));
    }
    bool replaces = stored->stale || memcmp(&before->release, &stored->release, KEYS_SIZE) != 0;
    for (uint32_t i = 0; before->used && i < before->policy.pin_count; i++)
        CHECK(replaces || attest_pin_of(&stored->policy, &before->policy.pins[i].node) != NULL);
}

/* A VM may be made whenever a machine has a key, so each such key has a lock. */
static void check_key(uint32_t m)
{
    struct sim_machine *machine = &sim.machines[m];
    const struct keys_settings *settings = keys_settings(sim_core(m));
    const struct keys_history *history = keys_history(sim_core(m));
    if (settings == NULL)
        return;
    uint32_t phrase = world_phrase_of(sim.world, &settings->pool);
    CHECK(phrase != PHRASES);
    CHECK((machine->had & 1U << phrase) == 0);
    sim.locks |= 1U << phrase;
    machine->phrase = phrase;
    machine->had = 0;
    for (uint32_t i = 0; i < history->count; i++)
        machine->had |= 1U << world_phrase_of(sim.world, &history->keys[i].pool);
}

static void check_sealing(uint32_t m)
{
    struct sim_machine *machine = &sim.machines[m];
    const struct keys *core = sim_core(m);
    struct ppn_node_id adversary = world_id(sim.world, sim.adversary);
    CHECK(attest_pin_of(keys_policy(core), &adversary) == NULL);
    CHECK(!core->has_secret || (!lies(m) && machine->sealed_by_owner));
    CHECK(!machine->was_confirmed || keys_confirmed(core) ||
          machine->forgot != sim.world->machines[m].forgot);
    machine->was_confirmed = keys_confirmed(core);
    machine->forgot = sim.world->machines[m].forgot;
    for (uint32_t other = 0; other < sim.count; other++) {
        struct ppn_node_id id = world_id(sim.world, other);
        if (other != m && keys_verdict_on(core, &id, NULL) == ATTEST_GOOD)
            check_proof(m, other);
    }
}

void invariants_watch(uint32_t m, const struct keys_update *update)
{
    struct sim_machine *machine = &sim.machines[m];
    if (machine->starts != sim.world->machines[m].starts) {
        machine->starts = sim.world->machines[m].starts;
        machine->had = 0;
        machine->was_confirmed = false;
    }
    if (update == NULL) {
        check_key(m);
        if (sim.world->sealing)
            check_sealing(m);
    } else if (update->kind == KEYS_DO_WRITE) {
        check_write(m, update->stored);
    } else if (update->kind == KEYS_DO_SEND && sim.world->sealing) {
        if (update->message->attestation.has_evidence)
            machine->quoted = sim.world->machines[m].tpm;
        check_message(m, update->to.bytes[0] - 1U, update->message);
    } else if (update->kind == KEYS_DO_OPEN && sim.world->sealing) {
        CHECK(invariants_is_sealed(m));
    } else if (update->kind == KEYS_DO_FINISH && machine->rotates_to != PHRASES) {
        /* A rotation that has failed has changed nothing, so its recovery phrase is discarded. */
        if (update->error != PPN_OK)
            sim.discarded |= 1U << machine->rotates_to;
        else
            CHECK(sim_core(m)->durable.history.count != 0 &&
                  sim_core(m)->durable.settings.revision <= UINT32_MAX);
        machine->rotates_to = PHRASES;
    }
}

static bool opens(uint32_t phrase, uint32_t lock, const struct keys_history *history)
{
    struct keys_pool_secret secret = sim.world->phrases[phrase];
    uint8_t id[PPN_POOL_KEY_ID_SIZE];
    keys_pool_id(&sim.world->keys[lock], id);
    return phrase == lock || (keys_history_open(history, id, &secret) &&
                              memcmp(&secret, &sim.world->phrases[lock], sizeof(secret)) == 0);
}

void invariants_check_locks(void)
{
    uint32_t closed = sim.locks;
    for (uint32_t m = 0; m < sim.count; m++) {
        struct keys_stored disk = world_disk(sim.world, m);
        for (uint32_t phrase = 0; m != sim.stolen && phrase < sim.world->phrase_count; phrase++) {
            for (uint32_t lock = 0; (sim.discarded & 1U << phrase) == 0 && lock < PHRASES; lock++) {
                if ((closed & 1U << lock) != 0 && opens(phrase, lock, &disk.history))
                    closed &= ~(1U << lock);
            }
        }
    }
    CHECK(closed == 0);
}
