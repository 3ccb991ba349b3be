// SPDX-License-Identifier: ISC
#include "node/transfer/dial.h"

#include <string.h>

#include "lib/base/step.h"
#include "lib/os/os_random.h"
#include "node/peers/peer_proof.h"
#include "pool/wire/peer.h"
#include "ppn_version.h"

enum { GREETING_MAX = 4096 /* a HELLO, with space for the fields of later releases */ };

void node_dialler_init(struct node_dialler *dialler, const struct node_pool *pool)
{
    *dialler = (struct node_dialler){
        .id = pool->identity.id, .network = pool->network, .boot = pool->boot};
    memcpy(dialler->secret_key, pool->identity.secret_key, sizeof(dialler->secret_key));
    memcpy(dialler->from.address, pool->mesh_address, sizeof(dialler->from.address));
}

enum ppn_error node_dial_target(const struct node_pool *pool, const struct ppn_node_id *id,
                                struct node_dial_target *target, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    *target = (struct node_dial_target){.id = *id, .to.port = PPN_PORT_PEER};
    (void)ppn_text_copy(target->name, sizeof(target->name), node_member_name(pool, id, scratch));
    if (ppn_node_id_equal(id, &pool->identity.id))
        return ppn_fail(failure, PPN_ERROR_INVALID, "%s is this node itself", target->name);
    if (!node_member_address(pool, id, target->to.address))
        return ppn_fail_with(failure, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_NODES),
                             "%s is not a member; see {next}", target->name);
    return PPN_OK;
}

static enum ppn_error write_peer_frame(struct os_tcp *tcp, const struct wire_peer_frame *frame)
{
    uint8_t bytes[GREETING_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_peer_encode(frame, &writer);
    return error != PPN_OK ? error : os_tcp_write(tcp, ppn_written(&writer), false);
}

/* Only for HELLO and PROOF, whose decoded frames keep no pointer into the local buffer. */
static enum ppn_error read_peer_frame(struct os_tcp *tcp, enum wire_peer_kind kind,
                                      struct wire_peer_frame *frame)
{
    uint8_t bytes[GREETING_MAX];
    enum ppn_error error = os_tcp_read(tcp, bytes, WIRE_FRAME_PREFIX);
    if (error != PPN_OK)
        return error;
    uint32_t size = ppn_read_u32(bytes);
    error = size <= sizeof(bytes) ? os_tcp_read(tcp, bytes, size) : PPN_ERROR_TOO_BIG;
    if (error == PPN_OK)
        error = wire_peer_decode(ppn_slice(bytes, size), frame);
    return error == PPN_OK && frame->kind != kind ? PPN_ERROR_INVALID : error;
}

static enum ppn_error prove(const struct node_dialler *dialler,
                            const struct node_dial_target *target, struct os_tcp *tcp)
{
    struct node_proof_side own = {.id = dialler->id}, peer = {.id = target->id};
    struct wire_peer_frame frame = {.kind = WIRE_PEER_HELLO,
                                    .hello = {.major_min = WIRE_PEER_MAJOR,
                                              .major_max = WIRE_PEER_MAJOR,
                                              .boot = dialler->boot}};
    os_random_bytes(own.nonce, sizeof(own.nonce));
    memcpy(frame.hello.nonce, own.nonce, sizeof(own.nonce));
    (void)ppn_text_copy(frame.hello.software, sizeof(frame.hello.software), PPN_VERSION);
    enum ppn_error error = write_peer_frame(tcp, &frame);
    if (error == PPN_OK)
        error = read_peer_frame(tcp, WIRE_PEER_HELLO, &frame);
    if (error != PPN_OK)
        return error;
    memcpy(peer.nonce, frame.hello.nonce, sizeof(peer.nonce));
    frame = (struct wire_peer_frame){.kind = WIRE_PEER_PROOF};
    node_proof_sign(&dialler->network, &own, &peer, dialler->secret_key, frame.proof);
    error = write_peer_frame(tcp, &frame);
    if (error == PPN_OK)
        error = read_peer_frame(tcp, WIRE_PEER_PROOF, &frame);
    if (error == PPN_OK && !node_proof_check(&dialler->network, &peer, &own, frame.proof))
        return PPN_ERROR_SIGNATURE;
    return error;
}

enum ppn_error node_dial(const struct node_dialler *dialler, const struct node_dial_target *target,
                         const struct ppn_hash *key, bool tunnel, struct os_tcp *tcp,
                         struct transfer_frame *answer)
{
    struct wire_peer_frame frame = {.kind = WIRE_PEER_TRANSFER, .transfer = {*key, tunnel}};
    enum ppn_error error = os_tcp_connect(tcp, &dialler->from, &target->to);
    if (error == PPN_OK)
        error = prove(dialler, target, tcp);
    if (error == PPN_OK)
        error = write_peer_frame(tcp, &frame);
    if (error == PPN_OK)
        error = node_transfer_read(tcp, answer);
    if (error == PPN_OK && answer->kind != TRANSFER_REFUSED &&
        answer->kind != (tunnel ? TRANSFER_TUNNEL : TRANSFER_FILE))
        return PPN_ERROR_INVALID;
    return error;
}

enum ppn_error node_transfer_read(struct os_tcp *tcp, struct transfer_frame *frame)
{
    uint8_t bytes[TRANSFER_FRAME_SIZE];
    enum ppn_error error = os_tcp_read(tcp, bytes, sizeof(bytes));
    return error != PPN_OK ? error : transfer_frame_decode(bytes, frame);
}

enum ppn_error node_transfer_write(struct os_tcp *tcp, const struct transfer_frame *frame)
{
    uint8_t bytes[TRANSFER_FRAME_SIZE];
    transfer_frame_encode(frame, bytes);
    return os_tcp_write(tcp, ppn_slice(bytes, sizeof(bytes)), frame->kind == TRANSFER_DATA);
}

enum ppn_error node_transfer_answer(int fd, const struct transfer_frame *frame)
{
    uint8_t bytes[TRANSFER_FRAME_SIZE];
    transfer_frame_encode(frame, bytes);
    return os_tcp_send_now(fd, ppn_slice(bytes, sizeof(bytes)));
}
