// SPDX-License-Identifier: ISC
#include "lib/unpack/scratch_file.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/base/number.h"

enum {
    BLOCK = 4096,
    BUFFER_BYTES = 16 * BLOCK,
    CIPHER_BLOCK = 64,
    KEY_BYTES = crypto_stream_chacha20_KEYBYTES,
    VARIABLE_MAX = 64
};

struct scratch {
    int fd;
    uint64_t size;
    char variable[VARIABLE_MAX];
    uint8_t key[KEY_BYTES];
};

static uint64_t round_up(uint64_t offset)
{
    return (offset + BLOCK - 1) / BLOCK * BLOCK;
}

static bool identify(int fd, struct scratch *file)
{
    struct stat about;
    if (fstat(fd, &about) != 0)
        return false;

    *file = (struct scratch){.fd = fd, .size = (uint64_t)about.st_size};
    (void)snprintf(file->variable, sizeof(file->variable), SCRATCH_KEY_PREFIX "%jx_%jx",
                   (uintmax_t)about.st_dev, (uintmax_t)about.st_ino);
    return true;
}

/* Returns false for an ordinary file. */
static bool find_key(int fd, struct scratch *file)
{
    const char *hex = identify(fd, file) ? getenv(file->variable) : NULL;

    if (hex != NULL && (sodium_init() < 0 ||
                        sodium_hex2bin(file->key, KEY_BYTES, hex, strlen(hex), NULL, NULL, NULL)))
        abort(); /* the ciphertext would be taken for the disk */
    return hex != NULL;
}

int scratch_encrypt(int fd)
{
    struct scratch file;
    char hex[2 * KEY_BYTES + 1];
    if (!identify(fd, &file))
        return errno;
    if (sodium_init() < 0)
        return ENOTSUP;

    crypto_stream_chacha20_keygen(file.key);
    (void)sodium_bin2hex(hex, sizeof(hex), file.key, KEY_BYTES);
    return setenv(file.variable, hex, 1) == 0 ? 0 : errno;
}

bool scratch_is_encrypted(int fd)
{
    struct scratch file;
    return find_key(fd, &file);
}

/* Encrypts or decrypts. `offset` is a multiple of CIPHER_BLOCK. */
static void apply_cipher(const struct scratch *file, uint64_t offset, uint8_t *bytes, size_t size)
{
    static const uint8_t nonce[crypto_stream_chacha20_NONCEBYTES]; /* each file has its own key */

    (void)crypto_stream_chacha20_xor_ic(bytes, bytes, size, nonce, offset / CIPHER_BLOCK,
                                        file->key);
}

/* ---- writing ---- */

static int write_all(int fd, uint64_t offset, const uint8_t *bytes, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t written = pwrite(fd, bytes + done, size - done, (off_t)(offset + done));
        if (written <= 0)
            return written < 0 ? errno : ENOSPC;
        done += (size_t)written;
    }
    return 0;
}

static int append(struct scratch *file, const uint8_t *bytes, size_t size)
{
    uint8_t buffer[BUFFER_BYTES];
    int error = 0;

    for (size_t done = 0; error == 0 && done < size;) {
        size_t skip = file->size % CIPHER_BLOCK, part = ppn_min(size - done, BUFFER_BYTES - skip);
        memset(buffer, 0, skip);
        memcpy(buffer + skip, bytes + done, part);
        apply_cipher(file, file->size - skip, buffer, skip + part);

        error = write_all(file->fd, file->size, buffer + skip, part);
        file->size += part;
        done += part;
    }
    return error;
}

/* Appends zeros. Only whole blocks become holes. */
static int extend(struct scratch *file, uint64_t size)
{
    static const uint8_t zeros[BLOCK];
    const uint64_t last_block = size / BLOCK * BLOCK;
    if (size < file->size)
        return EINVAL;

    int error = append(file, zeros, ppn_min(round_up(file->size), size) - file->size);
    if (error == 0 && last_block > file->size) {
        error = ftruncate(file->fd, (off_t)last_block) == 0 ? 0 : errno;
        file->size = last_block;
    }
    return error != 0 ? error : append(file, zeros, size - file->size);
}

int scratch_write(int fd, uint64_t offset, const void *bytes, size_t size)
{
    struct scratch file;
    if (!find_key(fd, &file))
        return write_all(fd, offset, bytes, size);

    int error = extend(&file, offset);
    return error != 0 ? error : append(&file, bytes, size);
}

int scratch_resize(int fd, uint64_t size)
{
    struct scratch file;
    if (find_key(fd, &file))
        return extend(&file, size);
    return ftruncate(fd, (off_t)size) == 0 ? 0 : errno;
}

/* ---- reading ---- */

static bool is_hole(const uint8_t *block, size_t size)
{
    return size == BLOCK && block[0] == 0 && memcmp(block, block + 1, BLOCK - 1) == 0;
}

/* This uses preadv2, because ppn-confine.so replaces pread and preadv with this module. */
static ssize_t read_blocks(const struct scratch *file, uint64_t offset, uint8_t *bytes, size_t size)
{
    ssize_t got = preadv2(file->fd, &(struct iovec){bytes, size}, 1, (off_t)offset, 0);

    for (ssize_t at = 0; at < got; at += BLOCK) {
        size_t part = ppn_min((size_t)(got - at), BLOCK);
        if (!is_hole(bytes + at, part))
            apply_cipher(file, offset + (uint64_t)at, bytes + at, part);
    }
    return got;
}

ssize_t scratch_pread(int fd, void *bytes, size_t size, uint64_t offset)
{
    uint8_t buffer[BUFFER_BYTES];
    struct scratch file;
    size_t done = 0;
    if (!find_key(fd, &file))
        return pread(fd, bytes, size, (off_t)offset);

    while (done < size) {
        size_t skip = (offset + done) % BLOCK;
        ssize_t got = read_blocks(&file, offset + done - skip, buffer,
                                  ppn_min(round_up(skip + size - done), BUFFER_BYTES));
        if (got < 0)
            return -1;
        if ((size_t)got <= skip)
            break;

        size_t part = ppn_min((size_t)got - skip, size - done);
        memcpy((uint8_t *)bytes + done, buffer + skip, part);
        done += part;
    }
    return (ssize_t)done;
}

ssize_t scratch_read(int fd, void *bytes, size_t size)
{
    if (!scratch_is_encrypted(fd))
        return read(fd, bytes, size);

    off_t offset = lseek(fd, 0, SEEK_CUR);
    ssize_t got = offset >= 0 ? scratch_pread(fd, bytes, size, (uint64_t)offset) : -1;
    return got > 0 && lseek(fd, got, SEEK_CUR) < 0 ? -1 : got;
}
