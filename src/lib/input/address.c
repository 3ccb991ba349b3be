// SPDX-License-Identifier: ISC
#include "lib/input/address.h"

#include <arpa/inet.h>
#include <string.h>

#include "lib/base/host.h"
#include "lib/input/text.h"

static bool read_number(struct ppn_slice digits, uint32_t max, uint32_t *number)
{
    *number = 0;
    if (digits.size == 0 || !input_only(digits, INPUT_DIGITS))
        return false;
    for (size_t i = 0; i < digits.size && *number <= max; i++)
        *number = *number * 10 + (uint32_t)(digits.data[i] - '0');
    return *number <= max;
}

bool input_port(const char *text, uint16_t *port)
{
    uint32_t number;
    if (!read_number(input_string(text), UINT16_MAX, &number) || number == 0)
        return false;
    *port = (uint16_t)number;
    return true;
}

/* Returns advice for an address that was pasted with other text around it, such as a URL. Otherwise
 * it returns NULL. */
static const char *fix_for(const char *text)
{
    if (strstr(text, "://") != NULL)
        return "leave out http:// or the like, and write HOST or HOST:PORT";
    if (strchr(text, '@') != NULL)
        return "leave out the user and the @";
    if (strchr(text, '/') != NULL)
        return "leave out the / and what follows";
    if (text[strcspn(text, ",; \t")] != '\0')
        return "give one at a time, as HOST or HOST:PORT";
    return NULL;
}

enum ppn_error input_address(const char *text, char host[static INPUT_HOST_MAX + 1], uint16_t *port,
                             struct ppn_failure *failure)
{
    struct ppn_slice name = input_string(text);
    const char *colon = strchr(text, ':'), *digits = NULL, *fix = fix_for(text);
    host[0] = '\0';
    *port = 0;
    if (fix != NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID, "'%.80s' is not a host name or address: %s",
                        text, fix);
    if (text[0] == '[') {
        const char *close = strchr(text, ']');
        if (close == NULL || (close[1] != '\0' && close[1] != ':'))
            return ppn_fail(failure, PPN_ERROR_INVALID, "write '%.80s' as [ADDR]:PORT", text);
        name = ppn_slice(text + 1, (size_t)(close - text) - 1);
        digits = close[1] == ':' ? close + 2 : NULL;
    } else if (colon != NULL && strchr(colon + 1, ':') == NULL) {
        name.size = (size_t)(colon - text);
        digits = colon + 1;
    }
    if (name.size == 0 || name.data[0] == '-' ||
        !input_only(name, INPUT_LETTERS INPUT_DIGITS "-._:%"))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "'%.80s' is not a host name or address; write one like pc.example.org or "
                        "203.0.113.7",
                        text);
    if (!input_copy(host, INPUT_HOST_MAX + 1, name))
        return ppn_fail(failure, PPN_ERROR_INVALID, "a host name has at most %d characters",
                        INPUT_HOST_MAX);
    if (digits != NULL && !input_port(digits, port))
        return ppn_fail(failure, PPN_ERROR_INVALID, "'%.40s' is not a port (1 to 65535)", digits);
    return PPN_OK;
}

/* getaddrinfo also accepts fewer than four numbers, and leading zeros. */
static bool may_resolve(const char *host)
{
    unsigned dots = 0;
    bool bytes = true;
    for (const char *at = host;; at++, dots++) {
        uint32_t number;
        size_t size = strcspn(at, ".");
        bytes = bytes && (at[0] == '0' || read_number(ppn_slice(at, size), UINT8_MAX, &number));
        at += size;
        if (*at == '\0')
            return dots < 3 || (dots == 3 && bytes);
    }
}

enum ppn_error input_address_plausible(const char *host, struct ppn_failure *failure)
{
    char bare[INPUT_HOST_MAX + 1];
    struct in6_addr bytes;
    if (strchr(host, ':') != NULL) {
        (void)input_copy(bare, sizeof(bare), ppn_slice(host, strcspn(host, "%")));
        if (inet_pton(AF_INET6, bare, &bytes) == 1)
            return PPN_OK;
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "'%.80s' is not an IPv6 address; with a port, write [ADDR]:PORT", host);
    }
    struct ppn_failure cause;
    if (ppn_host_check(host, &cause) == PPN_OK)
        return PPN_OK;

    bool works = may_resolve(host) && ppn_host_check_stored(host, NULL) == PPN_OK;
    return ppn_fail(failure, works ? PPN_ERROR_CONFLICT : PPN_ERROR_INVALID, "%s", cause.text);
}
