// SPDX-License-Identifier: ISC
#include "pool/wire/path.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"

enum {
    OFFSET_VERSION = 1,
    OFFSET_KIND = 2,
    OFFSET_FLAGS = 3,
    OFFSET_SENDER = 4,
    OFFSET_RECIPIENT = 12,
    OFFSET_COUNTER = 20,
    OFFSET_NONCE = 28,
    ENDPOINT_SIZE = 18,
    BODY_MAX = 2 + 2 + ENDPOINT_SIZE
};

_Static_assert(OFFSET_NONCE + 8 == WIRE_PATH_HEADER_SIZE, "the header is the sum of its fields");
_Static_assert(WIRE_PATH_HEADER_SIZE + BODY_MAX + WIRE_PATH_MAC_SIZE <= WIRE_PATH_SIZE_MIN,
               "every kind fits into the shortest packet");
_Static_assert(WIRE_PATH_KEY_SIZE == crypto_scalarmult_BYTES &&
                   WIRE_PATH_KEY_SIZE == crypto_generichash_BYTES,
               "keys are hashes of shared secrets");
_Static_assert(WIRE_PATH_MAC_SIZE == crypto_generichash_BYTES_MIN, "BLAKE2b-128");

static void hash_text(crypto_generichash_state *state, const char *text)
{
    (void)crypto_generichash_update(state, (const uint8_t *)text, strlen(text));
}

uint64_t wire_path_tag(const struct ppn_hash *network, const struct ppn_node_id *node)
{
    crypto_generichash_state state;
    uint8_t hash[PPN_HASH_SIZE];
    (void)crypto_generichash_init(&state, NULL, 0, sizeof(hash));
    hash_text(&state, "ppn-path-tag-1");
    (void)crypto_generichash_update(&state, network->bytes, sizeof(network->bytes));
    (void)crypto_generichash_update(&state, node->bytes, sizeof(node->bytes));
    (void)crypto_generichash_final(&state, hash, sizeof(hash));
    return ppn_read_u64(hash);
}

enum ppn_error wire_path_key(const struct ppn_hash *network, const uint8_t secret_key[static 64],
                             const struct ppn_node_id *self, const struct ppn_node_id *peer,
                             struct wire_path_key *key)
{
    crypto_generichash_state state;
    uint8_t secret[crypto_scalarmult_SCALARBYTES], public_key[crypto_scalarmult_BYTES];
    uint8_t shared[crypto_scalarmult_BYTES];
    bool lower = ppn_node_id_compare(self, peer) < 0;
    const struct ppn_node_id *first = lower ? self : peer, *second = lower ? peer : self;
    enum ppn_error error = PPN_ERROR_INVALID;
    if (crypto_sign_ed25519_pk_to_curve25519(public_key, peer->bytes) == 0 &&
        crypto_sign_ed25519_sk_to_curve25519(secret, secret_key) == 0 &&
        crypto_scalarmult(shared, secret, public_key) == 0) {
        (void)crypto_generichash_init(&state, shared, sizeof(shared), sizeof(key->bytes));
        hash_text(&state, "ppn-path-1");
        (void)crypto_generichash_update(&state, network->bytes, sizeof(network->bytes));
        (void)crypto_generichash_update(&state, first->bytes, sizeof(first->bytes));
        (void)crypto_generichash_update(&state, second->bytes, sizeof(second->bytes));
        (void)crypto_generichash_final(&state, key->bytes, sizeof(key->bytes));
        error = PPN_OK;
    }
    sodium_memzero(secret, sizeof(secret));
    sodium_memzero(shared, sizeof(shared));
    sodium_memzero(&state, sizeof(state));
    return error;
}

void wire_path_relay_key(const struct wire_path_key *pair, struct wire_path_key *key)
{
    static const char text[] = "ppn-relay-1";
    (void)crypto_generichash(key->bytes, sizeof(key->bytes), (const uint8_t *)text,
                             sizeof(text) - 1, pair->bytes, sizeof(pair->bytes));
}

static void mac(struct ppn_slice bytes, const struct wire_path_key *key,
                uint8_t out[static WIRE_PATH_MAC_SIZE])
{
    (void)crypto_generichash(out, WIRE_PATH_MAC_SIZE, bytes.data, bytes.size, key->bytes,
                             sizeof(key->bytes));
}

bool wire_path_peek(struct ppn_slice datagram, uint64_t *sender, uint64_t *recipient)
{
    if (datagram.size < WIRE_PATH_SIZE_MIN || datagram.size > WIRE_PATH_SIZE_MAX ||
        datagram.data[0] != WIRE_PATH_MAGIC || datagram.data[OFFSET_VERSION] != WIRE_PATH_VERSION)
        return false;
    *sender = ppn_read_u64(datagram.data + OFFSET_SENDER);
    *recipient = ppn_read_u64(datagram.data + OFFSET_RECIPIENT);
    return true;
}

/* One description of a packet serves both directions, as in pool/wire/codec.h: each call writes its
 * field to `out`, or reads it from `in` if `out` is NULL. The size was checked before: the shortest
 * packet has room for every body. */
struct cursor {
    struct ppn_writer *out;
    const uint8_t *in;
};

static void u8(struct cursor *c, uint8_t *value)
{
    if (c->out)
        ppn_write_u8(c->out, *value);
    else
        *value = *c->in++;
}

static void u16(struct cursor *c, uint16_t *value)
{
    uint8_t high = (uint8_t)(*value >> 8), low = (uint8_t)*value;
    u8(c, &high);
    u8(c, &low);
    if (!c->out)
        *value = (uint16_t)(high << 8 | low);
}

static void u64(struct cursor *c, uint64_t *value)
{
    if (c->out) {
        ppn_write_u64(c->out, *value);
    } else {
        *value = ppn_read_u64(c->in);
        c->in += sizeof(*value);
    }
}

static void endpoint(struct cursor *c, struct ppn_endpoint *endpoint)
{
    for (size_t i = 0; i < sizeof(endpoint->address); i++)
        u8(c, &endpoint->address[i]);
    u16(c, &endpoint->port);
}

static bool is_vpn_bind(const struct wire_path_packet *packet)
{
    return packet->kind == WIRE_PATH_BIND && packet->bind.node == WIRE_PATH_VPN_TAG;
}

static bool mac1_key(struct cursor *c, struct wire_path_packet *packet)
{
    _Static_assert(WIRE_PATH_HEADER_SIZE + sizeof(packet->bind) + WIRE_PATH_MAC_SIZE ==
                       WIRE_PATH_SIZE_VPN,
                   "the key fits");
    if (packet->size < WIRE_PATH_SIZE_VPN)
        return false;

    for (size_t i = 0; i < sizeof(packet->bind.mac1_key); i++)
        u8(c, &packet->bind.mac1_key[i]);
    return true;
}

/* False: a kind that this version does not know, or a BIND for the VPN that is too short. */
static bool fields(struct cursor *c, struct wire_path_packet *packet)
{
    u64(c, &packet->sender);
    u64(c, &packet->recipient);
    u64(c, &packet->counter);
    u64(c, &packet->nonce);
    switch (packet->kind) {
    case WIRE_PATH_PING:
        return true;
    case WIRE_PATH_PONG:
        endpoint(c, &packet->pong.observed);
        u16(c, &packet->pong.size);
        u8(c, &packet->pong.missed);
        return true;
    case WIRE_PATH_BIND:
    case WIRE_PATH_MAILBOX:
        u64(c, &packet->bind.node);
        return !is_vpn_bind(packet) || mac1_key(c, packet);
    case WIRE_PATH_BOUND:
        u16(c, &packet->bound.port);
        u16(c, &packet->bound.lifetime_s);
        endpoint(c, &packet->bound.observed);
        return true;
    case WIRE_PATH_MAILBOX_IS:
        u16(c, &packet->mailbox_is.port);
        return true;
    case WIRE_PATH_STALE:
        u64(c, &packet->stale.counter);
        return true;
    }
    return false;
}

enum ppn_error wire_path_encode(const struct wire_path_packet *packet,
                                const struct wire_path_key *key, struct ppn_writer *writer)
{
    static const uint8_t zeros[64];
    PPN_ASSERT(packet->kind >= WIRE_PATH_PING && packet->kind <= WIRE_PATH_KIND_MAX);
    size_t largest = wire_path_is_request(packet->kind) ? WIRE_PATH_SIZE_MAX : WIRE_PATH_SIZE_MIN;
    size_t smallest = is_vpn_bind(packet) ? WIRE_PATH_SIZE_VPN : WIRE_PATH_SIZE_MIN;
    if (packet->size < smallest || packet->size > largest)
        return PPN_ERROR_INVALID;
    if (writer->overflow || writer->capacity - writer->size < packet->size)
        return PPN_ERROR_NO_SPACE;
    size_t start = writer->size, end = start + packet->size - WIRE_PATH_MAC_SIZE;
    ppn_write_u8(writer, WIRE_PATH_MAGIC);
    ppn_write_u8(writer, WIRE_PATH_VERSION);
    ppn_write_u8(writer, (uint8_t)packet->kind);
    ppn_write_u8(writer, 0);
    if (!fields(&(struct cursor){.out = writer}, (struct wire_path_packet *)packet))
        PPN_UNREACHABLE();
    while (writer->size < end) {
        size_t missing = end - writer->size;
        ppn_write(writer, ppn_slice(zeros, missing < sizeof(zeros) ? missing : sizeof(zeros)));
    }
    uint8_t code[WIRE_PATH_MAC_SIZE];
    mac(ppn_slice(writer->data + start, end - start), key, code);
    ppn_write(writer, ppn_slice(code, sizeof(code)));
    PPN_ASSERT(!writer->overflow && writer->size - start == packet->size);
    return PPN_OK;
}

enum ppn_error wire_path_decode(struct ppn_slice datagram, const struct wire_path_key *key,
                                struct wire_path_packet *packet)
{
    uint8_t code[WIRE_PATH_MAC_SIZE];
    *packet = (struct wire_path_packet){0};
    if (datagram.size < WIRE_PATH_SIZE_MIN || datagram.data[0] != WIRE_PATH_MAGIC)
        return PPN_ERROR_INVALID;
    if (datagram.size > WIRE_PATH_SIZE_MAX)
        return PPN_ERROR_TOO_BIG;
    if (datagram.data[OFFSET_VERSION] != WIRE_PATH_VERSION)
        return PPN_ERROR_VERSION;
    size_t end = datagram.size - WIRE_PATH_MAC_SIZE;
    mac(ppn_slice(datagram.data, end), key, code);
    if (sodium_memcmp(code, datagram.data + end, sizeof(code)) != 0)
        return PPN_ERROR_SIGNATURE;
    struct cursor cursor = {.in = datagram.data + OFFSET_SENDER};
    struct wire_path_packet read = {.kind = (enum wire_path_kind)datagram.data[OFFSET_KIND]};
    read.size = (uint16_t)datagram.size;
    if (datagram.data[OFFSET_FLAGS] != 0 || !fields(&cursor, &read) ||
        (!wire_path_is_request(read.kind) && read.size != WIRE_PATH_SIZE_MIN))
        return PPN_ERROR_INVALID;
    for (const uint8_t *byte = cursor.in; byte < datagram.data + end; byte++) {
        if (*byte != 0)
            return PPN_ERROR_INVALID;
    }
    *packet = read;
    return PPN_OK;
}

enum { CALL_KIND = 16, CALL_MOVED = 1 };

void wire_path_probe_request_encode(bool moved, uint8_t bytes[static WIRE_PATH_PROBE_REQUEST_SIZE])
{
    bytes[0] = WIRE_PATH_MAGIC;
    bytes[OFFSET_VERSION] = WIRE_PATH_VERSION;
    bytes[OFFSET_KIND] = CALL_KIND;
    bytes[OFFSET_FLAGS] = moved ? CALL_MOVED : 0;
}

enum ppn_error wire_path_probe_request_decode(struct ppn_slice datagram, bool *moved)
{
    const uint8_t *bytes = datagram.data;
    if (datagram.size != WIRE_PATH_PROBE_REQUEST_SIZE || bytes[0] != WIRE_PATH_MAGIC ||
        bytes[OFFSET_VERSION] != WIRE_PATH_VERSION || bytes[OFFSET_KIND] != CALL_KIND ||
        (bytes[OFFSET_FLAGS] & ~CALL_MOVED) != 0)
        return PPN_ERROR_INVALID;
    *moved = bytes[OFFSET_FLAGS] == CALL_MOVED;
    return PPN_OK;
}
