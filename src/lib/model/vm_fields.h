// SPDX-License-Identifier: ISC
#pragma once

/* The table of a VM's fields, and the rules that relate them. A row's flags (lib/model/field.h) decide
 * whether its field appears in record.json, the request, the list that members exchange, the API
 * and the command line. docs/internals/vms.md explains how to add a field. */

#include "lib/base/error.h"
#include "lib/model/field.h"
#include "lib/model/vm.h"

extern const struct ppn_fields ppn_vm_config_fields; /* describes struct ppn_vm_config */
extern const struct ppn_fields ppn_vm_status_fields; /* describes struct ppn_vm_status */

extern const char ppn_name_rule[]; /* the `rule` of a field that ppn_name_valid checks */

/* New values for some fields of a config. */
struct ppn_vm_change {
    ppn_field_set fields; /* a bit for each row of ppn_vm_config_fields that `to` has */
    struct ppn_vm_config to;
};

ppn_field_set ppn_vm_field_bit(const char *key);

/* Gives a new Windows VM its default devices, except for the fields in `given`. */
void ppn_vm_default_windows_devices(struct ppn_demand *demand, ppn_field_set given);

/* Sets the fields that follow from those in `given` (bits as above). Fails with INVALID if two
 * fields contradict each other. */
enum ppn_error ppn_vm_config_settle(struct ppn_vm_config *config, ppn_field_set given,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Applies the change, and increases the revision if any value differs. Fails with INVALID, and
 * leaves *config unchanged, if a field cannot be changed, would shrink, or contradicts another. */
enum ppn_error ppn_vm_config_change(struct ppn_vm_config *config,
                                    const struct ppn_vm_change *change,
                                    struct ppn_failure *failure) PPN_CHECK;

/* Whether the change sets "lan", "mac" or a VLAN. */
static inline bool ppn_vm_changes_lan(const struct ppn_vm_change *change)
{
    return (change->fields & (ppn_vm_field_bit("lan") | ppn_vm_field_bit("mac") |
                              ppn_vm_field_bit("vlan") | ppn_vm_field_bit("vlan_tags"))) != 0;
}

static inline bool ppn_vm_changes_firewall(const struct ppn_vm_change *change)
{
    return (change->fields & (ppn_vm_field_bit("outbound") | ppn_vm_field_bit("outbound_router") |
                              ppn_vm_field_bit("no_internet"))) != 0;
}

/* Marks the config as that of an existing VM, whose disk size and firmware are already chosen. */
void ppn_vm_config_resolved(struct ppn_vm_config *config);

/* 0.2.0 neither stores nor lists the placement constraints. This sets the strictest ones that the
 * VM is known to meet, so that it never moves to a machine with less isolation. */
void ppn_vm_config_infer(struct ppn_vm_config *config, const struct ppn_vm_status *status);

/* The size of the image that holds the guest's disks, in whole sectors and before any encryption. */
uint64_t ppn_vm_disk_rounded(const struct ppn_vm_config *config);
/* The virtual size of disk.qcow2 if the guest's disk has this size. It is larger for an encrypted VM,
 * whose file holds a LUKS volume. Stored disks depend on this rule: it never changes. */
uint64_t ppn_vm_file_bytes(const struct ppn_vm_config *config, uint64_t disk_bytes);
/* The same for the config's own disks. */
uint64_t ppn_vm_image_bytes(const struct ppn_vm_config *config);

/* The sizes that the guest has now. They differ from the config's while a resize is pending.
 * Here and below, disk_bytes is the sum of all disks. */
struct ppn_vm_sizes ppn_vm_sizes_now(const struct ppn_vm_config *config,
                                     const struct ppn_vm_status *status);
/* The sizes that the node reserves: the larger of the current and the configured ones. */
struct ppn_vm_sizes ppn_vm_sizes_held(const struct ppn_vm_config *config,
                                      const struct ppn_vm_status *status);
