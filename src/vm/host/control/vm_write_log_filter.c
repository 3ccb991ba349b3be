// SPDX-License-Identifier: ISC
#include "vm/host/control/vm_write_log_filter.h"

#include "lib/base/json.h"
#include "vm/host/state/vm_scope.h"
#include "vm/job/vm_block.h"
#include "vm/qemu/vm_argv.h"
#include "vm/write_log/vm_write_log_sender.h"

enum {
    SECTOR_BYTES = 512, /* with larger sectors, a small discard aborts QEMU */
    /* The filter adds two buffers to a write, and with more than 1,024 QEMU aborts or hangs. So
     * longer writes are split first. Only blkdebug sets such a limit, which the filter inherits. */
    TRANSFER_BYTES_MAX = 192 * 1024,
    /* Requests wait this long for a new sender. They must never fail, since beneath LUKS even a read
     * may have to write, and the guest would see that error. */
    RECONNECT_S = INT32_MAX
};

/* Changing the block graph while a round's job exists aborts QEMU 7.2. Such a job remains if its
 * cleanup timed out. */
static void check_no_job(struct vm_script *script)
{
    if (ppn_json_item(script->result, "drv", "copy-before-write") == NULL)
        return;
    vm_instance_of(script)->tidied = false;
    vm_script_fail(script, PPN_ERROR_BUSY, "QEMU still has the job of an earlier round");
}

static void add_filter(struct vm_script *script)
{
    json_t *file = json_pack("{s:s, s:s, s:i}", "driver", "blkdebug", "image", vm_layer(0).node,
                             "max-transfer", TRANSFER_BYTES_MAX);
    json_t *log = json_pack("{s:s, s:i, s:{s:s, s:s}}", "driver", "nbd", "reconnect-delay",
                            RECONNECT_S, "server", "type", "unix", "path", VM_SENDER_NBD_SOCKET);
    vm_block_add(script, json_pack("{s:s, s:s, s:o, s:s, s:o, s:i, s:I}", "driver", "blklogwrites",
                                   "node-name", VM_NODE_WRITE_LOG, "file", file, "discard", "unmap",
                                   "log", log, "log-sector-size", SECTOR_BYTES,
                                   "log-super-update-interval", (json_int_t)INT64_MAX));
}

/* QEMU aborts if a device is plugged into the node that it has already. */
static void switch_node(struct vm_script *script, const char *from, const char *to)
{
    const char *device = vm_block_device_on(script->result, from);
    if (vm_block_has_adapter(script))
        vm_block_put_adapter_on(script, to);
    else if (device != NULL)
        vm_block_plug(script, device, to);
    else if (vm_block_device_on(script->result, to) == NULL)
        vm_script_fail(script, PPN_ERROR_IO, "QEMU reports no device for the disk");
}

static void plug(struct vm_script *script)
{
    switch_node(script, vm_layer(0).node, VM_NODE_WRITE_LOG);
}

void vm_write_log_attach(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_block_query_nodes,   check_no_job, add_filter,
                                            vm_block_query_devices, plug,         NULL};
    vm_script_call(script, steps);
}

static void find_filter(struct vm_script *script)
{
    if (ppn_json_item(script->result, "node-name", VM_NODE_WRITE_LOG) == NULL)
        vm_script_return(script);
}

static void unplug(struct vm_script *script)
{
    switch_node(script, VM_NODE_WRITE_LOG, vm_layer(0).node);
}

static void delete_filter(struct vm_script *script)
{
    vm_block_delete(script, VM_NODE_WRITE_LOG);
}

void vm_write_log_detach(struct vm_script *script)
{
    static vm_script_step *const steps[] = {
        vm_block_query_nodes, find_filter, check_no_job, vm_block_query_devices, unplug,
        delete_filter,        NULL};
    vm_script_call(script, steps);
}
