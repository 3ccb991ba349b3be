// SPDX-License-Identifier: ISC
#include "lib/base/host.h"

#include <stdint.h>
#include <string.h>

#define DIGITS "0123456789"

enum { PARTS = 4, OCTAL_BASE = 8, SHOWN_MAX = 40 };

struct numeric_host {
    const char *text;
    int shown; /* how much of the text a message quotes */
    size_t count;
    unsigned bytes[PARTS]; /* read as decimal */
    bool only_bytes;       /* there is nothing but decimal numbers up to 255, with dots between */
    bool padded;           /* a number has a leading zero */
    bool misread;          /* and it has another value in octal, or none */
};

/* Returns where the host starts. *size is 0 for an IPv6 address. */
static const char *find_host(const char *text, size_t *size)
{
    const char *slash = strchr(text, '/');
    if (slash != NULL && slash > text && slash[-1] == ':' && slash[1] == '/')
        text = slash + 2;

    const char *end = text + strcspn(text, "/?#"), *host = end;
    while (host > text && host[-1] != '@')
        host--;

    const char *colon = memchr(host, ':', (size_t)(end - host));
    bool ipv6 = colon != NULL && memchr(colon + 1, ':', (size_t)(end - colon - 1)) != NULL;
    *size = ipv6 ? 0 : (size_t)((colon != NULL ? colon : end) - host);
    return host;
}

/* Returns the length of the number that starts at `at`, or 0. */
static size_t take_number(const char *at, struct numeric_host *host)
{
    if (at[0] == '0' && (at[1] == 'x' || at[1] == 'X')) {
        host->only_bytes = false;
        return 2 + strspn(at + 2, DIGITS "abcdefABCDEF");
    }

    size_t size = strspn(at, DIGITS);
    unsigned value = 0;
    for (size_t i = 0; i < size && value <= UINT8_MAX; i++)
        value = value * 10 + (unsigned)(at[i] - '0');

    bool padded = size > 1 && at[0] == '0';
    host->padded |= padded;
    host->misread |= padded && value >= OCTAL_BASE;
    host->only_bytes &= value <= UINT8_MAX;
    if (host->count < PARTS)
        host->bytes[host->count] = value;
    return size;
}

/* Returns false for a name or an IPv6 address. */
static bool read_numeric(const char *text, struct numeric_host *host)
{
    size_t size = 0;
    const char *at = find_host(text, &size), *end = at + size;
    *host = (struct numeric_host){
        .text = at, .shown = size < SHOWN_MAX ? (int)size : SHOWN_MAX, .only_bytes = true};

    while (at < end) {
        size_t length = take_number(at, host);
        if (length == 0 || (at + length < end && at[length] != '.'))
            return false;
        host->count++;
        host->only_bytes &= at + length + 1 != end; /* a final dot */
        at += length + (at + length < end);
    }
    return host->count > 0;
}

static bool has_four_bytes(const struct numeric_host *host)
{
    return host->count == PARTS && host->only_bytes;
}

static enum ppn_error refuse(const struct numeric_host *host, struct ppn_failure *failure)
{
    if (has_four_bytes(host))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "%.*s has leading zeros, which programs read as octal; write %u.%u.%u.%u",
                        host->shown, host->text, host->bytes[0], host->bytes[1], host->bytes[2],
                        host->bytes[3]);
    return ppn_fail(
        failure, PPN_ERROR_INVALID,
        "'%.*s' is not an IPv4 address; write four numbers from 0 to 255, without leading zeros",
        host->shown, host->text);
}

enum ppn_error ppn_host_check(const char *text, struct ppn_failure *failure)
{
    struct numeric_host host;
    return read_numeric(text, &host) && (host.padded || !has_four_bytes(&host))
               ? refuse(&host, failure)
               : PPN_OK;
}

enum ppn_error ppn_host_check_stored(const char *text, struct ppn_failure *failure)
{
    struct numeric_host host;
    return read_numeric(text, &host) && host.misread ? refuse(&host, failure) : PPN_OK;
}
