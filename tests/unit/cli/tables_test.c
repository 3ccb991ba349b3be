// SPDX-License-Identifier: ISC
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "cli/common/cli.h"
#include "lib/model/vm_fields.h"
#include "run_ppn.h"

/* Compares the commands' option tables with the fields of a VM and with the man page. */

enum { FILE_MAX = 256 * 1024 };

static const struct cli_rows *rows_of(const char *name)
{
    static struct cli cli;
    static struct cli_rows rows;
    cr_assert_not_null(cli_find(name), "there is no command %s", name);
    cli_list_rows(&cli, cli_find(name), &rows);
    return &rows;
}

static char *read_file(const char *path)
{
    char *text = NULL;
    size_t size;
    cr_assert(cli_read_file(path, FILE_MAX, &text, &size));
    return text;
}

/* A command line that is valid gets as far as the missing daemon. */
Test(tables, options_are_read_as_getopt_reads_them)
{
    static const struct {
        int code;
        const char *words[6];
    } cases[] = {{CLI_NO_DAEMON, {"stop", "web", "--gr=5m", "db"}},
                 {CLI_NO_DAEMON, {"stop", "--", "--help"}},
                 {CLI_NO_DAEMON, {"logs", "-fn5", "web"}},
                 {CLI_NO_DAEMON, {"change", "web", "--mem", "1G"}},
                 {CLI_NO_DAEMON, {"resize", "web", "--c", "2"}},
                 {CLI_USAGE, {"resize", "web", "--d", "2G"}},
                 {CLI_USAGE, {"change", "web", "--n", "2"}},
                 {CLI_USAGE, {"stop", "web", "--grace"}},
                 {CLI_USAGE, {"stop", "--grace", "soon", "--help"}},
                 {CLI_USAGE, {"history", "--limit", "501"}},
                 {CLI_USAGE, {"protect", "web", "--off", "--on", "n2"}},
                 {CLI_USAGE, {"ls", "-S"}},
                 {CLI_OK, {"stop", "--help", "--wrong"}}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++)
        cr_expect_eq(ppn("/nonexistent", cases[i].words), cases[i].code, "%zu: %s", i, err_text);
}

static void expect_field(const char *command, const struct ppn_field *field)
{
    char word[64];
    (void)snprintf(word, sizeof(word), "--%s", field->option);
    const struct cli_row *row = cli_find_row(rows_of(command), word);
    cr_expect(row != NULL && row->option.key != NULL && strcmp(row->option.key, field->key) == 0,
              "ppn %s needs a row for %s", command, word);
}

Test(tables, each_option_of_a_vm_field_has_its_row)
{
    for (size_t i = 0; i < ppn_vm_config_fields.count; i++) {
        const struct ppn_field *field = &ppn_vm_config_fields.rows[i];
        if (field->option != NULL && (field->flags & PPN_FIELD_ASKED) != 0)
            expect_field("run", field);
        if (field->option != NULL && field->change != PPN_CHANGE_NEVER)
            expect_field("change", field);
    }
}

/* ---- ppn(1) ---- */

#define LIST_BEGIN ".\\\" options of "
#define LIST_END   ".\\\" end\n"

static bool is_listed(const struct cli_row *row)
{
    return row->option.usage[0] == '-' && row->option.help != NULL;
}

static void write_list(FILE *out, const char *name)
{
    const struct cli_rows *rows = rows_of(name);
    (void)fprintf(out, ".Pp\nOptions of\n.Ic %s :\n.Bl -tag -width 18n -compact\n", name);
    for (const struct cli_row *row = rows->list; row < rows->list + rows->own; row++) {
        if (!is_listed(row))
            continue;
        (void)fputs(".It", out);
        if (row->letter != '\0')
            (void)fprintf(out, " Fl %c%s", row->letter, row->name[0] != '\0' ? " ," : "");
        if (row->name[0] != '\0')
            (void)fprintf(out, " Fl -%s", row->name);
        if (row->value != NULL)
            (void)fprintf(out, " Ar %s", row->value);
        const char *help = row->option.help;
        cr_expect(strspn(help, ".'") == 0 && !strchr(help, '\\'), "roff would misread: %s", help);
        (void)fprintf(out, "\n%s\n", help);
    }
    (void)fputs(".El\n", out);
}

/* Copies the man page, and regenerates each list of options between its two marker comments. */
static void write_page(FILE *out, const char *page)
{
    for (const char *at; page != NULL && (at = strstr(page, LIST_BEGIN)) != NULL;
         page = strstr(at, LIST_END)) {
        char name[32];
        cr_assert_eq(sscanf(at, LIST_BEGIN "%31s", name), 1);
        (void)fprintf(out, "%.*s" LIST_BEGIN "%s\n", (int)(at - page), page, name);
        write_list(out, name);
    }
    cr_assert_not_null(page, "a list has no end");
    (void)fputs(page != NULL ? page : "", out);
}

Test(man, lists_of_options_are_those_of_the_tables)
{
    char *page = read_file(PPN_MAN_PAGE), *wanted = NULL;
    const char *mode = getenv("PPN_MAN");
    bool writes = mode != NULL && strcmp(mode, "write") == 0;
    size_t size;
    FILE *out = open_memstream(&wanted, &size);
    write_page(out, page);
    cr_assert_eq(fclose(out), 0);
    if (writes) {
        out = fopen(PPN_MAN_PAGE, "we");
        cr_expect(out != NULL && fputs(wanted, out) >= 0 && fclose(out) == 0);
    }
    cr_expect(writes || strcmp(page, wanted) == 0, "ppn.1 is stale: run this with PPN_MAN=write");
    free(wanted);
    free(page);
}

Test(man, page_is_complete)
{
    char *page = read_file(PPN_MAN_PAGE), words[64];
    for (size_t at = 0; cli_command_at(at) != NULL; at++) {
        const char *name = cli_command_at(at)->name;
        const struct cli_rows *rows = rows_of(name);
        bool has_options = false;
        for (size_t i = 0; i < rows->own; i++)
            has_options |= is_listed(&rows->list[i]);
        (void)snprintf(words, sizeof(words), "Ic %s", name);
        cr_expect_not_null(strstr(page, words), "ppn.1 does not have %s", name);
        (void)snprintf(words, sizeof(words), LIST_BEGIN "%s\n", name);
        /* These two have the options of run and of ls. */
        if (has_options && strcmp(name, "explain") != 0 && strcmp(name, "ps") != 0)
            cr_expect_not_null(strstr(page, words), "ppn.1 does not have %s" LIST_END, words);
    }
    free(page);
}
