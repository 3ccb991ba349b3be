// SPDX-License-Identifier: ISC

/* ppn-web serves the web UI. `ppn web` starts it for the owner, ppn-node for devices, and it starts
 * itself for each command. See docs/internals/web.md. */

#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/os/os_process.h"
#include "web/web_command.h"
#include "web/web_devices.h"
#include "web/web_owner.h"
#include "web/web_server.h"

enum { EXIT_USAGE = 2, COMMAND_ARGUMENTS = 6 };

struct options {
    struct web_owner_options owner;
    bool devices, tls;
    const char *address;
};

static bool read_options(int argc, char **argv, struct web_server *server, struct options *options)
{
    static const struct option known[] = {{"socket", required_argument, NULL, 's'},
                                          {"node", required_argument, NULL, 'n'},
                                          {"port", required_argument, NULL, 'p'},
                                          {"open", no_argument, NULL, 'o'},
                                          {"json", no_argument, NULL, 'j'},
                                          {"devices", no_argument, NULL, 'd'},
                                          {"address", required_argument, NULL, 'a'},
                                          {"tls", no_argument, NULL, 't'},
                                          {NULL, 0, NULL, 0}};
    for (int letter; (letter = getopt_long(argc, argv, "", known, NULL)) != -1;) {
        if (letter == '?')
            return false;
        if (letter == 's')
            server->socket_path = optarg;
        if (letter == 'n')
            (void)ppn_text_copy(server->node, sizeof(server->node), optarg);
        if (letter == 'p')
            options->owner.port = (uint16_t)strtoul(optarg, NULL, 10);
        if (letter == 'a')
            options->address = optarg;
        options->owner.open |= letter == 'o';
        options->owner.json |= letter == 'j';
        options->devices |= letter == 'd';
        options->tls |= letter == 't';
    }
    return optind == argc && server->socket_path != NULL &&
           options->devices == (options->address != NULL);
}

/* Relative to the program, so that a build folder and any prefix work alike. */
static const char *find_root(void)
{
    static char path[OS_PROGRAM_MAX];
    const char *chosen = getenv("PPN_WEB_ROOT");
    if (chosen != NULL && chosen[0] != '\0')
        return chosen;
    os_process_helper("../share/ppn/web", PPN_BIN_FROM_HELPERS, path);
    return path;
}

static void on_signal(void *context, int)
{
    os_loop_stop(context);
}

int main(int argc, char **argv)
{
    static struct web_server server;
    struct options options = {0};
    struct ppn_failure failure;
    if (argc == COMMAND_ARGUMENTS && strcmp(argv[1], "--command") == 0)
        return web_command_run(&(struct web_command_call){.socket_path = argv[2],
                                                          .actor = argv[3],
                                                          .target = argv[4],
                                                          .size = strtoull(argv[5], NULL, 10)});
    if (!read_options(argc, argv, &server, &options)) {
        (void)fputs("ppn-web is a helper of ppn and ppn-node. Run \"ppn web\".\n", stderr);
        return EXIT_USAGE;
    }
    mode_t mask = umask(0);
    os_process_harden();
    (void)umask(mask); /* the browser inherits the umask */
    server.root = find_root();
    enum ppn_error error = os_loop_open(&server.loop, &failure);
    if (error == PPN_OK) {
        os_loop_on_signal(server.loop, on_signal, server.loop);
        error = options.devices ? web_devices_serve(&server, options.address, options.tls, &failure)
                                : web_owner_serve(&server, &options.owner, &failure);
        web_server_close(&server);
        os_loop_close(server.loop);
    }
    if (error != PPN_OK)
        (void)fprintf(stderr, "ppn web: %s\n", failure.text);
    return error == PPN_OK ? EXIT_SUCCESS : EXIT_FAILURE;
}
