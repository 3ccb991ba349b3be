// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <string.h>

#include "files.h"
#include "lib/input/stick.h"
#include "lib/input/text.h"
#include "pool/admission/token.h"

static struct input_stick stick;
static struct ppn_failure why;

static enum ppn_error check(const char *invite, struct ppn_failure *failure)
{
    struct admission_token token;
    return admission_token_parse(invite, &token, failure);
}

static enum ppn_error read_text(struct ppn_slice text)
{
    stick = (struct input_stick){.check = check};
    return input_stick_read(&stick, text, &why);
}

static void make_invite(char invite[static ADMISSION_TOKEN_TEXT_MAX])
{
    struct admission_token token = {.endpoint_count = 1 + below(4), .seed = {(uint8_t)below(256)}};
    cr_assert_eq(admission_token_text(&token, invite), PPN_OK);
}

Test(stick, reads_what_was_meant_however_it_was_saved)
{
    static char text[FILE_MAX], password[FILE_MAX];
    char invite[ADMISSION_TOKEN_TEXT_MAX];
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        make_invite(invite);
        text[0] = password[0] = '\0';
        while (strlen(password) < 8 + seed % 50)
            append(password, "%s", ONE_OF("a", " ", "#", ";", "\"", "'", "\\", "=", "$", "ü", "€"));
        const char *quote = ONE_OF("", "\"");
        int width = 20 + (int)below(400);
        append(text, "# mine\n\n%s%s%s", ONE_OF("invite", "Token", " INVITE"),
               ONE_OF("=", " = ", " =\n"), quote);
        for (int at = 0; at < (int)strlen(invite); at += width)
            append(text, "%s%.*s", at > 0 ? "\n" : "", width, invite + at);
        append(text, "%s\nWiFi-Password = \"%s\"%s\n", quote, password, ONE_OF("", " ", "\t"));
        append(text, "wifi = %s\n", ONE_OF("Büro 2", "\"Büro 2\" # upstairs", "'Büro 2'"));
        append(text, "name =\nkeyboard=DE ; here\naddress = 10.0.0.2%s", ONE_OF("", "/24", "\n"));
        cr_assert_eq(read_text(saved_and_read(text)), PPN_OK, "%s\n%s", text, why.text);
        cr_assert_str_eq(stick.values[INPUT_STICK_INVITE], invite);
        cr_assert_str_eq(stick.values[INPUT_STICK_WIFI_PASSWORD], password);
        cr_assert_str_eq(stick.values[INPUT_STICK_WIFI], "Büro 2");
        cr_assert_str_eq(stick.values[INPUT_STICK_KEYBOARD], "de");
        cr_assert_str_eq(stick.values[INPUT_STICK_ADDRESS], "10.0.0.2/24");
        cr_assert_str_empty(stick.values[INPUT_STICK_NAME]);
    }
    cr_expect_eq(read_text(input_string("")), PPN_OK);
}

Test(stick, a_value_must_be_utf8_but_a_comment_need_not)
{
    cr_assert_eq(read_text(input_string("# B\xfcro\nname = desk # B\xfcro\n")), PPN_OK);
    cr_expect_str_eq(stick.values[INPUT_STICK_NAME], "desk");

    cr_expect_neq(read_text(input_string("name = desk\nwifi = B\xfcro")), PPN_OK);
    cr_expect(strstr(why.text, "wifi: this is not UTF-8; save") != NULL, "%s", why.text);
    cr_expect_eq(stick.line, 2);

    cr_expect_neq(read_text(input_string("name\xa0= desk")), PPN_OK);
    cr_expect(strstr(why.text, "this is not UTF-8; save") != NULL, "%s", why.text);
}

Test(stick, a_machine_still_reads_its_own_file_in_windows_1252)
{
    stick = (struct input_stick){.check = check, .in_use = true};
    const char *text = "address =\xa0"
                       "10.0.0.2/24\nwifi = B\xfcro \x80\n";
    cr_assert_eq(input_stick_read(&stick, input_string(text), &why), PPN_OK, "%s", why.text);
    cr_expect_str_eq(stick.values[INPUT_STICK_ADDRESS], "10.0.0.2/24");
    cr_expect_str_eq(stick.values[INPUT_STICK_WIFI], "Büro €");
}

/* Earlier releases accepted all of these, so a machine that already uses one keeps it. */
static void expect_refusal_unless_in_use(const char *text, const char *words)
{
    cr_assert_eq(read_text(input_string(text)), PPN_ERROR_INVALID, "%s", text);
    cr_expect_not_null(strstr(why.text, words), "%s: %s", text, why.text);
    cr_expect_eq(stick.line, strchr(text, '\n') != NULL ? 2 : 1, "%s", text);
    stick = (struct input_stick){.check = check, .in_use = true};
    cr_expect_eq(input_stick_read(&stick, input_string(text), &why), PPN_OK, "%s", text);
}

Test(stick, the_vms_go_onto_a_second_disk)
{
    cr_expect_eq(read_text(input_string("erase = A\nerase-for-vms = B")), PPN_OK, "%s", why.text);
    cr_expect_str_eq(stick.values[INPUT_STICK_ERASE_FOR_VMS], "B");
    cr_expect_eq(read_text(input_string("erase-for-vms = B")), PPN_ERROR_INVALID);
    cr_expect_not_null(strstr(why.text, "works only with erase"), "%s", why.text);
    cr_expect_eq(read_text(input_string("erase = A\nerase-for-vms = A")), PPN_ERROR_INVALID);
    cr_expect_eq(stick.line, 2);
}

Test(stick, refuses_what_cannot_work)
{
    static const char *const cases[][2] = {
        {"wifi = a\nwifi-password = ”abcdefgh”", "straight quotes"},
        {"wifi = a\nwifi-password = ‘abcdefgh’", "straight quotes"},
        {"wifi = « Bureau »", "straight quotes"},
        {"wifi = 'Office’", "straight quotes"},
        {"wifi = ”Kontor”", "straight quotes"},
        {"erase = “S1234”", "straight quotes"},
        {"address = 10.0.3.7\ngateway = 10.0.0.1", "outside the network of 10.0.3.7/24"},
        {"address = 192.168.1.20/24\ngateway = 192.168.178.1", "write /32"},
        {"address = 2001:db8::2/64\ngateway = 2001:db8:1::1", "write /128"},
        {"address = 10.0.0.2/32\ngateway = 255.255.255.0", "gateway: no machine"},
        {"address = 10.0.0.2\ngateway = 10.0.0.255", "gateway: no machine"},
        {"address = 10.0.0.2\ndns = 0.0.0.0", "dns: no machine"},
        {"address = 192.168.1.0/24", "address: no machine"},
        {"address = 127.0.0.1", "address: no machine"},
        {"address = ff02::1/64", "address: no machine"},
        {"keyboard = en", "uk us"}};
    static const char *const right[] = {"address = 203.0.113.0/32\ngateway = 172.31.1.1",
                                        "address = 10.0.0.0/31\ngateway = 10.0.0.1",
                                        "address = 10.0.0.255/16\ndns = 9.9.9.0",
                                        "address = 10.0.0.2\ngateway = 169.254.0.1",
                                        "address = 2001:db8::/64\ngateway = fe80::1\ndns = 9.9.9.9",
                                        "wifi = Anna’s\nwifi-password = \"”abcdefgh”\""};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        expect_refusal_unless_in_use(cases[i][0], cases[i][1]);
    for (size_t i = 0; i < sizeof(right) / sizeof(right[0]); i++)
        cr_expect_eq(read_text(input_string(right[i])), PPN_OK, "%s: %s", right[i], why.text);
}

Test(stick, names_the_line_and_never_a_secret)
{
    static const struct {
        const char *text, *words; /* @ stands for an invite; the last line is the wrong one */
    } cases[] = {{"found = a\ninvite = @", "remove one"},
                 {"found = a\nseed = b", "remove one"},
                 {"name = a\nname = b", "twice"},
                 {"name = @", "is an invite"},
                 {"seed = @", "is an invite"},
                 {"invite = @ name = a", "more text after"},
                 {"invite = ppn1-secret", "incomplete"},
                 {"invite = secret", "incomplete"},
                 {"name = My PC", "try my-pc"},
                 {"secret=1", "no such setting"},
                 {"secret", "KEY = VALUE"},
                 {"wifi = a\nwifi-password = secret", "8 to 63"},
                 {"wifi = a\nwifi-password = a secret #1", "straight quotes"},
                 {"wifi = “a”", "straight quotes"},
                 {"wifi = \"a\x1b\"", "invisible"},
                 {"wifi = 123456789012345678901234567890123", "32 bytes"},
                 {"wifi-password = a long secret", "only with wifi"},
                 {"gateway = 10.0.0.1", "only with address"},
                 {"address = 10.0.0.2\ngateway = fe80::1", "same form"},
                 {"address = 10.0.0.2/33", "write it like"},
                 {"address = 2001:db8::2", "write it like"},
                 {"advertise = 10.0.0.256", "not an IPv4"},
                 {"found = a\nadmin-key = secret", "64 digits"},
                 {"keyboard = german", "two letters"},
                 {"#cloud-config", "runs neither"},
                 {"#!/bin/sh", "runs neither"}};
    static char text[FILE_MAX];
    char invite[ADMISSION_TOKEN_TEXT_MAX];
    choose_from(0);
    make_invite(invite);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *form = cases[i].text, *mark = strchr(form, '@');
        text[0] = '\0';
        append(text, "%.*s%s%s", (int)strcspn(form, "@"), form, mark != NULL ? invite : "",
               mark != NULL ? mark + 1 : "");
        cr_assert_eq(read_text(input_string(text)), PPN_ERROR_INVALID, "%s", form);
        cr_expect_eq(stick.line, strchr(form, '\n') != NULL ? 2 : 1, "%s", form);
        cr_expect_not_null(strstr(why.text, cases[i].words), "%s: %s", form, why.text);
        cr_expect(strstr(why.text, "secret") == NULL && strstr(why.text, "ppn1-a") == NULL);
    }
}
