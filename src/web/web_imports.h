// SPDX-License-Identifier: ISC
#pragma once

/* The imports that continue without their browser (web/core/web_import_table.h). Each upload has
 * a child process (web_command.h), which also runs the attempts. Ending that process frees the
 * upload, so the loop never waits for the disk. */

#include "lib/os/os_child.h"
#include "web/web_exchange.h"

/* Returns NULL if memory runs out. */
struct web_imports *web_imports_open(struct web_server *server);
/* Cancels all imports. NULL is allowed. */
void web_imports_close(struct web_imports *imports);

/* Starts the child for an upload that is to be kept, and takes charge of it. */
enum ppn_error web_imports_spawn(const struct web_exchange *exchange, struct os_child_config child,
                                 struct ppn_failure *failure) PPN_CHECK;

/* Answers a request to list, retry or remove imports. */
enum MHD_Result web_imports_answer(struct web_exchange *exchange);

/* Removes the imports of accounts that no longer exist. NULL is allowed. */
void web_imports_prune(struct web_imports *imports);
