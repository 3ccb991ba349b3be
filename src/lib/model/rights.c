// SPDX-License-Identifier: ISC
#include "lib/model/rights.h"

#include <stdio.h>
#include <string.h>

static const struct {
    uint32_t bit;
    const char *word;
} words[] = {
    {PPN_RIGHT_HOST, "host"},
    {PPN_RIGHT_OPERATE, "operate"},
    {PPN_RIGHT_RELAY, "relay"},
    {PPN_RIGHT_RENTED, "rented"},
};

enum { WORD_COUNT = sizeof(words) / sizeof(words[0]) };

const char *ppn_rights_text(uint32_t rights, char text[static PPN_RIGHTS_TEXT])
{
    int used = 0;
    (void)snprintf(text, PPN_RIGHTS_TEXT, "none");
    for (uint32_t i = 0; i < WORD_COUNT; i++) {
        if ((rights & words[i].bit) != 0)
            used += snprintf(text + used, (size_t)(PPN_RIGHTS_TEXT - used), "%s%s",
                             used > 0 ? "," : "", words[i].word);
    }
    return text;
}

static uint32_t find(const char *word, size_t size)
{
    for (uint32_t i = 0; i < WORD_COUNT; i++) {
        if (strlen(words[i].word) == size && memcmp(words[i].word, word, size) == 0)
            return words[i].bit;
    }
    return 0;
}

enum ppn_error ppn_rights_parse(const char *text, uint32_t *rights)
{
    uint32_t all = 0;
    *rights = 0;
    if (strcmp(text, "none") == 0)
        return PPN_OK;
    for (;;) {
        size_t size = strcspn(text, ",");
        uint32_t bit = find(text, size);
        if (bit == 0)
            return PPN_ERROR_INVALID;
        all |= bit;
        if (text[size] == '\0')
            break;
        text += size + 1;
    }
    *rights = all;
    return PPN_OK;
}
