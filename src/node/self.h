// SPDX-License-Identifier: ISC
#pragma once

/* Collects the profile and the load of this node: facts of the host, VMs, images and labels.
 * Gossip gets them when they have changed enough to matter to others. */

#include "base/error.h"
#include "base/facts.h"

struct node_flows;
struct node_self;

enum ppn_error node_self_open(const struct node_flows *flows, struct node_self **self,
                              struct ppn_failure *failure) PPN_CHECK;
/* Gossip is there: publish both bodies now and whenever they change. */
void node_self_publish(struct node_self *self);
void node_self_close(struct node_self *self);
/* Something that the profile or load is made of changed: collect anew before the loop sleeps. */
void node_self_touch(struct node_self *self);
