// SPDX-License-Identifier: ISC
#include <stdlib.h>
#include <string.h>

#include "cli/common/cli.h"
#include "cli/vm/cli_ssh.h"

/* ppn ssh, shell, exec and cp: each turns its arguments into those of ssh or scp. */

enum { OPTION_CONNECT = CLI_LONG, SSH_FAILED = 255 };

static const struct option plain_options[] = {CLI_COMMON_OPTIONS};

struct words {
    char *list[CLI_SSH_WORDS_MAX + 1];
    int count;
};

static int log_in(struct cli *cli, const char *destination, int count, char **words)
{
    char vm[CLI_SSH_VM_MAX];
    if (!cli_ssh_vm_name(destination, strlen(destination), vm))
        return cli_usage(cli, "\"%.80s\" names no VM; write web, web.ppn or USER@web", destination);
    int code = cli_ssh_run(cli, vm, "ssh", count, words);
    if (code == SSH_FAILED && strchr(destination, '@') != NULL)
        (void)fputs("PPN lets in only the user that the VM was made with; leave out USER@ to be "
                    "that user. Any other user must know a key of yours.\n",
                    stderr);
    return code;
}

/* Whether the word after this option is its value. */
static bool value_follows(const char *option)
{
    size_t size = strlen(option);
    if (option[1] == '-')
        return strncmp(option, "--socket", size) == 0 || strncmp(option, "--connect", size) == 0;
    return strcspn(option, CLI_SSH_VALUE_LETTERS) == size - 1;
}

/* Before the VM, long options are ours and short ones belong to ssh. Returns where the VM is. */
static int sort_options(int argc, char **argv, struct words *own, struct words *ssh)
{
    int i = 1;
    own->list[own->count++] = argv[0];
    for (; i < argc && argv[i][0] == '-' && argv[i][1] != '\0'; i++) {
        if (strcmp(argv[i], "--") == 0)
            return i + 1;
        struct words *to = argv[i][1] == '-' || strcmp(argv[i], "-h") == 0 ? own : ssh;
        to->list[to->count++] = argv[i];
        if (value_follows(argv[i]) && i + 1 < argc)
            to->list[to->count++] = argv[++i];
    }
    return i;
}

int cmd_ssh(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"connect", required_argument, NULL, OPTION_CONNECT},
                                            CLI_COMMON_OPTIONS};
    struct words own = {0}, ssh = {0};
    const char *connect = NULL;
    if (argc - 1 > CLI_SSH_WORDS_MAX)
        return cli_usage(cli, "more than %d arguments; put them into a script", CLI_SSH_WORDS_MAX);
    int first = sort_options(argc, argv, &own, &ssh);
    while (cli_getopt(cli, own.count, own.list, "+h", options) == OPTION_CONNECT)
        connect = optarg;
    if (cli->exit < 0 && connect != NULL)
        return cli_ssh_connect(cli, connect);
    optind = first;
    if (!cli_arguments(cli, argc, 1, argc))
        return cli->exit;
    for (int i = first; i < argc; i++)
        ssh.list[ssh.count++] = argv[i];
    return log_in(cli, argv[first], ssh.count, ssh.list);
}

int cmd_shell(struct cli *cli, int argc, char **argv)
{
    while (cli_getopt(cli, argc, argv, "h", plain_options) != -1)
        continue;
    if (!cli_arguments(cli, argc, 1, 1))
        return cli->exit;
    return log_in(cli, argv[optind], 1, argv + optind);
}

/* ssh hands one line to the guest's shell, which splits it into these words again. The caller frees
 * the line. NULL: out of memory. */
static char *quoted_line(int count, char **words)
{
    char *line = NULL;
    size_t size;
    FILE *out = open_memstream(&line, &size);
    if (out == NULL)
        return NULL;
    for (int i = 0; i < count; i++) {
        (void)fputs(i == 0 ? "'" : " '", out);
        for (const char *c = words[i]; *c != '\0'; c++)
            (void)(*c == '\'' ? fputs("'\\''", out) : fputc(*c, out));
        (void)fputc('\'', out);
    }
    bool failed = ferror(out) != 0;
    if (fclose(out) == 0 && !failed)
        return line;
    free(line);
    return NULL;
}

int cmd_exec(struct cli *cli, int argc, char **argv)
{
    bool terminal = false;
    int letter;
    while ((letter = cli_getopt(cli, argc, argv, "+hit", plain_options)) != -1)
        terminal = terminal || letter == 't';
    if (!cli_arguments(cli, argc, 1, argc))
        return cli->exit;
    int program = optind + 1;
    if (program < argc && strcmp(argv[program], "--") == 0)
        program++;
    if (program == argc)
        return cli_usage(cli, "name a program; for a shell, use ppn shell");
    if (argv[program][0] == '-')
        return cli_usage(cli, "\"%.40s\" is no program; options come before the VM", argv[program]);
    char *line = quoted_line(argc - program, argv + program);
    if (line == NULL)
        return cli_ssh_error(cli, "the arguments");
    char *words[] = {terminal ? "-tt" : "-T", argv[optind], line};
    int code = log_in(cli, argv[optind], 3, words);
    free(line);
    return code;
}

int cli_ssh_copy(struct cli *cli, bool recursive, int argc, char **argv)
{
    char *words[CLI_SSH_WORDS_MAX], vm[CLI_SSH_VM_MAX] = "", named[CLI_SSH_VM_MAX];
    int count = 0;
    if (recursive)
        words[count++] = "-r";
    if (!cli_arguments(cli, argc, 2, CLI_SSH_WORDS_MAX - 2))
        return cli->exit;
    words[count++] = "--";
    for (int i = optind; i < argc; i++) {
        size_t size = strcspn(argv[i], ":/");
        words[count++] = argv[i];
        if (argv[i][size] != ':')
            continue;
        if (!cli_ssh_vm_name(argv[i], size, named))
            return cli_usage(cli, "\"%.80s\" names no VM; write VM:PATH, or ./ before a local file",
                             argv[i]);
        if (vm[0] != '\0' && strcmp(vm, named) != 0)
            return cli_usage(cli, "one VM at a time: copy to this machine first");
        memcpy(vm, named, sizeof(vm));
    }
    if (vm[0] == '\0')
        return cli_usage(cli, "write VM:PATH for the side that is in the VM");
    return cli_ssh_run(cli, vm, "scp", count, words);
}
