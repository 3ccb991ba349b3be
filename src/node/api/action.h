// SPDX-License-Identifier: ISC
#pragma once

/* What people can do to a VM. Each action is one struct, defined beside its functions and listed in
 * action_table.c. action.c does what they share, in this order:
 *
 *   at the node that is asked   read the body, find the VM, check that its node can do this,
 *                               `prepare`, forward to that node
 *   at the VM's node            read the body, find the VM, check who asks, answer a repeated task,
 *                               refuse if a task holds the VM, `run`
 *
 * The two may be the same node. Another member may send anything, so `run` cannot trust that
 * `prepare` ran: it verifies what that added. */

#include "api/api_action.h"
#include "api/api_fields.h"
#include "base/features.h"
#include "node/pool/flows.h"
#include "node/tasks/tasks.h"
#include "node/vms/vm_owner.h"

/* One request. It lives until `run` returns; what must live longer is copied. */
struct node_call {
    const struct node_flows *flows;
    struct api_request *request;
    struct ppn_node_id asker;   /* this node, for a person on this machine */
    struct node_vm vm;          /* unless `no_vm` */
    struct ppn_request_id task; /* with `task`: the field "id" */
    void *arguments;            /* as `read` filled them */
    json_t *body;               /* `prepare` may change it */
};

struct node_action {
    struct api_action route; /* its first star is the VM */
    uint32_t feature;        /* PPN_FEATURE_* that the VM's node needs; 0: none */
    bool operators; /* only for nodes with `operate`; else also for the one that asked for the VM */
    bool task;      /* the body has the field "id"; a repeated request gets the first one's task */
    bool while_held; /* also while a task holds the VM */
    bool no_vm;      /* not about an existing VM: `run` is called at the node that is asked */

    /* May be NULL. A kind of task that needs no flow of its own: it is registered with the struct
     * node_flows as its context. */
    const struct node_task_kind *kind;

    /* Takes its fields from the body, into `arguments_size` zeroed bytes. A field that is left is
     * an error. NULL: it has none. */
    size_t arguments_size;
    void (*read)(struct api_fields *fields, void *arguments);
    /* May be NULL. It ends, now or later, with node_call_proceed or node_call_fail. The call lives
     * until then, also if the asker has gone. It must not use `request` to answer. */
    void (*prepare)(struct node_call *call);
    /* Answers call->request, now or later. */
    void (*run)(const struct node_call *call);
};

/* Goes on with call->body, which `read` then reads again. */
void node_call_proceed(struct node_call *call);
void node_call_fail(struct node_call *call, const struct ppn_failure *failure);

/* For `run`: begins a task that holds the VM, and answers {"task":...} when it is on the disk. */
void node_call_begin_task(const struct node_call *call, const struct node_task_kind *kind,
                          const struct node_task_step *first);
/* The same for a task about something else than call->vm. */
void node_serve_begin_task(const struct node_flows *flows, struct api_request *request,
                           const struct node_task_request *task);

/* Answers {"task":...}. */
void node_serve_task(struct api_request *request, const struct node_task *task);

/* UNSUPPORTED unless the member announces the features; the text names it and says to upgrade. */
enum ppn_error node_check_features(const struct node_pool *pool, const struct ppn_node_id *member,
                                   uint32_t features, struct ppn_failure *failure) PPN_CHECK;

/* The `action` of the backend; the context is the struct node_flows. */
void node_serve_action(void *context, struct api_request *request, const struct api_action *route);
