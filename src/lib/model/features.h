// SPDX-License-Identifier: ISC
#pragma once

/* What a node's software can do. A pool is upgraded one node at a time, and a node skips the fields
 * that it does not know. So each node announces its features in its profile, and a request goes
 * only to a node that has the features that the request needs.
 *
 * The bits are sent to other nodes. A new feature takes the next free bit, and no bit is ever
 * reused. */

#include <stdint.h>

/* One bit for each feature. Both supported architectures have this type, and -Wconversion reports a
 * set that is truncated to 64 bits. */
__extension__ typedef unsigned __int128 ppn_feature_set;

enum { PPN_FEATURES_MAX = 127 }; /* the bits that a profile carries (pool/wire/facts.c) */

#define PPN_FEATURE(bit) ((ppn_feature_set)1 << (bit))

/* What this release announces. The oldest supported release (lib/model/too_old.h) has bits 0 to 56,
 * so they need no check. They must still be announced, because that release tests them. */
#define PPN_FEATURES_ALL (PPN_FEATURE(58) - 1)

/* It follows the pool's time zone. A node clears this bit if its tzdata does not have the zone. */
#define PPN_FEATURE_TIME_ZONE PPN_FEATURE(34)

/* It offers services only behind known routers. */
#define PPN_FEATURE_ROUTERS PPN_FEATURE(57)

/* Features that first ship in the same release may share a bit. Never add an alias of a bit that
 * has been released, because the nodes of that release would claim the new feature. */

/* It drops a guest's own VLAN tags. */
#define PPN_FEATURE_VLAN_TAGS PPN_FEATURE_ROUTERS
/* It serves internal domains. */
#define PPN_FEATURE_INTERNAL_DOMAINS PPN_FEATURE_ROUTERS
/* It reads encrypted backup passwords. */
#define PPN_FEATURE_BACKUP_SECRETS PPN_FEATURE_ROUTERS
/* It takes over the backup schedule from another runner. */
#define PPN_FEATURE_SCHEDULE_TAKEOVER PPN_FEATURE_ROUTERS
/* It reports its indirect paths, and lists its replicas for GET /v1/takeovers. */
#define PPN_FEATURE_FAILOVER_REPORTS PPN_FEATURE_ROUTERS
/* It signs a record for each VM that it removes, and reads VM_VANISHED. */
#define PPN_FEATURE_REMOVAL_RECORDS PPN_FEATURE_ROUTERS

/* The word in JSON ("root-login") for the lowest bit, which must be one of PPN_FEATURES_ALL. */
const char *ppn_feature_name(ppn_feature_set features);
/* Completes "it cannot ..." for the lowest bit, which must be 57 or higher. */
const char *ppn_feature_text(ppn_feature_set features);
