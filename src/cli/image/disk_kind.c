// SPDX-License-Identifier: ISC
#include "cli/image/disk_kind.h"

#include <string.h>

#include "cli/image/disk_text.h"
#include "lib/image/image_format.h"
#include "lib/image/image_qcow2_encode.h"
#include "lib/input/text.h"
#include "lib/unpack/protocol.h"

/* Offsets in the headers. VMDK and VDI are little-endian, and VHD is big-endian. */
enum {
    VMDK_CAPACITY = 12,
    VMDK_DESCRIPTOR = 28,
    VMDK_GRAIN_DIRECTORY = 56,
    VMDK_OVERHEAD = 64,
    VHD_SIZE = 48,
    VHD_TYPE = 60,
    VDI_TYPE = 76,
    VDI_DATA = 344,
    VDI_BLOCK_BYTES = 376,
    VDI_BLOCKS_USED = 388
};

enum { VHD_FIXED = 2, VHD_DIFFERENCING = 4, VDI_FIXED = 2 };

#define MAGIC(at, text) at, text, sizeof(text) - 1
#define ENCRYPTED       "it is encrypted; decrypt it first"
#define UNPACK_FIRST    ", which PPN cannot unpack; unpack it, and add the disk"
#define PARALLELS "it is a Parallels disk; convert it: qemu-img convert -O qcow2 FILE NEW.qcow2"

struct magic {
    size_t at;
    const char *bytes;
    size_t size;
    enum disk_kind kind;
    const char *refusal;
};

static const struct magic magics[] = {
    {MAGIC(0, QCOW2_MAGIC), DISK_QCOW2, NULL},
    {MAGIC(0, "KDMV"), DISK_VMDK, NULL},
    {MAGIC(0, "conectix"), DISK_VHD, NULL},
    {MAGIC(0, "vhdxfile"), DISK_VHDX, NULL},
    {MAGIC(0, "\x1f\x8b\x08"), DISK_GZIP, NULL},
    {MAGIC(0, "\3757zXZ\0"), DISK_XZ, NULL},
    {MAGIC(0, "\x28\xb5\x2f\xfd"), DISK_ZSTD, NULL},
    {MAGIC(0, "\x50\x2a\x4d\x18"), DISK_ZSTD, NULL}, /* pzstd begins with a skippable frame */
    {MAGIC(0, "PK\x03\x04"), DISK_ZIP, NULL},
    {MAGIC(0, UNPACK_XVA_FIRST "\0"), DISK_FOREIGN, UNPACK_XVA_REFUSAL},
    {MAGIC(257, "ustar"), DISK_TAR, NULL},
    {MAGIC(0, "BZh"), DISK_BZIP2, NULL},
    {MAGIC(64, "\x7f\x10\xda\xbe"), DISK_VDI, NULL},
    {MAGIC(0, "PK\x05\x06"), DISK_FOREIGN, "it is an empty zip; download or pack it again"},
    {MAGIC(0, "PK\x07\x08"), DISK_FOREIGN, "it is a part of a split zip" UNPACK_FIRST},
    {MAGIC(0, "7z\xbc\xaf\x27\x1c"), DISK_FOREIGN, "it is a 7z archive" UNPACK_FIRST},
    {MAGIC(0, "Rar!\x1a\x07"), DISK_FOREIGN, "it is a RAR archive" UNPACK_FIRST},
    {MAGIC(0, "\x04\x22\x4d\x18"), DISK_FOREIGN, "it is packed with lz4" UNPACK_FIRST},
    {MAGIC(0, "\x89LZO\0"), DISK_FOREIGN, "it is packed with lzop" UNPACK_FIRST},
    {MAGIC(0, "VMA\0"), DISK_FOREIGN,
     "it is a Proxmox backup; extract its disks in Proxmox with \"vma extract\", and add one of "
     "them"},
    {MAGIC(0, "WithouFreSpacExt"), DISK_FOREIGN, PARALLELS},
    {MAGIC(0, "WithoutFreeSpace"), DISK_FOREIGN, PARALLELS},
    {MAGIC(0, "COWD"), DISK_FOREIGN, DISK_NEEDS_PARENT},
    {MAGIC(0, "\xbe\xba\xfe\xca\0\0\0\0"), DISK_FOREIGN, DISK_NEEDS_PARENT}, /* SEsparse of ESXi */
    {MAGIC(0, "LibvirtQemud"), DISK_FOREIGN,
     "it is the saved memory of a libvirt VM; shut the VM down, and add the disk that \"virsh "
     "domblklist VM\" shows"},
    {MAGIC(0, "MSWIM\0"), DISK_FOREIGN,
     "it is a Windows WIM or ESD file, which contains files instead of a disk; install from an "
     "ISO"},
    {MAGIC(0, "LUKS\xba\xbe"), DISK_FOREIGN, ENCRYPTED},
    {MAGIC(0, "Salted__"), DISK_FOREIGN, ENCRYPTED},
    {MAGIC(0, "age-encryption.org/"), DISK_FOREIGN, ENCRYPTED},
    {MAGIC(0, "-----BEGIN PGP MESSAGE"), DISK_FOREIGN, ENCRYPTED},
    {MAGIC(0, "version https://git-lfs"), DISK_FOREIGN,
     "it is a Git LFS pointer, not the disk; run \"git lfs pull\""},
    {MAGIC(32769, "CD001"), DISK_ISO, NULL},
    {MAGIC(32769, "BEA01"), DISK_ISO, NULL},
};

static bool has(struct ppn_slice bytes, size_t at, const char *magic, size_t size)
{
    return bytes.size >= at + size && memcmp(bytes.data + at, magic, size) == 0;
}

/* `little` and `big` decode an integer, and read zeros beyond the end of `bytes`. */
static uint64_t little(struct ppn_slice bytes, size_t at, size_t size)
{
    uint64_t value = 0;
    for (size_t i = at + size; i-- > at;)
        value = value << 8 | (i < bytes.size ? bytes.data[i] : 0);
    return value;
}

static uint64_t big(struct ppn_slice bytes, size_t at, size_t size)
{
    uint64_t value = 0;
    for (size_t i = at; i < at + size; i++)
        value = value << 8 | (i < bytes.size ? bytes.data[i] : 0);
    return value;
}

/* The bytes before the first NUL. */
static struct ppn_slice text_at(struct ppn_slice bytes, size_t at, size_t most)
{
    if (at >= bytes.size)
        return ppn_slice("", 0);
    most = most < bytes.size - at ? most : bytes.size - at;
    return ppn_slice(bytes.data + at, strnlen((const char *)bytes.data + at, most));
}

static const struct magic *find_magic(struct ppn_slice head)
{
    static const struct magic descriptor = {.kind = DISK_VMDK_DESCRIPTOR};
    static const struct magic ovf = {
        .kind = DISK_FOREIGN,
        .refusal = "it is an OVF descriptor, not a disk; add the VMDK beside it, or the whole OVA"};
    static const struct magic xml = {.kind = DISK_FOREIGN,
                                     .refusal =
                                         "it is an XML file, not a disk; open it to see whether it "
                                         "names the disk or is an error from a server"};
    static const struct magic page = {
        .kind = DISK_FOREIGN,
        .refusal = "it is a web page, not a disk; the link may lead to a download page, a login "
                   "or an error: open it in a browser"};
    for (size_t i = 0; i < sizeof(magics) / sizeof(magics[0]); i++) {
        if (has(head, magics[i].at, magics[i].bytes, magics[i].size))
            return &magics[i];
    }
    char start[DISK_TEXT_START_MAX + 1];
    struct ppn_slice text = disk_text_start(head, start), bare = input_trim(text);
    if (input_begins(bare, "<") && bare.size > 4) {
        if (input_has(text, "Envelope"))
            return &ovf;
        return input_begins(bare, "<?xml") && !input_has(text, "<html") ? &xml : &page;
    }
    if (input_has(text, "# Disk DescriptorFile") || input_has(text, "\ncreateType="))
        return &descriptor;
    return NULL;
}

/* Whether the area for the descriptor in a sparse VMDK extends beyond the sample. */
static bool descriptor_is_far(struct ppn_slice head)
{
    return little(head, VMDK_DESCRIPTOR, 8) >= head.size / DISK_SECTOR;
}

static struct ppn_slice embedded_descriptor(struct ppn_slice head)
{
    uint64_t sector = little(head, VMDK_DESCRIPTOR, 8);
    if (sector == 0 || descriptor_is_far(head))
        return ppn_slice("", 0);
    return text_at(head, (size_t)sector * DISK_SECTOR, DISK_HEAD_MAX);
}

static bool has_vhd_footer(const struct disk_sample *sample)
{
    return sample->size > DISK_SECTOR && has(sample->tail, MAGIC(0, "conectix"));
}

enum disk_kind disk_kind_of(const struct disk_sample *sample)
{
    const struct magic *magic = find_magic(sample->head);
    if (magic == NULL)
        return has_vhd_footer(sample) ? DISK_VHD : DISK_RAW;
    if (magic->kind == DISK_QCOW2 && qcow2_decode_header(sample->head).snapshots.count != 0)
        return DISK_QCOW2_SNAPSHOTS;
    if (magic->kind == DISK_VMDK && !descriptor_is_far(sample->head) &&
        embedded_descriptor(sample->head).size == 0)
        return DISK_VMDK_PART;
    return magic->kind;
}

static enum ppn_error cut_off_if(bool cut, struct ppn_failure *failure)
{
    return cut ? ppn_fail(failure, PPN_ERROR_CORRUPT, DISK_CUT_OFF) : PPN_OK;
}

static enum ppn_error check_qcow2(const struct disk_sample *sample, struct ppn_failure *failure)
{
    uint8_t header[DISK_HEAD_MAX];
    struct qcow2_header qcow2 = qcow2_decode_header(sample->head);
    struct image_facts facts;
    if (sample->size < DISK_SECTOR || qcow2.l1.offset >= sample->size ||
        qcow2.refcounts.offset >= sample->size)
        return cut_off_if(true, failure);
    /* Apply the node's own checks, but allow snapshots, because the conversion drops them. */
    memcpy(header, sample->head.data, sample->head.size);
    qcow2_clear_snapshot_count(header);
    return image_inspect(ppn_slice(header, sample->head.size), sample->size, &facts, failure);
}

static enum ppn_error check_vmdk(const struct disk_sample *sample, struct ppn_failure *failure)
{
    enum ppn_error error = disk_vmdk_check_standalone(embedded_descriptor(sample->head), failure);
    if (error != PPN_OK)
        return error;
    if (sample->size < DISK_SECTOR ||
        little(sample->head, VMDK_OVERHEAD, 8) > sample->size / DISK_SECTOR)
        return cut_off_if(true, failure);
    if (disk_vmdk_sectors(sample) == 0) /* QEMU would follow the descriptor's file names */
        return ppn_fail(failure, PPN_ERROR_REFUSED,
                        "it is a VMDK that holds no data and names other files, which is refused; "
                        "export the disk again as one file");
    /* VMware's streamOptimized has its directory at the end, then a sector of zeros. */
    static const uint8_t end_mark[DISK_SECTOR];
    return cut_off_if(little(sample->head, VMDK_GRAIN_DIRECTORY, 8) == UINT64_MAX &&
                          !ppn_slice_equal(sample->tail, ppn_slice(end_mark, sizeof(end_mark))),
                      failure);
}

static enum ppn_error check_vhd(const struct disk_sample *sample, struct ppn_failure *failure)
{
    if (!has_vhd_footer(sample))
        return cut_off_if(true, failure);
    uint64_t type = big(sample->tail, VHD_TYPE, 4);
    if (type == VHD_DIFFERENCING) /* QEMU would read the parent's blocks as zeros */
        return ppn_fail(failure, PPN_ERROR_REFUSED, DISK_NEEDS_PARENT);
    return cut_off_if(
        type == VHD_FIXED && big(sample->tail, VHD_SIZE, 8) > sample->size - DISK_SECTOR, failure);
}

static enum ppn_error check_vdi(const struct disk_sample *sample, struct ppn_failure *failure)
{
    struct ppn_slice head = sample->head;
    if (little(head, VDI_TYPE, 4) > VDI_FIXED)
        return ppn_fail(failure, PPN_ERROR_REFUSED, DISK_NEEDS_PARENT);
    uint64_t data = little(head, VDI_BLOCKS_USED, 4) * little(head, VDI_BLOCK_BYTES, 4);
    return cut_off_if(sample->size < DISK_SECTOR || little(head, VDI_DATA, 4) + data > sample->size,
                      failure);
}

/* An xz stream ends in "YZ", which zeros may follow. */
static bool xz_is_cut(struct ppn_slice tail)
{
    while (tail.size > 0 && tail.data[tail.size - 1] == 0)
        tail.size--;
    return tail.size >= 2 && !has(tail, MAGIC(tail.size - 2, "YZ"));
}

enum ppn_error disk_kind_check(const struct disk_sample *sample, struct ppn_failure *failure)
{
    const struct magic *magic = find_magic(sample->head);
    enum disk_kind kind = disk_kind_of(sample);
    if (sample->size == 0)
        return ppn_fail(failure, PPN_ERROR_INVALID, "it is empty; download or copy it again");
    if (magic != NULL && magic->refusal != NULL)
        return ppn_fail(failure, PPN_ERROR_INVALID, "%s", magic->refusal);
    if (kind == DISK_QCOW2 || kind == DISK_QCOW2_SNAPSHOTS)
        return check_qcow2(sample, failure);
    if (kind == DISK_VMDK)
        return check_vmdk(sample, failure);
    if (kind == DISK_VMDK_PART)
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "it is one part of a split VMDK; add the small .vmdk that names the parts");
    if (kind == DISK_VHD)
        return check_vhd(sample, failure);
    if (kind == DISK_VDI)
        return check_vdi(sample, failure);
    if (kind == DISK_VHDX) /* QEMU itself detects truncation at a sector boundary */
        return cut_off_if(sample->size % DISK_SECTOR != 0, failure);
    return cut_off_if(kind == DISK_XZ && xz_is_cut(sample->tail), failure);
}

enum ppn_error disk_kind_check_head(struct ppn_slice head, struct ppn_failure *failure)
{
    struct disk_sample sample = {head, ppn_slice("", 0), IMAGE_FILE_MAX};
    enum disk_kind kind = disk_kind_of(&sample);
    if (kind == DISK_RAW) /* the node recognises more formats that are not disks */
        return image_inspect_kind(head, failure);
    if (kind == DISK_VMDK)
        return disk_vmdk_check_standalone(embedded_descriptor(head), failure);
    /* these formats can be checked only with the file's real end */
    if (kind == DISK_VHD || kind == DISK_VDI)
        return PPN_OK;
    return disk_kind_check(&sample, failure);
}

bool disk_kind_is_packed(enum disk_kind kind)
{
    return kind == DISK_GZIP || kind == DISK_XZ || kind == DISK_ZSTD || kind == DISK_BZIP2 ||
           kind == DISK_ZIP || kind == DISK_TAR;
}

const char *disk_kind_word(enum disk_kind kind)
{
    static const char *const words[] = {
        [DISK_RAW] = "raw",   [DISK_QCOW2] = "qcow2",     [DISK_QCOW2_SNAPSHOTS] = "qcow2",
        [DISK_VMDK] = "vmdk", [DISK_VMDK_PART] = "vmdk",  [DISK_VMDK_DESCRIPTOR] = "vmdk",
        [DISK_VHD] = "vpc",   [DISK_VHDX] = "vhdx",       [DISK_VDI] = "vdi",
        [DISK_GZIP] = "gzip", [DISK_XZ] = "xz",           [DISK_ZSTD] = "zstd",
        [DISK_ZIP] = "zip",   [DISK_BZIP2] = "bzip2",     [DISK_TAR] = "tar",
        [DISK_ISO] = "iso",   [DISK_FOREIGN] = "foreign",
    };
    return words[kind];
}

uint64_t disk_vmdk_sectors(const struct disk_sample *sample)
{
    return little(sample->head, VMDK_CAPACITY, 8);
}

bool disk_has_boot_signature(const struct disk_sample *sample)
{
    return has(sample->head, MAGIC(DISK_SECTOR - 2, "\x55\xaa"));
}
