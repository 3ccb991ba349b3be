// SPDX-License-Identifier: ISC
#include "lib/os/os_socket.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_address.h"
#include "lib/os/os_file.h"
#include "lib/os/os_tcp.h"

/* Limits the time for reading /proc/net, because any user can open thousands of sockets. */
enum { SOCKETS_READ_MAX = 10000 };

static bool is_any(const struct ppn_endpoint *endpoint)
{
    static const uint8_t zero[16];
    return memcmp(endpoint->address, zero, sizeof zero) == 0;
}

static bool set(int fd, int level, int option, int value)
{
    return setsockopt(fd, level, option, &value, sizeof value) == 0;
}

static int choose_family(const struct os_socket_config *config)
{
    const struct ppn_endpoint *decides = config->bind;
    if (is_any(decides) && config->peer)
        decides = config->peer;
    return os_endpoint_is_ipv4(decides) ? AF_INET : AF_INET6;
}

/* `local` is an address as /proc/net prints it: 32-bit words in host byte order, in hexadecimal. */
static bool overlaps(const char *local, const struct ppn_endpoint *bind)
{
    char own[2 * sizeof(bind->address) + 1];
    uint32_t words[4];
    bool ipv4 = strlen(local) == 8;
    /* An IPv4 socket does not conflict with a socket on a specific IPv6 address. */
    if (ipv4 && !os_endpoint_is_ipv4(bind) && !is_any(bind))
        return false;
    memcpy(words, bind->address, sizeof(words));
    for (size_t i = 0; i < 4; i++)
        (void)snprintf(own + 8 * i, 9, "%08X", words[i]);
    return is_any(bind) || strspn(local, "0") == strlen(local) ||
           strcmp(local, ipv4 ? own + 24 : own) == 0;
}

/* Finds only the user. Finding the program needs the permission to debug it, which the daemon
 * lacks. */
static bool find_user(const char *path, int type, const struct ppn_endpoint *bind, uid_t *user)
{
    char line[512], local[33];
    unsigned port, state, number;
    bool found = false;
    FILE *file = fopen(path, "re");
    for (int i = 0;
         file != NULL && !found && i < SOCKETS_READ_MAX && fgets(line, sizeof(line), file) != NULL;
         i++) {
        found = sscanf(line, " %*u: %32[0-9A-F]:%x %*s %x %*s %*s %*s %u", local, &port, &state,
                       &number) == 4 &&
                port == bind->port && (type == SOCK_DGRAM || state == TCP_LISTEN) &&
                overlaps(local, bind);
    }
    if (file != NULL)
        (void)fclose(file);
    if (found)
        *user = number;
    return found;
}

bool os_socket_user(int type, const struct ppn_endpoint *bind, uid_t *user)
{
    bool tcp = type == SOCK_STREAM;
    return find_user(tcp ? "/proc/net/tcp6" : "/proc/net/udp6", type, bind, user) ||
           find_user(tcp ? "/proc/net/tcp" : "/proc/net/udp", type, bind, user);
}

enum ppn_error os_socket_taken(int type, const struct ppn_endpoint *bind,
                               struct ppn_failure *failure)
{
    char text[OS_ENDPOINT_TEXT], who[32] = "another program";
    uid_t user;
    os_endpoint_text(bind, text);
    if (os_socket_user(type, bind, &user))
        (void)snprintf(who, sizeof(who), "a program of user %u", (unsigned)user);
    return ppn_fail(failure, PPN_ERROR_EXISTS,
                    "cannot listen on %s: %s uses this port; find it with sudo ss -lnp%c sport = "
                    ":%u and stop it, or choose another port",
                    text, who, type == SOCK_STREAM ? 't' : 'u', bind->port);
}

static enum ppn_error bind_failure(const struct os_socket_config *config,
                                   struct ppn_failure *failure)
{
    const struct ppn_endpoint *bind = config->bind;
    int number = errno;
    char text[OS_ENDPOINT_TEXT];
    os_endpoint_text(bind, text);
    if (number == EADDRINUSE)
        return os_socket_taken(config->type, bind, failure);
    if (number == EADDRNOTAVAIL)
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND,
                        "cannot listen on %s: this machine has no such address", text);
    return ppn_fail(failure, os_errno(number), "cannot listen on %s: %s", text, strerror(number));
}

/* Sockets in the mesh are bound to its fd00::/8 address, and its routes have the measured MTU. */
static bool may_cross_unknown_link(const struct os_socket_config *config)
{
    const struct ppn_endpoint *far = config->peer != NULL ? config->peer : config->bind;
    return config->bind->address[0] != 0xfd && !ppn_address_is_loopback4(far->address);
}

static enum ppn_error configure(int fd, int family, const struct os_socket_config *config,
                                struct ppn_failure *failure)
{
    if (family == AF_INET6)
        set(fd, IPPROTO_IPV6, IPV6_V6ONLY, !is_any(config->bind));
    if (config->type == SOCK_STREAM && may_cross_unknown_link(config))
        set(fd, IPPROTO_TCP, TCP_MAXSEG, OS_TCP_SAFE_MSS);
    if (config->reuse)
        set(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    if (config->freebind)
        set(fd, family == AF_INET6 ? IPPROTO_IPV6 : IPPROTO_IP,
            family == AF_INET6 ? IPV6_FREEBIND : IP_FREEBIND, 1);
    if (config->interface && config->interface[0] &&
        setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, config->interface,
                   (socklen_t)strlen(config->interface)) != 0)
        return os_fail(failure, "cannot use the interface %s", config->interface);
    if (config->bind_skip_any && is_any(config->bind) && config->bind->port == 0)
        return PPN_OK;
    struct sockaddr_storage address;
    socklen_t size = os_endpoint_to_sockaddr(config->bind, family, &address);
    const uint8_t *bytes = config->bind->address;
    bool link_local = bytes[0] == 0xfe && (bytes[1] & 0xc0) == 0x80;
    if (family == AF_INET6 && link_local && config->interface)
        ((struct sockaddr_in6 *)&address)->sin6_scope_id = if_nametoindex(config->interface);
    if (bind(fd, (struct sockaddr *)&address, size) != 0)
        return bind_failure(config, failure);
    return PPN_OK;
}

enum ppn_error os_socket_open(const struct os_socket_config *config, int *out, int *out_family,
                              struct ppn_failure *failure)
{
    PPN_ASSERT(config->bind != NULL);
    *out = -1;
    int family = choose_family(config);
    int type = config->type | SOCK_NONBLOCK | SOCK_CLOEXEC;
    int fd = socket(family, type, 0);
    if (fd < 0 && errno == EAFNOSUPPORT && is_any(config->bind) && !config->peer) {
        family = AF_INET;
        fd = socket(family, type, 0);
    }
    if (fd < 0)
        return os_fail(failure, "cannot create a socket");
    enum ppn_error error = configure(fd, family, config, failure);
    if (error != PPN_OK) {
        close(fd);
        return error;
    }
    *out = fd;
    *out_family = family;
    return PPN_OK;
}

enum ppn_error os_socket_local(int fd, struct ppn_endpoint *endpoint)
{
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof address;
    *endpoint = (struct ppn_endpoint){0};
    if (getsockname(fd, (struct sockaddr *)&address, &size) != 0)
        return os_errno(errno);
    return os_endpoint_from_sockaddr(&address, endpoint) ? PPN_OK : PPN_ERROR_UNSUPPORTED;
}
