// SPDX-License-Identifier: ISC
#pragma once

/* The pool's time zone, which this daemon and its children follow (docs/reference/node.md). The
 * shared setting is a list of [name, since_unix_ms], oldest first, with "" for no zone. The link
 * `localtime` beside the socket shows the zone to `ppn` and to the screen of PPN OS. */

#include "node/pool/flows.h"

/* Returns NULL if memory runs out. */
struct node_zone *node_zone_open(const struct node_flows *flows);
/* NULL is allowed. */
void node_zone_close(struct node_zone *zone);

/* Returns NULL if the pool has no time zone. */
const char *node_zone_name(const struct node_flows *flows);
