// SPDX-License-Identifier: ISC
#pragma once

/* An action is the handler of one route of the API, usually about a VM. It is defined next to its
 * functions, and named in the route's row in routes.def. The first star in the path names the VM.
 * action.c does the work that all actions share, in this order:
 *
 *   at the node that is asked   read the request, find the VM, check the node of a task,
 *                               `prepare`, forward to that node
 *   at the VM's node            read the request, find the VM, check who asks, answer a repeated
 *                               task, refuse if a task holds the VM, wait for its key, `run`
 *
 * The two nodes may be the same node. Another member may send anything, so `run` cannot trust that
 * `prepare` ran, and must verify the fields that `prepare` adds. */

#include "api/api_fields.h"
#include "lib/base/step.h"
#include "node/pool/flows.h"
#include "node/tasks/tasks.h"
#include "node/vms/vm_owner.h"

/* One request. It is valid until `run` returns, so copy whatever must live longer. */
struct node_call {
    const struct node_flows *flows;
    struct api_request *request;
    struct ppn_node_id asker;   /* the calling member; this node for a local user */
    struct api_vm_ref ref;      /* the first star, if it stands for a VM */
    struct api_who who;         /* the first star, with NODE_STAR_NODE */
    struct node_vm vm;          /* not set with `no_vm` */
    struct ppn_request_id task; /* with `task`: the id from the body */
    void *arguments;            /* filled by the action's tables and `read` */
    json_t *body;               /* `prepare` may change it */
};

/* What the first star stands for in an action with `no_vm`. Only its syntax is checked. */
enum node_star { NODE_STAR_ANY, NODE_STAR_VM, NODE_STAR_NODE, NODE_STAR_IMAGE };

struct node_action {
    bool task;       /* the body has the field "id"; a retry gets the same task */
    bool while_held; /* allowed even while a task holds the VM */
    bool no_vm;      /* not about an existing VM: `run` is called at the node that is asked */
    bool no_forward; /* the VM is looked up, but `run` is called here even if it is elsewhere */
    bool raw_body;   /* the body is not JSON; `run` reads api_request_body_bytes */
    enum node_star star;

    /* May be NULL. Whether this node is still asking the others for a key that the request needs.
     * The request then waits for their answer, for at most NODE_CALL_KEY_S. */
    bool (*awaits_key)(const struct node_call *call);

    /* May be NULL. A task kind that needs no service of its own. It is registered with the struct
     * node_flows as its context. */
    const struct node_task_kind *kind;

    /* The request is parsed into `arguments`, which are `arguments_size` zeroed bytes. The table
     * `parameters` describes the query, and the table `fields` the body. Then `read` handles lists,
     * objects and rules that span several fields. Each may be NULL. A field that none of them reads
     * is an error. */
    size_t arguments_size;
    const struct api_field *parameters, *fields;
    void (*read)(struct api_fields *fields, void *arguments);
    /* May be NULL. It must end, now or later, with node_call_proceed or node_call_fail, and must
     * not answer `request` itself. The call is valid until then, even if the client has
     * disconnected. */
    void (*prepare)(struct node_call *call);
    /* Answers call->request, now or later. */
    void (*run)(const struct node_call *call);
};

enum { NODE_CALL_KEY_S = 20 }; /* less than a client's timeout */

/* The `awaits_key` of an action that needs the key of its VM. */
bool node_call_awaits_vm_key(const struct node_call *call);

/* Ends `prepare`. call->body replaces the request's body, and is parsed again. */
void node_call_proceed(struct node_call *call);
void node_call_fail(struct node_call *call, const struct ppn_failure *failure);

/* For `run`: begins a task that holds the VM, and answers {"task":...} once the task is stored. */
void node_call_begin_task(const struct node_call *call, const struct node_task_kind *kind,
                          const struct node_task_step *first);
/* Like node_call_begin_task, for a task that is not about call->vm. */
void node_serve_begin_task(const struct node_flows *flows, struct api_request *request,
                           const struct node_task_request *task);

/* Answers {"task":...}. */
void node_serve_task(struct api_request *request, const struct node_task *task);

/* Callbacks whose context is a request. On success they answer {} and {"task":...}. */
void node_serve_stored(void *context, const struct ppn_failure *failure);
void node_serve_begun(void *context, struct node_task *task, const struct ppn_failure *failure);

/* Returns UNREACHABLE if the member's profile is not known yet, and UNSUPPORTED if the member is
 * too old or does not have the features, which may be 0. The error names the member. */
enum ppn_error node_check_features(const struct node_pool *pool, const struct ppn_node_id *member,
                                   ppn_feature_set features, struct ppn_failure *failure) PPN_CHECK;

/* Whether this node should answer the request. If it returns false, the request was answered with
 * an error, or was forwarded to the member that a local user named in the parameter "node". */
bool node_call_is_for_here(const struct node_call *call);

/* Forwards the request to a member, or answers with the error of node_check_features. */
void node_call_forward(const struct node_call *call, const struct ppn_node_id *member,
                       ppn_feature_set features);

/* Whether the call may change this machine's settings. If not, it has been refused, or forwarded to
 * the machine that it names, which must have the features. */
bool node_call_changes_this_machine(const struct node_call *call, ppn_feature_set features);

/* Allocates zeroed memory for work that outlives `run`. Returns NULL after answering the request
 * with an error. */
void *node_call_allocate(const struct node_call *call, size_t size);

/* The first part of the common work, which needs no daemon. It reads call->request, and fills
 * `ref`, `who`, `task`, `body` and the bytes at `arguments`. */
enum ppn_error node_call_read(struct node_call *call, const struct node_action *action,
                              struct ppn_failure *failure) PPN_CHECK;

/* Does the shared work that the top of this file describes. */
void node_serve_action(const struct node_flows *flows, struct api_request *request,
                       const struct node_action *action);
