// SPDX-License-Identifier: ISC
#include "node/mesh/relay.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pool/admission/admission.h"
#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "node/mesh/bridge.h"
#include "node/pool/pool.h"
#include "node/pool/shared_settings.h"
#include "lib/os/os_process.h"
#include "lib/os/os_supervisor.h"
#include "vm/host/vm_host.h"
#include "wg/relay/control.h"
#include "pool/wire/path.h"

enum {
    KEYS_PER_TURN = 16, /* each needs an X25519; together under 2 ms */
    RESTART_FIRST_MS = 200,
    RESTART_MAX_MS = 10000,
    RELAY_UID = VM_UID_BASE - 1 /* only the relay runs as this user; VMs have higher ids */
};

struct entry {
    struct ppn_node_id id;
    uint64_t tag;
    bool has_key;
    struct wire_path_key key;
    struct relay_count forwarded, over_rate;
};

struct node_relay {
    struct node_pool *pool;
    bool up; /* there is a mesh */
    uint32_t count;
    struct entry *entries; /* other members, ascending by tag */
    struct os_closure compute;
    struct os_supervisor process;
    bool stale_list; /* the process does not have the present list yet */
    bool running;    /* the process reported that its ports are open */
    struct relay_stats stats;
    struct node_bridge *bridge; /* only while the relay runs */
    struct node_bridge_behind behind;
};

static bool wanted(const struct node_relay *relay)
{
    struct node_member self;
    return relay->up && relay->pool->options.advertise_count > 0 &&
           node_member_by_id(relay->pool, &relay->pool->identity.id, &self) &&
           (self.rights & PPN_RIGHT_RELAY) != 0;
}

/* ---- members and keys ---- */

static int compare(const void *a, const void *b)
{
    const struct entry *left = a, *right = b;
    return left->tag < right->tag ? -1 : left->tag > right->tag;
}

static struct entry *find(const struct node_relay *relay, uint64_t tag)
{
    struct entry wanted_entry = {.tag = tag};
    return relay->count == 0 ? NULL
                             : bsearch(&wanted_entry, relay->entries, relay->count,
                                       sizeof(*relay->entries), compare);
}

/* Sends the members whose key is computed. The others follow a moment later. */
static void tell(struct node_relay *relay)
{
    struct os_stream *stream = relay->process.stream;
    relay->stale_list = true;
    if (stream == NULL || os_stream_congested(stream))
        return;
    size_t size = RELAY_CONTROL_HEADER + (size_t)relay->count * RELAY_CONTROL_MEMBER;
    uint8_t *bytes = malloc(size);
    uint32_t count = 0;
    if (bytes == NULL) {
        node_fatal(relay->pool, "relay", "out of memory");
        return;
    }
    struct ppn_writer items = ppn_writer(bytes + RELAY_CONTROL_HEADER, size - RELAY_CONTROL_HEADER);
    for (uint32_t i = 0; i < relay->count; i++) {
        const struct entry *entry = &relay->entries[i];
        struct relay_member member = {.tag = entry->tag};
        if (!entry->has_key)
            continue;
        memcpy(member.key, entry->key.bytes, sizeof(member.key));
        member.trusted = node_shared_trusted(relay->pool, &entry->id);
        relay_control_member(&items, &member);
        count++;
    }
    struct ppn_writer head = ppn_writer(bytes, RELAY_CONTROL_HEADER);
    relay_control_header(&head, RELAY_CONTROL_KIND_MEMBERS, count);
    enum ppn_error error =
        os_stream_write(stream, ppn_slice(bytes, RELAY_CONTROL_HEADER + items.size));
    relay->stale_list = error != PPN_OK;
    sodium_memzero(bytes, size);
    free(bytes);
}

void node_relay_key(const struct node_pool *pool, const struct ppn_node_id *id,
                    struct wire_path_key *key)
{
    struct wire_path_key pair;
    if (wire_path_key(&pool->network, pool->identity.secret_key, &pool->identity.id, id, &pair) !=
        PPN_OK)
        randombytes_buf(&pair, sizeof(pair));
    wire_path_relay_key(&pair, key);
    sodium_memzero(&pair, sizeof(pair));
}

static void compute(void *context)
{
    struct node_relay *relay = context;
    const struct node_pool *pool = relay->pool;
    uint32_t made = 0;
    bool more = false;
    for (uint32_t i = 0; i < relay->count && !more; i++) {
        struct entry *entry = &relay->entries[i];
        if (entry->has_key)
            continue;
        more = made == KEYS_PER_TURN;
        if (more)
            break;
        made++;
        node_relay_key(pool, &entry->id, &entry->key);
        entry->has_key = true;
    }
    if (more)
        os_defer(relay->pool->loop, &relay->compute);
    else if (made > 0)
        tell(relay);
}

/* Makes a new table of the members, with the keys of the old one. */
static bool rebuild(struct node_relay *relay)
{
    const struct node_pool *pool = relay->pool;
    struct node_member member;
    uint32_t cursor = 0, count = 0;
    uint32_t most = admission_member_count(pool->log);
    struct entry *entries = calloc(most > 0 ? most : 1, sizeof(*entries));
    if (entries == NULL)
        return false;
    while (count < most && node_member_next(pool, &cursor, &member)) {
        struct entry *entry = &entries[count];
        if (ppn_node_id_equal(&member.id, &pool->identity.id))
            continue;
        uint64_t tag = wire_path_tag(&pool->network, &member.id);
        const struct entry *known = find(relay, tag);
        if (known != NULL && ppn_node_id_equal(&known->id, &member.id))
            *entry = *known;
        entry->id = member.id;
        entry->tag = tag;
        count++;
    }
    qsort(entries, count, sizeof(*entries), compare);
    /* The relay cannot tell two members with the same tag apart, so it serves neither. */
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        bool twin = (i > 0 && entries[i - 1].tag == entries[i].tag) ||
                    (i + 1 < count && entries[i + 1].tag == entries[i].tag);
        if (!twin)
            entries[kept++] = entries[i];
    }
    if (relay->entries != NULL)
        sodium_memzero(relay->entries, relay->count * sizeof(*relay->entries));
    free(relay->entries);
    relay->entries = entries;
    relay->count = kept;
    return true;
}

/* ---- the process ---- */

static void forget_process(struct node_relay *relay)
{
    node_bridge_close(relay->bridge);
    relay->bridge = NULL;
    if (relay->running) {
        relay->running = false;
        node_tell_self(relay->pool);
    }
}

static void stop(struct node_relay *relay)
{
    os_supervisor_stop(&relay->process);
    forget_process(relay);
}

static void on_end(void *context, const char *cause, struct ppn_duration wait)
{
    forget_process(context);
    ppn_log(PPN_LOG_WARN, "relay-ended", "again_ms=%d cause=\"%s\"", (int)ppn_to_ms(wait), cause);
}

static void take(struct node_relay *relay, enum relay_control_kind kind, const uint8_t *items,
                 uint32_t count)
{
    if (kind == RELAY_CONTROL_KIND_STATS && count == 1) {
        relay_control_read_stats(items, &relay->stats);
        if (!relay->running) {
            relay->running = true;
            ppn_log(PPN_LOG_INFO, "relay", "port=%u mailboxes=%u-%u",
                    relay->pool->options.relay_port, relay->pool->options.relay_port + 1u,
                    relay->pool->options.relay_port_last);
            if (relay->bridge == NULL)
                relay->bridge = node_bridge_serve(relay->pool, &relay->behind);
            node_tell_self(relay->pool);
        }
    }
    for (uint32_t i = 0; kind == RELAY_CONTROL_KIND_USE && i < count; i++) {
        struct relay_use use;
        relay_control_read_use(items + (size_t)i * RELAY_CONTROL_USE, &use);
        struct entry *entry = find(relay, use.tag);
        if (entry == NULL)
            continue;
        entry->forwarded = use.forwarded;
        entry->over_rate = use.over_rate;
    }
}

static size_t on_read(void *context, struct ppn_slice bytes)
{
    struct node_relay *relay = context;
    size_t used = 0;
    while (bytes.size - used >= RELAY_CONTROL_HEADER) {
        enum relay_control_kind kind;
        uint32_t count;
        size_t size = relay_control_frame(bytes.data + used, &kind, &count);
        if (size == 0 || size > OS_STREAM_READ_MAX) {
            os_supervisor_restart(&relay->process, "ppn-relay sent an invalid message");
            return bytes.size;
        }
        if (bytes.size - used < size)
            break;
        take(relay, kind, bytes.data + used + RELAY_CONTROL_HEADER, count);
        used += size;
    }
    return used;
}

static void on_drain(void *context)
{
    struct node_relay *relay = context;
    if (relay->stale_list)
        tell(relay);
}

static void start(void *context)
{
    struct node_relay *relay = context;
    const struct node_options *options = &relay->pool->options;
    char program[OS_PROGRAM_MAX], port[8], first[8], mailboxes[8], rate[24], tag[24], user[16];
    os_process_program("ppn-relay", program);
    (void)snprintf(port, sizeof(port), "%u", options->relay_port);
    (void)snprintf(first, sizeof(first), "%u", options->relay_port + 1u);
    (void)snprintf(mailboxes, sizeof(mailboxes), "%u",
                   (unsigned)(options->relay_port_last - options->relay_port) & 0xffffu);
    (void)snprintf(rate, sizeof(rate), "%llu", (unsigned long long)options->relay_rate_bytes);
    (void)snprintf(
        tag, sizeof(tag), "%016llx",
        (unsigned long long)wire_path_tag(&relay->pool->network, &relay->pool->identity.id));
    (void)snprintf(user, sizeof(user), "%d", os_process_is_root() ? RELAY_UID : 0);
    const char *argv[] = {program,   "--port", port, "--first-mailbox", first, "--mailboxes",
                          mailboxes, "--rate", rate, "--tag",           tag,   "--user",
                          user,      NULL};
    struct os_child_config config = {
        .argv = argv, .output = OS_CHILD_CAPTURE, .output_max = 4096, .no_new_privileges = true};
    if (os_supervisor_run(&relay->process, &config))
        tell(relay);
}

/* ---- for other parts of the node ---- */

void node_relay_members(struct node_relay *relay)
{
    bool want = wanted(relay), has = os_supervisor_active(&relay->process);
    if (!want) {
        if (has)
            stop(relay);
        return;
    }
    if (!rebuild(relay)) {
        node_fatal(relay->pool, "relay", "out of memory");
        return;
    }
    if (has)
        tell(relay);
    else
        start(relay);
    os_defer(relay->pool->loop, &relay->compute);
}

struct node_relay *node_relay_new(struct node_pool *pool)
{
    struct node_relay *relay = calloc(1, sizeof(*relay));
    if (relay == NULL)
        return NULL;
    const struct os_supervisor_config process = {.context = relay,
                                                 .first = ppn_ms(RESTART_FIRST_MS),
                                                 .most = ppn_ms(RESTART_MAX_MS),
                                                 .start = start,
                                                 .ended = on_end,
                                                 .control_fd = RELAY_CONTROL_FD,
                                                 .write_max = (size_t)2 * RELAY_CONTROL_MEMBERS_MAX,
                                                 .read = on_read,
                                                 .drain = on_drain};
    relay->pool = pool;
    os_supervisor_init(&relay->process, pool->loop, &process);
    os_closure_init(&relay->compute, compute, relay);
    return relay;
}

void node_relay_start(struct node_relay *relay)
{
    relay->up = true;
    node_relay_members(relay);
}

void node_relay_shut(struct node_relay *relay)
{
    relay->up = relay->running = false;
    stop(relay);
    os_defer_cancel(relay->pool->loop, &relay->compute);
    if (relay->entries != NULL)
        sodium_memzero(relay->entries, relay->count * sizeof(*relay->entries));
    free(relay->entries);
    relay->entries = NULL;
    relay->count = 0;
}

void node_relay_free(struct node_relay *relay)
{
    if (relay == NULL)
        return;
    node_relay_shut(relay);
    free(relay);
}

uint16_t node_relay_port(const struct node_relay *relay)
{
    return relay->running ? relay->pool->options.relay_port : 0;
}

void node_relay_behind(struct node_relay *relay, const char *socket, uint32_t proxy)
{
    struct node_bridge_behind behind = {.proxy = proxy};
    (void)ppn_text_copy(behind.socket, sizeof(behind.socket), socket != NULL ? socket : "");
    if (strcmp(behind.socket, relay->behind.socket) == 0)
        return;
    relay->behind = behind;
    if (relay->bridge == NULL)
        return;
    node_bridge_close(relay->bridge);
    relay->bridge = node_bridge_serve(relay->pool, &relay->behind);
}

uint16_t node_relay_tcp_port(const struct node_relay *relay)
{
    return node_bridge_port(relay->bridge);
}

const struct bridge_report *node_relay_tcp(const struct node_relay *relay)
{
    return node_relay_tcp_port(relay) != 0 ? node_bridge_report(relay->bridge) : NULL;
}

bool node_relay_stats(const struct node_relay *relay, struct relay_stats *stats)
{
    if (!relay->running)
        return false;
    *stats = relay->stats;
    return true;
}

bool node_relay_use(const struct node_relay *relay, const struct ppn_node_id *id,
                    struct relay_count *forwarded, struct relay_count *over_rate)
{
    if (!relay->running)
        return false;
    const struct entry *entry = find(relay, wire_path_tag(&relay->pool->network, id));
    if (entry == NULL || !ppn_node_id_equal(&entry->id, id))
        return false;
    *forwarded = entry->forwarded;
    *over_rate = entry->over_rate;
    return true;
}
