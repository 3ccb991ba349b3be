// SPDX-License-Identifier: ISC
#pragma once

/* The settings that let this node restart without options. They are one row in the store. */

#include "lib/base/error.h"
#include "lib/store/store.h"
#include "pool/wire/stored.h"

struct node_pool;

/* Reads the row into pool->settings at start-up. They are zero if there is no row yet. */
enum ppn_error node_settings_load(struct node_pool *pool, struct ppn_failure *failure) PPN_CHECK;

/* Takes the node's name from the options, else from the settings, else from the host name. Puts it
 * into the settings. */
void node_settings_choose_name(struct node_pool *pool);

/* Writes pool->settings and calls done (may be NULL) with the result. If the write fails, labels
 * and cordon return to their values on the disk. All other fields keep their new values. */
void node_settings_save(struct node_pool *pool, store_done_fn *done, void *context);

/* Stores the seed, newest first. A later start needs it if no member answers at its old address. */
void node_settings_add_seed(struct node_pool *pool, const struct ppn_endpoint *seed);

/* Blocking access to the settings of any store, for start-up. */
enum ppn_error node_settings_read(struct store *store, struct wire_settings *settings,
                                  struct ppn_failure *failure) PPN_CHECK;
enum ppn_error node_settings_write(struct store *store, const struct wire_settings *settings,
                                   struct ppn_failure *failure) PPN_CHECK;
