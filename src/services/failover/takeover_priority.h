// SPDX-License-Identifier: ISC
#pragma once

/* Makes the takeovers on one machine follow lib/model/priority.h. Each has its own task, and an automatic
 * one also has its own lease, so without this the fastest would win. A VM's *rivals* are the other
 * VMs of its machine whose replicas are here too. */

#include "lib/model/priority.h"
#include "services/failover/takeover_offer.h"

/* The replica must have a record. */
struct ppn_claim node_takeover_claim(const struct node_replica *replica);

/* REFUSED: the rivals that come before the VM leave too little memory for it. That includes those
 * of a higher priority that wait for a manual takeover. */
enum ppn_error node_takeover_check_rivals(const struct node_flows *flows,
                                          const struct node_takeover_offer *offer,
                                          struct ppn_failure *failure) PPN_CHECK;

/* Whether a rival of a higher priority is being taken over, or is about to be by its lease. */
bool node_takeover_rival_goes_first(const struct node_flows *flows, const struct ppn_request_id *vm,
                                    bool automatic);
