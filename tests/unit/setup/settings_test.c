// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "../input/files.h"
#include "cli/setup/program.h"
#include "cli/setup/settings.h"
#include "lib/input/text.h"

static struct setup_settings given;

static enum ppn_error add(const char *key, const char *value)
{
    return setup_add(&given, input_string(key), input_string(value), NULL);
}

static const char *merge(const char *file, char text[static FILE_MAX])
{
    struct ppn_writer out = ppn_writer(text, FILE_MAX);
    setup_merge(input_string(file), &given, &out);
    ppn_write_u8(&out, 0);
    cr_assert_not(out.overflow);
    return text;
}

static const char *any_text(void)
{
    static char text[FILE_MAX];
    text[0] = '\0';
    for (unsigned i = below(6); i > 0; i--)
        append(text, "%s",
               ONE_OF("a", "7", "=", " ", "#", " #", " ;", "\"", "'", "\\", "$(id)", "`id`", "*",
                      "~", "\nopen = 22", "\r", "\xc3\xa4", "\xc2\xa0"));
    return text;
}

Test(settings, replace_their_lines_and_keep_the_comments)
{
    static char text[FILE_MAX];
    cr_assert_eq(add("found", "office"), PPN_OK);
    cr_assert_eq(add("open", "22"), PPN_OK);
    cr_assert_eq(add("open", " '80' "), PPN_OK);
    cr_assert_eq(add("name", "desk"), PPN_OK);
    const char *file = "# seed = a\nseed = b ; first\ntoken = \"c # d\" # second\nopen=1\nmesh = x";
    cr_assert_str_eq(merge(file, text), "# seed = a\nfound = office  ; first\n# second\nopen = 22\n"
                                        "open = 80\nmesh = x\nname = desk\n");
    cr_assert_eq(setup_origin(input_string(file), input_string(text), 6), 5);
    cr_assert_eq(setup_origin(input_string(file), input_string(text), 7), 0);
}

Test(settings, read_back_as_given_and_merge_twice_like_once)
{
    static char file[FILE_MAX], once[FILE_MAX], twice[FILE_MAX];
    unsigned taken = 0;
    for (unsigned seed = 0; seed < 10 * SEEDS; seed++) {
        struct input_setting read;
        choose_from(seed);
        given.count = 0;
        if (add("label", any_text()) != PPN_OK)
            continue;
        taken++;
        file[0] = '\0';
        for (unsigned i = below(4); i > 0; i--)
            append(file, "%s%s",
                   ONE_OF("label = x", "label='y' # why", "label=", "label = # none", "# label = z",
                          "", "name=a"),
                   ONE_OF("\n", "\r\n"));
        append(file, "mesh = auto # stays");
        struct ppn_slice merged = input_string(merge(file, once));
        cr_assert(setup_find(merged, "label", &read));
        cr_assert(ppn_slice_equal(read.value, input_string(given.items[0].value)), "%s", once);
        cr_assert_not(setup_find(merged, "open", &read), "%s", once);
        cr_assert_not_null(strstr(once, "mesh = auto # stays\n"));
        cr_assert_eq(strstr(once, "# why") == NULL, strstr(file, "# why") == NULL);
        cr_assert_str_eq(merge(once, twice), once);
    }
    cr_assert_gt(taken, SEEDS);
}

Test(settings, have_limits)
{
    static char value[SETUP_VALUE_MAX + 2];
    memset(value, 'a', SETUP_VALUE_MAX + 1);
    cr_assert_eq(add("label", value), PPN_ERROR_TOO_BIG);
    cr_assert_eq(add("a\nb", "c"), PPN_ERROR_INVALID);
    cr_assert_eq(add("", "c"), PPN_ERROR_INVALID);
    for (int i = 0; i < SETUP_SETTINGS_MAX; i++)
        cr_assert_eq(add("label", value + 1), PPN_OK);
    cr_assert_eq(add("open", "1"), PPN_ERROR_FULL);
}

Test(settings, a_state_dir_is_where_the_service_can_write)
{
    const char *good[] = {"/srv/ppn", "/srv/ppn/", "/homes", "/var/lib/ppn", "/mnt/a.b_c-d"};
    const char *bad[] = {"srv", "/", "/home", "/tmp/x", "//home/a", "/srv/../root", "/a b", "/a%n"};
    for (size_t i = 0; i < sizeof(good) / sizeof(good[0]); i++)
        cr_expect_eq(setup_check_state_dir(good[i], NULL), PPN_OK, "%s", good[i]);
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++)
        cr_expect_eq(setup_check_state_dir(bad[i], NULL), PPN_ERROR_INVALID, "%s", bad[i]);
}

Test(settings, a_real_shell_reads_quoted_words_as_they_were)
{
    static char line[FILE_MAX], meant[FILE_MAX];
    static struct setup_result result;
    struct ppn_writer out = ppn_writer(line, sizeof(line));
    ppn_write(&out, input_string("printf '%s|'"));
    choose_from(1);
    for (unsigned i = 0; i < SEEDS; i++) {
        const char *text = any_text();
        ppn_write_u8(&out, ' ');
        setup_quote(&out, text);
        append(meant, "%s|", text);
    }
    ppn_write_u8(&out, 0);
    cr_assert_eq(setup_run(&(struct setup_program){.argv = SETUP_ARGV("sh", "-c", line)}, &result),
                 0);
    cr_assert_str_eq(result.out.text, meant);
}

Test(program, keeps_the_end_of_an_output_and_ends_an_endless_one)
{
    static struct setup_result result;
    struct setup_program chatty = {.argv = SETUP_ARGV("sh", "-c", "seq 100000; cat; exit 3"),
                                   .input = input_string("end")};
    cr_assert_eq(setup_run(&chatty, &result), 3);
    cr_assert_str_eq(result.out.text + result.out.size - 10, "100000\nend");
    struct setup_program endless = {.argv = SETUP_ARGV("yes"), .timeout_s = 1};
    cr_assert_eq(setup_run(&endless, &result), SETUP_TIMED_OUT);
    cr_assert_not(setup_try(SETUP_ARGV("/nowhere/program")));
}

static void end_printed_process(void *context, struct ppn_slice output)
{
    bool *ended = context;
    char text[32];
    long pid = input_copy(text, sizeof(text), output) ? strtol(text, NULL, 10) : 0;
    if (!*ended && pid > 0)
        *ended = kill((pid_t)pid, SIGKILL) == 0;
}

Test(program, shows_its_output_while_it_runs)
{
    static struct setup_result result;
    bool ended = false;
    struct setup_program waiting = {.argv = SETUP_ARGV("sh", "-c", "echo $$; exec sleep 60"),
                                    .on_tick = end_printed_process,
                                    .context = &ended};
    cr_assert_eq(setup_run(&waiting, &result), 128 + SIGKILL);
}
