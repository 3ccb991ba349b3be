// SPDX-License-Identifier: ISC
/* ppn-flatten streams a snapshot and its base image as one qcow2 file, without storing that file.
 * See vm/host/damage/vm_flatten.h. qemu-img cannot do this, because it does not write qcow2 files
 * sequentially.
 *
 * The file consists of the header, the L1 table, the refcount table, the refcount blocks, the L2
 * tables and the data, in that order. Everything except the data follows from the map of used
 * clusters, so each run produces the same bytes. */

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/image/image_qcow2_encode.h"
#include "lib/os/os_sha256.h"
#include "lib/unpack/confine.h"
#include "vm/disk/vm_chain.h"
#include "vm/disk/vm_flatten_protocol.h"
#include "vm/job/vm_helper_child.h"
#include "vm/stream/vm_nbd_server.h"

enum { CLUSTER_BITS = 16, CLUSTER = 1 << CLUSTER_BITS, L2_ENTRIES = CLUSTER / QCOW2_ENTRY_BYTES };
enum { REFCOUNTS = CLUSTER / 2 }; /* the number of refcounts in one block */
enum { REFCOUNT_TABLE_CLUSTER = 2, FIRST_REFCOUNT_BLOCK };
enum { PROGRESS_CLUSTERS = 256, SEND_TIMEOUT_MS = 120000, TRIES = 5, RETRY_US = 100000 };
_Static_assert(IMAGE_VIRTUAL_MAX / CLUSTER / L2_ENTRIES <= L2_ENTRIES, "L1 fits one cluster");

static struct vm_flatten_request request;
static struct vm_flatten_answer answer;
static struct vm_flatten_map map;
static uint8_t used[IMAGE_VIRTUAL_MAX / CLUSTER / 8];
static struct vm_chain *chain;
static struct os_sha256 sha;
static uint8_t cluster[CLUSTER];
static uint64_t position; /* the position of `cluster` in the file */

static _Noreturn void finish(enum ppn_error error, const char *message)
{
    answer.error = error;
    vm_helper_finish(&answer, sizeof(answer), message);
}

static uint64_t parts(uint64_t size, uint64_t part)
{
    return (size + part - 1) / part;
}

/* Selects the snapshot, and returns the disk's current size. It retries, because QEMU may be in the
 * middle of rewriting the snapshot table. */
static uint64_t open_snapshot(void)
{
    struct ppn_failure failure;
    for (int tries = 0; tries < TRIES; tries++, (void)usleep(RETRY_US)) {
        free(chain);
        if (vm_chain_open_fds(VM_FLATTEN_FD_DISK, request.formats, request.layer_count, &chain,
                              &failure) != PPN_OK)
            finish(PPN_ERROR_IO, failure.text);
        uint64_t disk_bytes = vm_chain_disk_bytes(chain);
        if (vm_chain_use_snapshot(chain, request.tag))
            return disk_bytes;
    }
    finish(PPN_ERROR_IO, "the snapshot no longer exists");
}

static void read_disk(uint64_t index, size_t size)
{
    if (!vm_chain_read(chain, 0, index * CLUSTER, cluster, size))
        finish(PPN_ERROR_CORRUPT, "the disk is damaged, or cannot be read");
}

/* ---- the map ---- */

static bool is_used(uint64_t index)
{
    return (used[index / 8] >> (index % 8) & 1) != 0;
}

static size_t map_bytes(void)
{
    return (size_t)parts(parts(map.disk_bytes, CLUSTER), 8);
}

static void write_map(const void *bytes, size_t size, off_t offset)
{
    errno = ENOSPC;
    if (pwrite(VM_FLATTEN_FD_MAP, bytes, size, offset) != (ssize_t)size)
        finish(PPN_ERROR_IO, strerror(errno));
}

static void count_progress(void)
{
    map.done_bytes += CLUSTER;
    if (map.done_bytes / CLUSTER % PROGRESS_CLUSTERS == 0)
        write_map(&map, sizeof(map), 0);
}

/* The first sector is tested first, because it is nonzero in most clusters that have data. */
static bool has_data(uint64_t index)
{
    read_disk(index, IMAGE_SECTOR);
    if (!ppn_all_zero(cluster, IMAGE_SECTOR))
        return true;
    read_disk(index, CLUSTER);
    return !ppn_all_zero(cluster, CLUSTER);
}

static void build_map(void)
{
    for (uint32_t layer = 0; layer < request.layer_count; layer++) {
        for (uint64_t at = vm_chain_next(chain, layer, 0, false); at < map.disk_bytes;
             at = vm_chain_next(chain, layer, (at / CLUSTER + 1) * CLUSTER, false)) {
            uint64_t index = at / CLUSTER;
            if (is_used(index) || !has_data(index))
                continue;
            used[index / 8] |= (uint8_t)(1U << (index % 8));
            count_progress();
        }
    }
    write_map(used, map_bytes(), sizeof(map));
}

static void read_map(void)
{
    if (pread(VM_FLATTEN_FD_MAP, &map, sizeof(map), 0) != sizeof(map) ||
        map.protocol != VM_FLATTEN_PROTOCOL || map.disk_bytes > IMAGE_VIRTUAL_MAX ||
        pread(VM_FLATTEN_FD_MAP, used, map_bytes(), sizeof(map)) != (ssize_t)map_bytes())
        finish(PPN_ERROR_IO, "the map of the disk is damaged");
}

/* ---- the file ---- */

static void send_cluster(void)
{
    struct pollfd output = {.fd = VM_FLATTEN_FD_SOCKET, .events = POLLOUT};
    for (uint64_t at = request.offset > position ? request.offset - position : 0; at < CLUSTER;) {
        ssize_t sent = write(output.fd, cluster + at, CLUSTER - at);
        if (sent > 0)
            at += (uint64_t)sent;
        else if (errno != EAGAIN || poll(&output, 1, SEND_TIMEOUT_MS) != 1)
            finish(PPN_ERROR_CLOSED, "");
    }
}

/* QEMU removes a snapshot from its table before it frees the clusters. So if the snapshot still
 * exists when the last cluster is sent, everything that was read is valid. */
static void emit(void)
{
    if (position + CLUSTER == answer.size_bytes)
        (void)open_snapshot();
    if (request.verb == VM_FLATTEN_SEND) {
        send_cluster();
    } else {
        os_sha256_add(&sha, ppn_slice(cluster, CLUSTER));
        count_progress();
    }
    position += CLUSTER;
}

static struct ppn_writer begin_cluster(void)
{
    memset(cluster, 0, CLUSTER);
    return ppn_writer(cluster, CLUSTER);
}

static void emit_header(uint64_t l1_count)
{
    struct qcow2_new_file header = {.cluster_bits = CLUSTER_BITS,
                                    .l1_count = (uint32_t)l1_count,
                                    .disk_bytes = map.disk_bytes,
                                    .refcounts_offset = (uint64_t)REFCOUNT_TABLE_CLUSTER * CLUSTER};
    qcow2_encode_header(&header, begin_cluster().data);
    emit();
}

static void emit_refcounts(uint64_t blocks, uint64_t clusters)
{
    struct ppn_writer out = begin_cluster();
    for (uint64_t i = 0; i < blocks; i++)
        ppn_write_u64(&out, (FIRST_REFCOUNT_BLOCK + i) * CLUSTER);
    emit();
    for (uint64_t i = 0; i < blocks; i++) {
        qcow2_encode_refcounts(cluster, CLUSTER, i, clusters);
        emit();
    }
}

static bool has_table(uint64_t l1_index)
{
    return !ppn_all_zero(used + (l1_index * (L2_ENTRIES / 8)), L2_ENTRIES / 8);
}

/* Emits a table whose entries point to consecutive clusters, starting at *next. */
static void emit_table(bool (*has)(uint64_t index), uint64_t first, uint64_t *next)
{
    struct ppn_writer out = begin_cluster();
    for (uint64_t i = first; i < first + L2_ENTRIES; i++)
        ppn_write_u64(&out, has(i) ? qcow2_encode_entry((*next)++ * CLUSTER) : 0);
    emit();
}

static void emit_file(void)
{
    uint64_t disk_clusters = parts(map.disk_bytes, CLUSTER);
    uint64_t l1_count = parts(disk_clusters, L2_ENTRIES);
    uint64_t others = FIRST_REFCOUNT_BLOCK; /* all clusters but the refcount blocks */
    for (uint64_t i = 0; i < l1_count; i++)
        others += has_table(i);
    for (uint64_t i = 0; i < disk_clusters; i++)
        others += is_used(i);
    uint64_t blocks = parts(others, REFCOUNTS - 1), next = FIRST_REFCOUNT_BLOCK + blocks;
    answer.size_bytes = map.total_bytes = (others + blocks) * CLUSTER;
    map.done_bytes = 0;
    emit_header(l1_count);
    emit_table(has_table, 0, &next);
    emit_refcounts(blocks, others + blocks);
    for (uint64_t i = 0; i < l1_count; i++)
        if (has_table(i))
            emit_table(is_used, i * L2_ENTRIES, &next);
    for (uint64_t i = 0; i < disk_clusters; i++) {
        if (is_used(i) && position + CLUSTER > request.offset)
            read_disk(i, CLUSTER);
        if (is_used(i))
            emit();
    }
}

/* As in emit, the data is valid if the snapshot is still there afterwards. */
static bool serve_read(void *, uint64_t offset, uint8_t *bytes, size_t size)
{
    bool ok = vm_chain_read(chain, 0, offset, bytes, size);
    (void)open_snapshot();
    if (!ok)
        finish(PPN_ERROR_CORRUPT, "the disk is damaged, or cannot be read");
    return true;
}

int main(int argc, char **)
{
    vm_helper_begin(argc, &request, sizeof(request), VM_FLATTEN_PROTOCOL);
    (void)signal(SIGPIPE, SIG_IGN);
    os_sha256_begin(&sha);
    unpack_confine();
    map = (struct vm_flatten_map){.protocol = VM_FLATTEN_PROTOCOL, .disk_bytes = open_snapshot()};
    if (request.verb == VM_FLATTEN_SERVE) {
        vm_nbd_serve(VM_FLATTEN_FD_SOCKET, vm_chain_disk_bytes(chain), serve_read, NULL);
        finish(PPN_OK, "");
    }
    if (request.verb == VM_FLATTEN_SEND) {
        read_map();
        emit_file();
        finish(PPN_OK, "");
    }
    build_map();
    emit_file();
    write_map(&map, sizeof(map), 0);
    if (fsync(VM_FLATTEN_FD_MAP) != 0)
        finish(PPN_ERROR_IO, strerror(errno));
    os_sha256_end(&sha, &answer.hash);
    finish(PPN_OK, "");
}
