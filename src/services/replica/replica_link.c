// SPDX-License-Identifier: ISC
#include "services/replica/replica_link.h"

#include <sodium.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "node/peers/peers.h"
#include "node/pool/too_old.h"
#include "node/transfer/transfer.h"

enum { TABLES_SHARE = 8, TABLES_MIN_BYTES = 16 << 20 };
enum { CHECKSUMS_SHARE = 512, CHECKSUMS_MIN_BYTES = 1 << 20 };

_Static_assert(WIRE_REPLICA_MAX + 0 <= WIRE_OPAQUE_MAX, "a message fits a frame");
_Static_assert(REPLICA_POINT_SIZE + 0 == PPN_REQUEST_ID_SIZE, "a point is an id");

int64_t node_replica_now_ms(void)
{
    return ppn_to_ms(ppn_ns(os_clock_boottime().ns));
}

uint64_t node_replica_seed(void)
{
    uint64_t seed;
    randombytes_buf(&seed, sizeof(seed));
    return seed;
}

void node_replica_send(const struct node_flows *flows, const struct ppn_node_id *to,
                       const struct wire_replica *message)
{
    static uint8_t bytes[WIRE_REPLICA_MAX];
    if (node_member_is_too_old(flows->pool, to))
        return;

    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_replica_encode(message, &writer);
    PPN_ASSERT(error == PPN_OK);
    struct wire_peer_frame frame = {
        .kind = WIRE_PEER_REPLICA, .batched = message->routine, .replica = ppn_written(&writer)};
    enum ppn_error repeated_later = node_peers_send(flows->peers, to, &frame);
    (void)repeated_later;
}

struct ppn_hash node_replica_key(enum node_replica_file file, const struct ppn_request_id *vm,
                                 const struct replica_point *point)
{
    static const char *const purposes[] = {"replica-increment", "replica-pack", "replica-sums"};
    struct ppn_request_id id = file == NODE_REPLICA_CHECKSUMS ? *vm : node_replica_point_id(point);
    return node_transfer_key(purposes[file], &id, 0);
}

struct ppn_hash node_replica_log_key(const struct ppn_request_id *vm, uint64_t log)
{
    return node_transfer_key("replica-log", vm, (uint32_t)log);
}

struct replica_point node_replica_point(const struct ppn_request_id *id)
{
    struct replica_point point;
    memcpy(point.bytes, id->bytes, sizeof(point.bytes));
    return point;
}

struct ppn_request_id node_replica_point_id(const struct replica_point *point)
{
    struct ppn_request_id id;
    memcpy(id.bytes, point->bytes, sizeof(id.bytes));
    return id;
}

uint64_t node_replica_increment_max(uint64_t disk_bytes)
{
    return disk_bytes + disk_bytes / TABLES_SHARE + TABLES_MIN_BYTES;
}

uint64_t node_replica_table_max(uint64_t disk_bytes)
{
    return disk_bytes / CHECKSUMS_SHARE + CHECKSUMS_MIN_BYTES;
}

void node_replica_log_step(const char *vm, const char *step, bool usual)
{
    ppn_log(usual ? PPN_LOG_DEBUG : PPN_LOG_INFO, "copy-step", "step=%s vm=%s", step, vm);
}
