// SPDX-License-Identifier: ISC
/* QEMU stores the persistent dirty bitmaps in disk.qcow2 when that file is frozen, and the move
 * fails if it cannot. A large disk has several bitmaps of up to 16 MiB each, for which a full
 * machine has no space.
 *
 * So each bitmap that does not fit is replaced by a copy that exists only in QEMU's memory. The copy
 * has the same name, and serves a move to the replica, or the next round after a cancelled move. If
 * QEMU ends before that round, or the daemon dies while it replaces a bitmap, a resync follows. */

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "vm/host/space/vm_thin.h"
#include "vm/increment/vm_increment_bitmaps.h"
#include "vm/migrate/vm_migrate_internal.h"
#include "vm/migrate/vm_steps.h"

#define SPARE "ppn/spare" /* holds the bits meanwhile. A round removes it if it is left over */

/* script->kept lists the bitmaps to replace, and the first is the one being replaced. */
static const json_t *present(const struct vm_script *script)
{
    return json_array_get(script->kept, 0);
}

static const char *present_name(const struct vm_script *script)
{
    return ppn_json_text(present(script), "name");
}

/* The copy records from the same moment, so it misses no write. */
static void copy_bitmap(struct vm_script *script, const char *from, const char *to)
{
    struct vm_layer disk = vm_layer(0);
    const char *node = disk.node;
    json_t *actions = json_array();

    vm_block_add_action(actions, "block-dirty-bitmap-add",
                        json_pack("{s:s, s:s, s:O?, s:b}", "node", node, "name", to, "granularity",
                                  json_object_get(present(script), "granularity"), "disabled",
                                  !ppn_json_flag(present(script), "recording")));
    vm_block_add_merge(
        actions, &(struct vm_block_copy){.node = node, .bitmap = from, .target = node, .copy = to});
    vm_block_transaction(script, actions);
}

static void copy_to_spare(struct vm_script *script)
{
    copy_bitmap(script, present_name(script), SPARE);
}

static void remove_original(struct vm_script *script)
{
    vm_block_remove_bitmap(script, vm_layer(0).node, present_name(script));
}

static void copy_from_spare(struct vm_script *script)
{
    copy_bitmap(script, SPARE, present_name(script));
}

static void remove_spare(struct vm_script *script)
{
    vm_script_try(script, "block-dirty-bitmap-remove",
                  json_pack("{s:s, s:s}", "node", vm_layer(0).node, "name", SPARE));
}

/* A failure does not end the move, because the bitmap may fit after all. */
static void replace_present(struct vm_script *script)
{
    static vm_script_step *const steps[] = {copy_to_spare, remove_original, copy_from_spare, NULL};

    if (present(script))
        vm_script_attempt(script, steps);
    else
        vm_script_return(script);
}

static void next_bitmap(struct vm_script *script)
{
    if (script->caught.code)
        ppn_log(PPN_LOG_WARN, "vm-bitmap", "vm=%s cause=\"%s\"", vm_record_of(script)->config.name,
                script->caught.text);

    (void)json_array_remove(script->kept, 0);
    vm_script_go_to(script, remove_spare);
}

/* Half of the space is left for QEMU's other tables, and for a guest that is still writing. */
static void choose_bitmaps(struct vm_script *script)
{
    const json_t *disk = ppn_json_item(script->result, "node-name", vm_layer(0).node);
    const json_t *bitmaps = json_object_get(disk, "dirty-bitmaps");
    uint64_t left = vm_thin_table_bytes(vm_instance_of(script)) / 2;

    json_decref(script->kept);
    script->kept = json_array();
    if (ppn_json_flag(disk, "ro")) { /* the bitmaps are stored already */
        vm_script_return(script);
        return;
    }

    for (size_t i = 0; i < json_array_size(bitmaps); i++) {
        json_t *bitmap = json_array_get(bitmaps, i);
        uint64_t bytes = vm_bitmap_stored_bytes(disk, bitmap);
        if (bytes <= left)
            left -= bytes;
        else
            (void)json_array_append(script->kept, bitmap);
    }
    if (!present(script))
        vm_script_return(script);
}

void vm_step_fit_bitmaps(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_step_settle,
                                            vm_block_query_nodes,
                                            choose_bitmaps,
                                            remove_spare,
                                            replace_present,
                                            next_bitmap,
                                            NULL};

    if (vm_has_process(script) && script->scope->layer == 0)
        vm_script_call(script, steps);
}
