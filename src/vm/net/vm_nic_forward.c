// SPDX-License-Identifier: ISC
#include "vm/net/vm_nic_forward.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/text.h"

/* The state of a scan of `nft list ruleset`. */
struct scan {
    bool input;                     /* checks the input hook, else the forward hook */
    bool ipv6;                      /* follows IPv6 packets, else IPv4 packets */
    char table[64];                 /* "ip filter" */
    char chain[64];                 /* the present one */
    bool hooked;                    /* the chain is attached to that hook */
    bool ended;                     /* the chain has dropped the packet, so later rules do not count */
    char blocker[64];               /* the chain of this table that drops packets; "": none */
    bool lets_through;              /* a rule of this table accepts packets from taps */
    bool docker, ufw;               /* who made the table */
    char found[128], by[12];        /* the first table that blocks: "ip filter FORWARD" */
    char added[VM_NIC_DOCKER_TEXT / 2]; /* rules to add to each Docker table that blocks */
};

/* As `iptables -I DOCKER-USER -i ppn+ -j ACCEPT` and `-o` do it, so that iptables can read them. */
static void add_to_docker(struct scan *scan)
{
    size_t size = strlen(scan->added);
    (void)snprintf(scan->added + size, sizeof(scan->added) - size,
                   "insert rule %s DOCKER-USER iifname \"ppn*\" counter accept;"
                   "insert rule %s DOCKER-USER oifname \"ppn*\" counter accept;",
                   scan->table, scan->table);
}

static void end_table(struct scan *scan)
{
    bool blocks = scan->blocker[0] && !scan->lets_through;
    if (blocks && scan->docker)
        add_to_docker(scan);
    if (blocks && !scan->found[0]) {
        (void)snprintf(scan->found, sizeof(scan->found), "%s %s", scan->table, scan->blocker);
        (void)snprintf(scan->by, sizeof(scan->by), "%s",
                       scan->docker                                 ? "docker"
                       : scan->ufw                                  ? "ufw"
                       : strcmp(scan->table, "inet firewalld") == 0 ? "firewalld"
                                                                    : "");
    }
    scan->blocker[0] = scan->table[0] = scan->chain[0] = 0;
    scan->lets_through = scan->docker = scan->ufw = false;
}

static const char *skip(const char *line, const char *words)
{
    return ppn_begins(line, words) ? line + strlen(words) : line;
}

/* A rule without a condition, except for those that all packets of VMs in this scan meet. */
static bool drops_all(const struct scan *scan, const char *line)
{
    const char *family = scan->ipv6 ? "meta nfproto ipv6 " : "meta nfproto ipv4 ";
    int counter = 0;
    line += strspn(line, " \t");
    line = skip(skip(line, family), "iifname \"ppn*\" ");
    line = skip(skip(line, "oifname \"ppn*\" "), family);

    (void)sscanf(line, "counter packets %*u bytes %*u %n", &counter);
    line += counter;
    /* In a table for both families, a reject with the ICMP of one applies only to that one. */
    if (ppn_begins(line, scan->ipv6 ? "reject with icmp " : "reject with icmpv6 "))
        return false;
    return ppn_begins(line, "drop") || ppn_begins(line, "reject");
}

static bool is_for_other_family(const struct scan *scan, const char *line)
{
    if (scan->ipv6)
        return strstr(line, "nfproto ipv4") || strstr(line, "ip saddr") || strstr(line, "ip daddr");
    return strstr(line, "nfproto ipv6") || strstr(line, "ip6 saddr") || strstr(line, "ip6 daddr");
}

static void take_line(struct scan *scan, const char *line)
{
    char family[16], name[48];
    if (sscanf(line, "table %15s %47s {", family, name) == 2) {
        end_table(scan);
        /* Bridges and devices have tables of their own, which routed packets never see. */
        bool routed = strcmp(family, scan->ipv6 ? "ip6" : "ip") == 0 || strcmp(family, "inet") == 0;
        if (routed && strncmp(name, "ppn_", 4) != 0)
            (void)snprintf(scan->table, sizeof(scan->table), "%s %s", family, name);
        return;
    }
    if (!scan->table[0])
        return;
    if (sscanf(line, " chain %47s {", name) == 1) {
        (void)snprintf(scan->chain, sizeof(scan->chain), "%s", name);
        scan->hooked = scan->ended = false;
        scan->docker |= strcmp(name, "DOCKER-USER") == 0;
        scan->ufw |= ppn_begins(name, "ufw-") || ppn_begins(name, "ufw6-");
    }
    if (scan->ended || is_for_other_family(scan, line))
        return;
    if (strstr(line, "type filter hook"))
        scan->hooked = strstr(line, scan->input ? "hook input" : "hook forward") != NULL;
    scan->ended = scan->hooked && drops_all(scan, line);
    if (scan->ended || (scan->hooked && strstr(line, "policy drop")))
        (void)snprintf(scan->blocker, sizeof(scan->blocker), "%s", scan->chain);
    bool input = strstr(scan->chain, "input") || strstr(scan->chain, "INPUT");
    bool from_vms = strstr(line, "iifname \"ppnvm") || strstr(line, "iifname \"ppn*\"");
    /* The zone of firewalld that lets everything through. */
    if (input == scan->input && from_vms && (strstr(line, "accept") || strstr(line, "_trusted")))
        scan->lets_through = true;
}

static bool is_blocked(const char *ruleset, bool ipv6, bool input, struct scan *scan)
{
    char line[512];
    *scan = (struct scan){.input = input, .ipv6 = ipv6};
    while (*ruleset) {
        size_t length = strcspn(ruleset, "\n");
        (void)snprintf(line, sizeof(line), "%.*s",
                       (int)(length < sizeof(line) ? length : sizeof(line) - 1), ruleset);
        take_line(scan, line);
        ruleset += length + (ruleset[length] != 0);
    }
    end_table(scan);
    return scan->found[0] != 0;
}

bool vm_nic_docker_rules(const char *ruleset, char rules[static VM_NIC_DOCKER_TEXT])
{
    struct scan ipv4, ipv6;
    (void)is_blocked(ruleset, false, false, &ipv4);
    (void)is_blocked(ruleset, true, false, &ipv6);
    (void)snprintf(rules, VM_NIC_DOCKER_TEXT, "%s%s", ipv4.added, ipv6.added);
    return rules[0] != 0;
}

/* The command that lets VMs pass this firewall, or reach the DNS server here. */
static const char *fix_of(const struct scan *scan, const char *ruleset)
{
    if (strcmp(scan->by, "firewalld") == 0)
        return "sudo firewall-cmd --permanent --zone=trusted --add-interface=ppn+; "
               "sudo firewall-cmd --reload";
    if (strcmp(scan->by, "ufw") == 0)
        return scan->input ? "sudo ufw allow in on ppn+"
                           : "sudo ufw allow in on ppn+; sudo ufw route allow in on ppn+; "
                             "sudo ufw route allow out on ppn+";
    /* With IPV6=no, ufw drops all IPv6 packets, and creates no chains for them. */
    if (ppn_begins(scan->found, "ip6 filter ") && strstr(ruleset, "chain ufw-"))
        return "set IPV6=yes in /etc/default/ufw, and reload ufw";
    if (scan->input)
        return "accept iifname \"ppn*\" at the top of that chain";
    if (strcmp(scan->by, "docker") == 0 && scan->ipv6)
        return "use ip6tables to accept -i ppn+ and -o ppn+ in the chain DOCKER-USER";
    if (strcmp(scan->by, "docker") == 0)
        return "sudo iptables -I DOCKER-USER -i ppn+ -j ACCEPT; "
               "sudo iptables -I DOCKER-USER -o ppn+ -j ACCEPT";
    return "accept iifname \"ppn*\" and oifname \"ppn*\" at the top of that chain";
}

bool vm_nic_forward_problem(const char *ruleset, char *text, size_t capacity)
{
    static const struct {
        bool ipv6, input;
        const char *loss;
    } paths[] = {{false, false, "the internet"},
                 {false, true, "DNS"},
                 {true, false, "other VMs and machines over IPv6"},
                 {true, true, "this machine over IPv6"}};

    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct scan scan;
        if (!is_blocked(ruleset, paths[i].ipv6, paths[i].input, &scan))
            continue;
        (void)snprintf(text, capacity, "the firewall (%s) cuts VMs here off from %s: %s", scan.found,
                       paths[i].loss, fix_of(&scan, ruleset));
        return true;
    }
    return false;
}
