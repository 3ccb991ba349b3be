// SPDX-License-Identifier: ISC
#include "lib/os/os_delete.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/os/os_clock.h"
#include "lib/os/os_worker.h"

enum {
    STAT_BLOCK = 512,
    FD_PATH_MAX = 32,
    STACK_SIZE = 256 * 1024,
    PAUSE_MAX_NS = 500 * 1000 * 1000
};

/* The unlinked files whose blocks are still to be freed. The process has one list and one thread
 * for them, because two threads would disturb the disk twice as much. */
static struct {
    pthread_mutex_t mutex;
    uint32_t first, count; /* a thread runs while count > 0 */
    int fds[OS_DELETE_WAITING_MAX];
} waiting = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static uint64_t taken_bytes(const struct stat *info)
{
    return (uint64_t)info->st_blocks * STAT_BLOCK;
}

/* Syncs one step, then leaves the disk to others for as long as the step took. */
static void rest(int fd, struct ppn_instant began)
{
    (void)fsync(fd);
    int64_t took_ns = ppn_between(began, os_clock_monotonic()).ns;
    struct timespec pause = {.tv_nsec = took_ns < PAUSE_MAX_NS ? took_ns : PAUSE_MAX_NS};
    (void)nanosleep(&pause, NULL);
}

int os_truncate_gently(int fd, uint64_t size_bytes)
{
    struct stat info;
    if (fstat(fd, &info) != 0)
        return errno;
    uint64_t size = (uint64_t)info.st_size, rested_at = taken_bytes(&info);
    struct ppn_instant began = os_clock_monotonic();
    while (size > size_bytes + OS_DELETE_STEP_BYTES && rested_at > OS_DELETE_STEP_BYTES) {
        size -= OS_DELETE_STEP_BYTES;
        if (lseek(fd, (off_t)size, SEEK_DATA) < 0 && errno == ENXIO)
            continue; /* a hole frees nothing */
        if (ftruncate(fd, (off_t)size) != 0 || fstat(fd, &info) != 0)
            return errno;
        if (taken_bytes(&info) + OS_DELETE_STEP_BYTES / 2 > rested_at)
            continue;
        rest(fd, began);
        rested_at = taken_bytes(&info);
        began = os_clock_monotonic();
    }
    return ftruncate(fd, (off_t)size_bytes) == 0 ? 0 : errno;
}

/* The kernel gives a write lease only to the owner, and only if nobody else has the file open. */
static bool is_ours_alone(int fd)
{
    struct stat info;
    /* A broken lease sends a signal. The default SIGIO would kill this process, whereas SIGURG is
     * ignored. */
    return fstat(fd, &info) == 0 && info.st_nlink == 0 && fchown(fd, geteuid(), (gid_t)-1) == 0 &&
           fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0 &&
           fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

static void *free_waiting(void *unused)
{
    pthread_mutex_lock(&waiting.mutex);
    for (bool more = true; more;) {
        int fd = waiting.fds[waiting.first];
        pthread_mutex_unlock(&waiting.mutex);
        if (is_ours_alone(fd))
            (void)!os_truncate_gently(fd, 0); /* closing the file frees whatever is left */
        pthread_mutex_lock(&waiting.mutex);
        waiting.first = (waiting.first + 1) % OS_DELETE_WAITING_MAX;
        more = --waiting.count > 0;
        pthread_mutex_unlock(&waiting.mutex);
        (void)close(fd);
        pthread_mutex_lock(&waiting.mutex);
    }
    pthread_mutex_unlock(&waiting.mutex);
    return unused;
}

static void free_later(int fd)
{
    pthread_mutex_lock(&waiting.mutex);
    bool taken = waiting.count < OS_DELETE_WAITING_MAX &&
                 (waiting.count > 0 || os_thread_start(NULL, STACK_SIZE, free_waiting, NULL));
    if (taken)
        waiting.fds[(waiting.first + waiting.count++) % OS_DELETE_WAITING_MAX] = fd;
    pthread_mutex_unlock(&waiting.mutex);
    if (!taken)
        (void)close(fd);
}

int os_unlink_gently(int directory, const char *name)
{
    struct stat info;
    int fd = -1;
    if (fstatat(directory, name, &info, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(info.st_mode) &&
        taken_bytes(&info) > OS_DELETE_SMALL_BYTES) {
        const int flags = O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;
        fd = openat(directory, name, O_RDWR | flags);
        if (fd < 0) /* the file is then freed in one step, but still in the background */
            fd = openat(directory, name, O_PATH | flags);
    }
    int result = unlinkat(directory, name, 0), number = errno;
    if (fd >= 0)
        free_later(fd);
    errno = number;
    return result;
}

void os_close_gently(int fd)
{
    struct stat info;
    char path[FD_PATH_MAX];
    int writable = -1;
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    if (fstat(fd, &info) == 0 && info.st_nlink == 0 && taken_bytes(&info) > OS_DELETE_SMALL_BYTES)
        writable = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC);
    (void)close(fd);
    if (writable >= 0)
        free_later(writable);
}

uint64_t os_delete_pending_bytes(void)
{
    struct stat info;
    uint64_t sum = 0;
    pthread_mutex_lock(&waiting.mutex);
    for (uint32_t i = 0; i < waiting.count; i++) {
        int fd = waiting.fds[(waiting.first + i) % OS_DELETE_WAITING_MAX];
        if (fstat(fd, &info) == 0 && info.st_nlink == 0)
            sum += taken_bytes(&info);
    }
    pthread_mutex_unlock(&waiting.mutex);
    return sum;
}
