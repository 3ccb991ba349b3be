// SPDX-License-Identifier: ISC
#pragma once

#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/name.h"
#include "vm/core/vm.h"

/* One VM and a clock. The core is fed events; each test reads as the updates that came out. */

static struct vm vm;
static struct ppn_instant now;
static struct vm_update update;

static inline struct vm_record new_record(void)
{
    struct vm_record record = {
        .config.demand.memory_bytes = 256 << 20,
        .config.demand.disk_bytes = 1 << 30,
        .config.demand.vcpus = 1,
        .status.state = PPN_VM_PREPARED,
    };
    record.config.demand.image_hash.bytes[0] = 1;
    record.id.bytes[0] = 7;
    (void)ppn_text_copy(record.config.name, sizeof(record.config.name), "web");
    (void)ppn_text_copy(record.config.demand.image, sizeof(record.config.demand.image),
                        "debian-12");
    return record;
}

static inline void make(void)
{
    struct vm_config config = vm_config_default();
    struct vm_record record = new_record();
    now = (struct ppn_instant){0};
    vm_init(&vm, &config, &record);
}

static inline void restore(enum ppn_vm_state state, bool want_running, enum vm_disk disk)
{
    struct vm_config config = vm_config_default();
    struct vm_record record = new_record();
    record.status.state = state;
    record.want_running = want_running;
    record.disk = disk;
    now = (struct ppn_instant){0};
    vm_init(&vm, &config, &record);
}

static inline enum ppn_error step_text(enum vm_event_kind kind, const char *text)
{
    static const struct ppn_publication publication = {.port = 80};
    struct vm_event event = {.kind = kind,
                             .text = text,
                             .publication = &publication,
                             .config = &vm.record.config,
                             .ownership = &vm.record.ownership};
    return vm_step(&vm, now, &event, &update);
}

static inline void step(enum vm_event_kind kind)
{
    cr_assert_eq(step_text(kind, NULL), PPN_OK);
}

/* "persist publish launch": the updates of the last step. */
static inline const char *updates(void)
{
    static const char *const names[] = {"publish", "connect", "continue", "press",
                                        "quit",    "kill",    "forget",   "files",
                                        "persist", "removed", "launch"};
    static char text[128];
    text[0] = 0;
    for (uint32_t i = 0; i < update.count; i++) {
        strcat(text, i ? " " : "");
        strcat(text, names[update.kinds[i]]);
    }
    return text;
}

#define EXPECT(text)  cr_expect_str_eq(updates(), text)
#define STATE(wanted) cr_expect_eq(vm.record.status.state, wanted)

static inline void run(void)
{
    make();
    step(VM_EVENT_START);
    EXPECT("persist publish launch");
    step(VM_EVENT_LAUNCHED);
    EXPECT("connect");
    step(VM_EVENT_RUNNING);
    EXPECT("publish persist");
    STATE(PPN_VM_RUNNING);
}

static inline void pass(struct ppn_duration time)
{
    now = ppn_after(now, time);
    cr_assert(ppn_due(vm_deadline(&vm), now));
    step(VM_EVENT_TIME);
}
