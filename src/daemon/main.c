// SPDX-License-Identifier: ISC
#include <jansson.h>
#include <malloc.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/log.h"
#include "daemon/node.h"
#include "daemon/ports.h"
#include "daemon/rejoin.h"
#include "lib/host/os_release.h"
#include "node/membership/gossip.h"
#include "lib/os/os_process.h"
#include "ppn_version.h"

enum { BIG_BLOCK = 128 * 1024 };

enum { EXIT_USAGE = 2, FILES_WANTED = 4096 };

/* SIGHUP is ignored: the log goes to standard error, so there is no file to reopen. */
static void on_signal(void *context, int number)
{
    struct node *node = context;
    if (number != SIGHUP)
        node_leave(node);
}

static int run(struct node *node)
{
    struct ppn_failure failure = {0};
    enum ppn_error error = os_loop_open(&node->pool.loop, &failure);
    if (error == PPN_OK) {
        os_loop_on_signal(node->pool.loop, on_signal, node);
        error = node_start(node, &failure);
    }
    if (error == PPN_OK)
        os_loop_run(node->pool.loop);
    else
        (void)fprintf(stderr, "ppn-node: %s\n", failure.text);
    if (node->pool.loop != NULL) {
        node_stop(node);
        os_loop_close(node->pool.loop);
    }
    return error != PPN_OK && node->pool.exit_code == 0 ? 1 : node->pool.exit_code;
}

/* ppn setup checks a text that it has merged, and needs the number of the line as data. */
static void print_finding(const struct node_options *options, bool warning, uint32_t line,
                          const char *text)
{
    json_auto_t *json = json_pack("{sb si ss}", "warning", warning, "line", line, "message", text);
    if (options->json && json_dumpf(json, stderr, JSON_COMPACT) == 0)
        (void)fputc('\n', stderr);
    else
        (void)fprintf(stderr, "ppn-node: %s%s\n", warning ? "warning: " : "", text);
}

static void print_warnings(const struct node_options *options)
{
    for (uint32_t i = 0; i < options->warning_count && i < NODE_WARNINGS_MAX; i++)
        print_finding(options, true, options->warning_lines[i], options->warnings[i].text);
    if (options->warning_count > NODE_WARNINGS_MAX)
        (void)fprintf(stderr, "ppn-node: these are the first %d of %u warnings\n",
                      NODE_WARNINGS_MAX, options->warning_count);
}

/* The service runs this before each start, so a warning must not fail it. */
static int check_config(const struct node_options *options)
{
    struct ppn_failure failure;
    if (node_options_can_join(options, &failure) != PPN_OK) {
        print_finding(options, false, 0, failure.text);
        return EXIT_USAGE;
    }
    (void)puts(options->warning_count == 0 ? "the configuration is valid"
                                           : "the configuration can be used, but see the warnings");
    return 0;
}

int main(int argc, char **argv)
{
    static struct node node;
    struct ppn_failure failure = {0};
    if (node_options_parse(argc, argv, &node.pool.options, &failure) != PPN_OK) {
        print_finding(&node.pool.options, false, node.pool.options.line, failure.text);
        return EXIT_USAGE;
    }
    host_os_detect(node.pool.options.socket);
    if (node.pool.options.help || node.pool.options.version) {
        (void)fputs(node.pool.options.help ? node_options_usage() : "ppn-node " PPN_VERSION "\n",
                    stdout);
        return 0;
    }
    print_warnings(&node.pool.options);
    if (node.pool.options.check_config)
        return check_config(&node.pool.options);
    if (node.pool.options.guard_ports || node.pool.options.free_ports)
        return node_ports_command(&node.pool.options);
    ppn_log_level_set(node.pool.options.log_level);
    /* LMDB allocates megabytes and touches little of them. glibc raises its mmap threshold after
     * one such block is freed. Later blocks would come from the heap, where clearing them uses real
     * memory. */
    (void)mallopt(M_MMAP_THRESHOLD, BIG_BLOCK);
    if (sodium_init() < 0) {
        (void)fputs("ppn-node: libsodium cannot start\n", stderr);
        return 1;
    }
    if (node.pool.options.rejoin)
        return node_rejoin_command(&node.pool.options);
    os_process_harden();
    (void)os_process_file_limit(FILES_WANTED);
    return run(&node);
}
