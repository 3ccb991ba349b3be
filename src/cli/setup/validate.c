// SPDX-License-Identifier: ISC
#include "cli/setup/validate.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/setup/program.h"
#include "cli/setup/settings.h"
#include "lib/input/text.h"

enum { MESSAGE_MAX = 1024 };

/* Finds ppn-node beside this program (a build folder), else in ../sbin, else by PATH. */
static void find_node(char path[static PATH_MAX])
{
    static const char *const locations[] = {"ppn-node", "../sbin/ppn-node"};
    char *self = realpath("/proc/self/exe", NULL);
    bool found = false;
    for (size_t i = 0; self != NULL && !found && i < sizeof(locations) / sizeof(locations[0]);
         i++) {
        (void)snprintf(path, PATH_MAX, "%.*s/%s", (int)(strrchr(self, '/') - self), self,
                       locations[i]);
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
    char text[MESSAGE_MAX], location[MESSAGE_MAX] = "";
    json_auto_t *finding = json_loadb((const char *)line.data, line.size, 0, NULL);
    (void)input_copy(text, sizeof(text),
                     finding != NULL ? input_string(cli_text(finding, "message")) : line);
    cli_clean(text);
    int64_t merged_line = cli_number(finding, "line", 0);
    uint32_t number = merged_line > 0 ? setup_origin(old, merged, (uint32_t)merged_line) : 0;
    if (number > 0)
        (void)snprintf(location, sizeof(location), SETUP_CONFIG ":%u: ", number);
    (void)fprintf(stderr, "ppn %s: %s%s%s\n", command,
                  cli_flag(finding, "warning") ? "warning: " : "", location, text);
}

int setup_validate(const char *command, struct ppn_slice old, struct ppn_slice merged)
{
    static struct setup_result result;
    char node[PATH_MAX];
    find_node(node);
    struct setup_program check = {.argv = SETUP_ARGV("env", "PPN_FAILURES=json", node,
                                                     "--check-config", "--config", "/dev/stdin"),
                                  .input = merged};
    int code = setup_run(&check, &result);
    struct ppn_slice said = ppn_slice(result.err.text, result.err.size);
    while (said.size > 0)
        print_finding(command, old, merged, input_line(&said));
    return code == CLI_OK || code == CLI_USAGE ? code : CLI_FAILED;
}
