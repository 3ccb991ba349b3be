// SPDX-License-Identifier: ISC
/* Increments that are good, out of turn, or bad. */

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "target_rig.h"

static void follows_the_guest(void)
{
    guest_writes(100, 10, false);
    guest_writes(BLOCK, (size_t)2 * BLOCK, true); /* over the base image */
    guest_writes((uint64_t)2 * MIB, BLOCK, true); /* over its own data */
    guest_writes(DISK_BYTES - 1, 1, false);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_CHANGES)) == PPN_OK);
    replica_is_true();
    CHECK(vm_host_usage(target.host).disk_bytes == DISK_BYTES - status().used_bytes);
}

static void changes_its_size(void)
{
    struct ppn_request_id point = status().origin.point;
    guest_resizes((uint64_t)3 * DISK_BYTES + 512);
    guest_writes((uint64_t)3 * DISK_BYTES, 512, false);
    struct vm_replica_increment increment = send_increment(VM_REPLICA_APPLY_CHANGES);
    CHECK(apply(increment) == PPN_ERROR_INVALID && at_point(&point)); /* without the new record */
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
    replica_is_true();

    guest_resizes(DISK_BYTES);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
    replica_is_true();
}

static void takes_a_pack_alone(void)
{
    struct ppn_hash before = status().pack_hash;
    struct vm_replica_increment increment = {
        .kind = VM_REPLICA_APPLY_CHANGES, .from = target.origin.point, .has_pack = true};
    target.origin.point.bytes[15]++;
    increment.origin = target.origin;
    memcpy(target.record.config.name, "shop", sizeof("shop"));
    send_pack();
    CHECK(apply(increment) == PPN_OK);
    target_restart();
    struct ppn_hash after = status().pack_hash;
    CHECK(at_point(&target.origin.point) && !ppn_hash_equal(&before, &after));
    CHECK(strcmp(status().name, "shop") == 0);
}

static ino_t state_file(void)
{
    struct stat about;
    CHECK(stat(replica_file("state.json"), &about) == 0);
    return about.st_ino; /* each write exchanges it for another */
}

static void writes_the_time_rarely(void)
{
    struct vm_replica_origin other = target.origin;
    ino_t file = state_file();
    target.origin.data_unix_ms += 30000;
    CHECK(!vm_replica_confirm(replica(), &target.origin));
    CHECK(status().origin.data_unix_ms == target.origin.data_unix_ms);
    MUST(vm_replica_offer_checksums, replica());
    CHECK(state_file() == file);
    target_restart();
    CHECK(status().origin.data_unix_ms == target.origin.data_unix_ms);

    file = state_file();
    target.origin.data_unix_ms += (int64_t)VM_REPLICA_TIME_WRITE_S * 1000;
    CHECK(!vm_replica_confirm(replica(), &target.origin));
    UNTIL(state_file() != file);

    other.point.bytes[15]++;
    CHECK(vm_replica_confirm(replica(), &other) == PPN_ERROR_CONFLICT);
    other = target.origin;
    other.epoch--;
    CHECK(vm_replica_confirm(replica(), &other) == PPN_ERROR_STALE);
}

/* ---- refusals ---- */

static enum ppn_error refuse(void *context, const struct vm_record *record,
                             struct ppn_failure *failure)
{
    (void)context;
    return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED, "not %s", record->config.name);
}

enum fault {
    OTHER_POINT,
    OLD_EPOCH,
    NOT_ADMITTED,
    NO_QCOW2,
    CUT_DATA,
    WILD_TABLE,
    DATA_FILE,
    SNAPSHOT,
    HUGE_FILE,
    CUT_PACK,
    OTHER_VM,
    OTHER_IMAGE,
    FAULTS
};

static enum ppn_error spoil(enum fault fault, struct vm_replica_increment *increment)
{
    const char *disk = replica_file("in.qcow2"), *pack = replica_file("in.pack");
    uint8_t *changed = fault == OTHER_VM ? target.record.id.bytes + 15
                                         : target.record.config.demand.image_hash.bytes;
    switch (fault) {
    case OTHER_POINT:
        increment->from.bytes[15]++;
        return PPN_ERROR_CONFLICT;
    case OLD_EPOCH:
        increment->origin.epoch--;
        return PPN_ERROR_STALE;
    case NOT_ADMITTED:
        increment->admit = refuse;
        return PPN_ERROR_UNAUTHORIZED;
    case NO_QCOW2:
        flip(disk, 0);
        break;
    case CUT_DATA:
        CHECK(truncate(disk, (off_t)file_size(disk) - 1) == 0);
        break;
    case WILD_TABLE:
        flip(disk, (3 * BLOCK) + 3); /* in the first entry of the L1 table */
        break;
    case DATA_FILE:
        CHECK(
            RUN("qemu-img", "create", "-q", "-f", "qcow2", "-o", "data_file=data.raw", disk, "8M"));
        break;
    case SNAPSHOT:
        CHECK(RUN("qemu-img", "snapshot", "-c", "old", "increment.qcow2"));
        CHECK(RUN("cp", "increment.qcow2", disk));
        break;
    case HUGE_FILE:
        CHECK(truncate(disk, (off_t)1024 * MIB) == 0);
        break;
    case CUT_PACK:
        CHECK(truncate(pack, (off_t)file_size(pack) - 1) == 0);
        break;
    case OTHER_VM:
    case OTHER_IMAGE:
    case FAULTS:
        *changed ^= 1;
        write_pack(pack);
        *changed ^= 1;
        break;
    }
    return PPN_ERROR_INVALID;
}

static void keeps_its_state_against_bad_increments(void)
{
    struct ppn_request_id point = status().origin.point;
    CHECK(RUN("cp", "truth.raw", "before.raw"));
    guest_writes(0, (size_t)2 * BLOCK, false);
    struct vm_replica_increment good = send_increment(VM_REPLICA_APPLY_CHANGES);
    CHECK(RUN("cp", "increment.qcow2", "good.qcow2"));
    good.has_pack = true;
    for (enum fault fault = 0; fault < FAULTS; fault++) {
        struct vm_replica_increment increment = good;
        CHECK(RUN("cp", "good.qcow2", replica_file("in.qcow2")));
        send_pack();
        enum ppn_error expected = spoil(fault, &increment);
        CHECK(apply(increment) == expected && at_point(&point));
        CHECK(!os_file_exists(replica_file("in.qcow2")) &&
              !os_file_exists(replica_file("next.qcow2")));
    }

    /* A new owner's full increment does not destroy the old state either, until it is complete. */
    target.origin.epoch++;
    struct vm_replica_increment full = send_increment(VM_REPLICA_APPLY_FULL);
    enum ppn_error expected = spoil(CUT_DATA, &full);
    CHECK(apply(full) == expected && at_point(&point) && status().origin.epoch == 2);
    MUST(vm_replica_check, replica());
    CHECK(replica_equals("before.raw"));
    CHECK(apply(send_increment(VM_REPLICA_APPLY_FULL)) == PPN_OK && status().origin.epoch == 3);
    replica_is_true();
}

static void is_removed_in_a_step(void)
{
    struct vm_replica_increment increment = send_increment(VM_REPLICA_APPLY_CHANGES);
    rig.ended = false;
    vm_replica_apply(replica(), &increment, rig_done, NULL);
    while (!os_file_exists(replica_file("next.qcow2")))
        os_loop_turn(rig.loop);
    CHECK(!vm_replica_remove(replica(), &rig.failure) && rig_outcome() == PPN_ERROR_CANCELLED);
    CHECK(!vm_replicas_at(target.replicas, 0) && !os_file_exists(replica_file("")));
    CHECK(!vm_host_uses_image(target.host, &target.record.config.demand.image_hash));
    CHECK(vm_host_usage(target.host).disk_bytes == 0);
}

void test_increments(void)
{
    start_over();
    replica_is_true();
    follows_the_guest();
    changes_its_size();
    takes_a_pack_alone();
    writes_the_time_rarely();
    keeps_its_state_against_bad_increments();
    is_removed_in_a_step();
}
