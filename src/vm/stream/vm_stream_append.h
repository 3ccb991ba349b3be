// SPDX-License-Identifier: ISC
#pragma once

/* Adds clusters to an existing qcow2 file in two phases, so that the file stays valid and unchanged
 * while they arrive. vm/replica/vm_replica_append.h has the states and the failures.
 *
 * First the data goes into the *tail*, behind the end of the file, where no table names it. The
 * *map*, a separate file, lists the clusters. Then *linking* enters them into the tables. QEMU cannot
 * do this, because it offers no way to write data without mapping it, or to unmap it again.
 *
 * The file is untrusted. The functions block, and return 0 or an errno. */

#include "vm/stream/vm_stream_file.h"

struct vm_stream_tail {
    uint64_t disk_bytes;
    uint64_t filled_bytes; /* the file maps no cluster that starts at or above this disk offset */
    uint64_t file_offset;  /* the size of the file without the tail */
};

/* A cluster of the disk, with one bit for each subcluster. The map is an array of these, in ascending
 * order and in the machine's byte order. Those with data follow each other in the tail. */
struct vm_stream_cluster {
    uint64_t offset;
    uint32_t allocated, zeroed;
};

struct vm_stream_appender {
    struct os_sparse out; /* the caller sets its `use` after vm_stream_append_open */
    int map_fd;
    uint64_t end, map_bytes;
};

/* Returns the first disk offset that may go into the tail. */
uint64_t vm_stream_append_start(const struct vm_stream_tail *tail);
/* Whether the file has the format of vm_stream_file.h, this size, and no snapshots. */
bool vm_stream_append_fits(int fd, uint64_t disk_bytes);

/* Continues after what the map and the tail already have. */
int vm_stream_append_open(struct vm_stream_appender *appender, int fd, int map_fd) PPN_CHECK;
/* `data` is the whole cluster. Only its allocated subclusters are written. */
int vm_stream_append_add(struct vm_stream_appender *appender,
                         const struct vm_stream_cluster *cluster, const uint8_t *data) PPN_CHECK;
/* Makes the tail durable. Another process may continue it afterwards. */
int vm_stream_append_close(struct vm_stream_appender *appender) PPN_CHECK;

/* Links the tail durably. An interruption leaves any subset of the clusters mapped, and may leak the
 * others, so it cannot be repeated. EINVAL means that the file or the map is not as described. */
int vm_stream_append_link(int fd, int map_fd, const struct vm_stream_tail *tail) PPN_CHECK;

/* Returns the length, in subclusters, of the run of set bits that starts at bit `first`. */
uint32_t vm_stream_run_length(uint32_t bits, uint32_t first);
