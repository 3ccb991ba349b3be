// SPDX-License-Identifier: ISC
#pragma once

/* Decides whether a member may store a VM's replica. The source ranks the candidates, and the
 * target checks its own capacity. */

#include "lib/model/vm.h"
#include "services/replica/replica_link.h"
#include "vm/replica/core/replica_choice.h"

struct node_replica_survey {
    struct replica_candidate *candidates; /* the best first; the caller frees them */
    uint32_t can_start_count;             /* this many of the first candidates could start the VM */
    uint32_t count;
    struct ppn_failure why_none;
    /* The best other member that could accept the replica now if the user named it, or "". */
    char alternative[PPN_NAME_MAX + 1];
    /* These describe the member that was passed as `target`. */
    bool battery, degraded, runs_no_vms;
    bool full;                     /* it has no unreserved space left for updates */
    struct ppn_failure cannot_run; /* why it could not start the VM, or zeros */
    struct ppn_failure unsuited;   /* which required label it does not have, or zeros */
};

/* At the source: ranks all other members. `target` may be zero. Returns false if memory runs
 * out. */
bool node_replica_survey(const struct node_flows *flows, const struct ppn_vm_info *info,
                         const struct ppn_node_id *target, struct node_replica_survey *survey);
/* Whether a failover to the machine with this name would leave the VM without a label that it
 * requires. If so, it fills `why`. */
bool node_replica_lacks_label(const struct node_pool *pool, const char *machine,
                              const struct ppn_vm_config *config, struct ppn_failure *why);
uint64_t node_replica_image_bytes(const struct node_flows *flows, const struct ppn_demand *demand);

struct node_replica_offer {
    const struct ppn_node_id *source;
    const struct ppn_vm_info *info;
    uint64_t image_bytes;
    uint64_t held_bytes;    /* the disk size that this node has reserved already */
    uint64_t claimed_bytes; /* see vm_replica_claimed_bytes */
    uint64_t seed_bytes;    /* see vm_replica_seed_bytes */
    /* the size of the pins and other replicas whose sources do not have `operate` */
    uint64_t limited_bytes;
    bool has_pin; /* one of those pins is of this VM */
};

/* At the target: checks the offer against the current load. A failure is sent to the VM's owner. */
enum ppn_error node_replica_admit(const struct node_flows *flows,
                                  const struct node_replica_offer *offer,
                                  struct ppn_failure *failure) PPN_CHECK;
