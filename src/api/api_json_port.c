// SPDX-License-Identifier: ISC
#include "api/api_json.h"

#include <arpa/inet.h>
#include <string.h>

#include "lib/base/advice_json.h"
#include "lib/model/endpoint.h"

static json_t *address_json(const uint8_t address[static 16])
{
    char text[INET6_ADDRSTRLEN] = "";
    bool ipv4 = ppn_address_is_ipv4(address);
    (void)inet_ntop(ipv4 ? AF_INET : AF_INET6, ipv4 ? address + 12 : address, text, sizeof(text));
    return json_string(text);
}

static json_t *setup_json(const struct api_internal_view *view)
{
    static const char *const states[] = {"unchecked", "ok", "wrong"};
    return json_pack("{s:o, s:s, s:b, s:s, s:s, s:s, s:s}", "office_address",
                     ppn_address_is_zero(view->office_address) ? json_string("")
                                                               : address_json(view->office_address),
                     "caa", view->caa, "awaits_account", view->awaits_account, "public_dns",
                     states[view->public_dns], "office_dns", states[view->office_dns], "caa_dns",
                     states[view->caa_dns], "renewal_problem",
                     view->renewal_problem != NULL ? view->renewal_problem : "");
}

json_t *api_json_port(const struct api_port_view *port)
{
    char id[PPN_UUID_TEXT], signer[2 * PPN_ID_SIZE + 1];
    json_t *addresses = json_array();
    for (uint32_t i = 0; i < port->address_count; i++)
        (void)json_array_append_new(addresses, address_json(port->addresses[i]));
    ppn_request_id_text(&port->vm_id, id);
    ppn_hex(port->signer.bytes, PPN_ID_SIZE, signer);
    json_t *advice = port->problem_advice.next.action != PPN_ACTION_NONE
                         ? ppn_advice_add(json_object(), &port->problem_advice)
                         : NULL;
    return json_pack("{s:s, s:s, s:s, s:i, s:i, s:s, s:s, s:b, s:o, s:s, s:s, s:o*, s:b, s:o*}", "vm",
                     port->vm != NULL ? port->vm : "", "vm_id", id, "domain",
                     port->domain != NULL ? port->domain : "", "port", (int)port->port, "vm_port",
                     (int)port->vm_port, "protocol", port->udp ? "udp" : "tcp", "node",
                     port->node != NULL ? port->node : "", "lan_only", port->lan_only, "addresses",
                     addresses, "problem", port->problem != NULL ? port->problem : "", "signer_id",
                     signer, "problem_advice", advice, "internal", port->is_internal, "setup",
                     port->is_internal ? setup_json(&port->internal) : NULL);
}
