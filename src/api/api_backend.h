// SPDX-License-Identifier: ISC
#pragma once

/* One function for each kind of request. src/node implements them, and the router calls them with
 * checked arguments. For a NULL function the router answers "unsupported".
 *
 * Each function answers now or later through api_request.h. Nothing here blocks. */

#include "api/api_action.h"
#include "api/api_args.h"
#include "api/api_request.h"

struct api_backend {
    void *context;
    const char *closed; /* error text for NULL functions; NULL: the default text */

    /* May be NULL. Called before the function of a request. If it returns a note, `ended` gets that
     * once: at the end of the answer, at an upgrade, or when the asker leaves. */
    void *(*began)(void *context, const struct api_request *request);
    void (*ended)(void *note, const struct api_outcome *outcome);

    void (*status)(void *context, struct api_request *request);
    void (*nodes)(void *context, struct api_request *request);
    void (*vms)(void *context, struct api_request *request);
    void (*events)(void *context, struct api_request *request);

    /* Progress lines, then api_stream_vm() or api_reply_failure(). */
    void (*run)(void *context, struct api_request *request, const struct api_run *run);
    /* API_LIST_PLACEMENT, best first, then those that do not fit. */
    void (*placement)(void *context, struct api_request *request, const struct api_run *run);

    /* Routes of the backend itself, by index until NULL, and the function that serves them all. */
    const struct api_action *(*action_route)(size_t index);
    void (*action)(void *context, struct api_request *request, const struct api_action *route);

    /* Its machine is gone: the VM belongs to nobody from now on. api_reply_done(). */
    void (*vm_lost)(void *context, struct api_request *request, const struct api_vm_ref *vm);
    /* API_LIST_VMS of those that were removed. */
    void (*trash)(void *context, struct api_request *request);
    void (*trash_restore)(void *context, struct api_request *request,
                          const struct api_trash_ref *ref);
    /* Deletes its disk permanently: api_reply_done(). */
    void (*trash_purge)(void *context, struct api_request *request,
                        const struct api_trash_ref *ref);
    /* This machine shuts down: asks its guests to do so too, answers when the last one is off. */
    void (*vms_off)(void *context, struct api_request *request);
    /* API_STREAM_BYTES: the serial log as it is. */
    void (*vm_logs)(void *context, struct api_request *request, const struct api_logs *logs);
    /* api_upgrade() or an error. */
    void (*vm_console)(void *context, struct api_request *request, const struct api_vm_ref *vm);
    void (*vm_channel)(void *context, struct api_request *request, const struct api_vm_ref *vm);

    /* API_LIST_PORTS: all that are published, as far as this machine sees them. */
    void (*ports)(void *context, struct api_request *request);
    /* api_reply_json(), with "port". */
    void (*vm_publish)(void *context, struct api_request *request,
                       const struct api_publish *publish);
    /* Removes the publications with this `port` and `udp` on any node: api_reply_done(). */
    void (*vm_unpublish)(void *context, struct api_request *request,
                         const struct api_publish *publish);

    /* api_reply_login(): a certificate for the person's key, and the VM's user and host key. */
    void (*vm_login)(void *context, struct api_request *request, const struct api_login *login);
    /* api_upgrade(): bytes to and from the guest's SSH server. */
    void (*vm_ssh)(void *context, struct api_request *request, const struct api_vm_ref *vm);

    void (*joins)(void *context, struct api_request *request);
    /* These need the admin key of this node; they are never taken from another member. */
    void (*join_admit)(void *context, struct api_request *request, const struct api_admit *admit);
    void (*join_deny)(void *context, struct api_request *request, const struct api_who *who);
    void (*node_revoke)(void *context, struct api_request *request,
                        const struct api_revoke *revoke);
    void (*node_rights)(void *context, struct api_request *request,
                        const struct api_rights *rights);
    void (*invite)(void *context, struct api_request *request, const struct api_invite *invite);

    /* A node decides for itself whether it takes new VMs; elsewhere the request is forwarded. */
    void (*node_cordon)(void *context, struct api_request *request, const struct api_who *who);
    void (*node_uncordon)(void *context, struct api_request *request, const struct api_who *who);
    void (*node_path)(void *context, struct api_request *request, const struct api_who *who);
    void (*labels)(void *context, struct api_request *request, const struct api_labels *labels);
    void (*rekey)(void *context, struct api_request *request);
    void (*leave)(void *context, struct api_request *request);

    /* API_LIST_LOG, parents before children. */
    void (*log)(void *context, struct api_request *request);
    /* API_STREAM_BYTES. */
    void (*log_export)(void *context, struct api_request *request);
    /* Answers when the log has been compared with another member's since the start, or refuses
     * after some seconds. The admin key of this node signs nothing before that comparison. */
    void (*log_latest)(void *context, struct api_request *request, const struct api_latest *latest);
    void (*log_submit)(void *context, struct api_request *request,
                       const struct api_entries *entries);

    void (*images)(void *context, struct api_request *request);
    /* Called before the body: install an api_watch with `body` and `body_end`. Progress lines are
     * possible after body_end; then api_stream_image() or api_reply_failure(). */
    void (*image_put)(void *context, struct api_request *request, const struct api_image_put *put);
    void (*image_remove)(void *context, struct api_request *request,
                         const struct api_image_ref *image);
    /* Progress lines, then api_stream_image(). */
    void (*image_fetch)(void *context, struct api_request *request,
                        const struct api_image_ref *image);
};
