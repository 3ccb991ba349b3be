// SPDX-License-Identifier: ISC
#pragma once

/* A route that the backend defines itself, and whose body it parses itself. The router only matches
 * it, checks who is calling, and decodes the path and the query. */

#include <jansson.h>

#include "api/api_request.h"

/* How a route takes its body and may answer. */
enum api_route_shape {
    API_SHAPE_PLAIN,   /* small body, any answer */
    API_SHAPE_UPLOAD,  /* the body is streamed to the backend */
    API_SHAPE_CONSOLE, /* may become two raw streams */
};

struct api_action {
    enum api_method method; /* not PATCH, which cannot be forwarded */
    const char *path;       /* after "/v1/"; up to two of its segments may be a star */
    const char *query;      /* the parameters it knows, space-separated; NULL: none */
    enum api_route_shape shape;
    bool local; /* only for local users; other members are refused */
};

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
/* One line of a stream, which the first line begins. `object` is taken over. FULL: no room. */
enum ppn_error api_stream_json(struct api_request *request, json_t *object) PPN_CHECK;
