// SPDX-License-Identifier: ISC
#pragma once

/* A published port or domain. For a port, a machine accepts connections there and forwards them to
 * a VM. For a domain, it forwards the connections for this name from its ports 443 and 80 to the
 * same ports of a VM. The member where the user gave the command signs the publication
 * (node/vms/publication.h).
 *
 * An internal domain leads from port 80 to PPN_PORT_ACME, and to nothing else. The signed ports are
 * all that marks it, so no machine can make it public by dropping a field. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/name.h"

enum {
    PPN_PUBLICATIONS_MAX = 128, /* of all VMs of one node */
    PPN_PUBLICATIONS_OF_VM_MAX = 8,
    PPN_PUBLICATION_SIGNATURE = 64,
    PPN_PORT_HTTPS = 443, /* of a domain */
    PPN_PORT_HTTP = 80,
    PPN_PORT_ACME = 402 /* of a VM; only root can listen there, and no common service does */
};

#define PPN_INTERNAL_SUFFIX "/internal"
enum { PPN_PUBLICATION_TEXT = PPN_DOMAIN_MAX + sizeof(PPN_INTERNAL_SUFFIX) };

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
    /* "" for a port. With a domain, `node` is set, and both ports are 443 unless it is internal */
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

static inline bool ppn_publication_is_internal(const struct ppn_publication *publication)
{
    return publication->domain[0] != '\0' && publication->vm_port == PPN_PORT_ACME;
}

static inline void ppn_publication_set_internal(struct ppn_publication *publication)
{
    publication->port = PPN_PORT_HTTP;
    publication->vm_port = PPN_PORT_ACME;
}

/* Writes "8080:80/tcp", "shop.example.com" or "vault.example.com/internal". */
void ppn_publication_text(const struct ppn_publication *publication,
                          char text[static PPN_PUBLICATION_TEXT]);
/* Whether such a text names an internal domain. If so, this copies the domain. */
bool ppn_internal_domain_parse(const char *text, char domain[static PPN_DOMAIN_MAX + 1]);

/* Whether `other` opens the web server of an internal domain at the addresses of a machine. A
 * client chooses the name that it asks for, so any way to port 443 of that VM counts. */
bool ppn_publication_exposes(const struct ppn_publication *other,
                             const struct ppn_publication *internal);
/* Whether both are for the same port and protocol of the same addresses, or for the same domain at
 * the same machine. */
bool ppn_publication_same_place(const struct ppn_publication *a, const struct ppn_publication *b);
/* Whether a was signed before b. If the times are equal, the publication of the older VM is the
 * older one. */
bool ppn_publication_older(const struct ppn_publication *a, const struct ppn_publication *b);
/* Whether the two conflict: two VMs want the same place or the same domain, one publication takes
 * a port that the other one's domain needs, or it exposes an internal domain with another name. */
bool ppn_publication_contradicts(const struct ppn_publication *a, const struct ppn_publication *b);
