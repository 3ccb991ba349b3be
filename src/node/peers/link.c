// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "node/peers/peer_proof.h"
#include "node/peers/peers_internal.h"
#include "lib/os/os_frames.h"
#include "lib/os/os_random.h"
#include "ppn_version.h"

enum { LENGTH = sizeof(uint32_t), HELD_MAX = 2 * PPN_FRAME_MAX };

/* Sends the frame, or holds it until the peer's proof arrives. */
static enum ppn_error queue(struct node_link *link, struct ppn_slice frame, bool batched)
{
    uint32_t size = (uint32_t)frame.size;
    if (link->proven)
        return batched ? os_frames_send_batched(link->frames, frame)
                       : os_frames_send(link->frames, frame);
    if (link->held_size + LENGTH + frame.size > HELD_MAX)
        return PPN_ERROR_FULL;
    uint8_t *held = realloc(link->held, link->held_size + LENGTH + frame.size);
    if (held == NULL)
        return PPN_ERROR_NO_MEMORY;
    memcpy(held + link->held_size, &size, LENGTH);
    memcpy(held + link->held_size + LENGTH, frame.data, frame.size);
    link->held = held;
    link->held_size += LENGTH + frame.size;
    return PPN_OK;
}

enum ppn_error node_link_send(struct node_link *link, const struct wire_peer_frame *frame)
{
    struct node_peers *peers = link->peers;
    struct ppn_writer writer = ppn_writer(peers->scratch, sizeof(peers->scratch));
    if (link->frames == NULL)
        return PPN_ERROR_CLOSED;
    enum ppn_error error = wire_peer_encode(frame, &writer);
    if (error != PPN_OK)
        return error;
    PPN_ASSERT(writer.size > WIRE_FRAME_PREFIX);
    struct ppn_slice bytes =
        ppn_slice(writer.data + WIRE_FRAME_PREFIX, writer.size - WIRE_FRAME_PREFIX);
    if (frame->kind == WIRE_PEER_HELLO || frame->kind == WIRE_PEER_PROOF)
        return os_frames_send(link->frames, bytes);
    return queue(link, bytes, frame->batched);
}

const struct ppn_node_id *node_link_peer(const struct node_link *link)
{
    return &link->peer;
}

bool node_link_in_order(struct node_link *link)
{
    for (const struct node_link *newer = link->peers->links; newer != link; newer = newer->next) {
        if (newer->ordered && newer->dialled == link->dialled &&
            ppn_node_id_equal(&newer->peer, &link->peer))
            return false;
    }

    link->ordered = true;
    return true;
}

int node_link_take(struct node_link *link)
{
    link->taken = true;
    return link->dialled || link->last_peer_stream != 0 ? -1 : os_frames_duplicate(link->frames);
}

static enum ppn_error send_held(struct node_link *link)
{
    enum ppn_error error = PPN_OK;
    uint32_t size;
    for (size_t at = 0; at < link->held_size && error == PPN_OK; at += LENGTH + size) {
        memcpy(&size, link->held + at, LENGTH);
        error = os_frames_send(link->frames, ppn_slice(link->held + at + LENGTH, size));
    }
    free(link->held);
    link->held = NULL;
    link->held_size = 0;
    return error;
}

enum ppn_error node_link_greet(struct node_link *link)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_HELLO};
    os_random_bytes(link->nonce, sizeof(link->nonce));
    link->prove_by = ppn_after(os_now(link->peers->pool->loop), ppn_seconds(NODE_PROVE_S));
    frame.hello.major_min = frame.hello.major_max = WIRE_PEER_MAJOR;
    frame.hello.boot = link->peers->pool->boot;
    memcpy(frame.hello.nonce, link->nonce, sizeof(frame.hello.nonce));
    (void)ppn_text_copy(frame.hello.name, sizeof(frame.hello.name), link->peers->pool->name);
    (void)ppn_text_copy(frame.hello.software, sizeof(frame.hello.software), PPN_VERSION);
    return node_link_send(link, &frame);
}

static void sides(const struct node_link *link, struct node_proof_side *own,
                  struct node_proof_side *peer)
{
    own->id = link->peers->pool->identity.id;
    memcpy(own->nonce, link->nonce, sizeof(own->nonce));
    peer->id = link->peer;
    memcpy(peer->nonce, link->peer_nonce, sizeof(peer->nonce));
}

enum ppn_error node_link_hello(struct node_link *link, const struct wire_hello *hello,
                               const char **why)
{
    const struct node_pool *pool = link->peers->pool;
    struct wire_peer_frame answer = {.kind = WIRE_PEER_PROOF};
    struct node_proof_side own, peer;
    *why = "no common protocol version";
    if (link->greeted || hello->major_min > WIRE_PEER_MAJOR || hello->major_max < WIRE_PEER_MAJOR)
        return PPN_ERROR_VERSION;
    link->greeted = true;
    link->peer_boot = hello->boot;
    memcpy(link->peer_nonce, hello->nonce, sizeof(link->peer_nonce));
    sides(link, &own, &peer);
    node_proof_sign(&pool->network, &own, &peer, pool->identity.secret_key, answer.proof);
    *why = "greeting failed";
    return node_link_send(link, &answer);
}

enum ppn_error node_link_prove(struct node_link *link, const uint8_t proof[static WIRE_PROOF_SIZE],
                               const char **why)
{
    const struct node_peers_hooks *hooks = &link->peers->hooks;
    struct node_proof_side own, peer;
    *why = "it did not prove who it is";
    if (!link->greeted || link->proven)
        return PPN_ERROR_INVALID;
    sides(link, &own, &peer);
    if (!node_proof_check(&link->peers->pool->network, &peer, &own, proof))
        return PPN_ERROR_UNAUTHORIZED;
    link->proven = true;
    if (hooks->proven != NULL)
        hooks->proven(hooks->context, &link->peer, link->peer_boot);
    *why = "greeting failed";
    return send_held(link);
}
