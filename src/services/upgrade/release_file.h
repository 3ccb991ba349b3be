// SPDX-License-Identifier: ISC
#pragma once

/* The file of the approved release on this machine. STATE/upgrade has:
 *
 *   incoming   an upload in progress
 *   upload     the last upload; it becomes `release` when it is approved, or expires in a week
 *   feed/      what a feed offers (feed_check.h); it becomes `release` in the same way
 *   release    the approved release. The next one is pulled over it
 *
 * A file is used only after this daemon has hashed it, for the current approval. */

#include "lib/host/os_release.h"
#include "lib/os/os_file.h"
#include "node/pool/flows.h"
#include "pool/admission/releases.h"

/* The result of reading a complete release file. */
struct release_facts {
    uint64_t bytes;
    struct host_os_release release;
};

struct release_file {
    const struct node_flows *flows;
    struct os_worker *worker; /* one thread, so that uploads and checks never overlap */
    char folder[HOST_PATH_MAX], path[OS_PATH_MAX], upload[OS_PATH_MAX];
    char feed[HOST_PATH_MAX + sizeof("/feed")];
    struct admission_release checked; /* the approval that the last check was for */
    struct release_facts facts;       /* `bytes` is 0 if the file is not here */
    struct release_facts found;       /* belongs to the worker while `checking` */
    bool checking, stale, uploading;
    struct node_pull *pull;
    bool pulled; /* the check is of a file that has just arrived */
    unsigned percent;
    struct ppn_instant retry_at;
    struct ppn_failure failure; /* why the last pull failed */
};

enum ppn_error release_file_open(struct release_file *file, const struct node_flows *flows,
                                 struct ppn_failure *failure) PPN_CHECK;
void release_file_close(struct release_file *file);

/* Call this repeatedly, but not while another program is reading the file. */
void release_file_follow(struct release_file *file, const struct admission_release *approved);
/* Returns NULL unless the file is here, and was checked for this approval. */
const struct release_facts *release_file_of(const struct release_file *file, uint64_t approval);
/* Lets this member pull the file, if it is here. */
void release_file_offer(struct release_file *file, const struct ppn_node_id *member);
/* Whether release_file_pull may be called now. */
bool release_file_may_pull(const struct release_file *file);
void release_file_pull(struct release_file *file, const struct ppn_node_id *from, uint64_t bytes);

void release_file_feed_path(const struct release_file *file,
                            const uint8_t hash[static ADMISSION_RELEASE_SIZE],
                            char path[static OS_PATH_MAX]);
/* Creates the folder. Returns NO_SPACE if this many bytes would use up part of the disk's
 * reserve. */
enum ppn_error release_file_check_space(const struct release_file *file, uint64_t bytes,
                                        struct ppn_failure *failure) PPN_CHECK;
/* Hashes a file and reads its manifest. Only the worker may call it. */
enum ppn_error release_file_read(const struct release_file *file, const char *path,
                                 struct release_facts *facts,
                                 struct ppn_failure *failure) PPN_CHECK;
