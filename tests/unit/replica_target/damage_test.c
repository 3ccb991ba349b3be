// SPDX-License-Identifier: ISC
/* Each kind of damage is detected, prevents a start from the replica, and is repaired. */

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "target_rig.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_private.h"
#include "vm/replica/vm_replica_steps.h"

static const struct vm_promotion promotion = {.isolation = PPN_ISOLATION_TCG};

enum how { FLIP, CUT, REMOVE };
static const struct damage {
    char file[16]; /* "": the base image */
    enum how how;
    int32_t offset; /* below 0: from the end */
    enum vm_replica_apply_kind repair;
} damages[] = {
    {"disk.qcow2", FLIP, -1, VM_REPLICA_APPLY_RESYNC},
    {"disk.qcow2", CUT, -100, VM_REPLICA_APPLY_RESYNC},
    {"disk.qcow2", FLIP, (3 * BLOCK) + 3, VM_REPLICA_APPLY_FULL}, /* the L1 table */
    {"disk.qcow2", FLIP, 29, VM_REPLICA_APPLY_RESYNC},            /* the size of the disk */
    {"disk.qcow2", REMOVE, 0, VM_REPLICA_APPLY_FULL},
    {"pack", FLIP, -100, VM_REPLICA_APPLY_RESYNC},
    {"sums", FLIP, VM_CHECKSUMS_HEADER, VM_REPLICA_APPLY_RESYNC},
    {"sums", REMOVE, 0, VM_REPLICA_APPLY_RESYNC},
    {"", FLIP, 5, VM_REPLICA_APPLY_RESYNC},
};

static void inflict(const struct damage *damage)
{
    const char *path = damage->file[0] ? replica_file(damage->file) : "base.raw";
    int64_t offset = damage->offset + (damage->offset < 0 ? (int64_t)file_size(path) : 0);
    if (damage->how == FLIP)
        flip(path, (uint64_t)offset);
    else
        CHECK((damage->how == CUT ? truncate(path, offset) : unlink(path)) == 0);
}

static void is_not_started(enum ppn_error expected)
{
    CHECK(STEP(vm_replica_promote, replica(), &promotion) == expected);
    CHECK(!vm_arrival_find(target.host, &target.record.id) && status().problem[0]);
}

static void notices_and_heals(const struct damage *damage, bool by_itself)
{
    struct ppn_request_id point = target.origin.point;
    uint32_t changes = target.changes;
    inflict(damage);
    if (by_itself) {
        target_restart();
        UNTIL(status().state == VM_REPLICA_DAMAGED);
    }
    is_not_started(PPN_ERROR_CORRUPT);
    CHECK(status().state == VM_REPLICA_DAMAGED && target.changes > changes);
    CHECK(vm_replica_confirm(replica(), &target.origin) == PPN_ERROR_CONFLICT);
    target_restart();
    struct vm_replica_status damaged = status();
    CHECK(damaged.state == VM_REPLICA_DAMAGED &&
          !ppn_request_id_equal(&damaged.origin.point, &point));

    if (damage->repair == VM_REPLICA_APPLY_FULL)
        CHECK(STEP(vm_replica_offer_checksums, replica()) == PPN_ERROR_NOT_FOUND);
    struct vm_replica_increment repair = send_increment(damage->repair);
    /* Its checksums match now, but it is still not a state of the VM. */
    CHECK(STEP(vm_replica_check, replica()) == PPN_ERROR_CORRUPT);
    CHECK(apply(repair) == PPN_OK);
    replica_is_true();
}

/* The increment changes the stamp, and must not make the damage look like PPN's own write. */
static void notices_damage_under_an_increment(void)
{
    inflict(&damages[0]);
    guest_writes(0, 1, false);
    enum ppn_error error = apply(send_increment(VM_REPLICA_APPLY_CHANGES));
    CHECK((error == PPN_OK || error == PPN_ERROR_CONFLICT) && status().scrubbed_unix_ms == 0);
    is_not_started(PPN_ERROR_CORRUPT);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_CHANGES)) == PPN_ERROR_CONFLICT);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
}

/* A failing disk changes no time of a file. */
static void rot(int64_t scrubbed_ago_s)
{
    struct vm_replica_job job = {0};
    struct vm_work work = {.data = (uint8_t *)&job};
    target_restart();
    inflict(&damages[0]);
    vm_replica_fill_job(replica(), &job);
    memcpy(work.directory, replica()->script.directory, sizeof(work.directory));
    CHECK(!vm_replica_work_read_stamp(&work));
    memcpy(replica()->facts.stamp, job.stamp, sizeof(job.stamp));
    replica()->facts.scrubbed_unix_ms = os_clock_wall().unix_ms - (scrubbed_ago_s * 1000);
}

static void notices_rot(void)
{
    rot(VM_REPLICA_SCRUB_S);
    UNTIL(status().state == VM_REPLICA_DAMAGED);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
    rot(0);
    is_not_started(PPN_ERROR_CORRUPT);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
}

static void is_good_again_when_its_image_is_back(void)
{
    int64_t time = status().origin.data_unix_ms;
    CHECK(rename("base.raw", "away.raw") == 0);
    is_not_started(PPN_ERROR_CORRUPT);
    CHECK(strstr(status().problem, "base image") && strstr(status().problem, "missing"));
    CHECK(STEP(vm_replica_offer_checksums, replica()) == PPN_ERROR_NOT_FOUND);
    CHECK(rename("away.raw", "base.raw") == 0);
    target_restart();
    UNTIL(status().state == VM_REPLICA_GOOD);
    CHECK(status().origin.data_unix_ms == time && replica_equals("truth.raw"));
}

static void does_not_vouch_for_an_image_that_was_damaged_before(void)
{
    struct vm_replica *opened = NULL;
    flip("base.raw", BASE_BYTES - 1);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_FULL)) != PPN_OK);
    CHECK(!vm_replica_remove(replica(), &rig.failure));
    UNTIL(
        !vm_replica_open(target.replicas, &target.record.id, &target.record.config, &opened, NULL));
    CHECK(apply(send_increment(VM_REPLICA_APPLY_FULL)) == PPN_ERROR_CORRUPT);
    is_not_started(PPN_ERROR_CORRUPT);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
    replica_is_true();
}

/* No block of a resync can cover that. The flipped bytes are the magic, and the number of snapshots, which only QEMU reads. */
static void gives_up_an_image_that_cannot_be_opened(void)
{
    static const uint64_t offsets[] = {0, 60};
    CHECK(target.ruined_images == 0);
    target.base_format = IMAGE_QCOW2;
    for (uint32_t i = 0; i < 2; i++) {
        CHECK(RUN("qemu-img", "convert", "-O", "qcow2", "base.good", "base.raw"));
        flip("base.raw", offsets[i]);
        is_not_started(PPN_ERROR_CORRUPT);
        CHECK(STEP(vm_replica_offer_checksums, replica()) == PPN_ERROR_NOT_FOUND);
        CHECK(apply(send_increment(VM_REPLICA_APPLY_FULL)) == PPN_ERROR_CORRUPT);
        CHECK(target.ruined_images == i + 1);
    }
    target.base_format = IMAGE_RAW;
    CHECK(RUN("cp", "base.good", "base.raw"));
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
    replica_is_true();
}

static void takes_no_damaged_record_for_a_newer_one(void)
{
    target_stop();
    CHECK(RUN("sed", "-i", "s/\"version\": 1/\"version\": 9/", replica_file("pack")));
    target_start();
    CHECK(status().state == VM_REPLICA_DAMAGED && !status().record);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
}

static void restart_with_state(const char *text)
{
    target_stop();
    CHECK(!os_file_replace(replica_file("state.json"), ppn_slice(text, strlen(text)), 0600, NULL));
    target_start();
}

static void keeps_what_it_cannot_read(void)
{
    struct vm_replica *opened = NULL;
    restart_with_state("{\"version\": 1");
    CHECK(status().state == VM_REPLICA_UNREADABLE && strcmp(status().name, "web") == 0);
    CHECK(vm_host_uses_image(target.host, &target.record.config.demand.image_hash));
    CHECK(vm_replica_remove(replica(), NULL) == PPN_ERROR_REFUSED);
    is_not_started(PPN_ERROR_CORRUPT);
    CHECK(STEP(vm_replica_offer_checksums, replica()) == PPN_ERROR_NOT_FOUND);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_FULL)) == PPN_OK);
    replica_is_true();

    struct vm_replica_increment full = send_increment(VM_REPLICA_APPLY_FULL);
    write_random(replica_file("next.qcow2"), 0, 1);
    restart_with_state("{\"version\": 9}");
    CHECK(RUN("cp", "-a", replica_file(""), "newer"));
    CHECK(status().state == VM_REPLICA_NEWER && apply(full) == PPN_ERROR_VERSION);
    CHECK(vm_replica_open(target.replicas, &target.record.id, &target.record.config, &opened,
                          NULL) == PPN_ERROR_VERSION);
    CHECK(vm_replica_remove(replica(), NULL) == PPN_ERROR_REFUSED);
    is_not_started(PPN_ERROR_VERSION);
    target_restart();
    CHECK(RUN("diff", "-r", replica_file(""), "newer"));
}

/* The scrub would make the checksums at once, so it is told that another replica has the turn. */
static void adopt(void)
{
    static struct vm_replica other;
    start_over();
    struct vm_replica_increment full = send_increment(VM_REPLICA_APPLY_FULL);
    full.defers_checksums = true;
    CHECK(apply(full) == PPN_OK);
    target_restart();
    target.replicas->scrubbing = &other;
    guest_writes((uint64_t)2 * MIB, 1, false);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_CHANGES)) == PPN_OK);
    CHECK(replica()->facts.checksums_missing);
}

static void starts_before_it_has_its_checksums(void)
{
    adopt();
    MUST(vm_replica_promote, replica(), &promotion);
    CHECK(replica()->facts.checksums_missing && replica_equals("truth.raw"));
    vm_arrival_discard(vm_arrival_find(target.host, &target.record.id));
    target.replicas->scrubbing = NULL;
    UNTIL(!replica()->facts.checksums_missing && !status().busy);
    MUST(vm_replica_check, replica());
    rot(0);
    is_not_started(PPN_ERROR_CORRUPT);
}

/* Only the source can detect such a change, so the replica must not keep its old point. */
static void is_resynced_if_changed_before_it_has_its_checksums(void)
{
    adopt();
    inflict(&damages[0]);
    CHECK(apply(send_increment(VM_REPLICA_APPLY_CHANGES)) == PPN_ERROR_CONFLICT);
    target.replicas->scrubbing = NULL;
    CHECK(apply(send_increment(VM_REPLICA_APPLY_RESYNC)) == PPN_OK);
    replica_is_true();
}

void test_damage(void)
{
    for (size_t i = 0; i < sizeof(damages) / sizeof(damages[0]); i++) {
        printf("damage %zu\n", i);
        if (i == 0 || i == 3)
            start_over();
        notices_and_heals(&damages[i], i % 2 == 0);
    }
    start_over();
    notices_damage_under_an_increment();
    notices_rot();
    is_good_again_when_its_image_is_back();
    does_not_vouch_for_an_image_that_was_damaged_before();
    gives_up_an_image_that_cannot_be_opened();
    takes_no_damaged_record_for_a_newer_one();
    keeps_what_it_cannot_read();
    starts_before_it_has_its_checksums();
    is_resynced_if_changed_before_it_has_its_checksums();
}
