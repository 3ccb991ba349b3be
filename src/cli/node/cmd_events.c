// SPDX-License-Identifier: ISC
#include <string.h>

#include "cli/common/cli.h"
#include "cli/common/cli_device.h"
#include "cli/common/cli_print.h"
#include "lib/os/os_time_text.h"

static void tell(const struct cli *cli, const json_t *event)
{
    char what[CLI_CELL_MAX + 1] = "";
    const char *type = cli_text(event, "type");
    const json_t *detail = json_object_get(event, "detail"), *vm = json_object_get(event, "vm");
    const json_t *entry = json_object_get(event, "entry"), *join = json_object_get(event, "join");
    const json_t *alarm = json_object_get(event, "alarm"), *task = json_object_get(event, "task");
    bool removed = strcmp(type, "vm-removed") == 0; /* then it has no state any more */
    cli_follow_zone(cli);                           /* the zone may change while this runs */
    struct os_time_text when =
        os_time_text(cli_number(event, "time_unix_ms", 0), OS_TIME_CLOCK_SECOND);
    if (vm != NULL)
        (void)snprintf(what, sizeof(what), "%s%s%s on %s%s%s", cli_text(vm, "name"),
                       removed ? "" : " ", removed ? "" : cli_text(vm, "state"),
                       cli_text(vm, "node"), cli_text(vm, "reason")[0] != '\0' ? ": " : "",
                       cli_text(vm, "reason"));
    else if (task != NULL)
        (void)snprintf(what, sizeof(what), "%s %s on %s: %s", cli_text(task, "kind"),
                       cli_text(task, "subject"), cli_text(task, "node"),
                       cli_text(task, cli_flag(task, "finished") ? "state" : "text"));
    else if (alarm != NULL)
        (void)snprintf(what, sizeof(what), "%s", cli_text(alarm, "text"));
    else if (entry != NULL)
        (void)snprintf(what, sizeof(what), "%s", cli_text(entry, "text"));
    else if (join != NULL)
        (void)snprintf(what, sizeof(what), "%s %s", cli_text(join, "name"),
                       cli_text(join, "fingerprint"));
    else
        (void)snprintf(what, sizeof(what), "%s %s", cli_text(event, "node"),
                       cli_text(detail, "state_detail"));
    cli_clean(what);
    enum cli_colour colour = strncmp(type, "node-", 5) == 0 ? cli_state_colour(type + 5)
                             : alarm != NULL                ? CLI_RED
                                                            : CLI_PLAIN;
    (void)printf("%s%s%s %s%-14s%s %s\n", cli_colour(cli, CLI_DIM), when.text,
                 cli_colour(cli, CLI_PLAIN), cli_colour(cli, colour), type,
                 cli_colour(cli, CLI_PLAIN), what);
}

struct events {
    struct cli *cli;
    bool overrun;
};

/* A device may read only the stream of the web UI, which also has these events. */
static bool is_for_web_ui(const char *type)
{
    static const char *const types[] = {"heartbeat", "status",       "problems",     "what-if",
                                        "history",   "node-removed", "paths-changed"};
    for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
        if (strcmp(type, types[i]) == 0)
            return true;
    }
    return false;
}

static bool on_line(void *context, json_t *event, struct ppn_slice text)
{
    struct events *events = context;
    if (cli_on_device(events->cli) && is_for_web_ui(cli_text(event, "type")))
        return true;
    if (strcmp(cli_text(event, "type"), "overrun") == 0)
        events->overrun = true;
    if (events->cli->json) {
        (void)fwrite(text.data, 1, text.size, stdout);
        (void)fputc('\n', stdout);
    } else if (!events->overrun) {
        tell(events->cli, event);
    }
    return fflush(stdout) == 0;
}

static int cmd_events(struct cli *cli)
{
    struct api_client_failure failure;
    struct events events = {.cli = cli};
    struct api_client_call call = {
        .method = API_GET, .target = "/v1/events", .context = &events, .on_line = on_line};
    if (cli_on_device(cli))
        call.target = "/v1/events?all=1";
    api_client_timeout(cli_api(cli), 0);
    if (api_client_do(cli_api(cli), &call, NULL, &failure) != PPN_OK)
        return cli_failed(cli, &failure);
    (void)fprintf(stderr, events.overrun
                              ? "ppn events: events came faster than they were read, and some are "
                                "missing; run the command again to get the current state\n"
                              : "ppn events: ppn-node ended the stream; is it being restarted?\n");
    return CLI_FAILED;
}

CLI_COMMAND(cli_events, "events", "",
            "Shows the pool's current state, then each change as it happens", .run = cmd_events,
            .examples = "ppn events --json\n");
