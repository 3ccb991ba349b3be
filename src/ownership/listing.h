// SPDX-License-Identifier: ISC
#pragma once

/* Which of several listed copies is the VM, and which VM has a name. Copies that ownership_judge
 * sends to the trash are left out before. Two nodes may still list one VM: a record has not arrived
 * yet, a machine got a new identity, an earlier attempt is left over, or one of them lies. Pure. */

#include <stdbool.h>
#include <stdint.h>

#include "base/id.h"

/* One node's statement about a VM. */
struct ownership_listing {
    struct ppn_request_id vm;
    struct ppn_node_id owner; /* who signed its assignment, and in which attempt */
    uint32_t attempt;
    bool recorded;  /* the highest record names the listing node */
    bool unclaimed; /* a foreign copy on this node */
    bool trashed;
    bool trusted;     /* node_vm_trusted */
    bool here, alive; /* the listing node is this node; it is alive */
    bool rented;      /* the listing node is rented */
};

/* Finds the VM that is meant. Pass each matching VM to ownership_choose. */
struct ownership_choice {
    bool by_name; /* else by id */
    /* For a command. Who has copied a folder to this machine means that copy, which can only be
     * started or removed here, and not the VM at its holder. */
    bool for_person;
    uint32_t count; /* 0: none; 1: `best` is meant; more: it is not clear which */
    struct ownership_listing best;
};

/* true: this one is the best so far. */
bool ownership_choose(struct ownership_choice *choice, const struct ownership_listing *listing);

/* How the statement of another node relates to this statement. */
enum ownership_witness {
    OWNERSHIP_SILENT, /* it is about another VM, or does not count */
    OWNERSHIP_AGREES,
    OWNERSHIP_CONTRADICTS /* it has the VM for another owner */
};
enum ownership_witness ownership_witness(const struct ownership_listing *listing,
                                         const struct ownership_listing *other);
