// SPDX-License-Identifier: ISC
#pragma once

/* The NoCloud seed of a VM (cloud-init's reference, "NoCloud"): meta-data, user-data, vendor-data
 * and network-config on a FAT volume labelled CIDATA, made from typed fields by the JSON library
 * (JSON is YAML), so that no name or key can change the document's shape.
 *
 * The person's user-data stays untouched. PPN's own parts are where it cannot overrule them by
 * accident: host name and keys in meta-data; user, host key and readiness in vendor-data. Readiness
 * is a script, not runcmd: a runcmd in user-data would replace it. It waits until cloud-init has
 * written its result, flushes the disk, and says "ready INSTANCE ok|errors" on the port
 * VM_READY_PORT, at every boot: user-data may reboot the guest before the first one ends. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"
#include "lib/model/vm.h"
#include "vm/net/vm_address.h"

struct vm_seed {
    const struct ppn_vm_spec *spec; /* it has passed vm_seed_check */
    const uint8_t *login_secret;    /* vm_login.h */
    struct vm_address address;      /* not set: no network card */
    bool copied;                    /* its disk was another VM's: a clone or an import */
    bool drops_tags;                /* its LAN interface drops the guest's own VLAN tags */
    const char *zone;               /* from os_zone_name; NULL: the guest keeps its own */
};

/* Checks what a person gave: user name, keys, user-data. INVALID names the field. */
enum ppn_error vm_seed_check(const struct ppn_vm_spec *spec, struct ppn_failure *failure) PPN_CHECK;

enum vm_seed_part { VM_SEED_META, VM_SEED_VENDOR, VM_SEED_NETWORK };

/* One of the generated documents; NULL when out of memory. Free it with free(). */
char *vm_seed_text(const struct vm_seed *seed, enum vm_seed_part part);

/* The whole medium, VM_FAT_BYTES long (vm_fat.h). */
enum ppn_error vm_seed_build(const struct vm_seed *seed, uint8_t *image) PPN_CHECK;
