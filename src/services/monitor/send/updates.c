// SPDX-License-Identifier: ISC
#include "services/monitor/send/updates.h"

#include "lib/input/text.h"

#define REPORT "{s:i,s:I,s:I,s:I}"

/* A line is "Inst NAME [OLD] (NEW ORIGINS)". Without OLD the package is a new dependency. */
struct metrics_updates alert_updates_count(struct ppn_slice output)
{
    struct metrics_updates updates = {0};
    while (output.size > 0) {
        struct ppn_slice line = input_line(&output);
        size_t origins = input_find(line, " (");
        if (!input_begins(line, "Inst ") || input_find(line, " [") >= origins)
            continue;
        line = input_after(line, origins);
        line.size = input_find(line, ")");
        updates.pending++;
        updates.security += input_find(line, "-security") < line.size;
    }
    return updates;
}

json_t *alert_updates_report(const struct metrics_updates *updates)
{
    return json_pack(REPORT, "version", 1, "pending", (json_int_t)updates->pending, "security",
                     (json_int_t)updates->security, "lists_unix_ms",
                     (json_int_t)updates->lists_unix_ms);
}

struct metrics_updates alert_updates_of(json_t *report)
{
    int version = 0;
    json_int_t pending = 0, security = 0, lists = 0;
    if (json_unpack(report, REPORT, "version", &version, "pending", &pending, "security", &security,
                    "lists_unix_ms", &lists) != 0 ||
        version != 1 || security < 0 || pending < security || pending > UINT32_MAX || lists <= 0)
        return (struct metrics_updates){0};
    return (struct metrics_updates){(uint32_t)pending, (uint32_t)security, lists};
}
