// SPDX-License-Identifier: ISC
#pragma once

/* Writes and hashes the files that `ppn` downloads or unpacks. They often share a disk with running
 * VMs. Functions that return an int return 0 or an errno. */

#include "cli/common/cli_print.h"

enum { CLI_DIGEST_HEX_MAX = 128 };

/* How many bytes may still be written to the file's disk, above the reserve of lib/model/disk.h. */
uint64_t cli_file_free_space(int fd);

/* Writes `bytes`, but skips blocks of zeros. The file must therefore already read as zeros in that
 * range, or end before it, and the caller must set its length. Returns ENOSPC also if only the
 * reserve is left. *allowed starts at 0, and is the number of bytes that may be written before the
 * free space is checked again. */
int cli_file_write(int fd, uint64_t offset, struct ppn_slice bytes, uint64_t *allowed);

/* Computes a SHA-1, SHA-256 or SHA-512 digest. `digits`, its length in hexadecimal, selects
 * which. */
int cli_file_digest(int fd, uint64_t start, uint64_t size, size_t digits,
                    struct cli_progress *progress, char hex[static CLI_DIGEST_HEX_MAX + 1]);
