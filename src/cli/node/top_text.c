// SPDX-License-Identifier: ISC
#include "cli/node/top_text.h"

#include <stdlib.h>
#include <string.h>

#include "cli/common/cli_print.h"

enum unit { PERCENT, BYTES, CELSIUS, MILLISECONDS };

enum { BUSY_PERCENT = 90, HOT_CELSIUS = 85, SPARKS_MIN = 12, SPARKS_MAX = 60, LEVELS = 8 };

/* Returns -1 for an unknown or absurd value. Another member wrote it, so it is not trusted. */
static double number_of(const json_t *value)
{
    double number = json_is_number(value) ? json_number_value(value) : -1;
    return number >= 0 && number < 1e18 ? number : -1;
}

static double field(const json_t *row, const char *key)
{
    return number_of(json_object_get(row, key));
}

static const char *value_text(double value, enum unit unit, char text[static CLI_TEXT_MAX])
{
    text[0] = '\0';
    if (value >= 0 && unit == BYTES)
        cli_size_text((uint64_t)value, text);
    else if (value >= 0 && unit == MILLISECONDS)
        (void)snprintf(text, CLI_TEXT_MAX, "%.*fms", value < 1 ? 2 : 0, value);
    else if (value >= 0)
        (void)snprintf(text, CLI_TEXT_MAX, "%.0f%s", value, unit == PERCENT ? "%" : "C");
    return text;
}

/* ---- the latest ---- */

static bool is(const json_t *row, const char *key, const char *word)
{
    return strcmp(cli_text(row, key), word) == 0;
}

static enum cli_colour colour_of(const json_t *row, bool high)
{
    return is(row, "status", "silent") ? CLI_DIM : high ? CLI_YELLOW : CLI_PLAIN;
}

static void add_pair(struct cli_table *table, enum cli_colour colour, double first, double second)
{
    char one[CLI_TEXT_MAX], two[CLI_TEXT_MAX];
    if (first < 0 || second < 0)
        cli_cell(table, colour, "-");
    else
        cli_cell(table, colour, "%s/%s", value_text(first, BYTES, one),
                 value_text(second, BYTES, two));
}

static void add_usage(struct cli_table *table, const json_t *row)
{
    enum cli_colour colour = colour_of(row, false);
    char text[CLI_TEXT_MAX];
    double cpu = field(row, "cpu_percent");
    cli_cell(table, colour_of(row, cpu >= BUSY_PERCENT), "%s", value_text(cpu, PERCENT, text));
    add_pair(table, colour, field(row, "memory_used_bytes"), field(row, "memory_total_bytes"));
    add_pair(table, colour, field(row, "disk_used_bytes"), field(row, "disk_total_bytes"));
}

static void add_rates(struct cli_table *table, const json_t *row)
{
    enum cli_colour colour = colour_of(row, false);
    add_pair(table, colour, field(row, "disk_read_bytes_per_s"),
             field(row, "disk_write_bytes_per_s"));
    add_pair(table, colour, field(row, "network_receive_bytes_per_s"),
             field(row, "network_transmit_bytes_per_s"));
}

/* Describes the node's worst problem, or returns "". */
static const char *problem_of(const json_t *node)
{
    if (is(node, "status", "silent"))
        return "does not answer";
    if (is(node, "disk_health", "failing"))
        return "has a failing disk; see ppn doctor there";
    if (is(node, "power", "battery"))
        return "runs on its battery";
    if (cli_flag(node, "disk_nearly_full"))
        return "has a nearly full disk";
    if (cli_flag(node, "throttled"))
        return "is slowed down by heat";
    if (is(node, "status", "hidden"))
        return "shows its metrics only to machines with the `operate` permission";
    return is(node, "status", "waiting") ? "has not answered yet" : "";
}

static void print_updates(const json_t *node, FILE *out)
{
    const json_t *updates = json_object_get(node, "updates");
    char name[CLI_CELL_MAX + 1], age[CLI_TEXT_MAX];
    if (cli_number(updates, "pending", 0) == 0)
        return;
    (void)snprintf(name, sizeof(name), "%s", cli_text(node, "name"));
    cli_clean(name);
    cli_age_text(cli_now_ms() - cli_number(updates, "lists_unix_ms", 0), age);
    (void)fprintf(out,
                  "%s has updates pending: %lld, for security: %lld (age of apt's lists: %s)\n",
                  name, (long long)cli_number(updates, "pending", 0),
                  (long long)cli_number(updates, "security", 0), age);
}

static void print_nodes(const struct cli *cli, const json_t *nodes, FILE *out)
{
    static const char *const heads[] = {"NODE",        ">CPU",    ">MEMORY", ">DISK",
                                        ">READ/WRITE", ">IN/OUT", ">TEMP",   ">BATTERY"};
    struct cli_table table;
    char text[CLI_CELL_MAX + 1];
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        double heat = field(node, "temperature_celsius");
        cli_cell(&table, colour_of(node, false), "%s", cli_text(node, "name"));
        add_usage(&table, node);
        add_rates(&table, node);
        cli_cell(&table, colour_of(node, heat >= HOT_CELSIUS), "%s",
                 value_text(heat, CELSIUS, text));
        cli_cell(&table, colour_of(node, is(node, "power", "battery")), "%s",
                 value_text(field(node, "battery_percent"), PERCENT, text));
    }
    cli_table_print(cli, &table, out);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        (void)snprintf(text, sizeof(text), "%s %s", cli_text(node, "name"), problem_of(node));
        cli_clean(text);
        if (problem_of(node)[0] != '\0')
            (void)fprintf(out, "%s%s%s\n", cli_colour(cli, CLI_YELLOW), text,
                          cli_colour(cli, CLI_PLAIN));
        print_updates(node, out);
    }
}

static void add_waits(struct cli_table *table, const json_t *vm)
{
    char text[CLI_TEXT_MAX];
    bool disk = cli_flag(vm, "waits_for_disk") || cli_flag(vm, "at_io_limit");

    cli_cell(table, colour_of(vm, cli_flag(vm, "waits_for_cpu")), "%s",
             value_text(field(vm, "cpu_wait_percent"), PERCENT, text));
    cli_cell(table, colour_of(vm, disk), "%s",
             value_text(field(vm, "disk_wait_ms"), MILLISECONDS, text));
}

/* The daemon decides which of these apply. */
static void print_bottlenecks(const struct cli *cli, const json_t *vm, FILE *out)
{
    static const struct {
        const char *key, *text;
    } bottlenecks[] = {
        {"waits_for_cpu", "waits for a CPU, because its machine is busy; move or stop a VM"},
        {"at_cpu_limit", "is using all of its CPUs; add CPUs if its machine has more, or move it"},
        {"waits_for_disk",
         "waits for a slow or busy disk; a replica, backup or VM may be using it"},
        {"at_io_limit", "is at its disk I/O limit; raise the limit if it is too slow"},
        {"shrunk", "is shrunk, because its machine is short of memory; move or stop a VM"}};
    char name[CLI_CELL_MAX + 1];

    (void)snprintf(name, sizeof(name), "%s", cli_text(vm, "name"));
    cli_clean(name);
    for (size_t i = 0; i < sizeof(bottlenecks) / sizeof(bottlenecks[0]); i++)
        if (cli_flag(vm, bottlenecks[i].key))
            (void)fprintf(out, "%s%s %s%s\n", cli_colour(cli, CLI_YELLOW), name,
                          bottlenecks[i].text, cli_colour(cli, CLI_PLAIN));
}

struct ranked {
    long cpu; /* rounded to a percent, so that idle VMs keep their order */
    size_t index;
};

static int busiest_first(const void *first, const void *second)
{
    const struct ranked *a = first, *b = second;
    if (a->cpu != b->cpu)
        return a->cpu > b->cpu ? -1 : 1;
    return a->index < b->index ? -1 : 1;
}

static void print_vms(const struct cli *cli, const json_t *vms, FILE *out)
{
    /* The rates come last, because a terminal of 80 columns cuts the lines off. */
    static const char *const heads[] = {"VM",          "NODE",   "STATE",     ">CPU",
                                        ">MEMORY",     ">DISK",  ">CPU WAIT", ">DISK WAIT",
                                        ">READ/WRITE", ">IN/OUT"};
    size_t count = json_array_size(vms);
    struct ranked *order = count > 0 ? calloc(count, sizeof(*order)) : NULL;
    struct cli_table table;
    if (order == NULL)
        return;
    for (size_t i = 0; i < count; i++)
        order[i] = (struct ranked){(long)field(json_array_get(vms, i), "cpu_percent"), i};
    qsort(order, count, sizeof(*order), busiest_first);
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < count; i++) {
        const json_t *vm = json_array_get(vms, order[i].index);
        cli_cell(&table, colour_of(vm, false), "%s", cli_text(vm, "name"));
        cli_cell(&table, colour_of(vm, false), "%s", cli_text(vm, "node"));
        cli_cell(&table, cli_state_colour(cli_text(vm, "state")), "%s", cli_text(vm, "state"));
        add_usage(&table, vm);
        add_waits(&table, vm);
        add_rates(&table, vm);
    }
    (void)fputc('\n', out);
    cli_table_print(cli, &table, out);
    for (size_t i = 0; i < count; i++)
        print_bottlenecks(cli, json_array_get(vms, order[i].index), out);
    free(order);
}

void cli_top_latest(const struct cli *cli, const json_t *answer, FILE *out)
{
    print_nodes(cli, json_object_get(answer, "nodes"), out);
    print_vms(cli, json_object_get(answer, "vms"), out);
}

/* ---- a day ---- */

static const struct line {
    const char *name, *key;
    enum unit unit;
    const char *full_key; /* names the value at the top of the scale */
    double full;          /* the top of the scale if there is no such key; higher values raise it */
} lines[] = {{"cpu", "cpu_percent", PERCENT, NULL, 100},
             {"memory", "memory_used_bytes", BYTES, "memory_total_bytes", 0},
             {"disk", "disk_used_bytes", BYTES, "disk_total_bytes", 0},
             {"read/s", "disk_read_bytes_per_s", BYTES, NULL, 1024},
             {"write/s", "disk_write_bytes_per_s", BYTES, NULL, 1024},
             {"in/s", "network_receive_bytes_per_s", BYTES, NULL, 1024},
             {"out/s", "network_transmit_bytes_per_s", BYTES, NULL, 1024},
             {"cpu wait", "cpu_wait_percent", PERCENT, NULL, 100},
             {"disk wait", "disk_wait_ms", MILLISECONDS, NULL, 20},
             {"temp", "temperature_celsius", CELSIUS, NULL, 100},
             {"battery", "battery_percent", PERCENT, NULL, 100}};

struct summary {
    double mean, most, last; /* -1 if there is no sample */
};

static struct summary summarize(const json_t *column, size_t from, size_t to)
{
    struct summary summary = {-1, -1, -1};
    double sum = 0, count = 0;
    for (size_t i = from; i < to; i++) {
        double value = number_of(json_array_get(column, i));
        if (value < 0)
            continue;
        sum += value;
        summary.mean = sum / ++count;
        summary.last = value;
        summary.most = value > summary.most ? value : summary.most;
    }
    return summary;
}

/* Each mark shows the maximum of the minutes that it covers, so that short peaks are visible.
 * Missing data is shown as a space. */
static void spark(const json_t *column, size_t marks, double full, bool unicode,
                  char text[static CLI_CELL_MAX + 1])
{
    static const char *const blocks[LEVELS] = {"▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
    static const char *const signs[LEVELS] = {"_", ".", ":", "-", "=", "+", "*", "#"};
    _Static_assert(SPARKS_MAX * (sizeof("█") - 1) <= CLI_CELL_MAX, "a line fits a cell");
    size_t count = json_array_size(column);
    text[0] = '\0';
    for (size_t i = 0; i < marks; i++) {
        double most = summarize(column, i * count / marks, (i + 1) * count / marks).most;
        size_t level = most > 0 ? (size_t)(most / full * (LEVELS - 1) + 0.5) : 0;
        text = stpcpy(text, most < 0 ? " " : (unicode ? blocks : signs)[level]);
    }
}

void cli_top_day(const struct cli *cli, const json_t *answer, size_t width, bool unicode, FILE *out)
{
    enum { BESIDE = 36 }; /* columns for the name and the numbers */
    char axis[SPARKS_MAX + CLI_TEXT_MAX], text[CLI_CELL_MAX + 1];
    size_t minutes = json_array_size(json_object_get(answer, "time"));
    size_t marks = width > BESIDE + SPARKS_MIN ? width - BESIDE : SPARKS_MIN;
    const char *const heads[] = {"", axis, ">LAST", ">MEAN", ">MAX"};
    struct cli_table table;
    marks = marks < SPARKS_MAX ? marks : SPARKS_MAX;
    marks = marks < minutes ? marks : minutes;
    (void)snprintf(text, sizeof(text), "%s", cli_text(answer, "name"));
    cli_clean(text);
    (void)fprintf(out, "%s\n", text);
    int size = snprintf(axis, sizeof(axis), minutes % 60 == 0 ? "-%zuh" : "-%zum",
                        minutes % 60 == 0 ? minutes / 60 : minutes);
    if (marks > (size_t)size + strlen("now"))
        (void)snprintf(axis + size, sizeof(axis) - (size_t)size, "%*s", (int)marks - size, "now");
    cli_table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        const struct line *line = &lines[i];
        const json_t *column = json_object_get(json_object_get(answer, "columns"), line->key);
        struct summary all = summarize(column, 0, json_array_size(column));
        double full = line->full_key != NULL ? field(answer, line->full_key) : line->full;
        if (all.most < 0 && i > 0)
            continue;
        spark(column, marks, full > all.most ? full : all.most, unicode, text);
        cli_cell(&table, CLI_PLAIN, "%s", line->name);
        cli_cell(&table, CLI_CYAN, "%s", text);
        cli_cell(&table, CLI_PLAIN, "%s", value_text(all.last, line->unit, text));
        cli_cell(&table, CLI_PLAIN, "%s", value_text(all.mean, line->unit, text));
        cli_cell(&table, CLI_PLAIN, "%s", value_text(all.most, line->unit, text));
    }
    cli_table_print(cli, &table, out);
}
