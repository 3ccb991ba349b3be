// SPDX-License-Identifier: ISC
/* sync_writer FILE: for each line "BYTES COUNT FLUSH-EVERY" it writes so many blocks of noise, past
 * the page cache. It answers with one line, which has the microseconds from flush to flush. */

#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

enum { BLOCK_MAX = 4 << 20, START = 128 << 20 }; /* the guest's system lies before the start */

static _Alignas(4096) char noise[BLOCK_MAX];

static long long now_us(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

static void write_blocks(int fd, long bytes, long count, long flush_every)
{
    long long began_us = now_us();
    for (long i = 0; i < count; i++) {
        if (pwrite(fd, noise + i * bytes % BLOCK_MAX, (size_t)bytes, START + i * bytes) != bytes)
            err(EXIT_FAILURE, "write");
        if ((i + 1) % flush_every != 0)
            continue;
        if (fdatasync(fd) != 0)
            err(EXIT_FAILURE, "flush");
        long long ended_us = now_us();
        printf("%lld ", ended_us - began_us);
        began_us = ended_us;
    }
}

int main(int argc, char **argv)
{
    int fd = argc == 2 ? open(argv[1], O_WRONLY | O_CREAT | O_DIRECT, 0600) : -1;
    if (fd < 0 || getrandom(noise, sizeof(noise), 0) != sizeof(noise))
        err(EXIT_FAILURE, "start");
    for (char line[80], *rest = NULL; fgets(line, sizeof(line), stdin);) {
        long bytes = strtol(line, &rest, 10), count = strtol(rest, &rest, 10);
        write_blocks(fd, bytes, count, strtol(rest, NULL, 10));
        printf("\n");
        (void)fflush(stdout);
    }
    return EXIT_SUCCESS;
}
