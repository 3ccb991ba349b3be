// SPDX-License-Identifier: ISC
#pragma once

/* The jobs that go through all files of a copy. */

#include "clone/copy_job.h"
#include "os/os_file.h"
#include "vm/json/vm_manifest.h"

/* Comes once, and the job is freed then. `found` has the sizes and hashes, after node_files_sum. */
typedef void node_files_fn(void *context, const struct vm_manifest *found,
                           const struct ppn_failure *failure);

struct node_files_request {
    const struct node_pool *pool;
    const char *directory; /* copied */
    node_files_fn *done;
    void *context;
};

/* Each returns NULL if it is out of memory. */

/* Copies the small files that such a VM has from its snapshot, and makes all files durable. */
struct node_files_source {
    char directory[OS_PATH_MAX];
    struct ppn_request_id snapshot;
    struct ppn_demand demand;
};
struct node_job *node_files_finish(const struct node_files_request *request,
                                   const struct node_files_source *source);
/* Measures and hashes the files. With `expected` they must be those of that manifest, and the disk
 * must be a whole qcow2 that needs no other file. */
struct node_job *node_files_sum(const struct node_files_request *request,
                                const struct vm_manifest *expected);
/* Brings what the disk has so far out of the cache. */
struct node_job *node_files_flush(const struct node_files_request *request);
