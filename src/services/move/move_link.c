// SPDX-License-Identifier: ISC
#include "services/move/move_link.h"

#include <fcntl.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/step.h"
#include "node/pool/owners.h"
#include "node/transfer/tunnel.h"

/* This includes the time for the target's pull of the pack, which comes first. */
enum { TUNNEL_TIMEOUT_S = 30 };

_Static_assert(WIRE_MOVE_MAX + 0 <= WIRE_OPAQUE_MAX, "a message fits a frame");

/* The frame is valid until the next call. */
static struct wire_peer_frame frame_of(enum wire_peer_kind kind, const struct wire_move *message)
{
    static uint8_t bytes[WIRE_MOVE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_move_encode(message, &writer);
    PPN_ASSERT(error == PPN_OK);
    return (struct wire_peer_frame){.kind = kind, .move = ppn_written(&writer)};
}

void node_move_send(const struct node_flows *flows, const struct ppn_node_id *to,
                    const struct wire_move *message)
{
    struct wire_peer_frame frame = frame_of(WIRE_PEER_MOVE, message);
    enum ppn_error repeated_later = node_peers_send(flows->peers, to, &frame);
    (void)repeated_later;
}

static void on_answer(void *context, const struct wire_peer_frame *frame)
{
    struct node_move_call *call = context;
    struct wire_move answer;
    if (frame->kind != WIRE_PEER_MOVE_ANSWER || wire_move_decode(frame->move, &answer) != PPN_OK ||
        answer.kind != WIRE_MOVE_ANSWER)
        (void)ppn_fail(&answer.failure, PPN_ERROR_INVALID,
                       "%s sent an answer that this machine cannot read", call->name);
    node_move_call_cancel(call);
    if (answer.failure.code != PPN_OK)
        call->done(call->context, NULL, &answer.failure);
    else
        call->done(call->context, &answer, NULL);
}

static enum ppn_error unanswered(const struct node_move_call *call, enum ppn_error reason,
                                 struct ppn_failure *failure)
{
    return ppn_fail_with(failure, PPN_ERROR_UNREACHABLE, PPN_NEXT(WHY, call->name),
                         "%s does not answer (%s): see {next}", call->name,
                         ppn_error_text(reason != PPN_OK ? reason : PPN_ERROR_CLOSED));
}

static void on_end(void *context, enum ppn_error reason, const char *)
{
    struct node_move_call *call = context;
    struct ppn_failure failure;
    (void)unanswered(call, reason, &failure);
    call->done(call->context, NULL, &failure);
}

enum ppn_error node_move_call(const struct node_flows *flows, struct node_move_call *call,
                              const struct ppn_node_id *to, const struct wire_move *question,
                              struct ppn_duration timeout, struct ppn_failure *failure)
{
    char scratch[PPN_FINGERPRINT_TEXT];
    struct wire_peer_frame frame = frame_of(WIRE_PEER_MOVE_ASK, question);
    (void)ppn_text_copy(call->name, sizeof(call->name), node_member_name(flows->pool, to, scratch));
    call->exchange =
        (struct node_exchange){.context = call, .on_frame = on_answer, .on_end = on_end};
    enum ppn_error error = node_exchange_open(flows->peers, to, &call->exchange, timeout, &frame);
    return error == PPN_OK ? PPN_OK : unanswered(call, error, failure);
}

void node_move_call_cancel(struct node_move_call *call)
{
    node_exchange_close(&call->exchange, false, PPN_OK, "");
}

void node_move_reply(struct node_exchange *exchange, const struct wire_move *answer,
                     const struct ppn_failure *failure)
{
    struct wire_move refusal = {.kind = WIRE_MOVE_ANSWER};
    if (!node_exchange_is_open(exchange))
        return;
    if (failure != NULL)
        refusal.failure = *failure;
    struct wire_peer_frame frame =
        frame_of(WIRE_PEER_MOVE_ANSWER, failure != NULL ? &refusal : answer);
    enum ppn_error error = node_exchange_send(exchange, &frame);
    node_exchange_close(exchange, error != PPN_OK, error, "");
}

bool node_move_was_moved_on(const struct node_pool *pool, const struct ppn_ownership_record *move)
{
    const struct ppn_ownership_record *record = node_owner_of(pool, &move->vm);
    return record != NULL && record->kind == PPN_OWNERSHIP_MOVE &&
           record->epoch == move->epoch + 1 && ppn_node_id_equal(&record->from, &move->node);
}

struct ppn_hash node_move_key(enum node_move_key what, const struct ppn_request_id *move,
                              uint32_t layer)
{
    static const char *const purposes[] = {"move-layer", "move-pack", "move-mirror", "move-memory"};
    return node_transfer_key(purposes[what], move, layer);
}

static void on_tunnel(void *context, int fd, const struct ppn_failure *failure)
{
    struct node_move_tunnel *one = context;
    struct node_move_tunnels *both = one->both;
    one->fd = fd;
    if (both->settled || (failure == NULL && (both->mirror.fd < 0 || both->memory.fd < 0)))
        return;
    if (failure != NULL)
        both->failure = *failure;
    both->settled = true;
    both->ready(both->context);
}

enum ppn_error node_move_tunnels_open(const struct node_flows *flows,
                                      struct node_move_tunnels *tunnels,
                                      const struct ppn_ownership_record *move, uint32_t layer,
                                      struct ppn_failure *failure)
{
    bool dials = ppn_node_id_equal(&move->from, &flows->pool->identity.id);
    enum ppn_error error = PPN_OK;
    node_move_tunnels_close(tunnels);
    for (enum node_move_key what = NODE_MOVE_MIRROR; what <= NODE_MOVE_MEMORY && error == PPN_OK;
         what++) {
        struct node_move_tunnel *one =
            what == NODE_MOVE_MIRROR ? &tunnels->mirror : &tunnels->memory;
        struct node_tunnel_config config = {.key = node_move_key(what, &move->task, layer),
                                            .peer = dials ? move->node : move->from,
                                            .timeout = ppn_seconds(TUNNEL_TIMEOUT_S),
                                            .context = one,
                                            .ready = on_tunnel};
        error = (dials ? node_tunnel_dial : node_tunnel_expect)(flows->transfers, &config,
                                                                &one->tunnel, failure);
    }
    if (error != PPN_OK)
        node_move_tunnels_close(tunnels);
    return error;
}

enum ppn_error node_move_tunnels_take(const struct node_move_tunnels *tunnels, int *mirror_fd,
                                      int *memory_fd, struct ppn_failure *failure)
{
    if (tunnels->failure.code != PPN_OK) {
        *failure = tunnels->failure;
        return failure->code;
    }
    *mirror_fd = fcntl(tunnels->mirror.fd, F_DUPFD_CLOEXEC, 0);
    *memory_fd = *mirror_fd < 0 ? -1 : fcntl(tunnels->memory.fd, F_DUPFD_CLOEXEC, 0);
    if (*memory_fd >= 0)
        return PPN_OK;
    if (*mirror_fd >= 0)
        close(*mirror_fd);
    return ppn_fail(failure, PPN_ERROR_FULL, "ppn-node has too many open files");
}

void node_move_tunnels_close(struct node_move_tunnels *tunnels)
{
    node_tunnel_close(tunnels->mirror.tunnel);
    node_tunnel_close(tunnels->memory.tunnel);
    tunnels->mirror = tunnels->memory = (struct node_move_tunnel){.both = tunnels, .fd = -1};
    tunnels->settled = false;
    tunnels->failure.code = PPN_OK;
}
