// SPDX-License-Identifier: ISC
#pragma once

/* A running self-test, which the files of this folder share.
 *
 * A check is a chain of functions. Each starts one request, question or wait, and names the
 * function that follows. The chain ends with selftest_pass, _skip or _fail. A request that fails,
 * or the check's deadline, ends it too, so the checks themselves handle only success. */

#include <jansson.h>

#include "lib/base/step.h"
#include "node/api/local_call.h"
#include "node/pool/flows.h"
#include "node/tasks/tasks.h"
#include "services/backup/restic/restic_repository.h"
#include "services/selftest/core/guest_protocol.h"
#include "services/selftest/core/plan.h"

#define SELFTEST_KIND        "selftest"
#define SELFTEST_RESULT_FILE "selftest.json"

enum { SELFTEST_TARGET_MAX = 256, SELFTEST_FLUSH_SAMPLES = 5 };

struct selftest;

typedef void selftest_fn(struct selftest *test);
/* The answer is valid during the call. */
typedef void selftest_answer_fn(struct selftest *test, const json_t *answer);

struct selftest_machine {
    char name[PPN_NAME_MAX + 1];
    char vm[PPN_UUID_TEXT]; /* the ID of the VM that is created there */
    uint8_t ipv4[4];        /* the address of that VM */
    bool stores_replicas;
    bool has_narrow_link; /* the link to the testing machine drops large packets */
};

/* The open request of calls.c. */
struct selftest_call {
    struct node_local_call local;
    char *body;
    selftest_answer_fn *then, *after_task;
    enum api_method method;
    bool may_fail;
    char target[SELFTEST_TARGET_MAX];
};

/* The open question of console.c. */
struct selftest_console {
    struct node_local_call local;
    struct selftest_request request;
    struct selftest_decoder decoder;
    selftest_fn *then, *after_stamp;
    struct ppn_duration timeout;
    struct ppn_instant sent;
    struct ppn_duration took; /* the time until the last answer */
    uint32_t number;          /* the number in the last answer */
    uint32_t greeting;        /* the number that the guest has yet to echo, or 0 */
    uint32_t expected_stamp;
    char vm[PPN_UUID_TEXT]; /* "" while the console is closed */
    bool answered;
};

struct selftest {
    const struct node_flows *flows;
    struct node_task *task;
    struct api_actor actor; /* who started the test; its requests are made in their name */
    struct selftest_plan plan;
    struct selftest_machine machines[SELFTEST_MACHINES_MAX];

    /* The task's state: "result", which becomes selftest.json; "used", the names of the machines
     * that may have a VM; and "creating", the body of the request for a VM that may be in
     * progress. */
    json_t *state, *result;

    struct selftest_call call;
    struct selftest_console console;
    struct os_timer timer, deadline, link_watch;
    selftest_fn *after_wait, *at_deadline;
    struct ppn_instant began;   /* when the current check began */
    struct ppn_failure waiting; /* what the current check reports if its deadline passes */

    /* Variables that individual checks use. */
    uint32_t stamp;      /* the stamp on the disk of the travelling VM */
    uint32_t last_stamp; /* the stamp that was written to the VM that is booting */
    uint32_t peer, tries;
    uint16_t ping_size, ping_sequence;
    int64_t round_trip_ns, flush_ns[SELFTEST_FLUSH_SAMPLES];
    uint64_t replica_asked_unix_ms;
    char destination[RESTIC_LOCATION_MAX + 1], backup[RESTIC_ID_TEXT], restored[PPN_UUID_TEXT];
    /* a machine that still had leftovers in this round of the cleanup */
    char unclean[PPN_NAME_MAX + 1];
    struct ppn_failure unclean_cause;
    json_t *to_clean; /* the names of that round's machines */
    struct selftest_save *save;
};

static inline struct selftest_machine *selftest_machine(struct selftest *test)
{
    return &test->machines[test->plan.machine];
}

/* Returns the task's row, whose name is the code of the current check. */
static inline const struct node_step_row *selftest_row(const struct selftest *test)
{
    return &node_task_kind_of(test->task)->steps[test->plan.check];
}

/* The ID of the travelling VM. */
static inline const char *selftest_vm(const struct selftest *test)
{
    return test->machines[test->plan.first].vm;
}

/* ---- the checks ---- */

selftest_fn selftest_prepare, selftest_boot, selftest_network, selftest_snapshot, selftest_replica,
    selftest_replica_boot, selftest_move, selftest_backup, selftest_restore, selftest_cleanup;

/* ---- task.c ---- */

/* Describes a new task. The caller sets its ID and asker, and `work` must be valid until the task
 * has begun. */
void selftest_describe(struct selftest *work, struct api_actor actor,
                       struct node_task_request *request);
/* The unfinished self-test of this machine, or NULL. */
const struct node_task *selftest_running(const struct node_tasks *tasks);
extern const struct node_task_kind selftest_kind;

/* ---- result.c ---- */

json_t *selftest_result_new(void);
/* Adds an entry to "steps". `advice` may be NULL. */
void selftest_record(struct selftest *test, const char *step, const char *node,
                     enum selftest_result result, const char *text,
                     const struct ppn_advice *advice);
/* Sets a field in a machine's entry in "machines", if it has one. Takes ownership of `value`. */
void selftest_measure(struct selftest *test, uint32_t machine, const char *key, json_t *value);
/* Records whether a machine's connections carry large packets. A single connection that drops them
 * determines the result. */
void selftest_record_large_packets(struct selftest *test, uint32_t machine, bool dropped);
/* Stores the result and ends the task. */
void selftest_finish(struct selftest *test);
/* Lets a write that is in progress continue without the test. */
void selftest_detach_save(struct selftest *test);

/* ---- check.c ---- */

void selftest_open_check(struct selftest *test);
void selftest_close_call(struct selftest *test);
void selftest_close_console(struct selftest *test);
/* Ends all requests, questions and timers of the current check. */
void selftest_stop_check(struct selftest *test);
/* Stores the plan's current check as a step of the task, which then runs it. */
void selftest_store_check(struct selftest *test);
void selftest_wait(struct selftest *test, struct ppn_duration delay, selftest_fn *then);
void selftest_set_deadline(struct selftest *test, struct ppn_duration delay, selftest_fn *then);
bool selftest_has_waited(const struct selftest *test, struct ppn_duration timeout);

void selftest_pass(struct selftest *test, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void selftest_skip(struct selftest *test, const struct ppn_failure *reason);
/* Fails the current check. If the cause has no next step, a default one is added. */
void selftest_fail(struct selftest *test, const struct ppn_failure *cause);
void selftest_fail_large_packets(struct selftest *test, uint32_t from, uint32_t to);
/* Fails the check, now or later, if the mesh finds that the connection to its machine drops large
 * packets. Without this, the check's requests would only time out. Returns false if the check has
 * failed now. */
bool selftest_watch_link(struct selftest *test);

/* ---- calls.c ---- */

void selftest_open_calls(struct selftest *test);
/* A new marked ID. */
void selftest_new_id(char text[static PPN_UUID_TEXT]);
/* The name of the VM with this ID. */
void selftest_vm_name(const char *id, char name[static PPN_NAME_MAX + 1]);
/* Makes a request to "/v1/" and the formatted path, and repeats it while a machine is busy or
 * cannot be reached. Takes ownership of `body`, which may be NULL. */
void selftest_call(struct selftest *test, enum api_method method, json_t *body,
                   selftest_answer_fn *then, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* The same, but only once. After a failure the answer is NULL, and test->waiting has the cause. */
void selftest_try(struct selftest *test, enum api_method method, json_t *body,
                  selftest_answer_fn *then, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Starts a task with a marked ID, unless the body has an ID, and waits for its result. */
void selftest_run_task(struct selftest *test, json_t *body, selftest_answer_fn *then,
                       const char *format, ...) __attribute__((format(printf, 4, 5)));

/* ---- console.c ---- */

void selftest_open_console(struct selftest *test);
/* Sends a request to a guest, after waiting until it is up. With a `timeout` of zero, only the check's
 * deadline limits the wait for the answer. test->console has the outcome. */
void selftest_ask(struct selftest *test, const char *vm, struct selftest_request request,
                  struct ppn_duration timeout, selftest_fn *then);
/* Makes a guest write and flush a new stamp, and returns that stamp. */
uint32_t selftest_write_stamp(struct selftest *test, const char *vm, selftest_fn *then);
/* Fails the check unless the guest reads this stamp from its disk. */
void selftest_expect_stamp(struct selftest *test, const char *vm, uint32_t stamp,
                           selftest_fn *then);
