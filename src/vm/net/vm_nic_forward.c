// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "vm/net/vm_nic.h"

/* The state of a scan of `nft list ruleset`. */
struct scan {
    bool input;                     /* checks the input hook, else the forward hook */
    char table[64];                 /* "ip filter" */
    char chain[64];                 /* the present one */
    bool hooked;                    /* the chain is attached to that hook */
    char blocker[64];               /* the chain of this table that drops packets; "": none */
    bool lets_through;              /* a rule of this table accepts packets from taps */
    bool docker, ufw;               /* who made the table */
    char found[128], by[12];        /* the first table that blocks: "ip filter FORWARD" */
    char added[VM_NIC_DOCKER_TEXT]; /* rules to add to each Docker table that blocks */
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
    if (blocks && !scan->found[0] && strncmp(scan->table, "ip6", 3) != 0) {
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

/* A rule without a condition. */
static bool drops_all(const char *line)
{
    int start = 0;
    (void)sscanf(line, " counter packets %*u bytes %*u %n", &start);
    line += start > 0 ? (size_t)start : strspn(line, " \t");
    return strncmp(line, "drop", 4) == 0 || strncmp(line, "reject", 6) == 0;
}

static void take_line(struct scan *scan, const char *line)
{
    char family[16], name[48];
    if (sscanf(line, "table %15s %47s {", family, name) == 2) {
        end_table(scan);
        /* Bridges and devices have tables of their own, which routed packets never see. */
        bool routed =
            strcmp(family, "ip") == 0 || strcmp(family, "ip6") == 0 || strcmp(family, "inet") == 0;
        if (routed && strncmp(name, "ppn_", 4) != 0)
            (void)snprintf(scan->table, sizeof(scan->table), "%s %s", family, name);
        return;
    }
    if (!scan->table[0])
        return;
    if (sscanf(line, " chain %47s {", name) == 1) {
        (void)snprintf(scan->chain, sizeof(scan->chain), "%s", name);
        scan->hooked = false;
        scan->docker |= strcmp(name, "DOCKER-USER") == 0;
        scan->ufw |= strncmp(name, "ufw-", 4) == 0;
    }
    if (strstr(line, "type filter hook"))
        scan->hooked = strstr(line, scan->input ? "hook input" : "hook forward") != NULL;
    if (scan->hooked && (strstr(line, "policy drop") || drops_all(line)))
        (void)snprintf(scan->blocker, sizeof(scan->blocker), "%s", scan->chain);
    bool input = strstr(scan->chain, "input") || strstr(scan->chain, "INPUT");
    bool from_vms = strstr(line, "iifname \"ppnvm") || strstr(line, "iifname \"ppn*\"");
    /* The zone of firewalld that lets everything through. */
    if (input == scan->input && from_vms && (strstr(line, "accept") || strstr(line, "_trusted")))
        scan->lets_through = true;
}

static bool is_blocked(const char *ruleset, bool input, struct scan *scan)
{
    char line[512];
    *scan = (struct scan){.input = input};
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
    struct scan scan;
    (void)is_blocked(ruleset, false, &scan);
    memcpy(rules, scan.added, VM_NIC_DOCKER_TEXT);
    return rules[0] != 0;
}

/* The command that lets VMs pass this firewall, or reach the DNS server here. */
static const char *fix_of(const struct scan *scan)
{
    if (strcmp(scan->by, "firewalld") == 0)
        return "sudo firewall-cmd --permanent --zone=trusted --add-interface=ppn+; "
               "sudo firewall-cmd --reload";
    if (strcmp(scan->by, "ufw") == 0)
        return scan->input ? "sudo ufw allow in on ppn+"
                           : "sudo ufw allow in on ppn+; sudo ufw route allow in on ppn+; "
                             "sudo ufw route allow out on ppn+";
    if (scan->input)
        return "accept iifname \"ppn*\" in that chain";
    if (strcmp(scan->by, "docker") == 0)
        return "sudo iptables -I DOCKER-USER -i ppn+ -j ACCEPT; "
               "sudo iptables -I DOCKER-USER -o ppn+ -j ACCEPT";
    return "accept iifname \"ppn*\" and oifname \"ppn*\" in that chain";
}

bool vm_nic_forward_problem(const char *ruleset, char *text, size_t capacity)
{
    struct scan scan;
    if (!is_blocked(ruleset, false, &scan) && !is_blocked(ruleset, true, &scan))
        return false;
    (void)snprintf(text, capacity, "the firewall (%s) cuts VMs here off from %s: %s", scan.found,
                   scan.input ? "DNS" : "the internet", fix_of(&scan));
    return true;
}
