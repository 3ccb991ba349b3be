// SPDX-License-Identifier: ISC
#pragma once

/* Messages advise commands, and PPN OS has no shell. So advice passes through here where it leaves
 * a program, and on PPN OS names the screen's key or the page instead. Users' text must not. */

#include <stdbool.h>
#include <stddef.h>

#include "host/os_release.h"

enum { HOST_ADVICE_MAX = 1024 };

enum host_advice_reader {
    HOST_ADVICE_DEBIAN, /* nothing changes */
    HOST_ADVICE_BOTH,   /* the command stays, and the step on PPN OS is added */
    HOST_ADVICE_PAGE,   /* the commands stay that the page turns into buttons */
    HOST_ADVICE_PLAIN   /* the screen, or an alert */
};

#define host_advice_on_os host_runs_os
/* The daemon says whether the pool has a member of the other kind than this machine. */
void host_advice_set_mixed(bool mixed);
enum host_advice_reader host_advice_about_pool(void);

/* Returns `text` itself or `out`. What does not fit is cut between two characters. */
const char *host_advice_for(enum host_advice_reader reader, const char *text, char *out,
                            size_t capacity);

/* The same for advice about this machine. The result lasts to the end of the caller's block. */
#define HOST_ADVICE(reader, text)                                                                  \
    host_advice_for(host_advice_on_os() ? (reader) : HOST_ADVICE_DEBIAN, (text),                   \
                    (char[HOST_ADVICE_MAX]){0}, HOST_ADVICE_MAX)
/* The same for advice that may be about any member. */
#define HOST_ADVICE_POOL(text)                                                                     \
    host_advice_for(host_advice_about_pool(), (text), (char[HOST_ADVICE_MAX]){0}, HOST_ADVICE_MAX)
