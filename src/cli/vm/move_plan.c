// SPDX-License-Identifier: ISC
#include "cli/vm/move_plan.h"

#include "cli/common/cli_print.h"

enum { SENTENCE_MAX = 2048 };

bool cli_plan_is(const json_t *plan, const char *way)
{
    return ppn_json_is(plan, "way", way);
}

static void print_note(FILE *out, const char *note)
{
    char text[SENTENCE_MAX];
    (void)snprintf(text, sizeof(text), "Note: %s.", note);
    cli_clean(text);
    (void)fprintf(out, "%s\n", text);
}

void cli_plan_print(FILE *out, const json_t *plan)
{
    static const char *const parts[][2] = {
        {"image_bytes", "its image"}, {"disk_bytes", "its disk"}, {"memory_bytes", "its memory"}};
    char how[SENTENCE_MAX], size[CLI_TEXT_MAX];
    const char *lead = "To send: ";
    const json_t *notes = json_object_get(plan, "notes");
    if (cli_plan_is(plan, "restart"))
        (void)snprintf(how, sizeof(how), "with one restart, because %s", cli_text(plan, "why"));
    else
        (void)snprintf(how, sizeof(how), "%s",
                       cli_plan_is(plan, "live") ? "live, without a restart" : "while it is off");
    cli_clean(how);
    (void)fprintf(out, "%s moves from %s to %s %s.\n", cli_text(plan, "vm"), cli_text(plan, "from"),
                  cli_text(plan, "to"), how);
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        int64_t bytes = cli_number(plan, parts[i][0], 0);
        if (bytes <= 0)
            continue;
        cli_size_text((uint64_t)bytes, size);
        (void)fprintf(out, "%s%s (%s)", lead, parts[i][1], size);
        lead = ", ";
    }
    if (lead[0] == ',')
        (void)fputs(".\n", out);
    for (size_t i = 0; i < json_array_size(notes); i++)
        if (json_is_string(json_array_get(notes, i)))
            print_note(out, json_string_value(json_array_get(notes, i)));
}
