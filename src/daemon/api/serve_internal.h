// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the files of the API's backend, serve*.c. Each of them answers the requests about
 * the topic in its name; serve.c answers from what this node already knows. */

#include <jansson.h>

#include "api/api_backend.h"
#include "node/pool/flows.h"
#include "daemon/api/serve.h"
#include "node/pool/pool.h"
#include "node/api/find.h"
#include "replica/reply.h"

void node_serve_ports(void *context, struct api_request *request);
void node_serve_vm_publish(void *context, struct api_request *request,
                           const struct api_publish *publish);
void node_serve_vm_unpublish(void *context, struct api_request *request,
                             const struct api_publish *publish);

void node_serve_vm_lost(void *context, struct api_request *request, const struct api_vm_ref *vm);
void node_serve_trash_restore(void *context, struct api_request *request,
                              const struct api_trash_ref *ref);
void node_serve_trash_purge(void *context, struct api_request *request,
                            const struct api_trash_ref *ref);
void node_serve_vms_off(void *context, struct api_request *request);
void node_serve_vm_logs(void *context, struct api_request *request, const struct api_logs *logs);
void node_serve_vm_console(void *context, struct api_request *request, const struct api_vm_ref *vm);
void node_serve_vm_login(void *context, struct api_request *request, const struct api_login *login);
void node_serve_vm_ssh(void *context, struct api_request *request, const struct api_vm_ref *vm);
/* Upgrades the request and joins it to a connected socket, which it takes over. A slow reader on
 * either side makes the other side wait. */
void node_serve_socket(struct os_loop *loop, struct api_request *request, int fd);
void node_serve_vm_channel(void *context, struct api_request *request, const struct api_vm_ref *vm);

void node_serve_path(void *context, struct api_request *request, const struct api_who *who);

void node_serve_joins(void *context, struct api_request *request);
void node_serve_join_admit(void *context, struct api_request *request,
                           const struct api_admit *admit);
void node_serve_join_deny(void *context, struct api_request *request, const struct api_who *who);
void node_serve_node_revoke(void *context, struct api_request *request,
                            const struct api_revoke *revoke);
void node_serve_node_rights(void *context, struct api_request *request,
                            const struct api_rights *asked);
void node_serve_invite(void *context, struct api_request *request, const struct api_invite *invite);
void node_serve_log(void *context, struct api_request *request);
void node_serve_log_export(void *context, struct api_request *request);
void node_serve_log_latest(void *context, struct api_request *request,
                           const struct api_latest *latest);
void node_serve_log_submit(void *context, struct api_request *request,
                           const struct api_entries *entries);
/* For a person on this machine: a node that is admitted here counts as at home (node_keys_admitted). */
void node_serve_log_submit_here(void *context, struct api_request *request,
                                const struct api_entries *entries);

void node_serve_images(void *context, struct api_request *request);
void node_serve_image_put(void *context, struct api_request *request,
                          const struct api_image_put *put);
void node_serve_image_remove(void *context, struct api_request *request,
                             const struct api_image_ref *image);
void node_serve_image_fetch(void *context, struct api_request *request,
                            const struct api_image_ref *image);
