// SPDX-License-Identifier: ISC
#pragma once

/* A machine has labels that it gives itself, and labels that an admin gave it in the log. Every
 * node lets those of the log win, so a machine can neither remove nor change them. */

#include "pool/admission/entry.h"
#include "lib/model/facts.h"
#include "lib/model/vlan.h"

struct node_pool;
struct wire_settings;

/* Adds `given` to the labels of the profile. A given label replaces an own label with the same key.
 * Beyond PPN_LABELS_MAX, the last own labels are dropped. */
void node_labels_lay(struct ppn_profile *profile, const struct admission_labels *given);

/* The labels in this member's admission; none if it is not a member. */
void node_labels_given(const struct node_pool *pool, const struct ppn_node_id *id,
                       struct admission_labels *given);

/* Both of the above: adds the member's labels from the log to its profile. */
void node_labels_of(const struct node_pool *pool, const struct ppn_node_id *id,
                    struct ppn_profile *profile);

/* Sets, or removes where value is NULL, a label of this node in the settings. TOO_BIG when the
 * labels together would not fit the record. */
enum ppn_error node_labels_set(const struct node_pool *pool, struct wire_settings *settings,
                               const char *key, const char *value,
                               struct ppn_failure *failure) PPN_CHECK;

/* Sets the label that declares this machine's VLANs. Fails with REFUSED if a rented machine would
 * get any, with CONFLICT if the label holds something else, and otherwise like node_labels_set. */
enum ppn_error node_labels_set_vlans(const struct node_pool *pool, struct wire_settings *settings,
                                     const struct ppn_vlans *vlans,
                                     struct ppn_failure *failure) PPN_CHECK;
