// SPDX-License-Identifier: ISC

/* Linked into the probe: a fast KVM on a machine so busy that the guest's loop takes a minute of
 * wall time, and a millisecond of CPU time. The probe must pass. */

#include <stdarg.h>
#include <stdbool.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include <linux/kvm.h>

#include "lib/host/kvm.h"

enum { ALIVE_PORT = 0x10 };

static struct kvm_run run;
static bool alive, looped, wall_timer;

int fake_ioctl(int fd, unsigned long request, ...) __asm__("__wrap_ioctl");
int fake_clock(clockid_t clock, struct timespec *now) __asm__("__wrap_clock_gettime");
int fake_timer(int which, const struct itimerval *limit,
               struct itimerval *old) __asm__("__wrap_setitimer");

int fake_clock(clockid_t clock, struct timespec *now)
{
    bool cpu = clock == CLOCK_THREAD_CPUTIME_ID || clock == CLOCK_PROCESS_CPUTIME_ID;
    *now = (struct timespec){0};
    if (looped)
        *now = cpu ? (struct timespec){.tv_nsec = 1000000} : (struct timespec){.tv_sec = 60};
    return 0;
}

int fake_timer(int which, const struct itimerval *limit, struct itimerval *old)
{
    (void)limit;
    (void)old;
    wall_timer = which == ITIMER_REAL;
    return 0;
}

/* The probe has mapped the file of the vCPU, and reads there why the guest stopped. */
static int run_guest(int vcpu)
{
    run.exit_reason = alive ? KVM_EXIT_HLT : KVM_EXIT_IO;
    run.io.port = ALIVE_PORT;
    looped = alive;
    alive = true;
    return pwrite(vcpu, &run, sizeof(run), 0) == (ssize_t)sizeof(run) ? 0 : -1;
}

int fake_ioctl(int fd, unsigned long request, ...)
{
    va_list arguments;
    switch (request) {
    case KVM_GET_API_VERSION:
        return KVM_API_VERSION;
    case KVM_CREATE_VCPU:
        return memfd_create("vcpu", MFD_CLOEXEC);
    case KVM_GET_VCPU_MMAP_SIZE:
        return (int)sizeof(run);
    case KVM_RUN:
        return run_guest(fd);
    case KVM_GET_REGS: /* a timer of wall time ends the loop before its first step */
        va_start(arguments, request);
        va_arg(arguments, struct kvm_regs *)->rcx = wall_timer ? HOST_KVM_LOOP : 0;
        va_end(arguments);
        return 0;
    default:
        return 0;
    }
}
