// SPDX-License-Identifier: ISC
#pragma once

/* What the router needs of the daemon. The router finds the route, checks who is calling, and calls
 * `serve`, which answers now or later through api_request.h. Nothing here blocks. */

#include <jansson.h>

#include "api/api_args.h"
#include "api/api_request.h"
#include "api/api_route.h"

/* Whom a backend serves. A route's row says whether it is open to admins and to devices. */
enum api_socket { API_SOCKET_MAIN, API_SOCKET_ADMINS, API_SOCKET_DEVICES };

struct api_backend {
    void *context;
    enum api_socket socket;
    void (*serve)(void *context, struct api_request *request);
    /* Whether a person's device may make this request, whose route is open to people. NULL: no. */
    bool (*allows_person)(void *context, const struct api_request *request);
    /* On the devices' socket: judges a request that uses the right `owner`. NULL: it is refused. */
    enum ppn_error (*check_owner)(void *context, const struct api_request *request,
                                  struct ppn_failure *failure);
    /* May be NULL. Judges each request that its socket allows, by the `sealed` of its route. */
    api_guard_fn *check_sealed;

    /* May be NULL. Called before the handler of a request. If it returns a note, `ended` gets that
     * once: at the end of the answer, at an upgrade, or when the asker leaves. */
    void *(*began)(void *context, const struct api_request *request);
    void (*ended)(void *note, const struct api_outcome *outcome);
};

const struct api_route *api_request_route(const struct api_request *request);
enum api_socket api_request_socket(const struct api_request *request);
/* The announced size of the body; 0: unknown. */
uint64_t api_request_announced_bytes(const struct api_request *request);
/* The segment of the path that stood for the first (0) or second (1) star, decoded; or "". */
const char *api_request_segment(const struct api_request *request, unsigned star);
/* The value of a parameter of the query, decoded; or NULL. */
const char *api_request_parameter(const struct api_request *request, const char *key);

/* Replaces the body, before the request is forwarded. False: out of memory. */
bool api_request_set_body(struct api_request *request, const json_t *body);

/* A name or id of a VM, as people write it. */
enum ppn_error api_vm_ref_parse(const char *text, struct api_vm_ref *vm,
                                struct ppn_failure *failure) PPN_CHECK;
/* A name, fingerprint or id of a node. */
enum ppn_error api_who_parse(const char *text, struct api_who *who,
                             struct ppn_failure *failure) PPN_CHECK;

/* Answers with the fields of `object` after "schema". It is taken over; NULL: out of memory. */
void api_reply_json(struct api_request *request, json_t *object);
/* Answers with an error that has the fields of `error`, which is taken over, and this code. */
void api_reply_error_json(struct api_request *request, enum ppn_error code, json_t *error);
/* One line of a stream, which the first line begins. `object` is taken over. FULL: no room. */
enum ppn_error api_stream_json(struct api_request *request, json_t *object) PPN_CHECK;
