// SPDX-License-Identifier: ISC
#include "cli/vm/import_file.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/image/disk_helper.h"
#include "lib/image/image_format.h"
#include "lib/image/image_qcow2.h"
#include "lib/image/image_qcow2_decode.h"
#include "lib/model/vm_fields.h"
#include "lib/os/os_file.h"
#include "lib/unpack/scratch_file.h"

enum { MANIFEST = VM_MANIFEST_FILES, MEMBERS };
enum { READ_BYTES = 256 * 1024, QCOW2_VERSION = 3 };

struct member {
    bool found;
    uint64_t start, size;
};

static bool read_at(const struct import_file *file, uint64_t offset, uint8_t *bytes, size_t size)
{
    return scratch_pread(file->work.file.fd, bytes, size, offset) == (ssize_t)size;
}

static bool check_kind(struct disk_work *work)
{
    static struct disk_probe probe;
    if (!disk_probe(work, &work->file, &probe))
        return false;
    if (probe.kind == DISK_TAR)
        return true;
    if (probe.kind >= DISK_GZIP && probe.kind <= DISK_ZIP)
        return DISK_FAIL(work, "it is compressed with %s; unpack it first",
                         disk_kind_word(probe.kind));
    if (probe.kind >= DISK_QCOW2 && probe.kind <= DISK_VDI)
        return DISK_FAIL(work, "it is a disk, not a file written by ppn export");
    if (work->file.size == 0)
        return DISK_FAIL(work, "it is empty; copy it again");
    return DISK_FAIL(work, "it was not written by ppn export, or its beginning is damaged");
}

static bool open_regular(struct disk_work *work)
{
    struct stat about;
    work->file.fd = open(work->source, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (work->file.fd < 0 || fstat(work->file.fd, &about) != 0)
        return DISK_FAIL(work, "%s", strerror(errno));
    work->file.size = (uint64_t)about.st_size;
    return S_ISREG(about.st_mode) ||
           DISK_FAIL(work, "it is not a regular file; save it to one first");
}

/* An unknown or repeated entry is only noted in `odd`, because a manifest error is more
 * informative. */
static void take_member(const char *path, struct member found, struct member *members, char *odd)
{
    const char *name = strncmp(path, "./", 2) == 0 ? path + 2 : path;
    unsigned index = vm_manifest_file_named(name);
    bool known = index < VM_MANIFEST_FILES || strcmp(name, VM_MANIFEST_NAME) == 0;
    if (known && !members[index].found)
        members[index] = found;
    else
        (void)snprintf(odd, UNPACK_NAME_MAX + 1, "%s", path[0] != '\0' ? path : "?");
}

static bool list_members(struct disk_work *work, struct member *members, char *odd, bool quiet)
{
    struct disk_helper helper = {.argv = (const char *const[]){"ppn-unpack", "members", NULL},
                                 .input = work->file.fd,
                                 .input_bytes = work->file.size};
    struct unpack_record head, end;
    char path[UNPACK_NAME_MAX + 1];
    if (!disk_helper_start(work, &helper))
        return false;
    for (int count = 0; count <= UNPACK_MEMBERS_MAX; count++) {
        if (fread(&head, sizeof(head), 1, helper.out) != 1 || head.size > UNPACK_NAME_MAX ||
            fread(path, 1, head.size, helper.out) != head.size ||
            fread(&end, sizeof(end), 1, helper.out) != 1 || head.offset > work->file.size ||
            end.offset > work->file.size - head.offset)
            break;
        path[head.size] = '\0';
        take_member(path, (struct member){true, head.offset, end.offset}, members, odd);
    }
    return disk_helper_end(&helper, false) == 0 || quiet || DISK_FAIL(work, "%s", helper.said);
}

/* Other archives of disks have a manifest.json too, and a cut-off export may have nothing else. */
bool import_file_is_export(struct import_file *file)
{
    struct disk_work *work = &file->work;
    struct member members[MEMBERS] = {0};
    char odd[UNPACK_NAME_MAX + 1] = "";
    struct stat about;
    work->file.fd = open(work->source, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (work->file.fd < 0)
        return false;
    work->file.size = fstat(work->file.fd, &about) == 0 ? (uint64_t)about.st_size : 0;
    bool listed =
        work->file.size > 0 && S_ISREG(about.st_mode) && list_members(work, members, odd, true);
    (void)close(work->file.fd);
    work->file.fd = -1;
    return listed && members[MANIFEST].found && (members[VM_MANIFEST_DISK].found || odd[0] == '\0');
}

static enum ppn_error parse_manifest(struct import_file *file, const struct member *member,
                                     struct ppn_failure *failure)
{
    static uint8_t text[VM_MANIFEST_TEXT_MAX + 1];
    size_t size = member->size < sizeof(text) ? (size_t)member->size : sizeof(text);
    if (!read_at(file, member->start, text, size))
        return ppn_fail(failure, PPN_ERROR_IO, "it cannot be read");
    return vm_manifest_parse(ppn_slice(text, size), &file->manifest, failure);
}

static bool read_manifest(struct import_file *file, const struct member *member)
{
    struct ppn_failure failure;
    if (!member->found)
        return DISK_FAIL(&file->work, "it has no " VM_MANIFEST_NAME ", so ppn export did not write "
                                      "it");
    return parse_manifest(file, member, &failure) == PPN_OK ||
           DISK_FAIL(&file->work, "%s", failure.text);
}

bool import_file_peek(struct import_file *file)
{
    struct disk_work *work = &file->work;
    struct member members[MEMBERS] = {0};
    char odd[UNPACK_NAME_MAX + 1] = "";
    struct ppn_failure failure;

    bool good = import_file_is_export(file) && open_regular(work) &&
                list_members(work, members, odd, true) &&
                parse_manifest(file, &members[MANIFEST], &failure) == PPN_OK;
    os_close(&work->file.fd);
    return good;
}

static bool read_disk(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct import_file *file = context;
    return read_at(file, file->starts[VM_MANIFEST_DISK] + offset, bytes, size);
}

static bool check_disk(struct import_file *file)
{
    static uint8_t header[IMAGE_HEADER_MAX];
    const struct ppn_vm_config *config = &file->manifest.config;
    uint64_t size = file->manifest.sizes[VM_MANIFEST_DISK];
    struct ppn_slice head =
        ppn_slice(header, size < sizeof(header) ? (size_t)size : sizeof(header));
    struct image_reader reader = {.read = read_disk, .context = file, .size_bytes = size};
    struct ppn_failure failure = {.code = PPN_ERROR_IO, .text = "it cannot be read"};
    struct image_qcow2_cluster last;
    struct image_facts facts;
    if (!read_disk(file, 0, header, head.size) ||
        image_inspect(head, size, &facts, &failure) != PPN_OK ||
        (facts.format == IMAGE_QCOW2 && image_qcow2_check(&reader, &last, &failure) != PPN_OK))
        return DISK_FAIL(&file->work, "its disk is refused: %s", failure.text);
    if (facts.format != IMAGE_QCOW2 || qcow2_decode_header(head).version != QCOW2_VERSION)
        return DISK_FAIL(&file->work, "its disk is damaged, or is not a version 3 qcow2 file");
    if (vm_manifest_check_disk(config, &reader, &failure) != PPN_OK)
        return DISK_FAIL(&file->work, "%s", failure.text);
    return facts.virtual_bytes <= ppn_vm_image_bytes(config) ||
           DISK_FAIL(&file->work, "its disk is larger than its manifest says");
}

bool import_file_open(struct import_file *file)
{
    struct disk_work *work = &file->work;
    struct member members[MEMBERS] = {0};
    char odd[UNPACK_NAME_MAX + 1] = "";
    if (!open_regular(work) || !check_kind(work) || !list_members(work, members, odd, false) ||
        !read_manifest(file, &members[MANIFEST]))
        return false;
    if (odd[0] != '\0')
        return DISK_FAIL(work, "its entry \"%.80s\" occurs twice, or does not belong in an export",
                         odd);
    if (file->manifest.config.user[0] != '\0' && !ppn_user_valid(file->manifest.config.user))
        return DISK_FAIL(work, "the \"user\" in its manifest is not a valid user name");
    for (enum vm_manifest_file each = 0; each < VM_MANIFEST_FILES; each++) {
        const char *name = vm_manifest_file_name(each);
        file->starts[each] = members[each].start;
        if (!members[each].found && file->manifest.sizes[each] > 0)
            return DISK_FAIL(work, "it is cut off: %s is missing; copy it again", name);
        if (members[each].size != file->manifest.sizes[each])
            return DISK_FAIL(work, "%s does not have the size that its manifest gives", name);
    }
    return check_disk(file);
}

static bool verify_checksum(struct import_file *file, enum vm_manifest_file which, EVP_MD_CTX *sha)
{
    static uint8_t bytes[READ_BYTES];
    uint64_t size = file->manifest.sizes[which];
    struct ppn_hash hash = {0};
    if (sha == NULL || EVP_DigestInit_ex(sha, EVP_sha256(), NULL) != 1)
        return DISK_FAIL(&file->work, "out of memory");
    for (uint64_t at = 0; at < size; at += READ_BYTES) {
        size_t piece = size - at < READ_BYTES ? (size_t)(size - at) : READ_BYTES;
        if (!read_at(file, file->starts[which] + at, bytes, piece))
            return DISK_FAIL(&file->work, "it cannot be read to its end");
        (void)EVP_DigestUpdate(sha, bytes, piece);
        if (which == VM_MANIFEST_DISK && !file->work.progress.cli->json)
            cli_progress_bytes(&file->work.progress, at + piece, size, "Checking the file");
    }
    (void)EVP_DigestFinal_ex(sha, hash.bytes, NULL);
    return size == 0 || ppn_hash_equal(&hash, &file->manifest.hashes[which]) ||
           DISK_FAIL(&file->work, "it is damaged: %s has a wrong checksum; copy it again",
                     vm_manifest_file_name(which));
}

bool import_file_verify_checksums(struct import_file *file)
{
    EVP_MD_CTX *sha = EVP_MD_CTX_new();
    bool ok = true;
    for (enum vm_manifest_file each = VM_MANIFEST_FIRMWARE; ok && each < VM_MANIFEST_FILES; each++)
        ok = verify_checksum(file, each, sha);
    ok = ok && verify_checksum(file, VM_MANIFEST_DISK, sha);
    EVP_MD_CTX_free(sha);
    return ok;
}
