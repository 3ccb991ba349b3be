// SPDX-License-Identifier: ISC
#include "cli/vm/clone_link.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/base/name.h"
#include "lib/os/os_child.h"

enum {
    PAUSE_MS = 500,
    TIMEOUT_MS = 15 * 60 * 1000, /* the same as NODE_SPOOL_IDLE_S */
    ASK_S = 10,
    CLEAN_TRIES = 60,
    CLEAN_WAIT_MS = 5000,
    LISTED_WAIT_MS = 5000,
    POLL_MS = 20
};

static void pause_ms(long ms)
{
    (void)nanosleep(&(struct timespec){0, ms * 1000000L}, NULL);
}

static json_t *ask(struct api_client *client, enum api_method method, const char *target,
                   struct api_client_failure *failure)
{
    char *text = NULL;
    api_client_timeout(client, ASK_S);
    enum ppn_error error = api_client_do(
        client, &(struct api_client_call){.method = method, .target = target}, &text, failure);
    api_client_timeout(client, API_CLIENT_TIMEOUT_S);
    json_t *answer = error == PPN_OK ? json_loads(text, 0, NULL) : NULL;
    if (error == PPN_OK && answer == NULL)
        (void)ppn_fail(&failure->failure, PPN_ERROR_CLOSED, "the answer was cut short");
    free(text);
    return answer;
}

/* Cancels the task, or deletes its files once it has ended. Returns true if nothing is left to
 * do. */
static bool clean_once(struct api_client *client, const char *id)
{
    struct api_client_failure failure = {0};
    char target[API_TARGET_MAX];
    (void)snprintf(target, sizeof(target), "/v1/tasks/%s", id);
    json_t *answer = ask(client, API_GET, target, &failure);
    const json_t *task = json_object_get(answer, "task");
    bool finished = cli_flag(task, "finished");
    if (answer == NULL)
        return failure.failure.code == PPN_ERROR_NOT_FOUND;
    (void)snprintf(target, sizeof(target), "/v1/tasks/%s/%s?node=%.64s", id,
                   finished ? "files" : "cancel", cli_text(task, "node_id"));
    json_decref(answer);
    answer = ask(client, finished ? API_DELETE : API_POST, target, &failure);
    json_decref(answer);
    return finished && (answer != NULL || failure.failure.code == PPN_ERROR_NOT_FOUND);
}

/* Cleans up if ppn dies. It has its own session, so that Ctrl-C or a hangup does not end it. */
_Noreturn static void guard(const struct clone_link *link, int fd)
{
    char byte = 0;
    if (read(fd, &byte, 1) == 1)
        _exit(0);
    struct api_client *client = api_client_open(link->cli->socket);
    for (int tries = 0; client != NULL && tries < CLEAN_TRIES && !clean_once(client, link->id);
         tries++)
        pause_ms(PAUSE_MS);
    _exit(0);
}

void clone_link_open(struct clone_link *link, struct cli *cli, json_t *body)
{
    struct ppn_request_id id;
    int ends[2];
    *link = (struct clone_link){.cli = cli, .moved_ms = cli_now_ms(), .guard = -1};
    cli_new_request_id(&id);
    ppn_request_id_text(&id, link->id);
    (void)json_object_set_new(body, "id", json_string(link->id));
    if (pipe2(ends, O_CLOEXEC) != 0) /* without a guard the node cleans up later */
        return;
    struct os_child_config config = {.fds = {{OS_CHILD_DEV_NULL, STDIN_FILENO},
                                             {OS_CHILD_DEV_NULL, STDOUT_FILENO},
                                             {OS_CHILD_DEV_NULL, STDERR_FILENO}},
                                     .fd_count = 3,
                                     .foreground = true,
                                     .new_session = true};
    link->guard = os_child_fork(&config, NULL);
    if (link->guard == 0) {
        (void)close(ends[1]);
        guard(link, ends[0]);
    }
    (void)close(ends[0]);
    link->guard_fd = ends[1];
    if (link->guard < 0)
        (void)close(ends[1]);
}

void clone_link_bind(struct clone_link *link, const json_t *task)
{
    (void)ppn_text_copy(link->node, sizeof(link->node), cli_text(task, "node_id"));
    link->moved_ms = cli_now_ms();
}

void clone_link_release(struct clone_link *link, bool clean)
{
    int64_t until_ms = cli_now_ms() + CLEAN_WAIT_MS;
    if (link->guard < 0)
        return;
    if (!clean)
        (void)!write(link->guard_fd, "", 1);
    (void)close(link->guard_fd);
    while (waitpid(link->guard, NULL, WNOHANG) == 0 && cli_now_ms() < until_ms)
        pause_ms(POLL_MS);
    link->guard = -1;
}

static const char *file_name(const struct clone_link *link, enum vm_manifest_file file)
{
    return link->raw ? VM_MANIFEST_RAW_DISK : vm_manifest_file_name(file);
}

void clone_link_target(const struct clone_link *link, enum vm_manifest_file file, uint64_t offset,
                       char target[static API_TARGET_MAX])
{
    (void)snprintf(target, API_TARGET_MAX, "/v1/tasks/%s/files/%s?node=%s&offset=%" PRIu64,
                   link->id, file_name(link, file), link->node, offset);
}

bool clone_link_retry(struct clone_link *link)
{
    pause_ms(PAUSE_MS);
    return cli_now_ms() - link->moved_ms < TIMEOUT_MS;
}

enum ppn_error clone_link_size(struct clone_link *link, enum vm_manifest_file file,
                               struct cli_progress *progress, uint64_t *size,
                               struct api_client_failure *failure)
{
    char target[API_TARGET_MAX];
    (void)snprintf(target, sizeof(target), "/v1/tasks/%s/files?node=%s", link->id, link->node);
    do {
        json_t *answer = ask(cli_api(link->cli), API_GET, target, failure);
        enum ppn_error code = failure->failure.code;
        if (answer != NULL) {
            *size =
                (uint64_t)cli_number(json_object_get(answer, "files"), file_name(link, file), 0);
            json_decref(answer);
            return PPN_OK;
        }
        if (code == PPN_ERROR_NOT_FOUND || code == PPN_ERROR_UNAUTHORIZED ||
            code == PPN_ERROR_INVALID)
            return code;
        if (link->raw && code == PPN_ERROR_BUSY) /* the node is creating the empty disk */
            continue;
        cli_progress_show(progress, -1,
                          "Waiting for %s to answer; the transfer will resume where it stopped",
                          failure->no_daemon ? "ppn-node" : "the VM's machine");
    } while (clone_link_retry(link));
    return failure->failure.code;
}

void clone_wait_listed(struct cli *cli, const json_t *task)
{
    const json_t *made = json_object_get(json_object_get(task, "result"), "vm");
    int64_t until_ms = cli_now_ms() + LISTED_WAIT_MS;
    struct api_client_failure failure;
    for (bool listed = made == NULL; !listed && cli_now_ms() < until_ms; pause_ms(POLL_MS)) {
        json_t *answer = ask(cli_api(cli), API_GET, "/v1/vms", &failure);
        const json_t *vms = json_object_get(answer, "vms");
        for (size_t i = 0; i < json_array_size(vms); i++) {
            const json_t *vm = json_array_get(vms, i);
            listed |= ppn_json_is(vm, "id", cli_text(made, "id")) &&
                      ppn_json_is(vm, "state", cli_text(made, "state")) &&
                      cli_text(vm, "task")[0] == '\0';
        }
        json_decref(answer);
    }
}
