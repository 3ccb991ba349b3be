// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>

#include "node/mesh/relay.h"
#include "node/pool/pool.h"
#include "pool/wire/path.h"

static struct node_pool pool;

static void setup(void)
{
    const uint8_t seed[crypto_sign_SEEDBYTES] = {1};
    cr_assert(sodium_init() >= 0);
    crypto_sign_seed_keypair(pool.identity.id.bytes, pool.identity.secret_key, seed);
}

Test(relay_key, a_member_computes_the_same_key, .init = setup)
{
    uint8_t seed[crypto_sign_SEEDBYTES] = {2}, secret[crypto_sign_SECRETKEYBYTES];
    struct ppn_node_id id;
    struct wire_path_key pair, theirs, ours;
    crypto_sign_seed_keypair(id.bytes, secret, seed);
    cr_assert_eq(wire_path_key(&pool.network, secret, &id, &pool.identity.id, &pair), PPN_OK);
    wire_path_relay_key(&pair, &theirs);
    node_relay_key(&pool, &id, &ours);
    cr_assert_arr_eq(ours.bytes, theirs.bytes, sizeof(ours.bytes));
}

Test(relay_key, an_invalid_id_gets_a_random_key, .init = setup)
{
    const struct ppn_node_id invalid = {{1}}; /* the neutral point of the curve */
    struct wire_path_key one, two;
    node_relay_key(&pool, &invalid, &one);
    node_relay_key(&pool, &invalid, &two);
    cr_assert_arr_neq(one.bytes, two.bytes, sizeof(one.bytes));
}
