// SPDX-License-Identifier: ISC
#include "node/reach/domain_records.h"

#include <arpa/nameser.h>
#include <netinet/in.h>
#include <resolv.h>
#include <string.h>

enum { ANSWER_MAX = 8192, TIMEOUT_S = 2, TYPE_CAA = 257, IPV4_SIZE = 4, IPV6_SIZE = 16 };

struct inquiry {
    struct os_worker *worker;
    struct __res_state local, zone; /* this machine's servers, and those of the domain */
    uint8_t bytes[ANSWER_MAX];
    ns_msg answer;
};

/* Returns false if no server answers. A name that does not exist is an answer without records. */
static bool ask(struct inquiry *inquiry, res_state servers, const char *name, int type)
{
    uint8_t query[NS_PACKETSZ];
    if (servers->nscount == 0 || os_worker_stopping(inquiry->worker))
        return false;
    int size = res_nmkquery(servers, ns_o_query, name, ns_c_in, type, nullptr, 0, nullptr, query,
                            sizeof(query));
    size = size > 0 ? res_nsend(servers, query, size, inquiry->bytes, ANSWER_MAX) : size;
    if (size <= 0 || size > ANSWER_MAX || ns_initparse(inquiry->bytes, size, &inquiry->answer) != 0)
        return false;
    int code = ns_msg_getflag(inquiry->answer, ns_f_rcode);
    return code == ns_r_noerror || code == ns_r_nxdomain;
}

/* Finds the next record of this type in the last answer. *cursor starts at 0. */
static bool next_record(struct inquiry *inquiry, int type, int *cursor, ns_rr *record)
{
    while (ns_parserr(&inquiry->answer, ns_s_an, (*cursor)++, record) == 0) {
        if (record->type == type)
            return true;
    }
    return false;
}

/* The domain's servers may not know the target of an alias, but this machine's server follows it. */
static bool ask_internet(struct inquiry *inquiry, res_state, const char *name, int type)
{
    ns_rr alias;
    return (ask(inquiry, &inquiry->zone, name, type) &&
            !next_record(inquiry, ns_t_cname, &(int){0}, &alias)) ||
           ask(inquiry, &inquiry->local, name, type);
}

static void find_addresses(struct inquiry *inquiry, typeof(ask) *asks, const char *name,
                           struct node_domain_addresses *addresses)
{
    struct node_domain_addresses found = {.known = true};
    for (uint32_t i = 0; i < 2; i++) {
        int type = i == 0 ? ns_t_a : ns_t_aaaa;
        size_t size = i == 0 ? IPV4_SIZE : IPV6_SIZE;
        ns_rr record;
        if (!asks(inquiry, &inquiry->local, name, type)) {
            if (i == 0)
                return;
            break; /* some servers refuse the types for which they have no entry */
        }
        for (int cursor = 0; next_record(inquiry, type, &cursor, &record);) {
            if (record.rdlength != size || found.count == NODE_DOMAIN_ADDRESSES_MAX)
                continue;
            uint8_t *address = found.list[found.count++];
            address[10] = address[11] = 0xff;
            memcpy(address + IPV6_SIZE - size, record.rdata, size);
        }
    }
    *addresses = found;
}

static const char *parent_of(const char *name)
{
    const char *dot = strchr(name, '.');
    return dot != nullptr ? dot + 1 : nullptr;
}

/* The closest name that has any CAA records decides (RFC 8659). */
static void find_caa(struct inquiry *inquiry, const char *domain, struct node_caa *caa)
{
    struct node_caa found = {};
    bool any = false;
    for (const char *name = domain; name != nullptr && !any; name = parent_of(name)) {
        ns_rr record;
        if (!ask_internet(inquiry, nullptr, name, TYPE_CAA))
            return;
        for (int cursor = 0; next_record(inquiry, TYPE_CAA, &cursor, &record); any = true)
            node_caa_add(&found, ppn_slice(record.rdata, record.rdlength));
    }
    *caa = found;
}

/* Starts at the parent, because the office's server may have a zone for the name itself. */
static uint32_t find_server_names(struct inquiry *inquiry, const char *domain,
                                  char names[static MAXNS][NS_MAXDNAME])
{
    uint32_t count = 0;
    const char *name = parent_of(domain);
    if (name == nullptr || parent_of(name) == nullptr)
        name = domain;
    for (; count == 0 && parent_of(name) != nullptr && ask(inquiry, &inquiry->local, name, ns_t_ns);
         name = parent_of(name)) {
        ns_rr record;
        for (int cursor = 0; count < MAXNS && next_record(inquiry, ns_t_ns, &cursor, &record);)
            count += dn_expand(ns_msg_base(inquiry->answer), ns_msg_end(inquiry->answer),
                               record.rdata, names[count], NS_MAXDNAME) > 0;
    }
    return count;
}

static void find_zone_servers(struct inquiry *inquiry, const char *domain)
{
    char names[MAXNS][NS_MAXDNAME];
    uint32_t count = find_server_names(inquiry, domain, names);
    inquiry->zone.nscount = 0;
    for (uint32_t i = 0; i < count; i++) {
        ns_rr record;
        if (!ask(inquiry, &inquiry->local, names[i], ns_t_a) ||
            !next_record(inquiry, ns_t_a, &(int){0}, &record) || record.rdlength != IPV4_SIZE)
            continue;
        struct sockaddr_in *server = &inquiry->zone.nsaddr_list[inquiry->zone.nscount++];
        *server = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons(NS_DEFAULTPORT)};
        memcpy(&server->sin_addr, record.rdata, IPV4_SIZE);
    }
}

/* Leaves out the pool's own server, which has an IPv6 address and answers with the VM's address. */
static void prefer_ipv4(res_state servers)
{
    int count = 0;
    for (int i = 0; i < servers->nscount; i++) {
        if (servers->nsaddr_list[i].sin_family == AF_INET)
            servers->nsaddr_list[count++] = servers->nsaddr_list[i];
    }
    if (count > 0)
        servers->nscount = count;
}

static bool open_servers(res_state servers, int *count)
{
    if (res_ninit(servers) != 0)
        return false;
    servers->retrans = TIMEOUT_S;
    servers->retry = 1;
    *count = servers->nscount;
    return true;
}

/* glibc frees the addresses of only the first `nscount` servers. */
static void close_servers(res_state servers, int count)
{
    if (servers->nscount < count)
        servers->nscount = count;
    res_nclose(servers);
}

void node_domain_records_find(const char *domain, struct node_domain_records *records,
                              struct os_worker *worker)
{
    struct inquiry inquiry = {.worker = worker};
    int local_count, zone_count;
    if (!open_servers(&inquiry.local, &local_count))
        return;

    prefer_ipv4(&inquiry.local);
    find_addresses(&inquiry, ask, domain, &records->local);
    if (open_servers(&inquiry.zone, &zone_count)) {
        find_zone_servers(&inquiry, domain);
        find_addresses(&inquiry, ask_internet, domain, &records->internet);
        find_caa(&inquiry, domain, &records->caa);
        close_servers(&inquiry.zone, zone_count);
    }
    close_servers(&inquiry.local, local_count);
}
