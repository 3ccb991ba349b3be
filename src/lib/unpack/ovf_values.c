// SPDX-License-Identifier: ISC

/* The names, numbers and sizes in an OVF descriptor. */

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "lib/unpack/ovf_hardware.h"

bool ovf_is(const char *name, const char *local)
{
    const char *colon = strrchr(name, ':');
    return strcmp(colon != NULL ? colon + 1 : name, local) == 0;
}

const char *ovf_attribute(const char **attributes, const char *local)
{
    for (; attributes[0] != NULL; attributes += 2)
        if (ovf_is(attributes[0], local))
            return attributes[1];
    return "";
}

uint64_t ovf_number(const char *text)
{
    enum { DIGITS_MAX = 18 };
    text += text[0] == '+';
    size_t digits = strspn(text, "0123456789");
    return text[digits] == '\0' && digits <= DIGITS_MAX ? strtoull(text, NULL, 10) : 0;
}

bool ovf_is_true(const char *text)
{
    return strcasecmp(text, "true") == 0 || strcmp(text, "1") == 0;
}

bool ovf_is_false(const char *text)
{
    return strcasecmp(text, "false") == 0 || strcmp(text, "0") == 0;
}

static uint64_t times(uint64_t a, uint64_t b)
{
    return b == 0 || a > INT64_MAX / b ? 0 : a * b;
}

static uint64_t power(uint64_t base, uint64_t exponent)
{
    uint64_t result = 1;
    for (; exponent > 0 && result != 0; exponent--)
        result = times(result, base);
    return result;
}

void ovf_append_without_spaces(char to[static OVF_TEXT], const char *text, size_t size)
{
    size_t length = strlen(to);
    for (size_t i = 0; i < size && length < OVF_TEXT - 1; i++)
        if (strchr(OVF_SPACES, text[i]) == NULL)
            to[length++] = text[i];
    to[length] = '\0';
}

static uint64_t unit_bytes(char *units)
{
    static const char *const names[][3] = {{"byte", "bytes", "B"},
                                           {"KiloBytes", "KB", "KiB"},
                                           {"MegaBytes", "MB", "MiB"},
                                           {"GigaBytes", "GB", "GiB"}};
    const char *name = strsep(&units, "*");
    uint64_t bytes = 0;

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        for (size_t k = 0; k < 3; k++)
            if (strcasecmp(name, names[i][k]) == 0)
                bytes = power(1024, i);

    for (char *factor; (factor = strsep(&units, "*")) != NULL;) {
        uint64_t base = ovf_number(strsep(&factor, "^"));
        uint64_t exponent = factor != NULL ? ovf_number(factor) : 1;
        if (exponent > 63 || (exponent == 0 && strcmp(factor, "0") != 0))
            return 0;
        bytes = times(bytes, power(base, exponent));
    }
    return bytes;
}

uint64_t ovf_bytes(const char *quantity, const char *units)
{
    char text[OVF_TEXT] = "";
    ovf_append_without_spaces(text, units, strlen(units));
    return times(ovf_number(quantity), unit_bytes(text));
}

void ovf_hardware_note_invalid(struct ovf_hardware *hardware, unsigned long line, const char *what,
                               const char *value, const char *units)
{
    if (hardware->unclear[0] == '\0')
        (void)snprintf(hardware->unclear, sizeof(hardware->unclear),
                       "line %lu gives %s as \"%.40s%s%.40s\"", line, what, value,
                       units[0] != '\0' ? " " : "", units);
}
