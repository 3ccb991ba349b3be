// SPDX-License-Identifier: ISC
#pragma once

/* Private to src/vm/increment. A session is one round, or one cleanup, in the QEMU of a VM. For a
 * VM that is off it starts a QEMU without a guest, so that both cases take the same steps. */

#include "vm/disk/vm_layer.h"
#include "vm/guest/vm_freeze.h"
#include "vm/host/state/vm_scope.h"
#include "vm/increment/vm_increment_bitmaps.h"
#include "vm/increment/vm_increment_pace.h"
#include "vm/job/vm_block.h"
#include "vm/stream/vm_stream_job.h"

#define VM_INCREMENT_NODE "disk"
/* on the target node; marks what a stream has to send */
#define VM_INCREMENT_CHANGES_BITMAP "changes"

/* The names of one session's objects in QEMU. The backup job and the export are named like the
 * job's target node. `marks` is a node that stores nothing: first the one that collects a resync's
 * marks, and then the snapshot-access node on the job's filter. Each of a VM's VM_INCREMENT_ROUNDS_MAX slots has its own names. */
struct vm_session_names {
    char target[16], filter[16], marks[16], resync[16];
};
struct vm_session_names vm_session_names(uint32_t slot);

/* A file in the VM's folder is named by the prefix, the consumer and one of these suffixes. */
#define VM_INCREMENT_DISK ".qcow2"
#define VM_INCREMENT_PACK ".pack"
#define VM_INCREMENT_LIST ".list"

enum {
    VM_INCREMENT_FILE = sizeof(VM_INCREMENT_PREFIX VM_INCREMENT_DISK) + VM_INCREMENT_CONSUMER_MAX
};
enum { VM_INCREMENT_PACK_FINGERPRINT = 33 };

enum { VM_SESSION_REMOVALS_MAX = 8 * VM_INCREMENT_CONSUMERS_MAX };

/* The session's use of the source table. */
struct vm_session_table {
    struct scrub_access access;
    int fd; /* 0 or less if the table is not open */
    char bitmap[VM_BITMAP_NAME];
    struct ppn_request_id stored_point; /* the point in the file's header */
    struct ppn_request_id next_point;
    bool fills; /* a backup is the table's writer, until it has compared the disk */
};

struct vm_session {
    struct vm_script script;
    struct vm_scope scope;
    char consumer[VM_INCREMENT_CONSUMER_MAX + 1]; /* empty if the session only cleans up */
    /* A copy without the strings. `point` is zero except for CHANGES. */
    struct vm_increment_request request;
    char checksums_path[VM_PATH_MAX + 1];
    uint32_t slot;
    bool beside_writer; /* another session was writing the source table when this one began */
    struct vm_stream_pacer *pacer;
    /* Callbacks for a stream. They get the context of vm_session_begin. */
    void (*on_exported)(void *context);
    void (*on_cut)(void *context);

    struct vm_session_names names;
    struct vm_increment increment;
    char scratch_path[VM_PATH_MAX + 1];
    char pack_fingerprint[VM_INCREMENT_PACK_FINGERPRINT];
    char source[VM_BITMAP_NAME]; /* the bitmap that selects what is sent, or "" */
    char contents[VM_BITMAP_CONTENTS];
    uint64_t data_bytes;     /* how much that bitmap marks */
    uint64_t base_bytes;     /* the virtual size of the base image */
    uint64_t promised_bytes; /* disk space reserved for the scratch file, or 0 */
    uint64_t others_bytes;   /* disk space reserved by other sessions */
    uint32_t removals;
    bool off;          /* the VM is off */
    bool closing;      /* the session must not be interrupted any more */
    bool keeps_points; /* cleaning leaves the bitmaps of the consumer alone */
    bool tidy;         /* the session has left nothing behind in QEMU */
    bool modifies;     /* the session changes what the guest sees */
    struct vm_session_table table;
    struct os_child *qemu;
    struct vm_freeze freeze;

    struct vm_checksums *checksums;
    uint32_t checksum_bits;
    uint64_t next_block, marked_bytes;

    bool exported; /* the session is waiting until its stream has been read */
    int server_fd; /* 0 if not open */
    struct vm_stream_source stream_source;
    struct vm_stream_job sender;
    int reader_fd;  /* open until QEMU has answered after ppn-stream's handshakes; otherwise 0 */
    int control_fd; /* open while ppn-stream runs; otherwise 0 */
    struct os_io control;
    struct os_timer rest;
    struct ppn_instant burst_began; /* PPN_NEVER before the stream's first burst */
    struct vm_qmp_call ping;
    uint32_t reconnects;
    bool has_rested;
    bool must_drain; /* QEMU may still be reading for a ppn-stream that was ended */
    struct vm_stream_result sent;
    struct ppn_instant idle_since;
};

static inline struct vm_session *vm_session_of(const struct vm_script *script)
{
    return script->owner;
}

/* ---- vm_increment_qemu.c ---- */

/* Returns a block node from the last vm_block_query_nodes, or NULL. */
const json_t *vm_session_node(const struct vm_script *script, const char *name);
struct vm_bitmap_key vm_session_key(const struct vm_script *script);
void vm_session_file(const char *consumer, const char *suffix, char name[static VM_INCREMENT_FILE]);
/* Returns false if the path is too long. */
bool vm_session_path(const char *directory, const char *consumer, const char *suffix,
                     char path[static VM_PATH_MAX + 1]);

/* Fails the session. It may also be called from outside a step. */
void vm_session_fail(struct vm_session *session, const struct ppn_failure *failure);

/* The next three are steps of a script. */
void vm_session_connect(struct vm_script *script);
/* Removes the job, the temporary nodes and stale bitmaps, and ends with a query. */
void vm_session_clean(struct vm_script *script);
void vm_session_disconnect(struct vm_script *script);

/* ---- vm_increment_resync.c ---- */

/* A step. It leaves a recording bitmap that marks every block that differs from the table. */
void vm_session_compare(struct vm_script *script);
/* A step that adds the node and the bitmap `marks`, and an operation that sets bits in that
 * bitmap. */
void vm_session_open_marks(struct vm_script *script);
void vm_session_mark(struct vm_script *script, uint64_t offset, uint64_t bytes);

/* ---- vm_increment_table.c ---- */

/* Whether this consumer writes the source table. The sessions of such consumers never overlap. */
bool vm_session_writes_table(const char *consumer);
/* A step. If the table has no bitmap, a session that writes it begins a new generation. */
void vm_session_open_table(struct vm_script *script);
/* Returns the QMP actions that copy the table's bitmap to the target node. With `advances`, they
 * also start the next bitmap. */
json_t *vm_session_table_actions(struct vm_script *script, bool advances);
/* A step to run once the entries that the copied bitmap marks have been invalidated. */
void vm_session_commit_table(struct vm_script *script);
/* The same for a round, which may leave the sync to the next one. */
void vm_session_commit_round(struct vm_script *script);
/* A step for the end of a round. If nothing has changed, it makes up for a deferred sync. */
void vm_session_settle_table(struct vm_script *script);
/* A step to run once a valid entry has been replaced, so that a power cut cannot undo that. */
void vm_session_sync_table(struct vm_script *script);
void vm_session_discard_table(struct vm_session *session);
void vm_session_close_table(struct vm_session *session);

/* ---- vm_increment_export.c ---- */

/* Two steps. The first exports the target node, and ends when a reader has received the whole stream. */
void vm_session_export(struct vm_script *script);
void vm_session_unexport(struct vm_script *script);
/* A step that only exports the target node, as `stream_source` names it. */
void vm_session_open_export(struct vm_script *script);
/* Returns a connection to QEMU's NBD server, or -1. */
int vm_session_dial_export(const struct vm_script *script);
enum ppn_error vm_session_send(struct vm_session *session, int fd,
                               struct ppn_failure *failure) PPN_CHECK;
void vm_session_stop_sending(struct vm_session *session);

/* ---- vm_increment_round.c ---- */

/* Before this call, zero the session and set its first group of fields. Without `take`, the session
 * only cleans up. */
void vm_session_begin(struct vm_session *session, struct vm_instance *instance, bool take,
                      vm_done_fn *done, void *context);
/* Aborts the session. `done` gets this failure, unless it has failed or nearly finished already. */
void vm_session_stop(struct vm_session *session, const struct ppn_failure *why);
/* Stops the session if the disk has become too full, or nobody reads its stream. */
void vm_session_watch(struct vm_session *session);
/* Call it before the session is freed. `done` is not called afterwards. */
void vm_session_close(struct vm_session *session);
/* Ends the round's export and job before the daemon exits, because the scratch file would otherwise
 * grow until the next daemon cleans up. It blocks briefly. vm_session_close must follow. */
void vm_session_abandon(struct vm_session *session);
/* Computes a fingerprint that changes whenever the VM's pack does. */
void vm_session_pack_fingerprint(const struct vm_instance *instance,
                                 char mark[static VM_INCREMENT_PACK_FINGERPRINT]);

void vm_session_flush(struct vm_script *script);
