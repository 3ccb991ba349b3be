// SPDX-License-Identifier: ISC
#include "files.h"

#include <criterion/criterion.h>
#include <iconv.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/input/text.h"

static struct ppn_random generator;

void choose_from(unsigned seed)
{
    ppn_random_init(&generator, seed);
}

unsigned below(unsigned bound)
{
    return (unsigned)ppn_random_below(&generator, bound);
}

void append(char *text, const char *format, ...)
{
    va_list arguments;
    size_t size = strlen(text);
    va_start(arguments, format);
    size += (size_t)vsnprintf(text + size, FILE_MAX - size, format, arguments);
    va_end(arguments);
    if (size >= FILE_MAX)
        cr_assert_fail("the text is too long");
}

struct ppn_slice saved(const char *text)
{
    static char plain[FILE_MAX], file[2 * FILE_MAX];
    const char *encoding = ONE_OF("UTF-8", "UTF-8", "UTF-16LE", "UTF-16BE");
    const char *line_end = ONE_OF("\n", "\r\n", "\r");
    plain[0] = '\0';
    if (strcmp(encoding, "UTF-8") != 0 || below(2) == 0)
        append(plain, "\xef\xbb\xbf");
    while (*text != '\0') {
        int size = (int)strcspn(text, "\n");
        append(plain, "%.*s%s", size, text, text[size] == '\n' ? line_end : "");
        text += size + (text[size] == '\n');
    }
    char *in = plain, *out = file;
    size_t in_left = strlen(plain), out_left = sizeof(file);
    iconv_t converter = iconv_open(encoding, "UTF-8");
    cr_assert_eq(iconv(converter, &in, &in_left, &out, &out_left), 0);
    (void)iconv_close(converter);
    return ppn_slice(file, sizeof(file) - out_left);
}

struct ppn_slice saved_and_read(const char *text)
{
    static uint8_t bytes[FILE_MAX];
    struct ppn_writer out = ppn_writer(bytes, sizeof(bytes));
    cr_assert_eq(input_text(saved(text), &out, NULL), PPN_OK);
    return ppn_written(&out);
}
