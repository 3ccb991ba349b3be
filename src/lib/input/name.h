// SPDX-License-Identifier: ISC
#pragma once

/* Names as people type them. lib/base/name.h says which ones are valid. */

#include "lib/base/error.h"
#include "lib/base/name.h"

/* Checks the name of something new. It is never corrected, because people will search for what they
 * typed. After INVALID, the failure's text suggests a valid name. */
enum ppn_error input_new_name(const char *text, struct ppn_failure *failure) PPN_CHECK;

/* Keeps Latin letters without their accents, and digits, with one '-' for whatever is between them.
 * The result may be empty. */
void input_suggest_name(const char *text, char name[static PPN_NAME_MAX + 1]);

/* Normalises a reference to an existing VM or node: "web", "Web", "web.ppn" and "web.ppn." all give
 * "web", as in DNS. Returns false if the text cannot be a name. */
bool input_known_name(const char *text, char name[static PPN_NAME_MAX + 1]);

/* Whether the text is such a reference to this name, fingerprint or UUID. */
bool input_name_means(const char *text, const char *name);
