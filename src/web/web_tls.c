// SPDX-License-Identifier: ISC
#include "web/web_tls.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_address.h"
#include "lib/os/os_stream.h"

enum { BACK_OFF_MS = 200 };

/* A buffer holds a complete TLS record, so that no plain text waits unnoticed inside OpenSSL. */
struct buffer {
    uint8_t bytes[SSL3_RT_MAX_PLAIN_LENGTH];
    size_t size;
};

struct connection {
    struct connection *next;
    struct web_tls *tls;
    struct ppn_endpoint from;
    SSL *ssl;
    int tcp, plain;
    struct os_io tcp_io, plain_io;
    unsigned tcp_wanted;
    struct buffer up, down; /* from the browser, and to it */
};

struct web_tls {
    struct web_tls_config config;
    SSL_CTX *context; /* NULL if there is no certificate */
    struct os_io io;
    struct os_timer back_off;
    struct connection *connections;
};

/* ---- one connection ---- */

static void drop(struct connection *connection)
{
    struct connection **link = &connection->tls->connections;
    while (*link != connection)
        link = &(*link)->next;
    *link = connection->next;
    os_io_stop(&connection->tcp_io);
    os_io_stop(&connection->plain_io);
    SSL_free(connection->ssl);
    (void)close(connection->tcp);
    (void)close(connection->plain);
    free(connection);
}

/* Notes what OpenSSL waits for. Returns false if the connection has ended. */
static bool can_continue(struct connection *connection, int result)
{
    int error = SSL_get_error(connection->ssl, result);
    ERR_clear_error();
    connection->tcp_wanted |= error == SSL_ERROR_WANT_WRITE ? OS_WRITABLE : 0;
    connection->tcp_wanted |= error == SSL_ERROR_WANT_READ ? OS_READABLE : 0;
    return error == SSL_ERROR_NONE || error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE;
}

/* Reading also does the handshake. */
static bool carry_up(struct connection *connection)
{
    struct buffer *up = &connection->up;
    if (up->size == 0 && !can_continue(connection, SSL_read_ex(connection->ssl, up->bytes,
                                                               sizeof(up->bytes), &up->size)))
        return false;
    if (up->size == 0)
        return true;
    ssize_t sent = send(connection->plain, up->bytes, up->size, MSG_NOSIGNAL);
    if (sent < 0) /* A server that has stopped reading may still be sending an answer. */
        sent = errno == EAGAIN || errno == EINTR ? 0 : (ssize_t)up->size;
    up->size -= (size_t)sent;
    memmove(up->bytes, up->bytes + sent, up->size);
    connection->tcp_wanted |= up->size == 0 ? OS_READABLE : 0;
    return true;
}

static bool carry_down(struct connection *connection)
{
    struct buffer *down = &connection->down;
    size_t written = 0;
    if (down->size == 0) {
        ssize_t size = recv(connection->plain, down->bytes, sizeof(down->bytes), 0);
        if (size < 0 && (errno == EAGAIN || errno == EINTR))
            return true;
        if (size <= 0) {
            (void)SSL_shutdown(connection->ssl);
            ERR_clear_error();
            return false;
        }
        down->size = (size_t)size;
    }
    /* OpenSSL writes all or nothing, and after writing nothing it must be offered the same bytes
     * again. */
    int result = SSL_write_ex(connection->ssl, down->bytes, down->size, &written);
    down->size -= written;
    return can_continue(connection, result);
}

static void carry(void *context, unsigned)
{
    struct connection *connection = context;
    connection->tcp_wanted = 0;
    if (!carry_up(connection) || !carry_down(connection)) {
        drop(connection);
        return;
    }
    os_io_want(&connection->tcp_io, connection->tcp_wanted);
    os_io_want(&connection->plain_io, (connection->up.size > 0 ? OS_WRITABLE : 0U) |
                                          (connection->down.size == 0 ? OS_READABLE : 0U));
}

/* ---- the listener ---- */

static bool has_capacity(const struct web_tls *tls, const struct ppn_endpoint *from)
{
    uint32_t all = 0, own = 0;
    for (const struct connection *c = tls->connections; c != NULL; c = c->next) {
        all++;
        own += memcmp(c->from.address, from->address, sizeof(from->address)) == 0;
    }
    return all < tls->config.connections_max && own < tls->config.connections_each_max;
}

/* If this returns false, the caller still owns `tcp`. */
static bool add_connection(struct web_tls *tls, int tcp, const struct sockaddr_storage *address,
                           socklen_t size)
{
    struct ppn_endpoint from;
    int pair[2], on = 1;
    if (tls->context == NULL || !os_endpoint_from_sockaddr(address, &from) ||
        !has_capacity(tls, &from))
        return false;
    struct connection *connection = malloc(sizeof(*connection));
    SSL *ssl = SSL_new(tls->context);
    if (connection == NULL || ssl == NULL || SSL_set_fd(ssl, tcp) != 1 ||
        os_stream_pair(pair, NULL) != PPN_OK) {
        SSL_free(ssl);
        free(connection);
        return false;
    }
    *connection = (struct connection){.next = tls->connections,
                                      .tls = tls,
                                      .from = from,
                                      .ssl = ssl,
                                      .tcp = tcp,
                                      .plain = pair[0]};
    tls->connections = connection;
    SSL_set_accept_state(ssl);
    (void)setsockopt(tcp, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    os_io_init(&connection->tcp_io, tls->config.loop, tcp, carry, connection);
    os_io_init(&connection->plain_io, tls->config.loop, pair[0], carry, connection);
    if (tls->config.accepted(tls->config.context, pair[1], tcp, (const struct sockaddr *)address,
                             size))
        carry(connection, 0);
    else
        drop(connection);
    return true;
}

static void resume_accepting(void *context)
{
    struct web_tls *tls = context;
    os_io_want(&tls->io, OS_READABLE);
}

static void on_listener(void *context, unsigned)
{
    struct web_tls *tls = context;
    struct sockaddr_storage address = {0};
    socklen_t size = sizeof(address);
    int tcp = accept4(tls->config.listener, (struct sockaddr *)&address, &size,
                      SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (tcp < 0 && errno != EAGAIN) { /* Without free descriptors the loop would spin. */
        os_io_stop(&tls->io);
        os_timer_after(&tls->back_off, ppn_ms(BACK_OFF_MS));
    }
    if (tcp >= 0 && !add_connection(tls, tcp, &address, size))
        (void)close(tcp);
}

static bool use_certificate(SSL_CTX *context, BIO *chain, BIO *key)
{
    X509 *server = PEM_read_bio_X509(chain, NULL, NULL, NULL);
    X509 *issuer = PEM_read_bio_X509(chain, NULL, NULL, NULL);
    EVP_PKEY *secret = PEM_read_bio_PrivateKey(key, NULL, NULL, NULL);
    bool used = server != NULL && issuer != NULL && secret != NULL &&
                SSL_CTX_use_cert_and_key(context, server, secret, NULL, 1) == 1 &&
                SSL_CTX_add1_chain_cert(context, issuer) == 1;
    X509_free(server);
    X509_free(issuer);
    EVP_PKEY_free(secret);
    return used;
}

bool web_tls_set_certificate(struct web_tls *tls, const char *chain, const char *key)
{
    BIO *chain_text = BIO_new_mem_buf(chain, -1), *key_text = BIO_new_mem_buf(key, -1);
    SSL_CTX_free(tls->context); /* open connections keep their own reference */
    tls->context = chain[0] != '\0' ? SSL_CTX_new(TLS_server_method()) : NULL;
    if (tls->context == NULL || chain_text == NULL || key_text == NULL ||
        SSL_CTX_set_min_proto_version(tls->context, TLS1_2_VERSION) != 1 ||
        !use_certificate(tls->context, chain_text, key_text)) {
        SSL_CTX_free(tls->context);
        tls->context = NULL;
    } else {
        (void)SSL_CTX_set_options(tls->context, SSL_OP_NO_RENEGOTIATION);
        (void)SSL_CTX_set_session_cache_mode(tls->context, SSL_SESS_CACHE_OFF);
    }
    BIO_free(chain_text);
    BIO_free(key_text);
    ERR_clear_error();
    resume_accepting(tls);
    return tls->context != NULL;
}

struct web_tls *web_tls_open(const struct web_tls_config *config)
{
    struct web_tls *tls = malloc(sizeof(*tls));
    if (tls == NULL)
        return NULL;
    *tls = (struct web_tls){.config = *config};
    os_timer_init(&tls->back_off, config->loop, resume_accepting, tls);
    os_io_init(&tls->io, config->loop, config->listener, on_listener, tls);
    return tls;
}

void web_tls_close(struct web_tls *tls)
{
    if (tls == NULL)
        return;
    for (struct connection *c = tls->connections, *next; c != NULL; c = next) {
        next = c->next;
        drop(c);
    }
    os_io_stop(&tls->io);
    os_timer_stop(&tls->back_off);
    (void)close(tls->config.listener);
    SSL_CTX_free(tls->context);
    free(tls);
}
