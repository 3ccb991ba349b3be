// SPDX-License-Identifier: ISC
#pragma once

/* Runs a program in the foreground (lib/os/os_child.h) and waits for it: ssh may ask for a password, and
 * Ctrl-C ends it. It also ends when this process dies. */

#include <pwd.h>
#include <sys/types.h>

#include "lib/base/slice.h"

enum {
    SETUP_OUTPUT_MAX = 32 * 1024, /* only the end of a longer output is kept */
    SETUP_NOT_STARTED = 127,
    SETUP_TIMED_OUT = -1
};

struct setup_program {
    const char *const *argv;   /* ends with NULL; argv[0] is searched in PATH */
    struct ppn_slice input;    /* its standard input */
    bool shows_errors;         /* its standard error goes to ours, and is not captured */
    const struct passwd *user; /* the program runs as this user, or as our user if NULL */
    unsigned timeout_s;        /* 0 means no timeout */
    void (*on_tick)(void *context, struct ppn_slice output); /* as in os_child.h; may be NULL */
    void *context;
};

struct setup_output {
    size_t size;
    char text[SETUP_OUTPUT_MAX + 1];
};

struct setup_result {
    struct setup_output out, err;
};

/* Returns the program's exit code, 128 plus the signal that ended it, SETUP_NOT_STARTED or
 * SETUP_TIMED_OUT. */
int setup_run(const struct setup_program *program, struct setup_result *result);

#define SETUP_ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})

/* Runs the program without input, and drops its output. Returns true if its exit code was 0. */
bool setup_try(const char *const *argv);

/* Prints the last lines of an output on standard error, indented and without control characters. */
void setup_show(const struct setup_output *output, unsigned lines);

int64_t setup_clock_ms(void);
void setup_pause_ms(int ms);
