// SPDX-License-Identifier: ISC
#pragma once

/* Runs a list of steps, one after the other, so that a long exchange with QEMU, qemu-img and the
 * disk reads from top to bottom. A step may start one operation; the next step begins when that has
 * ended. After a failure the list `undo` runs, and then `done`.
 *
 * A script needs no VM and no running QEMU. vm/host/state/vm_scope.h binds one to a VM of this host. */

#include <jansson.h>
#include <sys/types.h>

#include "lib/os/os_worker.h"
#include "pool/keys/vm_key.h"
#include "vm/job/vm_img.h"
#include "vm/qemu/vm_image.h"
#include "vm/qemu/vm_qmp_call.h"

enum {
    VM_SCRIPT_DEPTH = 8,
    VM_SCRIPT_POLL_MS = 20,
    VM_SCRIPT_TIMEOUT_S = 120, /* for one step; the time that a guest has to shut down is extra */
    VM_SCRIPT_REPEATS_MAX = 3
};

struct vm_script;
typedef void vm_script_step(struct vm_script *script);
/* failure is NULL on success. */
typedef void vm_done_fn(void *context, const struct ppn_failure *failure);

/* A job for a worker thread, with its own copies of all that it needs. */
struct vm_work {
    enum ppn_error (*run)(struct vm_work *work);
    char directory[VM_PATH_MAX + 1]; /* the script's directory */
    char other[VM_PATH_MAX + 1];
    uint32_t number;
    uint64_t bytes;
    uid_t user;
    struct vm_key key, old_key; /* erased when the job ends */
    bool patient;               /* if the queue is full, the step runs again instead of failing */
    char *text;                 /* owned by the job; at its end it becomes script->text */
    void *data;                 /* likewise, this becomes script->data */
    struct ppn_failure failure;
    struct vm_script *script; /* NULL if the script was closed */
    bool unwanted;
};

struct vm_plan {
    vm_script_step *const *steps; /* ends with NULL */
    vm_script_step *const *undo;  /* may be NULL */
    bool repeat;                  /* start over if QEMU ends meanwhile */
    vm_done_fn *done;             /* may be NULL; it may close the script */
    void *context;
};

/* A list of steps that is being run. */
struct vm_script_frame {
    vm_script_step *const *steps, *const *next;
    bool attempt; /* see vm_script_attempt */
};

struct vm_script {
    struct os_loop *loop;
    char directory[VM_PATH_MAX + 1]; /* qemu-img takes this folder's lock; may be "" */
    void *owner;

    /* The owner may set these at any time. */
    struct os_worker *worker;            /* for vm_script_work */
    struct vm_qmp *qmp;                  /* a connection that the owner has, or NULL */
    struct ppn_duration command_timeout; /* 0 means VM_QMP_TIMEOUT_S */
    /* Whether the disk is encrypted. A scope sets this before each step. */
    bool encrypted;
    bool divided; /* likewise, whether the guest has data disks */
    bool logged;  /* whether the disk may have the filter of a write log */
    void (*on_command)(struct vm_script *script, const char *name); /* for a log, or NULL */

    /* vm_scope_init sets these three. Otherwise they are NULL, unless the owner sets them. */
    struct vm_scope *scope;
    bool (*before_step)(struct vm_script *script); /* returns false if it has failed the script */
    struct vm_qmp *(*find_qmp)(const struct vm_script *script); /* used while `qmp` is NULL */

    json_t *result; /* from the last command or qemu-img; NULL if that failed or printed no JSON */
    json_t *kept;   /* a result that a step has saved for later steps */
    int exit_code;  /* from the last qemu-img; -1 if a signal ended it */
    char *text;     /* from the last worker job */
    void *data;     /* from the last worker job */
    struct ppn_failure refusal; /* why the last command or job that was only tried failed */
    struct ppn_failure caught;  /* the failure of the last attempt */
    struct ppn_failure failure; /* the script's first failure */

    struct vm_plan plan;
    struct vm_script_frame frames[VM_SCRIPT_DEPTH];
    uint32_t depth, repeats;
    bool active, waiting, trying, undoing;
    struct ppn_instant give_up_at; /* the deadline of a step that is being run again */
    struct os_timer timer;
    struct vm_qmp_call call;
    struct vm_qmp_job job;
    struct vm_img *img;
    int img_exit_tolerated;
    struct vm_helper *helper; /* a helper program for which a step has suspended the script */
    struct vm_work *work;
    vm_script_step *stop; /* see vm_script_suspend */
};

/* The struct must be zeroed before this call. `directory` may be NULL. */
void vm_script_init(struct vm_script *script, struct os_loop *loop, const char *directory,
                    void *owner);
/* Cancels anything that is running. The first step runs from the loop, once any earlier worker job
 * has ended. */
void vm_script_begin(struct vm_script *script, const struct vm_plan *plan);
/* Stops the script. Neither `undo` nor `done` follows. */
void vm_script_cancel(struct vm_script *script);
/* Call it before the script is freed. */
void vm_script_close(struct vm_script *script);
/* Fails the current attempt, or else the script. It may also be called from outside a step, and
 * then interrupts what runs. */
void vm_script_fail(struct vm_script *script, enum ppn_error code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same for an existing failure, which may have advice. */
void vm_script_fail_with(struct vm_script *script, const struct ppn_failure *failure);
/* Like vm_script_fail, but no attempt catches it. */
void vm_script_abort(struct vm_script *script, const struct ppn_failure *failure);
struct vm_qmp *vm_script_qmp(const struct vm_script *script);

/* ---- in a step: choosing the next step ---- */

/* Runs these steps, and then continues. */
void vm_script_call(struct vm_script *script, vm_script_step *const *steps);
/* Like vm_script_call, but a failure ends only these steps. It is left in `caught`, whose code is
 * PPN_OK if there was none. */
void vm_script_attempt(struct vm_script *script, vm_script_step *const *steps);
/* Skips the rest of the current list. */
void vm_script_return(struct vm_script *script);
/* Continues with this step, which must appear exactly once in the current list. */
void vm_script_go_to(struct vm_script *script, vm_script_step *step);
/* Runs the current step again. */
void vm_script_again(struct vm_script *script);

/* ---- in a step: operations ---- */

/* Runs this step again in a moment. After VM_SCRIPT_TIMEOUT_S the script fails with the text
 * `what`; with NULL it waits indefinitely. */
void vm_script_wait(struct vm_script *script, const char *what);
void vm_script_sleep(struct vm_script *script, struct ppn_duration time);
/* Waits for an operation that the step has started directly, until vm_script_resume. If the script
 * is failed or cancelled before that, `stop` must end the operation; it may be NULL. */
void vm_script_suspend(struct vm_script *script, vm_script_step *stop);
/* A vm_done_fn whose context is the script. The next step comes from the loop. */
void vm_script_resume(void *context, const struct ppn_failure *failure);

/* Runs a QMP command, whose answer goes to `result`. It takes ownership of `arguments`, which may
 * be NULL. vm_block.h and vm_control.h have the usual commands by name. */
void vm_script_command(struct vm_script *script, const char *name, json_t *arguments);
/* Like vm_script_command, but the script continues if QEMU refuses the command. */
void vm_script_try(struct vm_script *script, const char *name, json_t *arguments);
/* Like vm_script_command, and passes a descriptor along. The caller still owns the descriptor. */
void vm_script_command_fd(struct vm_script *script, const char *name, json_t *arguments, int fd);
/* Sends a command and ignores its answer, so that QEMU runs several back to back. This does not
 * count as the step's operation, so a step may send any number of commands before and after
 * that. */
void vm_script_send(struct vm_script *script, const char *name, json_t *arguments);
/* Waits until a QEMU job reaches the goal. on_progress gets the script, and may be NULL. */
void vm_script_job(struct vm_script *script, const char *id, enum vm_qmp_job_goal goal,
                   void (*on_progress)(void *context, uint64_t done_bytes, uint64_t total_bytes));
/* Waits until there is no such job, however it ends. */
void vm_script_job_gone(struct vm_script *script, const char *id);

/* Runs qemu-img under the folder's lock, and waits for the lock if another process has it. The exit
 * code `exit_tolerated` counts as success; if it is 0, every failure counts. */
void vm_script_img(struct vm_script *script, struct vm_img_config *config, int exit_tolerated);
/* Likewise, but it fails with BUSY instead of waiting, and tolerates no failure. */
void vm_script_img_now(struct vm_script *script, struct vm_img_config *config);
void vm_script_work(struct vm_script *script, const struct vm_work *work);
