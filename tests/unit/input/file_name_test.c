// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "input/file_name.h"
#include "input/text.h"

enum { NAME_SIZE = 6, TEXT_SIZE = 64 };

Test(file_name, text_stays_as_it_is)
{
    char text[TEXT_SIZE];
    cr_assert(input_file_name_escape("Büro <b> \\x2d 报告", text, sizeof(text)));
    cr_assert_str_eq(text, "Büro <b> \\x2d 报告");
    cr_assert_not(input_file_name_escape("\n", text, INPUT_FILE_NAME_GROWTH));
}

Test(file_name, each_name_has_a_clean_text_of_its_own)
{
    static const char bytes[] = "a\n\x7f\x80\x9b\xbc\xbf\xc2\xee\xff";
    const unsigned base = sizeof(bytes) - 1;
    for (unsigned number = 0; number < base * base * base * base * base; number++) {
        char name[NAME_SIZE] = "", text[TEXT_SIZE], again[NAME_SIZE];
        for (unsigned i = 0, rest = number; i < NAME_SIZE - 1; i++, rest /= base)
            name[i] = bytes[rest % base];
        if (!input_file_name_escape(name, text, sizeof(text)) ||
            input_utf8_size(input_string(text)) != strlen(text) || strpbrk(text, "\n\x7f") ||
            strstr(text, "\xc2\x9b") || !input_file_name_unescape(text, again, sizeof(again)) ||
            strcmp(name, again) != 0)
            cr_assert_fail("name %u", number);
    }
}
