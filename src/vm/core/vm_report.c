// SPDX-License-Identifier: ISC
#include "vm/core/vm_report.h"

#include <string.h>

#include "lib/base/name.h"

static bool take_word(const char **at, const char *word)
{
    bool found = strncmp(*at, word, strlen(word)) == 0;
    *at += found ? strlen(word) : 0;
    return found;
}

static bool take_bytes(const char **at, uint64_t *bytes)
{
    const char *start = *at;
    for (*bytes = 0; **at >= '0' && **at <= '9' && *bytes <= PPN_DISK_USAGE_MAX; ++*at)
        *bytes = *bytes * 10 + (uint64_t)(**at - '0');
    return *at > start && *bytes <= PPN_DISK_USAGE_MAX;
}

bool vm_report_parse_usage(const char *line, struct ppn_disk_usage *usage)
{
    uint64_t used = 0, total = 0;
    if (!take_word(&line, "usage ") || !take_bytes(&line, &used) || !take_word(&line, " ") ||
        !take_bytes(&line, &total) || (*line != '\0' && *line != '\n') || total == 0)
        return false;
    *usage = (struct ppn_disk_usage){used < total ? used : total, total};
    return true;
}

/* The text goes into alerts, where a chat would turn these characters into a mention, an image or a
 * link that hides its target. */
static void remove_markup(char *text)
{
    static const char markup[] = "[]<>@", plain[] = "()()?";
    for (char *at = text; *at != '\0'; at++) {
        for (size_t i = 0; markup[i] != '\0'; i++) {
            if (*at == markup[i])
                *at = plain[i];
        }
    }
}

/* A code that is too long is truncated, because dropping the line would hide the problem. */
static void parse_problem(const char *at, struct ppn_app_problem *problems)
{
    struct ppn_app_problem problem = {0};
    size_t size = strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789-_");
    memcpy(problem.code, at, size < PPN_APP_CODE_MAX ? size : PPN_APP_CODE_MAX);
    at += size;
    problem.error = take_word(&at, " error");
    if (size == 0 || (!problem.error && !take_word(&at, " warning")) ||
        (*at != '\0' && !take_word(&at, " ")))
        return;
    (void)ppn_text_copy(problem.text, sizeof(problem.text), at);
    remove_markup(problem.text);
    for (size_t i = 0; i < PPN_APP_PROBLEMS_MAX; i++) {
        if (problems[i].code[0] == '\0') {
            problems[i] = problem;
            return;
        }
    }
}

static void parse_https(const char *line, struct ppn_https_status *https)
{
    https->internal |= strcmp(line, "internal") == 0;
    if (take_word(&line, "https "))
        https->server = strcmp(line, "runner") == 0 ? PPN_HTTPS_RUNNER : PPN_HTTPS_APP;
    else if (take_word(&line, "acme ") && ppn_acme_account_valid(line))
        (void)ppn_text_copy(https->account, sizeof(https->account), line);
}

static bool https_differs(const struct ppn_https_status *a, const struct ppn_https_status *b)
{
    return a->server != b->server || a->internal != b->internal ||
           strcmp(a->account, b->account) != 0;
}

/* Returns true if the line ends a report. */
static bool parse_line(const char *line, struct vm_app_report *report)
{
    if (take_word(&line, "problem ")) {
        parse_problem(line, report->problems);
        return false;
    }
    (void)vm_report_parse_usage(line, &report->usage);
    parse_https(line, &report->https);
    report->sync |= strcmp(line, "sync") == 0;
    report->ok = strcmp(line, "app ok") == 0;
    return report->ok || strcmp(line, "app failed") == 0;
}

bool vm_report_read(struct vm_report_reader *reader, const char *text, struct vm_app_report *report)
{
    bool ended = false;
    for (; *text != '\0'; text++) {
        if (*text != '\n') {
            if (reader->size < VM_REPORT_LINE_MAX)
                reader->line[reader->size++] = (char)(*text >= ' ' && *text <= '~' ? *text : '?');
            continue;
        }
        reader->line[reader->size] = '\0';
        reader->size = 0;
        if (parse_line(reader->line, &reader->begun)) {
            *report = reader->begun;
            reader->begun = (struct vm_app_report){0};
            ended = true;
        }
    }
    return ended;
}

void vm_report_hear(struct vm_report *report, const struct vm_app_report *app, bool encrypted)
{
    struct ppn_guest_report *heard = &report->heard;
    report->older_runner = app->usage.total_bytes == 0;
    heard->grows_live = !report->older_runner;
    if (!report->older_runner)
        heard->usage = app->usage;
    if (app->ok) /* a guest has no recipe before its first setup */
        heard->ignores_sync = !app->sync;
    heard->https = app->https;
    memcpy(heard->problems, app->problems, sizeof(heard->problems));
    for (size_t i = 0; encrypted && i < PPN_APP_PROBLEMS_MAX; i++)
        memset(heard->problems[i].text, 0, sizeof(heard->problems[i].text));
}

static uint64_t distance(uint64_t a, uint64_t b)
{
    return a > b ? a - b : b - a;
}

/* Applies the rules for the usage from the table in vm_report.h. */
static bool usage_has_moved(struct ppn_disk_usage from, struct ppn_disk_usage to, bool drift_due)
{
    uint64_t moved =
        distance(from.used_bytes, to.used_bytes) + distance(from.total_bytes, to.total_bytes);
    if (moved > from.total_bytes / 100 || ppn_disk_level(to) > ppn_disk_level(from))
        return true;
    if (ppn_disk_level(to) < ppn_disk_level(from))
        return moved >= (uint64_t)1 << 30; /* 1% of a large disk would be too much */
    return drift_due && moved >= (uint64_t)1 << 20;
}

bool vm_report_judge(struct vm_report *report, struct ppn_instant now, bool runs)
{
    static const struct ppn_guest_report nothing;
    const struct ppn_guest_report *next = runs ? &report->heard : &nothing;
    struct ppn_guest_report *shown = &report->shown;

    bool moved = usage_has_moved(shown->usage, next->usage, ppn_due(report->drift_at, now));
    bool differs = moved || shown->grows_live != next->grows_live ||
                   shown->ignores_sync != next->ignores_sync || shown->outbound != next->outbound ||
                   https_differs(&shown->https, &next->https) ||
                   memcmp(&shown->lan, &next->lan, sizeof(next->lan)) != 0 ||
                   memcmp(shown->problems, next->problems, sizeof(next->problems)) != 0;

    /* A change waits for the end of the pause, unless the VM has stopped. */
    report->delayed = differs && runs && !ppn_due(report->pause_to, now);
    if (!differs || report->delayed)
        return false;

    *shown = *next;
    if (runs) {
        report->pause_to = ppn_after(now, ppn_seconds(VM_REPORT_PAUSE_S));
        report->drift_at = ppn_after(now, ppn_seconds(VM_REPORT_DRIFT_S));
    } else {
        /* A resize may pause the guest for a moment, and its answer needs the report. */
        report->pause_to = now;
    }
    return true;
}
