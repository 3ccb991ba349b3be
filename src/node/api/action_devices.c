// SPDX-License-Identifier: ISC

/* GET /v1/devices: the phones and laptops of the log, and where they find the page. */

#include "admission/admission.h"
#include "base/endpoint.h"
#include "node/api/action.h"
#include "node/reach/names_text.h"
#include "node/vms/directory.h"
#include "os/os_address.h"

static json_t *address_json(const uint8_t address[static 16])
{
    char text[OS_ENDPOINT_TEXT] = "";
    if (!ppn_address_is_zero(address))
        os_address_text(address, text);
    return json_string(text);
}

static json_t *device_json(const struct admission *log, const struct admission_device_state *state)
{
    const struct admission_member *member = admission_member_by_id(log, &state->device.node);
    uint8_t ipv4[16], ipv6[16];
    char id[PPN_HEX_MAX];
    ppn_hex(state->id.bytes, sizeof(state->id.bytes), id);
    admission_device_addresses(log, &state->device, ipv4, ipv6);
    return json_pack("{ss ss ss so so sb ss}", "name", state->device.name, "id", id, "node",
                     member != NULL ? member->name : "", "ipv4", address_json(ipv4), "ipv6",
                     address_json(ipv6), "live", state->live, "may",
                     admission_may_name(state->may));
}

static json_t *page_json(const struct node_flows *flows)
{
    char text[OS_ENDPOINT_TEXT];
    uint8_t address[16];
    struct node_member member;
    struct node_vm vm;
    if (!node_member_by_name(flows->pool, NODE_PAGE_NAME, &member) &&
        node_vm_by_name(flows->directory, NODE_PAGE_NAME, &vm) == PPN_ERROR_NOT_FOUND)
        return json_string("http://" NODE_PAGE_NAME ".ppn");
    node_page_address(flows->pool, address);
    os_address_text(address, text);
    return json_sprintf("http://%s", text);
}

static void run_devices(const struct node_call *call)
{
    const struct admission *log = call->flows->pool->log;
    struct admission_device_state state;
    json_t *devices = json_array();
    for (uint32_t i = 0; admission_device_at(log, i, &state); i++) {
        if (!state.revoked)
            (void)json_array_append_new(devices, device_json(log, &state));
    }
    api_reply_json(call->request,
                   json_pack("{so so}", "page", page_json(call->flows), "devices", devices));
}

const struct node_action node_action_devices = {
    .route = {.method = API_GET, .path = "devices", .local = true},
    .no_vm = true,
    .run = run_devices};
