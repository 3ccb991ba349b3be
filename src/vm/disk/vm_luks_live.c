// SPDX-License-Identifier: ISC
#include "vm/disk/vm_luks_live.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/name.h"
#include "vm/job/vm_block.h"
#include "vm/job/vm_control.h"
#include "vm/qemu/vm_argv.h"

#define GAP_NODE "gap"
enum { DEVICE_PATH_MAX = 127, STEP_TIMEOUT_S = 3600 /* a flush can be slow */ };

/* The numbers by which the log names the steps. */
enum {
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
    DELETE_GAP
};

struct vm_luks_live {
    struct vm_script script;
    struct vm_luks_live_config config;
    struct vm_qmp_call watch; /* detects when config.qmp is closed */
    int logged_step;
    char device[DEVICE_PATH_MAX + 1];
    bool in_gap; /* QEMU aborts if the device is plugged into the gap a second time */
    struct ppn_failure failure; /* the first failure that was caught */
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
    if (!live)
        return;
    vm_script_close(&live->script);
    vm_qmp_cancel(&live->watch);
    free(live);
}

static struct vm_luks_live *begin_step(struct vm_script *script, int number)
{
    struct vm_luks_live *live = script->owner;
    live->logged_step = number;
    return live;
}

static void log_command(struct vm_script *script, const char *name)
{
    const struct vm_luks_live *live = script->owner;
    ppn_log(PPN_LOG_INFO, "vm-grow-step", "step=%d command=%s", live->logged_step, name);
}

/* Runs after each attempt, and records the first failure. The script continues so that the guest
 * gets its disk back, and reports the failure at the end. */
static void keep_failure(struct vm_script *script)
{
    struct vm_luks_live *live = script->owner;
    if (script->caught.code == PPN_ERROR_CLOSED)
        vm_script_abort(script, &script->caught);
    else if (!live->failure.code)
        live->failure = script->caught;
}

/* ---- taking the disk from the guest ---- */

static void find_device(struct vm_script *script)
{
    struct vm_luks_live *live = script->owner;
    const char *path = vm_block_device_on(script->result, GAP_NODE);
    live->in_gap = path != NULL;
    if (!path)
        path = vm_block_device_on(script->result, VM_NODE_CLEAR);
    if (!path || !ppn_text_copy(live->device, sizeof(live->device), path))
        vm_script_fail(script, PPN_ERROR_IO, "QEMU reports no device for the disk");
}

static void add_gap(struct vm_script *script)
{
    if (!begin_step(script, ADD_GAP)->config.nodes.gap)
        vm_block_add(script, json_pack("{s:s, s:s, s:i}", "driver", "null-co", "node-name",
                                       GAP_NODE, "size", 0));
}

static void stop(struct vm_script *script)
{
    begin_step(script, STOP);
    vm_control_pause(script);
}

static void unplug(struct vm_script *script)
{
    const struct vm_luks_live *live = begin_step(script, UNPLUG);
    if (!live->in_gap)
        vm_block_plug(script, live->device, GAP_NODE);
}

/* Flushes the inner qcow2 by reopening it read-only, which is the only kind of flush whose failure
 * QEMU reports. */
static void flush(struct vm_script *script)
{
    struct vm_luks_live *live = begin_step(script, FLUSH);
    live->in_gap = true;
    if (live->config.nodes.disk_bytes == 0)
        return;
    json_t *options = json_loads(VM_CLEAR_OPTIONS, 0, NULL);
    (void)json_object_set_new(options, "read-only", json_true());
    vm_block_reopen(script, options);
}

static void try_detaching(struct vm_script *script)
{
    static vm_script_step *const steps[] = {stop, unplug, flush, NULL};
    vm_script_attempt(script, steps);
}

/* ---- the volume ---- */

static void close_disk(struct vm_script *script)
{
    if (begin_step(script, CLOSE)->config.nodes.disk_bytes > 0)
        vm_block_delete(script, VM_NODE_CLEAR);
}

static void resize_volume(struct vm_script *script)
{
    const struct vm_luks_live_config *config = &begin_step(script, GROW_VOLUME)->config;
    if (config->nodes.file_bytes < config->file_bytes)
        vm_block_resize(script, VM_NODE_LUKS,
                        config->nodes.volume_bytes + config->file_bytes - config->nodes.file_bytes);
}

static void try_resizing_volume(struct vm_script *script)
{
    static vm_script_step *const steps[] = {resize_volume, NULL};
    vm_script_attempt(script, steps);
}

static void open_disk(struct vm_script *script)
{
    begin_step(script, OPEN);
    vm_block_add(script, json_loads(VM_CLEAR_OPTIONS, 0, NULL));
}

static void grow_volume(struct vm_script *script)
{
    static vm_script_step *const steps[] = {close_disk, try_resizing_volume, keep_failure,
                                            open_disk, NULL};
    const struct vm_luks_live *live = script->owner;
    if (!live->failure.code)
        vm_script_call(script, steps);
}

/* ---- giving the disk back ---- */

static void plug_in(struct vm_script *script)
{
    const struct vm_luks_live *live = begin_step(script, PLUG_IN);
    if (live->in_gap)
        vm_block_plug(script, live->device, VM_NODE_CLEAR);
}

static void measure(struct vm_script *script)
{
    begin_step(script, MEASURE);
    vm_block_query_nodes(script);
}

static void resize_disk(struct vm_script *script)
{
    const struct vm_luks_live *live = begin_step(script, GROW_DISK);
    uint64_t bytes = vm_luks_nodes(script->result).disk_bytes;
    if (!live->failure.code && bytes > 0 && bytes < live->config.disk_bytes)
        vm_block_resize(script, VM_NODE_CLEAR, live->config.disk_bytes);
}

static void try_growing_disk(struct vm_script *script)
{
    static vm_script_step *const steps[] = {measure, resize_disk, NULL};
    vm_script_attempt(script, steps);
}

static void resume(struct vm_script *script)
{
    const struct vm_luks_live *live = begin_step(script, CONTINUE);
    if (live->config.may_continue(live->config.context))
        vm_control_resume(script);
}

static void delete_gap(struct vm_script *script)
{
    begin_step(script, DELETE_GAP);
    vm_block_delete(script, GAP_NODE);
}

/* ---- the complete job ---- */

static void on_done(void *context, const struct ppn_failure *failure)
{
    struct vm_luks_live *live = context;
    struct vm_luks_live_config config = live->config;
    struct ppn_failure first = live->failure;
    vm_luks_live_abandon(live);
    if (first.code && !(failure && failure->code == PPN_ERROR_CLOSED))
        failure = &first;
    config.done(config.context, failure);
}

static void ignore_event(void *, const char *, json_t *)
{
}

static struct vm_qmp *find_qmp(const struct vm_script *script)
{
    return vm_qmp_watched(&((const struct vm_luks_live *)script->owner)->watch);
}

struct vm_luks_live *vm_luks_live_grow(const struct vm_luks_live_config *config)
{
    static vm_script_step *const steps[] = {
        vm_block_query_devices, find_device, add_gap,    try_detaching,
        keep_failure,           grow_volume, plug_in,    try_growing_disk,
        keep_failure,           resume,      delete_gap, NULL};
    struct vm_luks_live *live = calloc(1, sizeof(*live));
    if (!live)
        return NULL;
    live->config = *config;
    live->logged_step = FIND_DEVICE;
    vm_qmp_watch(&live->watch, config->loop, config->qmp, ignore_event, NULL);
    vm_script_init(&live->script, config->loop, NULL, live);
    live->script.find_qmp = find_qmp;
    live->script.on_command = log_command;
    live->script.command_timeout = ppn_seconds(STEP_TIMEOUT_S);
    vm_script_begin(&live->script,
                    &(struct vm_plan){.steps = steps, .done = on_done, .context = live});
    return live;
}
