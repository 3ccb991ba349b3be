// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the two files of the program relay_peer. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pool/wire/path.h"

static inline _Noreturn void die(const char *what)
{
    fprintf(stderr, "relay_peer: %s: %s\n", what, strerror(errno));
    exit(1);
}

static inline struct wire_path_key key_of(uint64_t member)
{
    struct wire_path_key key;
    memset(key.bytes, (int)member, sizeof(key.bytes));
    return key;
}

/* The command "host": starts ppn-relay and plays its daemon. */
int relay_peer_host(char **argv);
