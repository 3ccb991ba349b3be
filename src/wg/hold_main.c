// SPDX-License-Identifier: ISC

/* ppn-hold PARENT GRACE-MS PROGRAM [ARGUMENT...]: runs PROGRAM and ends with it. When the process
 * PARENT dies, for whatever reason, PROGRAM is ended GRACE-MS later.
 *
 * ppn-node runs wireguard-go with it. wireguard-go must not stay without ppn-node, because nobody
 * would remove revoked peers. But if it ended at the same moment, other members would see no
 * answer, and would need seconds to find out why. In the time between, the machine refuses
 * connections to ppn-node's port, so the others know at once that ppn-node has ended.
 *
 * SIGTERM is passed on to PROGRAM. If this process gets SIGKILL, PROGRAM ends, too. */

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_process.h"

enum { PARENT_GONE = SIGUSR1, EXIT_USAGE = 2, EXIT_CANNOT = 126, GRACE_MAX_MS = 60000 };

/* True when `text` is a decimal number from 1 to `most`. */
static bool number(const char *text, long most, long *value)
{
    char *end;
    errno = 0;
    *value = strtol(text, &end, 10);
    return errno == 0 && end != text && *end == '\0' && *value >= 1 && *value <= most;
}

/* Waits for one of `set`, at most until `end`; 0: the time is over. */
static int next_signal(const sigset_t *set, struct ppn_instant end)
{
    for (;;) {
        int64_t left_ns = ppn_between(os_clock_monotonic(), end).ns;
        struct timespec left = {left_ns / 1000000000, left_ns % 1000000000};
        if (left_ns < 0)
            return 0;
        int got = sigtimedwait(set, NULL, end.ns == PPN_NEVER.ns ? NULL : &left);
        if (got > 0)
            return got;
    }
}

static int hold(pid_t child, const sigset_t *set, long grace_ms)
{
    struct ppn_instant end = PPN_NEVER;
    for (;;) {
        int status, got = next_signal(set, end);
        if (got == SIGTERM)
            kill(child, SIGTERM);
        else if (got == PARENT_GONE)
            end = ppn_earlier(end, ppn_after(os_clock_monotonic(), ppn_ms(grace_ms)));
        else if (got == 0)
            kill(child, SIGKILL);
        if (waitpid(child, &status, got == 0 ? 0 : WNOHANG) == child)
            return os_child_exit_code(status);
    }
}

int main(int argc, char **argv)
{
    long parent, grace_ms;
    if (argc < 4 || !number(argv[1], 1L << 30, &parent) ||
        !number(argv[2], GRACE_MAX_MS, &grace_ms)) {
        fprintf(stderr, "usage: ppn-hold PARENT GRACE-MS PROGRAM [ARGUMENT...]\n");
        return EXIT_USAGE;
    }
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGCHLD);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, PARENT_GONE);
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0 ||
        !os_process_end_with((pid_t)parent, PARENT_GONE)) {
        fprintf(stderr, "ppn-hold: process %ld is not its parent, or is gone\n", parent);
        return EXIT_CANNOT;
    }
    struct ppn_failure failure;
    struct os_child_config config = {.argv = (const char *const *)argv + 3,
                                     .foreground = true,
                                     .ends_with_us = true,
                                     .death_signal = SIGKILL};
    pid_t child = os_child_start(&config, &failure);
    if (child > 0)
        return hold(child, &set, grace_ms);
    fprintf(stderr, "ppn-hold: %s\n", failure.text);
    return EXIT_CANNOT;
}
