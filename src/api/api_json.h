// SPDX-License-Identifier: ISC
#pragma once

/* Views as JSON objects (jansson). Each returns a new reference, or NULL when out of memory. Text
 * that is no UTF-8 (a broken peer's) is replaced by "?". */

#include <jansson.h>

#include "api/api_views.h"

json_t *api_json_node(const struct api_node_view *node);
json_t *api_json_vm(const struct api_vm_view *vm);
json_t *api_json_port(const struct api_port_view *port);
json_t *api_json_status(const struct api_status *status);
json_t *api_json_join(const struct api_join_view *join);
json_t *api_json_entry(const struct api_log_entry_view *entry);
json_t *api_json_image(const struct api_image_view *image);
json_t *api_json_row(const struct api_placement_row *row);
json_t *api_json_path(const struct api_path_view *path);
json_t *api_json_login(const struct api_login_view *login);
json_t *api_json_invite(const struct api_invite_view *invite);
json_t *api_json_progress(const struct api_progress *progress);
json_t *api_json_event(const struct api_event *event);
json_t *api_json_member(const struct ppn_node_id *id, const char *name);
