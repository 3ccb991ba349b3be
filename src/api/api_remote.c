// SPDX-License-Identifier: ISC
#include "api/api_remote.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_child.h"

enum { CONNECT_S = 20, PROBE_S = 10, PIECE = 16 * 1024, HTTP_NEEDS_TLS = 426 };

bool api_client_is_remote(const char *socket_path)
{
    return socket_path != NULL && strstr(socket_path, "://") != NULL && socket_path[0] != '/';
}

/* The length of the name, IPv4 address or bracketed IPv6 address that starts the text, or 0. */
static size_t host_length(const char *text)
{
    if (text[0] != '[')
        return strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789.-");

    size_t inner = strspn(text + 1, "abcdef0123456789.:");
    return inner > 0 && text[1 + inner] == ']' ? inner + 2 : 0;
}

bool api_remote_origin(const char *url, char origin[static API_ORIGIN_MAX])
{
    bool tls = strncmp(url, "https://", strlen("https://")) == 0;
    if (!tls && strncmp(url, "http://", strlen("http://")) != 0)
        return false;

    const char *host = strchr(url, '/') + 2, *host_end = host + host_length(host), *end = host_end;
    unsigned long default_port = tls ? 443 : 80, port = default_port;
    if (end[0] == ':' && end[1] >= '1' && end[1] <= '9') {
        port = strtoul(end + 1, NULL, 10);
        end += 1 + strspn(end + 1, "0123456789");
    }
    if (host_end == host || port > UINT16_MAX || end[*end == '/'] != '\0' ||
        end - url >= API_ORIGIN_MAX)
        return false;

    /* The origin must match the Host header, from which libcurl omits the default port. */
    int length = (int)((port == default_port ? host_end : end) - url);
    (void)snprintf(origin, API_ORIGIN_MAX, "%.*s", length, url);
    return true;
}

void api_remote_configure(CURL *curl)
{
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, (long)CONNECT_S);

    /* Streams have no timeout, and a machine that loses power does not close its connections, so
     * turn on keepalive. */
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPIDLE, (long)PROBE_S);
    curl_easy_setopt(curl, CURLOPT_TCP_KEEPINTVL, (long)PROBE_S);

    const char *root = getenv("PPN_CA_FILE");
    if (root != NULL && root[0] != '\0') {
        curl_easy_setopt(curl, CURLOPT_CAINFO, root);
        curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    }
}

/* ---- failures ---- */

enum ppn_error api_remote_unanswered(const char *origin, CURLcode result, bool sent,
                                     struct api_client_failure *failure)
{
    failure->no_daemon = !sent;
    if (result == CURLE_PEER_FAILED_VERIFICATION || result == CURLE_SSL_CACERT_BADFILE)
        return ppn_fail(&failure->failure, PPN_ERROR_UNAUTHORIZED,
                        "cannot verify the certificate of %s. Check that the WireGuard tunnel is "
                        "up, and set PPN_CA_FILE to a file with the pool's root certificate",
                        origin);

    return ppn_fail(&failure->failure, sent ? PPN_ERROR_CLOSED : PPN_ERROR_UNREACHABLE,
                    "no answer from %s: %s. Check that the WireGuard tunnel is up, and that this "
                    "device has the look or operate permission",
                    origin, curl_easy_strerror(result));
}

void api_remote_reword(struct api_client_failure *failure)
{
    if (failure->status == HTTP_NEEDS_TLS)
        (void)ppn_fail(&failure->failure, PPN_ERROR_UNAUTHORIZED,
                       "this pool does not accept plain HTTP. Set PPN_SOCKET=https://pool.ppn");
    else if (failure->failure.code == PPN_ERROR_SIGNATURE)
        (void)ppn_fail(&failure->failure, PPN_ERROR_UNAUTHORIZED,
                       "this needs the device's passkey, which only the web UI can ask for. Make "
                       "changes there. Once you approve a console or download there, this device "
                       "can read for five minutes");
}

/* ---- upgraded connections ---- */

struct buffer {
    char bytes[PIECE];
    size_t start, end;
};

/* This function and the next forward bytes until a socket would block. They return false if the
 * connection has ended. */
static bool pump_up(int local, CURL *curl, struct buffer *buffer)
{
    for (;;) {
        if (buffer->start == buffer->end) {
            ssize_t got = recv(local, buffer->bytes, PIECE, MSG_DONTWAIT);
            if (got <= 0)
                return got < 0 && errno == EAGAIN;
            buffer->start = 0;
            buffer->end = (size_t)got;
        }

        size_t sent = 0;
        CURLcode result =
            curl_easy_send(curl, buffer->bytes + buffer->start, buffer->end - buffer->start, &sent);
        if (result != CURLE_OK)
            return result == CURLE_AGAIN;
        buffer->start += sent;
    }
}

static bool pump_down(CURL *curl, int local, struct buffer *buffer)
{
    for (;;) {
        if (buffer->start == buffer->end) {
            size_t got = 0;
            CURLcode result = curl_easy_recv(curl, buffer->bytes, PIECE, &got);
            if (result != CURLE_OK || got == 0)
                return result == CURLE_AGAIN;
            buffer->start = 0;
            buffer->end = got;
        }

        ssize_t sent = send(local, buffer->bytes + buffer->start, buffer->end - buffer->start,
                            MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent < 0)
            return errno == EAGAIN;
        buffer->start += (size_t)sent;
    }
}

static struct pollfd awaited(int fd, const struct buffer *from_it, const struct buffer *to_it)
{
    int events =
        (from_it->start == from_it->end ? POLLIN : 0) | (to_it->start < to_it->end ? POLLOUT : 0);
    return (struct pollfd){.fd = events != 0 ? fd : -1, .events = (short)events};
}

static void pump(CURL *curl, curl_socket_t connection, int local)
{
    static struct buffer up, down;
    while (pump_up(local, curl, &up) && pump_down(curl, local, &down)) {
        struct pollfd both[] = {awaited(local, &up, &down), awaited(connection, &down, &up)};
        if (poll(both, 2, -1) < 0 && errno != EINTR)
            return;
    }
}

int api_remote_detach(CURL *curl, curl_socket_t connection)
{
    int ends[2], null = open("/dev/null", O_RDWR | O_CLOEXEC);
    if (null < 0 || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        if (null >= 0)
            (void)close(null);
        curl_easy_cleanup(curl);
        return -1;
    }

    pid_t child =
        os_child_fork(&(struct os_child_config){.foreground = true, .ends_with_us = true}, NULL);
    if (child == 0) {
        (void)close(ends[0]);
        pump(curl, connection, ends[1]);
        _exit(0);
    }

    /* Hide the socket from libcurl, which would otherwise end the child's TLS session. */
    (void)dup2(null, connection);
    (void)close(null);
    curl_easy_cleanup(curl);

    (void)close(ends[1]);
    if (child < 0)
        (void)close(ends[0]);
    return child < 0 ? -1 : ends[0];
}
