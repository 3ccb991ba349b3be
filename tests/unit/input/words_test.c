// SPDX-License-Identifier: ISC
#include <arpa/inet.h>
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "files.h"
#include "lib/input/address.h"
#include "lib/input/name.h"
#include "lib/input/setting.h"
#include "lib/input/size.h"
#include "lib/input/text.h"

static struct ppn_failure why;
static char text[FILE_MAX];

#define EXPECT_CAUSE(call, words)                                                                  \
    cr_expect((call) != PPN_OK && strstr(why.text, words) != NULL, "%s: %s", words, why.text)

Test(text, is_the_same_however_it_was_saved)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        text[0] = '\0';
        for (unsigned i = below(40); i > 0; i--)
            append(text, "%s", ONE_OF("a", " ", "\n", "\u00fc", "\u20ac", "\U0001f600", "\u0a0d"));
        cr_assert(ppn_slice_equal(saved_and_read(text), input_string(text)), "seed %u", seed);
        cr_assert_eq(input_utf8_size(input_string(text)), strlen(text));
        size_t size = strlen(text);
        append(text, "%s", ONE_OF("\xfc", "\xc3", "\xc0\x80", "\xed\xa0\x80", "\xf4\x90\x80\x80"));
        cr_assert_eq(input_utf8_size(input_string(text)), size, "seed %u", seed);
    }
}

Test(text, damaged_utf16_is_refused_after_its_last_good_character)
{
    const struct ppn_slice damaged[] = {ppn_slice("\xff\xfex\0y", 5),
                                        ppn_slice("\xfe\xff\0x\xd8\x3d", 6),
                                        ppn_slice("\xff\xfex\0\0\xdcy\0", 8)};
    for (size_t i = 0; i < sizeof(damaged) / sizeof(damaged[0]); i++) {
        struct ppn_writer out = ppn_writer(text, sizeof(text));
        EXPECT_CAUSE(input_text(damaged[i], &out, &why), "not valid UTF-16); save it again");
        cr_expect(ppn_slice_equal(ppn_written(&out), input_string("x")));
    }
}

Test(text, decoding_appends_and_reports_a_full_buffer_or_an_unknown_encoding)
{
    struct ppn_writer out = ppn_writer(text, 5);
    cr_expect_eq(input_decode("CP1258", input_string("\x80z"), &out, &why), PPN_OK);
    cr_expect(!out.overflow && ppn_slice_equal(ppn_written(&out), input_string("\u20acz")));

    cr_expect_eq(input_text(ppn_slice("\xff\xfe\r\0y\0", 6), &out, &why), PPN_OK);
    cr_expect(out.overflow && out.size == 5 && memcmp(text, "\u20acz\n", 5) == 0);

    EXPECT_CAUSE(input_decode("CP0", input_string("x"), &out, &why), "cannot convert");
}

Test(size, every_spelling_is_exact)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        unsigned integer = below(16384), thousandths = below(2) * below(1000), unit = below(5);
        uint64_t bytes = 0, scale = 1ULL << (10 * (unit + 1));
        (void)snprintf(text, sizeof(text), "%s%u", ONE_OF("", " ", "0"), integer);
        if (thousandths > 0)
            append(text, ".%03u%s", thousandths, ONE_OF("", "0000000000000000000000"));
        append(text, "%s%c%s", ONE_OF("", " ", "\u00a0"), ONE_OF("KMGTP", "kmgtp")[unit],
               ONE_OF("", "B", "b", "iB", "i", "IB", "B "));
        cr_assert_eq(input_size(text, &bytes, &why), PPN_OK, "%s", why.text);
        cr_assert_eq(bytes, integer * scale + thousandths * scale / 1000, "%s", text);
    }
}

Test(size, refusals_name_the_fix)
{
    static const char *const wrong[] = {"",    "G",   ".",    "-1",   "1X",
                                        "1.5", "1G!", "0x10", "1 2G", "1e3"};
    uint64_t bytes = 7;
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
        EXPECT_CAUSE(input_size(wrong[i], &bytes, &why), "write 512M");
    EXPECT_CAUSE(input_size("1,024M", &bytes, &why), "comma");
    EXPECT_CAUSE(input_size("16384P", &bytes, &why), "below 16384P");
    EXPECT_CAUSE(input_size("18446744073709551616", &bytes, &why), "too big");
    cr_expect_eq(bytes, 7);
    EXPECT_CAUSE(input_size_plausible("20", 20, INPUT_SIZE_DISK, &why), "20G?");
    EXPECT_CAUSE(input_size_plausible("2", 2, INPUT_SIZE_MEMORY, &why), "2G?");
    EXPECT_CAUSE(input_size_plausible("2048", 2048, INPUT_SIZE_MEMORY, &why), "2048M?");
    EXPECT_CAUSE(input_size_plausible("2K", 2048, INPUT_SIZE_MEMORY, &why), "less than 1M");
}

Test(address, comes_back_with_its_port)
{
    char host[INPUT_HOST_MAX + 1], meant[INET6_ADDRSTRLEN];
    uint8_t bytes[16];
    uint16_t port;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        for (size_t i = 0; i < sizeof(bytes); i++)
            bytes[i] = (uint8_t)(below(2) * below(256));
        bool six = below(2) == 0;
        unsigned number = below(2) * below(65536);
        bool brackets = six && (number > 0 || below(2) == 0);
        cr_assert_not_null(inet_ntop(six ? AF_INET6 : AF_INET, bytes, meant, sizeof(meant)));
        (void)snprintf(text, sizeof(text), "%s%s%s", brackets ? "[" : "", meant,
                       brackets ? "]" : "");
        if (number > 0)
            append(text, ":%u", number);
        cr_assert_eq(input_address(text, host, &port, &why), PPN_OK, "%s", why.text);
        cr_assert(strcmp(host, meant) == 0 && port == number, "%s", text);
        cr_assert_eq(input_address_plausible(host, &why), PPN_OK, "%s", why.text);
        (void)snprintf(text, sizeof(text), "192.0.%u.%u", below(256), 256 + below(700));
        cr_assert_eq(input_address_plausible(text, &why), PPN_ERROR_INVALID, "%s", text);
    }
    EXPECT_CAUSE(input_address("http://192.0.2.1", host, &port, &why), "leave out http://");
    EXPECT_CAUSE(input_address("root@pc", host, &port, &why), "leave out the user");
    EXPECT_CAUSE(input_address("192.0.2.1/24", host, &port, &why), "leave out the /");
    EXPECT_CAUSE(input_address("a, b", host, &port, &why), "one at a time");
    EXPECT_CAUSE(input_address_plausible("2001:db8::1:51820", &why), "[ADDR]:PORT");
    cr_expect_eq(input_address_plausible("192.0.2.010", &why), PPN_ERROR_INVALID);
    cr_expect_eq(input_address_plausible("192.0.2.007", &why), PPN_ERROR_CONFLICT);
    cr_expect_eq(input_address_plausible("10.300", &why), PPN_ERROR_CONFLICT);
    cr_expect_eq(input_address_plausible("fe80::1%eth0", &why), PPN_OK);
}

Test(name, a_suggestion_keeps_the_base_letters)
{
    static const char *const cases[][2] = {{"B\u00fcro", "buro"},
                                           {"Bu\u0308ro", "buro"},
                                           {"Comptabilit\u00e9", "comptabilite"},
                                           {"Stra\u00dfe \u00d7 2", "strasse-2"},
                                           {"\u0141\u00f3d\u017a", "lodz"},
                                           {"K\u1ebf to\u00e1n", "ke-toan"},
                                           {"Bucure\u0219ti", "bucuresti"},
                                           {"\u0421\u043a\u043b\u0430\u0434", ""},
                                           {"a\U0001f600z\xe1\x80", "a-z"}};
    char name[PPN_NAME_MAX + 1];
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        input_suggest_name(cases[i][0], name);
        cr_expect_str_eq(name, cases[i][1]);
    }
}

Test(name, a_suggestion_is_valid_and_a_reference_finds_it)
{
    char name[PPN_NAME_MAX + 1], found[PPN_NAME_MAX + 1];
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        (void)snprintf(text, sizeof(text), "%s", ONE_OF("My", "_", "-"));
        for (unsigned i = below(50); i > 0; i--)
            append(text, "%s", ONE_OF("web", "X", "7", " ", "_", ".", "-", "\u00fc"));
        cr_assert_eq(input_new_name(text, &why), PPN_ERROR_INVALID);
        cr_assert(ppn_text_copy(name, sizeof(name), strstr(why.text, "; try ") + 6));
        cr_assert_eq(input_new_name(name, &why), PPN_OK, "%s", name);
        text[0] = '\0';
        for (const char *c = name; *c != '\0'; c++)
            append(text, "%c", *c >= 'a' && below(2) == 0 ? *c - 'a' + 'A' : *c);
        append(text, "%s", ONE_OF("", ".ppn", ".PPN", ".ppn."));
        cr_assert(input_name_means(text, name) && !input_name_means(text, "other"), "%s", text);
    }
    cr_expect_not(input_known_name("web.example", found) ||
                  input_known_name("web.ppn.org", found) || input_known_name(".ppn", found) ||
                  input_known_name("a/b", found));
    cr_expect(ppn_user_valid("first.last") && !ppn_user_valid(".x") && !ppn_user_valid(""));
}

Test(setting, layout_and_comments_do_not_change_it)
{
    struct input_setting setting;
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        const char *quote = ONE_OF("", "\"", "'");
        const char *value = ONE_OF("1G", "a=#b", "/srv/my disk", quote[0] ? "/a #2" : "x;y");
        (void)snprintf(text, sizeof(text), "%skey%s%s%s%s%s%s", ONE_OF("", "\t ", "\xef\xbb\xbf"),
                       ONE_OF("=", " = ", "\t=\t", "\u00a0=\u00a0"), quote, value, quote,
                       ONE_OF("", " ", "  # it's \"big\"", "\t; a = b"), ONE_OF("", "\r"));
        cr_assert_eq(input_setting(input_string(text), &setting, &why), PPN_OK, "%s", text);
        cr_assert(ppn_slice_equal(setting.key, input_string("key")), "%s", text);
        cr_assert(ppn_slice_equal(setting.value, input_string(value)), "%s", text);
    }
    cr_expect_eq(input_setting(ppn_slice("\0\0", 2), &setting, &why), PPN_ERROR_NOT_FOUND);
    EXPECT_CAUSE(input_setting(input_string("\xff\xfen"), &setting, &why), "UTF-16");
    EXPECT_CAUSE(input_setting(input_string("name: desk"), &setting, &why), "KEY = VALUE");
}
