// SPDX-License-Identifier: ISC
#include "lib/input/name.h"

#include <string.h>

#include "lib/input/text.h"

/* The base letter of each character in the two ranges that have Latin letters with accents, or '-'
 * if it has none. */
enum { LATIN_FIRST = 0xc0, ADDITIONAL_FIRST = 0x1e00 };
static const char latin[] = "aaaaaa-ceeeeiiiidnooooo-ouuuuy--aaaaaa-ceeeeiiiidnooooo-ouuuuy-y"
                            "aaaaaaccccccccddddeeeeeeeeeegggggggghhhhiiiiiiiiii--jjkkklllllll"
                            "lllnnnnnnnnnoooooo--rrrrrrssssssssttttttuuuuuuuuuuuuwwyyyzzzzzzs"
                            "--------------------------------oo-------------uu---------------"
                            "-------------aaiioouuuuuuuuuu-aaaa----ggkkoooo--j---gg--nnaa----"
                            "aaaaeeeeiiiioooorrrruuuusstt--hh------aaeeooooooooyy";
static const char additional[] = "aabbbbbbccddddddddddeeeeeeeeeeffgghhhhhhhhhhiiiikkkkkkllllllllmm"
                                 "mmmmnnnnnnnnoooooooopppprrrrrrrrssssssssssttttttttuuuuuuuuuuvvvv"
                                 "wwwwwwwwwwxxxxyyzzzzzzhtwy------aaaaaaaaaaaaaaaaaaaaaaaaeeeeeeee"
                                 "eeeeeeeeiiiioooooooooooooooooooooooouuuuuuuuuuuuuuyyyyyyyy";

/* Returns the size of the first character. Only characters of two or three bytes are decoded, and
 * any other byte stands for itself if it is ASCII, or else for '-'. */
static size_t next_character(const uint8_t *text, uint32_t *code)
{
    size_t size = (text[0] & 0xe0) == 0xc0 ? 2 : (text[0] & 0xf0) == 0xe0 ? 3 : 1;
    *code = size > 1 ? text[0] & (0x7fU >> size) : text[0] < 0x80 ? text[0] : '-';
    for (size_t i = 1; i < size; i++) {
        if ((text[i] & 0xc0) != 0x80) {
            *code = '-';
            return i;
        }
        *code = *code << 6 | (text[i] & 0x3fU);
    }
    return size;
}

/* Returns one or two letters or digits, or "-" for a separator. An accent that follows its letter,
 * as in a file name from a Mac, gives "". */
static const char *spell(uint32_t code, char letter[static 2])
{
    static const struct {
        uint32_t upper, lower;
        const char *letters;
    } pairs[] = {{0xc6, 0xe6, "ae"},
                 {0xde, 0xfe, "th"},
                 {0x1e9e, 0xdf, "ss"},
                 {0x132, 0x133, "ij"},
                 {0x152, 0x153, "oe"}};
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        if (code == pairs[i].upper || code == pairs[i].lower)
            return pairs[i].letters;
    }
    if (code >= 0x300 && code <= 0x36f)
        return "";

    memcpy(letter, "-", 2);
    if (code > 0 && code < 0x80 && strchr(INPUT_LETTERS INPUT_DIGITS, (int)code) != NULL)
        letter[0] = input_lower((uint8_t)code);
    else if (code - LATIN_FIRST < sizeof(latin) - 1)
        letter[0] = latin[code - LATIN_FIRST];
    else if (code - ADDITIONAL_FIRST < sizeof(additional) - 1)
        letter[0] = additional[code - ADDITIONAL_FIRST];
    return letter;
}

void input_suggest_name(const char *text, char name[static PPN_NAME_MAX + 1])
{
    size_t size = 0;
    while (*text != '\0') {
        uint32_t code;
        char letter[2];
        text += next_character((const uint8_t *)text, &code);
        for (const char *c = spell(code, letter); *c != '\0' && size < PPN_NAME_MAX; c++) {
            if (*c != '-' || (size > 0 && name[size - 1] != '-'))
                name[size++] = *c;
        }
    }
    name[size > 0 && name[size - 1] == '-' ? size - 1 : size] = '\0';
}

enum ppn_error input_new_name(const char *text, struct ppn_failure *failure)
{
    char name[PPN_NAME_MAX + 1];
    if (ppn_name_valid(text))
        return PPN_OK;
    input_suggest_name(text, name);
    return ppn_fail(failure, PPN_ERROR_INVALID,
                    "'%.70s' is not a valid name: 1 to %d of a-z, 0-9 and '-', with no '-' at "
                    "either end; try %s",
                    text, PPN_NAME_MAX, name[0] != '\0' ? name : "web-1");
}

bool input_known_name(const char *text, char name[static PPN_NAME_MAX + 1])
{
    struct ppn_slice all = input_trim(input_string(text));
    struct ppn_slice label = ppn_slice(all.data, input_find(all, "."));
    struct ppn_slice domain = input_after(all, label.size);
    bool ours = domain.size == 0 || (domain.size == 4 && input_begins(domain, ".ppn")) ||
                (domain.size == 5 && input_begins(domain, ".ppn."));
    if (!input_copy(name, PPN_NAME_MAX + 1, label) || !ours)
        return false;
    for (char *c = name; *c != '\0'; c++)
        *c = input_lower((uint8_t)*c);
    return ppn_name_valid(name);
}

bool input_name_means(const char *text, const char *name)
{
    char known[PPN_NAME_MAX + 1];
    return input_known_name(text, known) && strcmp(known, name) == 0;
}
