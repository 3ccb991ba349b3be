// SPDX-License-Identifier: ISC
/* vm_sync_kill FOLDER source|both|control SEED [RUNTIME]: kills one VM under load, and counts the
 * flushed writes that are missing from its replica. With `both` the target loses power too, and
 * `control` has no write log. RUNTIME, a folder on a tmpfs, makes the VM encrypted.
 *
 * QEMU, the filter, the sender, the receiver, the rounds and the core are the product's. This file
 * stands in for the messages between two daemons. */
#include "sync_kill.h"

#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/random.h"
#include "vm/host/control/vm_write_log.h"
#include "vm/host/operations/vm_growth.h"
#include "vm/replica/core/replica_sync.h"
#include "vm/replica/vm_replica.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_log.h"
#include "vm/replica/vm_replica_private.h"

enum { LOG = 42, TIMEOUT_MS = 120 * 1000, HANGS_AFTER_S = 400, COMMANDS_PER_PHASE = 25 };
enum phase { RESTING, TAKING, CHECKPOINTING, SENDING, APPLYING };

static struct ppn_random dice;
static struct vm_replicas *replicas;
static struct vm_replica *replica;
static struct consumer consumer = {.name = VM_INCREMENT_REPLICA,
                                   .block_bytes = VM_STREAM_ALIGNMENT};
static struct replica_sync core;
static enum phase phase;
static uint32_t rounds;
static struct vm_growth *growth;
static bool logged, dying;

uint64_t draw(uint64_t limit)
{
    return ppn_random_below(&dice, limit);
}

static const char *held(const char *name)
{
    return node_file(&rig.nodes[1], "replicas", name);
}

static void open_target(void)
{
    CHECK(!vm_replicas_open(&(struct vm_replicas_config){.host = rig.nodes[1].host}, &replicas,
                            &rig.failure));
    CHECK(!vm_replica_open(replicas, &rig.spec.id, &rig.spec.config, &replica, &rig.failure));
}

/* ---- one round after the other ---- */

static void must_succeed(void *context, const struct ppn_failure *failure)
{
    (void)context;
    if (failure)
        rig_fail(__FILE__, __LINE__, failure->text);
}

static void on_applied(void *context, const struct ppn_failure *failure)
{
    must_succeed(context, failure);
    consumer.point = consumer.increment.point;
    replica_sync_confirmed(&core);
    phase = RESTING;
    rounds++;
}

static void apply(void)
{
    char path[VM_PATH_MAX + 1];
    struct vm_replica_increment increment = {
        .kind = rounds > 0 ? VM_REPLICA_APPLY_CHANGES : VM_REPLICA_APPLY_FULL,
        .from = consumer.point,
        .origin.point = consumer.increment.point,
        .has_disk = consumer.increment.outcome == VM_INCREMENT_TAKEN,
        .has_pack = rounds == 0};
    (void)snprintf(path, sizeof(path), "%s-%s.in", rig.base, consumer.name);
    CHECK(!increment.has_disk || rename(path, held(VM_REPLICA_IN_DISK)) == 0);
    CHECK(rounds > 0 || RUN("cp", consumer.increment.pack_path, held(VM_REPLICA_IN_PACK)));
    vm_replica_apply(replica, &increment, on_applied, NULL);
}

static void advance_round(const struct replica_sync_facts *facts, bool offer)
{
    struct replica_point point;
    must_succeed(NULL, consumer.failure.code ? &consumer.failure : NULL);
    if (phase == RESTING && replica_sync_taking(&core, facts)) {
        consumer.stalls = true;
        sink_ask(&consumer, rounds > 0 ? VM_INCREMENT_CHANGES : VM_INCREMENT_OVERLAY);
        phase = TAKING;
    } else if (phase == TAKING && (consumer.exported || !consumer.round)) {
        CHECK(consumer.increment.outcome != VM_INCREMENT_UNKNOWN_POINT);
        memcpy(point.bytes, consumer.increment.point.bytes, sizeof(point.bytes));
        replica_sync_taken(&core, &point);
        phase = CHECKPOINTING;
    } else if (phase == CHECKPOINTING && offer) {
        if (consumer.exported)
            sink_read(&consumer);
        phase = SENDING;
    } else if (phase == SENDING && !consumer.round) {
        apply();
        phase = APPLYING;
    }
}

static void send_order(bool begins)
{
    int ends[2] = {-1, -1};
    if (begins) {
        CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0);
        CHECK(!vm_replica_log_receive(replica, LOG, ends[1], must_succeed, NULL, &rig.failure));
    }
    vm_write_log_order(here->host, &rig.spec.id, &core.order, ends[0]);
    CHECK(!begins || (close(ends[0]) == 0 && close(ends[1]) == 0));
}

static void wake(void *context)
{
    (void)context;
}

static void pump(void)
{
    struct os_timer timer;
    os_timer_init(&timer, rig.loop, wake, NULL);
    os_timer_after(&timer, ppn_ms(1));
    os_loop_turn(rig.loop);
    os_timer_stop(&timer);
    struct vm_write_log_view view = vm_write_log_view(here->host, &rig.spec.id);
    struct replica_sync_facts facts = {.wanted = logged,
                                       .target.bytes = {1},
                                       .attached = view.attached,
                                       .log_sender = view.status};
    struct replica_sync_updates updates = replica_sync_step(&core, &facts, 0);
    CHECK(!updates.broke && !view.failure && !load_has_ended());
    if (updates.order)
        send_order(updates.begins);
    enum phase before = phase;
    if (updates.probe)
        replica_sync_probed(&core, LOG, 0);
    else
        advance_round(&facts, updates.offer);
    if (phase != before && !dying)
        load_allow(COMMANDS_PER_PHASE);
}

static void begin(const char *folder)
{
    uint8_t *base = NULL;
    size_t size = 0;
    rig_open(folder);
    CHECK(!os_file_read(rig.base, MIB, &base, &size, &rig.failure));
    crypto_hash_sha256(rig.base_hash.bytes, base, size);
    free(base);
    CHECK(!vm_write_logs_open(here->host, &rig.failure));
    growth = vm_growth_open(here->host);
    guest_run(here, PPN_FIRMWARE_BIOS);
    guest_counts(here);
    open_target();
    replica_sync_init(&core, TIMEOUT_MS, 0);
    while (rounds == 0)
        pump();
    load_begin();
    load_allow(COMMANDS_PER_PHASE);
    vm_write_log_want(here->host, &rig.spec.id, logged);
    while (logged ? core.state != REPLICA_SYNC_IN_SYNC : rounds < 2)
        pump();
}

/* ---- the kill ---- */

static void kill_source(void)
{
    rig.taken = true;
    CHECK(!load_has_ended() && node_signal(here, "vms", SIGKILL));
    sink_cancel(&consumer);
    vm_increment_discard(here->host, &rig.spec.id, consumer.name);
}

static uint32_t kill_both(void)
{
    char log[VM_PATH_MAX + 1];
    vm_replica_file(replica->script.directory, VM_REPLICA_LOG, log);
    power_freeze(log, pump);
    for (int i = 0; i < 50; i++) /* a flush that returns now is lost */
        pump();
    kill_source();
    while (replica->script.work) /* a thread cannot be killed */
        os_loop_turn(rig.loop);
    vm_replicas_close(replicas);
    uint32_t torn = power_tear(log);
    open_target();
    return torn;
}

static uint32_t count_lost(void)
{
    char raw[sizeof(rig.base) + 8];
    (void)snprintf(raw, sizeof(raw), "%s.read", rig.base);
    guest_disk_read(here, held(VM_REPLICA_DISK), raw);
    int fd = open(raw, O_RDONLY | O_CLOEXEC);
    CHECK(fd >= 0);
    uint32_t lost = load_lost(fd), last = guest_count(here, "vms").last;
    CHECK(last > 0);
    for (uint32_t number = 1; number <= last; number++) {
        uint16_t found = 0;
        CHECK(pread(fd, &found, sizeof(found), (off_t)(128 * KIB * number)) == sizeof(found));
        lost += found != number;
    }
    close(fd);
    return lost;
}

int main(int argc, char **argv)
{
    CHECK(argc >= 4);
    alarm(HANGS_AFTER_S);
    ppn_log_level_set(PPN_LOG_ERROR);
    ppn_random_init(&dice, strtoull(argv[3], NULL, 10));
    logged = strcmp(argv[2], "control") != 0;
    rig.runtime = argv[4];
    uint32_t last_round = (uint32_t)draw(2), torn = 0;
    enum phase last_phase = TAKING + (enum phase)draw(APPLYING);
    begin(argv[1]);
    for (last_round += rounds; rounds < last_round || phase != (logged ? last_phase : APPLYING);)
        pump();
    dying = true;
    load_allow(UINT32_MAX);
    for (uint64_t turns = draw(draw(2) ? 10 : 200); logged && turns > 0; turns--)
        pump();
    if (!logged)
        guest_counts(here);
    if (strcmp(argv[2], "both") == 0)
        torn = kill_both();
    else
        kill_source();
    last_phase = phase;
    MUST(vm_replica_log_replay, replica);
    MUST(vm_replica_check, replica);
    UNTIL(load_has_ended());
    CHECK(vm_replica_log(replica).log == (logged ? LOG : 0));
    printf("rounds=%u phase=%u flushes=%u torn=%u lost=%u\n", rounds, last_phase, load_flushes(),
           torn, count_lost());
    vm_replicas_close(replicas);
    vm_growth_close(growth);
    rig_close();
    return 0;
}
