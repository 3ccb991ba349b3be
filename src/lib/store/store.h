// SPDX-License-Identifier: ISC
#pragma once

/* The data that a node keeps on its disk: two LMDB environments in its state directory.
 *
 *   durable  Data that must not be lost. It is synced before it is acknowledged. A writer thread
 *            commits all waiting batches with one sync (group commit).
 *   view     Data from gossip. The same thread writes it a little later, many changes at once.
 *            If it is damaged, it is deleted, and gossip fills it again.
 *
 * Only this folder uses LMDB. Every value carries a format byte and a checksum over table, key and
 * value; a damaged one is reported, never returned. One process owns the directory (a lock file):
 * tools ask the daemon.
 *
 * When a write fails:
 * - Full disk: the store frees its reserve (store_reserve.h). If that is used up, or LMDB's map is
 *   full, the batch fails with PPN_ERROR_NO_SPACE. No acknowledged data is lost, and later batches
 *   succeed when there is space again.
 * - Write error: this is fatal, because a later sync may report success although data is lost.
 *   on_fatal is called once, and every later batch fails with PPN_ERROR_IO. The daemon must exit
 *   non-zero with the given text. Its next start reads the real state from the disk.
 * - Read-only file system (as ext4 after an error): every write reports this, so the state stays
 *   known. Batches fail with PPN_ERROR_READ_ONLY until the file system is writable again. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"
#include "lib/os/os_loop.h"

enum {
    STORE_KEY_MAX = 511, /* the limit of LMDB */
    STORE_VALUE_MAX = 1024 * 1024,
    STORE_BATCH_MAX = 4 * 1024 * 1024,  /* bytes of one batch */
    STORE_QUEUE_MAX = 16 * 1024 * 1024, /* bytes submitted and not yet committed */
    STORE_READS_MAX = 8                 /* reads nested in callbacks */
};

#define STORE_TABLES(X)                                                                            \
    X(META, "meta", true)                 /* singletons: keys, epoch, settings */                  \
    X(LOG, "log", true)                   /* admission entries by id */                            \
    X(REQUESTS, "requests", true)         /* requests accepted here (origin) */                    \
    X(RESERVATIONS, "reservations", true) /* prepared here (target), tombstones */                 \
    X(VIEW_MEMBERS, "members", false)     /* last known state of others */                         \
    X(VIEW_VMS, "vms", false)             /* VM lists of others */                                 \
    X(VIEW_PATHS, "paths", false)         /* endpoints that worked */

enum store_table {
#define X(name, text, durable) STORE_##name,
    STORE_TABLES(X)
#undef X
        STORE_TABLE_COUNT
};

struct store;

typedef void store_fatal_fn(void *context, const char *text);

struct store_config {
    const char *directory; /* made with mode 0700 if missing; holds durable/ and view/ */
    /* 0 means 1 GiB; the view has 256 MiB. The files start small and grow when needed. */
    uint64_t durable_max_bytes;
    store_fatal_fn *on_fatal; /* called in the loop's thread */
    void *context;
};

/* Checks both files before LMDB maps them: a truncated or foreign file is PPN_ERROR_CORRUPT with
 * its path, never a crash. VERSION when a newer program wrote there, UNSUPPORTED when 0.1.0 did.
 * BUSY when another process owns the directory. May block: start-up only.
 */
enum ppn_error store_open(struct os_loop *loop, const struct store_config *config,
                          struct store **store, struct ppn_failure *failure) PPN_CHECK;
/* Commits the waiting batches, calls their callbacks, and closes the store. */
void store_close(struct store *store);

/* Writes that become durable together or not at all, in the order given. The batch remembers its
 * first error (a key or value is too large, or no memory), and the commit reports it. Durable
 * tables only. */
struct store_batch {
    uint8_t *bytes;
    size_t size, capacity;
    uint32_t count;
    enum ppn_error error;
};

void store_batch_init(struct store_batch *batch);
void store_batch_put(struct store_batch *batch, enum store_table table, struct ppn_slice key,
                     struct ppn_slice value);
/* Deleting a missing key succeeds. */
void store_batch_delete(struct store_batch *batch, enum store_table table, struct ppn_slice key);
/* Only for a batch that is not committed. */
void store_batch_free(struct store_batch *batch);

/* Called in the loop's thread, in the order of submission. OK: the batch is on the disk and can be
 * read. */
typedef void store_done_fn(void *context, enum ppn_error error);

/* Takes the batch's content (the batch is empty afterwards, also after a failure). done is always
 * called, exactly once and never from inside this call; it may be NULL. PPN_ERROR_BUSY when more
 * than STORE_QUEUE_MAX bytes wait. An empty batch completes after everything before it. */
void store_commit(struct store *store, struct store_batch *batch, store_done_fn *done,
                  void *context);
/* The same, but it blocks: only for start-up and shut-down. It does not call the callbacks of
 * earlier batches; they are called later. */
enum ppn_error store_commit_sync(struct store *store, struct store_batch *batch) PPN_CHECK;

/* Writes to a view table. The data reaches the disk within a few seconds, or at store_close. A
 * write that does not fit is dropped and counted; gossip will deliver the data again. */
void store_view_put(struct store *store, enum store_table table, struct ppn_slice key,
                    struct ppn_slice value);
void store_view_delete(struct store *store, enum store_table table, struct ppn_slice key);

/* IO or READ_ONLY if the last write to one of the environments failed with that error; otherwise
 * OK. The store has already logged the error once. */
enum ppn_error store_disk_error(const struct store *store);

/* A read sees only data that the writer thread has committed. Read only from the loop's thread. The
 * slices are valid until the callback returns. */
typedef void store_value_fn(void *context, struct ppn_slice value);
/* NOT_FOUND, CORRUPT, VERSION (a newer daemon wrote it), BUSY (nested too deep), IO. */
enum ppn_error store_get(struct store *store, enum store_table table, struct ppn_slice key,
                         store_value_fn *fn, void *context) PPN_CHECK;
/* Copies the value into the caller's buffer. TOO_BIG: it does not fit, and *size is the size
 * needed. */
enum ppn_error store_get_copy(struct store *store, enum store_table table, struct ppn_slice key,
                              void *buffer, size_t capacity, size_t *size) PPN_CHECK;

/* Calls fn for every key that starts with prefix, in the order of memcmp; fn returns false to stop.
 * For a damaged value fn gets CORRUPT, and for a value of a newer daemon VERSION, each with an
 * empty slice. The scan then continues. */
typedef bool store_scan_fn(void *context, struct ppn_slice key, struct ppn_slice value,
                           enum ppn_error error);
enum ppn_error store_scan(struct store *store, enum store_table table, struct ppn_slice prefix,
                          store_scan_fn *fn, void *context) PPN_CHECK;

struct store_stats {
    uint64_t batches, syncs, durable_bytes, queued_bytes;
    uint64_t no_space, corrupt;
};
/* durable_bytes is the used size of that file. */
struct store_stats store_stats(struct store *store);
