// SPDX-License-Identifier: ISC
#include "lib/unpack/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <seccomp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* The allowed system calls. They are listed by name, because each architecture has only some. */
static const char harmless[] =
    "read readv pread64 preadv preadv2 write writev pwrite64 pwritev pwritev2 lseek _llseek close "
    "recvfrom shutdown sync_file_range readahead "
    "dup fstat fstat64 fstatfs fstatfs64 ftruncate ftruncate64 fsync fdatasync "
    "brk mmap mmap2 munmap mremap mprotect madvise "
    "futex futex_time64 set_robust_list rseq membarrier sched_yield sched_getaffinity "
    "eventfd2 signalfd4 pipe2 poll ppoll ppoll_time64 epoll_create1 epoll_ctl epoll_wait "
    "epoll_pwait rt_sigaction rt_sigprocmask rt_sigreturn sigreturn rt_sigtimedwait sigaltstack "
    "restart_syscall clock_gettime clock_gettime64 gettimeofday time clock_nanosleep "
    "clock_nanosleep_time64 nanosleep getrandom getpid gettid getuid geteuid getgid getegid "
    "getrusage exit exit_group";

static int allow_harmless(scmp_filter_ctx filter)
{
    char names[sizeof(harmless)], *rest = NULL;
    int error = 0;
    memcpy(names, harmless, sizeof(names));
    for (char *name = strtok_r(names, " ", &rest); name != NULL && error == 0;
         name = strtok_r(NULL, " ", &rest)) {
        int call = seccomp_syscall_resolve_name(name);
        if (call >= 0)
            error = seccomp_rule_add(filter, SCMP_ACT_ALLOW, call, 0);
    }
    return error;
}

static bool allow_if(scmp_filter_ctx filter, int call, struct scmp_arg_cmp condition)
{
    return seccomp_rule_add(filter, SCMP_ACT_ALLOW, call, 1, condition) == 0;
}

static bool allow_some_uses(scmp_filter_ctx filter)
{
    /* F_SETOWN is left out, because it sends signals. */
    static const unsigned commands[] = {F_DUPFD_CLOEXEC, F_GETFD,     F_SETFD,    F_GETFL,
                                        F_SETFL,         F_OFD_GETLK, F_OFD_SETLK};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (!allow_if(filter, SCMP_SYS(fcntl), SCMP_A1(SCMP_CMP_EQ, commands[i], 0)) ||
            !allow_if(filter, SCMP_SYS(fcntl64), SCMP_A1(SCMP_CMP_EQ, commands[i], 0)))
            return false;
    }
    /* The C library implements fstat() with newfstatat or statx, and abort() with tgkill. fallocate
     * may punch holes, which frees the space of a removed snapshot. send() is sendto without an
     * address; with one, TCP Fast Open could connect a closed tunnel anywhere. */
    return allow_if(filter, SCMP_SYS(sendto), SCMP_A4(SCMP_CMP_EQ, 0, 0)) &&
           allow_if(filter, SCMP_SYS(newfstatat), SCMP_A3(SCMP_CMP_EQ, AT_EMPTY_PATH, 0)) &&
           allow_if(filter, SCMP_SYS(statx),
                    SCMP_A2(SCMP_CMP_MASKED_EQ, AT_EMPTY_PATH, AT_EMPTY_PATH)) &&
           allow_if(filter, SCMP_SYS(fallocate),
                    SCMP_A1(SCMP_CMP_EQ, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0)) &&
           allow_if(filter, SCMP_SYS(tgkill), SCMP_A0(SCMP_CMP_EQ, (scmp_datum_t)getpid(), 0)) &&
           allow_if(filter, SCMP_SYS(clone),
                    SCMP_A0(SCMP_CMP_MASKED_EQ, CLONE_THREAD, CLONE_THREAD));
}

static bool allow_peers(scmp_filter_ctx filter)
{
    return seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(accept4), 0) == 0 &&
           seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(recvmsg), 0) == 0;
}

static void confine(bool server)
{
    /* After ENOSYS, libraries try an older call: clone for clone3, poll for io_uring. */
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(ENOSYS));
    if (filter == NULL || allow_harmless(filter) != 0 || !allow_some_uses(filter) ||
        (server && !allow_peers(filter)) ||
        seccomp_rule_add(filter, SCMP_ACT_ERRNO(EACCES), SCMP_SYS(openat), 0) != 0 ||
        seccomp_attr_set(filter, SCMP_FLTATR_CTL_TSYNC, 1) != 0 || seccomp_load(filter) != 0) {
        (void)fputs("this kernel does not allow a seccomp filter, which PPN needs to convert a "
                    "disk; add the file on another machine\n",
                    stderr);
        _exit(1);
    }
    seccomp_release(filter);
}

void unpack_confine(void)
{
    confine(false);
}

void unpack_confine_server(void)
{
    confine(true);
}
