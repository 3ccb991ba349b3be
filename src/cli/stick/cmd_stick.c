// SPDX-License-Identifier: ISC
#include <stdlib.h>

#include "admission/token.h"
#include "cli/common/cli_print.h"
#include "input/stick.h"
#include "input/text.h"

enum { OPTION_CHECK = CLI_LONG };

static enum ppn_error check_invite(const char *invite, struct ppn_failure *failure)
{
    struct admission_token token;
    return admission_token_parse(invite, &token, failure);
}

static int check_file(struct cli *cli, struct input_stick *settings, const char *path)
{
    static uint8_t text_bytes[INPUT_TEXT_GROWTH * INPUT_STICK_FILE_MAX];
    struct ppn_writer text = ppn_writer(text_bytes, sizeof(text_bytes));
    struct ppn_failure failure;
    char *bytes;
    size_t size;
    if (!cli_read_file(path, INPUT_STICK_FILE_MAX, &bytes, &size))
        return CLI_FAILED;
    input_text(ppn_slice(bytes, size), &text);
    free(bytes);
    if (input_stick_read(settings, ppn_written(&text), &failure) != PPN_OK) {
        cli_clean(failure.text);
        (void)fprintf(stderr, "line %u: %s\n", settings->line, failure.text);
        return CLI_FAILED;
    }
    json_t *object = cli->json ? json_object() : NULL;
    for (enum input_stick_key key = INPUT_STICK_INVITE; key < INPUT_STICK_KEYS; key++) {
        const char *value = settings->values[key];
        if (value[0] != '\0' && cli->json)
            (void)json_object_set_new(object, input_stick_key(key), json_string(value));
        else if (value[0] != '\0')
            (void)printf("%s=%s\n", input_stick_key(key), value);
    }
    if (cli->json)
        cli_print_json(json_pack("{s:i, s:o}", "schema", 1, "settings", object));
    return cli_finish(CLI_OK);
}

static int run(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"check", required_argument, NULL, OPTION_CHECK},
                                            CLI_COMMON_OPTIONS};
    static struct input_stick settings;
    const char *file = NULL;
    settings.check = check_invite;
    while (cli_getopt(cli, argc, argv, "h", options) != -1)
        file = optarg;
    if (!cli_arguments(cli, argc, 0, 0))
        return cli->exit;
    return file != NULL ? check_file(cli, &settings, file) : cli_usage(cli, "give --check FILE");
}

const struct cli_command cli_stick = {
    .name = "stick",
    .synopsis = "--check FILE",
    .summary = "Checks ppn.txt, the settings of PPN OS",
    .options = "  --check FILE     only check a ppn.txt, and print its settings\n",
    .run = run,
    .group = CLI_GROUP_MACHINES,
    .examples = "ppn stick --check ppn.txt\n"};
