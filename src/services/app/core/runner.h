// SPDX-License-Identifier: ISC
#pragma once

/* The path of ppn-app.sh in a guest, and its exit codes. */

#define APP_RUNNER "/usr/local/sbin/ppn-app"

enum { APP_EXIT_BUSY = 75, APP_EXIT_NO_SCRIPT = 76 };
