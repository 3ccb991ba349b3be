// SPDX-License-Identifier: ISC
#pragma once

/* Finds the handler of a request, and the permission that it needs. Pure.
 *
 * A target is never decoded or repaired: it has one accepted spelling, the routes are matched
 * against those bytes, and the same bytes go to ppn-node. So ppn-web and ppn-node always select the
 * same route. */

#include <stddef.h>

enum { WEB_TARGET_MAX = 1023 }; /* path and query */

#define WEB_IMPORTS_PATH   "/web/imports/"
#define WEB_KEEP_PARAMETER "keep" /* the ID of an import that continues without its browser */

/* Each level includes the ones before it. No route names PERSON; see web_route_for_people. */
enum web_right {
    WEB_RIGHT_NONE,
    WEB_RIGHT_PERSON,
    WEB_RIGHT_LOOK,
    WEB_RIGHT_OPERATE,
    WEB_RIGHT_OWNER
};

enum web_handler {
    WEB_HANDLER_NONE,
    WEB_HANDLER_FILE,
    WEB_HANDLER_SIGN_IN,
    WEB_HANDLER_SESSION,
    WEB_HANDLER_TICKET,
    WEB_HANDLER_CONSOLE,
    WEB_HANDLER_COMMAND,
    WEB_HANDLER_UPLOAD,
    WEB_HANDLER_IMPORTS,
    WEB_HANDLER_API
};

struct web_route {
    enum web_handler handler;
    enum web_right right;
    bool passkey; /* the owner's device uses it only with its passkey */
};

/* "none", "person", "look", "operate" or "owner". */
const char *web_right_name(enum web_right right);

/* Returns true for an absolute path, optionally followed by a query. The path must have no empty
 * segment, no segment that begins with a dot, and no escape for a character that structures a
 * URL. */
bool web_target_valid(const char *target);

/* The target must be valid. The handler is WEB_HANDLER_NONE if there is no such route. */
struct web_route web_route_find(const char *method, const char *target);

/* Whether a person's device may try this route. ppn-node checks that the VM is theirs. */
bool web_route_for_people(const char *method, const char *target);

/* Whether this is the upload for an import that continues without its browser. */
bool web_target_keeps_upload(const char *target);

/* Copies a parameter of the query as it is spelled. Returns false if it is missing or too long. */
bool web_target_parameter(const char *target, const char *key, char *value, size_t capacity);
