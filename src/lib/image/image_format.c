// SPDX-License-Identifier: ISC
#include "lib/image/image_format.h"

#include <string.h>

#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/image/image_iso.h"
#include "lib/image/image_qcow2_decode.h"

enum { EXTENSIONS_MAX = 64 };

const char *image_format_name(enum image_format format)
{
    return format == IMAGE_QCOW2 ? "qcow2" : "raw";
}

static bool has_at(struct ppn_slice header, size_t at, const char *magic, size_t size)
{
    return header.size >= at + size && memcmp(header.data + at, magic, size) == 0;
}

static bool is_qcow2(struct ppn_slice header)
{
    return qcow2_decode_header(header).has_magic;
}

static bool has_boot_signature(struct ppn_slice header)
{
    return has_at(header, IMAGE_SECTOR - 2, "\x55\xaa", 2);
}

/* What a server sends in place of a download, or a file that only describes the disk. */
static const char *text_kind(struct ppn_slice header)
{
    size_t size = header.size < IMAGE_SECTOR ? header.size : IMAGE_SECTOR;
    size_t at = has_at(header, 0, "\xef\xbb\xbf", 3) ? 3 : 0;
    while (at < size && header.data[at] != 0 && strchr(" \t\r\n", header.data[at]))
        at++;
    bool markup = at < size && header.data[at] == '<';
    for (size_t i = at; i < size; i++) {
        uint8_t c = header.data[i];
        if ((c < ' ' && c != '\t' && c != '\r' && c != '\n') || (c > '~' && !markup))
            return NULL;
    }
    if (at == size || has_boot_signature(header))
        return NULL;
    if (markup && has_at(header, at, "<?xml", 5))
        return "an XML file or a web page; get the disk file that it describes or links to";
    return markup ? "a web page; download the file that it links to"
                  : "a text file; read it, because it may say where the image is";
}

#define MAGIC(text) text, sizeof(text) - 1

/* Recognises unsupported formats that users often give by mistake. `*remedy` is what the command
 * line does with such a file, or NULL. */
static const char *foreign(struct ppn_slice header, const char **remedy)
{
    static const struct {
        size_t at;
        const char *magic;
        size_t size;
        const char *name, *remedy;
    } table[] = {
        {0, MAGIC("KDMV"), "VMDK", "converts"},
        {0, MAGIC("COWD"), "VMDK", "converts"},
        {0, MAGIC("# Disk DescriptorFile"), "a VMDK descriptor; add the data file that it names",
         NULL},
        {64, MAGIC("\x7f\x10\xda\xbe"), "VDI", "converts"},
        {0, MAGIC("vhdxfile"), "VHDX", "converts"},
        {0, MAGIC("conectix"), "VHD", "converts"},
        {0, MAGIC("QED\0"), "QED; convert it: qemu-img convert -O qcow2", NULL},
        {0, MAGIC("\x1f\x8b"), "compressed with gzip", "unpacks"},
        {0, MAGIC("\3757zXZ"), "compressed with xz", "unpacks"},
        {0, MAGIC("\x28\xb5\x2f\xfd"), "compressed with zstd", "unpacks"},
        {0, MAGIC("\x50\x2a\x4d\x18"), "compressed with zstd", "unpacks"},
        {0, MAGIC("BZh"), "compressed with bzip2", "unpacks"},
        {0, MAGIC("PK\3\4"), "a zip archive", "unpacks"},
        {257, MAGIC("ustar"), "a tar archive or an OVA", "unpacks"},
        {0, MAGIC("\x04\x22\x4d\x18"), "compressed with lz4; unpack it first", NULL},
        {0, MAGIC("7z\xbc\xaf\x27\x1c"), "a 7z archive; unpack it first", NULL},
        {0, MAGIC("Rar!\x1a\x07"), "a RAR archive; unpack it first", NULL},
    };
    for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
        if (has_at(header, table[i].at, table[i].magic, table[i].size)) {
            *remedy = table[i].remedy;
            return table[i].name;
        }
    }
    return text_kind(header);
}

enum ppn_error image_inspect_kind(struct ppn_slice header, struct ppn_failure *failure)
{
    const char *remedy = NULL, *name = is_qcow2(header) ? NULL : foreign(header, &remedy);
    if (name == NULL)
        return PPN_OK;
    if (remedy != NULL)
        return ppn_fail_with(failure, PPN_ERROR_INVALID, PPN_NEXT(CONVERT_IMAGE),
                             "this is not a qcow2 or raw disk: it is %s; {next} %s it", name,
                             remedy);
    return ppn_fail(failure, PPN_ERROR_INVALID, "this is not a qcow2 or raw disk: it is %s", name);
}

enum ppn_error image_cut_off(uint64_t file_bytes, struct ppn_failure *failure)
{
    return ppn_fail(
        failure, PPN_ERROR_INVALID,
        "the image is incomplete: the file is cut off after %llu bytes; download or copy it again",
        (unsigned long long)file_bytes);
}

static bool names_data_file(struct ppn_slice header, uint64_t at, uint64_t end)
{
    for (int i = 0; i < EXTENSIONS_MAX && at + QCOW2_EXTENSION_MIN <= ppn_min(end, header.size);
         i++) {
        struct qcow2_extension extension =
            qcow2_decode_extension(ppn_slice(header.data + at, header.size - at), at);
        if (extension.type == QCOW2_EXTENSION_DATA_FILE)
            return true;
        if (extension.type == QCOW2_EXTENSION_END || extension.end_offset > end)
            return false;
        at = extension.next_offset;
    }
    return false;
}

static enum ppn_error inspect_v3(struct ppn_slice header, const struct qcow2_header *qcow2,
                                 struct ppn_failure *failure)
{
    if (qcow2->features.data_file ||
        names_data_file(header, qcow2->header_bytes, qcow2->cluster_bytes))
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the image keeps its data in another file, which is not allowed; convert "
                        "it: qemu-img convert -O qcow2");
    if (qcow2->features.dirty || qcow2->features.corrupt)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the image is marked dirty or corrupt; repair it: qemu-img check -r all");
    if (qcow2->features.unknown)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the image uses qcow2 features that PPN does not support; convert it: "
                        "qemu-img convert -O qcow2");
    if (qcow2->header_bytes < QCOW2_V3_HEADER || qcow2->header_bytes > qcow2->cluster_bytes)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the qcow2 header is damaged");
    return PPN_OK;
}

static enum ppn_error inspect_qcow2(struct ppn_slice header, struct image_facts *facts,
                                    struct ppn_failure *failure)
{
    if (header.size < QCOW2_V3_HEADER)
        return image_cut_off(facts->file_bytes, failure);
    struct qcow2_header qcow2 = qcow2_decode_header(header);
    uint32_t version = qcow2.version;
    if (version != 2 && version != 3)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "qcow2 version %u is not supported; use version 2 or 3", version);
    if (qcow2.backing_name_offset != 0 || qcow2.backing_name_bytes != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the image depends on a backing file, which is not allowed; convert it: "
                        "qemu-img convert -O qcow2");
    if (qcow2.encrypted)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the image is encrypted, which is not allowed");
    if (qcow2.snapshots.count != 0)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "the image contains snapshots, which is not allowed; convert it: qemu-img "
                        "convert -O qcow2");
    if (qcow2.cluster_bytes == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the qcow2 header is damaged");
    uint64_t l2_span = qcow2.cluster_bytes / QCOW2_ENTRY_BYTES * qcow2.cluster_bytes;
    if (qcow2.l1.offset % qcow2.cluster_bytes != 0 ||
        qcow2.refcounts.offset % qcow2.cluster_bytes != 0 ||
        qcow2.l1.count < qcow2.disk_bytes / l2_span)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the qcow2 header contradicts itself");
    if (qcow2.l1.offset > facts->file_bytes || qcow2.refcounts.offset >= facts->file_bytes)
        return image_cut_off(facts->file_bytes, failure);
    facts->format = IMAGE_QCOW2;
    facts->virtual_bytes = qcow2.disk_bytes;
    return version == 3 ? inspect_v3(header, &qcow2, failure) : PPN_OK;
}

enum ppn_error image_inspect_stored(struct ppn_slice header, uint64_t file_bytes,
                                    struct image_facts *facts, struct ppn_failure *failure)
{
    enum ppn_error error = PPN_OK;
    *facts = (struct image_facts){.format = IMAGE_RAW, .file_bytes = file_bytes};
    if (file_bytes == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "the image is empty");
    if (file_bytes > IMAGE_FILE_MAX)
        return ppn_fail(failure, PPN_ERROR_TOO_BIG, "the image is over 1 TiB");
    facts->cd = is_qcow2(header) ? IMAGE_CD_NONE : image_iso_kind(header);
    if (is_qcow2(header)) {
        error = inspect_qcow2(header, facts, failure);
    } else if (file_bytes % IMAGE_SECTOR != 0 &&
               (has_boot_signature(header) || facts->cd != IMAGE_CD_NONE)) {
        return image_cut_off(file_bytes, failure);
    } else if (file_bytes % IMAGE_SECTOR != 0) {
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "this is neither qcow2 nor a raw disk (the size of a raw disk is a "
                        "multiple of %d bytes)",
                        IMAGE_SECTOR);
    } else {
        facts->virtual_bytes = file_bytes;
    }
    if (error == PPN_OK && (facts->virtual_bytes == 0 || facts->virtual_bytes > IMAGE_VIRTUAL_MAX))
        return ppn_fail(
            failure, PPN_ERROR_INVALID,
            "the image declares a disk of %llu bytes; the size must be between 1 byte and 4 TiB",
            (unsigned long long)facts->virtual_bytes);
    return error;
}

enum ppn_error image_inspect(struct ppn_slice header, uint64_t file_bytes,
                             struct image_facts *facts, struct ppn_failure *failure)
{
    *facts = (struct image_facts){0};
    enum ppn_error error = image_inspect_kind(header, failure);
    return error ? error : image_inspect_stored(header, file_bytes, facts, failure);
}
