// SPDX-License-Identifier: ISC
#pragma once

/* Sinks receive the increments of the guest of move_rig.h. Each is a qcow2 file that plain qemu-img
 * maintains and checks. */

#include <jansson.h>

#include "move_rig.h"
#include "vm/increment/vm_increment.h"
#include "vm/stream/vm_stream_job.h"

#define KIB ((uint64_t)1 << 10)
#define MIB ((uint64_t)1 << 20)
#define GIB ((uint64_t)1 << 30)

struct consumer {
    const char *name;
    uint32_t block_bytes; /* 0: the least */
    bool flat;            /* it has no base image */
    bool freeze, new_point;
    bool halves; /* it takes a first increment in slices */
    bool stalls; /* it reads its stream only after sink_read */
    struct ppn_duration timeout;
    struct ppn_request_id point;
    struct vm_increment_round *round; /* NULL: it has ended */
    struct vm_increment increment;
    struct ppn_failure failure;
    uint64_t data_bytes, zero_bytes; /* of the last one that was applied */
    uint64_t filled_bytes;

    enum vm_increment_kind kind;
    bool exported, delivered;
    uint32_t cuts;
    int sockets[2];
    struct vm_stream_job receiver;
    struct vm_stream_result received;
};

extern struct node *here; /* where the VM is */

/* The caller frees the result. */
json_t *qmp(const char *name, json_t *arguments);
/* A command of qemu-io, by way of the guest's device. */
void guest_io(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Data, zeros and discards of any size, beyond the guest's counter. */
void guest_writes(uint32_t count);
void guest_pauses(bool paused);
/* How many bitmaps the running QEMU has. It must have no job. */
size_t bitmap_count(void);

void sink_ask(struct consumer *consumer, enum vm_increment_kind kind);
void sink_cancel(struct consumer *consumer);
/* Reads the stream of a consumer that stalls, from where it was. */
void sink_read(struct consumer *consumer);
/* Reads a part of that stream, and then breaks the socket. */
void sink_cut(struct consumer *consumer);
/* Makes a large change with guest_io, and begins a round that never ends on its own. */
void sink_ask_for_ever(struct consumer *consumer, const char *change);
enum vm_increment_outcome sink_wait(struct consumer *consumer);
void sink_apply(struct consumer *consumer);
/* The three above; it applies only what was taken. */
enum vm_increment_outcome sink_take(struct consumer *consumer, enum vm_increment_kind kind);
/* As a consumer does. True: it had to compare sums. */
bool sink_catch_up(struct consumer *consumer);
/* Catches up while the guest is paused, and compares. False: it had to compare checksums. */
bool sink_follows(struct consumer *consumer);
/* Whether the sink has this byte in the whole range. */
bool sink_has(const struct consumer *consumer, int byte, const char *range);
/* The guest's last number in the sink. No earlier one may be missing. */
uint32_t sink_count(const struct consumer *consumer);
/* Whether the VM's folder has a file of an increment. */
bool has_increments(void);
