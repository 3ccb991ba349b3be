// SPDX-License-Identifier: ISC
#pragma once

/* The plan of a takeover: for each VM of a dead machine, the copy that will be started, or why there
 * is none. Each member reports what it holds and whether it still hears that machine; the node that
 * is asked chooses. Reports and plans are JSON (docs/internals/failover.md). */

#include <jansson.h>

#include "failover/takeover_life.h"
#include "failover/takeover_order.h"
#include "node/pool/flows.h"

/* This node's report. NULL: out of memory. */
json_t *node_takeover_report(const struct node_flows *flows, const struct ppn_node_id *dead,
                             enum node_life life);

struct node_takeover_wish {
    struct ppn_node_id dead;
    const char *dead_name;
    const json_t *vms; /* "VM" or "VM@NODE"; none: all */
    bool stopped;
};

/* Gathers the reports. */
struct node_takeover_survey {
    json_t *offers, *silent;
    enum node_life life; /* the strongest sign, and who saw it */
    char witness[PPN_NAME_MAX + 1];
};

/* report NULL: the member gave none. It may hold anything. */
void node_takeover_hear(const struct node_pool *pool, struct node_takeover_survey *survey,
                        const struct ppn_node_id *member, json_t *report);

/* *rows gets one object for each VM, the smallest first; the caller releases it. The field "offer" is
 * for node_takeover_sign, and not for people. NOT_FOUND: the machine had no VM that the wish names. */
enum ppn_error node_takeover_plan(const struct node_flows *flows,
                                  const struct node_takeover_wish *wish,
                                  const struct node_takeover_survey *survey, json_t **rows,
                                  struct ppn_failure *failure) PPN_CHECK;

/* For a row without a "problem". */
enum ppn_error node_takeover_sign(const struct node_flows *flows, const struct ppn_node_id *dead,
                                  const json_t *row, struct node_takeover_order *order,
                                  struct ppn_failure *failure) PPN_CHECK;
