// SPDX-License-Identifier: ISC

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "lib/base/assert.h"
#include "lib/base/hash.h"
#include "lib/image/image_qcow2_decode.h"
#include "lib/os/os_btrfs.h"
#include "lib/os/os_file.h"
#include "lib/os/os_space.h"
#include "vm/increment/vm_checksums.h"
#include "vm/replica/vm_replica_facts.h"
#include "vm/replica/vm_replica_files.h"
#include "vm/replica/vm_replica_pack.h"
#include "vm/replica/vm_replica_recovery_files.h"
#include "vm/replica/vm_replica_redo.h"
#include "vm/replica/vm_replica_shred.h"
#include "vm/replica/vm_replica_snapshots_list.h"

/* A qcow2 file is at most this much larger than its disk. */
enum { TABLES_SHARE = 8, TABLES_MIN_BYTES = 16 * 1024 * 1024 };

void vm_replica_file(const char *directory, const char *name, char path[static VM_PATH_MAX + 1])
{
    enum ppn_error error = os_path_join(path, VM_PATH_MAX + 1, directory, name);
    PPN_ASSERT(!error);
}

struct vm_replica_path vm_replica_path_in(const char *directory, const char *name)
{
    struct vm_replica_path path;
    vm_replica_file(directory, name, path.text);
    return path;
}

static struct vm_replica_path own(const struct vm_work *work, const char *name)
{
    return vm_replica_path_in(work->directory, name);
}

static struct vm_replica_job *job_of(const struct vm_work *work)
{
    return work->data;
}

static enum ppn_error fail_file(struct vm_work *work, const char *name)
{
    return os_fail(&work->failure, "%s", name);
}

/* Returns zeros if the file is missing. */
static struct stat about(const char *path)
{
    struct stat found;
    return lstat(path, &found) == 0 ? found : (struct stat){0};
}

bool vm_replica_same_file(const char *a, const char *b)
{
    struct stat first = about(a), second = about(b);
    return first.st_nlink > 0 && first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

static uint64_t add_to_stamp(uint64_t stamp, struct stat file)
{
    const int64_t numbers[] = {file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec,
                               file.st_ctim.tv_sec, file.st_ctim.tv_nsec};
    return ppn_hash64((struct ppn_hash_key){stamp, 0}, ppn_slice(numbers, sizeof(numbers)));
}

static bool copies_on_write(const char *file)
{
    enum { ZFS_MAGIC = 0x2fc12fc1 };
    struct statfs system;

    return os_btrfs_copies_on_write(file) ||
           (statfs(file, &system) == 0 && system.f_type == ZFS_MAGIC);
}

enum ppn_error vm_replica_work_read_stamp(struct vm_work *work)
{
    struct vm_replica_job *job = job_of(work);
    struct vm_replica_path disk = own(work, VM_REPLICA_DISK);
    struct stat file = about(disk.text);
    if (job->facts.trash_links > 0) /* emptying the trash changes the ctime */
        file.st_ctim = file.st_mtim;
    uint64_t stamp = job->facts.tail_offset > 0 ? 0 : add_to_stamp(0, file); /* a tail grows */
    stamp = add_to_stamp(stamp, about(job->base));
    if (!job->facts.checksums_missing) /* an incomplete table is extended without a journal */
        stamp = add_to_stamp(stamp, about(own(work, VM_REPLICA_TABLE).text));
    stamp = add_to_stamp(stamp, about(own(work, VM_REPLICA_OWN_PACK).text));
    memcpy(job->stamp, &stamp, sizeof(job->stamp));
    job->version =
        (struct vm_replica_disk_version){file.st_ino, file.st_mtim.tv_sec, file.st_mtim.tv_nsec};
    job->used_bytes = (uint64_t)file.st_blocks * 512;
    job->journal_bytes = (uint64_t)about(own(work, VM_REPLICA_NEXT_DISK).text).st_blocks * 512;
    job->log_bytes = (uint64_t)about(own(work, VM_REPLICA_LOG).text).st_blocks * 512;
    vm_trash_links_of(job->vms_root, disk.text, &job->trash);
    job->shared = job->trash.other_names > 1;
    job->is_vm = vm_replica_same_file(disk.text,
                                      vm_replica_path_in(job->vm_directory, VM_REPLICA_DISK).text);
    job->snapshots = job->facts.has_snapshots ? vm_replica_listed_snapshots(work->directory)
                                              : (struct vm_snapshot_ids){0};
    job->copies_on_write = copies_on_write(disk.text);
    job->space = os_space_at(work->directory);
    return PPN_OK;
}

/* The caller frees *bytes, also after an error. */
static enum ppn_error read_pack(struct vm_work *work, const char *name, uint8_t **bytes,
                                struct vm_replica_pack *pack)
{
    struct vm_replica_job *job = job_of(work);
    size_t size = 0;
    enum ppn_error error =
        os_file_read(own(work, name).text, VM_REPLICA_PACK_MAX, bytes, &size, &work->failure);
    if (error)
        return error;
    error = vm_replica_pack_parse(ppn_slice(*bytes, size), &job->id, pack, &work->failure);
    job->has_record = !error;
    job->record = pack->record;
    job->pack_hash = pack->hash;
    return error;
}

static enum ppn_error read_record(struct vm_work *work, const char *name)
{
    struct vm_replica_pack pack;
    uint8_t *bytes = NULL;
    enum ppn_error error = read_pack(work, name, &bytes, &pack);
    free(bytes);
    return error;
}

static enum ppn_error check_pack_hash(struct vm_work *work)
{
    const struct vm_replica_job *job = job_of(work);
    if (ppn_hash_equal(&job->pack_hash, &job->facts.pack_hash))
        return PPN_OK;
    return ppn_fail(
        &work->failure, PPN_ERROR_CORRUPT,
        "the VM's record, seed, UEFI variables or TPM state differ from their checksum");
}

enum ppn_error vm_replica_work_read_pack(struct vm_work *work)
{
    bool next = job_of(work)->facts.journal != VM_JOURNAL_NONE &&
                job_of(work)->facts.journal != VM_JOURNAL_SNAPSHOTS &&
                os_file_exists(own(work, VM_REPLICA_NEXT_PACK).text);
    enum ppn_error error = read_record(work, next ? VM_REPLICA_NEXT_PACK : VM_REPLICA_OWN_PACK);
    /* A flipped bit can make a record look as if a newer PPN wrote it, so the hash decides. */
    return (!error || error == PPN_ERROR_VERSION) && check_pack_hash(work) ? PPN_ERROR_CORRUPT
                                                                           : error;
}

static enum ppn_error read_header(struct vm_work *work, const char *name)
{
    uint8_t header[VM_LAYER_HEADER] = {0};
    int fd = open(own(work, name).text, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return fail_file(work, name);
    ssize_t size = pread(fd, header, sizeof(header), 0);
    enum ppn_error error = size < 0 ? fail_file(work, name) : PPN_OK;
    close(fd);
    if (!error)
        error = vm_layer_check(ppn_slice(header, (size_t)size), &job_of(work)->disk_bytes,
                               &work->failure);
    bool has_snapshots = strcmp(name, VM_REPLICA_DISK) == 0 ? job_of(work)->facts.has_snapshots
                                                            : job_of(work)->has_snapshots;
    struct qcow2_header qcow2 = qcow2_decode_header(ppn_slice(header, sizeof(header)));
    if (!error && ((qcow2.snapshots.count != 0 && !has_snapshots) || qcow2.features.dirty ||
                   qcow2.has_autoclear))
        error = ppn_fail(&work->failure, PPN_ERROR_INVALID,
                         "the disk has snapshots or bitmaps, or was not closed");
    return error;
}

enum ppn_error vm_replica_work_read_header(struct vm_work *work)
{
    return read_header(work, VM_REPLICA_DISK);
}

/* ---- the journal ---- */

static enum ppn_error remove_next(struct vm_work *work)
{
    static const char *const names[] = {VM_REPLICA_NEXT_DISK, VM_REPLICA_NEXT_LIST,
                                        VM_REPLICA_NEXT_PACK};
    enum ppn_error error = PPN_OK;
    for (size_t i = 0; !error && i < sizeof(names) / sizeof(names[0]); i++)
        error = os_file_remove(own(work, names[i]).text, &work->failure);
    return error;
}

static enum ppn_error move(struct vm_work *work, const char *from, const char *to)
{
    return rename(own(work, from).text, own(work, to).text) == 0 ? PPN_OK : fail_file(work, from);
}

static enum ppn_error receive_disk(struct vm_work *work, const char *name)
{
    enum ppn_error error = move(work, name, VM_REPLICA_NEXT_DISK);
    if (!error)
        error = read_header(work, VM_REPLICA_NEXT_DISK);
    vm_trash_links_of(job_of(work)->vms_root, own(work, VM_REPLICA_NEXT_DISK).text,
                      &job_of(work)->trash);
    uint64_t disk_bytes = job_of(work)->disk_bytes;
    struct stat file = about(own(work, VM_REPLICA_NEXT_DISK).text);
    uint64_t file_bytes = (uint64_t)file.st_size;
    job_of(work)->journal_bytes = (uint64_t)file.st_blocks * 512;
    bool too_large = !job_of(work)->has_snapshots &&
                     file_bytes > disk_bytes + (disk_bytes / TABLES_SHARE) + TABLES_MIN_BYTES;
    if (!error && (disk_bytes == 0 || disk_bytes > IMAGE_VIRTUAL_MAX || too_large))
        error = ppn_fail(&work->failure, PPN_ERROR_INVALID,
                         "a file of %" PRIu64 " bytes cannot be for a disk of %" PRIu64, file_bytes,
                         disk_bytes);
    return error;
}

enum ppn_error vm_replica_work_receive(struct vm_work *work)
{
    const struct vm_replica_job *job = job_of(work);
    PPN_ASSERT(job->facts.journal == VM_JOURNAL_NONE);
    enum ppn_error error = remove_next(work);
    if (!error && job->has_pack)
        error = move(work, VM_REPLICA_IN_PACK, VM_REPLICA_NEXT_PACK);
    if (!error && job->has_pack)
        error = read_record(work, VM_REPLICA_NEXT_PACK);
    const char *disk = job->from_log ? VM_REPLICA_LOG_DISK : VM_REPLICA_IN_DISK;
    return !error && job->has_disk ? receive_disk(work, disk) : error;
}

enum ppn_error vm_replica_work_receive_slice(struct vm_work *work)
{
    return receive_disk(work, VM_REPLICA_SNAPSHOT_SLICE);
}

static enum ppn_error sync_file(struct vm_work *work, const char *name)
{
    int fd = open(own(work, name).text, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return fail_file(work, name);
    enum ppn_error error = fsync(fd) == 0 ? PPN_OK : fail_file(work, name);
    close(fd);
    return error;
}

static enum ppn_error sync_next(struct vm_work *work, bool has_disk, bool has_pack)
{
    enum ppn_error error = has_pack ? sync_file(work, VM_REPLICA_NEXT_PACK) : PPN_OK;
    if (!error && has_disk)
        error = sync_file(work, VM_REPLICA_NEXT_DISK);
    if (!error && has_disk)
        error = sync_file(work, VM_REPLICA_NEXT_LIST);
    return error ? error : os_directory_sync(work->directory, &work->failure);
}

enum ppn_error vm_replica_work_sync(struct vm_work *work)
{
    enum ppn_error error = sync_next(work, job_of(work)->has_disk, job_of(work)->has_pack);
    return error ? error : vm_replica_work_read_stamp(work);
}

/* If the record has been lost, the commit fails on the missing files, and reports the damage. */
static enum ppn_error restore_next(struct vm_work *work)
{
    if (os_file_exists(own(work, VM_REPLICA_NEXT_DISK).text) &&
        os_file_exists(own(work, VM_REPLICA_NEXT_LIST).text))
        return sync_next(work, true, false);

    struct vm_redo *redo = NULL;
    enum ppn_error error = remove_next(work);
    if (!error)
        error = vm_redo_read(work->directory, &job_of(work)->id, &redo, &work->failure);
    if (!redo)
        return error == PPN_ERROR_NO_MEMORY ? error : PPN_OK;

    error = vm_redo_unpack(work->directory, redo, &work->failure);
    free(redo);
    if (!error)
        return sync_next(work, true, false);

    (void)!os_file_remove(own(work, VM_REPLICA_NEXT_DISK).text, NULL);
    return error;
}

enum ppn_error vm_replica_work_save(struct vm_work *work)
{
    struct vm_replica_job *job = job_of(work);
    if (job->redo.is_journal && job->facts.journal == VM_JOURNAL_COMMIT && restore_next(work))
        return work->failure.code;

    char *text = vm_replica_facts_text(&job->id, &job->facts);
    if (!text)
        return PPN_ERROR_NO_MEMORY;
    enum ppn_error error =
        os_file_exchange(own(work, VM_REPLICA_STATE).text, own(work, "state.old.json").text,
                         ppn_slice(text, strlen(text)), 0600, &work->failure);
    free(text);
    job->redo.is_journal = false;

    /* With a full increment the folder itself may be new, so its parent is synced too. */
    return !error && job->facts.journal == VM_JOURNAL_REPLACE
               ? os_directory_sync(own(work, "..").text, &work->failure)
               : error;
}

enum ppn_error vm_replica_work_append(struct vm_work *work)
{
    return vm_redo_append(work->directory, job_of(work)) ? PPN_OK : vm_replica_work_save(work);
}

enum ppn_error vm_replica_work_recover(struct vm_work *work)
{
    struct vm_replica_job *job = job_of(work);
    struct vm_redo *redo = NULL;
    enum ppn_error error = vm_redo_read(work->directory, &job->id, &redo, &work->failure);
    if (!redo)
        return error;

    job->facts = redo->facts;
    if (job->facts.journal == VM_JOURNAL_NONE && !vm_redo_repair_table(work->directory, redo))
        job->facts.journal = VM_JOURNAL_COMMIT;
    job->redo = (struct vm_replica_redo_state){redo->record.sequence, redo->record.checksum,
                                               job->facts.journal == VM_JOURNAL_COMMIT};
    free(redo);

    /* These were never synced, so they may have any content. */
    return remove_next(work);
}

static enum ppn_error merge_checksums(struct vm_work *work, bool from_scratch)
{
    struct vm_replica_path table = own(work, VM_REPLICA_TABLE),
                           list = own(work, VM_REPLICA_NEXT_LIST);
    struct vm_checksums_merging merging = {.table = table.text,
                                           .list = list.text,
                                           .block_bits = VM_REPLICA_BLOCK_BITS,
                                           .disk_bytes = job_of(work)->facts.disk_bytes,
                                           .from_scratch = from_scratch,
                                           .unsynced = job_of(work)->redo.is_journal};
    return vm_checksums_merge(&merging, &work->failure);
}

/* Returns zeros for an unencrypted VM, and for a pack that cannot be read. */
static struct ppn_vm_lock lock_in(struct vm_work *work, const char *pack)
{
    struct ppn_vm_lock lock = {0};
    if (!read_record(work, pack))
        lock = job_of(work)->record.config.lock;
    work->failure = (struct ppn_failure){0};
    return lock;
}

static bool brings_new_key(struct vm_work *work)
{
    struct ppn_vm_lock held = lock_in(work, VM_REPLICA_OWN_PACK);
    struct ppn_vm_lock next = lock_in(work, VM_REPLICA_NEXT_PACK);
    return !ppn_all_zero(next.key_id, PPN_KEY_ID_SIZE) &&
           memcmp(held.key_id, next.key_id, PPN_KEY_ID_SIZE) != 0;
}

/* When the replaced replica is unencrypted or has an earlier key, this moves its files into a
 * folder, and hands the complete folder to vm_replica_shred.h. */
static enum ppn_error set_plain_aside(struct vm_work *work)
{
    static const char *const names[] = {VM_REPLICA_DISK, VM_REPLICA_TABLE,     VM_REPLICA_OWN_PACK,
                                        VM_REPLICA_LOG,  VM_REPLICA_OLD_TABLE, VM_REPLICA_OLD_PACK,
                                        VM_REPLICA_REDO};
    struct vm_replica_path folder = own(work, "plain"), aside;
    bool due = os_file_exists(own(work, VM_REPLICA_DISK).text) && brings_new_key(work);
    if (!due && !os_file_exists(folder.text))
        return PPN_OK;
    enum ppn_error error = os_directory_make(folder.text, 0700, &work->failure);
    for (size_t i = 0; !error && i < sizeof(names) / sizeof(names[0]); i++)
        if (rename(own(work, names[i]).text, vm_replica_path_in(folder.text, names[i]).text) != 0 &&
            errno != ENOENT)
            error = fail_file(work, names[i]);
    if (!error)
        error = vm_replica_forget_snapshots(work, folder.text);
    if (!error)
        vm_replica_sweep_recovery_files(work, folder.text);
    vm_shred_name(work->directory, aside.text);
    return !error && rename(folder.text, aside.text) != 0 ? fail_file(work, folder.text) : error;
}

/* A rename over a large file would free all its blocks at once (os_delete.h). */
static enum ppn_error replace_disk(struct vm_work *work)
{
    if (!os_file_exists(own(work, VM_REPLICA_NEXT_DISK).text))
        return PPN_OK;
    /* Remove the old name of an adopted disk now. Removing it later would change the stamp, which
     * would look like damage. */
    struct vm_replica_path old =
        vm_replica_path_in(job_of(work)->outgoing_directory, VM_REPLICA_DISK);
    if (vm_replica_same_file(old.text, own(work, VM_REPLICA_NEXT_DISK).text) &&
        unlink(old.text) != 0)
        return fail_file(work, old.text);
    enum ppn_error error = set_plain_aside(work);
    if (!error)
        vm_replica_sweep_recovery_files(work, NULL);
    if (!error)
        error = vm_replica_forget_snapshots(work, NULL);
    if (!error)
        error = os_file_remove(own(work, VM_REPLICA_DISK).text, &work->failure);
    return error ? error : move(work, VM_REPLICA_NEXT_DISK, VM_REPLICA_DISK);
}

enum ppn_error vm_replica_work_finish(struct vm_work *work)
{
    enum vm_journal journal = job_of(work)->facts.journal;
    if (journal == VM_JOURNAL_SNAPSHOTS)
        return sync_file(work, VM_REPLICA_DISK) ? work->failure.code
                                                : vm_replica_work_read_stamp(work);
    bool has_pack = os_file_exists(own(work, VM_REPLICA_NEXT_PACK).text);
    enum ppn_error error = journal == VM_JOURNAL_REPLACE ? replace_disk(work) : PPN_OK;
    if (!error && journal != VM_JOURNAL_PACK)
        error = sync_file(work, VM_REPLICA_DISK);
    if (!error && journal != VM_JOURNAL_PACK)
        error = merge_checksums(work, journal == VM_JOURNAL_REPLACE);
    if (!error)
        error = os_file_remove(own(work, VM_REPLICA_OLD_TABLE).text, &work->failure);
    if (!error)
        error = os_file_remove(own(work, VM_REPLICA_OLD_PACK).text, &work->failure);
    if (!error && has_pack)
        error = move(work, VM_REPLICA_NEXT_PACK, VM_REPLICA_OWN_PACK);
    if (!error)
        error = os_directory_sync(work->directory, &work->failure);
    return error ? error : vm_replica_work_read_stamp(work);
}

/* qemu-img has synced the disk. */
enum ppn_error vm_replica_work_finish_record(struct vm_work *work)
{
    enum ppn_error error = merge_checksums(work, false);
    if (!error)
        error = remove_next(work);
    if (!error)
        error = vm_replica_work_read_stamp(work);
    return error ? error : vm_redo_mark(work->directory, job_of(work), &work->failure);
}

void vm_replica_remove_increment(const char *directory)
{
    static const char *const names[] = {VM_REPLICA_IN_DISK, VM_REPLICA_IN_LIST, VM_REPLICA_IN_MAP};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        (void)!os_file_remove(vm_replica_path_in(directory, names[i]).text, NULL);
}

enum ppn_error vm_replica_work_tidy(struct vm_work *work)
{
    const struct vm_replica_job *job = job_of(work);
    (void)!os_file_remove(own(work, VM_REPLICA_LOG_DISK).text, NULL);
    if (job->has_disk && !job->from_log)
        vm_replica_remove_increment(work->directory);
    if (job->has_pack)
        (void)!os_file_remove(own(work, VM_REPLICA_IN_PACK).text, NULL);
    if (job->facts.journal == VM_JOURNAL_NONE)
        (void)!remove_next(work); /* after a failure, the next increment tries again */
    return PPN_OK;
}

enum ppn_error vm_replica_work_new_table(struct vm_work *work)
{
    enum ppn_error error = vm_replica_forget_snapshots(work, NULL);
    if (!error)
        error = merge_checksums(work, true);
    return error ? error : vm_replica_work_read_stamp(work);
}

enum ppn_error vm_replica_work_extend_table(struct vm_work *work)
{
    return merge_checksums(work, false);
}

/* ---- promoting ---- */

static enum ppn_error give(struct vm_work *work, const char *name, struct ppn_slice bytes)
{
    return os_file_replace(vm_replica_path_in(job_of(work)->arrival_directory, name).text, bytes,
                           0600, &work->failure);
}

enum ppn_error vm_replica_work_share(struct vm_work *work)
{
    struct vm_replica_path disk = own(work, VM_REPLICA_DISK);
    struct vm_replica_path shared =
        vm_replica_path_in(job_of(work)->arrival_directory, VM_REPLICA_DISK);
    struct vm_replica_pack pack;
    uint8_t *bytes = NULL;
    enum ppn_error error = read_pack(work, VM_REPLICA_OWN_PACK, &bytes, &pack);
    if (!error)
        error = check_pack_hash(work);
    if (!error && !vm_replica_same_file(disk.text, shared.text) &&
        link(disk.text, shared.text) != 0)
        error = fail_file(work, shared.text);
    for (enum vm_firmware_state which = 0; !error && which < VM_FIRMWARE_STATES; which++)
        if (pack.firmware[which].size > 0)
            error = give(work, vm_firmware_state_kind(which)->name, pack.firmware[which]);
    if (!error)
        error = give(work, "seed.img", pack.seed);
    if (!error)
        error = vm_replica_share_snapshots(work, job_of(work)->arrival_directory);
    if (!error)
        error = vm_replica_work_share_recovery_points(work);
    free(bytes);
    return error ? error : vm_replica_work_read_stamp(work);
}
