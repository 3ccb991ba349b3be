// SPDX-License-Identifier: ISC
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/id.h"
#include "base/limits.h"
#include "cli/cli.h"
#include "cli/cli_print.h"

/* ppn ssh and ppn cp: OpenSSH's own programs, with a key that lives as long as the command. The
 * VM's node signs it, says which host key the VM has, and carries the bytes: so nobody needs to
 * reach the VM's network, and no key is copied. */

enum {
    FOLDER_MAX = 256,
    FILE_MAX = FOLDER_MAX + 32,
    TARGET_MAX = 512,
    PIECE = 64 * 1024,
    BOOT_S = 300, /* until a VM has its SSH server; an old machine may start several at once */
    RETRY_MS = 500,
    ARGUMENTS_MAX = 256
};

static const char *const names[] = {"key", "key.pub", "key-cert.pub", "known", "config"};

static volatile sig_atomic_t ended_by;

static void on_signal(int number)
{
    ended_by = number;
}

/* ---- the connection: the ProxyCommand of ssh ---- */

static bool copy(int from, int to)
{
    static char bytes[PIECE];
    ssize_t got = read(from, bytes, sizeof(bytes));
    for (ssize_t done = 0; done < got;) {
        ssize_t sent = write(to, bytes + done, (size_t)(got - done));
        if (sent <= 0)
            return false;
        done += sent;
    }
    return got > 0;
}

/* Each direction has a process of its own, so that neither waits for the other. */
static int carry(int fd)
{
    pid_t child = fork();
    if (child < 0)
        return CLI_FAILED;
    if (child == 0) {
        while (copy(STDIN_FILENO, fd))
            continue;
        (void)shutdown(fd, SHUT_WR);
        _exit(0);
    }
    while (copy(fd, STDOUT_FILENO))
        continue;
    (void)kill(child, SIGKILL);
    (void)waitpid(child, NULL, 0);
    return CLI_OK;
}

/* Waits for a VM that is booting. */
static int connect_to(struct cli *cli, const char *vm)
{
    static const struct timespec pause = {0, RETRY_MS * 1000000L};
    struct api_client_failure failure;
    char target[TARGET_MAX];
    time_t begun = time(NULL);
    bool told = false;
    int fd;
    if (!cli_target(target, sizeof(target), "vms", vm, "/ssh"))
        return cli_usage(cli, "the name is too long");
    for (;;) {
        if (api_client_upgrade(cli_api(cli), target, &fd, &failure) == PPN_OK)
            return carry(fd);
        bool boots =
            failure.failure.code == PPN_ERROR_BUSY || failure.failure.code == PPN_ERROR_UNREACHABLE;
        if (!boots || time(NULL) - begun >= BOOT_S)
            return cli_failed(cli, &failure);
        if (!told)
            (void)fprintf(stderr, "%s. Trying again; press Ctrl-C to stop.\n",
                          failure.failure.text);
        told = true;
        (void)nanosleep(&pause, NULL);
    }
}

/* ---- the command ---- */

/* Runs a program and waits for it: its exit code, or -1. */
static int run_program(char *const *arguments)
{
    int status;
    pid_t child = fork();
    if (child < 0)
        return -1;
    if (child == 0) {
        (void)execvp(arguments[0], arguments);
        (void)fprintf(stderr, "ppn: %s: %s; install it: sudo apt install openssh-client\n",
                      arguments[0], strerror(errno));
        _exit(127);
    }
    while (waitpid(child, &status, 0) < 0)
        if (errno == EINTR && ended_by != 0)
            (void)kill(child, SIGTERM);
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static const char *path_of(const char *folder, const char *name, char path[static FILE_MAX])
{
    (void)snprintf(path, FILE_MAX, "%s/%s", folder, name);
    return path;
}

static bool save(const char *folder, const char *name, const char *before, const char *text)
{
    char path[FILE_MAX];
    FILE *file = fopen(path_of(folder, name, path), "we");
    if (file == NULL)
        return false;
    bool ok = fprintf(file, "%s%s\n", before, text) > 0;
    return fclose(file) == 0 && ok;
}

/* An attacker may control the VM's node, and ssh runs commands from its configuration. So each
 * value from that node is checked strictly before it is written. */
static bool is_sound(const json_t *login)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789_-";
    struct ppn_request_id id;
    const char *user = cli_text(login, "user");
    const char *lines[] = {cli_text(login, "certificate"), cli_text(login, "host_key")};
    bool sound = ppn_request_id_parse(cli_text(login, "id"), &id) == PPN_OK && user[0] != '-' &&
                 user[0] != '\0' && strspn(user, letters) == strlen(user);
    for (size_t i = 0; i < 2; i++)
        sound = sound && strncmp(lines[i], "ssh-ed25519", 11) == 0 &&
                strcspn(lines[i], "\r\n") == strlen(lines[i]);
    return sound;
}

/* Writes the configuration for ssh. The person's own configuration is not used. */
static bool save_config(const struct cli *cli, const char *folder, const json_t *login)
{
    char program[PATH_MAX], path[FILE_MAX];
    ssize_t size = readlink("/proc/self/exe", program, sizeof(program) - 1);
    FILE *file = fopen(path_of(folder, "config", path), "we");
    if (size <= 0 || file == NULL) {
        if (file != NULL)
            (void)fclose(file);
        return false;
    }
    program[size] = '\0';
    bool ok = fprintf(file,
                      "User %s\nHostKeyAlias ppn\nStrictHostKeyChecking yes\n"
                      "UserKnownHostsFile \"%s/known\"\nGlobalKnownHostsFile none\n"
                      "IdentitiesOnly yes\nIdentityFile \"%s/key\"\nPasswordAuthentication no\n"
                      "KbdInteractiveAuthentication no\nServerAliveInterval 15\n"
                      "ProxyCommand '%s' ssh --socket '%s' --connect %s\n",
                      cli_text(login, "user"), folder, folder, program, cli->socket,
                      cli_text(login, "id")) > 0;
    return fclose(file) == 0 && ok;
}

/* Makes a key, has it signed for this VM, and writes the files. Returns an exit code. */
static int prepare(struct cli *cli, const char *folder, const char *vm)
{
    char key[FILE_MAX], target[TARGET_MAX], *text;
    char *keygen[] = {"ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", key, NULL};
    size_t size;
    int code = CLI_OK;
    (void)path_of(folder, "key", key);
    if (run_program(keygen) != 0)
        return CLI_FAILED;
    (void)path_of(folder, "key.pub", key);
    if (!cli_read_file(key, PPN_SSH_KEY_TEXT_MAX, &text, &size))
        return CLI_FAILED;
    text[strcspn(text, "\n")] = '\0';
    json_t *body = json_pack("{s:s}", "public_key", text);
    free(text);
    if (!cli_target(target, sizeof(target), "vms", vm, "/login")) {
        json_decref(body);
        return cli_usage(cli, "the name is too long");
    }
    json_t *login = cli_call(cli, API_POST, target, body, NULL, &code);
    if (login == NULL)
        return code;
    if (!is_sound(login)) {
        (void)fprintf(stderr,
                      "ppn %s: the node that runs %s gives a malformed answer. Do not use that VM: "
                      "see ppn doctor\n",
                      cli->command->name, vm);
        code = CLI_REFUSED;
    } else if (!save(folder, "key-cert.pub", "", cli_text(login, "certificate")) ||
               !save(folder, "known", "ppn ", cli_text(login, "host_key")) ||
               !save_config(cli, folder, login)) {
        (void)fprintf(stderr, "ppn %s: %s: %s\n", cli->command->name, folder, strerror(errno));
        code = CLI_FAILED;
    }
    json_decref(login);
    return code;
}

/* Runs ssh or scp with arguments for this VM. */
static int run_for(struct cli *cli, const char *vm, const char *program, int count, char **words)
{
    static const int signals[] = {SIGTERM, SIGHUP, SIGINT, SIGQUIT};
    struct sigaction action = {.sa_handler = on_signal}; /* no SA_RESTART: waitpid must return */
    const char *run = getenv("XDG_RUNTIME_DIR");
    char folder[FOLDER_MAX], config[FILE_MAX], path[FILE_MAX];
    char *arguments[ARGUMENTS_MAX + 4] = {(char *)program, "-F", config};
    if (count > ARGUMENTS_MAX)
        return cli_usage(cli, "too many arguments");
    memcpy(arguments + 3, words, (size_t)count * sizeof(*words));
    int size = snprintf(folder, sizeof(folder), "%s/ppn-ssh-XXXXXX",
                        run != NULL && access(run, W_OK) == 0 ? run : "/tmp");
    if (size < 0 || size >= (int)sizeof(folder) || mkdtemp(folder) == NULL) {
        (void)fprintf(stderr, "ppn %s: %s: %s\n", cli->command->name, folder, strerror(errno));
        return CLI_FAILED;
    }
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        (void)sigaction(signals[i], &action, NULL);
    (void)signal(SIGCHLD, SIG_DFL); /* waitpid fails if the parent left it ignored */
    (void)path_of(folder, "config", config);
    int code = prepare(cli, folder, vm);
    if (code == CLI_OK && ended_by == 0)
        code = run_program(arguments);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        (void)unlink(path_of(folder, names[i], path));
    (void)rmdir(folder);
    return code == CLI_OK && ended_by != 0 ? 128 + ended_by : code;
}

int cmd_ssh(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {{"connect", required_argument, NULL, CLI_LONG},
                                            CLI_COMMON_OPTIONS};
    const char *connect = NULL;
    int letter;
    while ((letter = cli_getopt(cli, argc, argv, "+h", options)) != -1)
        connect = letter == CLI_LONG ? optarg : connect;
    if (cli->exit < 0 && connect != NULL)
        return connect_to(cli, connect);
    if (!cli_arguments(cli, argc, 1, argc))
        return cli->exit;
    return run_for(cli, argv[optind], "ssh", argc - optind, argv + optind);
}

int cmd_cp(struct cli *cli, int argc, char **argv)
{
    static const struct option options[] = {CLI_COMMON_OPTIONS};
    char *words[ARGUMENTS_MAX], vm[PPN_NAME_MAX + 1] = "";
    int count = 0;
    int letter;
    while ((letter = cli_getopt(cli, argc, argv, "hr", options)) != -1)
        if (letter == 'r' && count == 0)
            words[count++] = "-r";
    if (!cli_arguments(cli, argc, 2, ARGUMENTS_MAX - 2))
        return cli->exit;
    words[count++] = "--";
    for (int i = optind; i < argc; i++) {
        size_t name = strcspn(argv[i], ":/");
        words[count++] = argv[i];
        if (argv[i][name] != ':')
            continue;
        if (name == 0 || name >= sizeof(vm) ||
            (vm[0] != '\0' && (strncmp(vm, argv[i], name) != 0 || vm[name] != '\0')))
            return cli_usage(cli, "one VM at a time: copy to this machine first");
        memcpy(vm, argv[i], name);
        vm[name] = '\0';
    }
    if (vm[0] == '\0')
        return cli_usage(cli, "write VM:PATH for the side that is in the VM");
    return run_for(cli, vm, "scp", count, words);
}
