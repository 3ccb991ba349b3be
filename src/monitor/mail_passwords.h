// SPDX-License-Identifier: ISC
#pragma once

/* Takes mail passwords back from rented machines. Releases up to 0.6.0 shared them with every member.
 *
 *   on a trusted member   a shared channel with a password and without consent becomes private
 *   on any other member   the private record replaces the shared one
 *
 *   failure                          result
 *   the channel was changed unseen   that change wins, so a removed channel does not return
 *   a member is off                  it gets the private record when it is back
 *   the disk is full                 the next step tries again */

#include "monitor/alert_channel.h"
#include "node/pool/flows.h"

bool node_pool_has_rented(const struct node_pool *pool);

/* Call it at each step of the alerts. */
void node_mail_password_withhold(const struct node_flows *flows,
                                 const struct node_channel *channel);
