// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "files.h"
#include "lib/input/invite.h"
#include "lib/input/text.h"
#include "pool/admission/token.h"

static enum ppn_error check(const char *invite, struct ppn_failure *failure)
{
    struct admission_token token;
    return admission_token_parse(invite, &token, failure);
}

Test(invite, is_found_in_a_mail_and_refused_when_cut)
{
    static char text[FILE_MAX];
    char meant[ADMISSION_TOKEN_TEXT_MAX], found[INPUT_INVITE_MAX + 1];
    struct ppn_failure why;
    uint32_t line;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        struct admission_token token = {.endpoint_count = 1 + below(4),
                                        .seed = {(uint8_t)below(256)}};
        cr_assert_eq(admission_token_text(&token, meant), PPN_OK);
        int size = (int)strlen(meant), width = 20 + (int)below(400);
        (void)snprintf(text, sizeof(text), "%s\n%s", ONE_OF("", "Hi,", "it begins with ppn1-"),
                       ONE_OF("", "  ", "token = ", "{\"token\":\""));
        for (int at = 0; at < size; at += width)
            append(text, "%s%.*s", at > 0 ? "\n" : "", width, meant + at);
        append(text, "%s", ONE_OF("", "\n", "\"}", ".", "\nthanks\n", " for you"));
        cr_assert_eq(input_invite(saved_and_read(text), check, found, &line, &why), PPN_OK, "%s",
                     text);
        cr_assert_str_eq(found, meant);

        (void)snprintf(text, sizeof(text), "\n%.*s\n", size - 1 - (int)below(50), meant);
        cr_assert_eq(input_invite(input_string(text), check, found, &line, &why),
                     PPN_ERROR_INVALID);
        cr_assert_eq(line, 2);
    }
    cr_expect_eq(input_invite(input_string("hello\n"), check, found, &line, &why),
                 PPN_ERROR_NOT_FOUND);
}
