// SPDX-License-Identifier: ISC
/* Ties the source table (vm/scrub/table/scrub_table.h) to a dirty bitmap. The table's header names a
 * point, and that point's bitmap has every block whose entry may be out of date.
 *
 * To advance to a new point, a session starts the next bitmap and copies the old one at the same
 * instant. A helper program invalidates the entries that the copied bitmap marks. The header names
 * the new point only once those entries are on the disk. The old bitmap stays until the next
 * session, so any step may be interrupted.
 *
 * Two small routine rounds share one sync. The first keeps its point in memory, and the header's
 * bitmap keeps recording, so the file stays valid. If the daemon ends before the next session, the
 * blocks of that round only lack checksums until a scrub.
 *
 * A table that cannot be read or written is discarded, and never fails a round. */

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_random.h"
#include "vm/host/damage/vm_damage.h"
#include "vm/increment/vm_increment_session.h"
#include "vm/scrub/table/scrub_bitmap.h"

enum { DEFERRED_BYTES_MAX = 1024 * 1024 };

bool vm_session_writes_table(const char *consumer)
{
    return strcmp(consumer, VM_INCREMENT_REPLICA) == 0 || strcmp(consumer, VM_INCREMENT_SCRUB) == 0;
}

static const json_t *queried_disk(const struct vm_script *script)
{
    return ppn_json_item(script->result, "node-name", VM_INCREMENT_NODE);
}

static struct vm_bitmap_key key_of(const struct vm_script *script,
                                   const struct ppn_request_id *point)
{
    return (struct vm_bitmap_key){.epoch = ppn_vm_epoch(&vm_record_of(script)->ownership),
                                  .consumer = VM_INCREMENT_SCRUB,
                                  .point = point};
}

static bool is_ahead_of_file(const struct vm_session_table *table)
{
    return !ppn_request_id_equal(&table->access.header.point, &table->stored_point);
}

/* Chooses the next point, and returns the arguments that add its bitmap. */
static json_t *next_bitmap(struct vm_script *script)
{
    struct vm_session_table *table = &vm_session_of(script)->table;
    struct vm_bitmap_key key = key_of(script, &table->next_point);
    char name[VM_BITMAP_NAME];
    uint8_t random[10];

    os_random_bytes(random, sizeof(random));
    table->next_point = ppn_request_id_make(os_clock_wall().unix_ms, random);
    vm_bitmap_name(&key, "", name);
    return json_pack("{s:s, s:s, s:i, s:b}", "node", VM_INCREMENT_NODE, "name", name, "granularity",
                     SCRUB_BLOCK_BYTES, "persistent", true);
}

/* ---- the file ---- */

static int open_file(const char *directory, int flags)
{
    char path[OS_PATH_MAX];
    if (os_path_join(path, sizeof(path), directory, SCRUB_TABLE_FILE))
        return -1;
    return open(path, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
}

void vm_session_discard_table(struct vm_session *session)
{
    char path[OS_PATH_MAX];

    session->table.access.present = false;
    if (!session->table.access.writes ||
        os_path_join(path, sizeof(path), session->script.directory, SCRUB_TABLE_FILE))
        return;

    ppn_log(PPN_LOG_WARN, "scrub-table-discarded", "file=%s", path);
    (void)!os_file_remove(path, NULL);
}

void vm_session_close_table(struct vm_session *session)
{
    if (session->table.fd > 0)
        close(session->table.fd);
    session->table = (struct vm_session_table){0};
}

/* These two leave the header in `data`, or NULL after a failure. */
static enum ppn_error read_header(struct vm_work *work)
{
    uint8_t bytes[SCRUB_TABLE_HEADER];
    int fd = open_file(work->directory, O_RDONLY);

    if (work->data &&
        !(os_read_all(fd, bytes, sizeof(bytes)) && scrub_header_parse(bytes, work->data))) {
        free(work->data);
        work->data = NULL;
    }
    os_close(&fd);
    return PPN_OK;
}

/* The header needs no sync, because an older header names a bitmap that either marks more blocks or
 * no longer exists. */
static enum ppn_error write_header(struct vm_work *work)
{
    uint8_t bytes[SCRUB_TABLE_HEADER];
    if (!work->data)
        return PPN_OK;

    int fd = open_file(work->directory, O_WRONLY);
    scrub_header_encode(work->data, bytes);
    if (fd < 0 || fdatasync(fd) != 0 || !os_write_all(fd, bytes, sizeof(bytes))) {
        free(work->data);
        work->data = NULL;
    }
    os_close(&fd);
    return PPN_OK;
}

/* ---- advancing ---- */

json_t *vm_session_table_actions(struct vm_script *script, bool advances)
{
    struct vm_session *session = script->owner;
    json_t *actions = json_array();
    if (!session->table.access.present)
        return actions;

    if (advances)
        vm_block_add_action(actions, "block-dirty-bitmap-add", next_bitmap(script));
    vm_block_add_copy(actions, &(struct vm_block_copy){.node = VM_INCREMENT_NODE,
                                                       .bitmap = session->table.bitmap,
                                                       .target = session->names.target,
                                                       .copy = SCRUB_BITMAP_TABLE,
                                                       .granularity = SCRUB_BLOCK_BYTES});
    return actions;
}

static void enter_point(struct vm_script *script)
{
    struct vm_session_table *table = &vm_session_of(script)->table;
    struct vm_bitmap_key key = key_of(script, &table->next_point);

    table->access.header.point = table->next_point;
    table->access.header.serial++;
    vm_bitmap_name(&key, "", table->bitmap);
}

static void store_header(struct vm_script *script)
{
    struct vm_session_table *table = &vm_session_of(script)->table;
    struct scrub_header *copy = malloc(sizeof(*copy));

    if (copy)
        *copy = table->access.header;
    table->stored_point = table->access.header.point;
    vm_script_work(script, &(struct vm_work){.run = write_header, .data = copy});
}

static void check_stored(struct vm_script *script)
{
    vm_instance_of(script)->deferred_advance = (struct vm_deferred_advance){0};
    if (!script->data)
        vm_session_discard_table(script->owner);
}

void vm_session_commit_table(struct vm_script *script)
{
    static vm_script_step *const steps[] = {enter_point, store_header, check_stored, NULL};
    const struct scrub_access *access = &vm_session_of(script)->table.access;

    if (access->present && access->writes)
        vm_script_call(script, steps);
}

void vm_session_commit_round(struct vm_script *script)
{
    const struct vm_session *session = script->owner;
    const struct vm_session_table *table = &session->table;
    if (!table->access.present || !session->request.routine || session->off ||
        session->data_bytes > DEFERRED_BYTES_MAX || is_ahead_of_file(table)) {
        vm_session_commit_table(script);
        return;
    }

    enter_point(script);
    vm_instance_of(script)->deferred_advance =
        (struct vm_deferred_advance){table->stored_point, table->access.header.point};
}

void vm_session_sync_table(struct vm_script *script)
{
    static vm_script_step *const steps[] = {store_header, check_stored, NULL};
    vm_script_call(script, steps);
}

/* ---- opening ---- */

static void load(struct vm_script *script)
{
    vm_script_work(
        script, &(struct vm_work){.run = read_header, .data = malloc(sizeof(struct scrub_header))});
}

static void find_bitmap(struct vm_script *script)
{
    struct vm_session_table *table = &vm_session_of(script)->table;
    struct vm_bitmap_key key = key_of(script, &table->access.header.point);
    if (!script->data)
        return;

    table->access.header = *(const struct scrub_header *)script->data;
    table->access.present = vm_bitmap_find(queried_disk(script), &key) != NULL;
    table->stored_point = table->access.header.point;
    vm_bitmap_name(&key, "", table->bitmap);
}

static void continue_deferred(struct vm_script *script)
{
    struct vm_session_table *table = &vm_session_of(script)->table;
    const struct vm_deferred_advance *deferred = &vm_instance_of(script)->deferred_advance;
    struct vm_bitmap_key key = key_of(script, &deferred->to);

    if (table->access.present && ppn_request_id_equal(&deferred->from, &table->stored_point) &&
        vm_bitmap_find(queried_disk(script), &key)) {
        table->next_point = deferred->to;
        enter_point(script);
    }
}

/* Without the table, a backup could not distinguish recorded damage from data that was written
 * since. */
static void end_for_reader(struct vm_script *script)
{
    const struct scrub_access *access = &vm_session_of(script)->table.access;
    struct ppn_failure damaged;
    if (access->writes)
        return;

    if (!access->present && vm_damage_failure(vm_instance_of(script), &damaged))
        vm_script_fail_with(script, &damaged);
    else
        vm_script_return(script);
}

static void remove_old_bitmap(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct vm_bitmap_key key = key_of(script, &session->table.access.header.point);
    struct vm_bitmap_key stored = key_of(script, &session->table.stored_point);
    const json_t *disk = queried_disk(script);
    const char *stale = vm_bitmap_stale_except(disk, &key, vm_bitmap_find(disk, &stored));

    if (stale && ++session->removals <= VM_SESSION_REMOVALS_MAX) {
        vm_script_go_to(script, vm_block_query_nodes);
        vm_block_remove_bitmap(script, VM_INCREMENT_NODE, stale);
    }
}

/* Damage must not be recorded on the strength of a checksum that a crash would take away. */
static void store_deferred(struct vm_script *script)
{
    const struct vm_session *session = script->owner;
    bool commits_soon =
        session->request.routine && session->increment.outcome != VM_INCREMENT_UNCHANGED;

    if (!is_ahead_of_file(&session->table))
        vm_instance_of(script)->deferred_advance = (struct vm_deferred_advance){0};
    else if (!commits_soon)
        vm_session_sync_table(script);
}

static void begin_generation(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    struct vm_damage *damage = vm_damage_of(vm_instance_of(script));
    if (session->table.access.present) {
        vm_script_return(script);
        return;
    }

    /* A resync computes all checksums anyway, and so does the first scrub. */
    if (session->request.kind != VM_INCREMENT_DIFFERENCES &&
        (damage->scrubbed_unix_ms != 0 || damage->scrub_block != 0)) {
        damage->lacks_checksums = true;
        vm_damage_changed(vm_instance_of(script));
    }

    session->table.access.header = (struct scrub_header){.generation = os_random_u64()};
    session->table.access.present = true;
    vm_script_command(script, "block-dirty-bitmap-add", next_bitmap(script));
}

void vm_session_open_table(struct vm_script *script)
{
    static vm_script_step *const steps[] = {load,
                                            vm_block_query_nodes,
                                            find_bitmap,
                                            continue_deferred,
                                            end_for_reader,
                                            remove_old_bitmap,
                                            store_deferred,
                                            begin_generation,
                                            vm_session_commit_table,
                                            NULL};
    struct vm_session *session = script->owner;
    struct vm_session_table *table = &session->table;
    if (!script->scope->host->scrubs || table->fd > 0)
        return;

    table->access.writes = table->fills || vm_session_writes_table(session->consumer);
    table->access.damage = vm_damage_of(vm_instance_of(script))->ranges;
    table->fd = open_file(script->directory, table->access.writes ? O_RDWR | O_CREAT : O_RDONLY);
    if (table->fd > 0)
        vm_script_call(script, steps);
}

void vm_session_settle_table(struct vm_script *script)
{
    const struct vm_session *session = script->owner;
    const struct ppn_request_id *point = &vm_instance_of(script)->deferred_advance.to;

    if (session->increment.outcome == VM_INCREMENT_UNCHANGED &&
        vm_session_writes_table(session->consumer) &&
        !ppn_all_zero(point->bytes, sizeof(point->bytes)))
        vm_session_open_table(script);
}
