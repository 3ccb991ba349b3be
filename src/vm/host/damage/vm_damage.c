// SPDX-License-Identifier: ISC
#include "vm/host/damage/vm_damage.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/number.h"
#include "vm/host/state/vm_state.h"
#include "vm/job/vm_script.h"
#include "vm/json/vm_json.h"

#define FILE_NAME "damage.json"
#define FILE_OLD  "damage.old.json"

#define FIELD(member, type)                                                                        \
    PPN_FIELD(struct vm_damage, member, #member, type),                                            \
        .flags = PPN_FIELD_STORED | PPN_FIELD_OPTIONAL | PPN_FIELD_EMPTY

enum { RETRY_S = 10 };

static const struct ppn_field rows[] = {
    {FIELD(metadata, BOOL)},
    {FIELD(inner_accepted, BOOL)},
    {FIELD(search, BOOL)},
    {FIELD(failed_reads, NUMBER), .max = UINT32_MAX},
    {FIELD(failed_read_unix_ms, NUMBER), .max = INT64_MAX},
    {FIELD(snapshot, TEXT), .valid = ppn_name_valid, .rule = ppn_name_rule},
    {FIELD(snapshot_id, BYTES)},
    {FIELD(repairs, NUMBER), .max = UINT32_MAX},
    {FIELD(repaired_unix_ms, NUMBER), .max = INT64_MAX},
    {FIELD(scrubbed_unix_ms, NUMBER), .max = INT64_MAX},
    {FIELD(started_unix_ms, NUMBER), .max = INT64_MAX},
    {FIELD(scrub_snapshot, BYTES)},
    {FIELD(scrub_block, NUMBER), .max = UINT32_MAX},
    {FIELD(lacks_checksums, BOOL)},
    {FIELD(pausing, BOOL)},
};
static const struct ppn_fields fields = {rows, sizeof(rows) / sizeof(rows[0])};

struct vm_damage_file {
    struct vm_instance *instance;
    struct vm_damage record;
    struct vm_script script;
    struct os_closure publish;
    bool unsaved;
};

/* ---- the format ---- */

static bool store_ranges(const struct scrub_ranges *ranges, json_t *list)
{
    for (uint32_t i = 0; i < ranges->count; i++) {
        const struct scrub_range *range = &ranges->at[i];
        if (json_array_append_new(list, json_pack("[I, I, i]", (json_int_t)range->first,
                                                  (json_int_t)range->end, (int)range->state)) != 0)
            return false;
    }
    return true;
}

char *vm_damage_text(const struct vm_damage *damage)
{
    json_auto_t *root = json_pack("{s:i, s:b, s:[], s:[]}", "version", VM_DAMAGE_VERSION,
                                  "incomplete", damage->ranges.incomplete, "ranges", "corrupt");
    bool ok = root && vm_json_store(&fields, damage, root) &&
              store_ranges(&damage->ranges, json_object_get(root, "ranges")) &&
              store_ranges(&damage->corrupt, json_object_get(root, "corrupt"));

    return ok ? json_dumps(root, JSON_COMPACT) : NULL;
}

static bool parse_ranges(const json_t *list, struct scrub_ranges *ranges)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_int_t first = 0, end = 0, state = 0;
        if (json_unpack(json_array_get(list, i), "[I, I, I]", &first, &end, &state) != 0 ||
            first < 0 || end <= first || end > UINT32_MAX || state < 0 || state >= SCRUB_STATES)
            return false;

        scrub_ranges_set(
            ranges, (struct scrub_range){(uint32_t)first, (uint32_t)end, (enum scrub_state)state});
    }
    return json_is_array(list);
}

enum ppn_error vm_damage_parse(struct ppn_slice text, struct vm_damage *damage)
{
    json_t *root = json_loadb((const char *)text.data, text.size, JSON_REJECT_DUPLICATES, NULL);
    json_int_t version = json_integer_value(json_object_get(root, "version"));
    const json_t *corrupt = json_object_get(root, "corrupt");

    memset(damage, 0, sizeof(*damage));
    damage->ranges.incomplete = json_is_true(json_object_get(root, "incomplete"));
    bool valid = version == VM_DAMAGE_VERSION && !vm_json_load(&fields, root, damage) &&
                 parse_ranges(json_object_get(root, "ranges"), &damage->ranges) &&
                 (!corrupt || parse_ranges(corrupt, &damage->corrupt));
    json_decref(root);

    if (valid)
        return PPN_OK;
    return version > VM_DAMAGE_VERSION ? PPN_ERROR_VERSION : PPN_ERROR_INVALID;
}

static bool read_file(const char *directory, const char *name, struct vm_damage *damage)
{
    char path[OS_PATH_MAX];
    uint8_t *bytes = NULL;
    size_t size = 0;

    bool valid = !os_path_join(path, sizeof(path), directory, name) &&
                 !os_file_read(path, VM_DAMAGE_FILE_MAX, &bytes, &size, NULL) &&
                 !vm_damage_parse(ppn_slice(bytes, size), damage);
    free(bytes);
    return valid;
}

/* An empty record makes a scrub due, which finds the damage again. */
void vm_damage_read(const char *directory, struct vm_damage *damage)
{
    if (!read_file(directory, FILE_NAME, damage) && !read_file(directory, FILE_OLD, damage))
        memset(damage, 0, sizeof(*damage));
}

/* ---- storing and publishing ---- */

static enum ppn_error write_file(struct vm_work *work)
{
    char path[OS_PATH_MAX], old[OS_PATH_MAX];
    if (!work->text || os_path_join(path, sizeof(path), work->directory, FILE_NAME) ||
        os_path_join(old, sizeof(old), work->directory, FILE_OLD))
        return ppn_fail(&work->failure, PPN_ERROR_NO_MEMORY, "out of memory");

    return os_file_exchange(path, old, ppn_slice(work->text, strlen(work->text)), 0600,
                            &work->failure);
}

static void store(struct vm_script *script)
{
    struct vm_damage_file *file = script->owner;

    file->unsaved = false;
    vm_script_work(script,
                   &(struct vm_work){.run = write_file, .text = vm_damage_text(&file->record)});
}

static void rest(struct vm_script *script)
{
    struct vm_damage_file *file = script->owner;

    ppn_log(PPN_LOG_WARN, "vm-damage-record", "vm=%s %s", file->instance->vm.record.config.name,
            script->failure.text);
    file->unsaved = true;
    vm_script_sleep(script, ppn_seconds(RETRY_S));
}

static void store_changes(void *context, const struct ppn_failure *)
{
    static vm_script_step *const steps[] = {store, NULL}, *const undo[] = {rest, NULL};
    struct vm_damage_file *file = context;

    if (file->unsaved && !file->script.active)
        vm_script_begin(&file->script,
                        &(struct vm_plan){
                            .steps = steps, .undo = undo, .done = store_changes, .context = file});
}

static void publish(void *context)
{
    const struct vm_instance *instance = context;
    struct ppn_vm_info info = vm_info(&instance->vm);

    if (!instance->vm.record.removing)
        instance->host->hooks.changed(instance->host->context, &info);
}

static void summarise(const struct vm_damage *damage, struct ppn_damage_status *status)
{
    status->metadata = damage->metadata;
    status->read_error = damage->search;
    status->pending_bytes = scrub_ranges_bytes(&damage->ranges, SCRUB_SUSPECT) +
                            scrub_ranges_bytes(&damage->ranges, SCRUB_DAMAGED);
    status->lost_bytes = scrub_ranges_bytes(&damage->ranges, SCRUB_LOST);
    status->undecided_bytes = scrub_ranges_bytes(&damage->ranges, SCRUB_UNDECIDED);
    memcpy(status->snapshot, damage->snapshot, sizeof(status->snapshot));

    status->repairs = damage->repairs;
    status->repaired_unix_ms = damage->repaired_unix_ms;
    status->scrubbed_unix_ms = damage->scrubbed_unix_ms;
    status->scrubbing = damage->started_unix_ms != 0;
}

struct vm_damage *vm_damage_of(const struct vm_instance *instance)
{
    return &instance->damage->record;
}

void vm_damage_changed(struct vm_instance *instance)
{
    struct vm_damage_file *file = instance->damage;

    summarise(&file->record, &instance->vm.damage);
    os_defer(instance->host->loop, &file->publish);

    file->unsaved = true;
    store_changes(file, NULL);
}

uint64_t vm_damage_disk_bytes(const struct vm_instance *instance)
{
    const struct ppn_vm_config *config = &instance->vm.record.config;
    return ppn_vm_image_bytes(config);
}

const struct ppn_failure *vm_damage_failure(const struct vm_instance *instance,
                                            struct ppn_failure *failure)
{
    const struct ppn_damage_status *status = &instance->vm.damage;
    struct ppn_advice advice = PPN_NEXT(SCRUB_ACCEPT, instance->vm.record.config.name);
    char ranges[SCRUB_RANGES_TEXT];

    advice.cause = PPN_CAUSE_DISK_DAMAGED;
    scrub_ranges_text(&vm_damage_of(instance)->ranges, ranges);
    if (status->lost_bytes > 0)
        return ppn_advised(failure, PPN_ERROR_CORRUPT, advice,
                           "the disk is damaged in %s, and no intact data is available; restore a "
                           "backup, or continue with {next}",
                           ranges);
    if (status->undecided_bytes > 0)
        return ppn_advised(failure, PPN_ERROR_CORRUPT, advice,
                           "the disk and its replica differ in %s, and PPN cannot tell which is "
                           "right; nothing was changed. Keep the disk's data with {next}",
                           ranges);
    if (status->pending_bytes > 0)
        return ppn_advised(
            failure, PPN_ERROR_CORRUPT, PPN_CAUSE(DISK_DAMAGED),
            "the disk is damaged in %s, and is waiting for a repair from its replica", ranges);
    return NULL;
}

void vm_damage_set(struct vm_instance *instance, uint32_t block, enum scrub_state state,
                   bool corrupt)
{
    struct vm_damage *damage = vm_damage_of(instance);
    enum scrub_state mark = corrupt ? SCRUB_LOST : SCRUB_HEALTHY;
    if (scrub_ranges_state(&damage->ranges, block) == state &&
        scrub_ranges_state(&damage->corrupt, block) == mark)
        return;

    if (state != SCRUB_HEALTHY)
        ppn_log(PPN_LOG_WARN, "disk-damaged", "vm=%s offset=%" PRIu64 " state=%s",
                instance->vm.record.config.name, (uint64_t)block << SCRUB_BLOCK_BITS,
                scrub_state_name(state));
    scrub_ranges_set(&damage->ranges, (struct scrub_range){block, block + 1, state});
    scrub_ranges_set(&damage->corrupt, (struct scrub_range){block, block + 1, mark});
    vm_damage_changed(instance);
}

void vm_damage_reverted(struct vm_instance *instance)
{
    struct vm_damage *damage = vm_damage_of(instance);
    if (damage->ranges.count == 0)
        return;

    for (uint32_t i = 0; i < damage->ranges.count; i++)
        damage->ranges.at[i].state = SCRUB_SUSPECT;
    for (uint32_t i = 0; i < damage->corrupt.count; i++)
        scrub_ranges_set(&damage->ranges, damage->corrupt.at[i]);
    vm_damage_changed(instance);
}

void vm_damage_replaced(struct vm_instance *instance)
{
    vm_damage_of(instance)->corrupt.count = 0;
    vm_damage_reverted(instance);
}

void vm_scrub_suspect(struct vm_instance *instance, uint64_t offset, uint64_t bytes)
{
    uint64_t size = vm_damage_disk_bytes(instance);
    struct vm_damage *damage = vm_damage_of(instance);

    if (bytes == 0 || offset >= size) {
        damage->search = true;
    } else {
        uint64_t last = offset + ppn_min(bytes, size - offset) - 1;
        scrub_ranges_suspect(&damage->ranges, (uint32_t)(offset >> SCRUB_BLOCK_BITS),
                             (uint32_t)(last >> SCRUB_BLOCK_BITS) + 1);
    }
    vm_damage_changed(instance);
}

bool vm_damage_stored(const struct vm_instance *instance)
{
    return !instance->damage->unsaved && !instance->damage->script.active;
}

bool vm_damage_open(struct vm_instance *instance)
{
    struct vm_damage_file *file = calloc(1, sizeof(*file));
    if (!file)
        return false;

    file->instance = instance;
    vm_script_init(&file->script, instance->host->loop, instance->directory, file);
    file->script.worker = instance->host->writer;
    os_closure_init(&file->publish, publish, instance);

    vm_damage_read(instance->directory, &file->record);
    summarise(&file->record, &instance->vm.damage);
    instance->damage = file;
    return true;
}

void vm_damage_close(struct vm_instance *instance)
{
    os_defer_cancel(instance->host->loop, &instance->damage->publish);
    vm_script_close(&instance->damage->script);
    free(instance->damage);
}
