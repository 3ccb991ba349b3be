// SPDX-License-Identifier: ISC
#pragma once

/* Addresses that were assigned with `ppn address`. Each is the shared setting "address/ID", with the
 * value {"host": TEXT, "port": NUMBER}. The machine advertises it instead of its `advertise`
 * setting, until either of the two is changed again. */

#include "node/pool/flows.h"
#include "node/pool/shared_settings.h"

enum { ADDRESS_SETTING_TEXT = sizeof("address/") + PPN_HEX_MAX, ADDRESS_DIGEST_SIZE = 16 };

void address_setting_name(const struct ppn_node_id *member, char name[static ADDRESS_SETTING_TEXT]);
/* Returns the revision of the member's setting, or 0 if the setting is missing or malformed. */
uint64_t address_assigned(const struct node_shared *shared, const struct ppn_node_id *member,
                          struct node_host *host);
/* Converts a host that is an IP address to an endpoint. Returns false if the host is a DNS name. */
bool address_literal(const struct node_host *host, struct ppn_endpoint *endpoint);

struct address_own {
    uint32_t count;
    struct node_host configured[PPN_ENDPOINTS_MAX];
    uint8_t digest[ADDRESS_DIGEST_SIZE]; /* a hash of `configured` */
    uint64_t revision;                   /* revision of the last assignment that this machine saw */
    bool superseded;                     /* `advertise` was changed after that assignment */
};

void address_own_load(struct address_own *own, const struct node_pool *pool);
/* Updates pool->options.advertise after a change of the shared settings. */
void address_own_follow(struct address_own *own, const struct node_flows *flows);
