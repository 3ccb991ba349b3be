// SPDX-License-Identifier: ISC
#pragma once

/* The arguments of requests, typed and checked. The router fills these from path, query and JSON
 * body, and a backend never sees unchecked text. They belong to the request and live as long as it;
 * a backend that needs them longer copies them (spec.user_data included). */

#include <stdbool.h>
#include <stdint.h>

#include "api/api_image.h"
#include "base/facts.h"
#include "base/id.h"
#include "base/name.h"
#include "base/rights.h"
#include "base/slice.h"
#include "base/vm.h"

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

/* A VM in the trash. */
struct api_trash_ref {
    struct api_vm_ref vm;
    char node[PPN_NAME_MAX + 1]; /* on this node, or "" */
    char name[PPN_NAME_MAX + 1]; /* restore: its new name, or "" */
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
    struct ppn_vm_spec spec;
    bool fresh;      /* the client just made the id, so no node knows it yet */
    bool wait_ready; /* answer when the first boot has finished, not when the VM is in service */
    bool has_encrypted, has_copy; /* the request has these fields, so no default replaces them */
};

/* A port of a VM at which a machine answers, or a domain. */
struct api_publish {
    struct api_vm_ref vm;
    char domain[PPN_DOMAIN_MAX + 1]; /* "": a port */
    uint16_t port;
    uint16_t vm_port;
    bool udp;
    /* The answering node; "": a machine in the LAN of the VM's node, or for a domain the only
     * machine with a public address. */
    char node[PPN_NAME_MAX + 1];
};

/* A login to a VM with a one-time key. */
struct api_login {
    struct api_vm_ref vm;
    char public_key[PPN_SSH_KEY_TEXT_MAX + 1];
};

struct api_logs {
    struct api_vm_ref vm;
    bool follow;
    uint32_t tail_lines; /* 0: from the start */
};

struct api_admit {
    struct api_who who;
    bool has_rights;        /* false: it gets its earlier rights, or the default for own machines */
    bool relay;             /* adds the right `relay` to the other rights */
    uint32_t rights;        /* PPN_RIGHT_* */
    uint32_t lease_seconds; /* how long it is a member, unless renewed; 0: for ever */
    char replaces[PPN_NAME_MAX + 2]; /* a node whose VMs it gets, by name or fingerprint; or "" */
    uint32_t label_count;
    struct ppn_label labels[PPN_LABELS_MAX];
};

struct api_rights {
    struct api_who who;
    uint32_t rights; /* PPN_RIGHT_*: exactly these */
};

struct api_revoke {
    struct api_who who;
    bool dry_run; /* only check whether it is possible */
    char reason[PPN_REASON_MAX + 1];
};

struct api_invite {
    uint32_t uses;          /* 1 .. API_INVITE_USES_MAX */
    uint32_t ttl_seconds;   /* 1 .. API_TTL_SECONDS_MAX */
    uint32_t rights;        /* for machines that join with it */
    uint32_t lease_seconds; /* for machines that join with it; 0: for ever */
    uint32_t label_count;
    struct ppn_label labels[PPN_LABELS_MAX];
};

struct api_latest {
    bool force; /* a person confirms that no other member is left */
};

/* Bytes of signed entries as GET /v1/log/export gives them; not looked at by the router. */
struct api_entries {
    struct ppn_slice bytes;
};

/* PATCH /v1/labels: sets, and removes where the value is null. */
struct api_label_change {
    struct ppn_label label;
    bool remove;
};

struct api_labels {
    uint32_t change_count;
    struct api_label_change changes[PPN_LABELS_MAX];
};
