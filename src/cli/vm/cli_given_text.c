// SPDX-License-Identifier: ISC
#include "cli/vm/cli_given_text.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "input/text.h"

enum { INPUT_MAX = 64 * 1024 };

char *cli_given_text(struct cli *cli, const char *argument)
{
    char *bytes = NULL;
    size_t size = strlen(argument);
    if (strcmp(argument, "-") == 0 && !cli_read_file("-", INPUT_MAX, &bytes, &size))
        return NULL;
    char *text = calloc(size + 1, INPUT_TEXT_GROWTH);
    PPN_ASSERT(text != NULL);
    struct ppn_writer writer = ppn_writer(text, size * INPUT_TEXT_GROWTH);
    input_text(ppn_slice(bytes != NULL ? bytes : argument, size), &writer);
    free(bytes);
    if (input_utf8_size(input_string(text)) == writer.size)
        return text;
    free(text);
    (void)cli_usage(cli, "that is no text in UTF-8; convert it first, for example with iconv");
    return NULL;
}
