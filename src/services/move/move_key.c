// SPDX-License-Identifier: ISC
#include "services/move/move_key.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/step.h"
#include "vm/arrival/vm_arrival.h"
#include "vm/host/state/vm_keys.h"

enum { POLL_MS = 20, CLAIM_SIZE = NODE_MOVE_PROOF_SIZE - PPN_ENCRYPTION_OVERHEAD };

_Static_assert(NODE_MOVE_PROOF_SIZE + 0 <= WIRE_MOVE_PROOF_MAX, "a proof fits a message");

static void ask(void *context)
{
    struct node_move_wait *wait = context;
    struct ppn_instant now = os_now(wait->timer.loop);
    struct ppn_failure failure;
    enum ppn_error error = vm_keys_need(wait->host, &wait->lock, NULL, &failure);
    bool patient = !ppn_due(error == PPN_ERROR_BUSY ? wait->until : wait->refused_until, now);
    if (patient && (error == PPN_ERROR_BUSY || error == PPN_ERROR_UNAUTHORIZED)) {
        os_timer_after(&wait->timer, ppn_ms(POLL_MS));
        return;
    }
    if (error == PPN_ERROR_BUSY)
        (void)ppn_fail_with(&failure, PPN_ERROR_TIMEOUT, PPN_NEXT(SHOW_ENCRYPTION),
                            "no helper answers for its key; see {next}");
    wait->done(wait->context, error == PPN_OK ? NULL : &failure);
}

void node_move_wait_begin(struct node_move_wait *wait, struct os_loop *loop, struct vm_host *host,
                          const struct ppn_vm_lock *lock, uint32_t refusal_s, vm_done_fn *done,
                          void *context)
{
    (void)node_move_wait_cancel(wait);
    *wait =
        (struct node_move_wait){.host = host,
                                .lock = *lock,
                                .until = ppn_after(os_now(loop), ppn_seconds(NODE_MOVE_KEY_S)),
                                .refused_until = ppn_after(os_now(loop), ppn_seconds(refusal_s)),
                                .done = done,
                                .context = context};
    os_timer_init(&wait->timer, loop, ask, wait);
    os_timer_after(&wait->timer, ppn_ms(0));
}

bool node_move_wait_cancel(struct node_move_wait *wait)
{
    if (wait->timer.loop == NULL || !os_timer_armed(&wait->timer))
        return false;
    os_timer_stop(&wait->timer);
    return true;
}

/* The claim contains the grant's signature, which binds it to both machines and this one move. */
static struct ppn_slice claim(const struct ppn_ownership_record *move, enum node_move_end end,
                              uint8_t bytes[static CLAIM_SIZE])
{
    bytes[0] = (uint8_t)end;
    memcpy(bytes + 1, move->grant, sizeof(move->grant));
    return ppn_slice(bytes, CLAIM_SIZE);
}

/* Gets the key of a VM that is here or arriving. Returns NOT_FOUND if there is no such VM, or if it
 * is not encrypted. */
static enum ppn_error find_key(struct vm_host *host, const struct ppn_request_id *vm,
                               struct vm_key *key)
{
    const struct vm_arrival *arrival = vm_arrival_find(host, vm);
    struct ppn_failure failure;
    struct ppn_vm_info info;
    if (arrival != NULL)
        info.config = vm_arrival_record(arrival)->config;
    else if (!vm_host_find(host, vm, &info))
        return PPN_ERROR_NOT_FOUND;
    if (!info.config.demand.encrypted)
        return PPN_ERROR_NOT_FOUND;
    return vm_keys_need(host, &info.config.lock, key, &failure) == PPN_OK ? PPN_OK
                                                                          : PPN_ERROR_UNAUTHORIZED;
}

struct ppn_slice node_move_prove(struct vm_host *host, const struct ppn_ownership_record *move,
                                 enum node_move_end end, uint8_t proof[static NODE_MOVE_PROOF_SIZE])
{
    uint8_t bytes[CLAIM_SIZE];
    struct vm_key key;
    if (find_key(host, &move->vm, &key) != PPN_OK)
        return (struct ppn_slice){0};
    vm_key_encrypt(&key, VM_KEY_MOVE, claim(move, end, bytes), proof);
    sodium_memzero(&key, sizeof(key));
    return ppn_slice(proof, NODE_MOVE_PROOF_SIZE);
}

bool node_move_proven(struct vm_host *host, const struct ppn_ownership_record *move,
                      enum node_move_end end, struct ppn_slice proof)
{
    uint8_t expected[CLAIM_SIZE], found[CLAIM_SIZE];
    struct vm_key key;
    enum ppn_error error = find_key(host, &move->vm, &key);
    if (error != PPN_OK)
        return error == PPN_ERROR_NOT_FOUND;
    error = proof.size == NODE_MOVE_PROOF_SIZE ? vm_key_decrypt(&key, VM_KEY_MOVE, proof, found)
                                               : PPN_ERROR_CORRUPT;
    sodium_memzero(&key, sizeof(key));
    return error == PPN_OK && memcmp(found, claim(move, end, expected).data, CLAIM_SIZE) == 0;
}

struct move_status node_move_verify_status(struct vm_host *host,
                                           const struct ppn_ownership_record *move,
                                           const struct wire_move *message)
{
    struct move_status status = message->status;
    if (status.state == MOVE_STATE_LISTENING &&
        !node_move_proven(host, move, NODE_MOVE_TARGET, message->proof)) {
        status.state = MOVE_STATE_CANNOT_LISTEN;
        (void)ppn_fail(&status.failure, PPN_ERROR_UNAUTHORIZED,
                       "the target has not shown that it has the VM's key");
    }
    return status;
}
