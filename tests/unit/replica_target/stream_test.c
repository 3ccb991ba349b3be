// SPDX-License-Identifier: ISC
/* Random streams go through a writer and a reader into a qcow2 file, which qemu-img checks. */

#include <criterion/criterion.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/random.h"
#include "lib/os/os_child.h"
#include "vm/stream/vm_stream_file.h"

enum { BLOCK = VM_STREAM_ALIGNMENT, EXTENTS = 40, WIRE_MAX = 64 << 20 };
#define DISK ((UINT64_C(3) << 30) + 512)

struct writer {
    uint64_t seed;
    int fd, raw; /* the raw file gets the data too, unless it is -1 */
    bool noise;
};

static void *write_stream(void *context)
{
    static uint8_t data[VM_STREAM_DATA_MAX];
    const struct writer *writer = context;
    struct vm_stream *stream = vm_stream_new(writer->fd);
    struct ppn_random random;
    uint64_t from = 0, offset = 0;
    ppn_random_init(&random, writer->seed);
    bool open = !vm_stream_accept(stream, &from, NULL) &&
                !vm_stream_begin(stream, &(struct vm_stream_header){.disk_bytes = DISK}, NULL);
    for (int i = 0; open && i < EXTENTS; i++) {
        struct vm_extent extent = {
            .kind = ppn_random_below(&random, 3) ? VM_EXTENT_DATA : VM_EXTENT_ZERO, .data = data};
        extent.offset = offset + ppn_random_below(&random, i % 4 ? 3 : 60000) * BLOCK;
        extent.bytes = (1 + ppn_random_below(&random, i % 5 ? 40 : 256)) * BLOCK;
        if (i == EXTENTS - 1)
            extent = (struct vm_extent){VM_EXTENT_DATA, DISK - 512, 512, data};
        for (size_t at = 0; at < extent.bytes; at += 8)
            memcpy(data + at, &(uint64_t){writer->noise ? ppn_random_u64(&random) : (uint64_t)i},
                   8);
        if (writer->raw >= 0 && extent.kind == VM_EXTENT_DATA)
            open = pwrite(writer->raw, data, extent.bytes, (off_t)extent.offset) ==
                   (ssize_t)extent.bytes;
        offset = extent.offset + extent.bytes;
        open = open && (extent.offset < from || !vm_stream_write(stream, &extent, NULL));
    }
    (void)!(open &&
            vm_stream_write(stream, &(struct vm_extent){VM_EXTENT_END, DISK, 0, NULL}, NULL));
    vm_stream_free(stream);
    close(writer->fd);
    return NULL;
}

static int start(struct writer *writer, pthread_t *thread)
{
    int sockets[2];
    cr_assert(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) == 0);
    writer->fd = sockets[0];
    cr_assert(pthread_create(thread, NULL, write_stream, writer) == 0);
    return sockets[1];
}

/* Takes up to `count` extents over a new socket, as a new process would. True: that was all. */
static bool receive(struct writer *writer, int fd, struct vm_stream_progress *progress, int count)
{
    struct vm_stream_file *file = calloc(1, sizeof(*file));
    pthread_t thread;
    int socket = start(writer, &thread);
    struct vm_stream *stream = vm_stream_new(socket);
    struct vm_stream_header header;
    struct vm_extent extent = {.kind = VM_EXTENT_ZERO};
    cr_assert(!vm_stream_request(stream, progress->position, &header, NULL));
    cr_assert(header.disk_bytes == DISK && vm_stream_file_open(file, fd, progress) == 0);
    while (count-- > 0 && extent.kind != VM_EXTENT_END) {
        cr_assert(!vm_stream_read(stream, &extent, NULL));
        cr_assert((extent.kind == VM_EXTENT_END ? vm_stream_file_finish(file)
                                                : vm_stream_file_add(file, &extent)) == 0);
    }
    cr_assert(extent.kind == VM_EXTENT_END || vm_stream_file_suspend(file) == 0);
    *progress = file->progress;
    close(socket);
    pthread_join(thread, NULL);
    vm_stream_free(stream);
    free(file);
    return extent.kind == VM_EXTENT_END;
}

static bool qemu_img_agrees(int qcow2, int raw)
{
    const char *const argv[] = {
        "sh", "-c", "qemu-img check /dev/fd/3 && qemu-img compare -F raw /dev/fd/3 /dev/fd/4",
        NULL};
    struct os_child_config config = {
        .argv = argv, .fds = {{qcow2, 3}, {raw, 4}}, .fd_count = 2, .timeout = ppn_seconds(300)};
    struct os_child_result result;
    bool agrees = !os_child_run_sync(&config, &result, NULL) && os_child_ok(&result);
    os_child_result_free(&result);
    return agrees;
}

Test(stream, arrives_complete_wherever_it_is_cut)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        FILE *qcow2 = tmpfile(), *raw = tmpfile();
        struct writer writer = {.seed = seed, .raw = fileno(raw), .noise = seed % 2};
        struct vm_stream_progress progress = {.disk_bytes = DISK};
        while (!receive(&writer, fileno(qcow2), &progress, (int)(seed * seed * 3)))
            continue;
        cr_assert(qemu_img_agrees(fileno(qcow2), fileno(raw)), "seed %d", (int)seed);
        cr_assert(fclose(qcow2) == 0 && fclose(raw) == 0);
    }
}

/* Returns the bytes of a whole stream, which the caller frees. */
static uint8_t *record(bool noise, size_t *size)
{
    static const uint8_t request_and_receipt[9];
    struct writer writer = {.seed = 7, .raw = -1, .noise = noise};
    pthread_t thread;
    uint8_t *bytes = malloc(WIRE_MAX);
    int socket = start(&writer, &thread);
    cr_assert(write(socket, request_and_receipt, 9) == 9);
    *size = (size_t)recv(socket, bytes, WIRE_MAX, MSG_WAITALL);
    pthread_join(thread, NULL);
    close(socket);
    return bytes;
}

Test(stream, is_compressed_and_notices_a_flipped_bit)
{
    enum { START = 100 * 1024 }; /* this much fits into a socket's buffer */
    size_t size = 0, noisy_size = 0;
    uint8_t *bytes = record(false, &size);
    free(record(true, &noisy_size));
    cr_assert(size < START && noisy_size / 20 > START);
    for (size_t at = 0; at < size; at += 7) {
        int sockets[2];
        struct vm_stream_header header;
        struct vm_extent extent = {.kind = VM_EXTENT_ZERO};
        bytes[at] ^= 1;
        cr_assert(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets) == 0);
        cr_assert(write(sockets[0], bytes, size) == (ssize_t)size &&
                  !shutdown(sockets[0], SHUT_WR));
        bytes[at] ^= 1;
        struct vm_stream *stream = vm_stream_new(sockets[1]);
        enum ppn_error error = vm_stream_request(stream, 0, &header, NULL);
        /* A few bits of a frame mean nothing, so all that counts is that no data is wrong. */
        for (uint64_t i = 0; !error && extent.kind != VM_EXTENT_END; i++) {
            error = vm_stream_read(stream, &extent, NULL);
            if (!error && extent.kind == VM_EXTENT_DATA)
                cr_assert(memcmp(extent.data, &i, 8) == 0 &&
                          memcmp(extent.data, extent.data + 8, extent.bytes - 8) == 0);
        }
        vm_stream_free(stream);
        cr_assert(close(sockets[0]) == 0 && close(sockets[1]) == 0);
    }
    free(bytes);
}
