// SPDX-License-Identifier: ISC
#pragma once

/* Random bytes of the kernel (getrandom). Waits at most for the kernel's first seed after boot; any
 * other failure ends the process, because it is not safe to continue. Any thread. */

#include <stddef.h>
#include <stdint.h>

void os_random_bytes(void *bytes, size_t size);
uint64_t os_random_u64(void);
