// SPDX-License-Identifier: ISC
#pragma once

/* The answers of the routes for images. See api_views.h. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/model/firmware.h"

struct api_image_view {
    const char *name;
    struct ppn_hash sha256; /* hash of the file as stored */
    uint64_t size_bytes;    /* on disk */
    uint64_t virtual_bytes; /* as the guest sees it; omitted from JSON if 0 */
    const char *format;     /* "qcow2", "raw" */
    enum ppn_firmware firmware;
    bool here;                /* the node that answers has the image */
    bool damaged;             /* the image is damaged on that node */
    const char *const *nodes; /* names of the live nodes that have the image */
    uint32_t node_count;
    uint32_t used_by;      /* number of local VMs that are based on the image */
    int64_t added_unix_ms; /* omitted from JSON if 0 */
};
