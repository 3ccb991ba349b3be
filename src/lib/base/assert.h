// SPDX-License-Identifier: ISC
#pragma once

/* Assertions find bugs of this program, and are active in every build. Never assert on unchecked
 * input from a peer, a person or a disk: decode it first, and reject bad input with an enum
 * ppn_error. */

_Noreturn void ppn_assert_failed(const char *expression, const char *file, int line);

#define PPN_ASSERT(expression)                                                                     \
    ((expression) ? (void)0 : ppn_assert_failed(#expression, __FILE__, __LINE__))

#define PPN_UNREACHABLE() ppn_assert_failed("unreachable", __FILE__, __LINE__)
