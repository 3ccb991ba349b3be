// SPDX-License-Identifier: ISC
#include "cli/setup/program.h"

#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/input/text.h"
#include "lib/os/os_child.h"
#include "lib/os/os_clock.h"

enum { SHOWN_LINE_MAX = 1024, TRY_TIMEOUT_S = 300 };

int64_t setup_clock_ms(void)
{
    return os_clock_monotonic().ns / 1000000;
}

void setup_pause_ms(int ms)
{
    (void)poll(NULL, 0, ms);
}

static void keep(struct ppn_slice captured, struct setup_output *output)
{
    if (captured.size > 0)
        memcpy(output->text, captured.data, captured.size);
    output->text[captured.size] = '\0';
    output->size = captured.size;
}

int setup_run(const struct setup_program *program, struct setup_result *result)
{
    struct os_child_config config = {.argv = program->argv,
                                     .input = program->input,
                                     .output_max = SETUP_OUTPUT_MAX,
                                     .keeps_end = true,
                                     .fds = {{STDERR_FILENO, STDERR_FILENO}},
                                     .fd_count = program->shows_errors ? 1 : 0,
                                     .foreground = true,
                                     .account = program->user,
                                     .ends_with_us = true,
                                     .timeout = ppn_seconds(program->timeout_s),
                                     .on_tick = program->on_tick,
                                     .context = program->context};
    struct os_child_result ended;
    struct ppn_failure failure;
    if (os_child_run_sync(&config, &ended, &failure) != PPN_OK)
        (void)fprintf(stderr, "ppn: %s\n", failure.text);
    keep(ended.out, &result->out);
    keep(ended.err, &result->err);
    os_child_result_free(&ended);
    if (ended.error == PPN_OK)
        return ended.signal != 0 ? 128 + ended.signal : ended.exit_code;
    if (ended.error == PPN_ERROR_TIMEOUT)
        return SETUP_TIMED_OUT;
    if (!program->shows_errors)
        keep(input_string(ended.text), &result->err);
    else if (ended.text[0] != '\0')
        (void)fprintf(stderr, "%s\n", ended.text);
    return SETUP_NOT_STARTED;
}

bool setup_try(const char *const *argv)
{
    static struct setup_result result;
    return setup_run(&(struct setup_program){.argv = argv, .timeout_s = TRY_TIMEOUT_S}, &result) ==
           0;
}

void setup_show(const struct setup_output *output, unsigned lines)
{
    struct ppn_slice all = input_trim(ppn_slice(output->text, output->size));
    unsigned count = 0;
    for (struct ppn_slice rest = all; rest.size > 0; count++)
        (void)input_line(&rest);
    for (; all.size > 0; count--) {
        char line[SHOWN_LINE_MAX];
        (void)input_copy(line, sizeof(line), input_trim(input_line(&all)));
        cli_clean(line);
        if (count <= lines && line[0] != '\0')
            (void)fprintf(stderr, "  %s\n", line);
    }
}
