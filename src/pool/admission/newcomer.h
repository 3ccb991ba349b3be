// SPDX-License-Identifier: ISC
#pragma once

/* What is checked before a new machine is admitted. These rules apply when an entry is made, and
 * never when one is read, so existing entries stay valid. Pure.
 *
 * A machine outside the office may be a rented server. An own machine receives the pool's secrets,
 * so the owner must say which of the two it is: in its admission, or in its invite. */

#include "pool/admission/admission.h"
#include "pool/admission/request.h"

/* Devices open the web UI under this name. */
#define ADMISSION_RESERVED_NAME "pool"

/* The label of an invite whose machines are the owner's wherever they are. It is a label so that
 * every release can read the entry. The machines do not inherit it. */
#define ADMISSION_OWN_LABEL "ppn-own"

/* INVALID if the name is reserved. */
enum ppn_error admission_check_new_name(const char *name, struct ppn_failure *why);
/* The same, but a machine that was admitted under the name may keep it. */
enum ppn_error admission_check_name(const struct admission *log, const struct ppn_node_id *node,
                                    const char *name, struct ppn_failure *why);

/* The refusal to admit a machine outside the office with the default permissions. */
enum ppn_error admission_refuse_outside(const char *name, const char *address,
                                        struct ppn_failure *why);

/* Adds ADMISSION_OWN_LABEL. INVALID if the invite is for rented machines; FULL. */
enum ppn_error admission_invite_mark_own(struct admission_invite *invite, struct ppn_failure *why);
bool admission_invite_is_marked_own(const struct admission_invite *invite);

/* Whether the request has a usable invite that says neither "own" nor "rented". */
bool admission_invite_is_for_office(const struct admission *log, struct ppn_wall now,
                                    const struct admission_request *request);

/* A machine that an admin admits does not use up its invite. This says whether the invite must be
 * closed instead: it had one use left, or the machine's provider can read it. */
bool admission_invite_is_spent(const struct admission *log, const struct admission_key *invite,
                               uint32_t rights);
/* The reason in the entry that closes it. */
#define ADMISSION_INVITE_SPENT "its machine was admitted"
