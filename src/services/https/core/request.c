// SPDX-License-Identifier: ISC
#include "services/https/core/request.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/text.h"

/* The algorithm id-ecPublicKey with the curve P-256, and the head of an uncompressed point. */
static const uint8_t p256[] = {0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48,
                               0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a, 0x86, 0x48,
                               0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04};

static enum https_request read_key(const char *body, uint8_t key[static HTTPS_PUBLIC_KEY_SIZE])
{
    const char *start = ppn_text_after(body, "-----BEGIN PUBLIC KEY-----"),
               *end = strstr(body, "-----END");
    size_t size = 0;
    if (end == NULL)
        return HTTPS_REQUEST_INCOMPLETE;
    bool good = start != NULL && start < end &&
                sodium_base642bin(key, HTTPS_PUBLIC_KEY_SIZE, start, (size_t)(end - start), "\r\n",
                                  &size, NULL, sodium_base64_VARIANT_ORIGINAL) == 0 &&
                size == HTTPS_PUBLIC_KEY_SIZE && memcmp(key, p256, sizeof(p256)) == 0;
    return good ? HTTPS_REQUEST_CERTIFICATE : HTTPS_REQUEST_BAD;
}

static enum https_request read_counters(const char *line, struct https_body *body)
{
    for (const char *end; (end = strchr(line, '\n')) != nullptr; line = end + 1) {
        if (ppn_text_after(line, "end\n") != nullptr)
            return HTTPS_REQUEST_COUNTERS;
        if (strspn(line, "0123456789abcdef") != HTTPS_COUNTER_NAME_SIZE ||
            line[HTTPS_COUNTER_NAME_SIZE] != ' ' ||
            body->counter_count == HTTPS_REQUEST_COUNTERS_MAX)
            return HTTPS_REQUEST_BAD;

        const char *value = line + HTTPS_COUNTER_NAME_SIZE + 1;
        size_t digits = strspn(value, "0123456789");
        if (digits == 0 || digits > HTTPS_COUNTER_DIGITS_MAX || value + digits != end)
            return HTTPS_REQUEST_BAD;

        struct https_counter *counter = &body->counters[body->counter_count++];
        *counter = (struct https_counter){};
        memcpy(counter->name, line, HTTPS_COUNTER_NAME_SIZE);
        for (; value < end; value++)
            counter->value = counter->value * 10 + (uint32_t)(*value - '0');
    }
    return HTTPS_REQUEST_INCOMPLETE;
}

enum https_request https_request_read(struct ppn_slice bytes, struct https_body *body)
{
    char text[HTTPS_REQUEST_MAX + 1] = "";
    if (bytes.size > HTTPS_REQUEST_MAX)
        return HTTPS_REQUEST_BAD;
    if (bytes.size > 0)
        memcpy(text, bytes.data, bytes.size);
    const char *blank_line = strstr(text, "\r\n\r\n");
    if (blank_line == NULL)
        return HTTPS_REQUEST_INCOMPLETE;
    body->wants_teams = strstr(text, "\r\nPPN-Teams: yes\r\n") != nullptr;
    if (ppn_text_after(text, "GET /people ") != NULL)
        return HTTPS_REQUEST_PEOPLE;
    if (ppn_text_after(text, "GET /sync ") != NULL)
        return HTTPS_REQUEST_SYNC;
    if (ppn_text_after(text, "GET /domains ") != NULL)
        return HTTPS_REQUEST_DOMAINS;
    body->counter_count = 0;
    if (ppn_text_after(text, "GET /counters ") != NULL)
        return HTTPS_REQUEST_COUNTERS;
    if (ppn_text_after(text, "POST /counters ") != NULL)
        return read_counters(blank_line + 4, body);
    if (ppn_text_after(text, "GET /certificate ") != NULL)
        return HTTPS_REQUEST_SCRIPT;
    return ppn_text_after(text, "POST /certificate ") != NULL ? read_key(blank_line + 4, body->key)
                                                              : HTTPS_REQUEST_BAD;
}
