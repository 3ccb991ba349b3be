// SPDX-License-Identifier: ISC
#include "lib/model/firewall.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/host.h"
#include "lib/model/facts.h"

#define IPV4(a, b, c, d) ((uint32_t)(a) << 24 | (b) << 16 | (c) << 8 | (d))

enum { ADDRESS_BITS = 32 };

const char *const ppn_router_state_words[] = {"", "known", "assumed", "waiting", "unknown"};
const char *const ppn_outbound_state_words[] = {"none", "active", "other-lan", "too-many",
                                                "no-router"};

const char ppn_outbound_syntax[] =
    "an outbound rule is an IPv4 address or range with an optional port, such as "
    "192.168.1.50:9100 or 192.168.1.0/24";

const struct ppn_outbound_rule ppn_outbound_reserved[PPN_OUTBOUND_RESERVED] = {
    {.address = IPV4(0, 0, 0, 0), .bits = 8},
    {.address = IPV4(100, 100, 100, 200), .bits = 32}, /* Alibaba Cloud */
    {.address = IPV4(127, 0, 0, 0), .bits = 8},
    {.address = IPV4(168, 63, 129, 16), .bits = 32}, /* Azure */
    {.address = IPV4(169, 254, 0, 0), .bits = 16},   /* most providers */
    {.address = IPV4(192, 0, 0, 0), .bits = 24},     /* Oracle Cloud */
    {.address = IPV4(224, 0, 0, 0), .bits = 3},
};

/* ---- one rule ---- */

struct cursor {
    const char *at, *end;
};

static bool take_char(struct cursor *cursor, char wanted)
{
    bool found = cursor->at < cursor->end && *cursor->at == wanted;

    cursor->at += found;
    return found;
}

/* A leading zero is refused, because other programs read such a number as octal. */
static bool take_number(struct cursor *cursor, uint32_t most, uint32_t *number)
{
    const char *start = cursor->at;

    *number = 0;
    while (cursor->at < cursor->end && *cursor->at >= '0' && *cursor->at <= '9' && *number <= most)
        *number = *number * 10 + (uint32_t)(*cursor->at++ - '0');
    return cursor->at > start && *number <= most && (*start != '0' || cursor->at == start + 1);
}

static bool take_address(struct cursor *cursor, uint32_t *address)
{
    uint32_t byte = 0;

    *address = 0;
    for (int i = 0; i < 4; i++) {
        if ((i > 0 && !take_char(cursor, '.')) || !take_number(cursor, UINT8_MAX, &byte))
            return false;
        *address = *address << 8 | byte;
    }
    return true;
}

static uint32_t mask_of(uint8_t bits)
{
    return bits == 0 ? 0 : UINT32_MAX << (ADDRESS_BITS - bits);
}

bool ppn_outbound_covers(struct ppn_outbound_rule wide, struct ppn_outbound_rule narrow)
{
    return wide.bits <= narrow.bits && (narrow.address & mask_of(wide.bits)) == wide.address &&
           (wide.port == 0 || wide.port == narrow.port);
}

void ppn_outbound_text(struct ppn_outbound_rule rule, char text[static PPN_OUTBOUND_RULE_TEXT])
{
    char bits[sizeof("/255")] = "", port[sizeof(":65535")] = "";

    if (rule.bits < ADDRESS_BITS)
        (void)snprintf(bits, sizeof(bits), "/%u", rule.bits);
    if (rule.port != 0)
        (void)snprintf(port, sizeof(port), ":%u", rule.port);
    (void)snprintf(text, PPN_OUTBOUND_RULE_TEXT, "%u.%u.%u.%u%.3s%s", rule.address >> 24,
                   rule.address >> 16 & UINT8_MAX, rule.address >> 8 & UINT8_MAX,
                   rule.address & UINT8_MAX, bits, port);
}

/* An address inside a range is refused, because the user may have meant only that address. */
static enum ppn_error check_range(struct ppn_outbound_rule rule, struct ppn_failure *failure)
{
    struct ppn_outbound_rule range = rule;
    char meant[PPN_OUTBOUND_RULE_TEXT];

    range.address &= mask_of(rule.bits);
    ppn_outbound_text(range, meant);
    if (range.address != rule.address)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a range must start at its first address; use %s for the whole range, or "
                        "leave out /%u for one address",
                        meant, rule.bits);

    for (size_t i = 0; i < PPN_OUTBOUND_RESERVED; i++)
        if (ppn_outbound_covers(ppn_outbound_reserved[i], rule))
            return ppn_fail(failure, PPN_ERROR_INVALID,
                            "%s is a loopback, link-local, multicast or metadata address, which a "
                            "VM can never reach; use the device's address on your network",
                            meant);
    return PPN_OK;
}

static enum ppn_error refuse_address(const char *text, size_t size, struct ppn_failure *failure)
{
    char rule[PPN_OUTBOUND_RULE_TEXT] = "";

    if (size > 0 && size < sizeof(rule))
        memcpy(rule, text, size);
    return ppn_host_check(rule, failure) != PPN_OK
               ? PPN_ERROR_INVALID
               : ppn_fail(failure, PPN_ERROR_INVALID, "%s", ppn_outbound_syntax);
}

enum ppn_error ppn_outbound_parse(const char *text, size_t size, struct ppn_outbound_rule *rule,
                                  struct ppn_failure *failure)
{
    struct cursor cursor = {text, size > 0 ? text + size : text};
    uint32_t address = 0, bits = ADDRESS_BITS, port = 0;

    *rule = (struct ppn_outbound_rule){.bits = ADDRESS_BITS};
    if (!take_address(&cursor, &address))
        return refuse_address(text, size, failure);
    if (take_char(&cursor, '/') && !take_number(&cursor, ADDRESS_BITS, &bits))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the prefix length after '/' must be a number from 0 to 32");
    if (take_char(&cursor, ':') && (!take_number(&cursor, UINT16_MAX, &port) || port == 0))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the port after ':' must be a number from 1 to 65535");
    if (cursor.at != cursor.end)
        return ppn_fail(failure, PPN_ERROR_INVALID, "%s", ppn_outbound_syntax);

    *rule = (struct ppn_outbound_rule){address, (uint16_t)port, (uint8_t)bits};
    return check_range(*rule, failure);
}

/* ---- sets of rules ---- */

static uint64_t order_of(struct ppn_outbound_rule rule)
{
    return (uint64_t)rule.address << 24 | (uint64_t)rule.bits << 16 | rule.port;
}

/* Returns false if the set is full. */
static bool insert(struct ppn_outbound_rules *rules, struct ppn_outbound_rule rule)
{
    uint32_t at = 0;

    while (at < rules->count && order_of(rules->list[at]) < order_of(rule))
        at++;
    if (at < rules->count && order_of(rules->list[at]) == order_of(rule))
        return true;
    if (rules->count == PPN_OUTBOUND_RULES_MAX)
        return false;

    for (uint32_t i = rules->count++; i > at; i--)
        rules->list[i] = rules->list[i - 1];
    rules->list[at] = rule;
    return true;
}

static void join(const struct ppn_outbound_rules *rules, char outbound[static PPN_OUTBOUND_TEXT])
{
    memset(outbound, 0, PPN_OUTBOUND_TEXT);
    for (uint32_t i = 0; i < rules->count; i++) {
        size_t size = strlen(outbound);
        if (i > 0)
            outbound[size++] = ',';
        ppn_outbound_text(rules->list[i], outbound + size);
    }
}

struct ppn_outbound_rules ppn_outbound_rules(const char *outbound)
{
    struct ppn_outbound_rules rules = {0};
    struct ppn_outbound_rule rule;

    while (*outbound != '\0') {
        size_t size = strcspn(outbound, ",");
        if (ppn_outbound_parse(outbound, size, &rule, NULL) != PPN_OK || !insert(&rules, rule))
            return (struct ppn_outbound_rules){0};
        outbound += size + (outbound[size] == ',');
    }
    return rules;
}

bool ppn_outbound_valid(const char *outbound)
{
    struct ppn_outbound_rules rules = ppn_outbound_rules(outbound);
    char rebuilt[PPN_OUTBOUND_TEXT];

    join(&rules, rebuilt);
    return strcmp(rebuilt, outbound) == 0;
}

enum ppn_error ppn_outbound_add(char outbound[static PPN_OUTBOUND_TEXT], const char *text,
                                size_t size, struct ppn_failure *failure)
{
    struct ppn_outbound_rules rules = ppn_outbound_rules(outbound);
    struct ppn_outbound_rule rule;

    if (ppn_outbound_parse(text, size, &rule, failure) != PPN_OK)
        return PPN_ERROR_INVALID;
    if (!insert(&rules, rule))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "a VM can have at most %d outbound rules; combine addresses into a range",
                        PPN_OUTBOUND_RULES_MAX);

    join(&rules, outbound);
    return PPN_OK;
}

bool ppn_outbound_any_covers(const struct ppn_outbound_rules *rules,
                             struct ppn_outbound_rule narrow)
{
    for (uint32_t i = 0; i < rules->count; i++)
        if (ppn_outbound_covers(rules->list[i], narrow))
            return true;
    return false;
}

/* ---- all settings ---- */

bool ppn_firewall_equal(const struct ppn_firewall *a, const struct ppn_firewall *b)
{
    return a->no_internet == b->no_internet && strcmp(a->outbound, b->outbound) == 0 &&
           strcmp(a->router, b->router) == 0;
}

void ppn_firewall_drop_rules(struct ppn_firewall *firewall)
{
    *firewall = (struct ppn_firewall){.no_internet = firewall->no_internet};
}

void ppn_firewall_intersect(struct ppn_firewall *firewall, const struct ppn_firewall *other)
{
    struct ppn_outbound_rules own = ppn_outbound_rules(firewall->outbound), kept = {0};
    struct ppn_outbound_rules allowed = ppn_outbound_rules(other->outbound);
    bool same_lan = strcmp(firewall->router, other->router) == 0;

    for (uint32_t i = 0; same_lan && i < own.count; i++)
        if (ppn_outbound_any_covers(&allowed, own.list[i]))
            kept.list[kept.count++] = own.list[i];

    firewall->no_internet |= other->no_internet;
    join(&kept, firewall->outbound);
    if (kept.count == 0)
        ppn_firewall_drop_rules(firewall);
}

/* ---- routers ---- */

void ppn_router_text(uint32_t address, const uint8_t mac[static 6],
                     char text[static PPN_ROUTER_TEXT])
{
    memset(text, 0, PPN_ROUTER_TEXT);
    (void)snprintf(text, PPN_ROUTER_TEXT, "%u.%u.%u.%u@%02x:%02x:%02x:%02x:%02x:%02x",
                   address >> 24, address >> 16 & UINT8_MAX, address >> 8 & UINT8_MAX,
                   address & UINT8_MAX, mac[0], mac[1], mac[2], mac[3], mac[4], mac[5]);
}

bool ppn_router_valid(const char *text)
{
    struct cursor cursor = {text, text + strlen(text)};
    uint32_t address = 0;

    if (!take_address(&cursor, &address))
        return false;
    for (int i = 0; i < 6; i++) {
        if (!take_char(&cursor, i == 0 ? '@' : ':') || strspn(cursor.at, "0123456789abcdef") != 2)
            return false;
        cursor.at += 2;
    }
    return cursor.at == cursor.end;
}
