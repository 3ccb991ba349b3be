// SPDX-License-Identifier: ISC
#pragma once

/* A VM's firewall settings: --outbound and --no-internet (docs/internals/firewall.md).
 *
 * The rules are stored as one text, sorted and with commas between them, so equal sets have equal
 * texts. IPv4 addresses are numbers here. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

enum {
    PPN_OUTBOUND_RULES_MAX = 16,
    PPN_OUTBOUND_RULE_TEXT = sizeof("255.255.255.254/31:65535"),
    PPN_OUTBOUND_TEXT = PPN_OUTBOUND_RULES_MAX * PPN_OUTBOUND_RULE_TEXT,
    PPN_ROUTER_TEXT = sizeof("255.255.255.255@00:00:00:00:00:00")
};

struct ppn_firewall {
    bool no_internet;
    char outbound[PPN_OUTBOUND_TEXT];
    /* The router of the LAN on which the rules apply, as ADDRESS@MAC. It is "" without rules, and
     * in a request until the VM's machine has filled it in. */
    char router[PPN_ROUTER_TEXT];
};

struct ppn_outbound_rule {
    uint32_t address; /* the first address of the range */
    uint16_t port;    /* for TCP and UDP; 0: all ports and protocols */
    uint8_t bits;
};

struct ppn_outbound_rules {
    uint32_t count;
    struct ppn_outbound_rule list[PPN_OUTBOUND_RULES_MAX];
};

/* Whether the rules of a running VM apply. The values are sent, so add new ones at the end. */
enum ppn_outbound_state {
    PPN_OUTBOUND_NONE, /* the VM has no rules, is not running, or has just started */
    PPN_OUTBOUND_ACTIVE,
    PPN_OUTBOUND_OTHER_LAN,
    PPN_OUTBOUND_TOO_MANY, /* its machine has reached a limit in vm/net/vm_filter.h */
    PPN_OUTBOUND_NO_ROUTER
};

extern const char *const ppn_outbound_state_words[];
extern const char ppn_outbound_syntax[];

/* The ranges that no rule opens: those that are not a LAN, and providers' metadata services. */
enum { PPN_OUTBOUND_RESERVED = 7 };
extern const struct ppn_outbound_rule ppn_outbound_reserved[PPN_OUTBOUND_RESERVED];

static inline bool ppn_firewall_any(const struct ppn_firewall *firewall)
{
    return firewall->no_internet || firewall->outbound[0] != '\0';
}

/* Whether the VM's machine must still choose the LAN of the rules. */
static inline bool ppn_firewall_needs_router(const struct ppn_firewall *firewall)
{
    return firewall->outbound[0] != '\0' && firewall->router[0] == '\0';
}

bool ppn_firewall_equal(const struct ppn_firewall *a, const struct ppn_firewall *b);
/* Removes the rules, and keeps no_internet. */
void ppn_firewall_drop_rules(struct ppn_firewall *firewall);
/* Removes all access from `firewall` that `other` does not allow too. */
void ppn_firewall_intersect(struct ppn_firewall *firewall, const struct ppn_firewall *other);

/* Parses the first `size` characters as ADDRESS[/BITS][:PORT]. Fails with INVALID. */
enum ppn_error ppn_outbound_parse(const char *text, size_t size, struct ppn_outbound_rule *rule,
                                  struct ppn_failure *failure) PPN_CHECK;
void ppn_outbound_text(struct ppn_outbound_rule rule, char text[static PPN_OUTBOUND_RULE_TEXT]);

/* Whether `wide` allows everything that `narrow` allows. */
bool ppn_outbound_covers(struct ppn_outbound_rule wide, struct ppn_outbound_rule narrow);
bool ppn_outbound_any_covers(const struct ppn_outbound_rules *rules,
                             struct ppn_outbound_rule narrow);

/* Whether the text is a set of rules in its stored form. "" is the empty set. */
bool ppn_outbound_valid(const char *outbound);
/* Returns no rules for a text that cannot be read. */
struct ppn_outbound_rules ppn_outbound_rules(const char *outbound);
/* Adds the rule in the first `size` characters of `text`, unless the set has it already. Fails with
 * INVALID, and leaves the set unchanged, if the rule is not valid or does not fit. */
enum ppn_error ppn_outbound_add(char outbound[static PPN_OUTBOUND_TEXT], const char *text,
                                size_t size, struct ppn_failure *failure) PPN_CHECK;

void ppn_router_text(uint32_t address, const uint8_t mac[static 6],
                     char text[static PPN_ROUTER_TEXT]);
bool ppn_router_valid(const char *text);
