// SPDX-License-Identifier: ISC
#include "cli/setup/validate.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/setup/program.h"
#include "cli/setup/settings.h"
#include "input/text.h"

#define STDIN_PATH "/dev/stdin"

enum { MESSAGE_MAX = 1024 };

/* Finds ppn-node beside this program (a build folder), else in ../sbin, else by PATH. */
static void find_node(char path[static PATH_MAX])
{
    static const char *const places[] = {"ppn-node", "../sbin/ppn-node"};
    char *self = realpath("/proc/self/exe", NULL);
    bool found = false;
    for (size_t i = 0; self != NULL && !found && i < sizeof(places) / sizeof(places[0]); i++) {
        (void)snprintf(path, PATH_MAX, "%.*s/%s", (int)(strrchr(self, '/') - self), self,
                       places[i]);
        found = access(path, X_OK) == 0;
    }
    free(self);
    if (!found)
        (void)ppn_text_copy(path, PATH_MAX, "ppn-node");
}

/* ppn-node numbers the lines of the merged text, so this maps them back to the user's file. */
static void print_finding(const char *command, struct ppn_slice old, struct ppn_slice merged,
                          struct ppn_slice line)
{
    static const char program[] = "ppn-node: ", place[] = STDIN_PATH ":";
    char text[MESSAGE_MAX], *rest;
    (void)input_copy(text, sizeof(text),
                     input_after(line, input_begins(line, program) ? strlen(program) : 0));
    cli_clean(text);
    char *at = strstr(text, place);
    if (at == NULL) {
        (void)fprintf(stderr, "ppn %s: %s\n", command, text);
        return;
    }
    uint32_t number = (uint32_t)strtoul(at + strlen(place), &rest, 10);
    number = setup_origin(old, merged, number);
    *at = '\0';
    if (number > 0)
        (void)fprintf(stderr, "ppn %s: %s" SETUP_CONFIG ":%u%s\n", command, text, number, rest);
    else
        (void)fprintf(stderr, "ppn %s: %s%s\n", command, text, rest + strspn(rest, ": "));
}

int setup_validate(const char *command, struct ppn_slice old, struct ppn_slice merged)
{
    static struct setup_result result;
    char node[PATH_MAX];
    find_node(node);
    struct setup_program check = {
        .argv = SETUP_ARGV(node, "--check-config", "--config", STDIN_PATH), .input = merged};
    int code = setup_run(&check, &result);
    struct ppn_slice said = ppn_slice(result.err.text, result.err.size);
    while (said.size > 0)
        print_finding(command, old, merged, input_line(&said));
    return code == CLI_OK || code == CLI_USAGE ? code : CLI_FAILED;
}
