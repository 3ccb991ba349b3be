// SPDX-License-Identifier: ISC
#pragma once

/* The ports that a machine with a public address must accept, and sets of them. Pure. */

#include "lib/model/facts.h"

/* These numbers are sent as the bits of a report, so they must not change. */
enum address_port {
    ADDRESS_MESH,
    ADDRESS_RELAY,
    ADDRESS_MAILBOXES,
    ADDRESS_JOIN,
    ADDRESS_FALLBACK,
    ADDRESS_PORTS
};

enum {
    ADDRESS_UDP = (1 << ADDRESS_JOIN) - 1,
    ADDRESS_ALL = (1 << ADDRESS_PORTS) - 1,
    ADDRESS_RULE_TEXT = ADDRESS_PORTS * sizeof("udp:65535-65535")
};

struct address_ports {
    uint32_t used; /* the set of ports that this machine listens on */
    struct address_range {
        uint16_t first, last;
        uint16_t probe; /* the port that is tested for the whole range */
    } ranges[ADDRESS_PORTS];
};

static inline bool address_has(uint32_t set, uint32_t port)
{
    return (set >> port & 1) != 0;
}

struct address_ports address_ports_of(const struct ppn_profile *profile, uint16_t mesh_port);
/* Writes a set as a firewall rule: "udp:51820-52077,tcp:443". */
void address_rule(const struct address_ports *ports, uint32_t set,
                  char text[static ADDRESS_RULE_TEXT]);

/* Encodes a profile's `port_report`: three bytes of a relay's id, and the set of its closed ports.
 * The result is never 0. */
uint32_t address_report(const struct ppn_node_id *relay, uint32_t closed);
/* Returns false if the report is not about this relay. */
bool address_report_read(uint32_t report, const struct ppn_node_id *relay, uint32_t *closed);
