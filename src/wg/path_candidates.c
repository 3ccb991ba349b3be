// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/base/assert.h"
#include "wg/path_internal.h"

/* RFC 1918, 6598 and 4193: such an address belongs to different machines in different networks. */
static bool is_private(const uint8_t address[static 16])
{
    const uint8_t *v4 = address + 12;
    if (!ppn_address_is_ipv4(address))
        return (address[0] & 0xfe) == 0xfc;
    return v4[0] == 10 || (v4[0] == 172 && (v4[1] & 0xf0) == 16) ||
           (v4[0] == 192 && v4[1] == 168) || (v4[0] == 100 && (v4[1] & 0xc0) == 64);
}

const char *path_class_name(enum path_class class)
{
    static const char *const names[] = {"lan",     "public", "punched",
                                        "relayed", "tcp",    "relayed-tcp"};
    return names[class];
}

struct path_endpoint path_endpoint_of(const struct ppn_candidate *named, bool on_link)
{
    struct path_endpoint endpoint = {PATH_LAN, named->endpoint, on_link};
    if (named->kind == PPN_ENDPOINT_OBSERVED)
        endpoint.class = PATH_PUNCHED;
    else if (named->kind == PPN_ENDPOINT_PUBLIC ||
             (!on_link && !is_private(named->endpoint.address)))
        endpoint.class = PATH_PUBLIC;
    return endpoint;
}

bool path_dialable(const struct ppn_endpoint *endpoint, const uint8_t mesh[static 16])
{
    const uint8_t *a = endpoint->address;
    static const uint8_t zero[15];
    if (endpoint->port == 0)
        return false;
    if (ppn_address_is_ipv4(a))
        return a[12] != 0 && a[12] != 127 && a[12] < 224 && !(a[12] == 169 && a[13] == 254);
    if (memcmp(a, zero, sizeof(zero)) == 0)
        return false;
    if (a[0] == 0xff || (a[0] == 0xfe && (a[1] & 0xc0) == 0x80))
        return false;
    return a[0] != mesh[0] || (a[1] ^ mesh[1]) > 1 ||
           memcmp(a + 2, mesh + 2, PATH_MESH_BYTES - 2) != 0;
}

static bool matches(const struct path_candidate *candidate, const struct path_endpoint *named)
{
    if (path_mailbox_class(named->class))
        return path_mailbox_class(candidate->class) &&
               ppn_endpoint_equal(&candidate->relay, &named->endpoint);
    return !path_mailbox_class(candidate->class) &&
           ppn_endpoint_equal(&candidate->endpoint, &named->endpoint);
}

static struct path_candidate new_candidate(const struct path_endpoint *named,
                                           struct ppn_instant now)
{
    struct path_candidate candidate = {.class = named->class, .endpoint = named->endpoint};
    candidate.ping.at = candidate.bind.at = now;
    path_mtu_init(&candidate.mtu);
    if (path_mailbox_class(named->class)) {
        candidate.relay = named->endpoint;
        candidate.endpoint.port = 0;
        candidate.ping.at = PPN_NEVER;
    }
    return candidate;
}

static bool is_named(const struct path_candidate *candidate, const struct path_event *event)
{
    for (size_t i = 0; i < event->candidates.count; i++) {
        if (matches(candidate, &event->candidates.list[i]))
            return true;
    }
    return false;
}

/* Keeps candidates that the peer does not name but sent from: first the one in use, even if the
 * peer named it before, then those that were proven last. */
static size_t keep_heard(struct path *path, const struct path_event *event,
                         struct path_candidate *candidates, size_t count)
{
    const struct path_candidate *used = path_used(path);
    bool kept[PATH_CANDIDATES_MAX] = {false};
    for (size_t room = 0; room < PATH_HEARD_MAX; room++) {
        const struct path_candidate *next = NULL;
        for (size_t j = 0; j < path->candidate_count; j++) {
            const struct path_candidate *candidate = &path->candidates[j];
            if (kept[j] || path_mailbox_class(candidate->class) ||
                !(candidate->heard || candidate == used) || is_named(candidate, event))
                continue;
            if (next == NULL || candidate == used ||
                (next != used && ppn_before(next->proven_at, candidate->proven_at)))
                next = candidate;
        }
        if (next == NULL)
            break;
        kept[next - path->candidates] = true;
        candidates[count] = *next;
        candidates[count++].heard = true;
    }
    return count;
}

enum ppn_error path_take_candidates(struct path *path, struct ppn_instant now,
                                    const struct path_event *event)
{
    struct path_candidate candidates[PATH_CANDIDATES_MAX];
    size_t count = 0, relays = 0, bridged = 0;
    for (size_t i = 0; i < event->candidates.count; i++) {
        relays += event->candidates.list[i].class == PATH_RELAY;
        bridged += event->candidates.list[i].class > PATH_RELAY;
    }
    if (relays > PATH_RELAYS_MAX || bridged > PATH_BRIDGES_MAX ||
        event->candidates.count - relays - bridged > PPN_ENDPOINTS_MAX)
        return PPN_ERROR_INVALID;
    for (size_t i = 0; i < event->candidates.count; i++) {
        const struct path_endpoint *named = &event->candidates.list[i];
        bool twice = false;
        for (size_t j = 0; j < count; j++)
            twice = twice || matches(&candidates[j], named);
        if (twice || named->endpoint.port == 0)
            continue;
        candidates[count] = new_candidate(named, now);
        for (size_t j = 0; j < path->candidate_count; j++) {
            if (!matches(&path->candidates[j], named))
                continue;
            candidates[count] = path->candidates[j];
            candidates[count].class = named->class;
            candidates[count].heard = false;
        }
        count++;
    }
    count = keep_heard(path, event, candidates, count);
    PPN_ASSERT(count <= PATH_CANDIDATES_MAX);
    memcpy(path->candidates, candidates, count * sizeof(candidates[0]));
    path->candidate_count = count;
    path->behind_nat = event->candidates.behind_nat;
    return PPN_OK;
}

/* Copies the state of another candidate that has the same endpoint. */
static void inherit(struct path_candidate *candidate, const struct path_candidate *from)
{
    struct path_candidate own = *candidate;
    *candidate = *from;
    candidate->class = own.class;
    candidate->heard = false;
    candidate->relay = own.relay;
    candidate->bind = own.bind;
    candidate->bound = own.bound;
    candidate->bind_misses = own.bind_misses;
}

void path_mailbox(struct path *path, struct path_candidate *candidate, uint16_t port,
                  struct ppn_instant now)
{
    PPN_ASSERT(path_mailbox_class(candidate->class));
    candidate->bind.waiting = false;
    candidate->bound = candidate->proven = false;
    candidate->ping.waiting = false;
    candidate->ping.at = PPN_NEVER;
    candidate->endpoint.port = port;
    candidate->bind.at = ppn_after(now, ppn_ms(port == 0 ? PATH_PING_SPARE_MS : 0));
    /* Before the mailbox was known, its endpoint may have been mistaken for one of the peer's
     * own. */
    struct path_candidate *twin = NULL;
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *other = &path->candidates[i];
        if (!path_mailbox_class(other->class) && other->heard &&
            ppn_endpoint_equal(&other->endpoint, &candidate->endpoint))
            twin = other;
    }
    if (twin == NULL)
        return;
    inherit(candidate, twin);
    size_t after = path->candidate_count - (size_t)(twin - path->candidates) - 1;
    memmove(twin, twin + 1, after * sizeof(*twin));
    path->candidate_count--;
}

/* Finds a relay at this address whose mailbox is not known yet. `from` is most likely that
 * mailbox. */
static struct path_candidate *relay_unknown(struct path *path, const struct ppn_endpoint *from)
{
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *candidate = &path->candidates[i];
        if (path_mailbox_class(candidate->class) && candidate->endpoint.port == 0 &&
            memcmp(candidate->relay.address, from->address, sizeof(from->address)) == 0)
            return candidate;
    }
    return NULL;
}

/* When there is no room, this replaces one that is not proven, else the one that was proven longest
 * ago, but never the one in use. */
struct path_candidate *path_heard_candidate(struct path *path, const struct ppn_endpoint *from,
                                            struct ppn_instant now)
{
    struct path_candidate *oldest = NULL;
    size_t count = 0;
    if (from->port == 0)
        return NULL;
    for (size_t i = 0; i < path->candidate_count; i++) {
        if (ppn_endpoint_equal(&path->candidates[i].endpoint, from))
            return &path->candidates[i];
    }
    if (relay_unknown(path, from) != NULL)
        return NULL;
    for (size_t i = 0; i < path->candidate_count; i++) {
        struct path_candidate *old = &path->candidates[i];
        if (!old->heard)
            continue;
        count++;
        if (old == path_used(path))
            continue;
        if (oldest == NULL || (oldest->proven && !old->proven) ||
            (oldest->proven == old->proven && ppn_before(old->proven_at, oldest->proven_at)))
            oldest = old;
    }
    if (count < PATH_HEARD_MAX)
        oldest = &path->candidates[path->candidate_count++];
    PPN_ASSERT(oldest != NULL && path->candidate_count <= PATH_CANDIDATES_MAX);
    /* An address on the loopback belongs to a bridge (src/wg/bridge). */
    bool bridged = ppn_address_is_loopback4(from->address);
    const struct path_endpoint named = {.class = bridged ? PATH_TCP : PATH_PUNCHED,
                                        .endpoint = *from};
    *oldest = new_candidate(&named, now);
    oldest->heard = true;
    return oldest;
}

enum path_state path_state(const struct path *path)
{
    enum path_state state = PATH_UNANSWERED;
    for (size_t i = 0; i < path->candidate_count; i++) {
        const struct path_candidate *candidate = &path->candidates[i];
        if (candidate->proven)
            return PATH_PROVEN;
        if (!path_mailbox_class(candidate->class) && candidate->misses < PATH_UNANSWERED_MISSES)
            state = PATH_PROBING;
    }
    return state;
}

int32_t path_loss_per_mille(const struct path_candidate *candidate)
{
    if (candidate->outcome_count == 0)
        return -1;
    uint32_t answered = (uint32_t)__builtin_popcountll(candidate->outcomes);
    return (int32_t)(1000 - 1000 * answered / candidate->outcome_count);
}

enum path_status path_candidate_status(const struct path *path,
                                       const struct path_candidate *candidate)
{
    if (candidate->proven && candidate == path_current(path))
        return PATH_USED;
    if (candidate->proven)
        return path_candidate_mtu(candidate) == 1 ? PATH_SMALL_MTU : PATH_SPARE;
    bool rests = !candidate->ping.waiting && candidate->ping.at.ns == PPN_NEVER.ns;
    if (path_mailbox_class(candidate->class))
        rests = rests && !candidate->bind.waiting && candidate->bind.at.ns == PPN_NEVER.ns;
    if (rests)
        return PATH_RESTING;
    if (path_mailbox_class(candidate->class) && !candidate->bound) {
        if (candidate->bind_misses > 0)
            return PATH_NO_RELAY;
        if (candidate->endpoint.port == 0 && candidate->asked > 0 && !candidate->bind.waiting)
            return PATH_NO_MAILBOX;
    }
    if (path_mailbox_class(candidate->class) && candidate->bound)
        return PATH_PEER_AWAY;
    return candidate->answered > 0 ? PATH_LOST : PATH_SILENT;
}
