// SPDX-License-Identifier: ISC
#include "move_rig.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/random.h"
#include "lib/os/os_file.h"
#include "lib/os/os_process.h"
#include "lib/os/os_worker.h"
#include "vm/host/state/vm_file.h"
#include "vm/host/state/vm_keys.h"
#include "vm/increment/vm_increment.h"
#include "vm/migrate/vm_moves.h"
#include "vm/qemu/vm_launch.h"

enum { MIB = 1024 * 1024, STRIDE_BYTES = 256 * 512, LOG_MAX = 4 * MIB };
enum { DISK_BYTES = 1024 * MIB - 100 }; /* as with --disk 0.3G, QEMU rounds it up */

/* The BIOS's driver does not flush, so QEMU writes through. Number N is in sector 256 N. */
__asm__(".pushsection .rodata\n"
        ".code16\n"
        "sector: xor %ax, %ax; mov %ax, %ds; mov %ax, %ss; mov $0x7c00, %sp; sti\n"
        "        mov $'B', %al; call put; call newline; xor %di, %di\n"
        "find:   inc %di; mov $0x42, %ah; call disk; cmp %di, 0x8000; je find\n"
        "count:  mov %di, 0x8000; mov $0x4300, %ax; call disk; jc halt\n"
        "        mov $4, %cx; mov %di, %bx\n"
        "digit:  rol $4, %bx; mov %bl, %al; and $15, %al; add $'a', %al; call put; loop digit\n"
        "        call newline; hlt; inc %di; cmp $8000, %di; jb count\n"
        "halt:   hlt; jmp halt\n"
        "disk:   mov %di, 0x7c00 + block - sector + 1; mov $0x7c00 + packet - sector, %si\n"
        "        mov $0x80, %dl; int $0x13; ret\n"
        "newline: mov $10, %al\n"
        "put:    mov $0x3f8, %dx; out %al, %dx; ret\n"
        "packet: .word 16, 1, 0x8000, 0\n"
        "block:  .quad 0\n"
        ".fill 510 - (. - sector), 1, 0\n"
        ".word 0xaa55\n"
        ".code64\n"
        ".popsection\n");
extern const uint8_t sector[512];

struct rig rig = {.base_hash.bytes = {1}};
static struct os_worker *worker;

void rig_fail(const char *file, int line, const char *what)
{
    fprintf(stderr, "%s:%d: %s (last failure: \"%s\")\n", file, line, what, rig.failure.text);
    exit(1);
}

static void on_nap(void *context)
{
    *(bool *)context = true;
}

void rig_nap(void)
{
    bool over = false;
    struct os_timer timer;
    os_timer_init(&timer, rig.loop, on_nap, &over);
    os_timer_after(&timer, ppn_ms(RIG_NAP_MS));
    while (!over)
        os_loop_turn(rig.loop);
}

void rig_done(void *context, const struct ppn_failure *failure)
{
    (void)context;
    CHECK(!rig.ended);
    rig.ended = true;
    rig.failure = failure ? *failure : (struct ppn_failure){0};
}

enum ppn_error rig_outcome(void)
{
    CHECK(!rig.ended);
    UNTIL(rig.ended);
    return rig.failure.code;
}

bool run(const char *const *argv)
{
    struct os_child_result result;
    struct os_child_config config = {
        .argv = argv, .directory = ".", .output = OS_CHILD_INHERIT, .timeout = ppn_seconds(200)};
    CHECK(!os_child_run_sync(&config, &result, &rig.failure));
    bool ok = os_child_ok(&result);
    os_child_result_free(&result);
    return ok;
}

/* ---- nodes ---- */

static bool find_image(void *context, const struct ppn_hash *hash, struct vm_image *image)
{
    (void)context;
    *image = (struct vm_image){.format = IMAGE_RAW, .virtual_bytes = MIB};
    (void)snprintf(image->path, sizeof(image->path), "%s", rig.base);
    return ppn_hash_equal(hash, &rig.base_hash);
}

static bool has_room(void *context, const struct vm_record *record, struct ppn_failure *why)
{
    (void)context;
    (void)record;
    (void)why;
    return true;
}

static bool may_run(void *context, const struct vm_record *record, struct ppn_failure *why)
{
    (void)context;
    (void)record;
    (void)ppn_fail(why, PPN_ERROR_REFUSED, "%s", rig.taken ? "it was taken" : "");
    return !rig.taken;
}

static bool has_task(void *context, const struct ppn_request_id *id)
{
    (void)context;
    (void)id;
    return !rig.taskless;
}

static void on_changed(void *context, const struct ppn_vm_info *info)
{
    (void)context;
    /* No pause of a move is a fault to report. */
    CHECK(rig.pauses || info->status.state != PPN_VM_PAUSED);
}

static void on_removed(void *context, const struct ppn_request_id *id)
{
    (void)context;
    (void)id;
}

static const struct keys_pool_secret pool_secret = {{1}};

static bool pool_key(void *context, bool sealed, struct keys_pool_public *key)
{
    (void)sealed;
    (void)context;
    *key = keys_pool_public(&pool_secret);
    return true;
}

static void want_key(void *context, const struct ppn_vm_lock *lock)
{
    const struct node *node = context;
    struct vm_key key;
    CHECK(!vm_key_unlock(lock, &pool_secret, &key, &rig.failure));
    CHECK(!vm_keys_put(node->host, lock, &key, &rig.failure));
}

void node_start(struct node *node)
{
    static const struct vm_host_hooks hooks = {.image = find_image,
                                               .room = has_room,
                                               .may_run = may_run,
                                               .has_task = has_task,
                                               .changed = on_changed,
                                               .removed = on_removed,
                                               .want_key = want_key,
                                               .pool_key = pool_key};
    struct vm_host_config config = {.loop = rig.loop,
                                    .worker = worker,
                                    .state_dir = node->state,
                                    .runtime_dir = rig.runtime ? node->runtime : NULL,
                                    .hooks = &hooks,
                                    .context = node};
    CHECK(!vm_host_open(&config, &node->host, &rig.failure));
    CHECK(!vm_host_restore(node->host, &rig.failure));
    CHECK(!vm_moves_open(node->host, &rig.failure));
    CHECK(!vm_increments_open(node->host, &rig.failure));
    vm_host_set_cpu(node->host, "", PPN_CPU_DEFAULT);
    vm_host_allow_starts(node->host);
}

void node_stop(struct node *node)
{
    vm_host_close(node->host);
    node->host = NULL;
}

const char *node_file(const struct node *node, const char *folder, const char *name)
{
    static char paths[4][512];
    static uint32_t calls;
    char uuid[PPN_UUID_TEXT], *path = paths[calls++ % 4];
    ppn_request_id_text(&rig.spec.id, uuid);
    (void)snprintf(path, sizeof(paths[0]), "%s/%s/%s%s%s", node->state, folder, uuid,
                   name[0] ? "/" : "", name);
    return path;
}

enum ppn_vm_state node_state(const struct node *node)
{
    static struct ppn_vm_info info;
    return vm_host_find(node->host, &rig.spec.id, &info) ? info.status.state : PPN_VM_UNKNOWN;
}

struct vm_record node_record(const struct node *node)
{
    struct vm_record record;
    CHECK(!vm_file_read(node_file(node, "vms", ""), VM_FILE_NAME, &record, &rig.failure));
    return record;
}

bool node_signal(const struct node *node, const char *folder, int signal)
{
    struct stat disk;
    pid_t pid = 0;
    int pidfd = -1;
    if (stat(node_file(node, folder, "disk.qcow2"), &disk) != 0 ||
        vm_process_find(&rig.spec.id, node_file(node, folder, ""), disk.st_uid, &pid, &pidfd))
        return false;
    CHECK(kill(pid, signal) == 0);
    close(pidfd);
    /* The loop does not turn until QEMU has ended. The daemon would kill a stopping guest that
     * seems to be in its firmware, and QEMU would not store its bitmaps. */
    bool ends = signal == SIGKILL || signal == SIGTERM;
    for (uint32_t i = 0; ends && vm_process_alive(node_file(node, folder, "")); i++)
        CHECK(i < RIG_NAPS_MAX && usleep(RIG_NAP_MS * 1000) == 0);
    return true;
}

struct vm_departure *node_depart(struct node *node)
{
    struct vm_departure *departure = NULL;
    CHECK(!vm_departure_open(node->host, &rig.spec.id, &departure, &rig.failure));
    return departure;
}

struct vm_arrival *node_expect(struct node *node, const struct vm_departure *departure)
{
    struct vm_arrival *arrival = NULL;
    char *record = vm_departure_record(departure);
    struct vm_arriving arriving = {.id = rig.spec.id,
                                   .record = ppn_slice(record, strlen(record)),
                                   .isolation = PPN_ISOLATION_TCG};
    CHECK(!vm_arrival_open(node->host, &arriving, &arrival, &rig.failure));
    free(record);
    return arrival;
}

void hand_over(const struct vm_departure *departure, const struct vm_arrival *arrival,
               uint32_t layer)
{
    char from[VM_PATH_MAX + 1], to[VM_PATH_MAX + 1];
    vm_departure_path(departure, layer, from);
    vm_arrival_path(arrival, layer, to);
    CHECK(RUN("cp", "--sparse=always", from, to));
}

static struct ppn_random strides;

uint32_t rig_stride(uint32_t mean)
{
    const char *all = getenv("PPN_EXHAUSTIVE"), *seed = getenv("PPN_SEED");
    if (strides.state[0] == 0)
        ppn_random_init(&strides, seed ? strtoull(seed, NULL, 10) : 0);
    return all && *all ? 1 : 1 + (uint32_t)ppn_random_below(&strides, 2 * mean - 1);
}

void rig_open(const char *directory)
{
    os_process_harden();
    CHECK(!os_loop_open(&rig.loop, &rig.failure));
    CHECK(!os_worker_open(rig.loop, 2, &worker, &rig.failure));
    (void)snprintf(rig.base, sizeof(rig.base), "%s/base.raw", directory);
    CHECK(!os_file_replace(rig.base, ppn_slice(sector, sizeof(sector)), 0644, &rig.failure));
    CHECK(truncate(rig.base, MIB) == 0);
    for (int i = 0; i < 2; i++) {
        (void)snprintf(rig.nodes[i].state, sizeof(rig.nodes[i].state), "%s/%d", directory, i);
        CHECK(!os_directory_make(rig.nodes[i].state, 0700, &rig.failure));
        if (rig.runtime)
            (void)snprintf(rig.nodes[i].runtime, sizeof(rig.nodes[i].runtime), "%s/%d", rig.runtime,
                           i);
        node_start(&rig.nodes[i]);
    }
}

void rig_close(void)
{
    os_worker_close(worker);
    node_stop(&rig.nodes[0]);
    node_stop(&rig.nodes[1]);
    os_loop_close(rig.loop);
}

/* ---- the guest ---- */

static void on_prepared(void *context, const struct ppn_request_id *id,
                        const struct ppn_failure *failure)
{
    (void)id;
    rig_done(context, failure);
}

void guest_run(struct node *node, enum ppn_firmware firmware)
{
    static uint8_t made;
    rig.spec =
        (struct ppn_vm_spec){.id.bytes = {1, ++made, (uint8_t)getpid(), (uint8_t)(getpid() >> 8)},
                             .config = {.name = "counter",
                                        .user = "user",
                                        .demand = {.image = "sector",
                                                   .image_hash = rig.base_hash,
                                                   .memory_bytes = (uint64_t)64 * MIB,
                                                   .disk_bytes = DISK_BYTES,
                                                   .vcpus = 1,
                                                   .encrypted = rig.runtime != NULL,
                                                   .firmware = firmware}}};
    struct vm_prepare prepare = {
        .spec = &rig.spec, .isolation = PPN_ISOLATION_TCG, .done = on_prepared};
    rig.ended = false;
    CHECK(!vm_host_prepare(node->host, &prepare, &rig.failure) && rig_outcome() == PPN_OK);
    CHECK(!vm_host_start(node->host, &rig.spec.id));
    UNTIL(node_state(node) == PPN_VM_RUNNING);
}

struct count guest_count(const struct node *node, const char *folder)
{
    struct count count = {0};
    uint8_t *log = NULL;
    size_t size = 0;
    struct node in_memory = {0};
    memcpy(in_memory.state, node->runtime, sizeof(in_memory.state));
    if (os_file_read(rig.runtime ? node_file(&in_memory, "logs", "console.log")
                                 : node_file(node, folder, "console.log"),
                     LOG_MAX, &log, &size, NULL))
        return count;
    for (char *line = (char *)log, *end; (end = strchr(line, '\n')); line = end + 1) {
        uint32_t number = 0;
        count.boots += end > line && end[-1] == 'B';
        if (end - line != 4 || strspn(line, "abcdefghijklmnop") != 4)
            continue;
        for (int i = 0; i < 4; i++)
            number = number * 16 + (uint32_t)(line[i] - 'a');
        CHECK(number > count.last);
        count.last = number;
    }
    free(log);
    return count;
}

void guest_counts(const struct node *node)
{
    uint32_t last = guest_count(node, "vms").last;
    UNTIL(guest_count(node, "vms").last > last);
    last = guest_count(node, "vms").last;
    UNTIL(guest_count(node, "vms").last > last);
}

/* A kill, or reading at the wrong instant, may leave a cluster unused, which is exit code 3. */
static void decrypt(const struct node *node, const char *disk, const char *raw)
{
    static const char script[] =
        "set -e; key=secret,id=key,data=$1; "
        "disk=driver=qcow2,file.driver=luks,file.key-secret=key,file.file.driver=qcow2,"
        "file.file.file.filename=$2; "
        "qemu-img check -q -U --object $key --image-opts $disk 2>/dev/null || [ $? = 3 ]; "
        "qemu-img convert -U --object $key --image-opts $disk -O raw $3";
    struct vm_record record = node_record(node);
    struct vm_key key;
    char text[KEYS_TEXT];
    CHECK(!vm_key_unlock(&record.config.lock, &pool_secret, &key, &rig.failure));
    vm_key_text(&key, VM_KEY_LUKS, text);
    CHECK(RUN("sh", "-c", script, "sh", text, disk, raw));
}

void guest_disk_read(const struct node *node, const char *disk, const char *raw)
{
    if (rig.runtime)
        decrypt(node, disk, raw);
    else
        CHECK(RUN("qemu-img", "convert", "-U", "-f", "qcow2", "-O", "raw", disk, raw));
}

void guest_lost_nothing(const struct node *node)
{
    char raw[sizeof(rig.base) + 8];
    (void)snprintf(raw, sizeof(raw), "%s.read", rig.base);
    guest_counts(node);
    uint32_t last = guest_count(node, "vms").last;
    CHECK(!os_file_exists(node_file(node, "vms", "overlay-1.qcow2")));
    CHECK(!rig.runtime || node_signal(node, "vms", SIGSTOP));
    guest_disk_read(node, node_file(node, "vms", "disk.qcow2"), raw);
    CHECK(!rig.runtime || node_signal(node, "vms", SIGCONT));
    int fd = open(raw, O_RDONLY | O_CLOEXEC);
    for (uint32_t number = 1; number <= last; number++) {
        uint16_t found = 0;
        CHECK(pread(fd, &found, 2, (off_t)number * STRIDE_BYTES) == 2 && found == number);
    }
    close(fd);
    unlink(raw);
}
