// SPDX-License-Identifier: ISC
/* Sends requests to a guest over its serial console. A guest that is booting loses its input, and a
 * console may repeat earlier output. So each connection begins with a greeting, which is repeated
 * until the guest echoes its random number. */

#include <stdio.h>
#include <string.h>

#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "services/selftest/selftest.h"

enum { GREETING_MS = 200, RECONNECT_MS = 1000 };

static uint32_t random_number(void)
{
    return (uint32_t)(os_random_u64() % SELFTEST_NUMBER_MASK) + 1;
}

static void write_request(struct selftest *test, const struct selftest_request *request)
{
    node_local_call_write(&test->console.local, ppn_slice(request->bytes, request->size));
}

static void greet(struct selftest *test)
{
    struct selftest_request request = selftest_request_echo(test->console.greeting);

    write_request(test, &request);
    selftest_wait(test, ppn_ms(GREETING_MS), greet);
}

static void connect_console(struct selftest *test)
{
    struct selftest_console *console = &test->console;
    char target[SELFTEST_TARGET_MAX];

    (void)snprintf(target, sizeof(target), "/v1/vms/%s/console", console->vm);
    console->greeting = random_number();
    node_local_call_send(&console->local, API_GET, target, ppn_slice("", 0));
    greet(test);
}

/* Whatever else arrives before the next question is ignored. */
static void end_question(struct selftest *test)
{
    selftest_fn *then = test->console.then;

    test->console.then = NULL;
    os_timer_stop(&test->timer);
    then(test);
}

static void send_question(struct selftest *test)
{
    struct selftest_console *console = &test->console;

    os_timer_stop(&test->timer);
    if (console->timeout.ns > 0)
        selftest_wait(test, console->timeout, end_question);
    console->sent = os_clock_monotonic();
    write_request(test, &console->request);
}

/* Returns false if the question has ended. The console may then have been closed or replaced. */
static bool take_message(struct selftest *test, struct selftest_message message)
{
    struct selftest_console *console = &test->console;
    const struct selftest_request *request = &console->request;

    if (console->greeting != 0) {
        if (message.letter == 'n' && message.number == console->greeting) {
            console->greeting = 0;
            send_question(test);
        }
        return true;
    }
    if (message.letter == 'e') {
        selftest_fail(test,
                      PPN_ADVISED(PPN_ERROR_IO, PPN_NEXT(KERNEL_LOG, selftest_machine(test)->name),
                                  "the test VM got an error from its disk; see {next}"));
        return false;
    }
    if (message.letter != request->answer.letter ||
        (!request->any_number && message.number != request->answer.number))
        return true;

    console->answered = true;
    console->number = message.number;
    console->took = ppn_between(console->sent, os_clock_monotonic());
    end_question(test);
    return false;
}

static void on_output(void *context, struct ppn_slice bytes)
{
    struct selftest *test = context;
    struct selftest_message message;

    for (size_t i = 0; i < bytes.size && test->console.then != NULL; i++)
        if (selftest_decode(&test->console.decoder, bytes.data[i], &message) &&
            !take_message(test, message))
            return;
}

static void on_closed(void *context, json_t *, const struct ppn_failure *failure)
{
    struct selftest *test = context;

    if (failure != NULL)
        test->waiting = *failure;
    if (test->console.then != NULL)
        selftest_wait(test, ppn_ms(RECONNECT_MS), connect_console);
    else
        selftest_close_console(test);
}

void selftest_open_console(struct selftest *test)
{
    test->console.local = (struct node_local_call){.flows = test->flows,
                                                   .actor = test->actor,
                                                   .context = test,
                                                   .answered = on_closed,
                                                   .received = on_output};
}

void selftest_ask(struct selftest *test, const char *vm, struct selftest_request request,
                  struct ppn_duration timeout, selftest_fn *then)
{
    struct selftest_console *console = &test->console;
    console->request = request;
    console->timeout = timeout;
    console->then = then;
    console->answered = false;
    test->waiting = PPN_FAILURE(PPN_ERROR_TIMEOUT, "the test VM is not responding on its console");

    if (strcmp(console->vm, vm) == 0) {
        send_question(test);
        return;
    }
    (void)ppn_text_copy(console->vm, sizeof(console->vm), vm);
    connect_console(test);
}

uint32_t selftest_write_stamp(struct selftest *test, const char *vm, selftest_fn *then)
{
    uint32_t stamp = random_number();

    selftest_ask(test, vm, selftest_request_write(stamp), ppn_ms(0), then);
    return stamp;
}

static void compare_stamp(struct selftest *test)
{
    if (test->console.number == test->console.expected_stamp)
        test->console.after_stamp(test);
    else
        selftest_fail(
            test, PPN_ADVISED(PPN_ERROR_CORRUPT, PPN_NEXT(KERNEL_LOG, selftest_machine(test)->name),
                              "the test VM read back different data from what it wrote, so the "
                              "machine's disk or memory may be faulty; see {next}"));
}

void selftest_expect_stamp(struct selftest *test, const char *vm, uint32_t stamp, selftest_fn *then)
{
    test->console.expected_stamp = stamp;
    test->console.after_stamp = then;
    selftest_ask(test, vm, selftest_request_read(), ppn_ms(0), compare_stamp);
}
