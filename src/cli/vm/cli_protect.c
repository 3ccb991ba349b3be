// SPDX-License-Identifier: ISC
#include "cli/vm/cli_protect.h"

#include <string.h>
#include <time.h>

#include "cli/vm/cli_sync.h"
#include "cli/vm/cli_voters.h"
#include "lib/base/advice_json.h"
#include "lib/input/name.h"
#include "lib/model/vm_fields.h"

enum { NEW_POLL_MS = 10, NEW_POLLS_MAX = 100, LINE_MAX_BYTES = 256 };

static int take_node(const struct cli_arg *arg)
{
    char name[PPN_NAME_MAX + 1];
    if (!input_known_name(arg->value, name))
        return cli_usage(arg->cli, "\"%.40s\" is not the name of a machine; see ppn nodes",
                         arg->value);
    return cli_put(arg, json_string(name));
}

static int take_every(const struct cli_arg *arg)
{
    uint64_t most_s = ppn_field_by_key(&ppn_vm_config_fields, "copy_every_s")->max;
    uint32_t seconds = 0;
    if (strcmp(arg->value, "auto") != 0 &&
        (!cli_parse_seconds(arg->value, &seconds) || seconds == 0 || seconds > most_s))
        return cli_usage(arg->cli,
                         "the time between updates is auto, or from 1s to 7d, such as 10m");
    return cli_put(arg, json_integer(seconds));
}

int cli_protect_take(const struct cli_arg *arg)
{
    const json_t *body = arg->cli->body;
    const char *json = arg->option->json;
    bool wanted = (cli_text(body, "copy")[0] != '\0' && !ppn_json_is(body, "copy", "off")) ||
                  json_object_get(body, "copy_on") != NULL ||
                  json_object_get(body, "copy_every_s") != NULL ||
                  cli_flag(body, "restart_elsewhere") || cli_flag(body, "sync");
    if (json != NULL && strcmp(json, "\"off\"") == 0 ? wanted : ppn_json_is(body, "copy", "off"))
        return cli_usage(arg->cli, "one option asks for a replica, and another for none");
    if (json != NULL)
        return cli_take_json(arg);
    return strcmp(arg->option->key, "copy_on") == 0 ? take_node(arg) : take_every(arg);
}

static bool is_in(const json_t *vm, const char *state)
{
    return ppn_json_is(vm, "copy_state", state);
}

static bool wants_replica(const json_t *vm)
{
    return cli_text(vm, "copy")[0] != '\0' && !ppn_json_is(vm, "copy", "off");
}

/* Formats the age of the VM's replica. Returns false if the VM has no complete replica. */
static bool age_of(const json_t *vm, char age[static CLI_TEXT_MAX])
{
    /* Rounded up to a second, and never "now". */
    int64_t ms = cli_now_ms() - cli_number(vm, "copy_unix_ms", 0);
    cli_age_text((ms > 0 ? ms : 1) + 999, age);
    return is_in(vm, "current") || is_in(vm, "behind");
}

static enum cli_colour colour_of(const json_t *vm)
{
    if (!wants_replica(vm))
        return CLI_DIM;
    return is_in(vm, "current") ? CLI_PLAIN : is_in(vm, "damaged") ? CLI_RED : CLI_YELLOW;
}

void cli_protect_cell(struct cli_table *table, const json_t *vm)
{
    char age[CLI_TEXT_MAX];
    if (!wants_replica(vm))
        cli_cell(table, colour_of(vm), "off");
    else if (is_in(vm, "none"))
        cli_cell(table, colour_of(vm), "none");
    else if (cli_sync_is(vm, "in-step"))
        cli_cell(table, colour_of(vm), "in-sync@%s", cli_text(vm, "copy_node"));
    else if (cli_sync_colour(vm) != CLI_PLAIN && age_of(vm, age))
        cli_cell(table, cli_sync_colour(vm), "%s@%s,%s", age, cli_text(vm, "copy_node"),
                 cli_text(vm, "sync_state"));
    else
        cli_cell(table, colour_of(vm), "%s@%s",
                 age_of(vm, age)      ? age
                 : is_in(vm, "first") ? "coming"
                                      : "damaged",
                 cli_text(vm, "copy_node"));
}

void cli_protect_time_left(const json_t *vm, char text[static CLI_TEXT_MAX])
{
    char left[CLI_TEXT_MAX];
    int64_t left_s = cli_number(vm, "copy_left_s", 0);
    cli_age_text(left_s * 1000, left);
    (void)snprintf(text, CLI_TEXT_MAX, left_s > 0 ? ", about %.12s left" : "%.0s", left);
}

static void describe(const json_t *vm, char text[static LINE_MAX_BYTES])
{
    const char *node = cli_text(vm, "copy_node");
    char age[CLI_TEXT_MAX], left[CLI_TEXT_MAX];
    cli_protect_time_left(vm, left);
    if (!wants_replica(vm))
        (void)snprintf(text, LINE_MAX_BYTES, "off; ppn protect %s creates one",
                       cli_text(vm, "name"));
    else if (cli_sync_is(vm, "in-step"))
        (void)snprintf(text, LINE_MAX_BYTES, "on %s", node);
    else if (age_of(vm, age))
        (void)snprintf(text, LINE_MAX_BYTES, "on %s, %s old", node, age);
    else if (is_in(vm, "first"))
        (void)snprintf(text, LINE_MAX_BYTES, "the first replica is being sent to %s%s", node, left);
    else
        (void)snprintf(text, LINE_MAX_BYTES, "%s", is_in(vm, "none") ? "none" : "damaged");
}

const char *cli_protect_cause(const json_t *vm)
{
    const char *note = cli_text(vm, "copy_note");
    struct ppn_advice advice = ppn_advice_read(json_object_get(vm, "copy_note_advice"));
    return note[0] != '\0' ? note : ppn_replica_delay_text(advice.cause);
}

void cli_protect_show(const struct cli *cli, const json_t *vm)
{
    const char *note = cli_protect_cause(vm), *named = cli_text(vm, "copy_on");
    int64_t every_s = cli_number(vm, "copy_every_s", 0);
    char text[LINE_MAX_BYTES], every[CLI_TEXT_MAX];
    describe(vm, text);
    cli_fact(cli, "replica", colour_of(vm), "%s%s%s", text, note[0] != '\0' ? "; " : "", note);
    if (!wants_replica(vm))
        return;
    cli_age_text(every_s * 1000, every);
    if (every_s != 0)
        cli_fact(cli, "replica", CLI_PLAIN, "%supdated every %s",
                 is_in(vm, "behind") ? "should be " : "", every);
    if (named[0] != '\0')
        cli_fact(cli, "replica", CLI_PLAIN, "only on %s", named);
    if (ppn_json_is(vm, "copy", "any"))
        cli_fact(cli, "replica", CLI_PLAIN, "may be on a rented machine, whose provider %s read it",
                 cli_flag(vm, "encrypted") ? "cannot" : "can");
    cli_sync_show(cli, vm);
    cli_voters_show(cli, vm);
}

void cli_protect_tell_new(struct cli *cli, const json_t *request, const json_t *vm)
{
    static const struct timespec pause = {0, NEW_POLL_MS * 1000000L};
    const char *name = cli_text(vm, "name");
    char note[LINE_MAX_BYTES] = "";
    if (ppn_json_is(request, "copy", "off"))
        return;
    cli_voters_print_new(cli, vm);
    if (cli_flag(vm, "sync"))
        (void)fprintf(stderr,
                      "--sync takes effect when %s has its replica. To wait for that, and to see "
                      "the performance cost: ppn protect %s --sync\n",
                      name, name);
    /* The VM's node chooses the replica's machine at about the same time as it starts the VM. */
    for (int polls = 0; polls < NEW_POLLS_MAX && note[0] == '\0'; polls++) {
        json_t *listed = cli_vm_listed(cli, cli_text(vm, "id"));
        bool has_one = listed != NULL && !is_in(listed, "none");
        (void)snprintf(note, sizeof(note), "%s", cli_text(listed, "copy_note"));
        json_decref(listed);
        if (has_one)
            return;
        if (note[0] == '\0')
            (void)nanosleep(&pause, NULL);
    }
    cli_clean(note);
    if (note[0] != '\0')
        (void)fprintf(stderr, "%s has no replica yet: %s\n", name, note);
}
