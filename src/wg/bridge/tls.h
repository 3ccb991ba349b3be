// SPDX-License-Identifier: ISC
#pragma once

/* TLS 1.3 (OpenSSL) without a socket: the caller gives it the bytes that it received, and sends the
 * bytes that it returns.
 *
 * PPN uses TLS only because some networks allow nothing but HTTPS. No secret of PPN depends on it:
 * WireGuard and path packets protect themselves. So the certificate is made at the start and nobody
 * checks it. */

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/error.h"
#include "lib/base/slice.h"

enum { TLS_PLAIN_MAX = 16384 }; /* of one record, RFC 8446 section 5.1 */

struct tls_context;
struct tls;

/* A server context gets a new P-256 key and a certificate for it. They last as long as the
 * process. */
enum ppn_error tls_context_new(bool server, struct tls_context **context,
                               struct ppn_failure *failure) PPN_CHECK;
void tls_context_free(struct tls_context *context);

/* NULL: out of memory. */
struct tls *tls_new(const struct tls_context *context);
void tls_free(struct tls *tls);

/* Gives it received bytes. False: out of memory. */
bool tls_feed(struct tls *tls, struct ppn_slice wire);

enum tls_step { TLS_WAIT, TLS_DONE, TLS_FAILED };
/* Continues the handshake as far as possible. The first call needs no input. */
enum tls_step tls_handshake(struct tls *tls);
/* After the handshake: reads at most `size` decrypted bytes. 0: none now. Negative: the connection
 * ended. */
int tls_read(struct tls *tls, uint8_t *plain, size_t size);
/* Encrypts at most TLS_PLAIN_MAX bytes. False: the connection ended. */
bool tls_write(struct tls *tls, struct ppn_slice plain);

/* The bytes to send to the other end. Valid until the next call of another tls function. */
struct ppn_slice tls_out(const struct tls *tls);
void tls_out_taken(struct tls *tls);
