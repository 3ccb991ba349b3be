// SPDX-License-Identifier: ISC
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/node/top_text.h"
#include "lib/os/os_time_text.h"

enum {
    REFRESH_MS = 2000,
    SECOND_SAMPLE_MS = 1100, /* a node samples at most once a second */
    RECENT_MS = 5000,
    LIVE_TIMEOUT_S = 5,
    DAY_S = 24 * 3600
};

static const struct api_client_call latest_call = {.method = API_GET, .target = "/v1/figures"};

static struct winsize screen_size(void)
{
    struct winsize size;
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_row < 3 || size.ws_col == 0)
        size = (struct winsize){.ws_row = 24, .ws_col = 80};
    return size;
}

/* ---- once ---- */

/* Whether all rows are up to date. A node that has not been polled recently reports averages over
 * up to a minute. */
static bool are_recent(const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *status = cli_text(row, "status"), *state = cli_text(row, "state");
        bool busy = state[0] == '\0' || strcmp(state, "running") == 0;
        bool recent = json_object_get(row, "cpu_percent") != NULL &&
                      cli_number(row, "window_ms", 0) <= RECENT_MS &&
                      cli_number(row, "age_ms", 0) <= RECENT_MS;
        if (strcmp(status, "waiting") == 0 || (strcmp(status, "ok") == 0 && busy && !recent))
            return false;
    }
    return true;
}

static int show_once(struct cli *cli)
{
    int code = CLI_OK;
    char *text = NULL;
    json_t *answer = cli_call(cli, API_GET, latest_call.target, NULL, &text, &code);
    if (answer != NULL && !(are_recent(json_object_get(answer, "nodes")) &&
                            are_recent(json_object_get(answer, "vms")))) {
        json_decref(answer);
        free(text);
        text = NULL;
        (void)poll(NULL, 0, SECOND_SAMPLE_MS);
        answer = cli_call(cli, API_GET, latest_call.target, NULL, &text, &code);
    }
    if (answer != NULL && cli->json)
        (void)fputs(text, stdout);
    else if (answer != NULL)
        cli_top_latest(cli, answer, stdout);
    json_decref(answer);
    free(text);
    return code;
}

/* ---- live ---- */

static volatile sig_atomic_t ended;

static void on_signal(int number)
{
    if (number != SIGWINCH)
        ended = 1;
}

/* Writes over the last frame, so that nothing flickers. Long lines are cut, not wrapped. */
static void draw(const char *frame)
{
    size_t left = 0;
    for (const char *at = frame; *at != '\0'; at++)
        left += *at == '\n';
    (void)fputs("\033[?7l\033[H", stdout);
    for (size_t free_rows = screen_size().ws_row - 1U; free_rows > 0 && left > 0;
         free_rows--, left--) {
        int size = (int)strcspn(frame, "\n");
        if (free_rows == 1 && left > 1)
            (void)printf("\033[Kand %zu more lines: ppn top | less\n", left);
        else
            (void)printf("\033[K%.*s\n", size, frame);
        frame += size + 1;
    }
    (void)fputs("\033[J\033[?7h", stdout);
    (void)fflush(stdout);
}

static void draw_answer(const struct cli *cli, const json_t *answer, const char *problem)
{
    char *frame = NULL, head[PPN_FAILURE_TEXT_MAX + 64];
    size_t size = 0;
    FILE *out = open_memstream(&frame, &size);
    if (out == NULL)
        return;
    cli_follow_zone(cli); /* the zone may change while this runs */
    struct os_time_text when = os_time_text(cli_now_ms(), OS_TIME_CLOCK_SECOND);
    (void)snprintf(head, sizeof(head), "%s  %s%s", when.text, answer != NULL ? "seen from " : "",
                   answer != NULL ? cli_text(answer, "seen_from") : problem);
    cli_clean(head);
    (void)fprintf(out, "%s  %s(q quits)%s\n\n", head, cli_colour(cli, CLI_DIM),
                  cli_colour(cli, CLI_PLAIN));
    if (answer != NULL)
        cli_top_latest(cli, answer, out);
    if (fclose(out) == 0)
        draw(frame);
    free(frame);
}

/* Sets the terminal mode on every call, because a shell resets it when ppn is suspended. */
static void wait_for_key(const struct termios *quiet)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    char key = 0;
    if (quiet != NULL)
        (void)tcsetattr(STDIN_FILENO, TCSANOW, quiet);
    if (!ended && poll(&input, quiet != NULL, REFRESH_MS) > 0 &&
        (read(STDIN_FILENO, &key, 1) <= 0 || key == 'q' || key == 'Q'))
        ended = 1;
}

/* Refreshes the screen until the user quits. After the first successful response, errors no longer
 * end it. */
static int show_live(struct cli *cli)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGQUIT, SIGWINCH};
    struct api_client_failure failure = {0};
    struct termios before = {0};
    bool keys = tcgetattr(STDIN_FILENO, &before) == 0;
    struct termios quiet = before;
    quiet.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    quiet.c_cc[VMIN] = 1;
    api_client_timeout(cli_api(cli), LIVE_TIMEOUT_S);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        (void)sigaction(signals[i], &(struct sigaction){.sa_handler = on_signal}, NULL);
    for (bool first = true; !ended; first = false) {
        char *text = NULL;
        bool answered = api_client_do(cli_api(cli), &latest_call, &text, &failure) == PPN_OK;
        if (!answered && first)
            return cli_failed(cli, &failure);
        json_t *answer = answered ? json_loads(text, 0, NULL) : NULL;
        draw_answer(cli, answer, failure.failure.text);
        json_decref(answer);
        free(text);
        wait_for_key(keys ? &quiet : NULL);
    }
    if (keys)
        (void)tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
    return CLI_OK;
}

/* ---- a day ---- */

static bool supports_unicode(void)
{
    static const char *const names[] = {"LC_ALL", "LC_CTYPE", "LANG"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        const char *locale = getenv(names[i]);
        if (locale != NULL && locale[0] != '\0')
            return strcasestr(locale, "utf-8") != NULL || strcasestr(locale, "utf8") != NULL;
    }
    return false;
}

/* Shows the time series of a VM or machine. If both have this name, the VM is shown. */
static int show_day(struct cli *cli, const char *name, bool machine, uint32_t seconds)
{
    char rest[64], target[API_TARGET_MAX], *text = NULL;
    struct api_client_call call = {.method = API_GET, .target = target};
    struct api_client_failure failure = {0};
    enum ppn_error error = PPN_ERROR_NOT_FOUND;
    (void)snprintf(rest, sizeof(rest), "/figures?minutes=%u", (seconds + 59) / 60);
    for (int nodes = machine; nodes <= 1 && error == PPN_ERROR_NOT_FOUND; nodes++) {
        if (name[0] == '\0' ||
            !cli_target(target, sizeof(target), nodes ? "nodes" : "vms", name, rest))
            return cli_usage(cli, "give the name of a VM or of a machine");
        error = api_client_do(cli_api(cli), &call, &text, &failure);
    }
    if (error == PPN_ERROR_NOT_FOUND && !machine)
        (void)ppn_fail(&failure.failure, error, "no VM or machine %s; ppn top lists them", name);
    if (error != PPN_OK)
        return cli_failed(cli, &failure);
    json_t *answer = json_loads(text, 0, NULL);
    free(text);
    if (answer == NULL) {
        (void)ppn_fail(&failure.failure, PPN_ERROR_CORRUPT,
                       "the metrics of %s were damaged in transit; try again", name);
        return cli_failed(cli, &failure);
    }
    if (cli->json)
        cli_print_json(json_incref(answer));
    else
        cli_top_day(cli, answer, screen_size().ws_col, supports_unicode(), stdout);
    json_decref(answer);
    return CLI_OK;
}

static bool once, machine;
static uint32_t seconds;

static int run(struct cli *cli)
{
    const char *terminal = getenv("TERM");
    once = once || terminal == NULL || strcmp(terminal, "dumb") == 0;
    if (cli->arg_count > 0)
        return cli_finish(show_day(cli, cli->args[0], machine, seconds != 0 ? seconds : DAY_S));
    if (machine || seconds != 0)
        return cli_usage(cli, "--last and --machine need a name, as in: ppn top web --last 1h");
    return cli_finish(once || cli->json || !cli->terminal ? show_once(cli) : show_live(cli));
}

static const struct cli_option options[] = {
    {"--once", "print the metrics once instead of refreshing them", .flag = &once},
    {"--last TIME", "show only the most recent TIME, such as 1h (default: 24h)",
     CLI_TIME(60, DAY_S), .number = &seconds,
     .error = "--last needs a time from 1m to 24h; only a day is kept"},
    {"--machine", "select the machine if a VM has the same name", .flag = &machine},
    {0}};

CLI_COMMAND(cli_top, "top", "[--once] | VM|NODE [--last TIME] [--machine]",
            "Shows the resource usage of machines and VMs, now or over a day", .run = run,
            .options = options, .arguments = {0, 1, "/v1/vms /v1/nodes"},
            .examples = "ppn top\nppn top web\nppn top attic --last 1h\n");
