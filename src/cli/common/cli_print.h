// SPDX-License-Identifier: ISC
#pragma once

/* How things look to people: tables, human sizes and ages, colours, progress. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/common/cli.h"
#include "cli/common/cli_bar.h"
#include "lib/base/json.h"

enum cli_colour { CLI_PLAIN, CLI_BOLD, CLI_DIM, CLI_GREEN, CLI_YELLOW, CLI_RED, CLI_CYAN };

enum { CLI_COLUMNS_MAX = 12, CLI_CELL_MAX = 200 };

/* A table is gathered whole, then printed with columns as wide as their widest cell. */
struct cli_table {
    const char *const *heads; /* column_count; a leading '>' aligns right */
    size_t column_count;
    struct cli_cell *cells;
    size_t cell_count, cell_capacity;
    size_t rows;
};

struct cli_cell {
    char text[CLI_CELL_MAX + 1];
    enum cli_colour colour;
};

void cli_table_init(struct cli_table *table, const char *const *heads, size_t column_count);
/* Appends the next cell, row by row. Control characters become '?'; empty becomes "-". */
void cli_cell(struct cli_table *table, enum cli_colour colour, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Prints and frees. */
void cli_table_print(const struct cli *cli, struct cli_table *table, FILE *out);

/* Prints one line: a name of at most 9 characters, and its value. */
void cli_fact(const struct cli *cli, const char *name, enum cli_colour colour, const char *format,
              ...) __attribute__((format(printf, 4, 5)));

/* The start of a colour, or "" where colours are off. */
const char *cli_colour(const struct cli *cli, enum cli_colour colour);

enum cli_colour cli_state_colour(const char *state);

enum { CLI_TEXT_MAX = 32 };

/* "512M", "1.5G", "20T"; three digits at most. */
void cli_size_text(uint64_t bytes, char text[static CLI_TEXT_MAX]);
/* "3s", "12m", "5h", "4d", "2y"; "now" under a second. */
void cli_age_text(int64_t ms, char text[static CLI_TEXT_MAX]);
/* Columns on a terminal: code points; good enough for the Latin, Greek and Cyrillic that comments
 * and reasons are written in. */
size_t cli_width(const char *text);
/* Replaces control characters, C1 included, and bytes that are no UTF-8, in place. */
void cli_clean(char *text);

/* Read fields of an answer. They return "" or the fallback if the field is absent or has another
 * type. */
const char *cli_text(const json_t *object, const char *key);
int64_t cli_number(const json_t *object, const char *key, int64_t fallback);
bool cli_flag(const json_t *object, const char *key);
/* Whether the "phase_code" of a node's status is `code`. */
bool cli_in_phase(const json_t *status, const char *code);

int64_t cli_now_ms(void);

/* Progress on standard error: one line rewritten in place on a terminal, else one line per
 * change. */
struct cli_progress {
    const struct cli *cli;
    char last[256];
    int percent;
    unsigned turn;
    bool shown;
    int64_t drawn_ms, changed_ms;
    struct cli_bar bar; /* started while the line shows bytes */
};

void cli_progress_show(struct cli_progress *progress, int percent, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* A transfer: on a terminal a bar with rate and time left, else `what` and now and then a line with
 * the figures. total 0: unknown. Call it (or cli_progress_tick) also while nothing moves, so that a
 * stall shows. A new `what` starts a new bar. */
void cli_progress_bytes(struct cli_progress *progress, uint64_t done, uint64_t total,
                        const char *what);
/* The same for a transfer of `total` bytes that is reported only in whole percent. */
void cli_progress_share(struct cli_progress *progress, int percent, uint64_t total,
                        const char *what);
/* Shows on a terminal that the work continues, and the elapsed time. */
void cli_progress_tick(struct cli_progress *progress);
/* Wipes the line on a terminal. */
void cli_progress_clear(struct cli_progress *progress);

/* Guest output made safe for a terminal: escape sequences and control characters but newline, tab
 * and return are left out. State lives between calls. */
struct cli_filter {
    unsigned state;
};

size_t cli_filter(struct cli_filter *filter, const uint8_t *from, size_t size, uint8_t *to);
