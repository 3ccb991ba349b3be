// SPDX-License-Identifier: ISC
#pragma once

#include <stdint.h>

#include "lib/image/image_format.h"

enum { VM_PATH_MAX = 511 };

struct vm_image {
    char path[VM_PATH_MAX + 1]; /* the base file, never written */
    enum image_format format;
    uint64_t virtual_bytes;
};
