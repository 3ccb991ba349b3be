// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "files.h"
#include "lib/input/ssh_key.h"
#include "lib/input/text.h"

enum { KEY_MAX = 2048, KEYS = 4 };

static struct ppn_failure why;
static struct input_ssh_key key;
static char text[FILE_MAX];

/* "KIND BASE64" with random fields of these sizes; 0 ends them. */
static void make_key(char out[KEY_MAX], const char *kind, const unsigned *sizes)
{
    uint8_t blob[KEY_MAX];
    struct ppn_writer writer = ppn_writer(blob, sizeof(blob));
    ppn_write_u32(&writer, (uint32_t)strlen(kind));
    ppn_write(&writer, input_string(kind));
    for (; *sizes != 0; sizes++) {
        ppn_write_u32(&writer, *sizes);
        for (unsigned i = 0; i < *sizes; i++)
            ppn_write_u8(&writer, (uint8_t)below(256));
    }
    size_t start = (size_t)snprintf(out, KEY_MAX, "%s ", kind);
    sodium_bin2base64(out + start, KEY_MAX - start, blob, writer.size,
                      sodium_base64_VARIANT_ORIGINAL);
}

static void any_key(char out[KEY_MAX])
{
    static const struct {
        const char *kind;
        unsigned sizes[4];
    } kinds[] = {{"ssh-ed25519", {32}},
                 {"ssh-rsa", {3, 257}},
                 {"ssh-rsa", {3, 513}},
                 {"ecdsa-sha2-nistp256", {8, 65}},
                 {"ecdsa-sha2-nistp521", {8, 133}},
                 {"sk-ssh-ed25519@openssh.com", {32, 4}}};
    unsigned i = below(sizeof(kinds) / sizeof(kinds[0]));
    make_key(out, kinds[i].kind, kinds[i].sizes);
}

static void append_wrapped(const char *digits)
{
    for (int at = 0, width = 40 + (int)below(40); at < (int)strlen(digits); at += width)
        append(text, "%s%.*s", at > 0 ? "\n" : "", width, digits + at);
}

static void append_in_any_form(const char *meant)
{
    const char *digits = strchr(meant, ' ') + 1;
    int kind = (int)(digits - meant) - 1;
    switch (below(4)) {
    case 0:
        append(text,
               "---- BEGIN SSH2 PUBLIC KEY ----\nx-note: one \\\nmore\nComment: \"b\u00fcro\"\n");
        append_wrapped(digits);
        append(text, "\n---- END SSH2 PUBLIC KEY ----\n");
        break;
    case 1:
        append(text, "%.*s ", kind, meant);
        append_wrapped(digits);
        append(text, " b\u00fcro\n");
        break;
    case 2:
        append(text, "\"%s b\u00fcro\" \n", meant);
        break;
    default:
        append(text, "%s%.*s%s%s b\u00fcro\n", ONE_OF("", "  ", "\n", "# mine\n"), kind, meant,
               ONE_OF(" ", "\t", "  ", "\u00a0"), digits);
    }
}

Test(ssh_key, every_form_gives_the_same_keys)
{
    char meant[KEYS][KEY_MAX];
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        text[0] = '\0';
        for (int i = 0; i < KEYS; i++) {
            any_key(meant[i]);
            append_in_any_form(meant[i]);
        }
        text[strlen(text) - below(2)] = '\0';
        struct input_ssh_reader reader = {.rest = saved_and_read(text)};
        for (int i = 0; i < KEYS; i++) {
            cr_assert_eq(input_ssh_next(&reader, &key, &why), PPN_OK, "%s\n%s", why.text, text);
            cr_assert(strncmp(key.text, meant[i], strlen(meant[i])) == 0 &&
                          key.key_size == strlen(meant[i]) &&
                          strcmp(key.text + key.key_size, " b\u00fcro") == 0,
                      "seed %u: %s", seed, key.text);
        }
        cr_assert_eq(input_ssh_next(&reader, &key, &why), PPN_ERROR_NOT_FOUND);
    }
}

Test(ssh_key, a_cut_key_is_named_and_costs_no_other)
{
    char cut[KEY_MAX], good[KEY_MAX];
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        choose_from(seed);
        any_key(cut);
        any_key(good);
        (void)snprintf(text, sizeof(text), "\n%.*s%s\n%s one%s\n",
                       (int)(strlen(cut) - 3 - below(60)), cut, ONE_OF("", " desk"), good, good);
        struct input_ssh_reader reader = {.rest = input_string(text)};
        cr_assert(input_ssh_next(&reader, &key, &why) == PPN_ERROR_INVALID && key.line == 2, "%s",
                  text);
        cr_assert(input_ssh_next(&reader, &key, &why) == PPN_OK && key.line == 3, "%s", text);
        cr_assert_str_eq(key.text + key.key_size, " one");
        cr_assert(input_ssh_next(&reader, &key, &why) == PPN_OK && key.line == 3, "%s", text);
        cr_assert_str_eq(key.text, good);
    }
}

Test(ssh_key, a_key_in_a_comment_opens_nothing)
{
    static const char *const comments[] = {"a@x # revoked: ", "a@x#", "#", "a@xrestrict ",
                                           "a@xcommand=\"/bin/false\" "};
    char meant[KEY_MAX], other[KEY_MAX];
    choose_from(1);
    any_key(meant);
    any_key(other);
    for (size_t i = 0; i < sizeof(comments) / sizeof(comments[0]); i++) {
        (void)snprintf(text, sizeof(text), "%s %s%s\n", meant, comments[i], other);
        struct input_ssh_reader reader = {.rest = input_string(text)};
        cr_assert_eq(input_ssh_next(&reader, &key, &why), PPN_OK);
        cr_expect_null(strstr(key.text, other));
        cr_expect_neq(input_ssh_next(&reader, &key, &why), PPN_OK, "%s", comments[i]);
        cr_expect_eq(input_ssh_next(&reader, &key, &why), PPN_ERROR_NOT_FOUND);
    }
}

static enum ppn_error first(const char *before, const char *middle, const char *after)
{
    (void)snprintf(text, sizeof(text), "%s%s%s", before, middle, after);
    struct input_ssh_reader reader = {.rest = input_string(text)};
    return input_ssh_next(&reader, &key, &why);
}

Test(ssh_key, limits_and_other_things)
{
    char made[KEY_MAX], comment[KEY_MAX] = " ";
    choose_from(1);
    make_key(made, "ssh-rsa", (const unsigned[]){3, 1025, 0});
    cr_expect(first("", made, "") == PPN_ERROR_TOO_BIG && strstr(why.text, "1024") != NULL);
    any_key(made);
    cr_expect(first("", made, " b\xfcro") == PPN_OK && key.comment_not_utf8);
    cr_expect_eq(strlen(key.text), key.key_size);
    for (size_t at = 1; at + 2 < sizeof(comment); at += 2)
        memcpy(comment + at, "\u00fc", sizeof("\u00fc"));
    cr_expect(first("", made, comment) == PPN_OK && key.comment_cut);
    cr_expect_eq(input_utf8_size(input_string(key.text)), strlen(key.text));
    cr_expect(first("from=\"a\" ", made, "") != PPN_OK && strstr(why.text, "options") != NULL);
    cr_expect(first("ssh-dss AAAA", "", "") != PPN_OK && strstr(why.text, "DSA") != NULL);
    cr_expect(first("-----BEGIN PUBLIC KEY-----", "", "") != PPN_OK &&
              strstr(why.text, "PKCS8") != NULL);
    cr_expect_eq(first("ssh-rsa-cert-v01@openssh.com AAAA", "", ""), PPN_ERROR_UNSUPPORTED);
    make_key(made, "ssh-ed25519", (const unsigned[]){32, 0});
    cr_expect_eq(first("ssh-rsa", strchr(made, ' '), ""), PPN_ERROR_INVALID);
    cr_expect(input_ssh_is_private(input_string("PuTTY-User-Key-File-3: ssh-ed25519")));
    cr_expect(input_ssh_is_private(input_string("---- BEGIN SSH2 ENCRYPTED PRIVATE KEY ----")));
    cr_expect_not(input_ssh_is_private(input_string("ssh-ed25519 AAAA my private key")));
}
