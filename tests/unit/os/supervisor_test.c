// SPDX-License-Identifier: ISC
#include <string.h>

#include "lib/os/os_supervisor.h"
#include "os_test.h"

enum { CONTROL_FD = 5 };

struct owner {
    struct os_supervisor supervisor;
    const char *const *argv;
    int starts, ends;
    int64_t waits_ms[4];
    char cause[160], heard[16];
    size_t heard_size;
    bool enough; /* ended as often as the test waits for, or heard something */
    int wanted;  /* ends */
};

static void start(void *context)
{
    struct owner *owner = context;
    owner->starts++;
    const struct os_child_config config = {.argv = owner->argv};
    (void)os_supervisor_run(&owner->supervisor, &config);
}

static void ended(void *context, const char *cause, struct ppn_duration wait)
{
    struct owner *owner = context;
    if (owner->ends < 4)
        owner->waits_ms[owner->ends] = ppn_to_ms(wait);
    snprintf(owner->cause, sizeof(owner->cause), "%s", cause);
    owner->enough = ++owner->ends == owner->wanted;
    if (owner->enough)
        os_supervisor_stop(&owner->supervisor);
}

static size_t heard(void *context, struct ppn_slice bytes)
{
    struct owner *owner = context;
    cr_assert(bytes.size < sizeof(owner->heard));
    memcpy(owner->heard, bytes.data, bytes.size);
    owner->heard_size = bytes.size;
    owner->enough = true;
    return bytes.size;
}

static void begin(struct rig *rig, struct owner *owner, const char *const *argv, int control_fd)
{
    const struct os_supervisor_config config = {.context = owner,
                                                .first = ppn_ms(10),
                                                .most = ppn_ms(25),
                                                .start = start,
                                                .ended = ended,
                                                .control_fd = control_fd,
                                                .read = heard};
    rig_open(rig);
    owner->argv = argv;
    os_supervisor_init(&owner->supervisor, rig->loop, &config);
    cr_assert_not(os_supervisor_active(&owner->supervisor));
    start(owner);
}

#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

Test(supervisor, a_child_that_ends_is_started_again_later_and_later)
{
    struct rig rig;
    struct owner owner = {.wanted = 4};
    begin(&rig, &owner, ARGV("sh", "-c", "echo no port >&2; echo more >&2; exit 1"), 0);
    cr_assert(os_supervisor_active(&owner.supervisor));
    rig_until(&rig, &owner.enough);
    cr_assert_str_eq(owner.cause, "no port");
    cr_assert_eq(owner.starts, 4);
    static const int64_t waits_ms[] = {10, 20, 25, 25};
    for (int i = 0; i < 4; i++)
        cr_assert_eq(owner.waits_ms[i], waits_ms[i], "%d", i);
    cr_assert_not(os_supervisor_active(&owner.supervisor), "it was stopped");
    rig_close(&rig);
}

Test(supervisor, a_child_that_cannot_be_started_is_tried_again)
{
    struct rig rig;
    struct owner owner = {.wanted = 3};
    begin(&rig, &owner, ARGV("/nowhere/at-all"), CONTROL_FD);
    rig_until(&rig, &owner.enough);
    cr_assert_eq(owner.starts, 3);
    cr_assert_not_null(strstr(owner.cause, "at-all"), "%s", owner.cause);
    rig_close(&rig);
}

Test(supervisor, owner_and_child_talk_and_stopping_is_silent)
{
    struct rig rig;
    struct owner owner = {.wanted = 1};
    /* The socket does not block, so cat fails whenever nothing is there to read. */
    begin(&rig, &owner, ARGV("sh", "-c", "until cat <&5 >&5; do sleep 0.01; done"), CONTROL_FD);
    cr_assert_eq(os_stream_write(owner.supervisor.stream, ppn_slice("hello", 5)), PPN_OK);
    rig_until(&rig, &owner.enough);
    cr_assert(owner.heard_size == 5 && memcmp(owner.heard, "hello", 5) == 0);
    os_supervisor_stop(&owner.supervisor);
    cr_assert(owner.supervisor.stream == NULL && owner.supervisor.child == NULL);
    rig_poll(&rig);
    cr_assert(owner.ends == 0 && owner.starts == 1);
    rig_close(&rig);
}

Test(supervisor, a_child_that_misbehaves_is_ended_and_started_again)
{
    struct rig rig;
    struct owner owner = {.wanted = 2};
    begin(&rig, &owner, ARGV("sleep", "1000"), 0);
    os_supervisor_restart(&owner.supervisor, "it sleeps");
    cr_assert_str_eq(owner.cause, "it sleeps");
    cr_assert(owner.supervisor.child == NULL && os_supervisor_active(&owner.supervisor));
    while (owner.starts < 2)
        os_loop_turn(rig.loop);
    cr_assert_not_null(owner.supervisor.child);
    os_supervisor_stop(&owner.supervisor);
    rig_close(&rig);
}
