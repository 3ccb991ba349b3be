// SPDX-License-Identifier: ISC
#pragma once

/* The plan of a takeover says, for each VM of a dead machine, which replica will be started, or why
 * there is none. Each member reports which replicas it stores and whether it still reaches that
 * machine. The node that got the request then chooses. Reports and plans are JSON
 * (docs/internals/failover.md). */

#include <jansson.h>

#include "node/pool/flows.h"
#include "services/failover/takeover_life.h"
#include "services/failover/takeover_order.h"

/* Returns this node's report, or NULL if memory runs out. */
json_t *node_takeover_report(const struct node_flows *flows, const struct ppn_node_id *dead,
                             enum node_life life);

struct node_takeover_params {
    struct ppn_node_id dead;
    const char *dead_name;
    const json_t *vms; /* each is "VM" or "VM@NODE"; NULL means all VMs */
    bool stopped;
    bool alive; /* the machine is on, so the plan has only its VMs with a damaged disk */
};

/* Whether the machine lists a VM with a damaged disk. */
bool node_takeover_has_damaged(const struct node_flows *flows, const struct ppn_node_id *machine);

/* The collected reports of all members. */
struct node_takeover_survey {
    json_t *offers, *silent;
    enum node_life life; /* the strongest sign of life; `witness` saw it */
    char witness[PPN_NAME_MAX + 1];
};

/* Adds a member's report, which is untrusted. `report` is NULL if the member did not send one. */
void node_takeover_add_report(const struct node_pool *pool, struct node_takeover_survey *survey,
                              const struct ppn_node_id *member, json_t *report);

/* Whether a member offers the replica of a VM that the machine has lost, although the machine is
 * on. */
bool node_takeover_has_missing(const struct node_flows *flows, const struct ppn_node_id *machine,
                               const struct node_takeover_survey *survey);

/* *rows gets one object for each VM, in their start order; the caller releases it. The field "offer"
 * is only for node_takeover_sign. NOT_FOUND: the machine did not have a requested VM. */
enum ppn_error node_takeover_plan(const struct node_flows *flows,
                                  const struct node_takeover_params *params,
                                  const struct node_takeover_survey *survey, json_t **rows,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Signs the order for a row of the plan that has no "problem". */
enum ppn_error node_takeover_sign(const struct node_flows *flows, const struct ppn_node_id *dead,
                                  const json_t *row, struct node_takeover_order *order,
                                  struct ppn_failure *failure) PPN_CHECK;
