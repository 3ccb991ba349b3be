// SPDX-License-Identifier: ISC
#include "cli/setup/ask.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "lib/input/address.h"
#include "lib/input/name.h"
#include "lib/input/text.h"
#include "node/pool/options_file.h"

enum { ANSWER_MAX = 4096, COMMAND_MAX = 8192 }; /* a terminal's limit for one line */

static bool ask(const char *question, char answer[static ANSWER_MAX])
{
    char line[ANSWER_MAX];
    (void)fputs(question, stdout);
    (void)fflush(stdout);
    if (fgets(line, sizeof(line), stdin) == NULL) {
        (void)putchar('\n');
        return false;
    }
    (void)input_copy(answer, ANSWER_MAX, input_unquote(input_trim(input_string(line))));
    return true;
}

bool setup_ask_yes(const char *question)
{
    char answer[ANSWER_MAX];
    return ask(question, answer) &&
           (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0);
}

int setup_ask_number(int count)
{
    char answer[ANSWER_MAX];
    while (ask("Which one? [1] ", answer)) {
        if (answer[0] == '\0')
            return 1;
        if (answer[0] >= '1' && answer[0] <= '0' + count && answer[1] == '\0')
            return answer[0] - '0';
        (void)printf("  Type a number from 1 to %d.\n", count);
    }
    return 0;
}

static void complain(struct ppn_failure *failure)
{
    cli_clean(failure->text);
    (void)printf("  %s\n", failure->text);
}

/* `text` has the first line. A mail program may have wrapped the invite. */
static enum ppn_error finish_invite(char text[static ANSWER_MAX], char *invite,
                                    struct ppn_failure *failure)
{
    char more[ANSWER_MAX];
    for (;;) {
        enum ppn_error error = node_options_invite(text, invite, failure);
        size_t size = strlen(text);
        if (error == PPN_OK || input_find(input_string(text), "ppn1-") == size ||
            !ask("The rest of the invite (press Enter if there is no more): ", more) ||
            more[0] == '\0' || size + strlen(more) + 2 > ANSWER_MAX)
            return error;
        text[size] = '\n';
        (void)ppn_text_copy(text + size + 1, ANSWER_MAX - size - 1, more);
    }
}

enum ppn_error setup_ask_invite(char invite[static INPUT_INVITE_MAX + 1],
                                struct ppn_failure *failure)
{
    char text[ANSWER_MAX] = "";
    (void)ask("Paste the invite: ", text);
    return finish_invite(text, invite, failure);
}

static enum ppn_error add(struct setup_settings *settings, const char *key, const char *value,
                          struct ppn_failure *failure)
{
    return setup_add(settings, input_string(key), input_string(value), failure);
}

static enum ppn_error take_member(struct setup_settings *settings, char answer[static ANSWER_MAX],
                                  struct ppn_failure *failure)
{
    char invite[INPUT_INVITE_MAX + 1], host[INPUT_HOST_MAX + 1];
    uint16_t port;
    enum ppn_error error;
    if (answer[0] == '\0')
        return ppn_fail(failure, PPN_ERROR_INVALID,
                        "to get an invite, run \"sudo ppn invite\" on the first machine");
    if (answer[0] == '@' || input_find(input_string(answer), "ppn1-") < strlen(answer)) {
        error = finish_invite(answer, invite, failure);
        return error == PPN_OK ? add(settings, "token", invite, failure) : error;
    }
    error = input_address(answer, host, &port, failure);
    if (error == PPN_OK)
        error = input_address_plausible(host, failure);
    return error == PPN_OK ? add(settings, "seed", answer, failure) : error;
}

static bool ask_member(struct setup_settings *settings)
{
    char answer[ANSWER_MAX];
    struct ppn_failure failure;
    while (ask("An invite, or the address of a machine in the pool: ", answer)) {
        if (take_member(settings, answer, &failure) == PPN_OK)
            return true;
        complain(&failure);
    }
    return false;
}

/* `usual` is the answer that Enter gives. If it is NULL, Enter adds no setting. */
static bool ask_name(struct setup_settings *settings, const char *question, const char *key,
                     const char *usual)
{
    char answer[ANSWER_MAX];
    struct ppn_failure failure;
    while (ask(question, answer)) {
        const char *name = answer[0] != '\0' ? answer : usual;
        if (name == NULL || (input_new_name(name, &failure) == PPN_OK &&
                             add(settings, key, name, &failure) == PPN_OK))
            return true;
        complain(&failure);
    }
    return false;
}

static bool ask_pool(struct setup_settings *settings)
{
    char answer[ANSWER_MAX];
    (void)puts("This machine is not in a pool yet.\n"
               "  1  Start a new pool: this is the first machine\n"
               "  2  Join a pool");
    while (ask("Which one? [1] ", answer)) {
        if (answer[0] == '\0' || strcmp(answer, "1") == 0 || strcasecmp(answer, "new") == 0)
            return ask_name(settings, "Name of the pool [home]: ", "found", "home");
        if (strcmp(answer, "2") == 0 || strcasecmp(answer, "join") == 0)
            return ask_member(settings);
        (void)puts("  Type 1 or 2.");
    }
    return false;
}

bool setup_ask(struct setup_settings *settings)
{
    char host[INPUT_HOST_MAX + 1] = "", question[INPUT_HOST_MAX + 64], command[COMMAND_MAX];
    struct ppn_writer words = ppn_writer(command, sizeof(command));
    (void)gethostname(host, sizeof(host) - 1);
    *strchrnul(host, '.') = '\0';
    (void)snprintf(question, sizeof(question), "Name of this machine [%s]: ", host);
    if (!ask_pool(settings) ||
        (setup_given(settings, "name") == NULL && !ask_name(settings, question, "name", NULL)))
        return false;
    setup_words(settings, &words);
    (void)printf("\nTo do the same without questions: sudo ppn setup%.*s%s\n", (int)words.size,
                 command, setup_given(settings, "token") != NULL ? " <INVITE-FILE" : "");
    return true;
}
