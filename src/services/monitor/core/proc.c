// SPDX-License-Identifier: ISC
#include "services/monitor/core/proc.h"

#include <stdckdint.h>
#include <string.h>

enum { SECTOR_BYTES = 512 }; /* in /proc/diskstats, whatever the disk's sector size */

static bool numbers(const char **at, uint64_t *values, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        *at += strspn(*at, " ");
        const char *first = *at;
        for (values[i] = 0; **at >= '0' && **at <= '9'; (*at)++)
            if (ckd_mul(&values[i], values[i], 10U) ||
                ckd_add(&values[i], values[i], (uint64_t)(**at - '0')))
                return false;
        if (*at == first)
            return false;
    }
    return true;
}

static void skip_words(const char **at, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        *at += strspn(*at, " ");
        *at += strcspn(*at, " \n");
    }
}

/* Returns the line, and moves on to the next. */
static const char *take_line(const char **text)
{
    const char *line = *text;
    *text += strcspn(line, "\n");
    *text += **text == '\n';
    return line;
}

bool metrics_read_cpu(const char *text, uint64_t *busy_ticks, uint32_t *cpus)
{
    enum { USER, NICE, SYSTEM, IDLE, IOWAIT, IRQ, SOFTIRQ, FIELDS };
    uint64_t ticks[FIELDS];
    const char *at = take_line(&text);
    if (strncmp(at, "cpu ", 4) != 0)
        return false;
    skip_words(&at, 1);
    if (!numbers(&at, ticks, FIELDS))
        return false;
    *busy_ticks = ticks[USER] + ticks[NICE] + ticks[SYSTEM] + ticks[IRQ] + ticks[SOFTIRQ];
    *cpus = 0;
    while (strncmp(take_line(&text), "cpu", 3) == 0)
        (*cpus)++;
    return *cpus > 0;
}

bool metrics_read_process(const char *text, struct metrics_process *process)
{
    uint64_t busy[2], rest[3];
    const char *at = NULL;
    /* The second field is a name in parentheses, which the process may choose. */
    for (const char *end = strchr(text, ')'); end != NULL; end = strchr(end + 1, ')'))
        at = end + 1;
    if (at == NULL)
        return false;
    char state = at[strspn(at, " ")];
    skip_words(&at, 11);
    if (!numbers(&at, busy, 2))
        return false;
    skip_words(&at, 6);
    if (!numbers(&at, rest, 3))
        return false;
    *process = (struct metrics_process){busy[0] + busy[1], rest[0], rest[2], state};
    return true;
}

bool metrics_read_thread_wait(const char *text, uint64_t *wait_ns)
{
    enum { RUN_NS, WAIT_NS, TIME_SLICES, FIELDS };
    uint64_t values[FIELDS];
    /* A kernel that does not keep these statistics gives zeros. */
    if (!numbers(&text, values, FIELDS) || values[TIME_SLICES] == 0)
        return false;
    *wait_ns = values[WAIT_NS];
    return true;
}

static bool take_name(const char **at, char end, struct metrics_device *device)
{
    *at += strspn(*at, " ");
    size_t size = strcspn(*at, " :/\n");
    if (size == 0 || size > METRICS_DEVICE_MAX || (*at)[size] != end)
        return false;
    memcpy(device->name, *at, size);
    device->name[size] = '\0';
    *at += size + 1;
    return true;
}

bool metrics_next_disk(const char **text, struct metrics_device *device)
{
    enum { SECTORS_READ = 2, SECTORS_WRITTEN = 6, FIELDS = 7 };
    while (**text != '\0') {
        uint64_t values[FIELDS];
        const char *at = take_line(text);
        if (!numbers(&at, values, 2) || !take_name(&at, ' ', device) ||
            !numbers(&at, values, FIELDS))
            continue;
        device->in_bytes = values[SECTORS_READ] * SECTOR_BYTES;
        device->out_bytes = values[SECTORS_WRITTEN] * SECTOR_BYTES;
        return true;
    }
    return false;
}

bool metrics_next_interface(const char **text, struct metrics_device *device)
{
    enum { RECEIVED = 0, SENT = 8, FIELDS = 9 };
    while (**text != '\0') {
        uint64_t values[FIELDS];
        const char *at = take_line(text);
        if (!take_name(&at, ':', device) || !numbers(&at, values, FIELDS))
            continue;
        device->in_bytes = values[RECEIVED];
        device->out_bytes = values[SENT];
        return true;
    }
    return false;
}
