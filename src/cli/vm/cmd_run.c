// SPDX-License-Identifier: ISC
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/advice_json.h"
#include "lib/model/disk.h"
#include "lib/base/json.h"
#include "lib/base/limits.h"
#include "cli/common/cli.h"
#include "cli/common/cli_print.h"
#include "cli/image/catalog.h"
#include "cli/image/http.h"
#include "cli/image/image_stream.h"
#include "cli/image/pull.h"
#include "cli/vm/cli_iso.h"
#include "cli/vm/cli_protect.h"
#include "cli/vm/cli_publish.h"
#include "cli/vm/run_explain.h"
#include "cli/vm/run_request.h"

struct running {
    struct cli *cli;
    struct cli_progress progress;
    const char *image;
    bool size_asked;
    uint64_t image_bytes; /* 0: unknown */
    bool wait_ready;
    bool started; /* the VM exists, even if the wait for its boot fails */
    json_t *vm;
    struct ppn_failure failure;
};

/* A node reports a copy in percent. The size is asked for only then, because the list of images
 * waits for all members. That needs a second connection: the first is in mid-answer. */
static uint64_t image_bytes(struct running *running)
{
    if (running->size_asked)
        return running->image_bytes;
    struct cli second = *running->cli;
    second.api = NULL;
    json_t *images = cli_fetch_list(&second, "/v1/images");
    int64_t bytes = cli_number(run_find_image(images, running->image), "size_bytes", 0);
    json_decref(images);
    api_client_close(second.api);
    running->size_asked = true;
    running->image_bytes = bytes > 0 ? (uint64_t)bytes : 0;
    return running->image_bytes;
}

static void show_progress(struct running *running, const json_t *progress)
{
    const char *stage = cli_text(progress, "stage"), *words = cli_text(progress, "text");
    int percent = (int)cli_number(progress, "percent", -1);
    bool in_service = strcmp(stage, "in-service") == 0;
    running->started |= in_service;
    if (words[0] == '\0')
        words = stage;
    if (percent > 0 && running->cli->progress && !running->cli->json && image_bytes(running) > 0)
        cli_progress_share(&running->progress, percent, running->image_bytes, words);
    else
        cli_progress_show(&running->progress, percent, "%s%s", words,
                          running->wait_ready && in_service ? "; waiting for its first boot" : "");
}

static bool on_line(void *context, json_t *line, struct ppn_slice text)
{
    struct running *running = context;
    const json_t *progress = json_object_get(line, "progress");
    const json_t *error = json_object_get(line, "error");
    json_t *vm = json_object_get(line, "vm");
    if (running->cli->json) {
        (void)fwrite(text.data, 1, text.size, stdout);
        (void)fputc('\n', stdout);
        (void)fflush(stdout);
    }
    if (progress != NULL)
        show_progress(running, progress);
    if (vm != NULL && running->vm == NULL)
        running->vm = json_incref(vm);
    if (error != NULL && !ppn_failure_read(error, "code", "message", &running->failure))
        (void)ppn_fail(&running->failure, PPN_ERROR_IO, "%s", cli_text(error, "message"));
    return true;
}

static void on_tick(void *context)
{
    struct running *running = context;
    cli_progress_tick(&running->progress);
}

static void tell_vm(struct cli *cli, const json_t *vm)
{
    const char *name = cli_text(vm, "name");
    const char *state = cli_text(vm, "state");
    (void)fprintf(stdout, "%s%s%s is %s%s%s on %s\n", cli_colour(cli, CLI_BOLD), name,
                  cli_colour(cli, CLI_PLAIN), cli_colour(cli, cli_state_colour(state)), state,
                  cli_colour(cli, CLI_PLAIN), cli_text(vm, "node"));
    (void)fflush(stdout);
    if (cli_flag(vm, "sealed"))
        (void)fputs("It is sealed: only sealed machines get the key of its disk.\n", stderr);
    else if (cli_flag(vm, "encrypted"))
        (void)fputs("Its disk is encrypted.\n", stderr);
    if (strcmp(cli_text(vm, "isolation"), "tcg") == 0)
        (void)fprintf(stderr,
                      "%s is emulated: slow, and not isolated from its host. Run nothing "
                      "in it that you do not trust.\n",
                      name);
}

/* For a person, and last, so that the next command is the last line. */
static void tell_way_in(const struct run_request *ask, const json_t *vm)
{
    const char *name = cli_text(vm, "name");
    const char *address = cli_text(vm, cli_text(vm, "ipv4")[0] != '\0' ? "ipv4" : "ipv6");
    bool network = json_object_get(ask->body, "network") == NULL;
    if (cli_flag(vm, "from_iso") || cli_flag(vm, "windows")) {
        if (address[0] != '\0')
            (void)fprintf(stderr, "Address: %s (%s.ppn), by DHCP\n", address, name);
        if (cli_flag(vm, "from_iso"))
            (void)fprintf(stderr, "After the installation: ppn eject %s\n", name);
        (void)fputs("Its screen is in the web UI: ppn web\n", stderr);
        return;
    }
    /* Whether a guest has cloud-init shows only when it has booted. The catalog's images have. */
    if (network && !ask->wait_ready && !cli_flag(vm, "no_cloud_init") &&
        !cli_image_can_pull(cli_text(ask->body, "image")))
        (void)fprintf(
            stderr, "If its image has no cloud-init, use its own account: ssh USER@%s.ppn\n", name);
    if (address[0] != '\0')
        (void)fprintf(stderr, "Address: %s (%s.ppn)\n", address, name);
    if (network && cli_flag(vm, "no_cloud_init"))
        (void)fprintf(stderr,
                      "It has no cloud-init. Log in with one of its own accounts: ssh USER@%s.ppn, "
                      "or ppn console %s\n",
                      name, name);
    else
        (void)fprintf(stderr, "Log in: ppn %s %s\n", network ? "ssh" : "console", name);
}

static void tell_disk(const struct run_request *ask, const json_t *vm)
{
    char size[CLI_TEXT_MAX], usual[CLI_TEXT_MAX];
    uint64_t bytes = (uint64_t)cli_number(vm, "disk_bytes", 0);
    uint64_t asked = (uint64_t)cli_number(ask->body, "disk_bytes", 0);
    cli_size_text(bytes, size);
    if (asked != 0 && bytes >= asked + (1U << 20))
        (void)fprintf(
            stderr,
            "Its disk has %s, more than --disk says: a disk cannot be smaller than its image.\n",
            size);
    if (asked != 0 || bytes == 0 || bytes >= PPN_DISK_DEFAULT_BYTES)
        return;
    cli_size_text(PPN_DISK_DEFAULT_BYTES, usual);
    (void)fprintf(stderr,
                  "Its disk has %s, not the usual %s: %s is short of disk space. --disk chooses "
                  "the size of a new VM.\n",
                  size, usual, cli_text(vm, "node"));
}

/* --wait-ready promises a guest that is set up. */
static int check_guest(struct cli *cli, const struct run_request *ask, const json_t *vm)
{
    struct api_client_failure failure = {0};
    if (!ask->wait_ready || cli_text(vm, "problem")[0] == '\0')
        return CLI_OK;
    (void)ppn_fail(&failure.failure, PPN_ERROR_CONFLICT, "%s runs, but %s", cli_text(vm, "name"),
                   cli_text(vm, "problem"));
    return cli_failed(cli, &failure);
}

static char interrupted_text[192];

static void on_interrupt(int number)
{
    (void)!write(STDERR_FILENO, interrupted_text, strlen(interrupted_text));
    (void)raise(number);
}

/* Ctrl-C ends only the waiting, and people must know that. */
static void explain_interrupt(const struct run_request *ask)
{
    struct sigaction before, action = {.sa_handler = on_interrupt, .sa_flags = (int)SA_RESETHAND};
    (void)snprintf(interrupted_text, sizeof(interrupted_text),
                   "\nIf the request was accepted, it continues%s. To finish it, repeat the "
                   "command with --request-id %s\n",
                   json_array_size(ask->ports) > 0 ? ", but publishes no port" : "", ask->id);
    if (sigaction(SIGINT, NULL, &before) == 0 && before.sa_handler != SIG_IGN)
        (void)sigaction(SIGINT, &action, NULL);
}

/* The VM already runs, and keeps running if a port cannot be published. */
static int publish(struct cli *cli, const struct run_request *ask, const json_t *vm)
{
    int code = CLI_OK;
    json_t *port;
    size_t index;
    json_array_foreach(ask->ports, index, port)
    {
        int one = cli_publish(cli, cli_text(vm, "name"), json_incref(port), false);
        if (one != CLI_OK)
            (void)fprintf(stderr, "The VM runs anyway. To try again: ppn publish %s %lld:%lld\n",
                          cli_text(vm, "name"), (long long)cli_number(port, "port", 0),
                          (long long)cli_number(port, "vm_port", 0));
        code = code == CLI_OK ? one : code;
    }
    return cli_finish(code);
}

static int run(struct cli *cli, struct run_request *ask, json_t **made)
{
    bool iso = json_object_get(ask->body, "image") == NULL;
    struct running running = {.cli = cli,
                              .progress = {.cli = cli},
                              .image = cli_text(ask->body, iso ? "iso" : "image"),
                              .wait_ready = ask->wait_ready};
    struct api_client_failure failure;
    struct api_client_call call = {.method = API_POST,
                                   .target = "/v1/vms",
                                   .body = ask->body,
                                   .context = &running,
                                   .on_tick = on_tick,
                                   .on_line = on_line};
    run_request_set(ask, "id", json_string(ask->id));
    if (!ask->id_given)
        run_request_set(ask, "fresh", json_true());
    if (ask->wait_ready)
        run_request_set(ask, "wait_ready", json_true());
    if (made == NULL)
        explain_interrupt(ask);
    api_client_timeout(cli_api(cli), 0);
    /* A person is told the id when it is needed. */
    if (!cli->json && !cli->progress && ask->failure == NULL)
        (void)fprintf(stderr, "Request %s\n", ask->id);
    enum ppn_error error = api_client_do(cli_api(cli), &call, NULL, &failure);
    cli_progress_clear(&running.progress);
    if (error == PPN_OK && running.vm == NULL)
        error = running.failure.code != PPN_OK
                    ? running.failure.code
                    : ppn_fail(&running.failure, PPN_ERROR_CLOSED,
                               "the connection to ppn-node ended before the VM started");
    if (error == PPN_OK) {
        if (!cli->json)
            tell_vm(cli, running.vm);
        tell_disk(ask, running.vm);
        if (!cli->json)
            cli_protect_tell_new(cli, ask->body, running.vm);
        int code = publish(cli, ask, running.vm);
        int guest = check_guest(cli, ask, running.vm);
        if (made != NULL)
            *made = json_incref(running.vm);
        else if (cli->terminal && !cli->json)
            tell_way_in(ask, running.vm);
        json_decref(running.vm);
        return code != CLI_OK ? code : guest;
    }
    json_decref(running.vm);
    if (running.failure.code != PPN_OK)
        failure.failure = running.failure;
    if (ask->failure != NULL) {
        *ask->failure = failure;
        return CLI_FAILED;
    }
    int code = cli_failed(cli, &failure);
    if (running.started && json_array_size(ask->ports) > 0)
        (void)fputs("No port was published; use ppn publish to do that.\n", stderr);
    if (failure.failure.code == PPN_ERROR_CLOSED || failure.failure.code == PPN_ERROR_TIMEOUT)
        (void)fprintf(stderr,
                      "The VM may still start. To retry without creating a second VM, repeat the "
                      "command with --request-id %s\n",
                      ask->id);
    return code;
}

static bool name_is_taken(struct cli *cli, const char *name)
{
    json_auto_t *vms = name[0] != '\0' ? cli_fetch_list(cli, "/v1/vms") : NULL;
    return ppn_json_item(vms, "name", name) != NULL;
}

/* The node also checks the request's fields. It cannot know yet what the image will need. */
static int check_placement(struct cli *cli, const struct run_request *ask)
{
    int code = CLI_OK;
    json_auto_t *answer =
        cli_call(cli, API_POST, "/v1/placement", json_incref(ask->body), NULL, &code);
    const json_t *rows = json_object_get(answer, "nodes"); /* the best comes first */
    if (answer != NULL && !cli_flag(json_array_get(rows, 0), "fits")) {
        (void)cli_http_fail(cli, "no machine can take it now, so %s was not downloaded",
                            cli_text(ask->body, "image"));
        for (size_t i = 0; i < json_array_size(rows); i++)
            (void)cli_http_fail(cli, "%s: %s", cli_text(json_array_get(rows, i), "node"),
                                cli_text(json_array_get(rows, i), "reason"));
        cli_image_error_line(cli, PPN_ERROR_NO_CANDIDATE,
                             "no machine can take it now; see ppn explain");
        code = CLI_REFUSED;
    }
    return code;
}

/* A download takes minutes, so a request that would be refused anyway gets none. The node refuses a
 * name that is taken before it looks for the image. */
static int pull_if_missing(struct cli *cli, const struct run_request *ask)
{
    const char *image = cli_text(ask->body, "image");
    if (!cli_image_needs_pull(cli, image) || name_is_taken(cli, cli_text(ask->body, "name")))
        return CLI_OK;
    int code = check_placement(cli, ask);
    return code == CLI_OK ? cli_image_pull_aside(cli, image) : code;
}

/* Some systems do not boot on the CPU that the pool's oldest machine allows. */
static void default_cpu_type(json_t *body)
{
    json_auto_t *catalog = cli_catalog_load(NULL);
    json_t *type = json_object_get(cli_catalog_find(catalog, cli_text(body, "image")), "cpu_type");
    if (type != NULL && json_object_get(body, "cpu_type") == NULL)
        (void)json_object_set(body, "cpu_type", type);
}

int run_request_send(struct cli *cli, struct run_request *ask, json_t **made)
{
    default_cpu_type(ask->body);
    int code = cli_iso_add_files(cli, ask->body, ask->dry_run);
    if (code == CLI_OK && !ask->dry_run && json_object_get(ask->body, "image") != NULL)
        code = pull_if_missing(cli, ask);
    if (code != CLI_OK)
        return code;
    return ask->dry_run ? run_explain(cli, ask) : run(cli, ask, made);
}

static int cmd_run(struct cli *cli)
{
    struct run_request ask = {.dry_run = strcmp(cli->command->name, "explain") == 0};
    run_request_begin(cli, &ask);
    bool valid = cli_arguments(cli, json_object_get(ask.body, "iso") != NULL ? 0 : 1, 1) &&
                 run_request_finish(cli, &ask, cli->args[0]);
    int code = valid ? run_request_send(cli, &ask, NULL) : cli->exit;
    run_request_free(&ask);
    return code;
}

CLI_COMMAND(
    cli_run, "run", "IMAGE [OPTION]...", "Creates and starts a VM on the most suitable machine",
    .run = cmd_run, .options = run_request_options, .arguments = {0, 1, "/v1/images +"},
    .note =
        "If no machine has IMAGE and \"ppn image pull\" lists it, it is downloaded automatically.",
    .examples = "ppn run debian-13 --name web --memory 2G\n");

CLI_COMMAND(cli_explain, "explain", "IMAGE [OPTION]...",
            "Shows which machine a new VM would run on, and why", .run = cmd_run,
            .options = run_request_options, .arguments = {0, 1, "/v1/images +"},
            .examples = "ppn explain debian-13 --memory 8G\n");
