// SPDX-License-Identifier: ISC
#pragma once

/* Runs the confined program ppn-stream, which sends a stream (vm_stream.h) from an NBD export, or
 * receives one into a file (vm_stream_file.h). */

#include "lib/base/time.h"
#include "lib/image/image_format.h"
#include "vm/job/vm_helper.h"
#include "vm/qemu/vm_image.h"
#include "vm/scrub/table/scrub_table.h"
#include "vm/stream/vm_stream_append.h"

enum {
    VM_STREAM_NAME = 64,
    VM_STREAM_BLOCK_BITS = 16, /* of the checksums that a receiver computes */
    /* Less data than this is sent in one slice. The target needs this much extra space to apply
     * it. */
    VM_STREAM_SLICE_MIN = 40 * 1024 * 1024,
    VM_STREAM_BURST = 8 * 1024 * 1024 /* the new data that is sent between two possible rests */
};

/* What to send. Below `filled_bytes`, the stream has the blocks that the bitmap marks. From there
 * on, the reader has only the base image, and gets everything that is stored on top of it. */
struct vm_stream_source {
    char name[VM_STREAM_NAME];   /* the name of the export */
    char bitmap[VM_STREAM_NAME]; /* "" if filled_bytes is 0 */
    /* The export accepts trims. A trimmed range is no longer preserved, and can no longer be read.
     * Its allocation depth means nothing, so the reader must have the whole disk. */
    bool trims;
    uint32_t block_bytes;  /* the unit of extents, up to VM_STREAM_DATA_MAX */
    uint64_t filled_bytes; /* UINT64_MAX if the reader has the whole disk */
    uint32_t base_depth; /* the export's allocation depth of the base image; 0 for a flat stream */
    uint64_t base_bytes; /* the size of that image; beyond it, no zeros need to be sent */
    /* The stream ends early, as a slice, when the part from `filled_bytes` on has taken this long
     * (0 means no limit). With `halves` it also ends after half of that part's data. */
    struct ppn_duration slice;
    bool halves;
    /* What is sent is checked against this source table (vm_stream_verify.h). */
    struct scrub_access table;
    int table_fd;
    enum scrub_stream purpose;
};

/* What a receiver does with the fresh part of the disk, where it has only the base image. */
struct vm_stream_fresh {
    /* The checksums of the blocks that the stream changes there go into this list (vm_checksums.h). */
    char list[VM_PATH_MAX + 1];
    char base[VM_PATH_MAX + 1]; /* "" if there is no base image */
    enum image_format base_format;

    /* If `tail` is zeros, the whole disk is fresh. Otherwise the fresh part goes into the tail of
     * `disk`, whose checksums are in `table`. A disk that does not fit has no fresh part. */
    struct vm_stream_tail tail;
    char disk[VM_PATH_MAX + 1], table[VM_PATH_MAX + 1], map[VM_PATH_MAX + 1];
};

struct vm_stream_result {
    /* where the stream ended; 0 means the end of the disk */
    uint64_t filled_bytes;
    /* the data that the stream carried, before compression */
    uint64_t data_bytes;
    uint64_t new_bytes;                 /* the part of it from the source's `filled_bytes` on */
    uint64_t total_bytes;               /* as in struct vm_stream_header */
    struct vm_stream_progress progress; /* the progress of the receiver's file */
    /* set with CORRUPT; the size is 0 if the location is unknown */
    uint64_t damaged_offset, damaged_bytes;
    uint64_t table_failed;
    uint64_t appended; /* nonzero if the receiver's tail must be linked */
};

/* `result` is never NULL, and `failure` is NULL on success. CLOSED means that the socket broke, and
 * a new run can continue from `progress`. */
typedef void vm_stream_done_fn(void *context, const struct vm_stream_result *result,
                               const struct ppn_failure *failure);

struct vm_stream_job {
    struct vm_helper *helper; /* NULL if the program is not running */
    vm_stream_done_fn *done;
    void *context;
    struct os_space_use use; /* used only by a receiver */
    /* Likewise. It may be NULL, and is read only during vm_stream_receive. */
    const struct vm_stream_fresh *fresh;
};

/* The caller still owns the descriptors. `nbd` are two new connections to the export's server.
 * After both handshakes the program writes a byte to `control`, and waits to read one before it
 * uses `fd`. It does the same before each burst of the data from `filled_bytes` on. */
enum ppn_error vm_stream_send(struct vm_stream_job *job, struct os_loop *loop,
                              const struct vm_stream_source *source, const int nbd[static 2],
                              int control, int fd, struct ppn_failure *failure) PPN_CHECK;
/* If `progress` is zeros, a new file is created. The file is not synced. TOO_BIG: the disk is
 * larger than `disk_bytes_max`. */
enum ppn_error vm_stream_receive(struct vm_stream_job *job, struct os_loop *loop, const char *path,
                                 const struct vm_stream_progress *progress, uint64_t disk_bytes_max,
                                 int fd, struct ppn_failure *failure) PPN_CHECK;
/* Runs vm_stream_append_link. CORRUPT means that the disk's tables are damaged. */
enum ppn_error vm_stream_link(struct vm_stream_job *job, struct os_loop *loop, const char *disk,
                              const char *map, const struct vm_stream_tail *tail,
                              struct ppn_failure *failure) PPN_CHECK;
/* Whether a program that appends or links still has this disk open, even if it has been killed. */
bool vm_stream_is_writing(const char *disk);
/* Kills the program, if it runs; `done` is not called. */
void vm_stream_cancel(struct vm_stream_job *job);

/* ---- between the daemon and ppn-stream (vm_helper.h) ---- */

enum {
    VM_STREAM_FD_SOCKET = 3,
    VM_STREAM_FD_FILE,
    VM_STREAM_FD_NBD,
    VM_STREAM_FD_NBD_BITMAP,
    VM_STREAM_FD_CONTROL,
    VM_STREAM_FD_TABLE,
    VM_STREAM_FD_LIST,
    VM_STREAM_FD_BASE,
    VM_STREAM_FD_DISK,
    VM_STREAM_FD_MAP
};
enum { VM_STREAM_PROTOCOL = 7 };

struct vm_stream_order {
    uint32_t protocol;
    bool sends, links;
    struct vm_stream_source source;
    struct vm_stream_progress progress;
    uint64_t disk_bytes_max;
    struct os_space_use use;
    /* The rest comes from struct vm_stream_fresh, and is zeros without one. */
    bool sums, has_base;
    uint32_t base_format;
    struct vm_stream_tail tail;
};

struct vm_stream_answer {
    uint64_t error; /* the message is on standard error */
    struct vm_stream_result result;
};

/* The receiving half of ppn-stream. */
enum ppn_error vm_stream_import(struct vm_stream *stream, const struct vm_stream_order *order,
                                struct vm_stream_result *result,
                                struct ppn_failure *failure) PPN_CHECK;
/* The sending half of ppn-stream. */
enum ppn_error vm_stream_export(struct vm_stream *stream, const struct vm_stream_source *source,
                                struct vm_stream_result *result,
                                struct ppn_failure *failure) PPN_CHECK;
