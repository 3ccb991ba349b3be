// SPDX-License-Identifier: ISC
/* How haproxy is started for published domains; the linker puts the functions below in the place of the
 * real ones. */
#include "node/reach/domains.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "lib/model/publication.h"
#include "lib/os/os_stream.h"
#include "lib/os/os_supervisor.h"
#include "node/pool/pool.h"

static struct node_pool pool;
static struct os_supervisor_config proxy;
static struct node_domains *domains;
static char arguments[256]; /* those after the file */
static pid_t last = 100;
static uint32_t failures;
static uint16_t taken; /* the port of another program */
static int ports[2] = {-1, -1};
static struct ppn_instant now = {1}, timer;

int __wrap_access(const char *path, int mode);
uint32_t __wrap_node_rights(const struct node_pool *self);
enum ppn_error __wrap_os_listen_tcp(const struct ppn_endpoint *bind, const char *interface,
                                    bool freebind, int *out, struct ppn_failure *failure);
void __wrap_os_supervisor_init(struct os_supervisor *supervisor, struct os_loop *loop,
                               const struct os_supervisor_config *config);
bool __wrap_os_supervisor_run(struct os_supervisor *supervisor,
                              const struct os_child_config *child);
void __wrap_os_supervisor_restart(struct os_supervisor *supervisor, const char *cause);
void __wrap_os_supervisor_stop(struct os_supervisor *supervisor);
pid_t __wrap_os_child_pid(const struct os_child *child);
void __wrap_os_child_abandon(struct os_child *child);

struct ppn_instant __wrap_os_now(const struct os_loop *loop);
void __wrap_os_timer_at(struct os_timer *self, struct ppn_instant at);
bool __wrap_os_process_is_root(void);
enum ppn_error __wrap_os_file_exchange(const char *path, const char *spare,
                                       struct ppn_slice content, mode_t mode,
                                       struct ppn_failure *failure);

struct ppn_instant __wrap_os_now(const struct os_loop *loop)
{
    (void)loop;
    return now;
}

void __wrap_os_timer_at(struct os_timer *self, struct ppn_instant at)
{
    (void)self;
    timer = at;
}

bool __wrap_os_process_is_root(void)
{
    return true;
}

enum ppn_error __wrap_os_file_exchange(const char *path, const char *spare,
                                       struct ppn_slice content, mode_t mode,
                                       struct ppn_failure *failure)
{
    (void)path;
    (void)spare;
    (void)content;
    (void)mode;
    (void)failure;
    return PPN_OK;
}

int __wrap_access(const char *path, int mode)
{
    (void)path;
    (void)mode;
    return 0;
}

uint32_t __wrap_node_rights(const struct node_pool *self)
{
    (void)self;
    return 0;
}

enum ppn_error __wrap_os_listen_tcp(const struct ppn_endpoint *bind, const char *interface,
                                    bool freebind, int *out, struct ppn_failure *failure)
{
    (void)interface;
    (void)freebind;
    if (bind->port == taken)
        return ppn_fail(failure, PPN_ERROR_EXISTS, "taken");
    *out = open("/dev/null", O_RDONLY | O_CLOEXEC);
    ports[bind->port == PPN_PORT_HTTPS] = *out;
    return PPN_OK;
}

void __wrap_os_supervisor_init(struct os_supervisor *supervisor, struct os_loop *loop,
                               const struct os_supervisor_config *config)
{
    (void)supervisor;
    (void)loop;
    proxy = *config;
}

bool __wrap_os_supervisor_run(struct os_supervisor *supervisor, const struct os_child_config *child)
{
    arguments[0] = '\0';
    for (uint32_t i = 5; child->argv[i] != NULL; i++) {
        (void)strncat(arguments, " ", sizeof(arguments) - strlen(arguments) - 1);
        (void)strncat(arguments, child->argv[i], sizeof(arguments) - strlen(arguments) - 1);
    }
    supervisor->child = (struct os_child *)(void *)&last;
    last++;
    return true;
}

void __wrap_os_supervisor_restart(struct os_supervisor *supervisor, const char *cause)
{
    (void)supervisor;
    (void)cause;
    failures++;
}

void __wrap_os_supervisor_stop(struct os_supervisor *supervisor)
{
    supervisor->child = NULL;
}

pid_t __wrap_os_child_pid(const struct os_child *child)
{
    (void)child;
    return last;
}

void __wrap_os_child_abandon(struct os_child *child)
{
    (void)child;
}

static pid_t killed, ended_up_to;
int __wrap_kill(pid_t pid, int number);
enum ppn_error __wrap_os_process_start_ticks(pid_t pid, uint64_t *ticks);

int __wrap_kill(pid_t pid, int number)
{
    (void)number;
    killed = pid;
    return 0;
}

enum ppn_error __wrap_os_process_start_ticks(pid_t pid, uint64_t *ticks)
{
    *ticks = 1;
    return pid > ended_up_to ? PPN_OK : PPN_ERROR_NOT_FOUND;
}

static void begin(void)
{
    static const struct node_domains_hooks hooks;
    (void)ppn_text_copy(pool.options.socket, sizeof(pool.options.socket), "/run/ppn/ppn.sock");
    domains = node_domains_open(&pool, &hooks);
    cr_assert_not_null(domains);
}

/* Each one that was replaced lives on with its connections. */
Test(proxy, old_ones_end_when_they_are_too_many)
{
    begin();
    proxy.start(proxy.context);
    cr_expect_str_eq(arguments, "");
    for (uint32_t i = 0; i < 7; i++)
        proxy.start(proxy.context);
    cr_expect_str_eq(arguments, " -sf 107");
    proxy.start(proxy.context);
    cr_expect_str_eq(arguments, " -sf 108");
    cr_expect_eq(killed, 101);
    ended_up_to = 102;
    proxy.start(proxy.context);
    cr_expect_str_eq(arguments, " -sf 109");
    cr_expect_eq(killed, 101, "one that ended by itself made room");
    node_domains_close(domains);
}

Test(proxy, without_port_443_port_80_is_free_for_others)
{
    begin();
    taken = PPN_PORT_HTTPS;
    proxy.start(proxy.context);
    cr_expect_eq(failures, 1);
    cr_assert_geq(ports[0], 0);
    cr_expect_eq(fcntl(ports[0], F_GETFD), -1, "it is closed");
    node_domains_close(domains);
}

/* As a member can, whose VM has a domain. */
Test(proxy, who_changes_a_domain_all_the_time_holds_back_no_other)
{
    static const struct node_domain list[] = {{"shop.test", {0xfd, 1}, false},
                                              {"www.test", {0xfd, 2}, false}};
    const int64_t tick = ppn_ms(100).ns;
    uint32_t started = 0;
    begin();
    timer = PPN_NEVER;
    for (uint32_t i = 0; i < 6000; i++) {
        now.ns += tick;
        node_domains_serve(domains, list, 1 + i % 2);
        if (!ppn_due(timer, now))
            continue;
        timer = PPN_NEVER;
        proxy.start(proxy.context);
        started++;
    }
    cr_expect_geq(started, 20, "%u in 10 minutes", started);
    cr_expect_leq(started, 40, "%u in 10 minutes: connections of others are cut", started);
    node_domains_close(domains);
}
