// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "files.h"
#include "lib/input/text.h"
#include "lib/input/user_data.h"

static struct ppn_failure why;
static struct input_user_data data;
static char text[FILE_MAX];

static bool gives(struct ppn_slice file, const char *meant)
{
    return input_user_data(file, &data, &why) == PPN_OK &&
           ppn_slice_equal(ppn_slice(data.bytes, data.size), input_string(meant));
}

/* Returns the number of lines. */
static unsigned make_config(void)
{
    unsigned items = 1 + below(8);
    (void)snprintf(text, sizeof(text), "#cloud-config\n%s:\n", ONE_OF("packages", "runcmd"));
    for (unsigned i = 0; i < items; i++)
        append(text, "  - %s\n", ONE_OF("git", "\"b\u00fcro: 1\"", "[curl, http://a/b]", "{a: b}"));
    return 2 + items;
}

Test(user_data, is_the_same_however_it_was_saved)
{
    static const char script[] = "#!/bin/sh\necho \u20ac\n";
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        (void)make_config();
        cr_assert(gives(saved(text), text) && data.note.text[0] == '\0', "seed %u", seed);
        cr_assert(gives(saved(strchr(text, '\n') + 1), text), "seed %u", seed);
        cr_assert_not_null(strstr(data.note.text, "added"));
        (void)snprintf(text, sizeof(text), "%s%s", ONE_OF("", "\n", " "), script);
        cr_assert(gives(saved(text), script) && data.note.text[0] == '\0', "seed %u", seed);
    }
}

Test(user_data, a_fault_is_named_with_its_line)
{
    static const char *const faults[][2] = {{"\t- git\n", "tabs"},
                                            {"# B\xfcro\n", "UTF-8"},
                                            {"---\na: b\n", "second YAML document"},
                                            {"a: b: c\n", "not YAML"},
                                            {"a: *missing\n", "alias"},
                                            {"a: \x01\n", "control"}};
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        unsigned lines = make_config();
        const char *const *fault = faults[below(sizeof(faults) / sizeof(faults[0]))];
        append(text, "%s", fault[0]);
        cr_assert_eq(input_user_data(input_string(text), &data, &why), PPN_ERROR_INVALID, "%s",
                     text);
        cr_assert(data.line == lines + 1 && strstr(why.text, fault[1]) != NULL, "%u: %s\n%s",
                  data.line, why.text, text);
    }
    cr_expect_eq(input_user_data(input_string("#cloud-config\nls\n"), &data, &why),
                 PPN_ERROR_INVALID);
}

Test(user_data, other_kinds_pass_unchanged)
{
    static const char *const cases[][2] = {
        {"\x1f\x8b\r\n\xff", ""},
        {"Content-Type: multipart/mixed\r\nMIME-Version: 1.0\r\n\r\n\xfc", ""},
        {"## template: jinja\n#cloud-config\n{% if a %}\n", ""},
        {"#!/bin/sh\nprintf '\r\n'\n", ""},
        {"#include\nhttp://a/b\n", ""},
        {"#cloud-config-archive\n- type: a\n", ""},
        {"#cloud-config\n", ""},
        {"#!/bin/sh\n\xfc\n", "UTF-8"},
        {"{\"ignition\": {}}\r\n", "will ignore"},
        {"#alpine-config\npackages: [git]\n", "will ignore"},
        {"#cloud-config\nruncmd: [a]\nruncmd: [b]\n", "also in line 2"},
        {"#cloud-config\nruncmd: [[echo, a:, b]]\n", "only up to"},
        {"#cloud-config\nruncmd:\n- |\n  \tpost-up\n", "only up to"},
        {"#cloud-config\nfinal_message: \"\\ud83d\\ude00\"\n", "only up to"},
        {"hostname: w1\n---\nkind: other\n", "will ignore"},
        {"#ps1_sysnative\nhostname: w1\n", "will ignore"},
        {"", "empty"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        cr_expect(gives(input_string(cases[i][0]), cases[i][0]), "%s: %s", cases[i][0], why.text);
        cr_expect(cases[i][1][0] == '\0' ? data.note.text[0] == '\0'
                                         : strstr(data.note.text, cases[i][1]) != NULL,
                  "%s: %s", cases[i][0], data.note.text);
    }
}

Test(user_data, the_limit_is_named)
{
    static char big[PPN_USER_DATA_MAX + 1];
    memset(big, '!', sizeof(big));
    big[0] = '#';
    cr_expect_eq(input_user_data(ppn_slice(big, sizeof(big) - 1), &data, &why), PPN_OK);
    cr_expect_eq(input_user_data(ppn_slice(big, sizeof(big)), &data, &why), PPN_ERROR_TOO_BIG);
    cr_expect_not_null(strstr(why.text, "64 KiB"));
}
