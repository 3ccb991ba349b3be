// SPDX-License-Identifier: ISC
#include "vm/disk/vm_luks_live.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/log.h"
#include "base/name.h"
#include "vm/qemu/vm_argv.h"

#define GAP_NODE "gap"
enum { DEVICE_PATH_MAX = 127, STEP_TIMEOUT_S = 3600 /* a flush may take long */ };

enum step {
    FIND_DEVICE,
    ADD_GAP,
    STOP,
    UNPLUG,
    FLUSH,
    CLOSE,
    GROW_VOLUME,
    OPEN,
    PLUG_IN,
    MEASURE,
    GROW_DISK,
    CONTINUE,
    DELETE_GAP,
    DONE
};

struct vm_luks_live {
    struct vm_luks_live_config config;
    enum step step;
    char device[DEVICE_PATH_MAX + 1];
    bool in_gap; /* the device is; QEMU aborts if it is plugged into the same node again */
    struct vm_qmp_call call;
    struct ppn_failure failure; /* the first */
};

struct vm_luks_nodes vm_luks_nodes(const json_t *nodes)
{
    struct vm_luks_nodes found = {0};
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *name = NULL;
        json_int_t bytes = 0;
        if (json_unpack(json_array_get(nodes, i), "{s:s, s:{s:I}}", "node-name", &name, "image",
                        "virtual-size", &bytes) != 0 ||
            bytes < 0)
            continue;
        found.gap |= strcmp(name, GAP_NODE) == 0;
        if (strcmp(name, "disk") == 0)
            found.file_bytes = (uint64_t)bytes;
        else if (strcmp(name, VM_NODE_LUKS) == 0)
            found.volume_bytes = (uint64_t)bytes;
        else if (strcmp(name, VM_NODE_CLEAR) == 0)
            found.disk_bytes = (uint64_t)bytes;
    }
    return found;
}

void vm_luks_live_abandon(struct vm_luks_live *live)
{
    if (live)
        vm_qmp_cancel(&live->call);
    free(live);
}

/* Flushes the inner qcow2 by reopening it read-only: QEMU reports the failure of no other flush. */
static json_t *flush_arguments(void)
{
    json_t *options = json_loads(VM_CLEAR_OPTIONS, 0, NULL);
    (void)json_object_set_new(options, "read-only", json_true());
    return json_pack("{s:[o]}", "options", options);
}

static struct vm_qmp_command call(const char *name, json_t *arguments)
{
    return (struct vm_qmp_command){.name = name, .arguments = arguments};
}

static struct vm_qmp_command resize(const char *node, uint64_t bytes)
{
    return call("block_resize",
                json_pack("{s:s, s:I}", "node-name", node, "size", (json_int_t)bytes));
}

static struct vm_qmp_command command_of(const struct vm_luks_live *live)
{
    const struct vm_luks_live_config *config = &live->config;
    switch (live->step) {
    case FIND_DEVICE:
        return call("query-block", NULL);
    case ADD_GAP:
        return call("blockdev-add", json_pack("{s:s, s:s, s:i}", "driver", "null-co", "node-name",
                                              GAP_NODE, "size", 0));
    case STOP:
        return call("stop", NULL);
    case UNPLUG:
    case PLUG_IN:
        return call("qom-set",
                    json_pack("{s:s, s:s, s:s}", "path", live->device, "property", "drive", "value",
                              live->step == UNPLUG ? GAP_NODE : VM_NODE_CLEAR));
    case FLUSH:
        return call("blockdev-reopen", flush_arguments());
    case CLOSE:
    case DELETE_GAP:
        return call("blockdev-del", json_pack("{s:s}", "node-name",
                                              live->step == CLOSE ? VM_NODE_CLEAR : GAP_NODE));
    case GROW_VOLUME:
        return resize(VM_NODE_LUKS,
                      config->nodes.volume_bytes + config->file_bytes - config->nodes.file_bytes);
    case OPEN:
        return call("blockdev-add", json_loads(VM_CLEAR_OPTIONS, 0, NULL));
    case MEASURE:
        return call("query-named-block-nodes", json_pack("{s:b}", "flat", true));
    case GROW_DISK:
        return resize(VM_NODE_CLEAR, config->disk_bytes);
    case CONTINUE:
        return call("cont", NULL);
    case DONE:
        break;
    }
    PPN_UNREACHABLE();
}

static bool is_needed(const struct vm_luks_live *live)
{
    const struct vm_luks_live_config *config = &live->config;
    enum step step = live->step;
    if (step == ADD_GAP)
        return !config->nodes.gap;
    if (step == UNPLUG || step == PLUG_IN)
        return live->in_gap == (step == PLUG_IN);
    if (step == FLUSH || step == CLOSE)
        return config->nodes.disk_bytes > 0;
    if (step == GROW_VOLUME)
        return config->nodes.file_bytes < config->file_bytes;
    if (step == GROW_DISK)
        return !live->failure.code && config->nodes.disk_bytes > 0 &&
               config->nodes.disk_bytes < config->disk_bytes;
    return step != CONTINUE || config->may_continue(config->context);
}

/* The step that follows a failed one. It gives the guest its disk back if that is possible. */
static enum step step_after_failure(enum step step)
{
    if (step == STOP || step == UNPLUG || step == FLUSH)
        return PLUG_IN;
    return step == GROW_VOLUME || step == MEASURE || step == GROW_DISK ? step + 1 : DONE;
}

static bool find_device(struct vm_luks_live *live, const json_t *devices)
{
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const char *path = NULL, *node = NULL;
        if (json_unpack(json_array_get(devices, i), "{s:s, s:{s:s}}", "qdev", &path, "inserted",
                        "node-name", &node) != 0)
            continue;
        live->in_gap = strcmp(node, GAP_NODE) == 0;
        if (live->in_gap || strcmp(node, VM_NODE_CLEAR) == 0)
            return ppn_text_copy(live->device, sizeof(live->device), path);
    }
    return false;
}

static void on_reply(void *context, json_t *result, const struct ppn_failure *failure);

static void run_step(struct vm_luks_live *live)
{
    struct vm_qmp_command command = command_of(live);
    ppn_log(PPN_LOG_INFO, "vm-grow-step", "step=%d command=%s", (int)live->step, command.name);
    command.timeout = ppn_seconds(STEP_TIMEOUT_S);
    command.done = on_reply;
    command.context = live;
    vm_qmp_execute(&live->call, live->config.loop, live->config.qmp, &command);
}

static void on_reply(void *context, json_t *result, const struct ppn_failure *failure)
{
    static const struct ppn_failure no_device = {PPN_ERROR_IO, "QEMU names no device for the disk"};
    struct vm_luks_live *live = context;
    if (!failure && live->step == FIND_DEVICE && !find_device(live, result))
        failure = &no_device;
    live->in_gap |= !failure && live->step == UNPLUG;
    if (!failure && live->step == MEASURE)
        live->config.nodes = vm_luks_nodes(result);
    bool closed = failure && failure->code == PPN_ERROR_CLOSED;
    if (failure && (closed || !live->failure.code))
        live->failure = *failure;
    live->step = closed ? DONE : failure ? step_after_failure(live->step) : live->step + 1;
    while (!is_needed(live))
        live->step++;
    if (live->step != DONE) {
        run_step(live);
        return;
    }
    struct vm_luks_live ended = *live;
    vm_luks_live_abandon(live);
    ended.config.done(ended.config.context, ended.failure.code ? &ended.failure : NULL);
}

struct vm_luks_live *vm_luks_live_grow(const struct vm_luks_live_config *config)
{
    struct vm_luks_live *live = calloc(1, sizeof(*live));
    if (!live)
        return NULL;
    live->config = *config;
    run_step(live);
    return live;
}
