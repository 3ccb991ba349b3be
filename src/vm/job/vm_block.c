// SPDX-License-Identifier: ISC
#include "vm/job/vm_block.h"

#include <inttypes.h>
#include <string.h>

#include "vm/qemu/vm_argv.h"

/* QEMU takes snapshots only through a block node that has no parent, but a disk may be below an
 * adapter or the filter of a write log. So it gets this node as a second parent for that moment. */
#define HANDLE_NODE "snapshots"

/* ---- the guest's disk ---- */

void vm_block_flush_disk(struct vm_script *script)
{
    if (script->encrypted)
        vm_block_io(script, VM_NODE_CLEAR, "flush");
}

void vm_block_resize_disk(struct vm_script *script, uint64_t bytes)
{
    vm_block_resize(script, script->encrypted ? VM_NODE_CLEAR : "disk", bytes);
}

static bool has_parent(const struct vm_script *script)
{
    return vm_block_has_adapter(script) || script->logged;
}

static void delete_handle(struct vm_script *script)
{
    if (has_parent(script))
        vm_script_send(script, "blockdev-del", json_pack("{s:s}", "node-name", HANDLE_NODE));
}

/* During a snapshot QEMU holds back only the requests that pass the named node. None pass the
 * handle, so the guest is paused, which also flushes the tables of the qcow2 inside an encrypted
 * volume. The commands are sent back to back. If one before `command` fails, `command` fails too.
 * The commands after it are sent again after a crash. */
static void change_snapshots(struct vm_script *script, const char *command, const char *name,
                             bool pauses)
{
    const char *node = has_parent(script) ? HANDLE_NODE : "disk";
    if (has_parent(script))
        vm_script_send(
            script, "blockdev-add",
            json_pack("{s:s, s:s, s:s}", "driver", "raw", "node-name", node, "file", "disk"));
    if (pauses)
        vm_script_send(script, "stop", NULL);
    vm_script_command(script, command, json_pack("{s:s, s:s}", "device", node, "name", name));
    if (pauses)
        vm_script_send(script, "cont", NULL);
    delete_handle(script);
}

void vm_block_create_snapshot(struct vm_script *script, const char *name)
{
    change_snapshots(script, "blockdev-snapshot-internal-sync", name, has_parent(script));
}

void vm_block_delete_snapshot(struct vm_script *script, const char *name)
{
    change_snapshots(script, "blockdev-snapshot-delete-internal-sync", name, false);
}

void vm_block_query_snapshots(struct vm_script *script)
{
    delete_handle(script);
    vm_block_query_nodes(script);
}

void vm_block_resume_after_snapshot(struct vm_script *script)
{
    if (has_parent(script))
        vm_script_send(script, "cont", NULL);
}

/* ---- CD drives ---- */

void vm_block_add_fd(struct vm_script *script, uint32_t set, int fd)
{
    vm_script_command_fd(script, "add-fd", json_pack("{s:I}", "fdset-id", (json_int_t)set), fd);
}

void vm_block_remove_fd(struct vm_script *script, uint32_t set)
{
    vm_script_command(script, "remove-fd", json_pack("{s:I}", "fdset-id", (json_int_t)set));
}

static json_t *drive_id(uint32_t drive)
{
    return json_sprintf(VM_CD_DEVICE "%" PRIu32, drive);
}

void vm_block_insert(struct vm_script *script, uint32_t drive, uint32_t set)
{
    vm_script_command(script, "blockdev-change-medium",
                      json_pack("{s:o, s:o, s:s, s:s, s:b}", "id", drive_id(drive), "filename",
                                json_sprintf(VM_BLOCK_FD_SET "%" PRIu32, set), "format", "raw",
                                "read-only-mode", "read-only", "force", true));
}

void vm_block_eject(struct vm_script *script, uint32_t drive)
{
    vm_script_command(script, "eject",
                      json_pack("{s:o, s:b}", "id", drive_id(drive), "force", true));
}

/* ---- block nodes ---- */

void vm_block_query_nodes(struct vm_script *script)
{
    vm_script_command(script, "query-named-block-nodes", json_pack("{s:b}", "flat", true));
}

void vm_block_query_devices(struct vm_script *script)
{
    vm_script_command(script, "query-block", NULL);
}

void vm_block_query_stats(struct vm_script *script)
{
    vm_script_command(script, "query-blockstats", NULL);
}

void vm_block_add(struct vm_script *script, json_t *options)
{
    vm_script_command(script, "blockdev-add", options);
}

void vm_block_add_null(struct vm_script *script, const char *node, uint64_t bytes)
{
    vm_block_add(script, json_pack("{s:s, s:s, s:I}", "driver", "null-co", "node-name", node,
                                   "size", (json_int_t)bytes));
}

void vm_block_reopen(struct vm_script *script, json_t *options)
{
    vm_script_command(script, "blockdev-reopen", json_pack("{s:[o]}", "options", options));
}

void vm_block_delete(struct vm_script *script, const char *node)
{
    vm_script_command(script, "blockdev-del", json_pack("{s:s}", "node-name", node));
}

void vm_block_try_delete(struct vm_script *script, const char *node)
{
    vm_script_try(script, "blockdev-del", json_pack("{s:s}", "node-name", node));
}

void vm_block_resize(struct vm_script *script, const char *node, uint64_t bytes)
{
    vm_script_command(script, "block_resize",
                      json_pack("{s:s, s:I}", "node-name", node, "size", (json_int_t)bytes));
}

void vm_block_overlay(struct vm_script *script, const char *node, const char *overlay)
{
    vm_script_command(script, "blockdev-snapshot",
                      json_pack("{s:s, s:s}", "node", node, "overlay", overlay));
}

const char *vm_block_device_on(const json_t *devices, const char *node)
{
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const char *path = NULL, *name = NULL;
        if (json_unpack(json_array_get(devices, i), "{s:s, s:{s:s}}", "qdev", &path, "inserted",
                        "node-name", &name) == 0 &&
            strcmp(name, node) == 0)
            return path;
    }
    return NULL;
}

bool vm_block_has_adapter(const struct vm_script *script)
{
    return script->encrypted || script->divided;
}

const char *vm_block_adapter(const struct vm_script *script)
{
    return script->encrypted ? VM_NODE_LUKS : VM_NODE_DISKS;
}

void vm_block_put_adapter_on(struct vm_script *script, const char *node)
{
    char text[VM_BLOCKDEV_TEXT];
    if (script->encrypted)
        vm_luks_blockdev(node, text);
    else
        vm_disks_blockdev(node, text);
    vm_block_reopen(script, json_loads(text, 0, NULL));
}

void vm_block_throttle(struct vm_script *script, const char *device,
                       const struct ppn_io_limits *limits)
{
    vm_script_command(script, "block_set_io_throttle",
                      json_pack("{s:s, s:s, s:I, s:i, s:i, s:I, s:i, s:i}", "id", device, "group",
                                "guest", "bps", (json_int_t)limits->bytes_per_s, "bps_rd", 0,
                                "bps_wr", 0, "iops", (json_int_t)limits->operations_per_s,
                                "iops_rd", 0, "iops_wr", 0));
}

void vm_block_plug(struct vm_script *script, const char *device, const char *node)
{
    vm_script_command(
        script, "qom-set",
        json_pack("{s:s, s:s, s:s}", "path", device, "property", "drive", "value", node));
}

void vm_block_io(struct vm_script *script, const char *node, const char *command)
{
    vm_script_command(
        script, "human-monitor-command",
        json_pack("{s:o}", "command-line", json_sprintf("qemu-io %s \"%s\"", node, command)));
}

void vm_block_try_add_throttle_group(struct vm_script *script, const char *id)
{
    vm_script_try(script, "object-add",
                  json_pack("{s:s, s:s}", "qom-type", "throttle-group", "id", id));
}

void vm_block_try_stop_server(struct vm_script *script)
{
    vm_script_try(script, "nbd-server-stop", NULL);
}

/* ---- dirty bitmaps ---- */

static json_t *bitmap(const char *node, const char *name, uint32_t granularity)
{
    return json_pack("{s:s, s:s, s:o*}", "node", node, "name", name, "granularity",
                     granularity > 0 ? json_integer(granularity) : NULL);
}

void vm_block_add_bitmap(struct vm_script *script, const char *node, const char *name,
                         uint32_t granularity)
{
    vm_script_command(script, "block-dirty-bitmap-add", bitmap(node, name, granularity));
}

void vm_block_try_add_bitmap(struct vm_script *script, const char *node, const char *name)
{
    vm_script_try(script, "block-dirty-bitmap-add", bitmap(node, name, 0));
}

void vm_block_remove_bitmap(struct vm_script *script, const char *node, const char *name)
{
    vm_script_command(script, "block-dirty-bitmap-remove", bitmap(node, name, 0));
}

void vm_block_merge_bitmap(struct vm_script *script, const char *node, const char *name,
                           const char *from_node, const char *from_name)
{
    vm_script_command(script, "block-dirty-bitmap-merge",
                      json_pack("{s:s, s:s, s:[o]}", "node", node, "target", name, "bitmaps",
                                bitmap(from_node, from_name, 0)));
}

/* ---- transactions ---- */

void vm_block_add_action(json_t *actions, const char *type, json_t *data)
{
    (void)json_array_append_new(actions, json_pack("{s:s, s:o}", "type", type, "data", data));
}

void vm_block_add_merge(json_t *actions, const struct vm_block_copy *copy)
{
    vm_block_add_action(actions, "block-dirty-bitmap-merge",
                        json_pack("{s:s, s:s, s:[o]}", "node", copy->target, "target", copy->copy,
                                  "bitmaps", bitmap(copy->node, copy->bitmap, 0)));
}

void vm_block_add_copy(json_t *actions, const struct vm_block_copy *copy)
{
    vm_block_add_action(actions, "block-dirty-bitmap-add",
                        json_pack("{s:s, s:s, s:i, s:b}", "node", copy->target, "name", copy->copy,
                                  "granularity", (int)copy->granularity, "disabled", true));
    vm_block_add_merge(actions, copy);
}

void vm_block_transaction(struct vm_script *script, json_t *actions)
{
    vm_script_command(script, "transaction", json_pack("{s:o}", "actions", actions));
}

/* ---- jobs ---- */

void vm_block_backup(struct vm_script *script, const struct vm_block_backup *backup)
{
    json_t *job =
        json_pack("{s:s, s:s, s:s, s:s, s:s*, s:s*, s:b, s:{s:i}}", "job-id", backup->job, "device",
                  backup->device, "target", backup->target, "sync", backup->sync, "bitmap",
                  backup->bitmap, "bitmap-mode", backup->bitmap_mode, "auto-dismiss", false,
                  "x-perf", "max-workers", backup->workers);
    if (backup->filter)
        (void)json_object_set_new(job, "filter-node-name", json_string(backup->filter));
    if (backup->below_device)
        (void)json_object_update_new(job,
                                     json_pack("{s:s, s:s, s:b}", "on-source-error", "stop",
                                               "on-target-error", "stop", "auto-finalize", false));
    if (!backup->next_bitmap) {
        vm_script_command(script, "blockdev-backup", job);
        return;
    }
    json_t *actions = backup->actions ? backup->actions : json_array();
    vm_block_add_action(actions, "block-dirty-bitmap-add",
                        json_pack("{s:s, s:s, s:i, s:b}", "node", backup->device, "name",
                                  backup->next_bitmap, "granularity", (int)backup->granularity,
                                  "persistent", true));
    if (backup->copied_bitmap)
        vm_block_add_copy(actions, &(struct vm_block_copy){backup->device, backup->copied_bitmap,
                                                           backup->target, backup->copy,
                                                           backup->granularity});
    vm_block_add_action(actions, "blockdev-backup", job);
    vm_block_transaction(script, actions);
}

void vm_block_commit(struct vm_script *script, const char *job, const char *device, const char *top,
                     const char *base)
{
    vm_script_command(script, "block-commit",
                      json_pack("{s:s, s:s, s:s*, s:s, s:s, s:b}", "job-id", job, "device", device,
                                "top-node", top, "base-node", base, "on-error",
                                top ? "report" : "stop", "auto-dismiss", false));
}

void vm_block_complete(struct vm_script *script, const char *job)
{
    vm_script_command(script, "job-complete", json_pack("{s:s}", "id", job));
}

void vm_block_try_abort(struct vm_script *script, const char *job)
{
    vm_script_try(script, "block-job-cancel",
                  json_pack("{s:s, s:b}", "device", job, "force", true));
}

void vm_block_try_cancel(struct vm_script *script, const char *job)
{
    vm_script_try(script, "job-cancel", json_pack("{s:s}", "id", job));
}
