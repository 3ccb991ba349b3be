// SPDX-License-Identifier: ISC
#pragma once

/* Runs a list of steps on one VM, one after the other, so that a long exchange with QEMU and the
 * disk reads from top to bottom. A step may call one of the functions under "in a step"; the next
 * step begins when that has ended. After a failure the list `undo` runs, and then `done`. */

#include <jansson.h>

#include "vm/disk/vm_img.h"
#include "vm/host/vm_instance.h"
#include "vm/move/vm_departure.h"
#include "vm/qemu/vm_qmp_call.h"

enum {
    VM_SCRIPT_DEPTH = 8,
    VM_SCRIPT_POLL_MS = 20,
    VM_SCRIPT_PATIENCE_S = 120, /* for one step; the time that a guest has to shut down is extra */
    VM_SCRIPT_REPEATS_MAX = 3
};

struct vm_script;
typedef void vm_script_step(struct vm_script *script);

/* A job for a worker thread, with its own copies of all that it needs. */
struct vm_work {
    enum ppn_error (*run)(struct vm_work *work);
    char directory[VM_PATH_MAX + 1]; /* that of the script */
    char other[VM_PATH_MAX + 1];
    uint32_t number;
    uint64_t bytes;
    uid_t user;
    char *text;    /* owned by the job; at its end it becomes script->text */
    uint8_t *data; /* likewise script->data */
    struct ppn_failure failure;
    struct vm_script *script; /* NULL: it was closed */
    bool unwanted;
};

struct vm_plan {
    vm_script_step *const *steps; /* NULL at the end */
    vm_script_step *const *undo;  /* NULL: none */
    bool repeat;                  /* from the start, when QEMU ends meanwhile */
    vm_done_fn *done;             /* NULL: none. It may close the script. */
    void *context;
};

struct vm_script {
    struct vm_host *host;
    struct ppn_request_id id;
    char directory[VM_PATH_MAX + 1];
    void *owner;
    bool on_instance;             /* the steps need the VM to be one of this host */
    struct vm_instance *instance; /* then set for each step */
    struct vm_qmp *qmp;           /* a connection that the owner has made, or NULL */

    json_t *result;             /* of the last command; NULL if QEMU refused it */
    char *text;                 /* of the last work */
    uint8_t *data;              /* likewise */
    struct ppn_failure refusal; /* of the last command or job that was only tried */
    struct ppn_failure failure; /* the first one */
    uint32_t top, below, layer; /* for vm_steps.h */

    struct vm_plan plan;
    vm_script_step *const *next[VM_SCRIPT_DEPTH];
    uint32_t depth, repeats;
    bool active, waiting, trying, undoing;
    struct ppn_instant give_up_at; /* for the step that asks to be run again */
    struct os_timer timer;
    struct vm_qmp_call call;
    struct vm_qmp_job job;
    struct vm_img *img;
    int img_exit_tolerated;
    struct vm_work *work;
};

/* The struct must be zeroed before this call. */
void vm_script_init(struct vm_script *script, struct vm_host *host, const struct ppn_request_id *id,
                    const char *directory, void *owner);
/* Cancels what runs. The first step comes from the loop, once an earlier worker job has ended. */
void vm_script_begin(struct vm_script *script, const struct vm_plan *plan);
/* Stops the script. Neither `undo` nor `done` follows. */
void vm_script_cancel(struct vm_script *script);
/* Call it before the script is freed. */
void vm_script_close(struct vm_script *script);
/* Fails the script. It may also be called from outside a step, and then interrupts what runs. */
void vm_script_fail(struct vm_script *script, enum ppn_error code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
struct vm_qmp *vm_script_qmp(const struct vm_script *script);

/* ---- in a step ---- */

/* Runs these steps, and then goes on. */
void vm_script_call(struct vm_script *script, vm_script_step *const *steps);
/* Leaves out the rest of the present list. */
void vm_script_return(struct vm_script *script);
/* Goes back by so many steps; 1 is the present one. */
void vm_script_back(struct vm_script *script, uint32_t steps);
/* Runs this step again in a moment. After VM_SCRIPT_PATIENCE_S the script fails with the text
 * `what`; with NULL it waits for ever. */
void vm_script_wait(struct vm_script *script, const char *what);
void vm_script_sleep(struct vm_script *script, struct ppn_duration time);

/* Runs a QMP command, whose answer goes to `result`. It takes `arguments`, which may be NULL. */
void vm_script_command(struct vm_script *script, const char *name, json_t *arguments);
/* Like vm_script_command, but the script goes on if QEMU refuses the command. */
void vm_script_try(struct vm_script *script, const char *name, json_t *arguments);
/* Gives QEMU a descriptor under this name. It stays the caller's. */
void vm_script_pass(struct vm_script *script, const char *name, int fd);
/* Waits until a QEMU job reaches the goal. on_progress gets the script, and may be NULL. */
void vm_script_job(struct vm_script *script, const char *id, enum vm_qmp_job_goal goal,
                   void (*on_progress)(void *context, uint64_t done_bytes, uint64_t total_bytes));
/* Waits until there is no such job, however it ends. */
void vm_script_job_gone(struct vm_script *script, const char *id);
/* Runs qemu-img under the VM's lock, and waits for the lock if another process has it. */
void vm_script_img(struct vm_script *script, struct vm_img_config *config, int exit_tolerated);
void vm_script_work(struct vm_script *script, const struct vm_work *work);
