// SPDX-License-Identifier: ISC
#include "lib/os/os_port.h"

#include <string.h>

#include "lib/os/os_net.h"
#include "lib/os/os_socket.h"

enum ppn_error os_port_check(bool udp, uint16_t port, const char *but, struct ppn_failure *failure)
{
    struct os_net_addresses addresses;
    struct ppn_endpoint bind = {.port = port};
    enum ppn_error error = os_net_addresses(&addresses, failure);
    if (error)
        return error;
    for (uint32_t i = 0; i < addresses.count; i++) {
        const struct os_net_address *own = &addresses.list[i];
        uid_t user;
        memcpy(bind.address, own->address, sizeof(bind.address));
        if (own->loopback || strcmp(own->interface, but) == 0 ||
            !os_socket_user(udp ? SOCK_DGRAM : SOCK_STREAM, &bind, &user))
            continue;
        return ppn_fail(failure, PPN_ERROR_EXISTS,
                        "a program of user %u (sudo ss -lnp%c sport = :%u names it)",
                        (unsigned)user, udp ? 'u' : 't', port);
    }
    return PPN_OK;
}
