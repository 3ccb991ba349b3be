// SPDX-License-Identifier: ISC
/* Sends an NBD export as a stream. It examines one window of the disk at a time, and notes for each
 * block whether the reader needs it, and whether it has data. The server is untrusted. */

#include <errno.h>
#include <libnbd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/os/os_clock.h"
#include "vm/stream/vm_stream_verify.h"

#define CONTEXT_DEPTH  "qemu:allocation-depth"
#define CONTEXT_BITMAP "qemu:dirty-bitmap:"
#define CONTEXT_TABLE  SCRUB_BITMAP_CONTEXT(SCRUB_BITMAP_TABLE)
#define QUERY_MAX      (UINT64_C(4095) << 20) /* a length in NBD has 32 bits */

enum {
    WINDOW = 256 * 1024 * 1024, /* QEMU does not serve the guest while it scans its tables */
    WORTH_ASKING = 256 * 1024,  /* reading less than this is cheaper than asking if it is zeros */
    WORTH_RELEASING = 256 * 1024,
    COPY_BYTES = 64 * 1024, /* what QEMU preserves at once; it aborts if a trim has only a part */
    STRIDE = 1024,
    DIRTY = 1
};
enum { WANTED = 1, HAS_DATA = 2 };

struct sender {
    const struct vm_stream_source *source;
    struct vm_stream *stream;
    struct ppn_failure *failure;
    /* The server answers for all contexts of a connection, and only the bitmap's context is cheap
     * to query. Its connection also carries the reads and the trims. */
    struct nbd_handle *nbd, *bitmap;
    uint64_t disk_bytes, block, filled;

    uint64_t start, end; /* the bounds of the window */
    uint8_t blocks[WINDOW / VM_STREAM_ALIGNMENT];
    /* the end of the current query, and how far each context has answered */
    uint64_t asked_end, known[2];

    bool counts; /* the walk only adds up the data */
    uint64_t data_bytes;
    uint64_t limit_bytes; /* the slice ends when data_bytes reaches this, or at the deadline */
    struct ppn_instant deadline;
    uint64_t burst_end_bytes; /* the next burst begins when data_bytes reaches this */
    uint8_t buffer[VM_STREAM_DATA_MAX];
    uint64_t buffer_start, buffer_end; /* the part of the disk that it has */

    struct vm_stream_verifier verifier;
    struct scrub_piece piece;
    uint64_t damaged_offset, damaged_bytes;
};

static enum ppn_error nbd_failed(const struct sender *sender)
{
    const char *why = nbd_get_error();
    return ppn_fail(sender->failure, nbd_get_errno() == EIO ? PPN_ERROR_CORRUPT : PPN_ERROR_IO,
                    "cannot read the VM's disk: %s", why ? why : "QEMU does not describe it");
}

static uint8_t *block_at(struct sender *sender, uint64_t offset)
{
    return &sender->blocks[(offset - sender->start) / sender->block];
}

static uint8_t flags_of(const struct sender *sender, const char *context, uint32_t state)
{
    uint32_t base_depth = sender->source->base_depth;
    if (strcmp(context, LIBNBD_CONTEXT_BASE_ALLOCATION) == 0)
        return state & LIBNBD_STATE_ZERO ? 0 : HAS_DATA;
    if (strcmp(context, CONTEXT_DEPTH) != 0)
        return state & DIRTY ? WANTED : 0;
    bool above_base = state > 0 && (base_depth == 0 || state < base_depth);
    return above_base && sender->start >= sender->filled ? WANTED : 0;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libnbd sets the signature */
static int on_status(void *user, const char *context, uint64_t offset, uint32_t *entries,
                     size_t count, int *error) /* NOLINT(readability-non-const-parameter) */
{
    struct sender *sender = user;
    (void)error;
    if (strcmp(context, CONTEXT_TABLE) == 0)
        return 0;
    for (size_t i = 0; i + 1 < count && offset < sender->asked_end; i += 2) {
        uint64_t end = ppn_min(offset + entries[i], sender->asked_end);
        uint8_t flags = flags_of(sender, context, entries[i + 1]);
        for (uint64_t at = offset - (offset % sender->block); flags && at < end;
             at += sender->block)
            *block_at(sender, at) |= flags;
        offset = end;
    }
    sender->known[strcmp(context, CONTEXT_DEPTH) == 0] = offset;
    return 0;
}

/* Adds what the server says about a part of the window to the flags of its blocks. */
static enum ppn_error ask(struct sender *sender, struct nbd_handle *nbd, uint64_t from, uint64_t to)
{
    sender->asked_end = to;
    while (from < to) {
        sender->known[0] = 0;
        sender->known[1] = nbd == sender->bitmap ? to : 0;
        if (nbd_block_status(nbd, to - from, from,
                             (nbd_extent_callback){.callback = on_status, .user_data = sender},
                             0) != 0 ||
            ppn_min(sender->known[0], sender->known[1]) <= from)
            return nbd_failed(sender);
        from = ppn_min(sender->known[0], sender->known[1]);
    }
    return PPN_OK;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): libnbd sets the signature */
static int on_first(void *user, const char *context, uint64_t offset, uint32_t *entries,
                    size_t count, int *error) /* NOLINT(readability-non-const-parameter) */
{
    (void)offset, (void)error;
    if (strcmp(context, CONTEXT_TABLE) == 0)
        return 0;
    *(uint64_t *)user = count >= 2 && !(entries[1] & DIRTY) ? entries[0] : 0;
    return 0;
}

/* Moves *from to the next changed block, or to `limit`. It needs fewer queries than walking window
 * by window. */
static enum ppn_error skip_unchanged(struct sender *sender, uint64_t *from, uint64_t limit)
{
    for (bool more = true; more && *from < limit;) {
        uint64_t asked = ppn_min(limit - *from, QUERY_MAX), clean = 0;
        if (nbd_block_status(sender->bitmap, asked, *from,
                             (nbd_extent_callback){.callback = on_first, .user_data = &clean},
                             LIBNBD_CMD_FLAG_REQ_ONE) != 0)
            return nbd_failed(sender);
        more = clean >= asked;
        *from += more ? asked : clean - (clean % sender->block);
    }
    return PPN_OK;
}

/* Returns the end of the run of blocks that have the same flags under `mask` as the first block.
 * Each round passes over all blocks of the disk, so equal blocks are skipped many at a time. */
static uint64_t run_end(struct sender *sender, uint64_t from, uint8_t mask)
{
    const uint8_t *at = block_at(sender, from), *last = block_at(sender, sender->end - 1);
    uint8_t flags = *at & mask;
    while (at <= last && (*at & mask) == flags)
        at += last - at >= STRIDE && memcmp(at, at + 1, STRIDE) == 0 ? STRIDE : 1;
    return ppn_min(sender->start + ((uint64_t)(at - sender->blocks) * sender->block), sender->end);
}

/* Where a request that must show the point has to end. On a snapshot-access node, QEMU 7.2 takes a
 * preserved block from the live disk if the request continues into one that is not preserved. */
static uint64_t exact_end(const struct sender *sender, uint64_t from, uint64_t to)
{
    return sender->source->trims ? ppn_min(from - (from % COPY_BYTES) + COPY_BYTES, to) : to;
}

/* Only a second answer proves that a block has zeros. QEMU checks the scratch file first, and then the
 * disk, so it misses a block that the guest discards in between. By the second answer, the old data is
 * in the scratch file. */
static enum ppn_error ask_for_data(struct sender *sender, uint64_t from, uint64_t to)
{
    enum ppn_error error = ask(sender, sender->nbd, from, to);

    for (uint64_t end; !error && !sender->counts && from < to; from = end) {
        bool has_data = sender->source->trims && (*block_at(sender, from) & HAS_DATA);
        end = has_data ? run_end(sender, from, HAS_DATA) : exact_end(sender, from, to);
        if (!has_data)
            error = ask(sender, sender->nbd, from, end);
    }
    return error;
}

static enum ppn_error survey(struct sender *sender)
{
    memset(sender->blocks, 0, sizeof(sender->blocks));
    if (sender->start >= sender->filled)
        return ask_for_data(sender, sender->start, sender->end);
    enum ppn_error error = ask(sender, sender->bitmap, sender->start, sender->end);
    for (uint64_t from = sender->start, to; !error && from < sender->end; from = to) {
        to = run_end(sender, from, WANTED);
        if (*block_at(sender, from) == 0)
            continue;
        if (to - from >= WORTH_ASKING)
            error = ask_for_data(sender, from, to);
        else
            memset(block_at(sender, from), WANTED | HAS_DATA,
                   (to - from + sender->block - 1) / sender->block);
    }
    return error;
}

/* ---- releasing ---- */

/* Checksums cover whole blocks, so a block is released only if no part of it is sent. */
static_assert(COPY_BYTES % SCRUB_BLOCK_BYTES == 0);

static enum ppn_error release(struct sender *sender, uint64_t from, uint64_t to)
{
    from += (COPY_BYTES - (from % COPY_BYTES)) % COPY_BYTES;
    to -= to % COPY_BYTES;
    if (from + WORTH_RELEASING > to)
        return PPN_OK;

    for (; from < to; from += QUERY_MAX)
        if (nbd_trim(sender->bitmap, ppn_min(to - from, QUERY_MAX), from, 0) != 0)
            return nbd_failed(sender);
    return PPN_OK;
}

/* Tells QEMU which ranges the stream does not have, so that the guest can overwrite them without a
 * copy. What has been sent stays preserved, because the reader may ask for it again. */
static enum ppn_error release_unchanged(struct sender *sender)
{
    uint64_t unchanged = 0; /* the end of the last change */

    for (uint64_t from = 0; from < sender->filled; from = sender->end) {
        if (skip_unchanged(sender, &from, sender->filled))
            return sender->failure->code;
        sender->start = from;
        sender->end = ppn_min(from + WINDOW, sender->filled);
        memset(sender->blocks, 0, sizeof(sender->blocks));
        if (ask(sender, sender->bitmap, from, sender->end))
            return sender->failure->code;

        for (uint64_t to; from < sender->end; from = to) {
            to = run_end(sender, from, WANTED);
            if (*block_at(sender, from) == 0)
                continue;
            if (release(sender, unchanged, from))
                return sender->failure->code;
            unchanged = to;
        }
    }
    return release(sender, unchanged, sender->filled);
}

/* ---- sending ---- */

/* `data` is NULL for zeros. */
static enum ppn_error verify(struct sender *sender, uint64_t from, uint64_t to, const uint8_t *data)
{
    if (vm_stream_verify(&sender->verifier, from, to, data))
        return PPN_OK;
    /* A block that could not be read because QEMU has ended is not damaged. */
    if (nbd_aio_is_ready(sender->bitmap) != 1)
        return ppn_fail(sender->failure, PPN_ERROR_IO, "QEMU has stopped serving the VM's disk");

    sender->damaged_offset = (uint64_t)sender->verifier.next_block << SCRUB_BLOCK_BITS;
    sender->damaged_bytes = SCRUB_BLOCK_BYTES;
    return ppn_fail(sender->failure, PPN_ERROR_CORRUPT, "a block differs from its checksum");
}

static enum ppn_error send_zeros(struct sender *sender, uint64_t from, uint64_t to)
{
    /* Where the reader has nothing yet, zeros are only needed to hide the base image. */
    uint64_t base_end = sender->source->base_bytes + sender->block - 1;
    if (from >= sender->filled)
        to = ppn_min(to, base_end - (base_end % sender->block));
    struct vm_extent extent = {.kind = VM_EXTENT_ZERO, .offset = from, .bytes = to - from};
    return from < to ? vm_stream_write(sender->stream, &extent, sender->failure) : PPN_OK;
}

static bool is_zero(const struct sender *sender, const uint8_t *bytes, size_t size)
{
    return bytes[0] == 0 && memcmp(bytes, bytes + 1, ppn_min(sender->block, size) - 1) == 0;
}

static int on_chunk(void *user, const void *bytes, size_t size, uint64_t offset, unsigned status,
                    int *error) /* NOLINT(readability-non-const-parameter) */
{
    (void)user, (void)bytes, (void)size, (void)offset, (void)status, (void)error;
    return 0;
}

static bool read_disk(const struct sender *sender, uint64_t from, uint8_t *bytes, size_t size)
{
    /* Without "don't fragment", QEMU would skip what it believes to be zeros; see ask_for_data. */
    for (uint64_t at = from, end; at < from + size; at = end) {
        end = exact_end(sender, at, from + size);
        if (nbd_pread_structured(sender->bitmap, bytes + (at - from), end - at, at,
                                 (nbd_chunk_callback){.callback = on_chunk},
                                 LIBNBD_CMD_FLAG_DF) != 0)
            return false;
    }
    return true;
}

/* Returns NULL unless the buffer has the whole range. */
static const uint8_t *buffered(const struct sender *sender, uint64_t from, size_t size)
{
    return from >= sender->buffer_start && from + size <= sender->buffer_end
               ? sender->buffer + (from - sender->buffer_start)
               : NULL;
}

static bool fill_buffer(struct sender *sender, uint64_t start, uint64_t end)
{
    bool ok = read_disk(sender, start, sender->buffer, end - start);

    sender->buffer_start = start;
    sender->buffer_end = ok ? end : start;
    return ok;
}

static bool read_for_verifier(void *context, uint64_t from, uint8_t *bytes, size_t size)
{
    const uint8_t *known = buffered(context, from, size);

    if (known)
        memcpy(bytes, known, size);
    return known || read_disk(context, from, bytes, size);
}

/* A checksum covers a whole block, so the table's writer reads whole blocks once, for both purposes.
 * If the rest of a block is unreadable, the range alone is still sent. Returns NULL after a failure. */
static const uint8_t *read_range(struct sender *sender, uint64_t from, size_t size)
{
    const struct scrub_access *table = &sender->source->table;
    uint64_t start = from, end = from + size;

    if (table->present && table->writes) {
        if (from >> SCRUB_BLOCK_BITS >= sender->verifier.next_block)
            start -= from % SCRUB_BLOCK_BYTES;
        end = ppn_min((uint64_t)scrub_blocks(end) << SCRUB_BLOCK_BITS, sender->disk_bytes);
    }

    if (!buffered(sender, from, size) && !fill_buffer(sender, start, end) && end - start > size)
        (void)fill_buffer(sender, from, from + size);
    return buffered(sender, from, size);
}

static enum ppn_error send_data(struct sender *sender, uint64_t from, size_t size)
{
    const uint8_t *data = read_range(sender, from, size);
    if (!data) {
        sender->damaged_offset = from;
        sender->damaged_bytes = size;
        return nbd_failed(sender);
    }
    enum ppn_error error = verify(sender, from, from + size, data);
    for (size_t at = 0, end = 0; !error && at < size; at = end) {
        bool zero = is_zero(sender, data + at, size - at);
        do
            end = ppn_min(end + sender->block, size);
        while (end < size && is_zero(sender, data + end, size - end) == zero);
        struct vm_extent extent = {VM_EXTENT_DATA, from + at, end - at, data + at};
        error = zero ? send_zeros(sender, from + at, from + end)
                     : vm_stream_write(sender->stream, &extent, sender->failure);
    }
    return error;
}

static enum ppn_error await_daemon(struct ppn_failure *failure)
{
    uint8_t byte = 0;
    if (write(VM_STREAM_FD_CONTROL, &byte, 1) != 1 || read(VM_STREAM_FD_CONTROL, &byte, 1) != 1)
        return ppn_fail(failure, PPN_ERROR_IO, "ppn-node has abandoned the stream");
    return PPN_OK;
}

/* Only new data waits. Changes to what the reader already has would otherwise pile up faster than
 * they are sent. */
static enum ppn_error await_burst(struct sender *sender, uint64_t offset)
{
    if (offset < sender->filled || sender->data_bytes < sender->burst_end_bytes)
        return PPN_OK;
    sender->burst_end_bytes = sender->data_bytes + VM_STREAM_BURST;
    return await_daemon(sender->failure);
}

static bool slice_is_over(const struct sender *sender, uint64_t offset)
{
    return !sender->counts && offset > sender->filled &&
           (sender->data_bytes >= sender->limit_bytes ||
            (sender->source->slice.ns > 0 && ppn_due(sender->deadline, os_clock_monotonic())));
}

/* Counts or sends the range from *offset to `limit`, which must be entirely on one side of
 * `filled`. A slice ends only in front of data, so that the last slice is never empty. */
static enum ppn_error walk(struct sender *sender, uint64_t *offset, uint64_t limit)
{
    enum ppn_error error = PPN_OK;
    sender->end = 0;
    for (uint64_t from = *offset, to; !error && from < limit; *offset = from = to) {
        if (from >= sender->end) {
            to = from;
            if (from < sender->filled && skip_unchanged(sender, &to, limit))
                return sender->failure->code;
            sender->start = to;
            sender->end = ppn_min(to + WINDOW, limit);
            error = to < limit ? survey(sender) : PPN_OK;
            continue;
        }
        uint8_t flags = *block_at(sender, from);
        to = run_end(sender, from, WANTED | HAS_DATA);
        if (flags == WANTED && !sender->counts)
            error = verify(sender, from, to, NULL) ? sender->failure->code
                                                   : send_zeros(sender, from, to);
        if (flags != (WANTED | HAS_DATA))
            continue;
        if (slice_is_over(sender, from))
            break;
        if (!sender->counts) {
            to = ppn_min(to, from - (from % SCRUB_BLOCK_BYTES) + VM_STREAM_DATA_MAX);
            error = await_burst(sender, from) ? sender->failure->code
                                              : send_data(sender, from, to - from);
        }
        sender->data_bytes += to - from;
    }
    return error;
}

static enum ppn_error count(struct sender *sender, uint64_t from, uint64_t to, uint64_t *bytes)
{
    sender->counts = true;
    enum ppn_error error = walk(sender, &from, to);
    *bytes = sender->data_bytes;
    sender->counts = false;
    sender->data_bytes = 0;
    return error;
}

static enum ppn_error send_all(struct sender *sender, uint64_t from,
                               struct vm_stream_result *result)
{
    uint64_t changes = 0, rest = 0;
    if (count(sender, from, sender->filled, &changes) ||
        count(sender, from > sender->filled ? from : sender->filled, sender->disk_bytes, &rest))
        return sender->failure->code;
    bool halves = sender->source->halves && rest > VM_STREAM_SLICE_MIN;
    struct vm_stream_header header = {.disk_bytes = sender->disk_bytes,
                                      .data_bytes = changes + (halves ? rest / 2 : rest),
                                      .total_bytes = changes + rest};
    sender->limit_bytes = UINT64_MAX;
    if (vm_stream_begin(sender->stream, &header, sender->failure) ||
        walk(sender, &from, sender->filled))
        return sender->failure->code;
    uint64_t changed_bytes = sender->data_bytes;
    sender->limit_bytes = halves ? changed_bytes + (rest / 2) : UINT64_MAX;
    sender->deadline = ppn_after(os_clock_monotonic(), sender->source->slice);
    if (walk(sender, &from, sender->disk_bytes))
        return sender->failure->code;
    *result = (struct vm_stream_result){.filled_bytes = from < sender->disk_bytes ? from : 0,
                                        .data_bytes = sender->data_bytes,
                                        .new_bytes = sender->data_bytes - changed_bytes,
                                        .total_bytes = header.total_bytes};
    return vm_stream_write(sender->stream, &(struct vm_extent){VM_EXTENT_END, from, 0, NULL},
                           sender->failure);
}

/* Returns NULL after a failure. The server ignores a context that it does not have. */
static struct nbd_handle *connect_to(const char *name, int fd, const char *context,
                                     const char *other)
{
    struct nbd_handle *nbd = nbd_create();
    if (nbd && nbd_set_export_name(nbd, name) == 0 && nbd_set_pread_initialize(nbd, false) == 0 &&
        nbd_add_meta_context(nbd, context) == 0 && nbd_add_meta_context(nbd, other) == 0 &&
        nbd_connect_socket(nbd, fd) == 0)
        return nbd;
    return NULL;
}

enum ppn_error vm_stream_export(struct vm_stream *stream, const struct vm_stream_source *source,
                                struct vm_stream_result *result, struct ppn_failure *failure)
{
    static struct sender sender;
    char bitmap[sizeof(CONTEXT_BITMAP) + VM_STREAM_NAME];
    uint64_t from = 0;
    sender.source = source;
    sender.stream = stream;
    sender.failure = failure;
    sender.block = source->block_bytes;
    (void)snprintf(bitmap, sizeof(bitmap), CONTEXT_BITMAP "%s", source->bitmap);
    sender.nbd =
        connect_to(source->name, VM_STREAM_FD_NBD, LIBNBD_CONTEXT_BASE_ALLOCATION, CONTEXT_DEPTH);
    if (sender.nbd)
        sender.bitmap = connect_to(source->name, VM_STREAM_FD_NBD_BITMAP, bitmap, CONTEXT_TABLE);
    int64_t size = sender.bitmap ? nbd_get_size(sender.nbd) : -1;
    if (size <= 0 || (uint64_t)size > VM_STREAM_DISK_MAX)
        return nbd_failed(&sender);
    if (await_daemon(failure))
        return failure->code;
    sender.disk_bytes = (uint64_t)size;
    sender.filled = ppn_min(source->filled_bytes, sender.disk_bytes);
    sender.verifier = (struct vm_stream_verifier){.source = source,
                                                  .disk_bytes = sender.disk_bytes,
                                                  .read = read_for_verifier,
                                                  .context = &sender};
    if (!vm_stream_verifier_open(&sender.verifier, sender.bitmap))
        return nbd_failed(&sender);
    /* Only an initial replication adds checksums to the table, because scattered changes would
     * rarely fill a piece. */
    if (source->table.writes && sender.filled < sender.disk_bytes)
        sender.verifier.table.piece = &sender.piece;
    if (source->trims && release_unchanged(&sender))
        return failure->code;
    enum ppn_error error = vm_stream_accept(stream, &from, failure);
    if (!error && (from > sender.disk_bytes || (from < sender.disk_bytes && from % sender.block)))
        error = ppn_fail(failure, PPN_ERROR_INVALID, "the other machine asks for a wrong offset");
    if (!error)
        error = send_all(&sender, from, result);
    result->damaged_offset = sender.damaged_offset;
    result->damaged_bytes = sender.damaged_bytes;
    result->table_failed = !scrub_table_flush(&sender.verifier.table);
    /* QEMU logs each client that leaves without saying so. */
    (void)nbd_shutdown(sender.nbd, 0);
    (void)nbd_shutdown(sender.bitmap, 0);
    return error;
}
