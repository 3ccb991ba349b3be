// SPDX-License-Identifier: ISC
/* Stores an increment, which arrives as a stream. Changed pieces are staged in batches, and the next
 * batch is staged while restic stores one. Each batch is a snapshot on top of the one before, or else
 * the batches are joined with the parent at the end (restic_join.h). Only the last snapshot is tagged
 * complete. */

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/json.h"
#include "lib/base/number.h"
#include "lib/model/disk.h"
#include "lib/model/space.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_file.h"
#include "services/backup/core/backup_cover.h"
#include "services/backup/restic/restic_batch.h"
#include "services/backup/restic/restic_format.h"
#include "services/backup/restic/restic_join.h"
#include "services/backup/restic/restic_settings.h"
#include "vm/disk/vm_pack.h"
#include "vm/increment/vm_increment.h"
#include "vm/qemu/vm_firmware_file.h"
#include "vm/stream/vm_stream.h"

enum {
    BATCH_MIN = BACKUP_BATCH_MIN_MIB, /* a backup fails if there is space for fewer pieces */
    /* A batch has this many pieces, or 1/BATCH_SHARE of the VM's data if that is more. */
    BATCH_SMALL = 56,
    BATCH_SHARE = 22,
    /* How long an upload should take. The stream waits meanwhile, up to VM_STREAM_SILENCE_S. */
    BATCH_S = 120,
    /* Linux writes a file to the disk once it is 30 s old, so a batch ends after STAGE_S. A stream
     * below STAGE_MIB_S hardly loads the disk, and would need too many batches. */
    STAGE_S = 20,
    STAGE_MIB_S = 4,
    /* restic compresses a batch only if the stream's compression saved at least 1/SAVING_SHARE of
     * it. */
    SAVING_SHARE = 64,
    /* The space of this many pieces that restic has read is left for its two temporary packs. */
    PACK_PIECES = 32,
    /* The placeholders of a smaller parent cost less than a join. */
    JOIN_PIECES = 2048,
    PACK_MAX = 32 * 1024 * 1024,
    FORGET_MAX = 1024
};

#define STAGE "stage the backup"

struct piece {
    uint32_t number;
    struct vm_checksum sum;
};

struct store {
    struct restic_job *job;
    struct restic_snapshot next;
    char parent[RESTIC_ID_TEXT]; /* "" if there is no parent */
    uint64_t parent_bytes;       /* the data of the first parent */
    /* The first parent contains the disk up to this offset. It is 0 without a parent, and
     * UINT64_MAX if the parent is complete. */
    uint64_t filled_bytes;
    uint64_t paced_pieces; /* this many pieces can be uploaded in BATCH_S */
    uint64_t disk_bytes, stored_bytes, total_bytes, read_bytes;
    uint64_t done_bytes;      /* the part of read_bytes that is in finished batches */
    uint64_t started_bytes;   /* the same, together with the running batch */
    struct vm_stream *stream; /* NULL if the disk has not changed */
    uint64_t saved_bytes;     /* saved by the stream's compression before the current batch */
    bool repo_full;
    uint32_t staged[RESTIC_BATCH_PIECES], staged_count, capacity;
    uint32_t ahead_max;               /* the most pieces that may be staged while a batch runs */
    uint64_t staged_offset;           /* the end of the last piece that has changed */
    struct ppn_instant staging_since; /* the first staged piece, or the end of the last batch */
    struct restic_bytes
        replaced; /* a struct piece for each placeholder that the next batch drops */
    struct restic_batch batch;
    struct restic_join *join; /* NULL if restic gets placeholders */
    uint64_t block, covered;  /* the piece that is being read from the increment */
    uint8_t bytes[RESTIC_PIECE_BYTES];
    struct restic_pieces pieces;
};

static enum ppn_error local_result(struct store *store, int error)
{
    errno = error;
    return error == 0 ? PPN_OK : restic_local_failure(store->job, STAGE);
}

static enum ppn_error run_in_tree(struct store *store, const char *const *arguments,
                                  struct os_child_result *result)
{
    return restic_child_run(store->job, &(struct restic_call){arguments, RESTIC_LONG, true, 0},
                            result);
}

static enum ppn_error enter_tree(struct restic_job *job, const struct ppn_request_id *vm)
{
    char path[sizeof("vms/") + PPN_UUID_TEXT] = "vms/";
    ppn_request_id_text(vm, path + strlen(path));
    if (fchdir(job->work) != 0 || (mkdir(path, 0700) != 0 && errno != EEXIST) || chdir(path) != 0 ||
        utimensat(AT_FDCWD, ".", NULL, 0) != 0)
        return restic_local_failure(job, STAGE);
    return PPN_OK;
}

/* ---- the parent ---- */

static bool has_pieces_of(const struct store *store, const struct restic_snapshot *parent)
{
    struct ppn_hash digest = restic_pieces_digest(&store->pieces, NULL);
    return ppn_hash_equal(&digest, &parent->checksums);
}

static void forget_pieces(struct store *store)
{
    restic_pieces_cut(&store->pieces, 0);
    memset(&store->pieces.checksums[RESTIC_FIRMWARE_PIECE], 0,
           VM_FIRMWARE_STATES * sizeof(struct vm_checksum));
}

static enum ppn_error list_pieces(struct store *store, const struct restic_snapshot *parent)
{
    const char *const arguments[] = {"ls", "--no-lock", parent->id, NULL};
    struct os_child_result result;
    forget_pieces(store);
    enum ppn_error error = run_in_tree(store, arguments, &result);
    if (error != PPN_OK)
        return error;
    restic_pieces_add_listed(&store->pieces, (const char *)result.out.data);
    os_child_result_free(&result);
    return has_pieces_of(store, parent) ? PPN_OK : PPN_ERROR_CORRUPT;
}

/* Loads the parent's pieces, unless the join has them. If the last run's tree has the right digest, it
 * is used instead of running `restic ls`. */
static enum ppn_error load_parent(struct store *store, const struct restic_snapshot *parent)
{
    (void)ppn_text_copy(store->parent, sizeof(store->parent), parent->id);
    store->parent_bytes = parent->data_bytes;
    store->filled_bytes = parent->complete ? UINT64_MAX : parent->filled_bytes;
    /* The progress and the result are those of all slices together. */
    if (!parent->complete)
        store->stored_bytes = store->read_bytes = store->started_bytes = store->done_bytes =
            parent->data_bytes;
    if (store->join != NULL)
        return PPN_OK;
    forget_pieces(store);
    if (restic_tree_read(&store->pieces) == 0 && has_pieces_of(store, parent))
        return PPN_OK;
    enum ppn_error error = list_pieces(store, parent);
    if (error == PPN_ERROR_CORRUPT || error == PPN_ERROR_IO)
        return ppn_fail(&store->job->failure, PPN_ERROR_STALE, "the last backup cannot be read");
    return error;
}

static bool should_join(const struct store *store, uint64_t parent_bytes)
{
    uint64_t configured = ppn_json_count(store->job->order, "join_pieces");
    return parent_bytes >> RESTIC_PIECE_BITS >= (configured > 0 ? configured : JOIN_PIECES) &&
           (store->job->folder < 0 || !restic_job_flag(store->job, "append_only"));
}

/* Leaves only the placeholders in the tree. A join has none. */
static int sync_tree(const struct store *store)
{
    if (store->join == NULL)
        return restic_tree_sync(&store->pieces);
    int error = restic_tree_sync(NULL);
    return error == 0 && mkdir("disk", 0700) != 0 ? errno : error;
}

/* Without a parent, the tree starts empty. */
static enum ppn_error open_tree(struct store *store, const struct ppn_request_id *vm)
{
    struct restic_snapshot parent;
    bool has_parent = restic_snapshot_read(json_object_get(store->job->order, "parent"), &parent);
    if (has_parent && should_join(store, parent.data_bytes))
        store->join = restic_join_open(store->job, &parent, &store->pieces);
    enum ppn_error error = enter_tree(store->job, vm);
    if (error == PPN_OK && has_parent)
        error = load_parent(store, &parent);
    return error != PPN_OK ? error : local_result(store, sync_tree(store));
}

static enum ppn_error write_checksums(struct store *store)
{
    uint8_t header[VM_CHECKSUMS_HEADER];
    int fd = store->job->files[RESTIC_OUTPUT];
    vm_checksums_header(RESTIC_PIECE_BITS, header);
    errno = ENOSPC;
    bool written = pwrite(fd, header, sizeof(header), 0) == (ssize_t)sizeof(header);
    for (uint32_t number = 0;
         written && restic_pieces_next(&store->pieces, &number) && number < RESTIC_FIRMWARE_PIECE;
         number++)
        written = pwrite(fd, &store->pieces.checksums[number], VM_CHECKSUM_BYTES,
                         (off_t)vm_checksums_offset(number)) == VM_CHECKSUM_BYTES;
    return local_result(store, written ? 0 : errno);
}

static struct store *new_store(struct restic_job *job, const char *key)
{
    struct store *store = calloc(1, sizeof(*store));
    if (store != NULL && restic_snapshot_read(json_object_get(job->order, key), &store->next)) {
        store->job = job;
        return store;
    }
    free(store);
    (void)ppn_fail(&job->failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return NULL;
}

static void free_store(struct store *store)
{
    restic_join_free(store->join);
    vm_stream_free(store->stream);
    free(store->replaced.data);
    free(store);
}

enum ppn_error restic_job_checksums(struct restic_job *job)
{
    struct store *store = new_store(job, "parent");
    if (store == NULL)
        return job->failure.code;
    enum ppn_error error = open_tree(store, &store->next.vm);
    if (error == PPN_OK)
        error = write_checksums(store);
    free_store(store);
    return error;
}

/* ---- batches ---- */

/* Staging counts as half of the work on a batch, or as a sixteenth if an upload follows. */
static void show_progress(const struct store *store)
{
    const struct restic_batch *batch = &store->batch;
    uint64_t share = store->job->folder >= 0 ? 2 : 16;
    uint64_t running = store->started_bytes - store->done_bytes;
    uint64_t closed = batch->runs ? ppn_min(batch->closed, batch->count) : 0;
    restic_progress(store->done_bytes + (store->read_bytes - store->done_bytes) / share +
                        (closed > 0 ? (running - running / share) / batch->count * closed : 0),
                    store->total_bytes);
}

/* Each run of restic loads its index and checks any placeholders, so batches are as large as
 * possible. */
static uint64_t batch_pieces(const struct store *store)
{
    json_int_t configured = json_integer_value(json_object_get(store->job->order, "batch_pieces"));
    uint64_t data_bytes =
        store->total_bytes > store->parent_bytes ? store->total_bytes : store->parent_bytes;
    uint64_t pieces = (data_bytes >> RESTIC_PIECE_BITS) / BATCH_SHARE;
    if (store->job->folder < 0)
        pieces = ppn_min(pieces, store->paced_pieces);
    pieces = pieces > BATCH_SMALL ? pieces : BATCH_SMALL;
    return ppn_min(configured > 0 ? (uint64_t)configured : pieces, RESTIC_BATCH_PIECES);
}

static enum ppn_error fail_no_space(struct store *store)
{
    return ppn_fail_with(&store->job->failure, PPN_ERROR_NO_SPACE,
                         ppn_space_advice(store->job->node),
                         "the disk of %s is too full to " STAGE ": free %" PRIu64
                         " MiB there, and try again; see {next}",
                         store->job->node,
                         ppn_disk_shortage_mib(PPN_WORK_BACKUP, os_space_of(store->job->work),
                                               (uint64_t)2 * BATCH_MIN * RESTIC_PIECE_BYTES));
}

static enum ppn_error fail_repo_full(struct store *store)
{
    store->repo_full = true;
    return ppn_fail(&store->job->failure, PPN_ERROR_NO_SPACE,
                    "%s is full: free some space there, or keep fewer backups",
                    store->job->repo.location.text);
}

static enum ppn_error measure_capacity(struct store *store)
{
    struct restic_job *job = store->job;
    /* A batch leaves half of the space for the scratch file of its round. */
    uint64_t capacity =
        ((restic_spare_bytes(job, PPN_WORK_BACKUP) >> RESTIC_PIECE_BITS) + store->staged_count) / 2;
    uint64_t repo_pieces = UINT64_MAX;
    if (capacity < BATCH_MIN)
        return fail_no_space(store);
    if (job->folder >= 0) {
        uint64_t free_bytes = os_space_of(job->folder).free_bytes;
        if (backup_folder_is_full(free_bytes))
            return fail_repo_full(store);
        repo_pieces = (free_bytes >> RESTIC_PIECE_BITS) - BACKUP_RESERVE_MIB;
    }
    store->capacity = (uint32_t)ppn_min(ppn_min(capacity, repo_pieces), batch_pieces(store));
    store->ahead_max = (uint32_t)ppn_min(store->capacity, repo_pieces - store->capacity);
    return PPN_OK;
}

/* restic would take a long time to find that encrypted or packed data does not shrink. */
static bool should_compress(struct store *store)
{
    uint64_t before = store->saved_bytes;
    if (store->stream == NULL)
        return true;
    store->saved_bytes = vm_stream_saved_bytes(store->stream);
    return (store->saved_bytes - before) * SAVING_SHARE >= store->read_bytes - store->done_bytes;
}

/* Describes a snapshot of the current pieces. The increment has been read up to `offset`, or
 * completely if that is 0. The snapshot is a partial one, from which a later round can continue, once
 * `offset` is past all changes to the part of the disk that the parent contains. */
static void describe_next(struct store *store, uint64_t offset)
{
    uint32_t count;
    store->next.checksums = restic_pieces_digest(&store->pieces, &count);
    store->next.data_bytes = (uint64_t)count << RESTIC_PIECE_BITS;
    store->next.filled_bytes = offset >= store->filled_bytes ? offset : 0;
}

static int move_staged(struct store *store)
{
    const struct piece *replaced = (const void *)store->replaced.data;
    char path[RESTIC_PIECE_PATH];
    int error = 0;
    for (size_t i = 0; error == 0 && i < store->replaced.size / sizeof(*replaced); i++) {
        restic_piece_path(replaced[i].number, &replaced[i].sum, path);
        error = unlink(path) == 0 ? 0 : errno;
    }
    for (uint32_t i = 0; error == 0 && i < store->staged_count; i++)
        error = restic_tree_add(store->staged[i], &store->pieces.checksums[store->staged[i]]);

    memcpy(store->batch.numbers, store->staged, sizeof(store->staged));
    store->batch.count = store->staged_count;
    store->staged_count = 0;
    store->replaced.size = 0;
    return error;
}

/* Starts to store the staged pieces. `offset` is as in describe_next. A batch for a join has neither a
 * parent nor an offset, so no backup ever continues from it. */
static enum ppn_error start_batch(struct store *store, uint64_t offset)
{
    struct restic_batch *batch = &store->batch;
    if (local_result(store, move_staged(store)) != PPN_OK)
        return store->job->failure.code;
    if (store->join == NULL) {
        describe_next(store, offset);
        memcpy(batch->parent, store->parent, sizeof(batch->parent));
    }
    batch->snapshot = store->next;
    batch->compress = should_compress(store);
    store->started_bytes = store->read_bytes;
    return restic_batch_start(batch, store->job, &store->pieces);
}

static int clear_batch(const struct store *store)
{
    const struct restic_batch *batch = &store->batch;
    int error = 0;
    if (store->join != NULL)
        return sync_tree(store);
    for (uint32_t i = 0; error == 0 && i < batch->count; i++)
        error = restic_tree_put(batch->numbers[i], &store->pieces.checksums[batch->numbers[i]]);
    return error;
}

/* Waits for the running batch, whose snapshot becomes the parent of the next one. */
static enum ppn_error finish_batch(struct store *store)
{
    struct restic_batch *batch = &store->batch;
    while (!restic_batch_poll(batch, true))
        show_progress(store);
    enum ppn_error error = restic_batch_finish(batch, store->job);
    store->paced_pieces =
        (uint64_t)batch->count * BATCH_S * 1000 / (uint64_t)(ppn_to_ms(batch->took) + 1);
    store->staging_since = os_clock_monotonic();
    store->repo_full = error == PPN_ERROR_NO_SPACE;
    /* A backup reads only its parent. STALE makes the task store the whole disk without one. */
    if (error == PPN_ERROR_CORRUPT && store->parent[0] != '\0')
        return store->job->failure.code = PPN_ERROR_STALE;
    if (error != PPN_OK)
        return error;

    if (store->join != NULL)
        restic_join_add(store->join, batch->snapshot.id);
    else
        memcpy(store->parent, batch->snapshot.id, sizeof(store->parent));
    store->stored_bytes += (uint64_t)batch->count << RESTIC_PIECE_BITS;
    store->done_bytes = store->started_bytes;
    show_progress(store);
    return local_result(store, clear_batch(store));
}

/* Leaves no batch running, and checks that there is space for another. */
static enum ppn_error await_batch(struct store *store)
{
    if (!store->batch.runs)
        return PPN_OK;
    return finish_batch(store) != PPN_OK ? store->job->failure.code : measure_capacity(store);
}

/* Stores the job's last batch, while no other runs. store->parent then has all current pieces. */
static enum ppn_error store_last(struct store *store, uint64_t offset)
{
    if (start_batch(store, offset) != PPN_OK || finish_batch(store) != PPN_OK ||
        store->join == NULL)
        return store->job->failure.code;
    describe_next(store, offset);

    struct restic_job *job = store->job;
    if (fchdir(job->work) != 0)
        return local_result(store, errno);
    enum ppn_error error = restic_join_store(store->join, &store->next, store->parent);
    if (error == PPN_ERROR_IO && job->folder >= 0 &&
        backup_folder_is_full(os_space_of(job->folder).free_bytes))
        return fail_repo_full(store);
    store->repo_full = error == PPN_ERROR_NO_SPACE;
    return error != PPN_OK ? error : enter_tree(job, &store->next.vm);
}

/* Whether the staged pieces should become a batch. With many placeholders, a run of restic costs more
 * than the writes that an early batch avoids. */
static bool is_batch_due(const struct store *store)
{
    int64_t age_s = ppn_to_ms(ppn_between(store->staging_since, os_clock_monotonic())) / 1000;
    bool is_cheap = store->join != NULL || ppn_max(store->parent_bytes, store->stored_bytes) >>
                                               RESTIC_PIECE_BITS < JOIN_PIECES;
    return store->staged_count >= store->capacity ||
           (is_cheap && age_s >= STAGE_S && store->staged_count >= age_s * STAGE_MIB_S);
}

/* Waits until the piece at `offset` may be staged. While a batch runs, the next one only takes the
 * space of the pieces that restic has read, so two batches need no more space than one. */
static enum ppn_error make_space(struct store *store, uint64_t offset)
{
    struct restic_batch *batch = &store->batch;
    enum ppn_error error = PPN_OK;
    while (error == PPN_OK && (batch->runs || is_batch_due(store))) {
        bool fits = store->staged_count < store->ahead_max &&
                    store->staged_count + PACK_PIECES < batch->closed;
        if (!batch->runs)
            error = start_batch(store, offset);
        else if (restic_batch_poll(batch, !fits))
            error = await_batch(store);
        else if (fits)
            break;
        show_progress(store);
    }
    return error;
}

/* Stages a piece if it changed; NULL for `bytes` means zeros. Each number is staged at most
 * once. */
static enum ppn_error stage(struct store *store, uint32_t number, const uint8_t *bytes)
{
    const struct piece old = {number, store->pieces.checksums[number]};
    uint64_t offset = (uint64_t)number << RESTIC_PIECE_BITS;
    struct vm_checksum sum = {0};
    if (bytes != NULL)
        sum = vm_checksum_of(ppn_slice(bytes, restic_piece_size(number)));
    if (memcmp(&sum, &old.sum, sizeof(sum)) == 0)
        return PPN_OK;
    if (number < RESTIC_FIRMWARE_PIECE && make_space(store, offset) != PPN_OK)
        return store->job->failure.code;
    if (store->join == NULL && !vm_checksum_is_zero(&old.sum))
        memcpy(restic_bytes_grow(&store->replaced, sizeof(old)), &old, sizeof(old));
    restic_pieces_set(&store->pieces, number, &sum);
    store->staged_offset = offset + RESTIC_PIECE_BYTES;
    if (vm_checksum_is_zero(&sum))
        return PPN_OK;
    if (store->staged_count == 0)
        store->staging_since = os_clock_monotonic();
    store->staged[store->staged_count++] = number;
    return local_result(store, restic_tree_stage(number, bytes));
}

/* Keeps what can be kept after a failure. The running batch may become a partial snapshot. A join
 * has made none yet, so after a broken stream it makes one from all that has arrived. */
static void salvage(struct store *store)
{
    struct restic_job *job = store->job;
    struct ppn_failure failure = job->failure;
    bool joins = store->join != NULL && failure.code == PPN_ERROR_CLOSED &&
                 store->staged_offset > store->filled_bytes &&
                 store->staged_offset < store->disk_bytes;

    job->failure = (struct ppn_failure){};
    if ((!store->batch.runs || finish_batch(store) == PPN_OK) &&
        (!joins || store_last(store, store->staged_offset) == PPN_OK))
        job->failure = failure;
}

/* ---- the increment ---- */

static enum ppn_error bad_increment(struct store *store)
{
    return ppn_fail(&store->job->failure, PPN_ERROR_INVALID,
                    "the changes that the VM's machine sent are damaged; try again");
}

/* A partly covered piece is valid only if it was all zeros before, since its old bytes are not here. */
static enum ppn_error finish_block(struct store *store)
{
    uint64_t rest = store->disk_bytes - (store->block << RESTIC_PIECE_BITS),
             covered = store->covered;
    store->covered = 0;
    if (covered == 0)
        return PPN_OK;
    if (covered < (rest < RESTIC_PIECE_BYTES ? rest : RESTIC_PIECE_BYTES) &&
        !vm_checksum_is_zero(&store->pieces.checksums[store->block]))
        return bad_increment(store);
    return stage(store, (uint32_t)store->block, store->bytes);
}

/* `part` lies within one piece. */
static enum ppn_error take_part(struct store *store, const struct vm_extent *part)
{
    uint64_t block = part->offset >> RESTIC_PIECE_BITS;
    if (block >= RESTIC_PIECES_MAX)
        return bad_increment(store);
    if (block != store->block && finish_block(store) != PPN_OK)
        return store->job->failure.code;

    store->block = block;
    if (part->data != NULL) {
        store->read_bytes += part->bytes;
        show_progress(store);
    }
    if (part->bytes == RESTIC_PIECE_BYTES)
        return stage(store, (uint32_t)block, part->data);

    if (store->covered == 0)
        memset(store->bytes, 0, sizeof(store->bytes));
    store->covered += part->bytes;
    if (part->data != NULL)
        memcpy(store->bytes + (part->offset % RESTIC_PIECE_BYTES), part->data, part->bytes);
    return PPN_OK;
}

static enum ppn_error take_extent(struct store *store, const struct vm_extent *extent)
{
    enum ppn_error error = PPN_OK;
    for (uint64_t done = 0; error == PPN_OK && done < extent->bytes;) {
        uint64_t offset = extent->offset + done;
        uint64_t fits = RESTIC_PIECE_BYTES - (offset % RESTIC_PIECE_BYTES);
        struct vm_extent part = {extent->kind, offset, ppn_min(extent->bytes - done, fits),
                                 extent->kind == VM_EXTENT_DATA ? extent->data + done : NULL};
        done += part.bytes;
        error = take_part(store, &part);
    }
    return error;
}

/* Sets *end to the offset at which a slice ends, and leaves it unchanged at the end of the disk. */
static enum ppn_error read_stream(struct store *store, struct vm_stream *stream, uint64_t *end)
{
    struct ppn_failure *failure = &store->job->failure;
    struct vm_stream_header header;
    struct vm_extent extent;
    if (vm_stream_request(stream, 0, &header, failure) != PPN_OK)
        return failure->code;
    if (header.disk_bytes != store->disk_bytes)
        return bad_increment(store);
    store->total_bytes = store->read_bytes + header.total_bytes;
    if (measure_capacity(store) != PPN_OK)
        return failure->code;
    while (vm_stream_read(stream, &extent, failure) == PPN_OK && extent.kind != VM_EXTENT_END)
        if (take_extent(store, &extent) != PPN_OK)
            break;
    if (failure->code != PPN_OK)
        return failure->code;
    if (extent.offset < store->disk_bytes) {
        if (extent.offset <= store->filled_bytes || extent.offset % RESTIC_PIECE_BYTES != 0)
            return bad_increment(store);
        *end = extent.offset;
    }
    return finish_block(store);
}

static enum ppn_error take_stream(struct store *store, uint64_t *end)
{
    bool has_partial_parent = store->filled_bytes != 0 && store->filled_bytes != UINT64_MAX;
    if (!restic_job_flag(store->job, "stream"))
        return has_partial_parent ? bad_increment(store) : PPN_OK;

    store->stream = vm_stream_new(RESTIC_STREAM_FD);
    return store->stream != NULL ? read_stream(store, store->stream, end)
                                 : local_result(store, ENOMEM);
}

static enum ppn_error take_firmware(struct store *store, const char *folder,
                                    enum vm_firmware_state which)
{
    uint8_t *bytes = NULL, *piece = NULL;
    size_t size = 0;
    enum ppn_error error = vm_firmware_state_read(folder, which, &bytes, &size, NULL);
    if (error == PPN_ERROR_NOT_FOUND)
        return stage(store, RESTIC_FIRMWARE_PIECE + which, NULL);
    if (error != PPN_OK)
        return bad_increment(store);
    piece = calloc(1, vm_firmware_state_kind(which)->bytes_max);
    error = piece != NULL ? stage(store, RESTIC_FIRMWARE_PIECE + which, memcpy(piece, bytes, size))
                          : local_result(store, ENOMEM);
    free(piece);
    free(bytes);
    return error;
}

/* Only the pack's firmware state is backed up, because a restored VM gets a new seed and login. */
static enum ppn_error take_pack(struct store *store)
{
    int from = store->job->files[RESTIC_PACK];
    char *record = NULL;
    if (from < 0)
        return PPN_OK;
    int to = open(RESTIC_SCRATCH "/" VM_PACK_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int failed = to < 0 || sendfile(to, from, NULL, PACK_MAX) < 0 ? errno : 0;
    os_close(&to);
    if (failed != 0)
        return local_result(store, failed);
    enum ppn_error error = vm_pack_unpack(RESTIC_SCRATCH, &record, NULL);
    free(record);
    if (error != PPN_OK)
        return error == PPN_ERROR_NO_SPACE ? local_result(store, ENOSPC) : bad_increment(store);
    for (enum vm_firmware_state which = 0; error == PPN_OK && which < VM_FIRMWARE_STATES; which++)
        error = take_firmware(store, RESTIC_SCRATCH, which);
    return error;
}

static enum ppn_error write_manifest(struct store *store)
{
    char checksums[PPN_HEX_MAX];
    uint32_t count;
    struct ppn_hash digest = restic_pieces_digest(&store->pieces, &count);
    ppn_hex(digest.bytes, sizeof(digest.bytes), checksums);
    json_t *manifest = json_pack("{s:s, s:i, s:i, s:I, s:s}", "format", "ppn-backup", "version",
                                 (int)store->next.format, "piece_bytes", RESTIC_PIECE_BYTES,
                                 "pieces", (json_int_t)count, "sums", checksums);
    errno = ENOMEM;
    bool written =
        json_object_update_missing(manifest, json_object_get(store->job->order, "manifest")) == 0 &&
        restic_settings_split(manifest) &&
        json_dump_file(manifest, RESTIC_MANIFEST, JSON_INDENT(2)) == 0;
    int error = written ? 0 : errno;
    json_decref(manifest);
    return local_result(store, error);
}

/* Forgets this VM's incomplete snapshots, and old ones of any VM, except the one whose id begins
 * with `keep`, which may be NULL. Errors are left to the next run. */
static void sweep(struct store *store, const struct restic_snapshot *all, size_t count,
                  const char *keep)
{
    const char *arguments[FORGET_MAX + 3] = {"forget", "--quiet"};
    struct restic_job quiet = *store->job;
    size_t used = 2;
    for (size_t i = 0; i < count && used < FORGET_MAX + 2; i++)
        if (!all[i].complete && all[i].format <= RESTIC_FORMAT &&
            (keep == NULL || strncmp(all[i].id, keep, strlen(keep)) != 0) &&
            (ppn_request_id_equal(&all[i].vm, &store->next.vm) ||
             restic_snapshot_is_abandoned(&all[i], store->next.unix_ms)))
            arguments[used++] = all[i].id;
    enum ppn_error left =
        used > 2 ? restic_child_run(&quiet, &(struct restic_call){arguments, RESTIC_LONG, false, 0},
                                    NULL)
                 : PPN_OK;
    (void)left;
}

static void list_and_sweep(struct store *store, const char *keep, bool prune)
{
    const char *const arguments[] = {"prune", "--quiet", "--max-repack-size=0", NULL};
    struct restic_job quiet = *store->job;
    struct restic_snapshot *all;
    size_t count;
    if (restic_job_flag(&quiet, "append_only") || fchdir(quiet.work) != 0 ||
        restic_child_list(&quiet, &all, &count) != PPN_OK)
        return;
    sweep(store, all, count, keep);
    free(all);
    enum ppn_error left =
        prune ? restic_child_run(&quiet, &(struct restic_call){arguments, RESTIC_LONG, false, 0},
                                 NULL)
              : PPN_OK;
    if (left == PPN_ERROR_CORRUPT)
        restic_report_damage(&quiet);
}

/* Puts the complete snapshot into the answer. Returns whether its untagged original is still there. */
static bool find_tagged(const struct store *store, const struct restic_snapshot *all, size_t count)
{
    bool has_original = false;

    for (size_t i = 0; i < count; i++) {
        has_original |= strncmp(all[i].id, store->parent, strlen(store->parent)) == 0;
        if (all[i].complete && all[i].unix_ms == store->next.unix_ms &&
            ppn_request_id_equal(&all[i].vm, &store->next.vm) &&
            ppn_hash_equal(&all[i].checksums, &store->next.checksums))
            (void)json_object_set_new(store->job->answer, "snapshot",
                                      restic_snapshot_json(&all[i]));
    }
    return has_original;
}

/* restic tags a snapshot by writing a new one and then deleting the original, which an append-only key
 * may not do. So the list decides whether the backup is complete, not restic's exit code. */
static enum ppn_error complete(struct store *store)
{
    const char *const arguments[] = {"tag", "--quiet", "--add=complete", store->parent, NULL};
    struct restic_job *job = store->job;
    struct restic_snapshot *all;
    size_t count;

    enum ppn_error error = run_in_tree(store, arguments, NULL);
    struct ppn_failure failure = job->failure;
    if (error == PPN_ERROR_UNREACHABLE ||
        local_result(store, fchdir(job->work) == 0 ? 0 : errno) != PPN_OK ||
        restic_child_list(job, &all, &count) != PPN_OK)
        return job->failure.code;

    /* Newer versions of restic only warn about the refusal. */
    bool refused =
        find_tagged(store, all, count) && (error == PPN_OK || error == PPN_ERROR_READ_ONLY);
    bool tagged = json_object_get(job->answer, "snapshot") != NULL;
    if (tagged && !refused)
        sweep(store, all, count, NULL);
    free(all);

    if (!tagged && error != PPN_OK) {
        job->failure = failure;
        return error;
    }
    if (!tagged)
        return ppn_fail(&job->failure, PPN_ERROR_IO, "%s does not list the new backup",
                        job->repo.location.text);

    (void)json_object_set_new(job->answer, "append_only", json_boolean(refused));
    (void)json_object_set_new(job->answer, "stored_bytes",
                              json_integer((json_int_t)store->stored_bytes));
    return PPN_OK;
}

static enum ppn_error store_all(struct store *store)
{
    uint64_t end = (store->disk_bytes + RESTIC_PIECE_BYTES - 1) >> RESTIC_PIECE_BITS;
    if (end == 0 || end > RESTIC_PIECES_MAX)
        return bad_increment(store);
    if (open_tree(store, &store->next.vm) != PPN_OK || measure_capacity(store) != PPN_OK)
        return store->job->failure.code;
    enum ppn_error error = local_result(store, mkdir(RESTIC_SCRATCH, 0700) == 0 ? 0 : errno);
    /* A revert can make a disk smaller. */
    for (uint32_t number = (uint32_t)end; error == PPN_OK && number < store->pieces.end; number++)
        error = stage(store, number, NULL);
    uint64_t slice_end = 0;
    /* The pack is stored first, because a partial snapshot must contain everything from its point
     * except the rest of the disk. */
    if (error != PPN_OK || take_pack(store) != PPN_OK || take_stream(store, &slice_end) != PPN_OK ||
        await_batch(store) != PPN_OK || (slice_end == 0 && write_manifest(store) != PPN_OK) ||
        store_last(store, slice_end) != PPN_OK)
        return store->job->failure.code;
    /* The VM has just become large enough for joins, which need no placeholders. */
    if (!should_join(store, store->parent_bytes) && should_join(store, store->next.data_bytes))
        (void)restic_tree_sync(NULL);
    if (slice_end > 0) {
        list_and_sweep(store, store->parent, false);
        return PPN_OK;
    }
    return complete(store);
}

enum ppn_error restic_job_store(struct restic_job *job)
{
    struct store *store = new_store(job, "next");
    if (store == NULL)
        return job->failure.code;
    store->next.complete = false;
    store->next.filled_bytes = 0;
    store->disk_bytes = (uint64_t)json_integer_value(
        json_object_get(json_object_get(job->order, "manifest"), "disk_bytes"));
    if (json_is_true(json_object_get(job->order, "sweep")))
        list_and_sweep(store, NULL, false);
    if (store_all(store) != PPN_OK)
        salvage(store);
    struct ppn_failure failure = job->failure;
    enum ppn_error error = failure.code;
    if (error != PPN_OK && enter_tree(job, &store->next.vm) == PPN_OK)
        (void)sync_tree(store);
    /* A backup that does not fit is pruned away, to leave space for the backups of other VMs. */
    if (error != PPN_OK && store->repo_full)
        list_and_sweep(store, NULL, true);
    restic_job_tidy(job);
    job->failure = failure;
    free_store(store);
    return error;
}
