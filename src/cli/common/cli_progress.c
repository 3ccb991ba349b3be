// SPDX-License-Identifier: ISC
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/base/name.h"
#include "cli/common/cli_print.h"
#include "lib/os/os_clock.h"

enum {
    REDRAW_MS = 100,
    JSON_PAUSE_MS = 500,
    SLOW_MS = 3000,
    USUAL_COLUMNS = 80,
    PLAIN_PAUSE_MIN_MS = 10000,
    PLAIN_PAUSE_MAX_MS = 600000
};

static int64_t monotonic_ms(void)
{
    return os_clock_monotonic().ns / 1000000;
}

/* Asked for each line, since windows are resized. Some terminals wrap at the last column, and a
 * wrapped line cannot be rewritten. */
static size_t usable_columns(void)
{
    struct winsize size;
    bool known = ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0;
    return (known ? (size_t)size.ws_col : USUAL_COLUMNS) - 1;
}

void cli_progress_clear(struct cli_progress *progress)
{
    if (progress->shown)
        (void)fputs("\r\033[K", stderr);
    progress->shown = false;
}

static void spinner_line(struct cli_progress *progress, size_t columns, int64_t now,
                         char line[static CLI_BAR_SIZE])
{
    static const char *const spinner[] = {"⠋", "⠙", "⠹", "⠸", "⠼", "⠴", "⠦", "⠧", "⠇", "⠏"};
    char end[CLI_TEXT_MAX] = "";
    if (progress->percent >= 0)
        (void)snprintf(end, sizeof(end), " %d%%", progress->percent);
    else if (now - progress->changed_ms >= SLOW_MS)
        (void)snprintf(end, sizeof(end), " (%llds)",
                       (long long)((now - progress->changed_ms) / 1000));
    if (strlen(end) >= columns)
        end[0] = '\0';
    progress->turn = (progress->turn + 1) % (sizeof(spinner) / sizeof(spinner[0]));
    (void)snprintf(line, CLI_BAR_SIZE, "%s %s", spinner[progress->turn], progress->last);
    cli_shorten(line, columns - strlen(end));
    (void)snprintf(line + strlen(line), CLI_BAR_SIZE - strlen(line), "%s", end);
}

static void draw(struct cli_progress *progress, int64_t now)
{
    char line[CLI_BAR_SIZE];
    if (progress->bar.started)
        cli_bar_line(&progress->bar, progress->last, usable_columns(), line);
    else
        spinner_line(progress, usable_columns(), now, line);
    (void)fprintf(stderr, "\r\033[K%s", line);
    (void)fflush(stderr);
    progress->drawn_ms = now;
    progress->shown = true;
}

void cli_progress_tick(struct cli_progress *progress)
{
    int64_t now = monotonic_ms();
    if (!progress->shown || now - progress->drawn_ms < REDRAW_MS)
        return;
    if (progress->bar.started)
        cli_bar_count(&progress->bar, progress->bar.done, progress->bar.total, now);
    draw(progress, now);
}

/* True if the text is new. Without a terminal a new text is a line of its own. */
static bool take_text(struct cli_progress *progress, const char *text, int64_t now)
{
    char clean[sizeof(progress->last)];
    (void)snprintf(clean, sizeof(clean), "%s", text);
    cli_clean(clean);
    if (strcmp(clean, progress->last) == 0)
        return false;
    (void)ppn_text_copy(progress->last, sizeof(progress->last), clean);
    progress->changed_ms = now;
    if (!progress->cli->progress) {
        (void)fprintf(stderr, "%s\n", clean);
        progress->drawn_ms = now;
    }
    return true;
}

/* With --json a program gets this side's own progress only if it asks, as ppn-web does. */
static void print_json(struct cli_progress *progress, int percent, const char *text)
{
    const char *wanted = getenv("PPN_PROGRESS");
    int64_t now = monotonic_ms();
    if (wanted == NULL || strcmp(wanted, "json") != 0 ||
        (strcmp(text, progress->last) == 0 && now - progress->drawn_ms < JSON_PAUSE_MS))
        return;
    (void)ppn_text_copy(progress->last, sizeof(progress->last), text);
    progress->drawn_ms = now;
    cli_print_json(json_pack("{s:{s:s*, s:i}}", "progress", "text", text, "percent", percent));
    (void)fflush(stdout);
}

void cli_progress_show(struct cli_progress *progress, int percent, const char *format, ...)
{
    char text[sizeof(progress->last)];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    if (progress->cli->json) {
        print_json(progress, percent, text);
        return;
    }
    int64_t now = monotonic_ms();
    bool changed = take_text(progress, text, now);
    progress->percent = percent;
    progress->bar = (struct cli_bar){0};
    if (progress->cli->progress &&
        (changed || percent == 100 || now - progress->drawn_ms >= REDRAW_MS))
        draw(progress, now);
}

/* Each pause is as long as all before it, so that hours of work leave only a few lines. */
static void log_bytes(struct cli_progress *progress, int64_t now)
{
    char line[CLI_BAR_SIZE];
    int64_t pause = now - progress->drawn_ms;
    if (pause < PLAIN_PAUSE_MIN_MS ||
        (pause < progress->drawn_ms - progress->changed_ms && pause < PLAIN_PAUSE_MAX_MS))
        return;
    cli_bar_plain(&progress->bar, progress->last, line);
    (void)fprintf(stderr, "%s\n", line);
    progress->drawn_ms = now;
}

void cli_progress_bytes(struct cli_progress *progress, uint64_t done, uint64_t total,
                        const char *what)
{
    if (progress->cli->json) {
        print_json(progress, total >= done && total > 0 ? (int)(done * 100 / total) : -1, what);
        return;
    }
    int64_t now = monotonic_ms();
    bool changed = take_text(progress, what, now);
    if (changed)
        progress->bar = (struct cli_bar){0};
    cli_bar_count(&progress->bar, done, total, now);
    if (!progress->cli->progress)
        log_bytes(progress, now);
    else if (changed || now - progress->drawn_ms >= REDRAW_MS)
        draw(progress, now);
}

void cli_progress_share(struct cli_progress *progress, int percent, uint64_t total,
                        const char *what)
{
    uint64_t step = total / 100 + 1; /* rounded up, so that the bar shows the same percent */
    uint64_t done = step * (uint64_t)(percent < 0 ? 0 : percent > 100 ? 100 : percent);
    cli_progress_bytes(progress, done < total ? done : total, total, what);
    progress->bar.step_bytes = step;
}
