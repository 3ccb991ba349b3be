// SPDX-License-Identifier: ISC
#pragma once

/* Compares a VM in the file with the VM in the pool, by the rules of lib/model/vm_fields.c. Pure.
 *
 * Invariant: once a plan has been carried out, the next plan for the same VM is empty. */

#include "cli/apply/apply_file.h"

/* The lists of GET /v1/vms and GET /v1/ports. */
struct apply_pool {
    json_t *vms, *ports;
};

struct apply_plan {
    json_t *listed; /* the VM in the pool, or NULL if it has to be created */
    /* the bodies for these two routes; empty if no request is needed */
    json_t *change, *protect;
    json_t *publish, *unpublish; /* see apply_ports.h */
    json_t *closing;             /* the listed ports that `unpublish` closes */
    json_t *differences;         /* {"option", "from", "to"}, as texts for people */
    bool needs_restart;          /* the VM is running, and a setting waits for its next start */
    bool disk_is_larger;         /* the VM's disk is larger than the file specifies */

    /* Set by apply_preview. */
    json_t *unplaced;           /* why no machine can run the new VM, even on its own */
    struct ppn_failure refusal; /* why the pool would refuse a step */

    /* Why the VM cannot match the file, and the line that causes this error or the refusal. */
    struct ppn_failure mistake;
    uint32_t line;
};

/* Returns false if the VM cannot match the file. `plan` must be all zeros or an earlier plan, which
 * is freed. */
bool apply_plan_make(const struct apply_vm *vm, const struct apply_pool *pool,
                     struct apply_plan *plan);
void apply_plan_free(struct apply_plan *plan);

/* Whether the VM exists and has the file's settings. It may still need a restart. */
bool apply_plan_is_empty(const struct apply_plan *plan);
