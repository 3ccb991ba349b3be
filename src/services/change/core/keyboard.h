// SPDX-License-Identifier: ISC
#pragma once

/* Keyboard layouts. A guest's screen accepts keys, not characters, so typing a text there requires
 * knowing which keys produce each character in the guest's layout. Pure. */

#include <stdint.h>
#include <uchar.h>

enum {
    KEYBOARD_KEYS = 48, /* the keys that differ between layouts, on a 105-key keyboard */
    /* PC scancodes, as encoded in QEMU's extension of RFB: the highest bit replaces the prefix
     * E0. */
    KEYBOARD_SHIFT = 0x2a,
    KEYBOARD_ALT_GR = 0xb8,
    KEYBOARD_CHARACTER_MAX = 0x20ac /* no layout has a character after the euro sign */
};

struct keyboard_layout {
    const char *name, *title;
    /* The characters that the keys produce alone, with Shift and with AltGr, from the top left to
     * the bottom right. The key above or beside Enter ends the third row. A space means no
     * character. */
    const char32_t *levels[3];
    const char32_t *dead, *dead_in_windows; /* accents that wait for the next key */
};

/* The list ends with a layout whose name is NULL. */
extern const struct keyboard_layout keyboard_layouts[];
/* Returns NULL if there is no layout with this name. */
const struct keyboard_layout *keyboard_layout(const char *name);

struct keyboard_stroke {
    uint8_t modifier; /* the key that is held during the stroke, or 0 */
    uint8_t key;
};

/* Returns the number of strokes that produce the character: two with a dead key, and none if the
 * layout does not have it. */
uint32_t keyboard_strokes(const struct keyboard_layout *layout, bool windows, char32_t character,
                          struct keyboard_stroke strokes[static 2]);
