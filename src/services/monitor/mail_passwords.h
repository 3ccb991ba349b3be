// SPDX-License-Identifier: ISC
#pragma once

/* Takes mail passwords back from rented machines. Releases up to 0.6.0 shared them with every member.
 *
 *   on a trusted member   a shared channel with a password and without consent becomes private
 *   on any other member   the private record replaces the shared one, and the store is then
 *                         rewritten (node/pool/shared_erase.h)
 *
 *   failure                          result
 *   the channel was changed unseen   that change wins, so a removed channel does not return
 *   a member is off                  it gets the private record when it is back
 *   the rented member runs 0.6.0     it drops the value, and erases it after its upgrade
 *   the disk is full                 the next step tries again */

#include "node/pool/flows.h"
#include "node/pool/shared_erase.h"
#include "services/monitor/alert_channel.h"

bool node_pool_has_rented(const struct node_pool *pool);

/* Call both at each step of the alerts. */
void node_mail_password_withhold(const struct node_flows *flows,
                                 const struct node_channel *channel);
void node_mail_passwords_erase(struct node_shared_erasure *erasure, const struct node_flows *flows);
