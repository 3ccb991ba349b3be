// SPDX-License-Identifier: ISC
#include "assertion.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/assert.h"

uint64_t assertion_seed;

/* This replaces the function of src/lib/base. */
void ppn_assert_failed(const char *expression, const char *file, int line)
{
    printf("FAILED: the assertion %s at %s:%d, in the world with the seed %" PRIu64 "\n",
           expression, file, line, assertion_seed);
    (void)fflush(stdout);
    abort();
}
