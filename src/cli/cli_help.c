// SPDX-License-Identifier: ISC
#include "cli/cli_help.h"

#include <ctype.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "lib/base/name.h"
#include "lib/base/number.h"

enum { WORD_MAX = CLI_TEXT_MAX, GUESSES_MAX = 4, HELP_INDENT = 19, HELP_WIDTH = 80 };

/* Commands from Proxmox, Incus, Multipass, Docker, Vagrant and virsh, each with a space on both
 * sides. A word can occur in several rows. */
static const struct {
    const char *words;
    const char *meant;
} synonyms[] = {
    {" list vm vms qm guest guests instance instances ", "ls"},
    {" info inspect describe ", "show VM"},
    {" images find ", "image ls"},
    {" pull ", "image pull NAME"},
    {" import load ", "image add FILE --name NAME"},
    {" rmi ", "image rm NAME"},
    {" launch create new init vm qm ", "run IMAGE"},
    {" app apps compose recipe deploy ", "up FILE"},
    {" delete del remove destroy undefine ", "rm VM"},
    {" purge prune ", "trash empty"},
    {" undelete ", "trash restore VM"},
    {" shutdown halt poweroff down ", "stop VM"},
    {" reload ", "restart VM"},
    {" transfer copy scp file push ", "cp FROM TO"},
    {" attach ", "console VM"},
    {" login enter connect sh bash ", "shell VM"},
    {" port ports expose forward port-forward proxy ", "publish"},
    {" cluster pool node member members machine machines host hosts pvecm ", "nodes"},
    {" monitor watch ", "events"},
    {" stats usage ", "top"},
    {" migrate migration live-migrate relocate vmotion ", "move VM [NODE]"},
    {" mv ", "rename VM NAME"},
    {" mv ", "move VM [NODE]"},
    {" evacuate evacuation maintenance migrateall retire ", "drain NODE"},
    {" replica replicas replicate replication mirror pvesr ", "protect VM"},
    {" replica replicas replication pvesr ", "copies"},
    {" failover fail-over promote ", "takeover NODE"},
    {" ha ha-manager high-availability failover fail-over fence fencing ",
     "protect VM --restart-elsewhere"},
    {" rollback roll-back undo ", "revert VM NAME"},
    {" snap checkpoint ", "snapshot VM NAME"},
    {" template duplicate ", "clone VM NEW"},
    {" vzdump dump ", "backup VM"},
    {" qmrestore ", "restore VM"},
    {" config configure edit modify ", "change VM"},
    {" config configure edit modify grow scale ", "resize VM"},
    {" join add-node ", "enroll USER@HOST"},
    {" notify notification notifications ", "alerts"},
    {" audit ", "history"},
    {" jobs operation operations ", "tasks"},
};

void cli_help_commands(FILE *out, bool all)
{
    (void)fputs("Usage: ppn [--socket PATH] [--json] COMMAND [ARGUMENT]...\n"
                "       ppn --node HOST[:PORT] --key FILE COMMAND   (remote administration)\n",
                out);
    for (const struct cli_section *section = cli_sections; section->heading != NULL; section++) {
        if (section->use == CLI_RARE && !all)
            continue;
        (void)fprintf(out, "\n%s:\n", section->heading);
        for (const struct cli_command *const *at = section->commands; *at != NULL; at++)
            (void)fprintf(out, "  %-10s %s\n", (*at)->name, (*at)->summary);
    }
    if (!all)
        (void)fputs("\nRun \"ppn --help --all\" to list all commands.", out);
    (void)fputs("\nRun \"ppn COMMAND --help\" for options and examples, or \"man ppn\" for "
                "details.\n",
                out);
}

/* Ends the line, which has `column` characters so far, with `text`. Breaks it between words. */
static void print_wrapped(const char *text, int column, int indent)
{
    while (*text != '\0') {
        int size = (int)strcspn(text, " ");
        if (column + 1 + size > HELP_WIDTH) {
            (void)putchar('\n');
            column = 0;
        }
        column += printf("%*s%.*s", column <= indent ? indent - column : 1, "", size, text);
        text += size + (text[size] == ' ');
    }
    (void)putchar('\n');
}

static void print_rows(const struct cli_row *row, const struct cli_row *end)
{
    for (bool first = true; row < end; row++) {
        if (row->option.help == NULL)
            continue;
        if (first)
            (void)putchar('\n');
        first = false;
        print_wrapped(row->option.help, printf("  %s ", row->option.usage), HELP_INDENT);
    }
}

int cli_help_command(struct cli *cli)
{
    const struct cli_command *command = cli->command;
    struct cli_rows rows;
    cli_list_rows(cli, command, &rows);
    (void)printf("Usage: ppn %s %s\n\n%s.\n", command->name, command->synopsis, command->summary);
    print_rows(rows.list, rows.list + rows.own);
    if (command->note != NULL) {
        (void)putchar('\n');
        print_wrapped(command->note, 0, 0);
    }
    print_rows(rows.list + rows.own, rows.list + rows.count);
    const char *line = command->examples;
    (void)puts(strchr(line, '\n') == strrchr(line, '\n') ? "\nExample:" : "\nExamples:");
    for (const char *end; (end = strchr(line, '\n')) != NULL; line = end + 1)
        (void)printf("  %.*s\n", (int)(end - line), line);
    return cli_finish(CLI_OK);
}

/* The edit distance: how many letters must be added, dropped, changed or swapped. */
static size_t edit_distance(const char *a, const char *b)
{
    size_t rows = strnlen(a, WORD_MAX), columns = strnlen(b, WORD_MAX);
    size_t edits[WORD_MAX + 1][WORD_MAX + 1] = {{0}};
    for (size_t i = 0; i <= rows; i++) {
        for (size_t k = 0; k <= columns; k++) {
            if (i == 0 || k == 0) {
                edits[i][k] = i + k;
                continue;
            }
            edits[i][k] = ppn_min(ppn_min(edits[i - 1][k], edits[i][k - 1]) + 1,
                                  edits[i - 1][k - 1] + (a[i - 1] != b[k - 1]));
            if (i > 1 && k > 1 && a[i - 1] == b[k - 2] && a[i - 2] == b[k - 1])
                edits[i][k] = ppn_min(edits[i][k], edits[i - 2][k - 2] + 1);
        }
    }
    return edits[rows][columns];
}

/* A prefix of three or more letters is at most one edit away from the name. */
static size_t distance(const char *word, const char *name)
{
    size_t size = strlen(word), edits = edit_distance(word, name);
    return size >= 3 && strncmp(word, name, size) == 0 ? ppn_min(edits, 1) : edits;
}

/* Fills `guesses` for the lower-case `word`, and returns their number. */
static size_t guess(const char *word, const char *guesses[static GUESSES_MAX])
{
    char spaced[WORD_MAX + 2];
    (void)snprintf(spaced, sizeof(spaced), " %s ", word);
    size_t count = 0, best = strlen(word) > 5 ? 2 : 1;
    for (size_t i = 0; i < sizeof(synonyms) / sizeof(synonyms[0]) && count < GUESSES_MAX; i++) {
        if (strstr(synonyms[i].words, spaced) != NULL)
            guesses[count++] = synonyms[i].meant;
    }
    if (count > 0)
        return count;
    for (size_t at = 0; cli_command_at(at) != NULL; at++) {
        const struct cli_command *command = cli_command_at(at);
        size_t edits = distance(word, command->name);
        if (edits < best) {
            best = edits;
            count = 0;
        }
        if (edits == best && count < GUESSES_MAX)
            guesses[count++] = command->name;
    }
    return count;
}

void cli_help_unknown(const char *name, FILE *out)
{
    char shown[WORD_MAX], word[WORD_MAX] = "";
    const char *guesses[GUESSES_MAX];
    (void)ppn_text_copy(shown, sizeof(shown), name);
    cli_clean(shown);
    for (size_t i = 0; shown[i] != '\0'; i++)
        word[i] = (char)tolower((unsigned char)shown[i]);
    (void)fprintf(out, "ppn: there is no command \"%s\"; \"ppn --help --all\" lists them\n", shown);
    size_t count = guess(word, guesses);
    for (size_t i = 0; i < count; i++)
        (void)fprintf(out, "%s\"ppn %s\"%s", i == 0 ? "Did you mean " : " or ", guesses[i],
                      i + 1 == count ? "?\n" : "");
}
