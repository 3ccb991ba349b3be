// SPDX-License-Identifier: ISC
#include <string.h>

#include "fuzz.h"
#include "lib/input/stick.h"
#include "lib/input/text.h"

/* A checksum would keep the fuzzer out, so here an invite counts as complete when it ends with a
 * z. */
static enum ppn_error check(const char *invite, struct ppn_failure *failure)
{
    struct ppn_slice text = input_string(invite);
    bool complete = input_begins(text, "ppn1-") && invite[text.size - 1] == 'z' &&
                    input_only(text, INPUT_LETTERS INPUT_DIGITS "-");
    return complete ? PPN_OK : ppn_fail(failure, PPN_ERROR_INVALID, "cut");
}

/* What is accepted must read the same after it was written back. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct input_stick first, second;
    static uint8_t bytes[INPUT_TEXT_GROWTH * INPUT_STICK_FILE_MAX], again[sizeof(bytes)];
    struct ppn_writer text = ppn_writer(bytes, sizeof(bytes));
    struct ppn_writer file = ppn_writer(again, sizeof(again));
    struct ppn_failure failure = {0};
    first = second = (struct input_stick){.check = check};
    if (input_text(ppn_slice(data, size < INPUT_STICK_FILE_MAX ? size : INPUT_STICK_FILE_MAX),
                   &text, NULL) != PPN_OK)
        return 0;
    if (input_stick_read(&first, ppn_written(&text), &failure) != PPN_OK) {
        PPN_ASSERT(first.line > 0 && failure.text[0] != '\0');
        return 0;
    }
    input_stick_write(&first, &file);
    PPN_ASSERT(input_stick_read(&second, ppn_written(&file), NULL) == PPN_OK);
    for (size_t key = 0; key < INPUT_STICK_KEYS; key++) {
        PPN_ASSERT(strcmp(first.values[key], second.values[key]) == 0);
        PPN_ASSERT(strpbrk(first.values[key], "\n\r\t\x1b") == NULL);
    }
    return 0;
}
