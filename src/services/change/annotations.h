// SPDX-License-Identifier: ISC
#pragma once

/* Texts that users attach to a VM or a machine: notes, and a guest's keyboard layout. The texts of
 * each VM or machine are stored in one private shared setting, {"of": ID, KEY: TEXT, ...}. They are
 * not in the VM's record, because a node with 0.3.0 drops unknown fields when a VM moves there,
 * whereas it passes on every shared setting. Settings can also be read while the VM's machine is
 * dead, and a rented machine never receives them. */

#include "node/api/action.h"

/* The name of a shared setting can never be freed, so annotations use at most this many names.
 * After that they reuse the names of VMs and machines that are gone or have no text. */
enum { NODE_ANNOTATED_MAX = 512 };

extern const struct shared_rules node_annotations_rules;

/* `id` is a VM's UUID, or a node's id in hexadecimal digits. The text is borrowed until the caller
 * returns to the loop. It is "" if there is none, or if this node may not read it. */
const char *node_annotation(const struct node_flows *flows, const char *id, const char *key);

/* Answers the request when the text is on this node's disk. */
void node_annotate(const struct node_call *call, const char *id, const char *key, const char *text);

/* Finds the VM that the path names, on any node. Returns false after answering the request with an
 * error. */
bool node_annotated_vm(const struct node_call *call, struct node_vm *vm,
                       char id[static PPN_UUID_TEXT]);
