// SPDX-License-Identifier: ISC
/* The VM of one machine pings the VMs of all other machines, with a small packet and then with a
 * large one. */

#include "services/selftest/selftest.h"
#include "wg/wg.h"

enum {
    SMALL_SIZE = 64,
    /* PPN adapts to a path that carries less than the full MTU, but it needs this much. */
    LARGE_SIZE = WG_MTU_MIN,
    PING_MS = 500,
    SMALL_TRIES = 40, /* the other machines may not know about a new VM yet */
    LARGE_TRIES = 10
};

static void ping(struct selftest *test);

static void begin_size(struct selftest *test, uint16_t size)
{
    test->ping_size = size;
    test->tries = 0;
    ping(test);
}

static void begin_peer(struct selftest *test, uint32_t peer)
{
    const struct selftest_plan *plan = &test->plan;
    while (peer < plan->machine_count && (!plan->booted[peer] || peer == plan->machine))
        peer++;

    test->peer = peer;
    if (peer < plan->machine_count)
        begin_size(test, SMALL_SIZE);
    else
        selftest_pass(
            test,
            "The test VM reached the test VMs on the other machines, with packets of %d bytes.",
            LARGE_SIZE);
}

static void give_up(struct selftest *test)
{
    const char *from = selftest_machine(test)->name, *to = test->machines[test->peer].name;

    if (test->ping_size == LARGE_SIZE)
        selftest_fail_large_packets(test, test->plan.machine, test->peer);
    else
        selftest_fail(test, PPN_ADVISED(PPN_ERROR_UNREACHABLE, PPN_NEXT(DOCTOR),
                                        "VMs on %s cannot reach VMs on %s. A firewall on either "
                                        "machine may be blocking them; on both, see {next}",
                                        from, to));
}

static void on_pinged(struct selftest *test)
{
    bool is_small = test->ping_size == SMALL_SIZE;

    if (!test->console.answered && ++test->tries < (is_small ? SMALL_TRIES : LARGE_TRIES)) {
        ping(test);
    } else if (!test->console.answered) {
        give_up(test);
    } else if (is_small) {
        begin_size(test, LARGE_SIZE);
    } else {
        selftest_record_large_packets(test, test->plan.machine, false);
        begin_peer(test, test->peer + 1);
    }
}

/* All tries of one size share a sequence number, so that a late reply counts. */
static void ping(struct selftest *test)
{
    const struct selftest_machine *from = selftest_machine(test), *to = &test->machines[test->peer];

    if (test->tries == 0)
        test->ping_sequence++;
    selftest_ask(test, from->vm,
                 selftest_request_ping(from->ipv4, to->ipv4, test->ping_size, test->ping_sequence),
                 ppn_ms(PING_MS), on_pinged);
}

void selftest_network(struct selftest *test)
{
    begin_peer(test, 0);
}
