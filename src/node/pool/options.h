// SPDX-License-Identifier: ISC
#pragma once

/* The options of ppn-node. The command line wins over the configuration file, and the file wins
 * over the stored settings. This file only parses: it opens no socket and changes no file. */

#include <stdbool.h>
#include <stdint.h>

#include "pool/admission/entry.h"
#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/base/limits.h"
#include "lib/base/log.h"
#include "lib/base/name.h"

enum { NODE_PATH_MAX = 255, NODE_HOST_MAX = 255, NODE_TOKEN_MAX = 2047, NODE_INTERFACE_MAX = 15 };
enum { NODE_RELAY_PORTS_MAX = 1024, NODE_RELAY_PORTS_DEFAULT = 256 }; /* mailboxes */

enum { NODE_OPEN_MAX = 64, NODE_WARNINGS_MAX = 8 };
enum { NODE_RECOVERY_KEYS_MAX = 8, NODE_PUBLIC_KEY_SIZE = 32 };

enum node_mesh_mode { NODE_MESH_AUTO, NODE_MESH_KERNEL, NODE_MESH_USERSPACE, NODE_MESH_PLAIN };

/* HOST[:PORT] or [ADDR]:PORT; port 0 means the default. */
struct node_host {
    char host[NODE_HOST_MAX + 1];
    uint16_t port;
};

struct node_options {
    char found[PPN_NAME_MAX + 1]; /* name of the network to found, or "" */
    uint32_t seed_count;
    uint32_t recovery_count; /* with found: public keys that may name new roots one day */
    uint8_t recovery[NODE_RECOVERY_KEYS_MAX][NODE_PUBLIC_KEY_SIZE];
    bool admin_elsewhere; /* with found, on a rented machine: the secret of admin_key is not here */
    uint8_t admin_key[NODE_PUBLIC_KEY_SIZE];
    struct admission_range guests; /* with found: addresses for all VMs; bits 0: the usual ones */
    struct node_host seeds[PPN_SEEDS_MAX];
    char token[NODE_TOKEN_MAX + 1]; /* or @FILE: node_options_token reads it when it is needed */
    char name[PPN_NAME_MAX + 1];    /* "": the host name, made valid */
    char state_dir[NODE_PATH_MAX + 1];
    char socket[NODE_PATH_MAX + 1];
    char runtime_dir[NODE_PATH_MAX + 1]; /* "": "secret" beside the socket */
    struct node_host listen; /* host "": every address */
    uint32_t advertise_count;
    struct node_host advertise[PPN_ENDPOINTS_MAX];
    char interface[NODE_INTERFACE_MAX + 1];
    enum node_mesh_mode mesh;
    uint32_t open_count;
    uint16_t open[NODE_OPEN_MAX]; /* ports of this machine that members reach, TCP and UDP */
    uint32_t label_count;
    struct ppn_label labels[PPN_LABELS_MAX];
    uint16_t relay_port;           /* of ppn-relay; its mailboxes are at the ports after it */
    uint16_t relay_port_last;      /* of its mailboxes */
    uint16_t relay_tcp_port;       /* of the bridge beside it; 0: none */
    uint64_t relay_rate_bytes;     /* bytes per second that one node may send; 0: no limit */
    uint64_t transfer_rate_bytes;  /* bytes per second for all large files sent; 0: no limit */
    uint64_t memory_reserve_bytes; /* kept for the machine itself; 0: the default rule of host */
    uint8_t vcpus_per_cpu;         /* 0: the default */
    bool copies;                   /* whether this machine holds copies of others' VMs */
    uint32_t copy_grace_s;         /* until a copy on a silent machine is made anew elsewhere */
    uint32_t sync_timeout_ms;      /* how long a flush waits for a silent holder */
    enum ppn_log_level log_level;
    char config[NODE_PATH_MAX + 1]; /* the file that was read; "": none, or a pipe or device */
    bool found_in_file; /* `found` comes from the file: it works only once (founded.h) */
    uint32_t warning_count; /* of values that are taken, but hardly meant; it may pass the limit */
    struct ppn_failure warnings[NODE_WARNINGS_MAX];
    /* The line of the file that the failure, or a warning, is about; 0: none. With `json`, which
     * PPN_FAILURES=json sets, their texts do not name it. */
    uint32_t line, warning_lines[NODE_WARNINGS_MAX];
    bool json;
    bool check_config;
    bool guard_ports, free_ports; /* ports.h */
    bool rejoin;
    bool help;
    bool version;
};

/* Fills *options from argv and, where --config names one (or the default file exists), from that
 * file. A wrong option, value or file: PPN_ERROR_INVALID or PPN_ERROR_NOT_FOUND with a sentence. */
enum ppn_error node_options_parse(int argc, char **argv, struct node_options *options,
                                  struct ppn_failure *failure) PPN_CHECK;

/* One KEY=VALUE of the configuration file, KEY being an option's long name. Exposed for tests. */
enum ppn_error node_options_set(struct node_options *options, const char *key, const char *value,
                                struct ppn_failure *failure) PPN_CHECK;

/* The invite itself, read from its file where one is named: NOT_FOUND, INVALID. */
enum ppn_error node_options_token(const struct node_options *options,
                                  char token[static NODE_TOKEN_MAX + 1],
                                  struct ppn_failure *failure) PPN_CHECK;

/* Fails if the machine is no node yet, and its invite or all of its seeds cannot work. */
enum ppn_error node_options_can_join(const struct node_options *options,
                                     struct ppn_failure *failure) PPN_CHECK;

/* The text of --help. */
const char *node_options_usage(void);
