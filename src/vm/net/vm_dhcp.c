// SPDX-License-Identifier: ISC
#include "vm/net/vm_dhcp.h"

#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "lib/model/endpoint.h"
#include "vm/net/vm_packet.h"

enum { IP_HEADER = 20, UDP_HEADER = 8, PROTOCOL_UDP = 17, CLIENT_PORT = 68 };

/* Offsets in a message. Old clients drop a message below the size that BOOTP had. */
enum { XID = 4, FLAGS = 10, CIADDR = 12, YIADDR = 16, GIADDR = 24, CHADDR = 28 };
enum { COOKIE = 236, OPTIONS = 240, MESSAGE_MIN = 300 };

enum type { DISCOVER = 1, OFFER = 2, REQUEST = 3, ACK = 5, NAK = 6, INFORM = 8 };

enum option {
    PAD = 0,
    NETMASK = 1,
    ROUTER = 3,
    NAME_SERVER = 6,
    HOST_NAME = 12,
    DOMAIN_NAME = 15,
    MTU = 26,
    REQUESTED_ADDRESS = 50,
    LEASE_TIME = 51,
    MESSAGE_TYPE = 53,
    SERVER_ID = 54,
    CLIENT_ID = 61,
    DOMAIN_SEARCH = 119,
    END = 255
};

static const uint8_t cookie[4] = {99, 130, 83, 99};
static const uint8_t all_ones[4] = {255, 255, 255, 255};

struct request {
    const uint8_t *message;
    uint8_t type;
    const uint8_t *address, *server; /* 4 bytes each; NULL if not given */
    struct ppn_slice client_id;
};

/* Returns the payload of a complete UDP packet to the server's port, or an empty slice for any
 * other packet. The checksum is not verified, because a virtio NIC leaves it unfinished. */
static struct ppn_slice udp_data(struct ppn_slice packet)
{
    const struct ppn_slice none = {0};
    const uint8_t *ip = packet.data;
    if (packet.size < IP_HEADER || ip[0] >> 4 != 4 || ip[9] != PROTOCOL_UDP)
        return none;
    size_t header = (size_t)(ip[0] & 15) * 4;
    bool fragment = (vm_packet_u16(ip + 6) & 0x3fff) != 0;
    if (fragment || header < IP_HEADER || packet.size < header + UDP_HEADER)
        return none;
    const uint8_t *udp = ip + header;
    size_t size = vm_packet_u16(udp + 4);
    if (vm_packet_u16(udp + 2) != VM_DHCP_SERVER_PORT || size < UDP_HEADER ||
        size > packet.size - header)
        return none;
    return ppn_slice(udp + UDP_HEADER, size - UDP_HEADER);
}

static bool read_request(struct ppn_slice message, const uint8_t mac[static 6],
                         struct request *request)
{
    static const uint8_t from_ethernet_client[3] = {1, 1, 6};
    const uint8_t *bytes = message.data;
    *request = (struct request){.message = bytes};
    if (message.size < OPTIONS || memcmp(bytes, from_ethernet_client, 3) != 0 ||
        ppn_read_u32(bytes + GIADDR) != 0 || memcmp(bytes + CHADDR, mac, 6) != 0 ||
        memcmp(bytes + COOKIE, cookie, sizeof(cookie)) != 0)
        return false;
    for (size_t at = OPTIONS; at < message.size && bytes[at] != END;) {
        uint8_t code = bytes[at++];
        if (code == PAD)
            continue;
        if (at == message.size || bytes[at] >= message.size - at)
            return false;
        struct ppn_slice value = ppn_slice(bytes + at + 1, bytes[at]);
        at += 1 + value.size;
        if (code == MESSAGE_TYPE && value.size == 1)
            request->type = value.data[0];
        else if (code == REQUESTED_ADDRESS && value.size == 4)
            request->address = value.data;
        else if (code == SERVER_ID && value.size == 4)
            request->server = value.data;
        else if (code == CLIENT_ID && value.size <= VM_DHCP_CLIENT_ID_MAX)
            request->client_id = value;
    }
    return true;
}

void vm_dhcp_requested(const uint8_t mac[static 6], struct ppn_slice packet, uint32_t *address)
{
    struct request request;
    if (read_request(udp_data(packet), mac, &request) && request.address)
        *address = ppn_read_u32(request.address);
}

/* Chooses the reply, and returns false if there is none. A guest whose disk came from elsewhere
 * requests its old address first, and the NAK makes its client start over at once. */
static bool choose_type(const struct request *request, const uint8_t own[static 4],
                        const uint8_t server[static 4], enum type *type)
{
    const uint8_t *present = request->message + CIADDR;
    const uint8_t *wanted = request->address ? request->address : present;
    if (request->server && memcmp(request->server, server, 4) != 0)
        return false;
    if (request->type == DISCOVER)
        *type = OFFER;
    else if (request->type == REQUEST)
        *type = memcmp(wanted, own, 4) == 0 ? ACK : NAK;
    else if (request->type == INFORM && memcmp(present, own, 4) == 0)
        *type = ACK;
    else
        return false;
    return true;
}

static void add_option(struct ppn_writer *out, enum option code, const void *value, size_t size)
{
    ppn_write_u8(out, (uint8_t)code);
    ppn_write_u8(out, (uint8_t)size);
    ppn_write(out, ppn_slice(value, size));
}

/* The mask covers all guests, so the gateway is on the link and no client needs option 121. A guest
 * on the LAN has its default route from the router there. */
static void add_settings(struct ppn_writer *out, const struct vm_address *guest, const char *name,
                         const uint8_t gateway[static 4])
{
    static const uint8_t mtu[2] = {VM_MTU >> 8, VM_MTU & 255}, search[] = {3, 'p', 'p', 'n', 0};
    uint8_t mask[4] = {0};
    for (uint32_t bit = 0; bit < guest->ipv4_range && bit < 32; bit++)
        mask[bit / 8] |= (uint8_t)(0x80U >> bit % 8);
    add_option(out, NETMASK, mask, sizeof(mask));
    if (!vm_address_on_lan(guest))
        add_option(out, ROUTER, gateway, 4);
    add_option(out, NAME_SERVER, gateway, 4);
    add_option(out, HOST_NAME, name, strnlen(name, PPN_NAME_MAX));
    add_option(out, DOMAIN_NAME, "ppn", 3);
    add_option(out, DOMAIN_SEARCH, search, sizeof(search));
    add_option(out, MTU, mtu, sizeof(mtu));
}

/* Fills in the headers before a message of `size` bytes. */
static void add_headers(struct vm_dhcp_reply *reply, size_t size, const uint8_t from[static 4],
                        const uint8_t to[static 4])
{
    uint8_t *ip = reply->packet, *udp = ip + IP_HEADER;
    uint16_t udp_size = (uint16_t)(UDP_HEADER + size);
    reply->size = IP_HEADER + (size_t)udp_size;
    ip[0] = 0x45;
    vm_packet_put_u16(ip + 2, (uint16_t)reply->size);
    ip[8] = 64; /* time to live */
    ip[9] = PROTOCOL_UDP;
    memcpy(ip + 12, from, 4);
    memcpy(ip + 16, to, 4);
    vm_packet_put_u16(ip + 10, vm_packet_checksum(0, ppn_slice(ip, IP_HEADER)));
    vm_packet_put_u16(udp, VM_DHCP_SERVER_PORT);
    vm_packet_put_u16(udp + 2, CLIENT_PORT);
    vm_packet_put_u16(udp + 4, udp_size);
    /* The pseudo header's addresses are the 8 bytes before the UDP header. */
    uint16_t sum =
        vm_packet_checksum(PROTOCOL_UDP + (uint32_t)udp_size, ppn_slice(ip + 12, 8U + udp_size));
    vm_packet_put_u16(udp + 6, sum != 0 ? sum : 0xffff);
}

bool vm_dhcp_answer(const struct vm_address *guest, const char *name, struct ppn_slice packet,
                    struct vm_dhcp_reply *reply)
{
    uint8_t mac[6], gateway[16];
    const uint8_t *own = guest->ipv4 + 12, *server = gateway + 12;
    struct request request;
    enum type type;
    vm_address_mac(guest, mac);
    vm_address_gateway(guest, gateway);
    if (!ppn_address_is_ipv4(guest->ipv4) || !read_request(udp_data(packet), mac, &request) ||
        !choose_type(&request, own, server, &type))
        return false;
    bool lease = type != NAK && request.type != INFORM;
    bool wants_broadcast =
        (request.message[FLAGS] & 0x80) != 0 && ppn_read_u32(request.message + CIADDR) == 0;
    *reply = (struct vm_dhcp_reply){.broadcast = type == NAK || wants_broadcast,
                                    .leased = lease && type == ACK};

    uint8_t *message = reply->packet + IP_HEADER + UDP_HEADER;
    memcpy(message, (const uint8_t[]){2, 1, 6}, 3); /* from a server, on Ethernet */
    memcpy(message + XID, request.message + XID, 4);
    memcpy(message + FLAGS, request.message + FLAGS, 2);
    if (type == ACK)
        memcpy(message + CIADDR, request.message + CIADDR, 4);
    if (lease)
        memcpy(message + YIADDR, own, 4);
    memcpy(message + CHADDR, mac, sizeof(mac));
    memcpy(message + COOKIE, cookie, sizeof(cookie));

    struct ppn_writer options =
        ppn_writer(message + OPTIONS, VM_DHCP_REPLY_MAX - IP_HEADER - UDP_HEADER - OPTIONS);
    add_option(&options, MESSAGE_TYPE, &(uint8_t){(uint8_t)type}, 1);
    add_option(&options, SERVER_ID, server, 4);
    if (lease)
        add_option(&options, LEASE_TIME, all_ones, 4);
    if (type != NAK)
        add_settings(&options, guest, name, server);
    if (request.client_id.size > 0) /* RFC 6842 */
        add_option(&options, CLIENT_ID, request.client_id.data, request.client_id.size);
    ppn_write_u8(&options, END);
    PPN_ASSERT(!options.overflow);
    size_t size = OPTIONS + options.size;
    add_headers(reply, size > MESSAGE_MIN ? size : MESSAGE_MIN, server,
                reply->broadcast ? all_ones : own);
    return true;
}
