// SPDX-License-Identifier: ISC
#include "cli/cli_complete.h"

#include <ctype.h>
#include <sodium.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/name.h"
#include "cli/common/cli_print.h"
#include "cli/image/catalog.h"
#include "cli/vm/cli_ssh.h"

enum { PATIENCE_S = 2, KEY_MAX = 64 };

/* A completion rule. `choices` are words separated by spaces: "/v1/..." stands for the names that
 * this route lists, "!COMMAND" for those that the command lists, and "+" for the image catalog. */
struct rule {
    const char *contexts; /* the contexts, each between two '|' */
    const char *choices;
};

/* A context is a command and a position: "ssh 1" is the first argument, "rm *" is any argument, and
 * "image rm" is any argument after "rm". */
static const struct rule arguments[] = {
    {"|show 1|ssh 1|shell 1|exec 1|logs 1|console 1|publish 1|unpublish 1|authority show|"
     "rm *|",
     "/v1/vms"},
    {"|cp *|", "/v1/vms :files"},
    {"|why 1|cordon 1|uncordon 1|revoke 1|rights 1|log audit|", "/v1/nodes"},
    {"|rights *|", "host,operate host,rented host,operate,relay none"},
    {"|admit 1|deny 1|", "/v1/joins"},
    {"|run 1|explain 1|", "/v1/images +"},
    {"|image fetch|image rm|", "/v1/images"},
    {"|image 1|", "ls add pull fetch rm"},
    {"|image pull|", "+"},
    {"|trash 1|", "restore empty"},
    {"|device 1|", "add may unlock block rm"},
    {"|device rm|device may|device unlock|device block|", "!devices"},
    {"|person 1|", "add change rm"},
    {"|person change|person rm|", "/v1/people"},
    {"|admin 1|", "add remove"},
    {"|key 1|", "new found show"},
    {"|authority 1|", "show move"},
    {"|log 1|", "audit"},
    {"|image add|key new|key found|key show|sign 1|", ":files"},
    {NULL, NULL}};

static const struct rule values[] = {
    {"|--may|", "look operate owner nothing"},
    {"|--node|--on|--via|--replaces|", "/v1/nodes"},
    {"|--to-vm|--operate|", "/v1/vms"},
    {"|--for|", "/v1/people"},
    {"|--invite|", "!invites"},
    {"|--isolation|", "kvm kvm+sandbox sev-snp tdx"},
    {"|--restart|", "always never"},
    {"|--vms|", "keep stop kill"},
    {"|--ports|", "keep close"},
    {"|--socket|--ssh-key|--user-data|--export|--key|--recovery|--operator|--file|--folder|"
     "--package|--iso|--iso2|--env-file|",
     ":files"},
    {NULL, NULL}};

/* A command line, read up to the word that is being typed. */
struct line {
    struct cli *cli;
    const struct cli_command *command;
    const char *name;   /* of the command; NULL: none yet */
    const char *first;  /* the first argument; NULL: none yet */
    size_t count;       /* how many arguments it has so far */
    const char *option; /* the option whose value is being typed */
    const char *typed;
    int kept;           /* bytes of `typed` before the part to complete: "USER@", "--node=" */
    const char *ending; /* is appended to each name */
};

static void offer(const struct line *line, const char *word, size_t size, const char *ending)
{
    const char *begun = line->typed + line->kept;
    if (strlen(begun) <= size && strncmp(word, begun, strlen(begun)) == 0)
        (void)printf("%.*s%.*s%s\n", line->kept, line->typed, (int)size, word, ending);
}

/* The list that "ppn NAME --json" prints, or NULL. Invites and devices have no route of their own:
 * their commands compute them from the log. */
static json_t *printed_list(struct cli *cli, const char *name)
{
    char *argv[] = {(char *)name, "--json", NULL};
    int file = memfd_create("list", MFD_CLOEXEC);
    if (file < 0)
        return NULL;
    (void)fflush(stdout);
    pid_t child = fork();
    if (child == 0) {
        (void)dup2(file, STDOUT_FILENO);
        (void)dup2(file, STDERR_FILENO);
        (void)alarm(PATIENCE_S);
        optind = 0;
        cli->command = cli_find(name);
        _exit(sodium_init() < 0 ? CLI_FAILED : cli->command->run(cli, 2, argv));
    }
    bool ended = child > 0 && waitpid(child, NULL, 0) == child && lseek(file, 0, SEEK_SET) == 0;
    json_t *answer = ended ? json_loadfd(file, 0, NULL) : NULL;
    json_t *list = json_incref(json_object_get(answer, name));
    json_decref(answer);
    (void)close(file);
    return list;
}

static void offer_names(const struct line *line, const char *source)
{
    const char *field = strcmp(source, "!invites") == 0 ? "id" : "name";
    api_client_timeout(cli_api(line->cli), PATIENCE_S);
    json_t *list =
        source[0] == '!' ? printed_list(line->cli, source + 1) : cli_fetch_list(line->cli, source);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *name = cli_text(json_array_get(list, i), field);
        if (ppn_image_name_valid(name))
            offer(line, name, strlen(name), line->ending);
    }
    json_decref(list);
}

static void offer_catalog(const struct line *line)
{
    json_t *catalog = cli_catalog_load(NULL);
    for (size_t i = 0; i < json_array_size(catalog); i++) {
        const char *name = cli_text(json_array_get(catalog, i), "name");
        offer(line, name, strlen(name), "");
    }
    json_decref(catalog);
}

static void offer_choices(const struct line *line, const char *choices)
{
    char words[2 * KEY_MAX], *rest;
    (void)ppn_text_copy(words, sizeof(words), choices);
    for (char *word = strtok_r(words, " ", &rest); word != NULL;
         word = strtok_r(NULL, " ", &rest)) {
        if (word[0] == ':')
            (void)puts(word);
        else if (word[0] == '+')
            offer_catalog(line);
        else if (word[0] == '/' || word[0] == '!')
            offer_names(line, word);
        else
            offer(line, word, strlen(word), "");
    }
}

/* Offers the choices for the context "FIRST SECOND", or "FIRST" alone. False: it has no rule. */
static bool offer_at(const struct line *line, const struct rule *rules, const char *first,
                     const char *second)
{
    char key[KEY_MAX];
    (void)snprintf(key, sizeof(key), "|%.*s%s%s|", (int)strcspn(first, "="), first,
                   second[0] != '\0' ? " " : "", second);
    for (; rules->contexts != NULL; rules++) {
        if (strstr(rules->contexts, key) != NULL) {
            offer_choices(line, rules->choices);
            return true;
        }
    }
    return false;
}

static void offer_commands(const struct line *line)
{
    for (size_t at = 0; cli_commands[at] != NULL; at++)
        offer(line, cli_commands[at]->name, strlen(cli_commands[at]->name), "");
}

static void offer_options(const struct line *line)
{
    for (const char *at = line->command->options; (at = strstr(at, "--")) != NULL;) {
        size_t size = 2 + strspn(at + 2, "abcdefghijklmnopqrstuvwxyz0123456789-");
        /* The help also mentions options in its sentences, further to the right. */
        const char *start = at;
        while (start > line->command->options && start[-1] != '\n')
            start--;
        if (at - start <= (ptrdiff_t)strlen("  -m, "))
            offer(line, at, size, "");
        at += size;
    }
    offer_choices(line, "--json --socket --help");
}

/* The help writes a value in capitals after its option: "--name NAME", "-m, --memory SIZE". */
static bool takes_value(const struct line *line, const char *option)
{
    char key[KEY_MAX];
    if (strcmp(option, "--socket") == 0)
        return true;
    if (line->command == NULL)
        return strcmp(option, "--node") == 0 || strcmp(option, "--key") == 0;
    if (strcmp(line->name, "ssh") == 0)
        return strlen(option) == 2 && strchr(CLI_SSH_VALUE_LETTERS, option[1]) != NULL;
    (void)snprintf(key, sizeof(key), option[1] == '-' ? " %s " : " %s, ", option);
    const char *at = strstr(line->command->options, key);
    at = at != NULL ? strchr(strstr(at, "--"), ' ') : NULL;
    return at != NULL && isupper((unsigned char)at[1]);
}

static void read_word(struct line *line, const char *word)
{
    if (line->option != NULL) {
        if (strcmp(line->option, "--socket") == 0)
            line->cli->socket = word;
        line->option = NULL;
    } else if (word[0] == '-') {
        if (strncmp(word, "--socket=", strlen("--socket=")) == 0)
            line->cli->socket = strchr(word, '=') + 1;
        line->option = takes_value(line, word) ? word : NULL;
    } else if (line->name == NULL) {
        line->name = word;
        line->command = cli_find(word);
    } else if (line->count++ == 0) {
        line->first = word;
    }
}

/* Offers the part of the command's `complete` that belongs to this argument. */
static void offer_own(const struct line *line)
{
    char choices[KEY_MAX];
    const char *part = line->command->complete;
    for (size_t i = 0; i < line->count; i++) {
        const char *bar = strchr(part, '|');
        if (bar == NULL)
            return;
        if (strcmp(bar, "|...") == 0)
            break;
        part = bar + 1;
    }
    (void)snprintf(choices, sizeof(choices), "%.*s", (int)strcspn(part, "|"), part);
    offer_choices(line, choices);
}

static void offer_arguments(struct line *line)
{
    const char *at = strchr(line->typed, '@');
    line->kept = at != NULL ? (int)(at + 1 - line->typed) : 0;
    line->ending = strcmp(line->name, "cp") == 0 ? ":" : "";
    if (line->command->complete != NULL)
        offer_own(line);
    else if (!offer_at(line, arguments, line->name, line->first != NULL ? line->first : "1"))
        (void)offer_at(line, arguments, line->name, "*");
}

static void offer_for(struct line *line)
{
    const char *equals = strchr(line->typed, '=');
    if (line->option == NULL && line->typed[0] == '-' && equals != NULL) {
        line->option = line->typed;
        line->kept = (int)(equals + 1 - line->typed);
    }
    if (line->option != NULL && line->command == cli_find("person") &&
        strcmp(line->option, "--vms") == 0)
        offer_choices(line, "/v1/vms");
    else if (line->option != NULL)
        (void)offer_at(line, values, line->option, "");
    else if (line->name == NULL && line->typed[0] == '-')
        offer_choices(line, "--json --socket --node --key --help --version");
    else if (line->name == NULL || (strcmp(line->name, "help") == 0 && line->first == NULL))
        offer_commands(line);
    else if (line->command != NULL && line->typed[0] == '-')
        offer_options(line);
    else if (line->command != NULL)
        offer_arguments(line);
    if (line->option == NULL && line->name == NULL)
        offer_choices(line, "help version");
}

int cli_complete(struct cli *cli, int count, char **words)
{
    struct line line = {.cli = cli, .typed = "", .ending = ""};
    if (count == 0) {
        offer_commands(&line);
    } else if (count > 1 && strcmp(words[0], "--line") == 0) {
        for (int i = 1; i < count - 1; i++)
            read_word(&line, words[i]);
        line.typed = words[count - 1];
        offer_for(&line);
    } else {
        line.command = cli_find(words[0]);
        if (line.command != NULL)
            offer_options(&line);
    }
    api_client_close(cli->api);
    return cli_finish(CLI_OK);
}
