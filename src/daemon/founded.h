// SPDX-License-Identifier: ISC
#pragma once

/* The files that ppn-node writes in /etc/ppn. `found = NETWORK` stays in the configuration file,
 * but it must found only once. The state directory may be empty later, because its disk is not
 * mounted or somebody removed it. A second network of that name would then look like the first. So
 * the file CONFIG.founded records the founding outside the state directory. A network that is
 * founded from the command line needs no such file. */

#include "lib/base/error.h"
#include "pool/keys/backup_key.h"
#include "node/pool/options.h"

/* CONFLICT when the configuration file has `found` and has founded a network before. */
enum ppn_error node_founded_check(const struct node_options *options,
                                  struct ppn_failure *failure) PPN_CHECK;

/* A member must not begin anew either, and a folder `vms` that looks empty would tell the pool that
 * its VMs are removed. So CONFIG.state-disk and CONFIG.vms-disk name these folders while each lies on
 * a disk of its own. CONFLICT when one of them has lost its content. */
enum ppn_error node_founded_check_disks(const struct node_options *options, bool has_state,
                                        struct ppn_failure *failure) PPN_CHECK;
/* Writes or removes those two files. A failure is only logged. */
void node_founded_remember_disks(const struct node_options *options);

/* Chooses the range for guests if the options name none. CONFLICT when this machine is in a network
 * that overlaps it. */
enum ppn_error node_founded_range(struct node_options *options,
                                  struct ppn_failure *failure) PPN_CHECK;

/* Creates a recovery key if a person founds at a terminal and named none. Only that terminal shows
 * the key, as words to write down. The public key goes into the options. Does nothing if the admin
 * key is elsewhere, because the provider of a rented machine can read its terminal.
 * *certificate is set if a key is created. Error: NO_MEMORY. */
enum ppn_error node_founded_paper(struct node_options *options,
                                  struct backup_certificate *certificate,
                                  struct ppn_failure *failure) PPN_CHECK;

/* CONFLICT: `admin-key` was set after the founding, and the log does not know that key. The log
 * also keeps former admins, so the daemon still starts after the key was removed as an admin. */
struct admission;
enum ppn_error node_founded_key(const struct node_options *options, const struct admission *log,
                                struct ppn_failure *failure) PPN_CHECK;

/* Records that the network in `found` exists. A failure is only logged. */
void node_founded_remember(const struct node_options *options);

/* Replaces `found`, `seed` and `token` in the configuration file with those of the options, and
 * `name` if they have one. The other lines stay. Removes CONFIG.founded if the options found a new
 * network. Does nothing without a configuration file. */
enum ppn_error node_founded_rewrite(const struct node_options *options,
                                    struct ppn_failure *failure) PPN_CHECK;
