// SPDX-License-Identifier: ISC
#pragma once

#include <stdint.h>
#include <sys/types.h>

/* The bytes that a process has read from and written to storage, or 0 if they are unknown. This
 * leaves out what the page cache serves. Root may ask about any unprivileged process. */
uint64_t os_process_io_bytes(pid_t pid);
