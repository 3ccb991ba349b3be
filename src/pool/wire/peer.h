// SPDX-License-Identifier: ISC
#pragma once

/* Frames between members, over TCP on the mesh address. A packet's source address is derived from
 * the node id and identifies the machine. Each side also proves its node key once for each
 * connection, with PROOF (node/peers/peer_proof.h). So frames need no signature.
 *
 *   frame    4-byte length, then [major, kind, stream, payload]
 *   payload  an array, per kind; fields may be appended by a newer minor version
 *
 * Streams. Stream 0 is the connection itself. Every other stream is one exchange: the side that
 * dialled opens odd numbers, the side that accepted even ones, in rising order, each number once. A
 * stream ends with its last answer (see the table), API_END in both directions, or CLOSE.
 *
 * Flow control (API streams): a side may send as many API_DATA bytes as the other granted:
 * WIRE_API_WINDOW at first, then API_WINDOW adds. More is a protocol error: CLOSE of the stream.
 * Other answers are bounded by one frame.
 *
 * An unknown kind is skipped on stream 0 and answered with CLOSE(unsupported) elsewhere, so that a
 * newer node can try new kinds. Any other frame before HELLO and PROOF, a wrong PROOF, or a HELLO
 * whose range does not contain our major version, close the connection. */

#include "lib/base/advice_packed.h"
#include "lib/model/facts.h"
#include "lib/model/firmware.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/name.h"
#include "lib/model/publication.h"
#include "lib/base/slice.h"

enum {
    WIRE_PEER_MAJOR = 1,
    WIRE_FRAME_PREFIX = 4 /* size of the length field; see lib/os/os_frames.h */
};

/* Which side may send a kind of frame. Every peer is a member. The API and the cores check its
 * rights (for example, the origin of a fleet message must be its sender). */
enum wire_peer_rule {
    WIRE_RULE_CONNECTION, /* stream 0, either side */
    WIRE_RULE_OPENER,     /* a new stream, by the side that owns its number */
    WIRE_RULE_ANSWERER,   /* an open stream, by the other side */
    WIRE_RULE_EITHER      /* an open stream, both sides */
};

/*  X(KIND, number, rule, fields of the payload)                carries */
#define WIRE_PEER_KINDS(X)                                                                         \
    X(HELLO, 1, CONNECTION, 6)       /* range, name, software, nonce; once, first */               \
    X(PROOF, 11, CONNECTION, 1)      /* the node key's signature over both HELLOs' nonces; once */ \
    X(PING, 2, CONNECTION, 1)        /* token, answered by PONG */                                 \
    X(PONG, 3, CONNECTION, 3)        /* the token, the sender's wall clock, its source */          \
    X(LOG_HEADS, 4, CONNECTION, 1)   /* hashes of the entries without children */                  \
    X(LOG_WANT, 5, CONNECTION, 2)    /* hashes that the sender has, and where to continue */       \
    X(LOG_ENTRIES, 6, CONNECTION, 1) /* a batch, in answer to LOG_WANT */                          \
    X(LOG_PUSH, 7, CONNECTION, 1)    /* a batch of new entries, sent without a request */          \
    X(FLEET, 8, CONNECTION, 1)       /* one fleet message */                                       \
    X(VM_CHANGED, 9, CONNECTION, 1)  /* digest of the sender's VM list, which has just changed */  \
    X(VM_TIMES, 117, CONNECTION, 3)  /* that digest, the sender's clock, its replicas' times */    \
    X(VM_VANISHED, 118, CONNECTION, 1) /* a list of one VM that the receiver has lost */           \
    X(JOIN, 10, CONNECTION, 2)       /* a join request that the sender received */                 \
    X(TRANSFER, 45, CONNECTION, 2)   /* key, tunnel; the connection then belongs to a transfer */  \
    X(VM_LIST_WANT, 16, OPENER, 1)   /* known digest */                                            \
    X(VM_LIST, 17, ANSWERER, 1)      /* ends the stream */                                         \
    X(IMAGE_LIST_WANT, 18, OPENER, 0)                                                              \
    X(IMAGE_LIST, 19, ANSWERER, 1)    /* ends the stream */                                        \
    X(IMAGE_WANT, 20, OPENER, 3)      /* hash, offset, length */                                   \
    X(IMAGE_DATA, 21, ANSWERER, 4)    /* ends the stream */                                        \
    X(IMAGE_NONE, 22, ANSWERER, 2)    /* ends the stream */                                        \
    X(PUBLISH, 23, OPENER, 2)         /* asks to check a publication; if signed, to store it */    \
    X(PUBLISHED, 24, ANSWERER, 1)     /* the same with its address; ends the stream */             \
    X(NAME_CLAIM, 25, OPENER, 2)      /* a VM name, and the request that wants it */               \
    X(NAME_HOLDER, 26, ANSWERER, 2)   /* the name, and the request that has it; ends the stream */ \
    X(OWNERS_PUSH, 40, CONNECTION, 1) /* new ownership records */                                  \
    X(OWNERS_WANT, 41, OPENER, 1)     /* digests of the sender's ownership records */              \
    X(OWNERS, 42, ANSWERER, 1)        /* records that differ; ends the stream */                   \
    X(MOVE, 53, CONNECTION, 1)        /* an order or a status of a move */                         \
    X(MOVE_ASK, 54, OPENER, 1)        /* a question about a move */                                \
    X(MOVE_ANSWER, 55, ANSWERER, 1)   /* ends the stream */                                        \
    X(SHARED, 87, CONNECTION, 1)      /* the record of a shared setting */                         \
    X(SHARED_SUMMARY, 88, CONNECTION, 1) /* which records the sender has */                        \
    X(ALERTS, 91, CONNECTION, 1)         /* what the sender has told, and its own troubles */      \
    X(LEASE, 77, CONNECTION, 1)          /* a question or an answer between the keepers of a VM */ \
    X(REPLICA, 71, CONNECTION, 1)        /* an order or a state of the copy of a VM */             \
    X(METRICS_WANT, 110, OPENER, 0)                                                                \
    X(METRICS, 111, ANSWERER, 1)   /* the latest metrics; ends the stream */                       \
    X(KEYS, 115, CONNECTION, 1)    /* all that concerns the pool's key */                          \
    X(SEALING, 116, CONNECTION, 1) /* the same for the sealing key, with quotes */                 \
    X(API_REQUEST, 32, OPENER, 7)  /* method, path, query, body, flags */                          \
    X(API_HEAD, 33, ANSWERER, 2)   /* status, content type */                                      \
    X(API_DATA, 34, EITHER, 1)     /* body bytes; from the opener only if it set `streaming` */    \
    X(API_END, 35, EITHER, 0)      /* no more body from this side */                               \
    X(API_WINDOW, 36, EITHER, 1)   /* credit */                                                    \
    X(CLOSE, 37, EITHER, 3)        /* error, text, advice; on stream 0 the whole connection */

enum wire_peer_kind {
#define X(name, number, rule, fields) WIRE_PEER_##name = (number),
    WIRE_PEER_KINDS(X)
#undef X
};

enum {
    WIRE_PEER_OVERHEAD = 32, /* length, frame array, major, kind, stream, payload's own headers */
    WIRE_SOFTWARE_MAX = 31,
    WIRE_NONCE_SIZE = 32,
    WIRE_PROOF_SIZE = 64,
    WIRE_LOG_HASHES_MAX = 256,
    WIRE_JOIN_NOTE_MAX = 4096,
    WIRE_IMAGE_CHUNK_MAX = 128 * 1024,
    WIRE_API_PATH_MAX = 512,
    WIRE_API_QUERY_MAX = 1024,
    WIRE_API_CONTENT_TYPE_MAX = 63,
    WIRE_API_BODY_MAX = 160 * 1024, /* inside API_REQUEST; a longer body streams */
    WIRE_API_DATA_MAX = 32 * 1024,
    WIRE_API_WINDOW = 128 * 1024,
    WIRE_CLOSE_TEXT_MAX = 255,
    WIRE_OPAQUE_MAX = PPN_FRAME_MAX - WIRE_PEER_OVERHEAD
};

enum wire_api_method { WIRE_API_GET, WIRE_API_POST, WIRE_API_PUT, WIRE_API_DELETE };

struct wire_hello {
    uint32_t major_min, major_max;
    char name[PPN_NAME_MAX + 1]; /* the sender's admitted name, for logs only */
    char software[WIRE_SOFTWARE_MAX + 1];
    uint64_t boot; /* identifies this start; a new value means that the peer restarted */
    uint8_t nonce[WIRE_NONCE_SIZE]; /* random, new for each connection */
};

struct wire_pong {
    uint64_t token;   /* of the PING */
    uint64_t unix_ms; /* at most INT64_MAX */
    uint32_t source;  /* enum node_clock_source, or a newer one */
};

/* Hashes back to back, size a multiple of PPN_HASH_SIZE; borrowed when decoded. */
struct wire_hashes {
    struct ppn_slice bytes;
};

struct wire_log_want {
    struct wire_hashes has;
    struct ppn_hash after; /* the last entry of the previous answer; zero: none */
};

static inline uint32_t wire_hashes_count(struct wire_hashes hashes)
{
    return (uint32_t)(hashes.bytes.size / PPN_HASH_SIZE);
}

struct ppn_hash wire_hashes_at(struct wire_hashes hashes, uint32_t index);

/* A member forwards each join request to all members, so that the member with the admin key sees
 * it. */
struct wire_join_note {
    struct ppn_slice request; /* admission's join request, 1..WIRE_JOIN_NOTE_MAX bytes, opaque */
    struct ppn_endpoint from; /* the joiner's address, as the sender saw it */
};

struct wire_image_item {
    char name[PPN_NAME_MAX + 1];
    struct ppn_hash hash; /* SHA-256 of the file */
    uint64_t size_bytes;
    uint64_t virtual_bytes;     /* of the disk inside */
    bool has_firmware;          /* false: an older node, or it has not looked at the disk yet */
    enum ppn_firmware firmware; /* BIOS if it is not said */
    uint8_t cd;                 /* enum image_cd; 0 from an older node */
};

struct wire_image_want {
    struct ppn_hash hash;
    uint64_t offset;
    uint32_t length; /* 1..WIRE_IMAGE_CHUNK_MAX */
};

struct wire_image_data {
    struct ppn_hash hash;
    uint64_t offset;
    uint64_t size_bytes;    /* of the whole file */
    struct ppn_slice bytes; /* shorter than requested only at the end of the file */
};

struct wire_image_none {
    struct ppn_hash hash;
    enum ppn_error reason; /* NOT_FOUND, BUSY */
};

/* docs/internals/PROTOCOL.md */
struct wire_transfer {
    struct ppn_hash key;
    bool tunnel; /* false: the dialler pulls a file */
};

enum { WIRE_VM_TIME_SIZE = PPN_REQUEST_ID_SIZE + sizeof(uint64_t) };

/* node/vms/vm_times.h */
struct wire_vm_times {
    uint64_t digest;        /* of the list that the times belong to */
    uint64_t unix_ms;       /* as in a PONG */
    struct ppn_slice times; /* for each VM, its id and its replica_unix_ms */
};

struct wire_name_use {
    char name[PPN_NAME_MAX + 1];
    struct ppn_request_id request;
};

struct wire_api_request {
    enum wire_api_method method;
    struct ppn_slice path;   /* starts with '/', printable ASCII without '?', '#' and space */
    struct ppn_slice query;  /* without '?', printable ASCII */
    struct ppn_slice body;   /* the whole body, or its beginning when streaming */
    uint64_t content_length; /* of the whole body; UINT64_MAX: unknown */
    bool streaming;          /* API_DATA from the opener follows, up to its API_END */
    bool authority;          /* the opener's own asker had it (node/api/sealed.h) */
};

struct wire_api_head {
    uint32_t status; /* 100..599 */
    struct ppn_slice content_type;
};

struct wire_close {
    enum ppn_error reason; /* PPN_OK: done, nothing wrong; an unknown number decodes as REFUSED */
    struct ppn_slice text; /* printable; for people */
    struct ppn_packed_advice advice; /* of that text */
};

/* One frame. All slices are borrowed: from the caller when encoding, from the input when
 * decoding. */
struct wire_peer_frame {
    enum wire_peer_kind kind;
    uint32_t stream;
    bool batched; /* not encoded: the frame may wait a moment to share a packet with others */
    union {
        struct wire_hello hello;
        uint8_t proof[WIRE_PROOF_SIZE];
        uint64_t token; /* PING */
        struct wire_pong pong;
        struct wire_hashes heads; /* LOG_HEADS */
        struct wire_log_want want;
        struct ppn_slice batch;  /* LOG_ENTRIES, LOG_PUSH: pool/wire/log.h */
        struct ppn_slice fleet;  /* pool/wire/fleet.h */
        struct ppn_slice owners; /* OWNERS*: pool/wire/ownership.h */
        struct ppn_slice move;   /* MOVE*: services/move/core/move_codec.h */
        struct ppn_slice shared; /* SHARED*: pool/wire/shared.h */
        struct ppn_slice alerts; /* services/monitor/core/alert_codec.h */
        struct ppn_slice lease;  /* services/failover/core/lease_codec.h */
        struct ppn_slice replica; /* vm/replica/core/replica_codec.h */
        struct ppn_slice metrics; /* services/monitor/core/metrics_codec.h */
        struct ppn_slice keys;    /* pool/wire/keys.h */
        struct wire_join_note join;
        struct wire_transfer transfer;
        uint64_t known_digest;    /* VM_LIST_WANT, VM_CHANGED: digest of a VM list */
        struct ppn_slice vm_list; /* pool/wire/vm.h; empty: known_digest is still current */
        struct wire_vm_times vm_times;
        struct ppn_slice images;  /* wire_image_list_* */
        struct wire_image_want image_want;
        struct wire_image_data image_data;
        struct wire_image_none image_none;
        struct {
            struct ppn_publication publication; /* PUBLISH, PUBLISHED */
            bool makes_public;                  /* PUBLISH: it may replace an internal domain */
        };
        struct wire_name_use name_use; /* NAME_CLAIM, NAME_HOLDER */
        struct wire_api_request api_request;
        struct wire_api_head api_head;
        struct ppn_slice api_data;
        uint32_t window; /* bytes added, 1..WIRE_API_WINDOW */
        struct wire_close close;
    };
};

/* Appends prefix and frame. Asserts on a frame that breaks a limit above; PPN_ERROR_TOO_BIG when
 * the writer is too small (PPN_FRAME_MAX + WIRE_FRAME_PREFIX always is enough). */
enum ppn_error wire_peer_encode(const struct wire_peer_frame *frame,
                                struct ppn_writer *writer) PPN_CHECK;

/* One frame without its prefix. PPN_ERROR_VERSION: another major; PPN_ERROR_UNSUPPORTED: an unknown
 * kind (frame->stream is set, frame->kind holds its number); PPN_ERROR_INVALID, PPN_ERROR_TOO_BIG:
 * the peer is broken, close the connection. Opaque payloads are not checked. */
enum ppn_error wire_peer_decode(struct ppn_slice bytes, struct wire_peer_frame *frame) PPN_CHECK;

/* Whether a decoded frame may come from the peer: `peer_dialled` says which side it is,
 * `stream_open` whether our table holds frame->stream. PPN_ERROR_INVALID: close the connection. */
enum ppn_error wire_peer_check(const struct wire_peer_frame *frame, bool peer_dialled,
                               bool stream_open) PPN_CHECK;

enum wire_peer_rule wire_peer_rule(enum wire_peer_kind kind);

/* IMAGE_LIST's payload: [1, [[name, hash, size, virtual size, firmware or nil]...]]. */
enum { WIRE_IMAGE_LIST_MAX = 48 * 1024 };
enum ppn_error wire_image_list_encode(const struct wire_image_item *items, uint32_t count,
                                      struct ppn_writer *writer) PPN_CHECK;
enum ppn_error wire_image_list_decode(struct ppn_slice bytes, struct wire_image_item *items,
                                      uint32_t capacity, uint32_t *count) PPN_CHECK;
