// SPDX-License-Identifier: ISC
#include "cli/vm/cli_given_text.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/input/text.h"

/* In UTF-16, a CR LF takes four bytes of the file for one byte of the text. */
enum { FILE_GROWTH = 4 };

char *cli_given_text(struct cli *cli, const char *argument, size_t max)
{
    char *bytes = NULL;
    size_t size = strlen(argument);
    if (strcmp(argument, "-") == 0) {
        bytes = malloc(max * FILE_GROWTH + 1);
        PPN_ASSERT(bytes != NULL);
        size = fread(bytes, 1, max * FILE_GROWTH + 1, stdin);
    }
    if (bytes != NULL && (ferror(stdin) != 0 || size > max * FILE_GROWTH)) {
        (void)(ferror(stdin) != 0
                   ? cli_usage(cli, "cannot read standard input: %s", strerror(errno))
                   : cli_usage(cli, "the text is over the limit of %zu KiB", max / 1024));
        free(bytes);
        return NULL;
    }
    char *text = calloc((bytes != NULL ? max * FILE_GROWTH : size) + 1, INPUT_TEXT_GROWTH);
    PPN_ASSERT(text != NULL);
    struct ppn_writer writer = ppn_writer(text, size * INPUT_TEXT_GROWTH);
    struct ppn_failure why;
    enum ppn_error error =
        input_text(ppn_slice(bytes != NULL ? bytes : argument, size), &writer, &why);
    free(bytes);
    text[writer.size] = '\0';
    if (error == PPN_OK && input_utf8_size(input_string(text)) == writer.size)
        return text;
    free(text);
    (void)(error != PPN_OK
               ? cli_usage(cli, "the text %s", why.text)
               : cli_usage(cli,
                           "that is not UTF-8 text; convert it first, for example with iconv"));
    return NULL;
}
