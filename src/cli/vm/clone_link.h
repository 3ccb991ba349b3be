// SPDX-License-Identifier: ISC
#pragma once

/* What `ppn clone`, `ppn export` and `ppn import` share. */

#include <sys/types.h>

#include "cli/common/cli_task.h"
#include "lib/base/id.h"
#include "vm/json/vm_manifest.h"

/* Access to the files of a clone task on its node (/v1/tasks/ID/files). */
struct clone_link {
    struct cli *cli;
    char id[PPN_UUID_TEXT];
    char node[2 * PPN_ID_SIZE + 1];
    bool raw;         /* the disk is sent as raw bytes */
    int64_t moved_ms; /* when a byte was last transferred */
    pid_t guard;
    int guard_fd;
};

/* Chooses the id of the task and puts it into `body`. From now on, if this program ends in any way
 * before clone_link_release, another process cancels the task and removes its files. */
void clone_link_open(struct clone_link *link, struct cli *cli, json_t *body);
/* Stores which node runs the task. */
void clone_link_bind(struct clone_link *link, const json_t *task);
/* Ends the guard process. With `clean`, this first waits a while for the guard to clean up the
 * task. */
void clone_link_release(struct clone_link *link, bool clean);

void clone_link_target(const struct clone_link *link, enum vm_manifest_file file, uint64_t offset,
                       char target[static API_TARGET_MAX]);
/* Asks how many bytes of the file the task's node has. If that node is unreachable, this waits as
 * long as the node would wait for this program. NOT_FOUND means that the task has no files, or no
 * longer has them. */
struct cli_progress;
enum ppn_error clone_link_size(struct clone_link *link, enum vm_manifest_file file,
                               struct cli_progress *progress, uint64_t *size,
                               struct api_client_failure *failure) PPN_CHECK;
/* Pauses before a broken transfer is tried again. Returns false if there was no progress for too
 * long. */
bool clone_link_retry(struct clone_link *link);

/* Waits a moment until this node lists the VM that the task created. */
void clone_wait_listed(struct cli *cli, const json_t *task);
