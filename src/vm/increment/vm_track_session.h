// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the files of vm_track.h only. A session is one piece of work with the QEMU of a VM. For
 * a VM that is off it starts a QEMU without a guest, so that both take the same steps. */

#include "vm/disk/vm_layer.h"
#include "vm/guest/vm_freeze.h"
#include "vm/increment/vm_track_bitmaps.h"
#include "vm/move/vm_script.h"

/* In QEMU. The job has the name of its target. */
#define VM_TRACK_NODE   "disk"
#define VM_TRACK_TARGET "increment"
#define VM_TRACK_MARKS  "marks"
#define VM_TRACK_RESYNC "ppn/resync"

/* In the VM's folder: the prefix, the sink, and a suffix. */
#define VM_TRACK_DISK ".qcow2"
#define VM_TRACK_PACK ".pack"
#define VM_TRACK_LIST ".list"

enum { VM_TRACK_FILE = sizeof(VM_TRACK_PREFIX VM_TRACK_DISK) + VM_TRACK_SINK_MAX };
enum { VM_TRACK_PACK_MARK = 33 };

struct vm_session {
    struct vm_script script;
    char sink[VM_TRACK_SINK_MAX + 1]; /* "": it only tidies up */
    enum vm_track_kind kind;
    struct ppn_request_id from;
    uint32_t block_bytes;
    char sums_path[VM_PATH_MAX + 1];
    bool wants_freeze;

    struct vm_increment increment;
    char pack_mark[VM_TRACK_PACK_MARK];
    char source[VM_BITMAP_NAME]; /* the bitmap of what the job copies; "": none */
    char contents[VM_BITMAP_CONTENTS];
    uint64_t data_bytes;     /* that the job is expected to copy */
    uint64_t promised_bytes; /* room for that; 0: it writes no file */
    uint64_t others_bytes;   /* promised to other sessions */
    uint32_t removals;
    bool off;          /* the VM is */
    bool closing;      /* it must not be interrupted any more */
    bool keeps_points; /* cleaning leaves the bitmaps of the sink alone */
    bool tidy;         /* it has left nothing in QEMU */
    struct os_child *qemu;
    struct vm_freeze freeze;

    struct vm_sums *sums;
    uint32_t sums_bits;
    uint64_t next_block, marked_bytes;
};

static inline struct vm_session *vm_session_of(const struct vm_script *script)
{
    return script->owner;
}

/* ---- vm_track_qemu.c ---- */

/* What the last vm_session_query said of a node; NULL: there is none. */
const json_t *vm_session_node(const struct vm_script *script, const char *name);
struct vm_bitmap_key vm_session_key(const struct vm_script *script);
void vm_session_file(const char *sink, const char *suffix, char name[static VM_TRACK_FILE]);
/* False: it is too long. */
bool vm_session_path(const char *directory, const char *sink, const char *suffix,
                     char path[static VM_PATH_MAX + 1]);

/* Also from outside a step. */
void vm_session_fail(struct vm_session *session, const struct ppn_failure *failure);

/* Steps. */
void vm_session_connect(struct vm_script *script);
void vm_session_query(struct vm_script *script);
/* Removes job, nodes and stale bitmaps, and ends with a query. */
void vm_session_clean(struct vm_script *script);
void vm_session_disconnect(struct vm_script *script);

/* ---- vm_track_resync.c ---- */

/* A step. Afterwards VM_TRACK_RESYNC marks all that differs from the table, and goes on recording. */
void vm_session_compare(struct vm_script *script);

/* ---- vm_track_round.c ---- */

/* The session is zero but for its first group of fields. Without `take` it only cleans. */
void vm_session_begin(struct vm_session *session, struct vm_instance *instance, bool take,
                      vm_done_fn *done, void *context);
/* `done` follows soon, with this failure unless it has another or is all but finished. */
void vm_session_stop(struct vm_session *session, const struct ppn_failure *why);
/* Stops it if the disk has become too full. */
void vm_session_watch(struct vm_session *session);
/* Before it is freed; `done` does not follow. */
void vm_session_close(struct vm_session *session);
/* It changes whenever the pack does. */
void vm_session_pack_mark(const struct vm_instance *instance, char mark[static VM_TRACK_PACK_MARK]);
