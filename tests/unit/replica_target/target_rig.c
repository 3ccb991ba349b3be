// SPDX-License-Identifier: ISC
#include "target_rig.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "lib/os/os_worker.h"
#include "vm/disk/vm_pack.h"
#include "vm/host/state/vm_file.h"
#include "vm/migrate/vm_moves.h"

enum { RANGES_MAX = 64, COMMAND_MAX = 64 };

struct target target;
static struct os_worker *worker;
static char state[VM_PATH_MAX], base[VM_PATH_MAX];
static char reads[RANGES_MAX][COMMAND_MAX]; /* commands of qemu-io, for the blocks that changed */
static uint32_t read_count;

/* ---- files ---- */

static void write_at(const char *path, uint64_t offset, const uint8_t *bytes, size_t size)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    CHECK(pwrite(fd, bytes, size, (off_t)offset) == (ssize_t)size && close(fd) == 0);
}

void write_random(const char *path, uint64_t offset, size_t size)
{
    uint64_t *words = malloc(size + sizeof(*words));
    CHECK(words);
    for (size_t i = 0; i <= size / sizeof(*words); i++)
        words[i] = ppn_random_u64(&target.random);
    write_at(path, offset, (const uint8_t *)words, size);
    free(words);
}

void flip(const char *path, uint64_t offset)
{
    uint8_t byte = 0;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    CHECK(pread(fd, &byte, 1, (off_t)offset) == 1 && close(fd) == 0);
    byte ^= 1;
    write_at(path, offset, &byte, 1);
}

uint64_t file_size(const char *path)
{
    struct stat about;
    CHECK(stat(path, &about) == 0);
    return (uint64_t)about.st_size;
}

static void on_sums(void *context, const struct vm_checksums_result *result,
                    const struct ppn_failure *failure)
{
    if (result)
        *(struct vm_checksums_result *)context = *result;
    rig_done(NULL, failure);
}

struct vm_checksums_result run_sums(struct vm_checksums_config config)
{
    struct vm_checksums_result result = {0};
    struct vm_checksums *sums = NULL;
    config.loop = rig.loop;
    config.done = on_sums;
    config.context = &result;
    rig.ended = false;
    CHECK(!vm_checksums_run(&config, &sums, &rig.failure));
    (void)rig_outcome();
    return result;
}

/* ---- the target ---- */

static bool find_image(void *context, const struct ppn_hash *hash, struct vm_image *image)
{
    (void)context;
    *image = (struct vm_image){.format = target.base_format, .virtual_bytes = BASE_BYTES};
    memcpy(image->path, base, sizeof(base));
    return ppn_hash_equal(hash, &target.record.config.demand.image_hash);
}

static bool has_room(void *context, const struct vm_record *record, struct ppn_failure *why)
{
    (void)context;
    (void)record;
    (void)why;
    return true;
}

static void on_vm(void *context, const struct ppn_vm_info *info)
{
    (void)context;
    (void)info;
}

static void on_change(void *context, const struct ppn_request_id *id)
{
    (void)context;
    CHECK(ppn_request_id_equal(id, &target.record.id));
    target.changes++;
}

static void on_ruined(void *context, const struct ppn_hash *image)
{
    (void)context;
    CHECK(ppn_hash_equal(image, &target.record.config.demand.image_hash));
    target.ruined_images++;
}

void target_start(void)
{
    static const struct vm_host_hooks hooks = {
        .image = find_image, .room = has_room, .changed = on_vm, .removed = on_change};
    struct vm_host_config config = {
        .loop = rig.loop, .worker = worker, .state_dir = state, .hooks = &hooks};
    CHECK(!os_directory_make(state, 0700, &rig.failure));
    CHECK(!vm_host_open(&config, &target.host, &rig.failure));
    CHECK(!vm_host_restore(target.host, &rig.failure) && !vm_moves_open(target.host, &rig.failure));
    struct vm_replicas_config replicas = {
        .host = target.host, .changed = on_change, .image_ruined = on_ruined};
    CHECK(!vm_replicas_open(&replicas, &target.replicas, &rig.failure));
}

void target_stop(void)
{
    vm_replicas_close(target.replicas);
    vm_host_close(target.host);
    target.replicas = NULL;
    target.host = NULL;
}

void target_restart(void)
{
    target_stop();
    target_start();
}

static void make_record(void)
{
    struct vm_record *record = &target.record;
    uint8_t *bytes = NULL;
    size_t size = 0;
    *record = (struct vm_record){
        .id.bytes = {7},
        .config =
            {.name = "web",
             .user = "user",
             .demand = {.image = "base",
                        .memory_bytes = (uint64_t)64 * MIB,
                        .disk_bytes = DISK_BYTES,
                        .vcpus = 1},
             .publication_count = 1,
             .publications = {{.vm.bytes = {7}, .port = 8080, .vm_port = 80, .node.bytes = {1}}}},
        .status = {.state = PPN_VM_STOPPED,
                   .isolation = PPN_ISOLATION_TCG,
                   .address = {.ipv4 = {[10] = 0xff, 0xff, 198, 18, 7, 2},
                               .ipv4_range = 15,
                               .ipv6 = {0xfd, 0x5b, [15] = 2}}},
        .served = true,
        .disk = VM_DISK_KEPT,
        .login_secret = {1, 2, 3}};
    CHECK(!os_file_read("base.good", BASE_BYTES, &bytes, &size, &rig.failure));
    crypto_hash_sha256(record->config.demand.image_hash.bytes, bytes, size);
    free(bytes);
}

void target_open(void)
{
    char folder[VM_PATH_MAX / 2];
    os_process_harden();
    CHECK(getcwd(folder, sizeof(folder)));
    (void)snprintf(state, sizeof(state), "%s/holder/state", folder);
    (void)snprintf(base, sizeof(base), "%s/base.raw", folder);
    CHECK(!os_loop_open(&rig.loop, &rig.failure));
    CHECK(!os_worker_open(rig.loop, 1, &worker, &rig.failure));
    CHECK(!os_directory_make("holder", 0700, &rig.failure));
    ppn_random_init(&target.random, 1);
    if (!os_file_exists("base.good"))
        write_random("base.good", 0, BASE_BYTES);
    make_record();
}

void target_close(void)
{
    os_worker_close(worker);
    target_stop();
    os_loop_close(rig.loop);
}

struct vm_replica *replica(void)
{
    struct vm_replica *found = vm_replica_find(target.replicas, &target.record.id);
    CHECK(found);
    return found;
}

struct vm_replica_status status(void)
{
    return vm_replica_status(replica());
}

const char *replica_file(const char *name)
{
    static char paths[4][2 * VM_PATH_MAX];
    static uint32_t calls;
    char uuid[PPN_UUID_TEXT], *path = paths[calls++ % 4];
    ppn_request_id_text(&target.record.id, uuid);
    (void)snprintf(path, sizeof(paths[0]), "%s/replicas/%s/%s", state, uuid, name);
    return path;
}

bool at_point(const struct ppn_request_id *point)
{
    struct vm_replica_status now = status();
    return now.state == VM_REPLICA_GOOD && ppn_request_id_equal(&now.origin.point, point);
}

/* ---- the source ---- */

static void note_change(uint64_t offset, uint64_t size)
{
    uint64_t start = offset / BLOCK * BLOCK, end = (offset + size + BLOCK - 1) / BLOCK * BLOCK;
    if (end > file_size("truth.raw"))
        end = file_size("truth.raw");
    CHECK(read_count < RANGES_MAX);
    (void)snprintf(reads[read_count++], COMMAND_MAX, "read -q %" PRIu64 " %" PRIu64, start,
                   end - start);
}

void guest_writes(uint64_t offset, size_t size, bool zeros)
{
    uint8_t *nothing = zeros ? calloc(1, size) : NULL;
    if (zeros)
        write_at("truth.raw", offset, nothing, size);
    else
        write_random("truth.raw", offset, size);
    free(nothing);
    note_change(offset, size);
}

void guest_resizes(uint64_t bytes)
{
    CHECK(truncate("truth.raw", (off_t)bytes) == 0);
    target.record.config.demand.disk_bytes = bytes;
}

void write_pack(const char *path)
{
    char *text = vm_file_text(&target.record);
    CHECK(text && !vm_pack_write("source", text, &rig.failure));
    CHECK(RUN("cp", "source/" VM_PACK_FILE, path));
    free(text);
}

void send_pack(void)
{
    char path[VM_PATH_MAX + 1];
    vm_replica_path(replica(), VM_REPLICA_PACK, path);
    write_pack(path);
}

static enum ppn_error note_block(void *context, const struct vm_checksums_entry *entry)
{
    (void)context;
    note_change(entry->block * BLOCK, BLOCK);
    return PPN_OK;
}

static void find_differences(void)
{
    char table[VM_PATH_MAX + 1];
    MUST(vm_replica_offer_checksums, replica());
    vm_replica_path(replica(), VM_REPLICA_CHECKSUMS, table);
    (void)run_sums((struct vm_checksums_config){.layers = {{.path = "truth.raw"}},
                                                .layer_count = 1,
                                                .block_bits = VM_REPLICA_BLOCK_BITS,
                                                .table = table,
                                                .list = "list"});
    CHECK(!rig.failure.code);
    read_count = 0;
    CHECK(!vm_checksums_each("list", UINT64_MAX, note_block, NULL, &rig.failure));
}

/* It keeps the name of the truth as its backing file, which the target must ignore. */
static void cut_changes(void)
{
    const char *argv[(2 * RANGES_MAX) + 4] = {"qemu-io", "-C", "increment.qcow2"};
    CHECK(RUN("qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", "truth.raw",
              "increment.qcow2"));
    for (uint32_t i = 0; i < read_count; i++) {
        argv[3 + (2 * i)] = "-c";
        argv[4 + (2 * i)] = reads[i];
    }
    CHECK(read_count == 0 || run(argv));
}

struct vm_replica_increment send_increment(enum vm_replica_apply_kind kind)
{
    char path[VM_PATH_MAX + 1];
    if (kind == VM_REPLICA_APPLY_RESYNC)
        find_differences();
    if (kind == VM_REPLICA_APPLY_FULL) {
        CHECK(RUN("qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", "truth.raw",
                  "increment.qcow2"));
        CHECK(RUN("qemu-img", "rebase", "-F", "raw", "-b", "base.good", "increment.qcow2"));
    } else {
        cut_changes();
    }
    read_count = 0;
    vm_replica_path(replica(), VM_REPLICA_INCREMENT, path);
    CHECK(RUN("cp", "increment.qcow2", path));
    if (kind != VM_REPLICA_APPLY_CHANGES)
        send_pack();
    uint64_t number = ppn_random_u64(&target.random);
    memcpy(target.origin.point.bytes, &number, sizeof(number));
    target.origin.data_unix_ms += 1000;
    return (struct vm_replica_increment){.kind = kind,
                                         .from = status().origin.point,
                                         .origin = target.origin,
                                         .has_disk = true,
                                         .has_pack = kind != VM_REPLICA_APPLY_CHANGES};
}

enum ppn_error apply(struct vm_replica_increment increment)
{
    return STEP(vm_replica_apply, replica(), &increment);
}

void start_over(void)
{
    struct vm_replica *opened = NULL;
    target_stop();
    CHECK(!os_delete(state, &rig.failure) && !os_directory_make("source", 0700, &rig.failure));
    CHECK(RUN("cp", "base.good", "base.raw") && RUN("cp", "base.good", "truth.raw"));
    write_random("source/seed.img", 0, (size_t)4 * KIB);
    make_record();
    guest_resizes(DISK_BYTES);
    guest_writes((uint64_t)2 * MIB, (size_t)4 * BLOCK, false);
    target.origin =
        (struct vm_replica_origin){.source.bytes = {9}, .epoch = 2, .data_unix_ms = 1000};
    target_start();
    CHECK(!vm_replica_open(target.replicas, &target.record.id, &target.record.config, &opened,
                           &rig.failure));
    CHECK(status().state == VM_REPLICA_EMPTY);
    CHECK(vm_host_uses_image(target.host, &target.record.config.demand.image_hash));
    CHECK(apply(send_increment(VM_REPLICA_APPLY_FULL)) == PPN_OK);
}

bool replica_equals(const char *raw)
{
    return RUN("qemu-img", "compare", "-q", "-f", "qcow2", "-F", "raw", replica_file("disk.qcow2"),
               raw);
}

void replica_is_true(void)
{
    MUST(vm_replica_check, replica());
    CHECK(at_point(&target.origin.point) && !status().problem[0]);
    CHECK(status().disk_bytes == file_size("truth.raw") && replica_equals("truth.raw"));
    CHECK(!os_file_exists(replica_file("next.qcow2")));
}
