// SPDX-License-Identifier: ISC
/* The routes that start a self-test, return the last result, and describe a machine. */

#include "lib/base/json.h"
#include "lib/os/os_file.h"
#include "node/api/action.h"
#include "node/mesh/mesh.h"
#include "node/pool/shared_settings.h"
#include "services/selftest/guest_image.h"
#include "services/selftest/selftest.h"

enum { RESULT_FILE_MAX = 1024 * 1024 };

/* ---- POST /v1/selftest ---- */

static void start(const struct node_call *call)
{
    static struct selftest work;
    const struct node_pool *pool = call->flows->pool;
    const struct node_task *running = selftest_running(call->flows->tasks);
    struct node_task_request task = {.id = call->task, .subject = pool->name, .asker = call->asker};

    if (running != NULL) {
        node_serve_task(call->request, running);
    } else if (!node_shared_trusted(pool, &pool->identity.id)) {
        api_reply_with(call->request, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_RIGHTS),
                       "run the self-test on one of your own machines that has the `operate` "
                       "permission; see {next}");
    } else if (selftest_image().size == 0) {
        api_reply_with(call->request, PPN_ERROR_UNSUPPORTED, PPN_NEXT(LIST_NODES),
                       "run the self-test on a machine that can run VMs; see {next}");
    } else {
        selftest_describe(&work, api_request_asker(call->request).actor, &task);
        node_serve_begin_task(call->flows, call->request, &task);
    }
}

const struct node_action node_action_selftest = {
    .task = true, .no_vm = true, .kind = &selftest_kind, .run = start};

/* ---- GET /v1/selftest ---- */

/* A file that is damaged, or from a newer version, counts as missing. */
static json_t *read_result(const struct node_pool *pool)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;
    if (os_path_join(path, sizeof(path), pool->options.state_dir, SELFTEST_RESULT_FILE) != PPN_OK ||
        os_file_read(path, RESULT_FILE_MAX, &bytes, &size, NULL) != PPN_OK)
        return NULL;

    json_auto_t *result = json_loadb((const char *)bytes, size, 0, NULL);
    free(bytes);
    return ppn_json_count(result, "version") == 1 ? json_incref(result) : NULL;
}

static void show_result(const struct node_call *call)
{
    api_reply_json(call->request, json_pack("{s:o*}", "selftest", read_result(call->flows->pool)));
}

const struct node_action node_action_selftest_result = {.no_vm = true, .run = show_result};

/* ---- GET /v1/selftest/machine ---- */

static void describe_machine(const struct node_call *call)
{
    const struct node_pool *pool = call->flows->pool;
    if (!node_call_is_for_here(call))
        return;

    api_reply_json(call->request,
                   json_pack("{s:b, s:b, s:b}", "kvm", pool->profile.kvm >= PPN_KVM_FAST,
                             "kernel_wireguard",
                             node_mesh_backend(call->flows->mesh) == WG_BACKEND_KERNEL, "copies",
                             pool->options.copies));
}

const struct node_action node_action_selftest_machine = {.no_vm = true, .run = describe_machine};
