// SPDX-License-Identifier: ISC
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "lib/base/assert.h"
#include "lib/base/id.h"
#include "cli/common/cli.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "lib/input/size.h"

enum { USAGE_TEXT_MAX = 1024 };

int cli_usage(struct cli *cli, const char *format, ...)
{
    va_list arguments;
    char text[USAGE_TEXT_MAX];
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    (void)cli_fail(cli, PPN_ERROR_INVALID, CLI_NO_ADVICE, "%s", text);
    if (!cli->json_failures && cli->location == NULL)
        (void)fprintf(stderr, "Usage: ppn %s %s\n", cli->command->name, cli->command->synopsis);
    cli->exit = CLI_USAGE;
    return CLI_USAGE;
}

bool cli_arguments(struct cli *cli, int min, int max)
{
    if (cli->exit >= 0)
        return false;
    if (cli->arg_count < min)
        (void)cli_usage(cli, "an argument is missing");
    else if (cli->arg_count > max)
        (void)cli_usage(cli, "too many arguments");
    return cli->exit < 0;
}

bool cli_parse_seconds(const char *text, uint32_t *seconds)
{
    return input_seconds(text, seconds);
}

bool cli_parse_count(const char *text, uint32_t min, uint32_t max, uint32_t *count)
{
    char *end;
    errno = 0;
    unsigned long value = strtoul(text, &end, 10);
    if (*text < '0' || *text > '9' || errno != 0 || *end != '\0' || value < min || value > max)
        return false;
    *count = (uint32_t)value;
    return true;
}

bool cli_split_pair(char *text, char **key, char **value)
{
    char *equal = strchr(text, '=');
    if (equal == NULL || equal == text)
        return false;
    *equal = '\0';
    *key = text;
    *value = equal + 1;
    return true;
}

bool cli_read_file(const char *path, size_t max, char **bytes, size_t *size)
{
    char name[USAGE_TEXT_MAX], limit[CLI_TEXT_MAX];
    bool piped = strcmp(path, "-") == 0;
    FILE *file = piped ? stdin : fopen(path, "re");
    char *data = file != NULL ? malloc(max + 2) : NULL;
    size_t got = data != NULL ? fread(data, 1, max + 1, file) : 0;
    int cause = data == NULL || ferror(file) != 0 ? errno : 0;
    if (file != NULL && !piped)
        (void)fclose(file);
    if (data == NULL || cause != 0 || got > max) {
        (void)ppn_text_copy(name, sizeof(name), piped ? "standard input" : path);
        cli_clean(name);
        cli_size_text(max, limit);
        if (got > max)
            (void)fprintf(stderr, "ppn: cannot read %s: it is larger than the limit of %s\n", name,
                          limit);
        else
            (void)fprintf(stderr, "ppn: cannot read %s: %s\n", name, strerror(cause));
        free(data);
        return false;
    }
    data[got] = '\0';
    *bytes = data;
    *size = got;
    return true;
}

void cli_new_request_id(struct ppn_request_id *id)
{
    uint8_t bytes[10];
    if (getrandom(bytes, sizeof(bytes), 0) != (ssize_t)sizeof(bytes)) {
        (void)fputs("ppn: the system cannot provide random numbers\n", stderr);
        exit(CLI_FAILED);
    }
    *id = ppn_request_id_make(cli_now_ms(), bytes);
}
