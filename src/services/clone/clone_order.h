// SPDX-License-Identifier: ISC
#pragma once

/* The parameters ("order") of a clone task as the task stores them, and the new VM's placement. */

#include "lib/model/vm_fields.h"
#include "node/pool/flows.h"
#include "vm/json/vm_manifest.h"

enum node_clone_kind { NODE_CLONE, NODE_EXPORT, NODE_IMPORT, NODE_RESTORE, NODE_CLONE_KINDS };

struct node_task;

struct node_clone_order {
    /* Holds the config of the new VM, whose id is the task's. Only an import lists files from the
     * start. */
    struct vm_manifest manifest;
    char snapshot[PPN_NAME_MAX + 1]; /* the source's snapshot, or "" for its current state */
    struct ppn_vm_assignment assignment;
    enum ppn_isolation isolation;
    bool stopped;
    bool accept_damage;
    bool allow_rented;    /* only for the choice of a machine, so the task does not store it */
    bool drops_lan;       /* the original is sealed, and its LAN interface could not be verified */
    bool drops_outbound;  /* the file has outbound rules, and the new VM gets none */
    bool claims_internet; /* the new VM is sealed, and only the file says that it has internet */
    uint64_t data_bytes;  /* estimated amount of data on the disk, or 0 if unknown */
    uint64_t reclaimable_bytes; /* counts as free, since a restore reuses or deletes these files */
    bool raw;                   /* an import of a raw disk, whose manifest has only its size */
    /* For a restore: its source, and the ports that the original published ("80:8080/tcp
     * example.org"). */
    char repo[256], backup[65];
    char ports[PPN_PUBLICATIONS_OF_VM_MAX * PPN_PUBLICATION_TEXT];
};

/* Returns NULL if memory runs out. */
json_t *node_clone_order_json(const struct node_clone_order *order);
bool node_clone_order_read(const json_t *state, struct node_clone_order *order);
json_t *node_clone_assignment_json(const struct ppn_vm_assignment *assignment);
bool node_clone_assignment_read(const json_t *object, struct ppn_vm_assignment *assignment);

/* Turns `cause` into the message that the failed task shows. */
void node_clone_explain(const struct node_task *task, const char *node,
                        const struct ppn_failure *cause, struct ppn_failure *failure);
/* Sets `drops_outbound` and `claims_internet` for an import or restore whose config is settled.
 * `filed` has the settings from the export or backup, and `change` those from the request. */
void node_clone_compare_firewall(struct node_clone_order *order, const struct ppn_firewall *filed,
                                 const struct ppn_vm_change *change);

/* Adds warnings about the new VM to the task: no cloud-init, or emulation. */
void node_clone_add_notes(struct node_task *task, enum node_clone_kind kind,
                          const struct node_clone_order *order);
/* Adds a note if this node does not carry the VM's VLAN. */
void node_clone_note_vlan(struct node_task *task, const struct node_flows *flows,
                          const struct node_clone_order *order);
/* Adds a note if the ISO of a CD is not on this node. */
void node_clone_note_cds(struct node_task *task, const struct node_flows *flows,
                         const struct node_clone_order *order);
/* The result of a task that has created a VM on this node. */
json_t *node_clone_result(struct node_task *task, const struct node_clone_order *order,
                          const char *node, const struct ppn_vm_info *info);

/* A preference that outranks the placement score. A node whose merit is 0 is never chosen. */
struct node_clone_preference {
    void *context;
    unsigned (*merit)(void *context, const struct ppn_node_id *node);
    uint64_t (*reclaimable_bytes)(void *context, const struct ppn_node_id *node);
};

/* Fails with INVALID if the original is on a VLAN, and `copy` would be on the untagged LAN although
 * the request does not say so. */
enum ppn_error node_clone_check_vlan(uint16_t original, const struct ppn_vm_change *change,
                                     const struct ppn_demand *copy,
                                     struct ppn_failure *failure) PPN_CHECK;

/* Chooses the node for an import or a restore. It runs on the node that received the request.
 * `preference` may be NULL. NO_CANDIDATE explains why no node fits; with a preference, *node is
 * then the closest fit, if any. */
enum ppn_error node_clone_choose_node(const struct node_flows *flows,
                                      const struct ppn_request_id *id,
                                      const struct node_clone_order *order,
                                      const struct node_clone_preference *preference,
                                      struct ppn_node_id *node,
                                      struct ppn_failure *failure) PPN_CHECK;
/* A clone is created on `node`, its original's machine. Fails with REFUSED if that is rented, and
 * placement would not choose it for a new VM. */
enum ppn_error node_clone_check_consent(const struct node_flows *flows,
                                        const struct node_clone_order *order,
                                        const struct ppn_node_id *node,
                                        struct ppn_failure *failure) PPN_CHECK;
/* On the new VM's node: checks against the current load that the VM fits, and sets order->isolation. */
enum ppn_error node_clone_fit(const struct node_flows *flows, const struct ppn_request_id *id,
                              struct node_clone_order *order,
                              struct ppn_failure *failure) PPN_CHECK;
