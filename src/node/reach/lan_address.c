// SPDX-License-Identifier: ISC
#include "node/reach/lan_address.h"

#include <string.h>

#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "node/pool/pool.h"
#include "lib/os/os_address.h"
#include "lib/os/os_arp.h"
#include "vm/net/vm_tap.h"

enum { TRIES_MAX = 16 };

/* Finds an IPv4 address of this machine in that LAN. If `lan` has no address, any LAN fits, and
 * that of the default route is preferred. */
static bool find_own(const struct node_pool *pool, const struct node_lan *lan,
                     struct os_net_address *found)
{
    struct os_net_addresses addresses;
    char best[OS_INTERFACE_NAME_MAX + 1];
    bool any = false;
    os_net_lan_interface(best);
    if (os_net_addresses(&addresses, NULL) != PPN_OK)
        return false;
    for (uint32_t i = 0; i < addresses.count; i++) {
        const struct os_net_address *own = &addresses.list[i];
        bool is_best = strcmp(own->interface, best) == 0;
        if (!ppn_address_is_ipv4(own->address) || !own->up || own->loopback || own->link_local ||
            strcmp(own->interface, pool->options.interface) == 0 ||
            strncmp(own->interface, VM_TAP_PREFIX, strlen(VM_TAP_PREFIX)) == 0 ||
            (lan != NULL && !node_lan_has(lan, own->address)) || (any && !is_best))
            continue;
        *found = *own;
        any = true;
        if (is_best)
            break;
    }
    return any;
}

void node_lan_begin(struct node_lan_addresses *held)
{
    for (uint32_t i = 0; i < held->count; i++)
        held->list[i].wanted = false;
}

bool node_lan_want(struct node_lan_addresses *held, const struct node_lan *lan)
{
    struct os_net_address own;
    struct ppn_failure failure = {0};
    char text[OS_ENDPOINT_TEXT];
    if (!find_own(held->pool, lan, &own))
        return false;
    for (uint32_t i = 0; i < held->count; i++) {
        struct node_lan_held *known = &held->list[i];
        /* After a change from cable to Wi-Fi, the address gets a new entry. node_lan_end removes
         * the old one. */
        if (memcmp(known->lan.address, lan->address, sizeof(lan->address)) != 0 ||
            strcmp(known->interface, own.interface) != 0)
            continue;
        /* One address is in one LAN: two prefixes would overlap in the rules. */
        if (known->wanted && known->lan.bits != lan->bits)
            return false;
        if (!known->wanted)
            os_arp_announce(known->arp);
        known->lan = *lan;
        return known->wanted = true;
    }
    struct node_lan_held *one = &held->list[held->count];
    if (held->count == NODE_LAN_ADDRESSES_MAX)
        return false;
    os_address_text(lan->address, text);
    if (os_arp_hold(held->pool->loop, own.interface, lan->address, &one->arp, &failure) != PPN_OK) {
        ppn_log(PPN_LOG_WARN, "lan-address", "address=%s text=\"%s\"", text, failure.text);
        return false;
    }
    ppn_log(PPN_LOG_INFO, "lan-address",
            "address=%s text=\"this machine answers there if no other one does\"", text);
    one->lan = *lan;
    memcpy(one->interface, own.interface, sizeof(one->interface));
    one->wanted = true;
    held->count++;
    return true;
}

void node_lan_end(struct node_lan_addresses *held)
{
    for (uint32_t i = held->count; i > 0; i--) {
        if (held->list[i - 1].wanted)
            continue;
        os_arp_close(held->list[i - 1].arp);
        held->list[i - 1] = held->list[--held->count];
    }
}

bool node_lan_is_taken(const struct node_lan_addresses *held, const uint8_t address[static 16])
{
    for (uint32_t i = 0; i < held->count; i++) {
        if (memcmp(held->list[i].lan.address, address, 16) == 0)
            return os_arp_is_taken(held->list[i].arp);
    }
    return false;
}

/* ---- finding a free address ---- */

static void end(struct node_lan_search *search, const struct ppn_failure *failure)
{
    node_lan_search_stop(search);
    search->done(search->context, failure);
}

static void probe(struct node_lan_search *search);

static void on_probed(void *context, bool taken)
{
    struct node_lan_search *search = context;
    if (taken)
        probe(search);
    else
        end(search, NULL);
}

static void probe(struct node_lan_search *search)
{
    struct ppn_failure failure = {0};
    struct os_net_address own;
    os_arp_close(search->arp);
    search->arp = NULL;
    do {
        if (search->tries == TRIES_MAX ||
            !node_lan_choice(&search->lan, &search->vm, search->tries++)) {
            (void)ppn_fail(&failure, PPN_ERROR_FULL,
                           "no free address was found in the network of %s; choose a machine that "
                           "serves the port at its own address: --on NODE",
                           search->pool->name);
            end(search, &failure);
            return;
        }
    } while (find_own(search->pool, &search->lan, &own) &&
             memcmp(own.address, search->lan.address, sizeof(own.address)) == 0);
    if (os_arp_probe(search->pool->loop, search->interface, search->lan.address, on_probed, search,
                     &search->arp, &failure) != PPN_OK)
        end(search, &failure);
}

void node_lan_search(struct node_lan_search *search)
{
    struct ppn_failure failure = {0};
    struct os_net_address own;
    if (!find_own(search->pool, NULL, &own)) {
        (void)ppn_fail(&failure, PPN_ERROR_UNSUPPORTED,
                       "%s has no IPv4 address in a network of its own; choose a machine that "
                       "serves the port at its own addresses: --on NODE",
                       search->pool->name);
        end(search, &failure);
        return;
    }
    memcpy(search->lan.address, own.address, sizeof(own.address));
    search->lan.bits = own.prefix_bits;
    (void)ppn_text_copy(search->interface, sizeof(search->interface), own.interface);
    probe(search);
}

void node_lan_search_stop(struct node_lan_search *search)
{
    os_arp_close(search->arp);
    search->arp = NULL;
}
