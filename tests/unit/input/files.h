// SPDX-License-Identifier: ISC
#pragma once

/* Seeded choices, and files as different editors save them. */

#include <stddef.h>

#include "lib/base/random.h"
#include "lib/base/slice.h"

enum { SEEDS = 300, FILE_MAX = 32 * 1024 };

/* Restarts the random choices with this seed. */
void choose_from(unsigned seed);
unsigned below(unsigned bound);

#define ONE_OF(...)                                                                                \
    ((const char *[]){__VA_ARGS__})[below(sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *))]

/* Appends to a text in a buffer of FILE_MAX bytes. */
void append(char *text, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* A UTF-8 text with a chosen encoding and line end. Valid until the next call. */
struct ppn_slice saved(const char *text);

/* The same after input_text. */
struct ppn_slice saved_and_read(const char *text);
