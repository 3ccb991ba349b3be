// SPDX-License-Identifier: ISC
#pragma once

/* Serves published domains with one haproxy at ports 443 and 80. haproxy chooses the VM by the name
 * in the TLS handshake, without decrypting, or by the Host header of plain HTTP. It runs only while
 * there is a domain, as an unprivileged user. This flow opens the ports and passes them on, so a
 * new haproxy replaces the old one without a gap. The old one ends with its last connection.
 *
 * If ppn-bridge uses port 443 for networks without UDP, it gives the port to haproxy. haproxy then
 * passes it all connections without a published name. */

#include "lib/base/error.h"
#include "node/reach/domains_text.h"
#include "vm/host/vm_host.h"

enum { NODE_DOMAINS_UID = VM_UID_BASE - 3 /* only haproxy has it */ };

struct node_domains;
struct node_pool;

struct node_domains_hooks {
    void *context;
    /* ppn-bridge is to take connections at this socket, from the user above; NULL: at its port. */
    void (*bridge)(void *context, const char *socket);
};

/* NULL: out of memory. */
struct node_domains *node_domains_open(const struct node_pool *pool,
                                       const struct node_domains_hooks *hooks);
/* NULL is allowed. */
void node_domains_close(struct node_domains *domains);

/* Serves these and no others. */
void node_domains_serve(struct node_domains *domains, const struct node_domain *list,
                        uint32_t count);

/* Whether this machine can serve domains, else why not and what to do. */
enum ppn_error node_domains_check(const struct node_domains *domains,
                                  struct ppn_failure *failure) PPN_CHECK;
/* Why the domains are not served; NULL: they are. The argument may be NULL. */
const char *node_domains_problem(const struct node_domains *domains);
