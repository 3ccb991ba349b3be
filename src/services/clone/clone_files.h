// SPDX-License-Identifier: ISC
#pragma once

/* Background jobs that flush, hash and check the files of a clone task. */

#include "lib/os/os_file.h"
#include "services/clone/clone_job.h"
#include "vm/json/vm_manifest.h"

/* Called once; the job is freed afterwards. After node_clone_files_hash, `found` has sizes and hashes. */
typedef void node_clone_files_fn(void *context, const struct vm_manifest *found,
                                 const struct ppn_failure *failure);

struct node_clone_files_request {
    const struct node_pool *pool;
    const char *directory; /* the string is copied */
    node_clone_files_fn *done;
    void *context;
};

/* Each function below returns NULL if memory runs out. */

/* node_clone_files_finish copies the firmware state from this snapshot, and makes all files durable. */
struct node_clone_files_source {
    char directory[OS_PATH_MAX];
    struct ppn_request_id snapshot;
    struct ppn_demand demand;
    bool no_disk; /* the folder gets only the firmware state */
};
struct node_job *node_clone_files_finish(const struct node_clone_files_request *request,
                                         const struct node_clone_files_source *source);
/* Measures and hashes the files of the firmware state. If `expected` is given, the disk is
 * included. All files must then match that manifest, and the disk must be a complete qcow2 without
 * a backing file. */
struct node_job *node_clone_files_hash(const struct node_clone_files_request *request,
                                       const struct vm_manifest *expected);
/* Flushes what was written of the disk so far, so that dirty pages do not pile up. */
struct node_job *node_clone_files_flush(const struct node_clone_files_request *request);
