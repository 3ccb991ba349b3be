// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "services/change/core/keyboard.h"

/* The modifiers and keys of the strokes, a byte each. */
static uint32_t typed(const char *layout, bool windows, char32_t character)
{
    struct keyboard_stroke strokes[2];
    uint32_t count = keyboard_strokes(keyboard_layout(layout), windows, character, strokes);
    uint32_t all = 0;
    for (uint32_t i = 0; i < count; i++)
        all = all << 16 | (uint32_t)strokes[i].modifier << 8 | strokes[i].key;
    return all;
}

Test(keyboard, characters_have_the_keys_of_their_layout)
{
    cr_expect_eq(typed("us", false, U'z'), 0x2c);
    cr_expect_eq(typed("de", false, U'z'), 0x15);
    cr_expect_eq(typed("de", false, U'/'), 0x2a08);
    cr_expect_eq(typed("de", false, U'|'), 0xb856);
    cr_expect_eq(typed("de", false, U'É'), 0x000d2a12);
    cr_expect_eq(typed("de", false, U'^'), 0x00290039);
    cr_expect_eq(typed("fr", false, U'~'), 0xb803);
    cr_expect_eq(typed("fr", true, U'~'), 0xb8030039);
    cr_expect_eq(typed("us", false, U'\n'), 0x1c);
    cr_expect_eq(typed("us", false, U'ä'), 0);
    cr_expect_eq(typed("gb", false, U'à'), 0, "its accent is no dead key");
    cr_expect_null(keyboard_layout(""));
}

Test(keyboard, each_layout_types_ascii_and_no_two_characters_share_their_keys)
{
    for (const struct keyboard_layout *layout = keyboard_layouts; layout->name != NULL; layout++) {
        uint32_t seen[256], count = 0;
        for (int level = 0; level < 3; level++) {
            size_t size = 0;
            while (layout->levels[level][size] != 0)
                cr_expect_leq(layout->levels[level][size++], KEYBOARD_CHARACTER_MAX);
            cr_assert(level < 2 ? size == KEYBOARD_KEYS : size <= KEYBOARD_KEYS, "%s",
                      layout->name);
        }
        for (char32_t character = U' '; character <= KEYBOARD_CHARACTER_MAX; character++) {
            uint32_t keys = typed(layout->name, false, character);
            /* On an Italian keyboard, Windows has no keys for these four, or needs two modifiers
             * for them. */
            if (character <= U'~' &&
                (strcmp(layout->name, "it") != 0 || !strchr("`~{}", (int)character)))
                cr_expect_neq(keys, 0, "%s lacks %c", layout->name, (int)character);
            for (uint32_t i = 0; keys != 0 && i < count; i++)
                cr_expect_neq(seen[i], keys);
            if (keys != 0)
                seen[count++] = keys;
        }
    }
}
