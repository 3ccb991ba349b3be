// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/base/assert.h"
#include "wg/relay/mac1.h"
#include "wg/relay/relay_internal.h"

enum { SERVER_PORT = 1, HEADER = 3 };

static struct relay *relay_with_server(struct ppn_instant now)
{
    const struct relay_member server = {.tag = 1, .trusted = true};
    const struct relay_event events[] = {
        {RELAY_EVENT_MEMBERS, .members = {1, &server}},
        {RELAY_EVENT_REQUEST, .request = {RELAY_BIND, .mailbox = RELAY_NONE, .counter = 1,
                                          .node = RELAY_VPN_TAG, .source.port = SERVER_PORT}}};
    struct relay *relay = relay_new(&(struct relay_config){.mailbox_count = 1}, now, 1);
    struct relay_answer answer;

    for (size_t i = 0; i < 2; i++)
        PPN_ASSERT(relay_step(relay, now, &events[i], &answer) == PPN_OK);
    PPN_ASSERT(answer.kind == RELAY_BOUND);
    return relay;
}

/* A relay takes megabytes, so all inputs share one. */
static struct relay *reset_relay(struct ppn_instant now)
{
    static struct relay *relay;
    if (relay == NULL)
        relay = relay_with_server(now);

    memset(relay->vpn.sessions, 0, sizeof(relay->vpn.sessions));
    memset(relay->vpn.drained, 0, sizeof(relay->vpn.drained));
    return relay;
}

/* Each record is a source port, a segment size and a length, followed by the datagrams. Exactly one end
 * of a forwarded packet is the server, and the other has sent something. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct ppn_instant now = {0};
    struct relay *relay = reset_relay(now);
    bool has_sent[UINT8_MAX + 1] = {[SERVER_PORT] = true};

    while (size > HEADER && data[1] > 0 && data[2] > 0 && data[2] <= size - HEADER) {
        /* The fuzzer cannot guess a mac1, so half of all records get a valid one. */
        uint8_t buffer[UINT8_MAX], *bytes = buffer + sizeof(buffer) - data[2];
        memcpy(bytes, data + HEADER, data[2]);
        if (data[2] >= WG_INITIATION_SIZE && bytes[WG_INITIATION_SIZE - 1] % 2 == 0)
            wg_mac1_write((const uint8_t[WG_MAC1_KEY_SIZE]){0}, bytes);

        const struct relay_datagrams datagrams = {
            .source.port = data[0], .segment = data[1], .bytes = ppn_slice(bytes, data[2])};
        struct relay_route route;
        size_t used;

        has_sent[data[0]] = true;
        if (relay_vpn_forward(relay, now, &datagrams, &used, &route) == RELAY_FORWARD)
            PPN_ASSERT(has_sent[route.to.port] &&
                       (data[0] == SERVER_PORT) != (route.to.port == SERVER_PORT));
        PPN_ASSERT(used > 0 && used <= data[2] && (used == data[2] || used % data[1] == 0));

        size -= HEADER + datagrams.bytes.size;
        data += HEADER + datagrams.bytes.size;
    }

    return 0;
}
