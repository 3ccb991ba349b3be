// SPDX-License-Identifier: ISC

/* The daemon's series of KVM probes. The test plays the children, and fires the timers itself. */

#include <criterion/criterion.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/kvm.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "node/pool/pool.h"

static struct node_pool pool;
static struct node_kvm kvm;
static bool has_device;
static char cpu_for_vms[HOST_CPU_MAX + 1];
static struct os_timer *last_timer;
static os_child_exit_fn *child_exit; /* NULL: no child runs */
static void *child_context;

int fake_access(const char *path, int mode) __asm__("__wrap_access");
void fake_timer(struct os_timer *timer, struct ppn_duration wait) __asm__("__wrap_os_timer_after");
__typeof__(os_child_spawn) fake_spawn __asm__("__wrap_os_child_spawn");

int fake_access(const char *path, int mode)
{
    (void)mode;
    errno = ENOENT;
    return has_device && strcmp(path, "/dev/kvm") == 0 ? 0 : -1;
}

void fake_timer(struct os_timer *timer, struct ppn_duration wait)
{
    cr_assert(wait.ns > 0 && wait.ns <= ppn_seconds(3600).ns);
    last_timer = timer;
}

enum ppn_error fake_spawn(struct os_loop *loop, const struct os_child_config *config,
                          os_child_exit_fn *on_exit, void *context, struct os_child **child,
                          struct ppn_failure *failure)
{
    (void)loop;
    (void)config;
    (void)failure;
    cr_assert(child_exit == NULL, "two children at once");
    child_exit = on_exit;
    child_context = context;
    *child = context; /* any handle but NULL */
    return PPN_OK;
}

static bool finds(const char *code)
{
    struct problem_list list = {0};
    problem_evaluate_host(&list, &(struct problem_host){.kvm = pool.kvm});
    bool found = problem_find(&list, code, NULL) != NULL;
    problem_list_free(&list);
    return found;
}

static void child_prints(const char *text)
{
    os_child_exit_fn *ended = child_exit;
    cr_assert(ended != NULL, "no child runs");
    child_exit = NULL;
    ended(child_context, &(struct os_child_result){.out = ppn_slice(text, strlen(text))});
}

static void stop_loop(void *context)
{
    os_loop_stop(context);
}

static void settle(void)
{
    struct os_timer stop;
    os_timer_init(&stop, pool.loop, stop_loop, pool.loop);
    os_timer_at(&stop, os_now(pool.loop));
    os_loop_run(pool.loop);
}

static void fire_timer(void)
{
    os_timer_at(last_timer, os_now(pool.loop));
    last_timer = NULL;
    while (last_timer == NULL)
        settle();
}

static void on_probed(void *context, const char *cpu)
{
    (void)context;
    cr_assert(ppn_text_copy(cpu_for_vms, sizeof(cpu_for_vms), cpu));
}

static void on_news(void *context)
{
    (void)context;
}

static void start(bool device)
{
    cr_assert(ppn_text_copy(pool.options.state_dir, sizeof(pool.options.state_dir),
                            "/tmp/ppn-retry-XXXXXX"));
    cr_assert(mkdtemp(pool.options.state_dir) != NULL);
    cr_assert(os_loop_open(&pool.loop, NULL) == PPN_OK);
    pool.news.self = on_news;
    has_device = device;
    kvm = (struct node_kvm){.pool = &pool, .probed = on_probed};
    node_kvm_start(&kvm);
    settle();
}

static void probe_passes(void)
{
    child_prints("QEMU 1\n");
    child_prints("device\nruns\nrate 2000000000\nfast\n");
    child_prints("ppn-boots\n");
    cr_assert(pool.profile.kvm == PPN_KVM_BOOTS && last_timer != &kvm.timer);
    cr_assert_str_eq(cpu_for_vms, "host");
    cr_assert(finds("kvm"));
}

static void finish(void)
{
    node_kvm_stop(&kvm);
    os_loop_close(pool.loop);
    cr_assert(os_directory_remove("/tmp", pool.options.state_dir + strlen("/tmp/"), NULL) ==
              PPN_OK);
}

TestSuite(kvm_retry, .fini = finish);

Test(kvm_retry, a_device_that_appears_late_is_tested)
{
    start(false);
    fire_timer();
    cr_assert(pool.profile.kvm == PPN_KVM_NONE && child_exit == NULL);
    has_device = true;
    fire_timer();
    cr_assert(pool.profile.kvm == PPN_KVM_DEVICE);
    cr_assert(finds("kvm-testing"));
    probe_passes();
}

Test(kvm_retry, it_never_gives_up)
{
    start(true);
    for (int i = 0; i < 100; i++) {
        child_prints("QEMU 1\n");
        child_prints("device\nruns\nrate 1\n");
        cr_assert(pool.profile.kvm == PPN_KVM_RUNS && last_timer == &kvm.timer);
        fire_timer();
    }
    probe_passes();
}

Test(kvm_retry, the_next_probe_waits_until_a_stuck_child_is_gone)
{
    start(true);
    child_prints("QEMU 1\n");
    for (int i = 0; i < 3; i++)
        fire_timer();
    cr_assert(finds("kvm-not-proven"));
    child_prints("");
    fire_timer();
    probe_passes();
}
