// SPDX-License-Identifier: ISC
#pragma once

/* Computes the speed of a transfer, and its progress line. Pure: the caller passes the time, from a
 * monotonic clock, and the width of the terminal. */

#include <stddef.h>
#include <stdint.h>

enum {
    CLI_BAR_COLUMNS_MAX = 160,                  /* the maximum width, even on a wider terminal */
    CLI_BAR_SIZE = 4 * CLI_BAR_COLUMNS_MAX + 1, /* a column takes up to four bytes */
    CLI_BAR_STALL_MS = 5000                     /* no progress for this long counts as a stall */
};

/* Initialize it with zeros. */
struct cli_bar {
    bool started;
    uint64_t done, total; /* `total` is 0 if unknown */
    uint64_t step_bytes;  /* may be set if `done` grows only in steps of this size */
    int64_t remaining_s;  /* if above 0, the daemon's estimate, which replaces the bar's own */
    int64_t started_ms, counted_ms, moved_ms;
    double recent_bytes, recent_ms; /* sums with exponential decay */
};

/* Records progress. The first `done` only marks the start, because a resumed transfer moved those
 * bytes earlier. The measurement starts again when `done` falls, and after a stall. */
void cli_bar_count(struct cli_bar *bar, uint64_t done, uint64_t total, int64_t now_ms);

/* "Downloading [=====>     ] 52% 181M/347M 11M/s 15s left", in at most `columns` columns. If space
 * is short, the bar is dropped first, then the end of `what`, then the numbers from the right. */
void cli_bar_line(const struct cli_bar *bar, const char *what, size_t columns,
                  char line[static CLI_BAR_SIZE]);

/* The same without the bar, for a log. */
void cli_bar_plain(const struct cli_bar *bar, const char *what, char line[static CLI_BAR_SIZE]);

/* Shortens UTF-8 text in place to at most `columns`, and marks the cut with "...". */
void cli_shorten(char *text, size_t columns);
