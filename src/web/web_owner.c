// SPDX-License-Identifier: ISC
#include "web/web_owner.h"

#include <arpa/inet.h>
#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/id.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_child.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_stream.h"
#include "web/web_files.h"
#include "web/web_server.h"
#include "web/web_session.h"

enum { LINK_MAX = 128, INPUT_MAX = 256, BACKGROUND_SECONDS = 1, HTTP_PORT = 80 };

struct owner {
    struct web_server *server;
    const struct web_owner_options *options;
    struct os_io input;
    struct os_timer background;
    struct os_child *opener;
};

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value != NULL && value[0] != '\0';
}

/* Finds the user's name. It goes into an HTTP header, so only plain characters are allowed. */
static void find_user(char name[static PPN_NAME_MAX + 1])
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    const struct passwd *entry = getpwuid(getuid());
    const char *user = getuid() == 0 ? getenv("SUDO_USER") : NULL;
    if (user == NULL)
        user = entry != NULL ? entry->pw_name : "";
    if (user[0] == '\0' || strspn(user, plain) != strlen(user) ||
        !ppn_text_copy(name, PPN_NAME_MAX + 1, user))
        (void)snprintf(name, PPN_NAME_MAX + 1, "%u", (unsigned)getuid());
}

/* ---- links ---- */

static void link_text(const struct owner *owner, const struct web_secret *code,
                      char link[static LINK_MAX])
{
    char text[WEB_SECRET_TEXT];
    ppn_hex(code->bytes, sizeof(code->bytes), text);
    (void)snprintf(link, LINK_MAX, "http://127.0.0.1:%u/#code=%s", owner->server->port, text);
}

/* Prints a new link, and returns its local code (web_gate_add_link). */
static struct web_secret print_link(struct owner *owner)
{
    char link[LINK_MAX];
    struct web_secret code = web_secret_new(), local_code = web_secret_new();
    web_gate_add_link(&owner->server->gate, code, local_code, os_clock_boottime());
    link_text(owner, &code, link);
    if (owner->options->json)
        (void)printf("{\"schema\":1,\"url\":\"%s\",\"port\":%u,\"valid_s\":%d}\n", link,
                     owner->server->port, WEB_LINK_SECONDS);
    else
        (void)puts(link);
    (void)fflush(stdout);
    return local_code;
}

static void watch_input(void *context)
{
    struct owner *owner = context;
    os_io_want(&owner->input, OS_READABLE);
}

static void on_input(void *context, unsigned)
{
    char typed[INPUT_MAX];
    struct owner *owner = context;
    ssize_t size = read(STDIN_FILENO, typed, sizeof(typed));
    bool again = size < 0 && (errno == EIO || errno == EINTR || errno == EAGAIN);
    if (size > 0 && memchr(typed, '\n', (size_t)size) != NULL)
        (void)print_link(owner);
    if (size <= 0)
        os_io_stop(&owner->input);
    if (again) /* EIO: the job is in the background, and may return to the foreground */
        os_timer_after(&owner->background, ppn_seconds(BACKGROUND_SECONDS));
}

/* ---- the browser ---- */

static void say_not_opened(void)
{
    (void)fputs("No browser could be started (xdg-open). Open the link yourself.\n", stderr);
}

static void on_opened(void *context, const struct os_child_result *result)
{
    struct owner *owner = context;
    owner->opener = NULL;
    if (!os_child_ok(result))
        say_not_opened();
}

static void open_browser(struct owner *owner, const struct web_secret *local_code)
{
    char link[LINK_MAX];
    struct ppn_failure failure;
    link_text(owner, local_code, link);
    const struct os_child_config config = {.argv = (const char *const[]){"xdg-open", link, NULL},
                                           .environment = (const char *const *)environ,
                                           .output = OS_CHILD_NULL,
                                           .new_session = true};
    if (os_child_spawn(owner->server->loop, &config, on_opened, owner, &owner->opener, &failure) !=
        PPN_OK)
        say_not_opened();
}

/* Prints how to forward the port. sudo removes SSH_CONNECTION; the host name is used then. */
static void say_ssh(const struct web_server *server)
{
    char host[PPN_DOMAIN_MAX + 1] = "";
    const char *connection = getenv("SSH_CONNECTION");
    if (connection == NULL || sscanf(connection, "%*s %*s %64[0-9a-fA-F.:]", host) != 1)
        (void)gethostname(host, sizeof(host) - 1);
    (void)fprintf(stderr,
                  "If your browser is on another computer, first run this there:\n"
                  "  ssh -N -L %u:127.0.0.1:%u %s@%s\n",
                  server->port, server->port, server->gate.accounts[0].visitor.name, host);
}

static void print_first_link(struct owner *owner)
{
    struct web_secret local_code = print_link(owner);
    bool desktop = !is_set("SSH_CONNECTION") && (is_set("DISPLAY") || is_set("WAYLAND_DISPLAY"));
    if (owner->options->open && desktop && getuid() != 0)
        open_browser(owner, &local_code);
    if (owner->options->json)
        return;
    (void)fprintf(stderr,
                  "The link works once, within %d minutes. Press Enter for another, or Ctrl-C to "
                  "stop the web UI.\n",
                  WEB_LINK_SECONDS / 60);
    if (!desktop)
        say_ssh(owner->server);
    else if (owner->options->open && getuid() == 0)
        (void)fputs("Open it yourself: a browser should not run as root.\n", stderr);
}

/* ---- the socket ---- */

static enum ppn_error listen_here(struct web_server *server, uint16_t port,
                                  struct ppn_failure *failure)
{
    static const char *const names[] = {"127.0.0.1", "localhost"};
    struct ppn_endpoint here = {.port = port};
    struct sockaddr_in bound = {0};
    socklen_t size = sizeof(bound);
    int fd = -1;
    ppn_address_from_ipv4(INADDR_LOOPBACK, here.address);
    enum ppn_error error = os_listen_tcp(&here, NULL, false, &fd, failure);
    if (error != PPN_OK && port != 0)
        return ppn_fail(
            failure, error,
            "port %u is in use, or reserved for root. Choose another, or leave out --port", port);
    if (error != PPN_OK)
        return error;
    (void)getsockname(fd, (struct sockaddr *)&bound, &size);
    server->port = ntohs(bound.sin_port);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char host[WEB_HOST_MAX + 1];
        (void)snprintf(host, sizeof(host), "%s:%u", names[i], server->port);
        web_gate_add_host(&server->gate, host);
        if (server->port == HTTP_PORT)
            web_gate_add_host(&server->gate, names[i]);
    }
    return web_server_open(server, fd, failure);
}

enum ppn_error web_owner_serve(struct web_server *server, const struct web_owner_options *options,
                               struct ppn_failure *failure)
{
    char user[PPN_NAME_MAX + 1];
    struct owner owner = {.server = server, .options = options};
    /* A program that asks for JSON may want only the routes, which work without the files. */
    if (!options->json && !web_files_exist(server->root))
        return ppn_fail(failure, PPN_ERROR_NOT_FOUND, WEB_FILES_MISSING);
    find_user(user);
    web_gate_set_owner(&server->gate, user);
    enum ppn_error error = listen_here(server, options->port, failure);
    if (error != PPN_OK)
        return error;
    (void)signal(SIGTTIN, SIG_IGN); /* this signal would stop the whole server */
    os_io_init(&owner.input, server->loop, STDIN_FILENO, on_input, &owner);
    os_timer_init(&owner.background, server->loop, watch_input, &owner);
    watch_input(&owner);
    print_first_link(&owner);
    os_loop_run(server->loop);
    os_io_stop(&owner.input);
    os_timer_stop(&owner.background);
    if (owner.opener != NULL)
        os_child_abandon(owner.opener);
    return PPN_OK;
}
