// SPDX-License-Identifier: ISC
#pragma once

/* Work that `ppn` does on the client's side. For each such request ppn-web starts itself again, so
 * this code may block. The child reads the body from WEB_COMMAND_FD and writes an HTTP answer
 * there: lines with "progress", then one with "done" or "error". The right was checked before. */

#include <stdint.h>

enum { WEB_COMMAND_FD = 3, WEB_COMMAND_BODY_MAX = 16 * 1024 };

struct web_command_call {
    const char *socket_path;
    const char *actor;
    const char *target; /* /web/commands/NAME or /web/uploads/NAME */
    uint64_t size;      /* of the body */
};

/* Returns the exit code. */
int web_command_run(const struct web_command_call *call);
