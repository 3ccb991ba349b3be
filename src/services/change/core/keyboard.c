// SPDX-License-Identifier: ISC
#include "services/change/core/keyboard.h"

#include <string.h>

#define US_LEVELS                                                                                  \
    {U"`1234567890-=qwertyuiop[]asdfghjkl;'\\ zxcvbnm,./",                                         \
     U"~!@#$%^&*()_+QWERTYUIOP{}ASDFGHJKL:\"| ZXCVBNM<>?", U""}

/* The layouts contain only the characters that Linux and Windows put on the same keys. Their names
 * are those of XKB. */
const struct keyboard_layout keyboard_layouts[] = {
    {"us", "English (US)", US_LEVELS, U"", U""},
    {"gb",
     "English (UK)",
     {U"`1234567890-=qwertyuiop[]asdfghjkl;'#\\zxcvbnm,./",
      U"¬!\"£$%^&*()_+QWERTYUIOP{}ASDFGHJKL:@~|ZXCVBNM<>?", U"    €"},
     U"",
     U""},
    {"fr",
     "French",
     {U"²&é\"'(-è_çà)=azertyuiop^$qsdfghjklmù*<wxcvbn,;:!",
      U" 1234567890°+AZERTYUIOP¨£QSDFGHJKLM%µ>WXCVBN?./§", U"  ~#{[|`\\ @]}  €"},
     U"^¨",
     U"~`"},
    {"de",
     "German",
     {U"^1234567890ß´qwertzuiopü+asdfghjklöä#<yxcvbnm,.-",
      U"°!\"§$%&/()=?`QWERTZUIOPÜ*ASDFGHJKLÖÄ'>YXCVBNM;:_",
      U"  ²³   {[]}\\ @ €        ~            |      µ"},
     U"^´`",
     U""},
    {"ch",
     "German (Switzerland)",
     {U"§1234567890'^qwertzuiopü¨asdfghjklöä$<yxcvbnm,.-",
      U"°+\"*ç%&/()=?`QWERTZUIOPè!ASDFGHJKLéà£>YXCVBNM;:_",
      U"  @#   |   ´~  €       []          {}\\"},
     U"^´`¨~",
     U""},
    {"it",
     "Italian",
     {U"\\1234567890'ìqwertyuiopè+asdfghjklòàù<zxcvbnm,.-",
      U"|!\"£$%&/()=?^QWERTYUIOPé*ASDFGHJKLç°§>ZXCVBNM;:_",
      U"               €       []         @#"},
     U"",
     U""},
    {"es",
     "Spanish",
     {U"º1234567890'¡qwertyuiop`+asdfghjklñ´ç<zxcvbnm,.-",
      U"ª!\"·$%&/()=?¿QWERTYUIOP^*ASDFGHJKLÑ¨Ç>ZXCVBNM;:_",
      U"\\|@#~          €       []          {}"},
     U"^´`¨",
     U"~"},
    {"se",
     "Swedish or Finnish",
     {U"§1234567890+´qwertyuiopå¨asdfghjklöä'<zxcvbnm,.-",
      U"½!\"#¤%&/()=?`QWERTYUIOPÅ^ASDFGHJKLÖÄ*>ZXCVBNM;:_",
      U"  @£$  {[]}\\   €        ~            |"},
     U"^´`¨~",
     U""},
    {"other", "Another, or that of my keyboard", US_LEVELS, U"", U""},
    {0}};

static const uint8_t scancodes[KEYBOARD_KEYS] = {
    0x29, 0x02, 0x03, 0x04, 0x05, 0x06, 0x07, 0x08, 0x09, 0x0a, 0x0b, 0x0c, 0x0d, 0x10, 0x11, 0x12,
    0x13, 0x14, 0x15, 0x16, 0x17, 0x18, 0x19, 0x1a, 0x1b, 0x1e, 0x1f, 0x20, 0x21, 0x22, 0x23, 0x24,
    0x25, 0x26, 0x27, 0x28, 0x2b, 0x56, 0x2c, 0x2d, 0x2e, 0x2f, 0x30, 0x31, 0x32, 0x33, 0x34, 0x35};

enum { TAB = 0x0f, ENTER = 0x1c, SPACE = 0x39 };

/* The characters that each dead key produces with the next key. Before a space, X11 turns the last
 * two dead keys into quotes. */
static const struct {
    char32_t accent;
    const char32_t *next, *made;
} accents[] = {{U'^', U" aeiouAEIOU", U"^âêîôûÂÊÎÔÛ"},
               {U'`', U" aeiouAEIOU", U"`àèìòùÀÈÌÒÙ"},
               {U'~', U" anoANO", U"~ãñõÃÑÕ"},
               {U'´', U"aeiouAEIOU", U"áéíóúÁÉÍÓÚ"},
               {U'¨', U"aeiouAEIOU", U"äëïöüÄËÏÖÜ"}};

const struct keyboard_layout *keyboard_layout(const char *name)
{
    for (const struct keyboard_layout *layout = keyboard_layouts; layout->name != NULL; layout++)
        if (strcmp(layout->name, name) == 0)
            return layout;
    return NULL;
}

/* Returns -1 if the text does not contain the character. */
static int index_of(const char32_t *text, char32_t character)
{
    for (int i = 0; text[i] != 0; i++)
        if (text[i] == character)
            return i;
    return -1;
}

static bool find_key(const struct keyboard_layout *layout, char32_t character,
                     struct keyboard_stroke *stroke)
{
    static const uint8_t modifiers[] = {0, KEYBOARD_SHIFT, KEYBOARD_ALT_GR};
    static const uint8_t blanks[] = {TAB, ENTER, SPACE};
    int at = index_of(U"\t\n ", character);
    if (at >= 0)
        *stroke = (struct keyboard_stroke){0, blanks[at]};
    for (size_t level = 0; at < 0 && level < sizeof(modifiers); level++) {
        at = index_of(layout->levels[level], character);
        if (at >= 0)
            *stroke = (struct keyboard_stroke){modifiers[level], scancodes[at]};
    }
    return at >= 0;
}

static bool is_dead(const struct keyboard_layout *layout, bool windows, char32_t character)
{
    return index_of(layout->dead, character) >= 0 ||
           (windows && index_of(layout->dead_in_windows, character) >= 0);
}

uint32_t keyboard_strokes(const struct keyboard_layout *layout, bool windows, char32_t character,
                          struct keyboard_stroke strokes[static 2])
{
    if (!is_dead(layout, windows, character) && find_key(layout, character, &strokes[0]))
        return 1;
    for (size_t i = 0; i < sizeof(accents) / sizeof(accents[0]); i++) {
        int at = index_of(accents[i].made, character);
        if (at >= 0 && is_dead(layout, windows, accents[i].accent) &&
            find_key(layout, accents[i].accent, &strokes[0]) &&
            find_key(layout, accents[i].next[at], &strokes[1]))
            return 2;
    }
    return 0;
}
