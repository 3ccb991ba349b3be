// SPDX-License-Identifier: ISC
#pragma once

/* Converts a VM's fields to and from JSON by their tables (lib/model/vm_fields.h), for record.json, the
 * API, and whatever else stores a config, such as a snapshot or an export. No I/O. */

#include <jansson.h>

#include "lib/base/error.h"
#include "lib/model/vm_fields.h"

/* Returns the complete config with the keys of record.json, or NULL if memory runs out. */
json_t *vm_config_to_json(const struct ppn_vm_config *config);
/* The same for a backup. A restore publishes each domain in "published" by its name, so internal
 * domains have a list of their own, which no restore can mistake for public ones. */
json_t *vm_config_to_backup_json(const struct ppn_vm_config *config);

/* Unknown keys are skipped. INVALID names the key that is missing or wrong. The publications get
 * the VM's id and addresses only from vm_config_bind. */
enum ppn_error vm_config_from_json(const json_t *object, struct ppn_vm_config *config,
                                   struct ppn_failure *failure) PPN_CHECK;
void vm_config_bind(struct ppn_vm_config *config, const struct ppn_request_id *id,
                    const struct vm_address *address);

/* Returns NULL if memory runs out. */
json_t *vm_json_value(const struct ppn_field *field, const void *owner);
/* On INVALID, the failure says what the field must be. */
enum ppn_error vm_json_read_value(const struct ppn_field *field, const json_t *value, void *owner,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Adds the stored fields to `object`. Returns false if memory runs out. */
bool vm_json_store(const struct ppn_fields *fields, const void *owner, json_t *object);
/* Reads as many stored fields as it can. Returns the first key that is missing or wrong, or NULL.
 */
const char *vm_json_load(const struct ppn_fields *fields, const json_t *object, void *owner);

/* Like vm_json_store and vm_json_load, for the keys "ipv4", "ipv6" and the LAN interface. */
bool vm_json_store_address(const struct vm_address *address, json_t *object);
const char *vm_json_load_address(const json_t *object, struct vm_address *address);
