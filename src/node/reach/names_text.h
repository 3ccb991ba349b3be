// SPDX-License-Identifier: ISC
#pragma once

/* The DNS names of the pool, as a hosts file. NODE.ppn is a machine's address in the mesh,
 * VM.NODE.ppn the VM of that name there, and VM.ppn the VM that people mean by this name. A machine
 * wins over a VM of the same name. Pure. */

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "lib/base/name.h"
#include "lib/model/publication.h"
#include "pool/ownership/listing.h"

struct node_named_machine {
    const char *name;
    uint8_t address[16];
};

struct node_named_vm {
    char name[PPN_NAME_MAX + 1];
    const char *machine;        /* the name of the machine that runs it */
    uint8_t ipv4[16], ipv6[16]; /* zero: none. A VM without addresses still reserves its name */
    struct ownership_listing word;
};

/* Whether this VM may have the short name NAME.ppn. As with ppn ssh, its owner must be trusted. A
 * rented machine never gets the name of the web UI, because that would turn off HTTPS. */
bool node_names_may_shorten(const char *name, const struct ownership_listing *word);
/* Whether a machine has the name NAME.ppn. A rented one never gets that of the web UI. */
bool node_names_lists_machine(const char *name, uint32_t rights);

/* Writes the lines of an internal domain. */
void node_names_write_domain(FILE *out, const struct ppn_publication *publication, bool ipv6);

/* Sorts both arrays. The text is the caller's to free, size does not count its NUL; NULL: out of
 * memory. */
char *node_names_text(struct node_named_machine *machines, uint32_t machine_count,
                      struct node_named_vm *vms, uint32_t vm_count, size_t *size);
