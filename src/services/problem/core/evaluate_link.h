// SPDX-License-Identifier: ISC
#pragma once

/* Evaluates the connection to one member, and its ports if it is a relay. */

#include "services/address/core/ports.h"
#include "services/problem/core/list.h"

struct problem_link {
    struct problem_subject subject;
    const char *address; /* its public address */
    bool alive, down;    /* both are false while gossip suspects the member */
    bool remote_relay;   /* it is a relay outside this machine's network */
    bool outdated;       /* it advertises another address */
    bool lost_on_lan;    /* it knows only an earlier LAN address of this machine */
    bool no_path;
    uint32_t needed_mtu; /* 0 if its path carries large enough packets */
    uint32_t blocked;    /* a set of enum address_port */
    const char *rule;    /* the firewall rule that would open them */
};

void problem_evaluate_link(struct problem_list *list, const struct problem_link *link);
/* Call this after all links. It marks a missing path as implied if a relay is not working. */
void problem_blame_relays(struct problem_list *list);
