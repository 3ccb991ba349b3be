// SPDX-License-Identifier: ISC
#pragma once

/* Decides which VM an id or a name refers to when several nodes list it. That happens when an
 * ownership record has not arrived yet, a machine got a new identity, an earlier attempt is left
 * over, or a node lies. The caller leaves out the listings that ownership_judge sends to the trash.
 * Pure. */

#include <stdint.h>

#include "lib/base/id.h"

/* One VM as one node lists it. */
struct ownership_listing {
    struct ppn_request_id vm;
    struct ppn_node_id owner; /* the signer of the VM's assignment */
    uint32_t attempt;
    bool recorded;  /* the highest record names the listing node */
    bool unclaimed; /* a folder copied here from another machine, and not claimed yet */
    bool trashed;
    bool trusted;     /* the result of node_vm_trusted */
    bool here, alive; /* the listing node is this node; the listing node is alive */
    bool rented;      /* the listing node is rented */
};

/* The state of one search by id or name. Pass each matching listing to ownership_choose. */
struct ownership_choice {
    bool by_name; /* false if the search is by id */
    /* The search is for a user's command. A user who copied a VM's folder to this machine means
     * that folder, not the VM on its owner, because the folder can only be started or removed
     * here. */
    bool for_person;
    uint32_t count; /* the matches; with 1, `best` is the VM, and more are ambiguous */
    struct ownership_listing best;
};

/* Returns true if this listing is the best match so far. */
bool ownership_choose(struct ownership_choice *choice, const struct ownership_listing *listing);

/* Whether another node's listing confirms or disputes the owner in this listing. */
enum ownership_witness {
    OWNERSHIP_SILENT, /* it is about another VM, or does not count */
    OWNERSHIP_AGREES,
    OWNERSHIP_CONTRADICTS /* it lists the same VM with another owner */
};
enum ownership_witness ownership_witness(const struct ownership_listing *listing,
                                         const struct ownership_listing *other);
