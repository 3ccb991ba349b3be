// SPDX-License-Identifier: ISC
#pragma once

/* Turns the state of the flows into API views. A view points into its buffer and into the flows, so
 * use it at once. */

#include <jansson.h>

#include "pool/admission/explain.h"
#include "pool/admission/words.h"
#include "api/api_views.h"
#include "node/api/vm_view.h"
#include "node/pool/pool.h"
#include "node/vms/vm_owner.h"
#include "lib/os/os_file.h"

struct node_join;
struct problem_list;

struct node_view_buffer {
    struct ppn_profile profile;
    struct ppn_load load;
    struct admission_labels given;
    struct node_member member;
    char fingerprint[PPN_FINGERPRINT_TEXT], owner[PPN_FINGERPRINT_TEXT];
    char address[64];
    struct ppn_profile offers;
    char words[ADMISSION_WORDS_TEXT], path[OS_PATH_MAX + 16];
    char author[PPN_FINGERPRINT_TEXT], subject[PPN_NAME_MAX + 1];
    char text[2 * ADMISSION_TEXT_MAX];
    struct api_relay_view relay;
    struct node_vm_view_buffer vm;
    struct ppn_hash parents[16];
};

/* False: no such member. */
bool node_view_node(const struct node_flows *flows, const struct ppn_node_id *id,
                    struct node_view_buffer *buffer, struct api_node_view *view);
void node_view_join(const struct node_flows *flows, const struct node_join *join,
                    struct node_view_buffer *buffer, struct api_join_view *view);
/* Adds `outside` and `invite_key` to the JSON of that view. */
void node_view_join_origin(const struct node_join *join, json_t *object);
void node_view_entry(const struct node_flows *flows, uint32_t index,
                     struct node_view_buffer *buffer, struct api_log_entry_view *view);
/* The answer of GET /v1/status. NULL: out of memory. */
json_t *node_view_status(const struct node_flows *flows, struct node_view_buffer *buffer);
/* A node_problems_fn (services/monitor/alerts.h). */
void node_view_problems(const struct node_flows *flows, bool whole, struct problem_list *list);
