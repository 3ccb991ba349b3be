// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>

#include "lib/input/text.h"
#include "services/devices/people/people.h"

static bool read_the_same(const char *a, const char *b)
{
    wchar_t first[PEOPLE_NAME_MAX + 1], second[PEOPLE_NAME_MAX + 1];
    cr_assert(people_name_key(a, first) && people_name_key(b, second), "%s, %s", a, b);
    return wcscmp(first, second) == 0;
}

Test(people, names_that_read_the_same_have_one_key)
{
    cr_expect(read_the_same("anna", "Anna"));
    cr_expect(read_the_same("JÜRGEN", "Ju\u0308rgen"));
    cr_expect(read_the_same("ΝΊΚΟΣ", "Νίκος"));
    cr_expect(read_the_same("Anna B", "\u00a0Anna \u00a0B\u00a0"));
    cr_expect(read_the_same("anna", "an\u200cna"));
    cr_expect_not(read_the_same("René", "Rene"));
    cr_expect_not(read_the_same("王伟", "王芳"));
    cr_expect_not(read_the_same("O’Neil (IT) <b>", "محمد 🙂"));
    cr_expect_not(read_the_same("Gal·la", "ジョン・スミス"));
}

Test(people, an_invisible_character_is_refused_but_a_stored_name_stays_valid)
{
    static const uint32_t invisible[] = {0xad,   0x61c,  0x200b, 0x200f, 0x2028,
                                         0x202e, 0x2066, 0x3164, 0xfeff};
    wchar_t key[PEOPLE_NAME_MAX + 1];
    for (size_t i = 0; i < sizeof(invisible) / sizeof(invisible[0]); i++) {
        char name[8] = "a";
        struct ppn_writer writer = ppn_writer(name + 1, sizeof(name) - 2);
        input_write_character(&writer, invisible[i]);
        cr_expect(people_name_valid(name) && !people_name_key(name, key), "U+%X", invisible[i]);
    }
    cr_expect_not(people_name_key("\u200d", key));
    cr_expect_not(people_name_key("\u00a0", key));
}

Test(people, a_stored_name_reverses_no_text)
{
    const char stored[] = {'a', '\xe2', '\x80', '\xae', 'b', '\0'};
    json_t *shown = people_name_json(stored);
    cr_expect_str_eq(json_string_value(shown), "a???b");
    json_decref(shown);
}
