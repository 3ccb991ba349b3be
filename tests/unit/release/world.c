// SPDX-License-Identifier: ISC
#include "world.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/model/endpoint.h"

enum { STEP_MS = 50, PING_MS = 2000 };

jmp_buf *world_escape;

void world_fail(const struct world *world, const char *text, const char *file, int line)
{
    (void)fprintf(stderr, "world %" PRIu64 " at %" PRId64 " ms, %s:%d: %s\n", world->seed,
                  world->now.ns / 1000000, basename(file), line, text);
    if (world_escape != NULL)
        longjmp(*world_escape, 1);
    abort();
}

uint32_t world_new_phrase(struct world *world)
{
    uint32_t phrase = world->phrase_count++;
    WORLD_CHECK(world, phrase < PHRASES);
    for (size_t i = 0; i < KEYS_SIZE; i++)
        world->phrases[phrase].bytes[i] = (uint8_t)ppn_random_u64(&world->random);
    world->keys[phrase] = keys_pool_public(&world->phrases[phrase]);
    return phrase;
}

uint32_t world_phrase_of(const struct world *world, const struct keys_pool_public *key)
{
    for (uint32_t phrase = 0; phrase < world->phrase_count; phrase++) {
        if (memcmp(&world->keys[phrase], key, sizeof(*key)) == 0)
            return phrase;
    }
    return PHRASES;
}

static bool is_key_of(const struct world *world, const struct keys_settings *settings,
                      const struct keys_pool_secret *secret)
{
    uint32_t phrase = settings != NULL ? world_phrase_of(world, &settings->pool) : PHRASES;
    return phrase != PHRASES && memcmp(secret, &world->phrases[phrase], sizeof(*secret)) == 0;
}

static struct ppn_node_id id_of(uint32_t identity)
{
    return (struct ppn_node_id){{(uint8_t)(identity + 1)}};
}

struct ppn_node_id world_id(const struct world *world, uint32_t m)
{
    return id_of(world->machines[m].identity);
}

bool world_is_member(const struct world *world, uint32_t m)
{
    return world->machines[m].exists &&
           world->log.identities[world->machines[m].identity].standing == MEMBER;
}

bool world_is_rented(const struct world *world, uint32_t m)
{
    return world->log.identities[world->machines[m].identity].rented;
}

/* ---- disks ---- */

struct keys_stored world_disk(const struct world *world, uint32_t m)
{
    const struct machine *machine = &world->machines[m];
    struct keys_stored stored = {0};
    if (machine->disk_size != 0)
        WORLD_CHECK(world, wire_keys_stored_decode(ppn_slice(machine->disk, machine->disk_size),
                                                   &stored) == PPN_OK);
    return stored;
}

bool world_share_opens(const struct world *world, const struct keys_share *share,
                       const struct keys_scalar *key, const struct keys_settings *settings)
{
    struct keys_random random = {{1}};
    struct keys_scalar blind;
    struct keys_point ask, answer, point = keys_point_of(key);
    struct keys_pool_secret secret;
    return !KEYS_NONE(key) && keys_point_equal(&point, &share->helper) &&
           keys_share_ask(share, &random, &blind, &ask) && keys_share_answer(key, &ask, &answer) &&
           keys_share_open(share, &blind, &answer, &secret) && is_key_of(world, settings, &secret);
}

bool world_has_way(const struct world *world, uint32_t m, uint32_t helper)
{
    struct keys_stored own = world_disk(world, m), other = world_disk(world, helper);
    for (uint32_t i = 0; i < own.count; i++) {
        const struct keys_share *share = &own.members[i].share;
        if (!KEYS_NONE(&share->helper) &&
            (world_share_opens(world, share, &other.release, &own.settings) ||
             world_share_opens(world, share, &other.earlier, &own.settings)))
            return true;
    }
    return false;
}

static bool ever_had(const struct machine *machine, const struct keys_point *key)
{
    for (uint32_t i = 0; i < machine->ever_count; i++) {
        if (keys_point_equal(&machine->ever[i], key))
            return true;
    }
    return false;
}

static void put_on_disk(struct world *world, struct machine *machine)
{
    const struct keys_stored *stored = machine->writing;
    struct ppn_writer writer = ppn_writer(machine->disk, sizeof(machine->disk));
    struct keys_point key = keys_point_of(&stored->release);
    WORLD_CHECK(world, wire_keys_stored_encode(stored, &writer) == PPN_OK);
    machine->disk_size = writer.size;
    if (!KEYS_NONE(&key) && !ever_had(machine, &key)) {
        WORLD_CHECK(world, machine->ever_count < EVER_KEYS);
        machine->ever[machine->ever_count++] = key;
    }
    for (uint32_t i = 0; i < world->phrase_count; i++)
        WORLD_CHECK(world, !memmem(machine->disk, writer.size, &world->phrases[i], KEYS_SIZE));
    for (uint32_t i = 0; i < stored->count; i++) {
        const struct keys_point *helper = &stored->members[i].share.helper;
        WORLD_CHECK(world, !ever_had(machine, helper));
        WORLD_CHECK(world, KEYS_NONE(helper) || !stored->members[0].rented);
    }
}

/* ---- what a machine sees ---- */

static void describe(const struct world *world, const struct machine *machine, uint32_t identity,
                     struct keys_member *member)
{
    const struct machine *other = &world->machines[machine->log.identities[identity].machine];
    *member = (struct keys_member){.id = id_of(identity),
                                   .first = id_of(machine->log.identities[identity].first),
                                   .rented = machine->log.identities[identity].rented,
                                   .lapsed = machine->log.identities[identity].standing == LAPSED};
    member->operates = !member->rented;
    member->too_old = other->old;
    member->has_profile = true;
    member->reachable =
        other->on && other->identity == identity && other->cut_off == machine->cut_off;
    member->tunnel.bytes[0] = (uint8_t)identity;
    member->tunnel.bytes[1] = other != machine && machine->log.identities[identity].other_tunnel;
    int64_t ping = ppn_ms(PING_MS).ns;
    struct ppn_instant at = {world->now.ns / ping * ping};
    bool near = other->site == machine->site;
    if (!member->reachable || ppn_before(at, other->arrived_at) || (!near && world->relayed))
        return;
    member->observation = (struct keys_observation){.on_link = near, .at = at};
    ppn_address_from_ipv4(near ? 0xc0a80100 + identity
                               : 0xc6336400U + world->addresses[other->site],
                          member->observation.address);
}

static void refresh(struct world *world, struct machine *machine)
{
    static struct keys_members members;
    struct ppn_hash router = {{world->routers[machine->site]}};
    enum standing standing = machine->log.identities[machine->identity].standing;
    keys_network(machine->core, &router, false);
    if (standing != MEMBER) {
        keys_outside(machine->core, standing == REVOKED);
        return;
    }
    members.network = (struct ppn_hash){{7}};
    members.count = 1;
    describe(world, machine, machine->identity, &members.list[0]);
    for (enum standing wanted = MEMBER; wanted <= LAPSED; wanted++) {
        for (uint32_t i = 0; i < world->identity_count; i++) {
            if (i != machine->identity && machine->log.identities[i].standing == wanted)
                describe(world, machine, i, &members.list[members.count++]);
        }
    }
    keys_members(machine->core, &members, world->now);
}

void world_refresh(struct world *world, uint32_t m)
{
    refresh(world, &world->machines[m]);
}

/* ---- updates ---- */

static void post(struct world *world, const struct machine *machine,
                 const struct keys_update *update)
{
    static uint8_t bytes[WIRE_KEYS_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    uint32_t to = update->to.bytes[0] - 1U;
    const struct machine *other = &world->machines[machine->log.identities[to].machine];
    bool helps = !KEYS_NONE(&update->message->answer) || update->message->sent_count > 0 ||
                 !KEYS_NONE(&update->message->attestation.delivered_key.helper);
    WORLD_CHECK(world, machine->log.identities[to].standing == MEMBER);
    WORLD_CHECK(world, !helps || !other->old);
    WORLD_CHECK(world, !helps || !machine->log.identities[to].rented);
    WORLD_CHECK(world, !helps || other->site != THIEF || !other->on);
    WORLD_CHECK(world, wire_keys_encode(update->message, &writer) == PPN_OK);
    world->sent++;
    if (other->old || ppn_random_below(&world->random, 100) < world->loss_percent)
        return;
    WORLD_CHECK(world, world->letter_count < LETTERS);
    struct letter *letter = &world->letters[world->letter_count++];
    *letter = (struct letter){machine->identity, to, writer.size, malloc(writer.size)};
    memcpy(letter->bytes, bytes, writer.size);
}

void world_turn(struct world *world, uint32_t m)
{
    struct machine *machine = &world->machines[m];
    struct keys_update update;
    for (uint32_t count = 0; keys_next(machine->core, world->now, &update); count++) {
        WORLD_CHECK(world, count < 4 * IDENTITIES);
        if (world->watch != NULL)
            world->watch(m, &update);
        if (update.kind == KEYS_DO_QUOTE) {
            WORLD_CHECK(world, !machine->is_quoting);
            machine->is_quoting = true;
            machine->nonce = update.nonce;
            machine->quoted_at = ppn_after(world->now, ppn_ms(machine->tpm.delay_ms));
        } else if (update.kind == KEYS_DO_WRITE) {
            machine->writing = update.stored;
            machine->written_at =
                ppn_after(world->now, ppn_ms((int64_t)ppn_random_below(&world->random, 150)));
        } else if (update.kind == KEYS_DO_SEND) {
            post(world, machine, &update);
        } else if (update.kind == KEYS_DO_OPEN) {
            WORLD_CHECK(world, is_key_of(world, keys_settings(machine->core), update.secret));
            WORLD_CHECK(world, !machine->log.identities[machine->identity].rented);
            machine->opened++;
        } else if (update.kind == KEYS_DO_REFUSE) {
            machine->why = update.why;
            machine->refused++;
        } else if (update.kind == KEYS_DO_FINISH) {
            machine->error = update.error;
            machine->finished++;
        }
        machine->forgot += update.kind == KEYS_DO_FORGET;
    }
    if (world->watch != NULL)
        world->watch(m, NULL);
    struct ppn_duration pause = keys_pause(machine->core, world->now);
    if (pause.ns != 0)
        machine->tick_at = ppn_earlier(machine->tick_at, ppn_after(world->now, pause));
}

static void deliver(struct world *world)
{
    static struct keys_message message;
    uint32_t count = world->letter_count;
    for (uint32_t i = 0; i < count; i++) {
        struct letter letter = world->letters[i];
        uint32_t m = world->log.identities[letter.to].machine;
        struct machine *machine = &world->machines[m];
        struct ppn_node_id from = id_of(letter.from);
        uint32_t sender = world->log.identities[letter.from].machine;
        if (machine->on && machine->identity == letter.to &&
            machine->cut_off == world->machines[sender].cut_off) {
            WORLD_CHECK(world,
                        wire_keys_decode(ppn_slice(letter.bytes, letter.size), &message) == PPN_OK);
            if (world->intercept != NULL)
                world->intercept(sender, m, &message);
            refresh(world, machine);
            keys_receive(machine->core, &from, &message, world->now);
            world_turn(world, m);
        }
        free(letter.bytes);
    }
    world->letter_count -= count;
    memmove(world->letters, world->letters + count, world->letter_count * sizeof(struct letter));
}

static void live(struct world *world, uint32_t m)
{
    struct machine *machine = &world->machines[m];
    bool status = machine->log.length != world->log.length && machine->site != THIEF &&
                  ppn_random_below(&world->random, 10) == 0;
    if (status) {
        machine->log = world->log;
        refresh(world, machine);
    }
    if (machine->is_quoting && ppn_due(machine->quoted_at, world->now)) {
        machine->is_quoting = false;
        keys_quoted(machine->core, tpm_quote(&machine->tpm, &machine->nonce), world->now);
        world_turn(world, m);
    }
    if (machine->writing != NULL && ppn_due(machine->written_at, world->now)) {
        if (world->crash_percent != 0 &&
            ppn_random_below(&world->random, 100) < world->crash_percent) {
            world_cut_power(world, m);
            return;
        }
        if (!machine->full)
            put_on_disk(world, machine);
        machine->writing = NULL;
        keys_written(machine->core, machine->full ? PPN_ERROR_NO_SPACE : PPN_OK, world->now);
        world_turn(world, m);
    }
    if (status || ppn_due(machine->tick_at, world->now)) {
        machine->tick_at = PPN_NEVER;
        refresh(world, machine);
        world_turn(world, m);
    }
}

void world_run(struct world *world, int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        world->now = ppn_after(world->now, ppn_ms(STEP_MS));
        deliver(world);
        for (uint32_t m = 0; m < MACHINES; m++) {
            if (world->machines[m].on && !world->machines[m].old)
                live(world, m);
        }
    }
}

/* ---- machines ---- */

static void tell_liveness(struct world *world)
{
    for (uint32_t m = 0; m < MACHINES; m++)
        world->machines[m].tick_at = world->now;
}

void world_start(struct world *world, uint32_t m)
{
    struct machine *machine = &world->machines[m];
    struct keys_random seed;
    if (machine->on)
        return;
    struct keys_stored stored = world_disk(world, m);
    for (size_t i = 0; i < sizeof(seed.seed); i++)
        seed.seed[i] = (uint8_t)ppn_random_u64(&world->random);
    keys_init(machine->core, machine->disk_size != 0 ? &stored : NULL, false, &seed);
    if (world->sealing) {
        struct attest_boot boot = tpm_claim(&machine->tpm);
        keys_attest(machine->core, tpm_verify, &boot);
    }
    machine->starts++;
    machine->on = true;
    machine->arrived_at = world->now;
    refresh(world, machine);
    tell_liveness(world);
}

void world_cut_off(struct world *world, uint32_t m, bool cut_off)
{
    world->machines[m].cut_off = cut_off;
    tell_liveness(world);
}

void world_cut_power(struct world *world, uint32_t m)
{
    struct machine *machine = &world->machines[m];
    if (machine->writing != NULL && !machine->full && ppn_random_below(&world->random, 2) == 0)
        put_on_disk(world, machine);
    machine->writing = NULL;
    machine->on = machine->is_quoting = false;
    tell_liveness(world);
}

void world_carry(struct world *world, uint32_t m, enum site site)
{
    world_cut_power(world, m);
    world_run(world, 60000);
    world->machines[m].site = site;
    world_start(world, m);
}

void world_rejoin(struct world *world, uint32_t m)
{
    WORLD_CHECK(world, world->identity_count < IDENTITIES);
    world_cut_power(world, m);
    world->machines[m].identity = world->identity_count++;
    world->log.identities[world->machines[m].identity].machine = m;
}

uint32_t world_plug(struct world *world, enum site site)
{
    uint32_t m = 0;
    while (m < MACHINES - 1 && world->machines[m].exists)
        m++;
    WORLD_CHECK(world, !world->machines[m].exists);
    world->machines[m] =
        (struct machine){.exists = true, .site = site, .core = malloc(keys_size())};
    world->machines[m].tpm.runs.parts[PART_TPM] = (uint8_t)(m + 1);
    world_rejoin(world, m);
    return m;
}

void world_set_standing(struct world *world, uint32_t identity, enum standing standing)
{
    world->log.identities[identity].standing = standing;
    world->log.length++;
}

void world_admit(struct world *world, uint32_t m, bool rented, uint32_t replaces, uint32_t at)
{
    uint32_t identity = world->machines[m].identity;
    struct ppn_node_id id = id_of(identity);
    world->log.identities[identity].rented = rented;
    world->log.identities[identity].first =
        replaces == IDENTITIES ? identity : world->log.identities[replaces].first;
    world_set_standing(world, identity, MEMBER);
    if (replaces != IDENTITIES)
        world_set_standing(world, replaces, REVOKED);
    world->machines[m].log = world->log;
    if (at == MACHINES || !world->machines[at].on)
        return;
    world->machines[at].log = world->log;
    refresh(world, &world->machines[at]);
    keys_admitted(world->machines[at].core, &id, world->now);
}

uint32_t world_join(struct world *world, enum site site, bool rented, uint32_t at)
{
    uint32_t m = world_plug(world, site);
    world_admit(world, m, rented, IDENTITIES, at);
    world_start(world, m);
    return m;
}

static struct world *create(uint64_t seed, uint32_t own, bool sealing)
{
    struct world *world = calloc(1, sizeof(*world));
    WORLD_CHECK(world, sodium_init() >= 0);
    world->seed = seed;
    world->now.ns = ppn_seconds(1000).ns;
    ppn_random_init(&world->random, seed);
    world->sealing = sealing;
    world->phrase = world->phrases[world_new_phrase(world)];
    for (uint32_t site = 0; site < SITES; site++)
        world->routers[site] = world->addresses[site] = (uint8_t)(site + 1);
    for (uint32_t i = 0; i < own; i++)
        world_join(world, OFFICE, false, MACHINES);
    world_run(world, 5000);
    return world;
}

struct world *world_new(uint64_t seed, uint32_t own)
{
    return create(seed, own, false);
}

struct world *world_new_sealing(uint64_t seed, uint32_t own)
{
    return create(seed, own, true);
}

void world_free(struct world *world)
{
    for (uint32_t m = 0; m < MACHINES; m++)
        free(world->machines[m].core);
    for (uint32_t i = 0; i < world->letter_count; i++)
        free(world->letters[i].bytes);
    free(world);
}

/* ---- people ---- */

bool world_opens(struct world *world, uint32_t m)
{
    struct machine *machine = &world->machines[m];
    struct ppn_instant limit = ppn_after(world->now, ppn_seconds(KEYS_ROUND_S + 1));
    machine->opened = machine->refused = 0;
    refresh(world, machine);
    keys_want(machine->core);
    world_turn(world, m);
    while (machine->opened + machine->refused == 0 && !ppn_due(limit, world->now))
        world_run(world, STEP_MS);
    WORLD_CHECK(world, machine->opened + machine->refused == 1);
    return machine->opened == 1;
}

enum ppn_error world_finish(struct world *world, uint32_t m, enum ppn_error error)
{
    struct machine *machine = &world->machines[m];
    struct ppn_instant limit = ppn_after(world->now, ppn_seconds(KEYS_ROUND_S + KEYS_SPREAD_S + 1));
    if (error != PPN_OK)
        return error;
    machine->finished = 0;
    world_turn(world, m);
    while (machine->finished == 0 && !ppn_due(limit, world->now))
        world_run(world, STEP_MS);
    WORLD_CHECK(world, machine->finished == 1);
    return machine->error;
}

enum ppn_error world_switch_on(struct world *world, uint32_t m)
{
    refresh(world, &world->machines[m]);
    return world_finish(world, m,
                        keys_switch_on(world->machines[m].core, &world->phrase, true, world->now));
}

enum ppn_error world_name_helper(struct world *world, uint32_t m, uint32_t helper)
{
    struct keys_change change = {.sets_helpers = true, .named_count = helper != MACHINES};
    uint32_t culprit;
    if (helper != MACHINES)
        change.named[0] = world_id(world, helper);
    return world_finish(world, m,
                        keys_change(world->machines[m].core, &change, &culprit, world->now));
}

enum ppn_error world_unlock(struct world *world, uint32_t at, uint32_t m)
{
    struct ppn_node_id id = world_id(world, m);
    return world_finish(world, at, keys_unlock(world->machines[at].core, &id, world->now));
}

void world_enter_phrase(struct world *world, uint32_t m)
{
    WORLD_CHECK(world, keys_hold(world->machines[m].core, &world->phrase, world->now) == PPN_OK);
    world_turn(world, m);
}
