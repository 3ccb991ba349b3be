// SPDX-License-Identifier: ISC
#pragma once

/* The join channel: how a machine that is not yet in the mesh talks to one that is, over TCP on the
 * public port. A pure state machine: bytes in, bytes out; keys, randomness and the decision "we are
 * under load" come from the caller. The protocol follows SIGMA-I (Krawczyk 2003) and uses
 * libsodium.
 *
 *   client                                   server
 *   HELLO  magic, version, e_c, cookie  ->
 *                                       <-   COOKIE cookie                    only under load
 *   HELLO  again, with the cookie       ->
 *                                       <-   ANSWER magic, version, e_s, then at once record 1:
 *                                            PROOF(id_s, network, signature_s)
 *   record 1: PROOF(id_c, network,      ->
 *                   signature_c)
 *   records                            <->   records
 *
 *   shared       X25519(e_c, e_s); an all-zero result is refused
 *   transcript   h  = BLAKE2b-256("ppn-join-transcript-1" || HELLO without cookie || ANSWER)
 *   keys         BLAKE2b-448 keyed with shared over ("ppn-join-keys-1" || direction || h) gives the
 *                32-byte key and 24-byte header of one secretstream; the two directions differ
 *   signature_s  Ed25519 over ("ppn-join-server-1" || h || network || id_s)
 *   signature_c  Ed25519 over ("ppn-join-client-1" || h || network || id_s || id_c)
 *   record       4-byte big-endian size, then crypto_secretstream_xchacha20poly1305 of one message
 *                with the 4 bytes as additional data; the final tag ends a direction
 *
 * Security properties:
 * - A passive observer learns no node id and no network id, because the proofs are encrypted. An
 *   attacker who answers instead of the seed learns the joiner's id. But if the joiner expects
 *   another network (a token names the network), it closes before its own proof.
 * - Both ephemeral keys are wiped. So a node key that is stolen later decrypts no recorded session.
 * - Replay fails: the server uses a new e_s each time, so a recorded proof has the wrong h.
 * - Reflection fails: the two roles sign with different labels and encrypt with different keys.
 *   Both sides refuse e_s == e_c and id_s == id_c.
 * - Identity misbinding fails: each proof names its signer, and the client's also names the server.
 * - Truncation is detected: if TCP ends before the final tag, the caller treats this as
 *   PPN_ERROR_CLOSED. The counter of secretstream detects dropped or reordered records.
 * - Under load, the server does no public-key work and holds only this struct until it has checked
 *   the cookie. The cookie is a keyed hash of the source address, so the server does not store it.
 *   It is valid for one to two minutes, also on later connections.
 *
 * The server proves its node key, not its membership. So a joiner without a token shows both ids to
 * the user. When it has the log, the caller must check that the genesis hashes to the network id
 * and that id_s is a member.
 *
 *   what goes wrong                              code         what to do
 *   not our protocol, broken size or proof       INVALID      close
 *   a record over the buffer                     TOO_BIG      close
 *   major version not shared                     VERSION      close; update the older machine
 *   a proof or record does not verify            SIGNATURE    close; a man in the middle
 *   the network is not the expected one          CONFLICT     close; wrong address or network
 *   server too busy                              BUSY         try again later
 *   used after an error or the end               CLOSED       close */

#include "lib/base/id.h"
#include "lib/base/slice.h"

enum {
    WIRE_CHANNEL_MAJOR = 1,
    WIRE_CHANNEL_MESSAGE_MAX = 64 * 1024,
    WIRE_CHANNEL_OVERHEAD = 4 + 17, /* size prefix and the overhead of secretstream */
    WIRE_CHANNEL_RECORD_MAX = WIRE_CHANNEL_MESSAGE_MAX + WIRE_CHANNEL_OVERHEAD,
    WIRE_CHANNEL_COOKIE_SIZE = 16,
    WIRE_CHANNEL_HANDSHAKE_MAX = 256, /* output of any step before READY */
    WIRE_CHANNEL_SECRET_KEY_SIZE = 64
};

enum wire_channel_role { WIRE_CHANNEL_CLIENT, WIRE_CHANNEL_SERVER };

struct wire_channel_config {
    enum wire_channel_role role;
    struct ppn_node_id self;
    const uint8_t *secret_key; /* libsodium's 64-byte Ed25519 form; borrowed until READY */
    uint8_t randomness[32];  /* fresh from the caller for each channel; becomes the ephemeral key */
    struct ppn_hash network; /* server: its own; client: the pinned one, or zero */

    /* client */
    uint8_t cookie[WIRE_CHANNEL_COOKIE_SIZE]; /* of an earlier COOKIE from this server, or zero */

    /* server */
    bool cookie_required; /* set under load */
    uint8_t cookie_secrets[2]
                          [32]; /* present and previous; the caller makes a new one each minute */
    uint8_t source[16];         /* the client's IP address, IPv4 mapped */

    /* Holds one record; longer ones are refused. A server needs far less than a client. */
    uint8_t *buffer;
    size_t buffer_size; /* >= WIRE_CHANNEL_HANDSHAKE_MAX */
};

/* For the buffer of a server: its clients only send join messages. */
enum { WIRE_CHANNEL_SERVER_BUFFER = 16 * 1024 };

enum wire_channel_event_kind {
    WIRE_CHANNEL_NOTHING, /* no event yet: more bytes are needed */
    WIRE_CHANNEL_READY,   /* the peer's node key is proven */
    WIRE_CHANNEL_MESSAGE,
    WIRE_CHANNEL_ENDED /* the peer sent its last record, which may hold a message */
};

struct wire_channel_event {
    enum wire_channel_event_kind kind;
    struct ppn_node_id peer;  /* READY */
    struct ppn_hash network;  /* READY: the network id from the server */
    struct ppn_slice message; /* MESSAGE, ENDED; borrowed from the buffer until the next call */
};

/* Only wire uses the fields. They are public so that the caller can allocate the struct. Never copy
 * it. */
struct wire_channel {
    struct wire_channel_config config;
    int state;
    bool cookie_seen;
    bool sent_final;
    size_t have;
    uint8_t ephemeral_secret[32];
    uint8_t ephemeral_public[32];
    uint8_t peer_ephemeral[32];
    uint8_t transcript[32];
    uint8_t push[52]; /* crypto_secretstream_xchacha20poly1305_state */
    uint8_t pull[52];
    struct ppn_node_id peer;
    struct ppn_hash network;
};

/* A client's HELLO goes to `out`; a server writes nothing. `out` holds at least
 * WIRE_CHANNEL_HANDSHAKE_MAX free bytes (here and in wire_channel_receive). */
enum ppn_error wire_channel_init(struct wire_channel *channel,
                                 const struct wire_channel_config *config,
                                 struct ppn_writer *out) PPN_CHECK;

/* Reads from *bytes up to the first event, and advances *bytes. Call it again while bytes are left.
 * Send `out` to the peer even after an error: a server reports its version there. After an error
 * every call returns PPN_ERROR_CLOSED. */
enum ppn_error wire_channel_receive(struct wire_channel *channel, struct ppn_slice *bytes,
                                    struct ppn_writer *out,
                                    struct wire_channel_event *event) PPN_CHECK;

/* Only after READY. Appends one record of message.size + WIRE_CHANNEL_OVERHEAD bytes. `final`: the
 * last message of this direction. */
enum ppn_error wire_channel_send(struct wire_channel *channel, struct ppn_slice message, bool final,
                                 struct ppn_writer *out) PPN_CHECK;

/* The cookie that a COOKIE answer gave to a client; zero when there was none. */
void wire_channel_cookie(const struct wire_channel *channel,
                         uint8_t cookie[static WIRE_CHANNEL_COOKIE_SIZE]);

/* Writes the "busy" answer, which needs no channel. A full server sends it and then closes. */
void wire_channel_busy(struct ppn_writer *out);

/* Erases every key. The struct may then be used for another wire_channel_init. */
void wire_channel_wipe(struct wire_channel *channel);
