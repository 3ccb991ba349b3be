// SPDX-License-Identifier: ISC
#pragma once

/* The limits of requests, and those of their arguments that several folders use. The others are
 * beside their handlers. */

#include <stdbool.h>
#include <stdint.h>

#include "api/api_image.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/model/rights.h"
#include "lib/base/slice.h"
#include "lib/model/vm_fields.h"

enum {
    API_TTL_SECONDS_MAX = 30 * 24 * 3600, /* of an invite */
    API_INVITE_USES_MAX = 1024,
    API_LEASE_SECONDS_MAX = 10 * 365 * 24 * 3600, /* of a membership */
    API_TAIL_LINES_MAX = 100000,
    API_GRACE_SECONDS_MAX = 3600
};

/* A VM by name or by id (its request id); is_id tells which. text is what the person wrote. */
struct api_vm_ref {
    char text[PPN_NAME_MAX + 1];
    bool is_id;
    struct ppn_request_id id;
};

enum api_who_kind { API_WHO_NAME, API_WHO_FINGERPRINT, API_WHO_ID };

/* A node or a joiner: by name, by fingerprint "xxxx-xxxx-xxxx-xxxx" (ppn_fingerprint, lower case in
 * text) or by its whole id (64 hexadecimal digits, in id). */
struct api_who {
    enum api_who_kind kind;
    char text[2 * PPN_ID_SIZE + 1];
    struct ppn_node_id id;
};

/* POST /v1/vms and POST /v1/placement. spec.id is always set: made by the client, or by the router
 * for a placement question without one. image_hash and image_bytes are for the backend to resolve.
 */
struct api_run {
    ppn_field_set given; /* the fields of the config that the request has */
    struct ppn_vm_spec spec;
    bool fresh;      /* the client just made the id, so no node knows it yet */
    bool wait_ready; /* answer when the first boot has finished, not when the VM is in service */
    bool has_encrypted, has_copy; /* the request has these fields, so no default replaces them */
    uint8_t user_data[PPN_USER_DATA_MAX]; /* spec.user_data points here, or is NULL */
};
