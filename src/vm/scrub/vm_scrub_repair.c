// SPDX-License-Identifier: ISC
/* Examines a batch of blocks, and carries out the verdicts of vm/scrub/core/scrub_case.h.
 *
 *   fetch --> read --> evaluate --> save old data  --> pause --> still clean? --> write --> resume
 *              ^                                                                              |
 *              +------------------------------ to verify the write ---------------------------+
 *
 * The data is written straight into disk.qcow2, where the damaged sectors are. That needs no key,
 * changes no qcow2 table, and also repairs the snapshots that share those sectors. */

#include <string.h>

#include "lib/base/json.h"
#include "lib/base/log.h"
#include "vm/host/damage/vm_check.h"
#include "vm/host/instance/vm_instance.h"
#include "vm/host/state/vm_folder.h"
#include "vm/job/vm_control.h"
#include "vm/scrub/vm_scrub_job.h"
#include "vm/scrub/vm_scrub_replaced.h"

enum { CHECK_LASTS_S = 60 };

static void log_step(const struct vm_script *script, const char *step)
{
    ppn_log(PPN_LOG_INFO, "repair-step", "step=%s vm=%s", step, vm_record_of(script)->config.name);
}

/* ---- judging ---- */

static void examine(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);

    for (uint32_t i = 0; i < job->fetch.count; i++)
        job->helper.shared->batch[i].at.block = job->fetch.blocks[i];
    vm_scrub_run(script, &(struct scrub_order){.operation = SCRUB_OP_EXAMINE,
                                               .batch_count = job->fetch.count});
}

static struct scrub_facts facts_of(const struct vm_scrub_job *job, uint32_t i,
                                   const struct vm_damage *damage)
{
    uint32_t number = job->fetch.blocks[i];
    const struct scrub_block *block = &job->helper.shared->batch[i];
    const struct vm_scrub_fetched *fetched = &job->fetch.fetched[i];
    bool unreadable_there = job->fetch.outcome == SCRUB_REPLICA_READ && !fetched->readable;

    return (struct scrub_facts){
        .recorded = scrub_ranges_state(&damage->ranges, number),
        .corrupt = scrub_ranges_state(&damage->corrupt, number) != SCRUB_HEALTHY,
        .entry = {.knowledge = block->knowledge, .sum = block->expected},
        .dirty = block->at.flags & SCRUB_FLAG_DIRTY,
        .readable = block->unreadable == 0,
        .disk = block->sum,
        .replica = unreadable_there ? SCRUB_REPLICA_NONE : job->fetch.outcome,
        .fetched = scrub_sum_of(fetched->data),
        .replica_intact = fetched->intact,
        .replica_current = !(block->at.flags & SCRUB_FLAG_UNREPLICATED),
        .replica_trusted = job->fetch.trusted,
        .accept = job->accepts};
}

static struct scrub_sectors sectors_of(const struct vm_scrub_job *job, uint32_t i)
{
    const struct scrub_block *block = &job->helper.shared->batch[i];
    struct scrub_sectors sectors = {.unreadable = block->unreadable,
                                    .rewritable = block->rewritable};

    for (uint32_t sector = 0; sector < SCRUB_SECTORS; sector++) {
        uint64_t at = scrub_sector_offset(0, sector);
        if (memcmp(block->data + at, job->fetch.fetched[i].data + at, SCRUB_SECTOR_BYTES) != 0)
            sectors.differing |= 1u << sector;
    }
    return sectors;
}

/* Chooses the action for one block, and records its new state. */
static void evaluate_case(struct vm_scrub_job *job, uint32_t i, struct vm_instance *instance)
{
    struct scrub_case *one = &job->cases[i];
    struct scrub_facts facts = facts_of(job, i, vm_damage_of(instance));
    struct scrub_sectors sectors = sectors_of(job, i);
    struct scrub_range range = {job->fetch.blocks[i], job->fetch.blocks[i] + 1, SCRUB_DAMAGED};

    enum scrub_state state = scrub_case_evaluate(one, &facts, &sectors, job->writes);
    if (one->verified && one->written != SCRUB_ADOPT)
        scrub_ranges_set(one->written == SCRUB_REPAIR ? &job->repaired : &job->accepted, range);
    vm_damage_set(instance, range.first, state, scrub_is_corrupt(&facts, state));
}

static void evaluate(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);
    struct vm_instance *instance = vm_instance_of(script);
    bool acts = false;

    for (uint32_t i = 0; i < job->fetch.count; i++) {
        const struct scrub_case *one = &job->cases[i];

        if (!one->closed)
            evaluate_case(job, i, instance);
        job->helper.shared->batch[i].to_write = one->to_write;
        acts |= !one->closed;
    }

    if (!acts)
        vm_script_return(script);
}

/* ---- preparing the write ---- */

static void keep_old_data(struct vm_script *script)
{
    const struct vm_scrub_job *job = vm_scrub_visitor(script);

    log_step(script, "keep");
    vm_replaced_save(script, job->helper.shared->batch, job->fetch.count);
}

/* QEMU does not see the write, so the blocks are marked for the consumers that may
 * have other data. That is done first, because a crash must not leave a change unmarked. */
static void mark_next(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);
    if (job->marked == job->fetch.count) {
        job->marked = 0;
        return;
    }

    uint32_t i = job->marked++;
    vm_script_again(script);
    if (!job->cases[i].closed)
        vm_session_mark(script, scrub_sector_offset(job->fetch.blocks[i], 0), SCRUB_BLOCK_BYTES);
}

static bool needs_marks(const struct vm_scrub_job *job, const char *bitmap)
{
    if (!strstr(bitmap, "/" VM_INCREMENT_REPLICA "/"))
        return !strstr(bitmap, "/" VM_INCREMENT_SCRUB "/");

    for (uint32_t i = 0; i < job->fetch.count; i++)
        if (scrub_case_outdates_replica(&job->cases[i]))
            return true;
    return false;
}

static void merge_marks(struct vm_script *script)
{
    struct vm_session *session = script->owner;
    const json_t *all =
        json_object_get(vm_session_node(script, VM_INCREMENT_NODE), "dirty-bitmaps");
    json_t *actions = json_array();

    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *name = ppn_json_text(json_array_get(all, i), "name");
        if (needs_marks(vm_scrub_visitor(script), name))
            vm_block_add_merge(actions, &(struct vm_block_copy){.node = session->names.marks,
                                                                .bitmap = session->names.marks,
                                                                .target = VM_INCREMENT_NODE,
                                                                .copy = name});
    }

    session->modifies = true;
    vm_block_transaction(script, actions);
}

static void announce_pause(struct vm_script *script)
{
    vm_damage_of(vm_instance_of(script))->pausing = !vm_session_of(script)->off;
    vm_damage_changed(vm_instance_of(script));
}

static void await_record(struct vm_script *script)
{
    if (!vm_damage_stored(vm_instance_of(script)))
        vm_script_wait(script, "the VM's damage record cannot be written");
}

static void sync_disk(struct vm_script *script)
{
    vm_sync_layer(script, 0);
}

/* ---- writing ---- */

/* From here on nothing interrupts the visit, since other work might resume the guest. Pausing also
 * finishes the guest's requests, and flushes the qcow2 tables. */
static void pause_guest(struct vm_script *script)
{
    struct vm_session *session = script->owner;

    session->closing = true;
    if (!session->off)
        vm_control_pause(script);
}

static void compose(struct scrub_block *block, const struct vm_scrub_fetched *fetched,
                    uint32_t sectors)
{
    for (uint32_t sector = 0; sector < SCRUB_SECTORS; sector++) {
        uint64_t at = scrub_sector_offset(0, sector);
        if (sectors >> sector & 1)
            memcpy(block->data + at, fetched->data + at, SCRUB_SECTOR_BYTES);
    }
}

static void write_blocks(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);

    for (uint32_t i = 0; i < job->fetch.count; i++) {
        struct scrub_case *one = &job->cases[i];
        struct scrub_block *block = &job->helper.shared->batch[i];
        if (!scrub_case_may_write(one, block->at.flags & SCRUB_FLAG_DIRTY))
            continue;

        compose(block, &job->fetch.fetched[i], one->from_replica);
        block->at.flags |= SCRUB_FLAG_WRITE;
        scrub_case_write(one, scrub_sum_of(block->data));
    }

    log_step(script, "write");
    vm_scrub_run(script, &(struct scrub_order){.operation = SCRUB_OP_WRITE,
                                               .batch_count = job->fetch.count,
                                               .relocates = scrub_write_relocates(job->writes++)});
}

void vm_scrub_resume_guest(struct vm_instance *instance)
{
    struct vm_damage *damage = vm_damage_of(instance);
    bool connected = vm_qmp_negotiated(instance->qmp);
    bool off = instance->vm.process == VM_PROCESS_NONE && instance->find_tries == 0;
    if (!damage->pausing || (!connected && !off))
        return;

    /* A move that has locked the VM controls when the guest resumes. */
    if (connected && !instance->vm.record.transit.sealed)
        vm_qmp_continue(instance->qmp);
    damage->pausing = false;
    vm_damage_changed(instance);
    vm_instance_continue(instance);
}

static void resume_guest(struct vm_script *script)
{
    log_step(script, "resume");
    vm_scrub_resume_guest(vm_instance_of(script));
}

static void verify(struct vm_script *script)
{
    log_step(script, "verify");
    vm_script_go_to(script, examine);
}

static void open_cases(struct vm_script *script)
{
    struct vm_scrub_job *job = vm_scrub_visitor(script);

    job->writes = job->marked = 0;
    memset(job->cases, 0, sizeof(job->cases));
}

static void visit(struct vm_script *script)
{
    /* clang-format off */
    static vm_script_step *const steps[] = {
        vm_scrub_open, open_cases, vm_scrub_advance, vm_scrub_flush,
        examine, vm_scrub_need_table, vm_scrub_filter, vm_session_clean, evaluate,
        keep_old_data, vm_session_open_marks, mark_next, vm_block_query_nodes, merge_marks,
        announce_pause, await_record, sync_disk,
        pause_guest, vm_scrub_filter, write_blocks, resume_guest,
        vm_scrub_need_table, vm_session_clean, sync_disk, vm_session_sync_table, verify, NULL};
    /* clang-format on */
    vm_scrub_visit(script, steps);
}

/* ---- the activity ---- */

static void choose_batch(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    const struct scrub_ranges *ranges = &vm_damage_of(vm_instance_of(script))->ranges;
    struct vm_scrub_fetch *fetch = &job->fetch;

    fetch->count = 0;
    for (uint32_t i = job->found_next; i < job->found_count && fetch->count < SCRUB_BATCH_MAX; i++)
        fetch->blocks[fetch->count++] = job->helper.shared->found[i].block;
    if (fetch->count > 0)
        return;

    for (uint32_t block = job->sweep_block; fetch->count < SCRUB_BATCH_MAX; block++) {
        const struct scrub_range *range = scrub_ranges_from(ranges, block);
        if (!range)
            break;
        block = block > range->first ? block : range->first;
        fetch->blocks[fetch->count++] = block;
    }

    job->sweeping = fetch->count > 0;
    if (!job->sweeping)
        vm_script_return(script);
}

static void note_checked(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;
    job->checked_until = ppn_after(os_now(script->loop), ppn_seconds(CHECK_LASTS_S));
}

/* Damage to the base image looks like damage to the disk, and a corrupt qcow2 table could direct the write to another block's data. */
static void check_files(struct vm_script *script)
{
    static vm_script_step *const steps[] = {vm_scrub_await_image, vm_check_disk, note_checked,
                                            NULL};
    const struct vm_scrub_job *job = script->owner;

    if (ppn_due(job->checked_until, os_now(script->loop)))
        vm_script_call(script, steps);
}

static void finish_batch(struct vm_script *script)
{
    struct vm_scrub_job *job = script->owner;

    if (job->found_next < job->found_count)
        job->found_next += job->fetch.count;
    else
        job->sweep_block = job->fetch.blocks[job->fetch.count - 1] + 1;
}

vm_script_step *const vm_scrub_repairing[] = {choose_batch, check_files,  vm_scrub_ask_replica,
                                              visit,        finish_batch, NULL};
