// SPDX-License-Identifier: ISC
/* slow_flushes MS COMMAND...: delays each fsync and fdatasync of the command and its descendants.
 * A preloaded library would miss the daemon's helpers, and strace slows down other calls too. */

#include <err.h>
#include <poll.h>
#include <seccomp.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum { WAITING_MAX = 4096, NS_PER_MS = 1000000, NS_PER_S = 1000000000 };

static int64_t now_ns(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * NS_PER_S + now.tv_nsec;
}

/* Runs until it is killed. */
static void delay_calls(int listener, int64_t delay_ns)
{
    static uint64_t ids[WAITING_MAX];
    static int64_t due_ns[WAITING_MAX];
    struct pollfd watched = {.fd = listener, .events = POLLIN};
    (void)prctl(PR_SET_TIMERSLACK, 1);
    for (size_t first = 0, end = 0;;) {
        int64_t left_ns = first == end ? NS_PER_S : due_ns[first % WAITING_MAX] - now_ns();
        struct timespec left = {left_ns / NS_PER_S, left_ns % NS_PER_S};
        struct seccomp_notif call = {0};
        if (left_ns <= 0 || end - first == WAITING_MAX) {
            struct seccomp_notif_resp go_on = {.id = ids[first++ % WAITING_MAX],
                                               .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
            (void)seccomp_notify_respond(listener, &go_on);
        } else if (ppoll(&watched, 1, &left, NULL) > 0 &&
                   seccomp_notify_receive(listener, &call) == 0) {
            ids[end % WAITING_MAX] = call.id;
            due_ns[end++ % WAITING_MAX] = now_ns() + delay_ns;
        }
    }
}

static int load_filter(void)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    if (seccomp_rule_add(filter, SCMP_ACT_NOTIFY, SCMP_SYS(fsync), 0) != 0 ||
        seccomp_rule_add(filter, SCMP_ACT_NOTIFY, SCMP_SYS(fdatasync), 0) != 0 ||
        seccomp_load(filter) != 0)
        errx(EXIT_FAILURE, "this kernel has no seccomp notifications");
    return seccomp_notify_fd(filter);
}

int main(int argc, char **argv)
{
    if (argc < 3)
        errx(EXIT_FAILURE, "usage: slow_flushes MS COMMAND...");
    int listener = load_filter();
    if (fork() == 0)
        delay_calls(listener, strtol(argv[1], NULL, 10) * NS_PER_MS);
    execvp(argv[2], argv + 2);
    err(EXIT_FAILURE, "%s", argv[2]);
}
