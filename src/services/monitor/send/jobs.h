// SPDX-License-Identifier: ISC
#pragma once

/* The jobs of the program ppn-alert. */

#include <jansson.h>

#include "lib/base/error.h"

/* Sends {"channel":{...},"message":{"subject","body","urgent",...}}. webhook.h says what a webhook
 * gets. A failure contains neither the secret nor the path of the URL. */
enum ppn_error alert_deliver(const json_t *order, struct ppn_failure *failure) PPN_CHECK;

/* Asks smartctl about the disks in the folder `block`, as /sys/block lists them, and returns the
 * report, or NULL. `before` is the last report, and may be NULL. `ppn doctor` calls this too. */
json_t *alert_ask_disks(const char *block, const json_t *before, struct ppn_failure *failure);
/* Replaces the report at `path` by a new one. `failure` must be zeroed. */
enum ppn_error alert_check_disks(const char *block, const char *path,
                                 struct ppn_failure *failure) PPN_CHECK;

/* Asks apt what it would upgrade, using the package lists that it has in `folder`, and replaces the
 * report at `path`. It removes the report if there are no lists, or if apt fails. */
enum ppn_error alert_check_updates(const char *folder, const char *path,
                                   struct ppn_failure *failure) PPN_CHECK;
