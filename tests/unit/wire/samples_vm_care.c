// SPDX-License-Identifier: ISC

/* The samples of the messages about a VM's owner, moves, replicas, leases, keys and metrics. */

#include <stdio.h>
#include <string.h>

#include "lib/base/step.h"
#include "pool/wire/keys.h"
#include "pool/wire/ownership.h"
#include "pool/wire/vm.h"
#include "samples.h"
#include "services/failover/core/lease_codec.h"
#include "services/monitor/core/metrics_codec.h"
#include "services/move/core/move_codec.h"
#include "vm/replica/core/replica_codec.h"

static uint8_t scratch[PPN_FRAME_MAX + 4096];
static uint8_t filler[PPN_FRAME_MAX];

static struct ppn_writer start(void)
{
    return ppn_writer(scratch, sizeof(scratch));
}

static enum ppn_error decode_move(struct ppn_slice bytes)
{
    static struct wire_move message;
    return wire_move_decode(bytes, &message);
}

static enum ppn_error decode_move_row(struct ppn_slice bytes)
{
    struct wire_move_row row;
    return wire_move_row_decode(bytes, &row);
}

static void add_moves(struct samples *samples, bool maximal)
{
    static struct wire_move message;
    message = (struct wire_move){
        .params = {.vm = {{1}}, .target = {{2}}, .may_restart = true},
        .grant.record = {.vm = {{1}}, .epoch = 2, .node = {{2}}, .from = {{3}}, .issuer = {{3}}},
        .vm = {ppn_slice(filler, maximal ? WIRE_MOVE_RECORD_MAX : 20), UINT64_MAX, 1, true, true},
        .point = {{4}},
        .machine = ppn_slice(filler, maximal ? WIRE_MOVE_MACHINE_MAX : 8),
        .plan = {.way = MOVE_WAY_RESTART, .note_count = maximal ? MOVE_NOTES_MAX : 1},
        .task = ppn_slice(filler, maximal ? WIRE_MOVE_TASK_MAX : 0),
        .status = {MOVE_STATE_FAILED, 1, true, .failure = {PPN_ERROR_NO_SPACE, "full"}}};
    message.status.failure.advice = PPN_NEXT(EMPTY_TRASH, "attic");
    for (uint32_t i = 0; i < message.plan.note_count; i++) {
        memset(message.plan.notes[i], 'n', maximal ? MOVE_NOTE_MAX : 4);
        memset(message.plan.note_advice[i].text, 'a', maximal ? PPN_PACKED_ADVICE_MAX : 0);
    }
    for (unsigned i = 0; i <= (unsigned)WIRE_MOVE_STATUS + MOVE_ORDER_ABORT; i++) {
        struct ppn_writer writer = start();
        char name[24];
        message.kind = i <= WIRE_MOVE_STATUS ? i : WIRE_MOVE_ORDER;
        message.order.kind = i <= WIRE_MOVE_STATUS ? MOVE_ORDER_OFFER : i - WIRE_MOVE_STATUS;
        (void)snprintf(name, sizeof(name), "message-%u", i);
        enum ppn_error error = wire_move_encode(&message, &writer);
        if (!maximal || ppn_written(&writer).size > WIRE_MOVE_TASK_MAX)
            samples_add(samples, "move", name, maximal, decode_move, error, ppn_written(&writer));
    }
    struct wire_move_row row = {message.grant, message.vm, {.layers = 1, .promised = true}};
    struct ppn_writer writer = start();
    enum ppn_error error = wire_move_row_encode(&row, &writer);
    samples_add(samples, "move", "row", maximal, decode_move_row, error, ppn_written(&writer));
}

static enum ppn_error decode_lease(struct ppn_slice bytes)
{
    struct lease_message message;
    return wire_lease_decode(bytes, &message);
}

static enum ppn_error decode_lease_row(struct ppn_slice bytes)
{
    struct lease_row row;
    return wire_lease_row_decode(bytes, &row);
}

static void add_leases(struct samples *samples, bool maximal)
{
    uint64_t number = maximal ? UINT64_MAX : 1;
    struct lease lease = {{{1}},  number, number, {{1}}, {{2}}, {{3}}, maximal ? number : 0,
                          maximal};
    struct lease_message message = {LEASE_VOTE, lease, number,  {maximal ? INT64_MAX : 1},
                                    number,     true,  maximal, maximal};
    uint8_t bytes[WIRE_LEASE_MAX];
    struct ppn_writer writer = ppn_writer(bytes, sizeof(bytes));
    enum ppn_error error = wire_lease_encode(&message, &writer);
    samples_add(samples, "lease", "message", maximal, decode_lease, error, ppn_written(&writer));
    writer = ppn_writer(bytes, sizeof(bytes));
    error = wire_lease_row_encode(&(struct lease_row){lease, true, true}, &writer);
    samples_add(samples, "lease", "row", maximal, decode_lease_row, error, ppn_written(&writer));
}

static enum ppn_error decode_keys(struct ppn_slice bytes)
{
    static struct keys_message message;
    return wire_keys_decode(bytes, &message);
}

static enum ppn_error decode_keys_stored(struct ppn_slice bytes)
{
    static struct keys_stored stored;
    return wire_keys_stored_decode(bytes, &stored);
}

static void add_keys(struct samples *samples, bool maximal)
{
    uint64_t number = maximal ? UINT64_MAX : 1;
    uint32_t count = maximal ? KEYS_MEMBERS_MAX : 1,
             fingerprint = maximal ? KEYS_FINGERPRINT_MAX : 1;
    struct keys_settings settings = {.revision = number,
                                     .named_count = maximal ? KEYS_NAMED_MAX : 1};
    struct keys_message message = {.status = {.settings = settings,
                                              .session = number,
                                              .has_count = count,
                                              .verdict_count = count},
                                   .fingerprint = fingerprint,
                                   .sent_count = count};
    struct keys_stored stored = {.settings = settings, .count = count, .confirmed = true};
    stored.history.count = message.history.count = maximal ? KEYS_HISTORY_MAX : 1;
    stored.policy = (struct attest_policy){.pin_count = maximal ? ATTEST_MACHINES_MAX : 1,
                                           .release_count = maximal ? ATTEST_RELEASES_MAX : 1,
                                           .device_count = maximal ? ATTEST_DEVICES_MAX : 1};
    message.attests = true;
    message.attestation =
        (struct keys_attestation){.policy = stored.policy,
                                  .challenge = number,
                                  .has_evidence = true,
                                  .evidence = {.boot.event_count = maximal ? ATTEST_EVENTS_MAX : 1,
                                               .quote_size = maximal ? ATTEST_QUOTE_MAX : 1}};
    for (uint32_t i = 0; i < count; i++) {
        message.status.has[i] = message.status.verdicts[i].session = number;
        stored.members[i] = (struct keys_stored_member){.id = {{(uint8_t)i}},
                                                        .fingerprint = fingerprint,
                                                        .wrong_fingerprint = fingerprint,
                                                        .wrong_count = 1};
    }
    struct ppn_writer writer = ppn_writer(scratch, WIRE_KEYS_MAX);
    enum ppn_error error = wire_keys_encode(&message, &writer);
    samples_add(samples, "keys", "message", maximal, decode_keys, error, ppn_written(&writer));
    writer = ppn_writer(scratch, WIRE_KEYS_MAX);
    error = wire_keys_stored_encode(&stored, &writer);
    samples_add(samples, "keys", "stored", maximal, decode_keys_stored, error,
                ppn_written(&writer));
}

static enum ppn_error decode_grant(struct ppn_slice bytes)
{
    struct ppn_vm_grant grant;
    return wire_vm_grant_decode(bytes, &grant);
}

static enum ppn_error decode_owners_want(struct ppn_slice bytes)
{
    struct wire_owners_want want;
    return wire_owners_want_decode(bytes, &want);
}

static enum ppn_error decode_owners(struct ppn_slice bytes)
{
    static struct wire_owners owners;
    return wire_owners_decode(bytes, &owners);
}

static void add_ownership(struct samples *samples, bool maximal)
{
    static struct wire_owners owners;
    struct wire_owners_want want = {.ask_back = maximal};
    struct ppn_vm_grant grant = {
        .record = {.epoch = maximal ? UINT64_MAX : 2,
                   .node = {{1}},
                   .from = {{2}},
                   .requester = {{3}},
                   .home = {{2}},
                   .number = maximal ? UINT8_MAX : 2,
                   .attempt = maximal ? PPN_ATTEMPT_MAX : 1,
                   .granted_unix_ms = INT64_MAX,
                   .extension_size = maximal ? PPN_OWNERSHIP_EXTENSION_MAX : 0,
                   .issuer = {{3}},
                   .ended_unix_ms = maximal ? INT64_MAX : 0},
        .assignment = {.owner = {{3}}, .attempt = PPN_ATTEMPT_MAX}};
    struct ppn_writer writer = ppn_writer(scratch, WIRE_VM_GRANT_MAX);
    enum ppn_error error = wire_vm_grant_encode(&grant, &writer);
    samples_add(samples, "ownership", "grant", maximal, decode_grant, error, ppn_written(&writer));
    memset(want.digests, maximal ? 0xff : 0, sizeof(want.digests));
    writer = start();
    error = wire_owners_want_encode(&want, &writer);
    samples_add(samples, "ownership", "want", maximal, decode_owners_want, error,
                ppn_written(&writer));
    owners.count = maximal ? WIRE_OWNERSHIP_BATCH_RECORDS : 1;
    for (uint32_t i = 0; i < owners.count; i++)
        owners.records[i] = grant.record;
    writer = start();
    error = wire_owners_encode(&owners, &writer);
    samples_add(samples, "ownership", "owners", maximal, decode_owners, error,
                ppn_written(&writer));
}

static enum ppn_error decode_replica(struct ppn_slice bytes)
{
    struct wire_replica message;
    return wire_replica_decode(bytes, &message);
}

static enum ppn_error decode_replica_row(struct ppn_slice bytes)
{
    struct wire_replica_row row;
    return wire_replica_row_decode(bytes, &row);
}

static void add_replicas(struct samples *samples, bool maximal)
{
    struct wire_replica message = {
        .order = {REPLICA_UPDATE, 1, UINT64_MAX, 7, {{1}}, {{2}}, 30000},
        .state = {REPLICA_FAILED,
                  3,
                  7,
                  {{1}},
                  true,
                  {PPN_ERROR_NO_SPACE, "full", {.next = {PPN_ACTION_EMPTY_TRASH, {"attic"}}}},
                  .age_ms = 5000},
        .listed = ppn_slice(filler, maximal ? WIRE_REPLICA_VM_MAX : 20),
        .timeline = {.epoch = 1, .count = 2, .ends = {{5, 1}, {6, 9}}},
        .has_pack = true};
    struct wire_replica_row row = {
        .epoch = 2, .peer_count = maximal ? REPLICA_PEERS_MAX : 1, .data_unix_ms = 1};
    for (int order = 0; order < 2; order++) {
        struct ppn_writer writer = ppn_writer(scratch, sizeof(scratch));
        message.is_order = order;
        enum ppn_error error = wire_replica_encode(&message, &writer);
        samples_add(samples, "replica", order ? "order" : "state", maximal, decode_replica, error,
                    ppn_written(&writer));
    }
    struct ppn_writer writer = ppn_writer(scratch, sizeof(scratch));
    message.has_snapshots = true;
    message.snapshots = (struct wire_replica_snapshots){
        .ids = ppn_slice(filler,
                         (size_t)PPN_REQUEST_ID_SIZE * (maximal ? WIRE_REPLICA_SNAPSHOTS_MAX : 2)),
        .block = 1024,
        .entry = ppn_slice(filler, maximal ? WIRE_REPLICA_ENTRY_MAX : 20),
        .problem = "full"};
    enum ppn_error error = wire_replica_encode(&message, &writer);
    samples_add(samples, "replica", "snapshots", maximal, decode_replica, error,
                ppn_written(&writer));
    writer = ppn_writer(scratch, sizeof(scratch));
    error = wire_replica_row_encode(&row, &writer);
    samples_add(samples, "replica", "row", maximal, decode_replica_row, error,
                ppn_written(&writer));
}

static union {
    struct metrics_report report;
    uint8_t storage[sizeof(struct metrics_report) + PPN_VMS_MAX * sizeof(struct metrics_vm)];
} metrics;

static enum ppn_error decode_figures(struct ppn_slice bytes)
{
    return wire_metrics_decode(bytes, &metrics.report);
}

static void add_figures(struct samples *samples, bool maximal)
{
    struct metrics_report *report = &metrics.report;
    struct metrics values = metrics_unknown();
    for (uint32_t i = 0; i < (maximal ? METRICS_COUNT : 2); i++) {
        values.now[i] = metric_max(i);
        values.total[i] = METRIC_MAX;
    }
    *report = (struct metrics_report){
        .has_machine = true, .machine.metrics = values, .vm_count = maximal ? PPN_VMS_MAX : 1};
    memset(report->machine.disk_note, 'n', maximal ? METRICS_NOTE_MAX : 3);
    if (maximal)
        report->machine.updates = (struct metrics_updates){UINT32_MAX, UINT32_MAX, INT64_MAX};
    for (uint32_t i = 0; i < report->vm_count; i++)
        report->vms[i] = (struct metrics_vm){.metrics = values};
    struct ppn_writer writer = start();
    enum ppn_error error = wire_metrics_encode(report, &writer);
    samples_add(samples, "figures", "report", maximal, decode_figures, error, ppn_written(&writer));
}

void samples_add_vm_care(struct samples *samples, bool maximal)
{
    add_moves(samples, maximal);
    add_leases(samples, maximal);
    add_keys(samples, maximal);
    add_replicas(samples, maximal);
    add_figures(samples, maximal);
    add_ownership(samples, maximal);
}
