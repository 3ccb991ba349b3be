// SPDX-License-Identifier: ISC
#pragma once

/* A scratch file is a temporary file that is encrypted with a random key of its own. An import uses
 * them, so that a disk which becomes an encrypted VM is never stored in plaintext on the way.
 *
 * The key exists only in the environment of the process that created the file, in a variable that
 * is named after the file's inode. Child processes inherit it, and it is lost when they all end.
 *
 * The cipher is ChaCha20, so the file keeps its size and can be read at any offset. Invariants:
 * 1. The file is only appended to, so no part of the key stream is used twice.
 * 2. Each block of 4 KiB is either a hole, which stands for zeros, or only ciphertext. An
 *    incomplete last block is always ciphertext.
 *
 * Each function also accepts an ordinary file, and then only calls the C library. */

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define SCRATCH_KEY_PREFIX "PPN_SCRATCH_KEY_"

/* Makes this empty file a scratch file. Returns 0 or an errno. It changes the environment, so no
 * other thread may run. The process must not create ordinary files afterwards, because they could
 * reuse the inode. A scratch file that was truncated to 0 needs another call, which only replaces
 * the variable's value, and may therefore run beside other threads. */
int scratch_encrypt(int fd);
bool scratch_is_encrypted(int fd);

/* These return 0 or an errno, which is EINVAL if a scratch file is already longer than `offset` or
 * `size`. */
int scratch_write(int fd, uint64_t offset, const void *bytes, size_t size);
int scratch_resize(int fd, uint64_t size);

/* Like pread and read. */
ssize_t scratch_pread(int fd, void *bytes, size_t size, uint64_t offset);
ssize_t scratch_read(int fd, void *bytes, size_t size);
