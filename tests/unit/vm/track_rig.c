// SPDX-License-Identifier: ISC
#include "track_rig.h"
#include "lib/base/json.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/state/vm_shared.h"
#include "vm/increment/vm_checksums.h"
#include "vm/increment/vm_increment_bitmaps.h"
#include "vm/json/vm_json.h"
#include "vm/qemu/vm_qmp_call.h"

enum { TEXT = 2048, NUMBERS_MAX = 8000 };
#define NUMBER_BYTES (128 * KIB) /* from one number of the guest to the next */
#define FREE_FROM    (NUMBERS_MAX * NUMBER_BYTES)

struct node *here = &rig.nodes[0];

static void on_reply(void *context, json_t *result, const struct ppn_failure *failure)
{
    if (failure)
        rig.failure = *failure;
    *(json_t **)context = failure ? json_null() : json_incref(result);
}

/* null: QEMU has refused it. */
static json_t *try_qmp(const char *name, json_t *arguments)
{
    struct vm_qmp_call call = {0};
    json_t *result = NULL;
    UNTIL(vm_host_qmp(here->host, &rig.spec.id));
    vm_qmp_execute(
        &call, rig.loop, vm_host_qmp(here->host, &rig.spec.id),
        &(struct vm_qmp_command){
            .name = name, .arguments = arguments, .done = on_reply, .context = (void *)&result});
    while (!result)
        os_loop_turn(rig.loop);
    return result;
}

json_t *qmp(const char *name, json_t *arguments)
{
    json_t *result = try_qmp(name, arguments);
    CHECK(!json_is_null(result));
    return result;
}

void guest_io(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *command = json_vsprintf(format, arguments), *disks = qmp("query-block", NULL);
    va_end(arguments);
    json_t *line =
        json_sprintf("qemu-io -d %s \"%s\"",
                     json_string_value(json_object_get(json_array_get(disks, 0), "qdev")),
                     json_string_value(command));
    json_t *answer = qmp("human-monitor-command", json_pack("{s:o}", "command-line", line));
    CHECK(json_is_string(answer) && json_string_length(answer) == 0);
    json_decref(answer);
    json_decref(disks);
    json_decref(command);
}

static uint64_t below(uint64_t limit)
{
    static uint64_t state = 1;
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (state >> 33) % limit;
}

void guest_writes(uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint64_t offset = FREE_FROM + below(16 * MIB / 512) * 512, what = below(5);
        uint64_t bytes = (1 + below(what < 2 ? 16 : 800)) * 512;
        if (what < 3)
            guest_io("write -q -P %" PRIu64 " %" PRIu64 " %" PRIu64, 1 + below(255), offset, bytes);
        else
            guest_io("%s -q %" PRIu64 " %" PRIu64, what == 3 ? "write -z" : "discard", offset,
                     bytes);
    }
}

/* A QEMU that dies is started again, and that would erase its last words. */
static enum ppn_vm_state state_of_live_guest(void)
{
    static struct ppn_vm_info info;
    CHECK(vm_host_find(here->host, &rig.spec.id, &info));
    if (info.status.state != PPN_VM_RUNNING && info.status.state != PPN_VM_PAUSED)
        rig_fail(__FILE__, __LINE__, info.status.reason);
    return info.status.state;
}

void guest_pauses(bool paused)
{
    rig.pauses = true;
    json_decref(qmp(paused ? "stop" : "cont", NULL));
    for (uint32_t naps = 0; state_of_live_guest() != (paused ? PPN_VM_PAUSED : PPN_VM_RUNNING);
         naps++) {
        if (naps == RIG_NAPS_MAX) { /* QEMU's own answer tells which side is at fault */
            (void)fprintf(stderr, "the host does not follow QEMU, which says:\n");
            (void)json_dumpf(qmp("query-status", NULL), stderr, JSON_INDENT(1));
            rig_fail(__FILE__, __LINE__, paused ? "never paused" : "never resumed");
        }
        rig_nap();
    }
    UNTIL(vm_host_written(here->host, &rig.spec.id));
    rig.pauses = paused;
}

size_t bitmap_count(void)
{
    json_t *nodes = qmp("query-named-block-nodes", NULL), *jobs = qmp("query-jobs", NULL);
    size_t count = json_array_size(
        json_object_get(ppn_json_item(nodes, "node-name", "disk"), "dirty-bitmaps"));
    CHECK(json_array_size(jobs) == 0 && !ppn_json_item(nodes, "node-name", "increment") &&
          !ppn_json_item(nodes, "node-name", "marks"));
    json_decref(nodes);
    json_decref(jobs);
    return count;
}

static bool find_increment(void *found, const char *name)
{
    *(bool *)found |= strstr(name, "increment") != NULL;
    return true;
}

bool has_increments(void)
{
    bool found = false;
    CHECK(!os_directory_each(node_file(here, "vms", ""), find_increment, &found, &rig.failure));
    return found;
}

/* ---- sinks ---- */

/* Valid until the fourth call after it. */
static const char *sink_file(const struct consumer *consumer, const char *suffix)
{
    static char paths[4][TEXT / 4];
    static uint32_t calls;
    char *path = paths[calls++ % 4];
    (void)snprintf(path, sizeof(paths[0]), "%s-%s.%s", rig.base, consumer->name, suffix);
    return path;
}

static void on_sums(void *context, const struct vm_checksums_result *result,
                    const struct ppn_failure *failure)
{
    *(uint64_t *)context = result ? result->disk_bytes : 0;
    rig_done(NULL, failure);
}

static void make_table(const struct consumer *consumer)
{
    struct vm_checksums *sums = NULL;
    struct vm_checksums_merging merging = {.table = sink_file(consumer, "sums"),
                                           .list = sink_file(consumer, "list"),
                                           .block_bits = consumer->flat ? 20 : 16,
                                           .from_scratch = true};
    struct vm_checksums_config config = {
        .loop = rig.loop,
        .layers = {{sink_file(consumer, "qcow2"), IMAGE_QCOW2, false},
                   {rig.base, IMAGE_RAW, false}},
        .layer_count = consumer->flat ? 1 : 2,
        .block_bits = merging.block_bits,
        .list = merging.list,
        .done = on_sums,
        .context = &merging.disk_bytes};
    rig.ended = false;
    CHECK(!vm_checksums_run(&config, &sums, &rig.failure) && rig_outcome() == PPN_OK);
    CHECK(!vm_checksums_merge(&merging, &rig.failure));
}

static void request(struct consumer *consumer);

static void hang_up(struct consumer *consumer)
{
    for (int i = 0; i < 2; i++)
        if (consumer->sockets[i] > 0)
            close(consumer->sockets[i]);
    consumer->sockets[0] = consumer->sockets[1] = 0;
}

void sink_cancel(struct consumer *consumer)
{
    vm_increment_cancel(consumer->round);
    vm_stream_cancel(&consumer->receiver);
    hang_up(consumer);
    consumer->round = NULL;
    consumer->exported = consumer->delivered = consumer->stalls = false;
}

static void end_if_complete(struct consumer *consumer)
{
    if (!consumer->delivered || consumer->receiver.helper)
        return;
    consumer->round = NULL;
    sink_cancel(consumer);
}

static void on_received(void *context, const struct vm_stream_result *result,
                        const struct ppn_failure *failure)
{
    struct consumer *consumer = context;
    rig.failure = failure ? *failure : rig.failure;
    CHECK(!failure || (failure->code == PPN_ERROR_CLOSED && consumer->stalls));
    consumer->received = *result;
    end_if_complete(consumer);
}

void sink_read(struct consumer *consumer)
{
    hang_up(consumer);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, consumer->sockets) == 0);
    consumer->receiver = (struct vm_stream_job){.done = on_received, .context = consumer};
    CHECK(!vm_increment_send(here->host, &rig.spec.id, consumer->name, consumer->sockets[0],
                             &rig.failure));
    CHECK(!vm_stream_receive(&consumer->receiver, rig.loop, sink_file(consumer, "in"),
                             &consumer->received.progress, UINT64_MAX, consumer->sockets[1],
                             &rig.failure));
}

/* The test stands between the two programs, so that it knows how much has passed. */
void sink_cut(struct consumer *consumer)
{
    static uint8_t bytes[64 * KIB];
    int near[2], far[2];
    uint32_t cuts = consumer->cuts;
    uint64_t position = consumer->received.progress.position;
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, near) == 0);
    CHECK(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, far) == 0);
    consumer->receiver = (struct vm_stream_job){.done = on_received, .context = consumer};
    CHECK(!vm_increment_send(here->host, &rig.spec.id, consumer->name, near[0], &rig.failure));
    CHECK(!vm_stream_receive(&consumer->receiver, rig.loop, sink_file(consumer, "in"),
                             &consumer->received.progress, UINT64_MAX, far[0], &rig.failure));
    ssize_t size = 0;
    UNTIL((size = recv(far[1], bytes, 8, MSG_DONTWAIT)) == 8);
    CHECK(write(near[1], bytes, 8) == 8);
    UNTIL(recv(near[1], bytes, 1, MSG_DONTWAIT | MSG_PEEK) ==
          1); /* the sender waits for the loop */
    for (uint64_t passed = 0; passed < 2 * MIB + 1234; passed += (uint64_t)size)
        CHECK((size = read(near[1], bytes, sizeof(bytes))) > 0 &&
              write(far[1], bytes, (size_t)size) == size);
    for (int i = 0; i < 2; i++)
        CHECK(close(near[i]) == 0 && close(far[i]) == 0);
    UNTIL(consumer->cuts > cuts && !consumer->receiver.helper);
    CHECK(consumer->received.progress.position > position);
}

static void on_event(void *context, enum vm_stream_event event,
                     const struct vm_stream_result *result, const struct ppn_failure *failure)
{
    struct consumer *consumer = context;
    CHECK(consumer->exported && (event == VM_INCREMENT_DELIVERED) == !!result &&
          (event == VM_INCREMENT_LOST) == !!failure);
    consumer->cuts += event == VM_INCREMENT_CUT;
    consumer->delivered = event == VM_INCREMENT_DELIVERED;
    end_if_complete(consumer);
    if (!failure)
        return;
    consumer->round = NULL;
    sink_cancel(consumer);
    consumer->failure = *failure;
    struct ppn_vm_info info;
    if (failure->code != PPN_ERROR_BUSY)
        return;
    if (vm_host_find(here->host, &rig.spec.id, &info) && info.status.state != PPN_VM_TRASHED)
        request(consumer);
    else
        consumer->failure.code = PPN_ERROR_NOT_FOUND;
}

static void on_increment(void *context, const struct vm_increment *increment,
                         const struct ppn_failure *failure)
{
    struct consumer *consumer = context;
    CHECK(consumer->round && !increment != !failure);
    consumer->increment = increment ? *increment : (struct vm_increment){0};
    consumer->failure = failure ? *failure : (struct ppn_failure){0};
    consumer->exported = increment && increment->outcome == VM_INCREMENT_TAKEN;
    consumer->received = (struct vm_stream_result){0};
    if (!consumer->exported)
        consumer->round = NULL;
    else if (!consumer->stalls)
        sink_read(consumer);
}

void sink_ask(struct consumer *consumer, enum vm_increment_kind kind)
{
    if (kind == VM_INCREMENT_DIFFERENCES)
        make_table(consumer);
    else if (kind != VM_INCREMENT_CHANGES)
        (void)unlink(sink_file(consumer, "qcow2"));
    consumer->kind = kind;
    request(consumer);
}

static void request(struct consumer *consumer)
{
    struct vm_increment_request request = {.vm = rig.spec.id,
                                           .consumer = consumer->name,
                                           .block_bytes = consumer->block_bytes,
                                           .kind = consumer->kind,
                                           .point = consumer->point,
                                           .checksums_path = sink_file(consumer, "sums"),
                                           .freeze = consumer->freeze,
                                           .new_point = consumer->new_point,
                                           .timeout = consumer->timeout,
                                           .done = on_increment,
                                           .context = consumer,
                                           .on_event = on_event,
                                           .filled_bytes = consumer->filled_bytes,
                                           .flat = consumer->flat,
                                           .halves = consumer->halves};
    CHECK(!vm_increment_take(here->host, &request, &consumer->round, &rig.failure) &&
          consumer->round);
}

void sink_ask_for_ever(struct consumer *consumer, const char *change)
{
    guest_io("%s", change);
    consumer->stalls = true;
    sink_ask(consumer, VM_INCREMENT_CHANGES);
    UNTIL(consumer->exported);
}

enum vm_increment_outcome sink_wait(struct consumer *consumer)
{
    UNTIL(!consumer->round);
    rig.failure = consumer->failure;
    CHECK(consumer->failure.code == PPN_OK);
    return consumer->increment.outcome;
}

static uint64_t zero_bytes_of(const char *path)
{
    const char *const argv[] = {"qemu-img", "map", "--output=json", path, NULL};
    struct os_child_result map;
    /* Each of the guest's numbers adds extents, and a slow run has time for many. */
    struct os_child_config config = {.argv = argv, .output_max = 16 * MIB};
    CHECK(!os_child_run_sync(&config, &map, &rig.failure) && !map.truncated);
    json_t *extents = json_loads((const char *)map.out.data, 0, NULL);
    uint64_t bytes = 0;
    CHECK(json_is_array(extents));
    for (size_t i = 0; i < json_array_size(extents); i++) {
        const json_t *extent = json_array_get(extents, i);
        if (json_is_true(json_object_get(extent, "present")) &&
            !json_is_true(json_object_get(extent, "data")))
            bytes += (uint64_t)json_integer_value(json_object_get(extent, "length"));
    }
    json_decref(extents);
    os_child_result_free(&map);
    return bytes;
}

void sink_apply(struct consumer *consumer)
{
    char options[TEXT];
    if (!os_file_exists(sink_file(consumer, "qcow2"))) {
        const char *disk = sink_file(consumer, "qcow2");
        CHECK(consumer->flat
                  ? RUN("qemu-img", "create", "-qfqcow2", disk, "1M")
                  : RUN("qemu-img", "create", "-qfqcow2", "-Fraw", "-b", rig.base, disk));
    }
    const char *increment = sink_file(consumer, "in");
    CHECK(RUN("qemu-img", "check", "-q", increment));
    consumer->data_bytes = consumer->received.data_bytes;
    consumer->zero_bytes = zero_bytes_of(increment);
    consumer->filled_bytes = consumer->received.filled_bytes;
    (void)snprintf(options, sizeof(options),
                   "driver=qcow2,file.filename=%s,backing.driver=qcow2,backing.file.filename=%s",
                   increment, sink_file(consumer, "qcow2"));
    CHECK(RUN("qemu-img", "commit", "-qd", "-tunsafe", "--image-opts", options));
    CHECK(RUN("qemu-img", "convert", "-qOraw", sink_file(consumer, "qcow2"),
              sink_file(consumer, "raw")));
    consumer->point = consumer->increment.point;
    vm_increment_discard(here->host, &rig.spec.id, consumer->name);
}

enum vm_increment_outcome sink_take(struct consumer *consumer, enum vm_increment_kind kind)
{
    sink_ask(consumer, kind);
    if (sink_wait(consumer) == VM_INCREMENT_TAKEN)
        sink_apply(consumer);
    return consumer->increment.outcome;
}

bool sink_catch_up(struct consumer *consumer)
{
    bool lost = sink_take(consumer, VM_INCREMENT_CHANGES) == VM_INCREMENT_UNKNOWN_POINT;
    CHECK(!lost || sink_take(consumer, VM_INCREMENT_DIFFERENCES) == VM_INCREMENT_TAKEN);
    return lost;
}

bool sink_follows(struct consumer *consumer)
{
    bool runs = node_state(here) != PPN_VM_STOPPED;
    if (runs) {
        UNTIL(node_state(here) == PPN_VM_RUNNING);
        guest_pauses(true);
    }
    bool lost = sink_catch_up(consumer);
    CHECK(RUN("qemu-img", "compare", "-qU", node_file(here, "vms", "disk.qcow2"),
              sink_file(consumer, "qcow2")));
    if (runs)
        guest_pauses(false);
    return !lost;
}

bool sink_has(const struct consumer *consumer, int byte, const char *range)
{
    char command[TEXT / 4];
    (void)snprintf(command, sizeof(command), "read -q -P %d %s", byte, range);
    return RUN("qemu-io", "-r", "-c", command, sink_file(consumer, "qcow2"));
}

uint32_t sink_count(const struct consumer *consumer)
{
    int fd = open(sink_file(consumer, "raw"), O_RDONLY | O_CLOEXEC);
    uint32_t last = 0;
    for (uint32_t number = 1; number < NUMBERS_MAX; number++) {
        uint16_t found = 0;
        CHECK(pread(fd, &found, 2, (off_t)(number * NUMBER_BYTES)) == 2);
        CHECK(found == 0 || (found == number && last == number - 1));
        last = found ? number : last;
    }
    close(fd);
    return last;
}
