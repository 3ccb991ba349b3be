// SPDX-License-Identifier: ISC
#include "cli/setup/enroll.h"

#include <stdarg.h>

enum { MESSAGE_MAX = 1024 };

int enroll_fail(struct enroll *enroll, int code, const char *format, ...)
{
    char text[MESSAGE_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    cli_clean(text);
    cli_progress_clear(&enroll->progress);
    (void)fprintf(stderr, "ppn enroll: %s\n", text);
    return code;
}

int enroll_step(struct enroll *enroll, const char *what, const char *words, struct ppn_slice data)
{
    int code = enroll_ssh_step(&enroll->ssh, words, data, ENROLL_STEP_S);
    if (code == 0)
        return CLI_OK;
    cli_progress_clear(&enroll->progress);
    enroll_ssh_explain(&enroll->ssh, what, code);
    return code == SETUP_TIMED_OUT ? CLI_TIMEOUT : code == CLI_USAGE ? CLI_USAGE : CLI_FAILED;
}

void enroll_take_status(struct enroll *enroll)
{
    struct ppn_slice text = enroll_fact(enroll_ssh_report(&enroll->ssh), "status");
    json_decref(enroll->there);
    enroll->there = json_loadb((const char *)text.data, text.size, 0, NULL);
    /* If the daemon is stopped, `ppn status --json` prints an error instead of a status. */
    if (json_object_get(enroll->there, "error") != NULL) {
        json_decref(enroll->there);
        enroll->there = NULL;
    }
}

bool enroll_is_member(const struct enroll *enroll)
{
    return ppn_json_is(enroll->there, "phase", "member");
}
