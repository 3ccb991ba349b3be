// SPDX-License-Identifier: ISC
#include "services/upgrade/release_check.h"

#include <endian.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/host/os_release.h"
#include "lib/os/os_sha256.h"

enum { BLOCK = 4096, DIGEST_MAX = 64, TAR_SUM_AT = 148, TAR_SUM_SIZE = 8 };

/* A member of the tar file. */
struct part {
    int fd;
    uint64_t start, size;
};

/* The superblock as veritysetup writes it between the data and the hash tree, in little endian. */
struct verity_superblock {
    char signature_and_versions[16], uuid[16], algorithm[32];
    uint32_t data_block_size, hash_block_size;
    uint64_t data_blocks;
    uint16_t salt_size;
    uint8_t padding[6], salt[256];
};

static bool read_at(struct part part, uint64_t at, void *bytes, size_t size)
{
    return at <= part.size && size <= part.size - at &&
           pread(part.fd, bytes, size, (off_t)(part.start + at)) == (ssize_t)size;
}

/* Advances to the next member of the tar file, whose name is then at the start of `header`. Returns
 * false if that header is damaged. */
static bool next_part(struct part *part, char header[static HOST_TAR_HEADER + 1])
{
    uint64_t sum = 0, blocks = (part->size + HOST_TAR_HEADER - 1) / HOST_TAR_HEADER;
    part->start += blocks * HOST_TAR_HEADER;
    if (pread(part->fd, header, HOST_TAR_HEADER, (off_t)part->start) != HOST_TAR_HEADER)
        return false;
    part->start += HOST_TAR_HEADER;
    part->size = strtoull(header + HOST_TAR_SIZE_AT, NULL, 8);
    for (size_t i = 0; i < HOST_TAR_HEADER; i++)
        sum += i >= TAR_SUM_AT && i < TAR_SUM_AT + TAR_SUM_SIZE ? ' ' : (uint8_t)header[i];
    char *end;
    return sum == strtoull(header + TAR_SUM_AT, &end, 8) && (*end == '\0' || *end == ' ') &&
           part->size <= HOST_RELEASE_MAX_BYTES;
}

/* A `key` is written "\nKEY=". The value ends with its line, and is "" if the key is missing. */
static const char *value_of(const char *manifest, const char *key)
{
    const char *line = strstr(manifest, key);
    return line != NULL ? line + strlen(key) : "";
}

static bool is_hex_of(const char *value, const uint8_t *digest, size_t size)
{
    char hex[2 * DIGEST_MAX + 1];
    return strcspn(value, "\n") == 2 * size &&
           memcmp(value, sodium_bin2hex(hex, sizeof(hex), digest, size), 2 * size) == 0;
}

static bool has_sha256(struct part part, const char *value)
{
    uint8_t block[BLOCK];
    struct os_sha256 sha = {0};
    struct ppn_hash hash;
    os_sha256_begin(&sha);
    for (uint64_t at = 0; at < part.size; at += BLOCK) {
        size_t size = part.size - at < BLOCK ? (size_t)(part.size - at) : BLOCK;
        if (!read_at(part, at, block, size))
            break;
        os_sha256_add(&sha, ppn_slice(block, size));
    }
    os_sha256_end(&sha, &hash);
    return is_hex_of(value, hash.bytes, sizeof(hash.bytes));
}

/* Returns the size of the digest, or 0 if the block or the superblock cannot be read. */
static size_t hash_block(struct part root, const struct verity_superblock *super, uint64_t at,
                         uint8_t digest[static DIGEST_MAX])
{
    uint8_t bytes[sizeof(super->salt) + BLOCK];
    size_t salt = le16toh(super->salt_size);
    memcpy(bytes, super->salt, sizeof(super->salt));
    if (salt > sizeof(super->salt) || !read_at(root, at, bytes + salt, BLOCK))
        return 0;
    if (strncmp(super->algorithm, "sha256", sizeof(super->algorithm)) == 0)
        return crypto_hash_sha256(digest, bytes, salt + BLOCK) == 0 ? PPN_HASH_SIZE : 0;
    if (strncmp(super->algorithm, "blake2b-512", sizeof(super->algorithm)) != 0)
        return 0;
    (void)crypto_generichash_blake2b(digest, DIGEST_MAX, bytes, salt + BLOCK, NULL, 0);
    return DIGEST_MAX;
}

/* Does what `veritysetup verify` does. That program may be missing on a Debian member, and cannot
 * read inside a tar file. The file ends with the hashes of the data, and each level of the tree has
 * its own hashes just before it. */
static bool has_verity_root(struct part root, const char *manifest)
{
    struct verity_superblock super;
    uint8_t digest[DIGEST_MAX], stored[DIGEST_MAX];
    uint64_t offset = strtoull(value_of(manifest, "\noffset="), NULL, 10);
    uint64_t blocks = offset / BLOCK, level = 0, hashes = root.size;
    size_t size =
        read_at(root, offset, &super, sizeof(super)) ? hash_block(root, &super, 0, digest) : 0;
    if (size == 0 || memcmp(super.signature_and_versions, "verity\0\0\1\0\0\0\1\0\0\0", 16) != 0 ||
        le32toh(super.data_block_size) != BLOCK || le32toh(super.hash_block_size) != BLOCK ||
        le64toh(super.data_blocks) != blocks ||
        strtoull(value_of(manifest, "\nbytes="), NULL, 10) != root.size)
        return false;
    for (uint64_t parents; blocks > 1; blocks = parents, level = hashes) {
        parents = (blocks * size + BLOCK - 1) / BLOCK;
        hashes -= parents * BLOCK;
        for (uint64_t i = 0; i < blocks; i++) {
            if (hash_block(root, &super, level + i * BLOCK, digest) == 0 ||
                !read_at(root, hashes + i * size, stored, size) ||
                memcmp(digest, stored, size) != 0)
                return false;
        }
    }
    return hash_block(root, &super, level, digest) != 0 &&
           is_hex_of(value_of(manifest, "\nroot="), digest, size);
}

/* The manifest's last line has the hash of the lines before it, except in the first releases. */
static bool read_manifest(struct part part, char manifest[static HOST_MANIFEST_MAX + 1])
{
    static const char key[] = "manifest=";
    if (part.size > HOST_MANIFEST_MAX || !read_at(part, 0, manifest, part.size) ||
        strlen(manifest) != part.size)
        return false;
    const char *last = strstr(manifest, key);
    return last == NULL ||
           has_sha256((struct part){part.fd, part.start, (uint64_t)(last - manifest)},
                      last + strlen(key));
}

/* Returns the name of the damaged part, or NULL if there is none. A later release may add tar
 * members after these. */
static const char *damaged_part(int fd)
{
    static const char *const hashed[][2] = {
        {"vmlinuz", "\nvmlinuz="}, {"initrd.img", "\ninitrd="}, {"uki.efi", "\nuki="}};
    char header[HOST_TAR_HEADER + 1] = "", manifest[HOST_MANIFEST_MAX + 1] = "";
    struct part part = {.fd = fd};
    if (!next_part(&part, header) || !read_manifest(part, manifest))
        return "its manifest";
    for (size_t i = 0; i < sizeof(hashed) / sizeof(hashed[0]); i++) {
        if (!next_part(&part, header) || strcmp(header, hashed[i][0]) != 0 ||
            !has_sha256(part, value_of(manifest, hashed[i][1])))
            return hashed[i][0];
    }
    if (!next_part(&part, header) || strcmp(header, "root.img") != 0 ||
        !has_verity_root(part, manifest))
        return "root.img";
    return pread(fd, header, HOST_TAR_HEADER, (off_t)(part.start + part.size)) == HOST_TAR_HEADER
               ? NULL
               : "its last block";
}

enum ppn_error release_check(int fd, struct ppn_failure *failure)
{
    const char *part = damaged_part(fd);
    if (part == NULL)
        return PPN_OK;
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "the release is cut off or damaged, in %s; copy it again", part);
}
