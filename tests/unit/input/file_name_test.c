// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "lib/input/file_name.h"
#include "lib/input/text.h"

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

Test(file_name, only_what_reorders_text_is_escaped)
{
    for (uint32_t c = 0xa0; c < 0x3000; c++) {
        char name[NAME_SIZE] = "", text[TEXT_SIZE], again[NAME_SIZE];
        struct ppn_writer out = ppn_writer(name, sizeof(name));
        bool control = c == 0x61c || c == 0x200e || c == 0x200f || (c >= 0x2028 && c <= 0x202e) ||
                       (c >= 0x2066 && c <= 0x2069);
        input_write_character(&out, c);
        if (!input_file_name_escape(name, text, sizeof(text)) ||
            (strstr(text, name) == NULL) != control ||
            !input_file_name_unescape(text, again, sizeof(again)) || strcmp(name, again) != 0)
            cr_assert_fail("U+%04X", c);
    }
}

Test(file_name, windows_gets_names_that_it_accepts)
{
    static const char *const cases[][3] = {{"run_16:57.dat", "run_16_57.dat", "run_16_57 (2).dat"},
                                           {"<>\"\\|?*", "_______", "_______ (2)"},
                                           {"etc.", "etc_", "etc_ (2)"},
                                           {".. ", ".._", ". (2)._"},
                                           {".profile", ".profile", ".profile (2)"},
                                           {"Aux.tar.gz", "_Aux.tar.gz", "_Aux.tar (2).gz"},
                                           {"COM1", "_COM1", "_COM1 (2)"},
                                           {"lpt²", "_lpt²", "_lpt² (2)"},
                                           {"com10", "com10", "com10 (2)"},
                                           {"null", "null", "null (2)"}};
    char text[256], longest[sizeof(text)] = "a";
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        for (unsigned number = 1; number <= 2; number++) {
            cr_assert(input_file_name_for_windows(cases[i][0], number, text, sizeof(text)));
            cr_assert_str_eq(text, cases[i][number]);
        }
    }
    for (size_t at = 1; at < sizeof(longest) - 1; at += 2)
        memcpy(longest + at, "ü", sizeof("ü"));
    cr_assert(input_file_name_for_windows(longest, UINT32_MAX, text, sizeof(text)));
    cr_assert_eq(input_utf8_size(input_string(text)), strlen(text));
}
