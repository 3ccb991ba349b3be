// SPDX-License-Identifier: ISC
/* ppn-fence PID DEADLINE: stops one QEMU with SIGSTOP when its lease ends. See vm_fence.h. SIGUSR1
 * announces that the machine is about to sleep. */

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "vm/host/control/vm_fence.h"

enum {
    NS_PER_S = 1000000000,
    AGAIN_MS = 250,      /* another process may resume a frozen guest */
    SLEEP_WITHIN_S = 20, /* if no sleep follows SIGUSR1 this soon, the machine has stayed awake */
    SLEPT_MS = 100
};

enum { GUEST, DAEMON, LISTENER, TIMER, SIGNALS, WATCHED };

static struct pollfd watched[WATCHED];
static int tripwire[2];
static struct ppn_instant until;
static struct ppn_instant sleep_by; /* by the monotonic clock */
static int64_t slept_before_ms;

static int64_t slept_ms(void)
{
    return ppn_to_ms(ppn_between(os_clock_monotonic(), os_clock_boottime()));
}

/* After a sleep the guest would run before the timer fires, so it is frozen before the sleep. */
static bool awaits_sleep(void)
{
    return ppn_before(os_clock_monotonic(), sleep_by) && slept_ms() < slept_before_ms + SLEPT_MS;
}

static void signal_guest(int number)
{
    (void)pidfd_send_signal(VM_FENCE_FD_GUEST, number, NULL, 0);
}

/* Freezes or resumes the guest. The timer is set first, so that the guest never runs without a
 * deadline. */
static void decide(void)
{
    struct ppn_instant now = os_clock_boottime();
    bool frozen = ppn_due(until, now) || awaits_sleep();
    int64_t next = frozen ? ppn_after(now, ppn_ms(AGAIN_MS)).ns : until.ns;
    struct itimerspec timer = {.it_value = {next / NS_PER_S, next % NS_PER_S}};
    if (timerfd_settime(watched[TIMER].fd, TFD_TIMER_ABSTIME, &timer, NULL) != 0)
        _exit(EXIT_FAILURE);
    signal_guest(frozen ? SIGSTOP : SIGCONT);
}

/* Makes the kernel freeze the guest if this process dies, by a signal from the closing pipe. */
static bool set_death_signal(pid_t guest)
{
    bool set = pipe(tripwire) == 0;
    for (int i = 0; set && i < 2; i++)
        set = fcntl(tripwire[i], F_SETOWN, guest) == 0 &&
              fcntl(tripwire[i], F_SETSIG, SIGSTOP) == 0 &&
              fcntl(tripwire[i], F_SETFL, O_ASYNC) == 0;
    return set;
}

static void lift(void)
{
    for (int i = 0; i < 2; i++)
        (void)fcntl(tripwire[i], F_SETFL, 0);
    signal_guest(SIGCONT);
    _exit(EXIT_SUCCESS);
}

static void hang_up(void)
{
    os_close(&watched[DAEMON].fd);
}

static void read_daemon(void)
{
    while (watched[DAEMON].fd >= 0) {
        int64_t word = 0;
        ssize_t size = recv(watched[DAEMON].fd, &word, sizeof(word), MSG_DONTWAIT);
        if (size < 0 && errno == EAGAIN)
            return;
        if (size < 0 && errno == ECONNRESET)
            continue; /* the daemon's last messages can still be read */
        if (size != (ssize_t)sizeof(word))
            hang_up();
        else if (word == VM_FENCE_LIFT)
            lift();
        else if (word > until.ns)
            until.ns = word;
    }
}

static void accept_daemon(void)
{
    int fd = accept(VM_FENCE_FD_LISTENER, NULL, NULL);
    if (fd < 0)
        return;
    hang_up();
    watched[DAEMON].fd = fd;
    (void)send(fd, &until.ns, sizeof(until.ns), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void take_signal(void)
{
    struct signalfd_siginfo info;
    if (read(watched[SIGNALS].fd, &info, sizeof(info)) <= 0)
        return;
    sleep_by = ppn_after(os_clock_monotonic(), ppn_seconds(SLEEP_WITHIN_S));
    slept_before_ms = slept_ms();
}

static bool open_all(pid_t guest)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    (void)sigprocmask(SIG_BLOCK, &signals, NULL);
    (void)signal(SIGTERM, SIG_IGN);
    (void)mlockall(MCL_CURRENT | MCL_ONFAULT); /* fencing must not wait for a disk that hangs */
    watched[GUEST].fd = VM_FENCE_FD_GUEST;
    watched[DAEMON].fd = -1;
    watched[LISTENER].fd = VM_FENCE_FD_LISTENER;
    watched[TIMER].fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK);
    watched[SIGNALS].fd = signalfd(-1, &signals, SFD_NONBLOCK);
    for (int i = 0; i < WATCHED; i++)
        watched[i].events = POLLIN;
    /* While the pidfd is not readable, the pid is still the guest's. */
    return watched[TIMER].fd >= 0 && watched[SIGNALS].fd >= 0 && poll(watched, 1, 0) == 0 &&
           set_death_signal(guest);
}

int main(int argc, char **argv)
{
    pid_t guest = argc == 3 ? (pid_t)strtol(argv[1], NULL, 10) : 0;
    if (guest <= 0 || !open_all(guest))
        return EXIT_FAILURE;
    until.ns = strtoll(argv[2], NULL, 10);
    for (;;) {
        decide();
        if (poll(watched, WATCHED, -1) < 0)
            continue;
        if (watched[GUEST].revents != 0)
            return EXIT_SUCCESS;
        read_daemon();
        if (watched[LISTENER].revents != 0)
            accept_daemon();
        if (watched[SIGNALS].revents != 0)
            take_signal();
    }
}
