// SPDX-License-Identifier: ISC
#include "node/reach/names.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/model/endpoint.h"
#include "lib/base/log.h"
#include "node/pool/pool.h"
#include "node/reach/answering.h"
#include "node/reach/names_text.h"
#include "node/reach/transit.h"
#include "node/vms/directory.h"
#include "lib/os/os_address.h"
#include "lib/os/os_file.h"
#include "lib/os/os_notify.h"
#include "lib/os/os_process.h"
#include "lib/os/os_supervisor.h"
#include "vm/net/vm_nic.h"
#include "vm/net/vm_tap.h"

enum {
    RESTART_FIRST_MS = 200,
    RESTART_MAX_S = 30, /* dnsmasq starts at most this long after it is installed */
    SETTLED_MS = 1000,  /* a server that runs this long has its port */
    RESOLVECTL_TIMEOUT_S = 10,
    LOOP_PROBES = 3, /* 1, 5 and 21 s after the mesh is up */
    ARGUMENTS_MAX = 4096,
    PATH_TEXT = NODE_PATH_MAX + 32
};

struct node_names {
    const struct node_pool *pool;
    const struct node_directory *directory;
    struct node_names_view view; /* `shows` is NULL if it knows all names */
    struct node_names *offline;  /* of the main server; NULL while no VM needs it */
    char folder[PATH_TEXT]; /* dnsmasq reads all files in it but those with a dot in front */
    char file[PATH_TEXT];   /* "": there are no names here */
    char spare[PATH_TEXT], pid_file[PATH_TEXT];
    struct os_supervisor server;
    struct os_child *old; /* of an earlier ppn-node; it is being ended */
    struct os_timer write, probe;
    uint32_t probes;
    char *text; /* in the file */
    char problem[PPN_FAILURE_TEXT_MAX];
};

static bool is_main(const struct node_names *names)
{
    return names->view.port == VM_NIC_DNS_PORT;
}

/* ---- the file ---- */

struct collection {
    const struct node_pool *pool;
    const struct node_names_view *view;
    struct node_named_vm *vms;
    uint32_t count, capacity;
};

static bool collect(void *context, const struct node_vm *vm)
{
    struct collection *all = context;
    struct node_member host;
    if (vm->info.status.state == PPN_VM_TRASHED || !node_member_by_id(all->pool, &vm->node, &host))
        return true;
    if (all->view->shows != NULL && !all->view->shows(all->view->context, &vm->info.id))
        return true;
    if (all->count == all->capacity) {
        uint32_t capacity = all->capacity > 0 ? 2 * all->capacity : 64;
        struct node_named_vm *more = realloc(all->vms, capacity * sizeof(*more));
        if (more == NULL)
            return false;
        all->vms = more;
        all->capacity = capacity;
    }
    struct node_named_vm *one = &all->vms[all->count++];
    *one = (struct node_named_vm){.machine = host.name, .word = node_vm_word_of(all->pool, vm)};
    memcpy(one->name, vm->info.config.name, sizeof(one->name));
    if (vm->info.status.state != PPN_VM_DAMAGED) {
        memcpy(one->ipv4, vm->info.status.address.ipv4, sizeof(one->ipv4));
        if (!vm->info.status.no_cloud_init) /* DHCP gives it no IPv6 address */
            memcpy(one->ipv6, vm->info.status.address.ipv6, sizeof(one->ipv6));
    }
    return all->count < NODE_NAMES_VMS_MAX;
}

static bool has_page(const struct node_pool *pool)
{
    struct node_device device;
    for (uint32_t cursor = 0; node_device_next(pool, &cursor, &device);) {
        if (node_device_sees_page(pool, &device))
            return true;
    }
    return false;
}

/* Takes `text` over. NULL: out of memory. */
static char *with_page(const struct node_pool *pool, char *text, size_t *size)
{
    char address[OS_ENDPOINT_TEXT], *longer = NULL;
    uint8_t bytes[16];
    char *taken = text != NULL ? strstr(text, " " NODE_PAGE_NAME ".ppn\n") : NULL;
    if (text == NULL || !has_page(pool) ||
        (taken != NULL && pool->profile.sealable != PPN_SEALABLE_YES))
        return text;
    /* A VM or a member with that name could give its own page to a trusted device. */
    for (; taken != NULL; taken = strstr(taken, " " NODE_PAGE_NAME ".ppn\n"))
        memset(taken, ' ', strlen(" " NODE_PAGE_NAME ".ppn"));
    node_page_address(pool, bytes);
    os_address_text(bytes, address);
    int length = asprintf(&longer, "%s%s " NODE_PAGE_NAME ".ppn\n", text, address);
    free(text);
    *size = (size_t)length;
    return length >= 0 ? longer : NULL;
}

struct domain_lines {
    const struct collection *all;
    const struct node_directory *directory;
    const struct ppn_publication *publication;
    bool superseded;
    FILE *out;
};

static void look_for_newer(void *context, const struct ppn_publication *other,
                           const struct ppn_node_id *)
{
    struct domain_lines *lines = context;
    lines->superseded |= strcmp(other->domain, lines->publication->domain) == 0 &&
                         ppn_publication_older(lines->publication, other) &&
                         node_publication_is_named(lines->all->pool, other);
}

static void write_domain(void *context, const struct ppn_publication *publication,
                         const struct ppn_node_id *)
{
    struct domain_lines *lines = context;
    const struct collection *all = lines->all;
    if (!node_publication_is_named(all->pool, publication))
        return;

    lines->publication = publication;
    lines->superseded = false;
    node_publication_each(lines->directory, look_for_newer, lines);
    for (uint32_t i = 0; i < all->count && !lines->superseded; i++) {
        /* Any machine can list a VM with this id, but only the real one has the signed address. */
        const struct node_named_vm *vm = &all->vms[i];
        if (ppn_request_id_equal(&vm->word.vm, &publication->vm) &&
            memcmp(vm->ipv4, publication->ipv4, sizeof(vm->ipv4)) == 0) {
            node_names_write_domain(lines->out, publication, !ppn_address_is_zero(vm->ipv6));
            return;
        }
    }
}

/* Takes `text` over. NULL: out of memory. */
static char *with_domains(const struct node_names *names, const struct collection *all, char *text,
                          size_t *size)
{
    char *longer = NULL;
    FILE *out = text != NULL ? open_memstream(&longer, size) : NULL;
    if (out != NULL) {
        (void)fputs(text, out);
        node_publication_each(
            names->directory, write_domain,
            &(struct domain_lines){.all = all, .directory = names->directory, .out = out});
    }
    free(text);
    if (out != NULL && fclose(out) == 0)
        return longer;
    free(longer);
    return NULL;
}

/* NULL: out of memory. */
static char *describe_pool(const struct node_names *names, size_t *size)
{
    const struct node_pool *pool = names->pool;
    struct collection all = {.pool = pool, .view = &names->view};
    struct node_member member;
    struct node_named_machine *machines = NULL;
    uint32_t cursor = 0, count = 0;
    if (node_member_by_id(pool, &pool->identity.id, &member) &&
        (member.rights & PPN_RIGHT_RENTED) == 0) {
        while (node_member_next(pool, &cursor, &member))
            count++;
        machines = calloc(count, sizeof(*machines));
        for (cursor = count = 0; machines != NULL && node_member_next(pool, &cursor, &member);) {
            if (!node_names_lists_machine(member.name, member.rights))
                continue;
            machines[count].name = member.name;
            memcpy(machines[count++].address, member.address, sizeof(member.address));
        }
        node_transit_vms(pool, names->directory, collect, &all);
    }
    if (machines == NULL || names->view.shows != NULL)
        count = 0;
    struct node_named_machine *named = machines;
    if (machines != NULL && names->view.hosts != NULL)
        named = names->view.hosts(names->view.context, &count);
    char *text = node_names_text(named, count, all.vms, all.count, size);
    if (all.count > 0)
        text = with_domains(names, &all, text, size);
    free(machines);
    free(all.vms);
    return with_page(pool, text, size);
}

static bool find_offline(void *context, const struct node_vm *vm)
{
    bool *found = context;
    *found |= vm->info.config.demand.firewall.no_internet && vm->info.status.state != PPN_VM_TRASHED;
    return !*found;
}

/* The VMs of other machines count too, so that the server is ready when one of them arrives. */
static void update_offline(struct node_names *names)
{
    static const struct node_names_view view = {.port = VM_NIC_OFFLINE_DNS_PORT, .offline = true};
    bool needed = false;

    node_transit_vms(names->pool, names->directory, find_offline, &needed);
    if (needed && names->offline == NULL)
        names->offline = node_names_open(names->pool, names->directory, &view);
    if (!needed) {
        node_names_close(names->offline);
        names->offline = NULL;
    }
}

static void write_file(void *context)
{
    struct node_names *names = context;
    struct ppn_failure failure = {0};
    size_t size = 0;
    if (is_main(names))
        update_offline(names);
    char *text = describe_pool(names, &size);
    if (text == NULL || (names->text != NULL && strcmp(text, names->text) == 0)) {
        free(text);
        return;
    }
    if (os_file_exchange(names->file, names->spare, ppn_slice(text, size), 0644, &failure) !=
        PPN_OK) {
        ppn_log(PPN_LOG_WARN, "names", "text=\"the DNS names of VMs are out of date: %s\"",
                failure.text);
        free(text);
        return;
    }
    free(names->text);
    names->text = text;
}

void node_names_touch(struct node_names *names)
{
    if (names != NULL && names->file[0] != '\0' && !os_timer_armed(&names->write))
        os_timer_after(&names->write, ppn_ms(NODE_NAMES_DELAY_MS));
    if (names != NULL && names->offline != NULL && !os_timer_armed(&names->offline->write))
        os_timer_after(&names->offline->write, ppn_ms(NODE_NAMES_DELAY_MS));
}

/* ---- the server ---- */

static void start(void *context);

static void on_old_end(void *context, const struct os_child_result *result)
{
    struct node_names *names = context;
    (void)result;
    names->old = NULL;
    start(names);
}

/* Ends the dnsmasq of an earlier ppn-node. It holds the port and may have other options. */
static bool end_old(struct node_names *names)
{
    char text[16], path[64];
    uint8_t *arguments = NULL;
    size_t size = 0;
    uint64_t ticks;
    int pidfd = -1;
    if (os_file_read_text(names->pid_file, text, sizeof(text)) != PPN_OK)
        return false;
    pid_t pid = (pid_t)strtol(text, NULL, 10);
    (void)snprintf(path, sizeof(path), "/proc/%d/cmdline", (int)pid);
    if (pid <= 1 || os_process_start_ticks(pid, &ticks) != PPN_OK ||
        os_file_read(path, ARGUMENTS_MAX, &arguments, &size, NULL) != PPN_OK)
        return false;
    bool ours = memmem(arguments, size, names->folder, strlen(names->folder) + 1) != NULL;
    free(arguments);
    if (!ours || os_process_open(pid, ticks, &pidfd) != PPN_OK ||
        os_child_adopt(names->pool->loop, pid, pidfd, on_old_end, names, &names->old, NULL) !=
            PPN_OK)
        return false;
    os_child_terminate(names->old, ppn_seconds(1));
    return true;
}

static void start(void *context)
{
    struct node_names *names = context;
    char port[16], folder[PATH_TEXT + 16], pid_file[PATH_TEXT + 16];
    char mesh[NODE_INTERFACE_MAX + 16];
    if (end_old(names))
        return;
    (void)snprintf(port, sizeof(port), "--port=%d", names->view.port);
    (void)snprintf(folder, sizeof(folder), "--hostsdir=%s", names->folder);
    (void)snprintf(pid_file, sizeof(pid_file), "--pid-file=%s", names->pid_file);
    (void)snprintf(mesh, sizeof(mesh), "--interface=%s", names->pool->options.interface);
    /* Listens only on taps and on the mesh interface, also if they appear later. dnsmasq detects
     * the loop if /etc/resolv.conf names this server. A view passes no reverse lookup on, because
     * the main server may be the one that it asks. The offline server answers that all other names
     * do not exist. */
    bool is_view = names->view.shows != NULL;
    const char *argv[] = {"dnsmasq",
                          "--keep-in-foreground",
                          "--conf-file=/dev/null",
                          "--user=dnsmasq",
                          "--bind-dynamic",
                          "--except-interface=lo",
                          is_view ? "--local=/in-addr.arpa/ip6.arpa/"
                                  : "--interface=" VM_TAP_PREFIX "*",
                          names->view.offline ? "--no-resolv" : "--dns-loop-detect",
                          "--servers-file=/dev/null",
                          "--clear-on-reload",
                          "--no-hosts",
                          "--local=/ppn/",
                          names->view.offline ? "--address=/#/" : mesh,
                          port,
                          folder,
                          pid_file,
                          NULL};
    const struct os_child_config config = {
        .argv = argv, .output_max = 4096, .no_new_privileges = true, .new_session = true};
    (void)os_supervisor_run(&names->server, &config);
}

static void on_end(void *context, const char *cause, struct ppn_duration wait)
{
    struct node_names *names = context;
    if (strcmp(cause, names->problem) == 0)
        return;
    ppn_log(PPN_LOG_WARN, "names-ended", "again_ms=%d cause=\"%s\"", (int)ppn_to_ms(wait), cause);
    (void)ppn_text_copy(names->problem, sizeof(names->problem), cause);
    node_tell_alarms(names->pool);
}

const char *node_names_problem(const struct node_names *names)
{
    if (names != NULL && names->problem[0] == '\0')
        names = names->offline;
    if (names == NULL || names->problem[0] == '\0')
        return NULL;
    struct ppn_duration ran = ppn_between(names->server.since, os_now(names->pool->loop));
    return names->server.child != NULL && ppn_to_ms(ran) >= SETTLED_MS ? NULL : names->problem;
}

/* dnsmasq finds itself among its upstream servers only when the mesh address and the rule for port
 * 53 exist. With a servers file, even an empty one, SIGHUP makes it probe them again. That is
 * repeated, because nft may be slow at boot. */
static void probe_loop(void *context)
{
    struct node_names *names = context;
    if (names->server.child != NULL)
        os_child_signal(names->server.child, SIGHUP);
    if (++names->probes < LOOP_PROBES)
        os_timer_after(&names->probe, ppn_ms((int64_t)SETTLED_MS << 2 * names->probes));
}

/* ---- systemd-resolved ---- */

/* Fails if systemd-resolved does not run; ppn doctor then gives advice. resolved keeps the settings
 * across its restarts. Only the systemd service does this: resolved gets an interface index, and an
 * index from the network namespace of a test would name the wrong interface. */
static void tell_resolved(const struct node_names *names)
{
    char address[OS_ENDPOINT_TEXT];
    if (!os_notify_wanted())
        return;
    const char *interface = names->pool->options.interface;
    os_address_text(names->pool->mesh_address, address);
    const char *server[] = {"resolvectl", "dns", interface, address, NULL};
    const char *domain[] = {"resolvectl", "domain", interface, "~ppn", NULL};
    /* A link inherits these from the global settings, and dnsmasq here offers neither. */
    const char *tls[] = {"resolvectl", "dnsovertls", interface, "no", NULL};
    const char *dnssec[] = {"resolvectl", "dnssec", interface, "no", NULL};
    const char *const *const commands[] = {tls, dnssec, server, domain};
    for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++) {
        const struct os_child_config config = {.argv = commands[i],
                                               .output = OS_CHILD_NULL,
                                               .timeout = ppn_seconds(RESOLVECTL_TIMEOUT_S)};
        struct ppn_failure unused = {0};
        (void)!os_child_spawn(names->pool->loop, &config, NULL, NULL, NULL, &unused);
    }
}

/* ---- */

void node_names_mesh(struct node_names *names)
{
    if (names == NULL || names->file[0] == '\0')
        return;
    names->probes = 0;
    os_timer_after(&names->probe, ppn_ms(SETTLED_MS));
    tell_resolved(names);
}

static bool set_paths(struct node_names *names)
{
    struct ppn_failure failure = {0};
    const char *socket = names->pool->options.socket, *slash = strrchr(socket, '/');
    int length = slash != NULL ? (int)(slash + 1 - socket) : 0;
    char name[16] = "names";
    if (!is_main(names))
        (void)snprintf(name, sizeof(name), "names-%d", names->view.port);
    (void)snprintf(names->folder, sizeof(names->folder), "%.*s%s", length, socket, name);
    (void)snprintf(names->pid_file, sizeof(names->pid_file), "%.*s%s.pid", length, socket, name);
    bool fits = os_path_join(names->file, sizeof(names->file), names->folder, "pool") == PPN_OK &&
                os_path_join(names->spare, sizeof(names->spare), names->folder, ".pool") == PPN_OK;
    if (fits && os_directory_make(names->folder, 0755, &failure) == PPN_OK)
        return true;
    names->file[0] = '\0';
    ppn_log(PPN_LOG_WARN, "names", "text=\"VMs have no DNS names: %s\"", failure.text);
    return false;
}

struct node_names *node_names_open(const struct node_pool *pool,
                                   const struct node_directory *directory,
                                   const struct node_names_view *view)
{
    struct node_names *names = calloc(1, sizeof(*names));
    if (names == NULL)
        return NULL;
    const struct os_supervisor_config server = {.context = names,
                                                .first = ppn_ms(RESTART_FIRST_MS),
                                                .most = ppn_seconds(RESTART_MAX_S),
                                                .start = start,
                                                .ended = on_end};
    names->pool = pool;
    names->directory = directory;
    names->view = view != NULL ? *view : (struct node_names_view){.port = VM_NIC_DNS_PORT};
    os_supervisor_init(&names->server, pool->loop, &server);
    os_timer_init(&names->write, pool->loop, write_file, names);
    os_timer_init(&names->probe, pool->loop, probe_loop, names);
    if (os_process_is_root() && pool->options.mesh != NODE_MESH_PLAIN && set_paths(names)) {
        node_names_touch(names); /* the members are known when the timer fires */
        if (view != NULL)        /* the file may be that of an earlier view with this port */
            write_file(names);
        start(names);
    }
    return names;
}

void node_names_close(struct node_names *names)
{
    if (names == NULL)
        return;
    os_timer_stop(&names->write);
    os_timer_stop(&names->probe);
    node_names_close(names->offline);
    bool outlives = is_main(names) || names->pool->stopping;
    if (names->server.child != NULL && outlives && vm_taps_any()) {
        os_child_abandon(names->server.child);
        names->server.child = NULL;
    }
    os_supervisor_stop(&names->server);
    if (names->old != NULL)
        os_child_abandon(names->old);
    free(names->text);
    free(names);
}
