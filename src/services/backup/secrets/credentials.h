// SPDX-License-Identifier: ISC
#pragma once

/* A destination's setting says when its credentials were last replaced. The later date wins a conflict
 * (pool/shared/shared_rules.h), so a change of anything else never brings withdrawn credentials back.
 * The date is not secret, so that a locked machine can merge too. */

#include "services/backup/restic/restic_repository.h"

struct node_shared;

#define NODE_CREDENTIALS_DATE "credentials_unix_ms"

/* Returns the date with which `repo` replaces the shared setting `name`. `known` is what that setting
 * has now, or NULL. */
uint64_t node_credentials_date(const struct node_shared *shared, const char *name,
                               const struct restic_repository *repo,
                               const struct restic_repository *known);
