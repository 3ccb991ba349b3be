// SPDX-License-Identifier: ISC
#include "node/transfer/pacer.h"

#include "lib/os/os_clock.h"
#include "lib/os/os_tcp.h"

_Static_assert((int)OS_TCP_TICK_MS <= (int)TRANSFER_PACE_TICK_MS, "a waiting thread takes samples");

void node_pacer_end(struct node_pacer *pacer, struct node_transfer_jobs *jobs)
{
    if (pacer->sending)
        jobs->sending--;
    pacer->sending = false;
}

bool node_pacer_tick(struct node_pacer *pacer, struct node_transfer_jobs *jobs, int fd)
{
    struct ppn_instant now = os_clock_monotonic();
    struct os_tcp_state state;
    if (!ppn_due(pacer->next, now))
        return true;
    if (!os_tcp_state(fd, &state))
        return false;
    if (pacer->next.ns == 0) /* the pacer sees only delay, not loss in a short queue */
        os_tcp_slow_down_on_loss(fd);
    pacer->next = ppn_after(now, ppn_ms(TRANSFER_PACE_TICK_MS / 2));
    if (!state.sending && state.acked_bytes == pacer->acked_bytes) {
        node_pacer_end(pacer, jobs);
    } else if (!pacer->sending) {
        pacer->sending = true;
        jobs->sending++;
    }
    pacer->acked_bytes = state.acked_bytes;
    struct transfer_sample sample = {now, state.round_trip, state.acked_bytes};
    uint64_t rate = transfer_pace_step(&pacer->pace, &sample);
    uint64_t limit = jobs->pool->options.transfer_rate_bytes;
    uint64_t share = limit / (jobs->sending + !pacer->sending) + 1;
    os_tcp_limit_rate(fd, limit != 0 && share < rate ? share : rate);
    return true;
}
