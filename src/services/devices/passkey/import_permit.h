// SPDX-License-Identifier: ISC
#pragma once

/* A passkey cannot sign an upload, so approving PUT /web/imports/NAME gives the device a permit.
 * ppn-web then runs `ppn import` in the device's name, and the permit lets its requests pass.
 *
 *   approved ── POST /v1/imports, for a disk and that NAME ──> bound to that task
 *      └── IMPORT_PERMIT_HOURS, or a failed attempt ──> expired
 *
 * A permit covers only one VM, and never reads a disk. It belongs to the passkey that approved it, and
 * ends with that passkey. The requests of a bound task do not expire, because an import can take any
 * time. A restart of ppn-node ends both the permits and the uploads. */

#include "api/api_backend.h"
#include "lib/base/name.h"
#include "lib/base/time.h"

enum {
    IMPORT_PERMITS_MAX = 32, /* when the table is full, a new permit replaces the oldest */
    IMPORT_PERMIT_HOURS = 72 /* long enough for the upload, which precedes the import */
};

struct import_permits {
    struct import_permit {
        struct ppn_node_id passkey; /* the passkey's mark, which also identifies the device */
        char vm[PPN_NAME_MAX + 1];
        char task[PPN_UUID_TEXT]; /* empty until the permit is bound to a task */
        struct ppn_instant until;
    } at[IMPORT_PERMITS_MAX];
    uint32_t oldest;
};

/* Returns the VM's name if this request is an import, and otherwise NULL. The name points into
 * `target`. */
const char *import_permit_subject(enum api_method method, const char *target);

void import_permit_add(struct import_permits *permits, const struct ppn_node_id *passkey,
                       const char *vm, struct ppn_instant now);

/* Ends the passkey's permits for this VM that are not bound to a task. */
void import_permit_end(struct import_permits *permits, const struct ppn_node_id *passkey,
                       const char *vm);

/* Whether one of the passkey's permits covers the request. This may bind the permit. */
bool import_permit_use(struct import_permits *permits, const struct ppn_node_id *passkey,
                       const struct api_request *request, struct ppn_instant now);
