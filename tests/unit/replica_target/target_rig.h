// SPDX-License-Identifier: ISC
#pragma once

/* A target with the real qemu-img and ppn-sums. The source is only a raw file, called the truth,
 * from which each increment is made. The test runs in its own folder, and the target's state is in
 * ./target. */

#include "../vm/move_rig.h"
#include "lib/base/random.h"
#include "vm/increment/vm_checksums.h"
#include "vm/replica/vm_replica.h"

enum { KIB = 1024, MIB = 1024 * KIB, BLOCK = 64 * KIB, BASE_BYTES = MIB, DISK_BYTES = 8 * MIB };

struct target {
    struct vm_host *host;
    struct vm_replicas *replicas;
    struct vm_record record; /* of the source's VM */
    struct ppn_random random;
    struct vm_replica_origin origin; /* of the last increment that was made */
    enum image_format base_format;
    uint32_t ruined_images; /* calls of that hook */
    uint32_t changes;       /* likewise */
};
extern struct target target;

/* Makes the loop and the record, and the base image unless it is there. */
void target_open(void);
void target_close(void);
void target_start(void);
void target_stop(void);
void target_restart(void);

struct vm_replica *replica(void);
struct vm_replica_status status(void);
/* Valid until the fourth call after it. "": the folder. */
const char *replica_file(const char *name);
bool at_point(const struct ppn_request_id *point);

/* Writes random bytes or zeros, and notes the blocks for the next increment. */
void guest_writes(uint64_t offset, size_t size, bool zeros);
void guest_resizes(uint64_t bytes);
/* A pack of target.record: at this path, or where the target expects it. */
void write_pack(const char *path);
void send_pack(void);
/* Puts the files there, and describes them. A resync asks for the sums first. */
struct vm_replica_increment send_increment(enum vm_replica_apply_kind kind);
enum ppn_error apply(struct vm_replica_increment increment);
/* A new source, and a GOOD replica of it with data in its disk. */
void start_over(void);

/* Whether plain qemu-img reads this raw file in the replica's disk. */
bool replica_equals(const char *raw);
/* It is GOOD at the last point, passes `check`, and equals the truth. */
void replica_is_true(void);

void write_random(const char *path, uint64_t offset, size_t size);
void flip(const char *path, uint64_t offset);
uint64_t file_size(const char *path);
/* Waits for ppn-sums; rig.failure has its failure. */
struct vm_checksums_result run_sums(struct vm_checksums_config config);

/* A stop that does not write state.json. */
void crash(void);
/* With ./holder on ext4: restarts the target, which loses everything that has not reached the device. */
void cut_power(void);
/* With ./holder on a tmpfs: fills it with holder/filler. */
void fill_disk(void);

void test_append(const char *part);
void test_sums(uint32_t rounds);
void test_increments(void);
void test_damage(void);
void test_promotion(void);
void test_kills(const char *program, bool all_kinds);
void test_full_disk(void);
void test_redo(void);
void test_power_cuts(void);
void test_log(void);
void test_log_faults(const char *program);
/* In a process of its own, which kills itself after so many turns of its loop. The work is "promote",
 * "replay", "apply", or "finish", which is "apply" with the turns counted from the journal. */
int work_until_killed(const char *work, uint32_t turns);
