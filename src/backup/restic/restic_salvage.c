// SPDX-License-Identifier: ISC
#include "backup/restic/restic_salvage.h"

#include <stdio.h>

#include "backup/restic/restic_reader.h"
#include "base/json.h"
#include "base/number.h"
#include "os/os_file.h"

enum {
    PIECE_BLOBS_MAX = 3, /* only the last blob of a file is smaller than 512 KiB */
    TREE_DEPTH = 3,      /* disk/G/N.SUM */
    TAR_SIZE_AT = 124
};

struct item {
    char path[RESTIC_PIECE_PATH];
    const struct restic_entry *blobs[PIECE_BLOBS_MAX];
    uint32_t blob_count; /* 0: it is lost */
    uint32_t pack;       /* of its largest blob */
    uint32_t offset;
};

struct salvage {
    struct restic_reader reader;
    struct restic_bytes items;
    bool has_disk;
};

static void add_item(struct salvage *salvage, const char *path, const json_t *content)
{
    struct item *item = restic_bytes_grow(&salvage->items, sizeof(*item));
    uint32_t largest = 0;

    *item = (struct item){0};
    (void)ppn_text_copy(item->path, sizeof(item->path), path);
    for (size_t i = 0; i < json_array_size(content); i++) {
        const struct restic_entry *entry =
            restic_reader_entry(&salvage->reader, json_array_get(content, i));
        if (entry == NULL || i == PIECE_BLOBS_MAX)
            return;

        item->blobs[i] = entry;
        if (entry->blob.size > largest) {
            largest = entry->blob.size;
            item->pack = entry->pack;
            item->offset = entry->blob.offset;
        }
    }
    item->blob_count = (uint32_t)json_array_size(content);
}

/* Returns false if the tree is lost. */
/* NOLINTNEXTLINE(misc-no-recursion): TREE_DEPTH bounds it */
static bool collect(struct salvage *salvage, const json_t *id, const char *folder, unsigned depth)
{
    json_auto_t *tree = depth < TREE_DEPTH ? restic_reader_tree(&salvage->reader, id) : NULL;
    const json_t *nodes = json_object_get(tree, "nodes");

    for (size_t i = 0; i < json_array_size(nodes) &&
                       salvage->items.size / sizeof(struct item) <= RESTIC_PIECES_END;
         i++) {
        const json_t *node = json_array_get(nodes, i);
        char path[RESTIC_PIECE_PATH];
        int length = snprintf(path, sizeof(path), "%s%s%s", folder, depth > 0 ? "/" : "",
                              ppn_json_text(node, "name"));
        if (length <= 0 || length >= (int)sizeof(path) ||
            collect(salvage, json_object_get(node, "subtree"), path, depth + 1))
            continue;

        salvage->has_disk &= strcmp(path, "disk") != 0;
        add_item(salvage, path, json_object_get(node, "content"));
    }
    return tree != NULL;
}

/* Pieces are sent in the order of their packs, so that a server's packs are rarely downloaded twice. */
static int by_pack(const void *one, const void *other)
{
    const struct item *a = one, *b = other;
    return a->pack != b->pack ? (a->pack > b->pack) - (a->pack < b->pack)
                              : (a->offset > b->offset) - (a->offset < b->offset);
}

static bool send_item(struct restic_reader *reader, const struct item *item, int fd,
                      struct restic_bytes *bytes)
{
    char header[RESTIC_TAR_BLOCK] = "";
    bool intact = true;

    bytes->size = 0;
    for (uint32_t i = 0; intact && i < item->blob_count; i++) {
        json_auto_t *id = ppn_json_hex(&item->blobs[i]->blob.id, sizeof(struct ppn_hash));
        intact = restic_reader_blob(reader, id, bytes);
    }
    if (!intact || bytes->size > RESTIC_PIECE_BYTES)
        bytes->size = 0;

    size_t padding = -bytes->size % RESTIC_TAR_BLOCK;
    memcpy(header, item->path, sizeof(item->path));
    (void)snprintf(header + TAR_SIZE_AT, sizeof(header) - TAR_SIZE_AT, "%011zo", bytes->size);
    memset(restic_bytes_grow(bytes, padding), 0, padding);
    return restic_reader_ok(reader) && os_send_all(fd, header, sizeof(header)) &&
           os_send_all(fd, bytes->data, bytes->size);
}

static bool send_items(struct salvage *salvage, int fd)
{
    static const uint8_t end[2 * RESTIC_TAR_BLOCK];
    struct item *items = (void *)salvage->items.data;
    size_t count = salvage->items.size / sizeof(*items);
    struct restic_bytes bytes = {0};
    bool sent = true;

    if (count > 0)
        qsort(items, count, sizeof(*items), by_pack);
    for (size_t i = 0; sent && i < count; i++)
        sent = send_item(&salvage->reader, &items[i], fd, &bytes);

    free(bytes.data);
    return sent && os_send_all(fd, end, sizeof(end));
}

enum ppn_error restic_salvage_write(struct restic_job *job, int fd)
{
    struct salvage salvage = {.has_disk = true};
    struct restic_reader *reader = &salvage.reader;
    struct restic_object *object = NULL;

    if (restic_reader_open(reader, job))
        object = restic_reader_object(reader, json_object_get(job->order, "snapshot"));
    json_auto_t *snapshot = object != NULL ? restic_reader_document(reader, object) : NULL;
    bool listed = collect(&salvage, json_object_get(snapshot, "tree"), "", 0) && salvage.has_disk;

    if (restic_reader_ok(reader) && !listed) {
        (void)ppn_text_copy(job->words, sizeof(job->words), "its list of pieces is lost");
        (void)ppn_fail(&job->failure, PPN_ERROR_CORRUPT, "%s", job->words);
    }
    if (restic_reader_ok(reader) && !send_items(&salvage, fd) && restic_reader_ok(reader))
        (void)ppn_fail(&job->failure, PPN_ERROR_CLOSED, "the connection has ended");

    free(salvage.items.data);
    restic_reader_close(reader);
    return job->failure.code;
}

/* ---- the receiver ---- */

void restic_gaps_add(struct restic_gaps *gaps, const char *path)
{
    static const char prefix[] = "disk/";
    struct vm_checksum sum;
    uint32_t number;
    char *end;

    if (restic_piece_parse(path, &number, &sum)) {
        gaps->any = gaps->lost[number] = true;
        return;
    }
    if (strncmp(path, prefix, strlen(prefix)) != 0)
        return;

    unsigned long folder = strtoul(path + strlen(prefix), &end, 10);
    if (*end != '\0' || folder >= RESTIC_PIECES_MAX / RESTIC_FOLDER_PIECES)
        return;

    gaps->any = gaps->unnamed = true;
    memset(&gaps->lost[folder * RESTIC_FOLDER_PIECES], true, RESTIC_FOLDER_PIECES);
}

json_t *restic_gaps_json(const struct restic_gaps *gaps, uint64_t disk_bytes)
{
    json_t *list = json_array(), *files = json_array();
    uint64_t lost_bytes = 0, start = 0, end = UINT64_MAX;

    for (uint64_t offset = 0; offset < disk_bytes; offset += RESTIC_PIECE_BYTES) {
        if (!gaps->lost[offset >> RESTIC_PIECE_BITS])
            continue;

        if (offset != end && json_array_size(list) < RESTIC_GAPS_MAX) {
            start = offset;
            (void)json_array_append_new(list, json_pack("{s:I}", "offset", (json_int_t)start));
        }
        end = ppn_min(offset + RESTIC_PIECE_BYTES, disk_bytes);
        lost_bytes += end - offset;
        (void)ppn_json_put(json_array_get(list, json_array_size(list) - 1), "bytes",
                           json_integer((json_int_t)(end - start)));
    }

    for (enum vm_firmware_state which = 0; which < VM_FIRMWARE_STATES; which++)
        if (gaps->lost[RESTIC_FIRMWARE_PIECE + which])
            (void)json_array_append_new(files, json_string(vm_firmware_state_kind(which)->piece));

    return json_pack("{s:I, s:o, s:o}", "lost_bytes", (json_int_t)lost_bytes, "gaps", list,
                     "lost_files", files);
}
