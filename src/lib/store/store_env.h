// SPDX-License-Identifier: ISC
#pragma once

/* One LMDB environment: opened once per process, written by one thread at a time, read by short
 * transactions. The map is as large as the limit from the start: it costs address space only, the
 * file grows by use, and the map never has to be resized under a reader. */

#include <lmdb.h>
#include <pthread.h>

#include "lib/store/store.h"
#include "lib/store/store_batch.h"

struct store_env {
    MDB_env *env;
    MDB_dbi tables[STORE_TABLE_COUNT]; /* only those of this environment are set */
    bool durable;
    /* Held during a read, and while store_env_rebuild replaces `env`. It is recursive. */
    pthread_mutex_t reading;
};

/* Checks the file, then opens it and its tables. CORRUPT when it is damaged. */
enum ppn_error store_env_open(struct store_env *env, const char *directory, bool durable,
                              uint64_t max_bytes, struct ppn_failure *failure) PPN_CHECK;
void store_env_close(struct store_env *env);

/* Applies all batches in one synced transaction: all or nothing. NO_SPACE: nothing changed and
 * later ones may succeed. IO: the state of the disk is unknown. */
enum ppn_error store_env_commit(struct store_env *env, const struct store_batch *const *batches,
                                uint32_t count) PPN_CHECK;

/* Copies all values into a new file, which takes the old one's place, and overwrites the old file.
 * Call it from the thread that commits. After an error, or a crash at any point, all values are
 * intact. *uncertain is set if the disk may not have recorded which of the two files is current. */
enum ppn_error store_env_rebuild(struct store_env *env, const char *directory,
                                 bool *uncertain) PPN_CHECK;

enum ppn_error store_env_get(struct store_env *env, enum store_table table, struct ppn_slice key,
                             store_value_fn *fn, void *context) PPN_CHECK;
/* *damaged counts the values for which fn got an error. */
enum ppn_error store_env_scan(struct store_env *env, enum store_table table,
                              struct ppn_slice prefix, store_scan_fn *fn, void *context,
                              uint64_t *damaged) PPN_CHECK;
uint64_t store_env_bytes(struct store_env *env);
