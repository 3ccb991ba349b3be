// SPDX-License-Identifier: ISC
#pragma once

/* Reads what a guest sends to its gateway: "GET /people", "GET /sync", "GET /domains",
 * "GET /counters", "POST /counters" with lines "NAME VALUE" and then the line "end",
 * "GET /certificate" for the script that requests a certificate, or "POST /certificate" with a
 * P-256 public key in PEM.
 *
 * A request has no field for a name, so a guest cannot ask for another guest's certificate. The key
 * and the header "PPN-Teams: yes" are only compared with their fixed forms, and other headers are
 * skipped. So no HTTP or ASN.1 parser reads a guest's bytes in the process that has the authority's
 * key. */

#include "lib/base/slice.h"

enum {
    HTTPS_REQUEST_MAX = 4096,
    HTTPS_PUBLIC_KEY_SIZE = 91,
    HTTPS_COUNTER_NAME_SIZE = 16, /* lower-case hexadecimal digits */
    HTTPS_COUNTER_DIGITS_MAX = 9,
    HTTPS_REQUEST_COUNTERS_MAX = 100
};

struct https_counter {
    char name[HTTPS_COUNTER_NAME_SIZE + 1];
    uint32_t value;
};

struct https_body {
    bool wants_teams; /* the list of people should end with their teams */
    uint8_t key[HTTPS_PUBLIC_KEY_SIZE];
    size_t counter_count;
    struct https_counter counters[HTTPS_REQUEST_COUNTERS_MAX];
};

enum https_request {
    HTTPS_REQUEST_INCOMPLETE,
    HTTPS_REQUEST_BAD,
    HTTPS_REQUEST_SCRIPT,
    HTTPS_REQUEST_PEOPLE,
    HTTPS_REQUEST_SYNC,
    HTTPS_REQUEST_DOMAINS,
    HTTPS_REQUEST_COUNTERS,   /* `counters` are those to raise, and a GET has none */
    HTTPS_REQUEST_CERTIFICATE /* `key` is a SubjectPublicKeyInfo in DER */
};

/* `bytes` is everything that has been received so far. */
enum https_request https_request_read(struct ppn_slice bytes, struct https_body *body);
