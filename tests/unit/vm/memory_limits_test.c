// SPDX-License-Identifier: ISC
/* The loop and the worker are real. A stand-in for the kernel blocks each write of the limits until
 * the test lets it end. tests/machines/min-memory runs the real one. */
#include "vm/host/running/vm_memory_limits.h"

#include <criterion/criterion.h>
#include <semaphore.h>
#include <string.h>

#include "vm/host/running/vm_balloons.h"
#include "vm/host/state/vm_state.h"

enum : uint64_t { SIZE = 1024 << 20, MINIMUM = 450 << 20, MORE = 600 << 20 };

static struct vm_host host;
static struct vm_instance guest = {.host = &host}, stopped = {.host = &host};
static pthread_t loop_thread;
static sem_t reclaimed, written;
static _Atomic uint64_t memory_max;
static _Atomic bool wrote_in_loop;
static uint64_t target;
static uint32_t resumes;

void limit(const char *uuid,
           const struct vm_limits *limits) __asm__("__wrap_vm_cgroup_limit_memory");
void limit(const char *uuid, const struct vm_limits *limits)
{
    (void)uuid;
    if (pthread_equal(pthread_self(), loop_thread) != 0)
        wrote_in_loop = true;
    else
        (void)sem_wait(&reclaimed);
    memory_max = limits->memory_bytes;
    (void)sem_post(&written);
}

void execute(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp,
             const struct vm_qmp_command *command) __asm__("__wrap_vm_qmp_execute");
void execute(struct vm_qmp_call *call, struct os_loop *loop, struct vm_qmp *qmp,
             const struct vm_qmp_command *command)
{
    (void)call;
    (void)loop;
    (void)qmp;
    if (strcmp(command->name, "balloon") == 0)
        target = (uint64_t)json_integer_value(json_object_get(command->arguments, "value"));
    json_decref(command->arguments);
}

bool negotiated(const struct vm_qmp *qmp) __asm__("__wrap_vm_qmp_negotiated");
bool negotiated(const struct vm_qmp *qmp)
{
    (void)qmp;
    return true;
}

pid_t no_process(const struct os_child *child) __asm__("__wrap_os_child_pid");
pid_t no_process(const struct os_child *child)
{
    (void)child;
    return 0;
}

static void proceed(struct vm_instance *instance)
{
    resumes += (instance->pending & 1U << VM_UPDATE_CONTINUE) != 0;
    instance->pending = 0;
}

/* Runs the loop until it has looked at the guest. */
static void refresh(void)
{
    guest.balloon.asked_at = (struct ppn_instant){};
    os_timer_after(&host.balloons.timer, ppn_ms(0));
    while (guest.balloon.asked_at.ns == 0)
        os_loop_turn(host.loop);
    cr_assert_not(wrote_in_loop, "the event loop waits for the kernel");
}

static void set_share(uint64_t bytes)
{
    vm_balloon_grant(&guest.vm, bytes);
    refresh();
}

/* Closing the worker reports the end of this write, before the loop can start another. */
static void end_write(void)
{
    cr_assert(vm_memory_limits_busy(&host, &guest.vm.record.id));
    cr_assert_eq(sem_post(&reclaimed), 0);
    cr_assert_eq(sem_wait(&written), 0);
    os_worker_close(host.balloons.limiter);
    cr_assert_eq(os_worker_open(host.loop, 1, &host.balloons.limiter, nullptr), PPN_OK);
    refresh();
}

static void set_up(void)
{
    static char process;

    loop_thread = pthread_self();
    cr_assert(sem_init(&reclaimed, 0, 0) == 0 && sem_init(&written, 0, 0) == 0);
    cr_assert_eq(os_loop_open(&host.loop, nullptr), PPN_OK);
    cr_assert_eq(os_worker_open(host.loop, 1, &host.balloons.limiter, nullptr), PPN_OK);
    vm_balloons_open(&host, proceed);
    host.instances[host.instance_count++] = &guest;
    guest.process = (void *)&process;
    guest.vm.process = VM_PROCESS_ALIVE;
    guest.vm.record = (struct vm_record){
        .config = {.name = "web", .demand = {.memory_bytes = SIZE, .min_memory_bytes = MINIMUM}},
        .status = {.state = PPN_VM_RUNNING, .balloon.enabled = true}};
    stopped.vm.record.status.state = PPN_VM_STOPPED;
    refresh();
    end_write();
}

static void tear_down(void)
{
    (void)sem_post(&reclaimed);
    os_worker_close(host.balloons.limiter);
    vm_balloons_close(&host);
    os_loop_close(host.loop);
}

TestSuite(memory_limits, .init = set_up, .fini = tear_down);

Test(memory_limits, the_next_vm_starts_only_when_the_memory_is_reclaimed)
{
    set_share(MINIMUM);
    cr_assert(!vm_balloons_settled(&host) && vm_balloons_delay_start(&stopped));

    end_write();
    cr_assert_eq(memory_max, vm_limits(&guest.vm.record).memory_bytes);
    cr_assert(vm_balloons_settled(&host) && !vm_balloons_delay_start(&stopped));
}

Test(memory_limits, a_guest_grows_and_resumes_only_after_its_limit_has_risen)
{
    set_share(MINIMUM);
    guest.vm.record.status.balloon.exceeded = true;
    refresh();
    set_share(MORE);
    cr_assert(target == MINIMUM && resumes == 0);

    end_write();
    cr_assert(target == MINIMUM && resumes == 0);

    end_write();
    cr_assert_eq(memory_max, vm_limits(&guest.vm.record).memory_bytes);
    cr_assert(target == MORE && resumes == 1);
}

Test(memory_limits, a_write_for_an_earlier_process_does_not_count_for_the_next)
{
    set_share(MINIMUM);
    vm_balloon_forget(&guest);
    cr_assert(vm_memory_limits_busy(&host, &guest.vm.record.id));

    end_write();
    cr_assert_not(vm_memory_limits_in_force(&guest));
    end_write();
    cr_assert(vm_memory_limits_in_force(&guest));
    cr_assert_not(vm_memory_limits_busy(&host, &guest.vm.record.id));
}
