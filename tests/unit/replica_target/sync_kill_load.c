// SPDX-License-Identifier: ISC
/* The load comes from QEMU's own qemu-io, which costs far less than an emulated writer. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "sync_kill.h"
#include "vm/host/control/vm_hold.h"
#include "vm/host/state/vm_shared.h"
#include "vm/qemu/vm_qmp_call.h"

enum { SECTOR = 512, SECTORS = 16 * 1024, UNFLUSHED_MAX = 16, DISCARDED = -1 };
#define CHECKED_AT (1000 * MIB) /* beyond the guest's counter */
#define NOISE_AT   (1012 * MIB)

struct change {
    uint64_t first, count;
    int byte;
};

static struct {
    struct vm_qmp_call call;
    json_t *disks;
    int flushed[SECTORS];
    struct change unflushed[UNFLUSHED_MAX];
    uint32_t unflushed_count, flushes, allowed;
    bool flushing, busy, ended;
} load;

static json_t *next_command(void)
{
    static const char *const dataless[] = {"discard", "write -z", "write -z -u"};
    uint64_t count = 1 + draw(draw(4) > 0 ? 24 : 1400), first = draw(SECTORS - count);
    uint64_t kind = draw(16);
    load.flushing = load.unflushed_count == UNFLUSHED_MAX || draw(4) == 0;
    if (load.flushing)
        return json_string("flush");
    if (kind >= 13) /* nobody waits for these, so they are in flight during the others */
        return json_sprintf("aio_write -q %" PRIu64 " %" PRIu64, NOISE_AT + (first * SECTOR),
                            count * SECTOR);
    int byte = kind < 3 ? 0 : 1 + (int)draw(255);
    load.unflushed[load.unflushed_count++] = (struct change){first, count, kind ? byte : DISCARDED};
    uint64_t offset = CHECKED_AT + (first * SECTOR);
    if (kind < 3)
        return json_sprintf("%s -q %" PRIu64 " %" PRIu64, dataless[kind], offset, count * SECTOR);
    return json_sprintf("write -q -P %d %" PRIu64 " %" PRIu64, byte, offset, count * SECTOR);
}

static void note_flush(void)
{
    for (uint32_t i = 0; i < load.unflushed_count; i++)
        for (uint64_t k = 0; k < load.unflushed[i].count; k++)
            load.flushed[load.unflushed[i].first + k] = load.unflushed[i].byte;
    load.unflushed_count = 0;
    load.flushes++;
}

static void go_on(void *context, json_t *result, const struct ppn_failure *failure)
{
    struct vm_qmp *monitor = vm_host_qmp(here->host, &rig.spec.id);
    CHECK(json_string_length(result) == 0);
    if (!failure && load.flushing)
        note_flush();
    load.ended = failure || !monitor;
    load.flushing = false;
    load.busy = !load.ended && load.allowed > 0;
    if (!load.busy)
        return;
    load.allowed--;
    json_t *command = next_command();
    json_t *line =
        json_sprintf("qemu-io -d %s \"%s\"",
                     json_string_value(json_object_get(json_array_get(load.disks, 0), "qdev")),
                     json_string_value(command));
    json_decref(command);
    vm_qmp_execute(&load.call, rig.loop, monitor,
                   &(struct vm_qmp_command){.name = "human-monitor-command",
                                            .arguments = json_pack("{s:o}", "command-line", line),
                                            .done = go_on,
                                            .context = context});
}

void load_begin(void)
{
    load.disks = qmp("query-block", NULL);
}

void load_allow(uint32_t commands)
{
    load.allowed = commands;
    if (load.disks && !load.busy)
        go_on(NULL, NULL, NULL);
}

uint32_t load_flushes(void)
{
    return load.flushes;
}

bool load_has_ended(void)
{
    return load.ended;
}

static bool shows(const uint8_t *sector, int byte)
{
    return byte == DISCARDED || (sector[0] == byte && memcmp(sector, sector + 1, SECTOR - 1) == 0);
}

uint32_t load_lost(int raw)
{
    static uint8_t sectors[SECTORS][SECTOR];
    uint32_t lost = 0;
    CHECK(pread(raw, sectors, sizeof(sectors), CHECKED_AT) == sizeof(sectors));
    for (uint64_t at = 0; at < SECTORS; at++) {
        bool fine = shows(sectors[at], load.flushed[at]);
        for (uint32_t i = 0; i < load.unflushed_count; i++)
            fine |= at - load.unflushed[i].first < load.unflushed[i].count &&
                    shows(sectors[at], load.unflushed[i].byte);
        lost += !fine;
    }
    return lost;
}
