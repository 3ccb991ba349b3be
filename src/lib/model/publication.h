// SPDX-License-Identifier: ISC
#pragma once

/* A published port or domain. For a port, a machine accepts connections there and forwards them to
 * a VM. For a domain, it forwards the connections for this name from its ports 443 and 80 to the
 * same ports of a VM. The member where the user gave the command signs the publication
 * (node/vms/publication.h). */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/name.h"

enum {
    PPN_PUBLICATIONS_MAX = 128, /* of all VMs of one node */
    PPN_PUBLICATIONS_OF_VM_MAX = 8,
    PPN_PUBLICATION_SIGNATURE = 64,
    PPN_PORT_HTTPS = 443, /* of a domain */
    PPN_PORT_HTTP = 80
};

struct ppn_publication {
    struct ppn_request_id vm;
    uint8_t ipv4[16]; /* of the VM; ::ffff:a.b.c.d, or zero: none */
    uint8_t ipv6[16];
    uint16_t port;    /* the port that clients connect to */
    uint16_t vm_port; /* where the VM listens */
    bool udp;
    struct ppn_node_id node; /* the node that listens; zero: `address` is used instead */
    uint8_t address[16];     /* an address in the LAN of the VM's node; zero: none */
    uint8_t address_bits;    /* length of the prefix of that LAN */
    /* "" for a port. With a domain, `node` is set and both ports are 443 */
    char domain[PPN_DOMAIN_MAX + 1];
    uint64_t signed_unix_ms; /* if two are for the same place, the later one wins */
    struct ppn_node_id signer;
    uint8_t signature[PPN_PUBLICATION_SIGNATURE];
};

/* The publications of all VMs of one node. */
struct ppn_publications {
    uint32_t count;
    struct ppn_publication list[PPN_PUBLICATIONS_MAX];
};

/* Whether both are for the same port and protocol of the same addresses, or for the same domain at
 * the same machine. */
bool ppn_publication_same_place(const struct ppn_publication *a, const struct ppn_publication *b);
/* Whether a was signed before b. If the times are equal, the publication of the older VM is the
 * older one. */
bool ppn_publication_older(const struct ppn_publication *a, const struct ppn_publication *b);
/* Whether the two conflict: two VMs want the same place or the same domain, or one publication
 * takes a port that the other one's domain needs. */
bool ppn_publication_contradicts(const struct ppn_publication *a, const struct ppn_publication *b);
