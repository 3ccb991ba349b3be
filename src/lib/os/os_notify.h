// SPDX-License-Identifier: ISC
#pragma once

/* The service manager's notification protocol (sd_notify(3)): one datagram to $NOTIFY_SOCKET. Does
 * nothing when there is none. Never blocks. */

#include <stdbool.h>

/* For example "READY=1\nSTATUS=alone in network home". */
void os_notify(const char *state);
/* Whether $NOTIFY_SOCKET is set, which means that this process runs as a service. */
bool os_notify_wanted(void);
