// SPDX-License-Identifier: ISC
#include "cli/vm/cli_ssh.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/cli_device.h"
#include "cli/common/cli_print.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/input/name.h"
#include "lib/os/os_child.h"

enum { FILE_MAX = CLI_SSH_FOLDER_MAX + 32, TARGET_MAX = 512 };
enum { OUTPUT_LINE_MAX = 2048, OUTPUT_MIB_MAX = 4, EXIT_NOT_STARTED = 127, EXIT_SSH = 255 };

static const char *const names[] = {"key", "key.pub", "key-cert.pub", "known", "config", "new"};

static volatile sig_atomic_t ended_by;

static void on_signal(int number)
{
    ended_by = number;
}

bool cli_ssh_vm_name(const char *destination, size_t size, char vm[static CLI_SSH_VM_MAX])
{
    char host[CLI_SSH_VM_MAX + sizeof(".ppn.")], name[PPN_NAME_MAX + 1], node[PPN_NAME_MAX + 1];
    const char *at = memrchr(destination, '@', size);
    size_t user_size = at != NULL ? (size_t)(at + 1 - destination) : 0;
    if (at == destination || destination[0] == '-' || size - user_size >= sizeof(host))
        return false;
    memcpy(host, destination + user_size, size - user_size);
    host[size - user_size] = '\0';
    if (input_known_name(host, vm))
        return true;
    char *dot = strchr(host, '.');
    if (dot == NULL)
        return false;
    *dot = '\0';
    return input_known_name(host, name) && input_known_name(dot + 1, node) &&
           snprintf(vm, CLI_SSH_VM_MAX, "%s.%s", name, node) > 0;
}

struct output {
    int ends[2];
    void (*on_line)(void *context, char *line);
    size_t size;
    char line[OUTPUT_LINE_MAX];
};

/* The indentation distinguishes the guest's output from PPN's. ssh ends its own lines with CR
 * LF. */
static void show_error(void *, char *line)
{
    for (char *blank; (blank = strpbrk(line, "\t\r")) != NULL;)
        *blank = ' ';
    cli_clean(line);
    (void)fprintf(stderr, "  %s\n", line);
}

static void end_line(struct output *output, void *context)
{
    output->line[output->size] = '\0';
    output->size = 0;
    output->on_line(context, output->line);
}

/* Returns the number of bytes that it has read; 0 at the end. */
static size_t pass_some(struct output *output, void *context)
{
    char bytes[OUTPUT_LINE_MAX];
    ssize_t got = read(output->ends[0], bytes, sizeof(bytes));
    for (ssize_t i = 0; i < got; i++) {
        if (bytes[i] != '\n')
            output->line[output->size++] = bytes[i];
        if (bytes[i] == '\n' || output->size == sizeof(output->line) - 1)
            end_line(output, context);
    }
    if (got <= 0 && output->size > 0)
        end_line(output, context);
    return got > 0 ? (size_t)got : 0;
}

/* Returns false if it stopped at the output limit. The web UI's server keeps the output in memory,
 * so a guest must not be able to print without limit. */
static bool pass_lines(struct output outputs[static 2], void *context)
{
    struct pollfd fds[] = {{outputs[0].ends[0], POLLIN, 0}, {outputs[1].ends[0], POLLIN, 0}};
    for (size_t total = 0; fds[0].fd >= 0 || fds[1].fd >= 0;) {
        if (total > (size_t)OUTPUT_MIB_MAX << 20) {
            (void)fprintf(stderr, "ppn: the guest has printed more than %d MiB\n", OUTPUT_MIB_MAX);
            return false;
        }
        if (ended_by != 0 || poll(fds, 2, -1) < 0)
            return false;
        for (size_t i = 0; i < 2; i++) {
            size_t got = fds[i].revents != 0 ? pass_some(&outputs[i], context) : 0;
            if (fds[i].revents != 0 && got == 0)
                fds[i].fd = -1;
            total += got;
        }
    }
    return true;
}

/* Runs a program, waits for it, and returns its exit code or -1. `command` may be NULL. */
static int run_program(char *const *arguments, const struct cli_ssh_command *command)
{
    struct output outputs[] = {{.ends = {-1, -1}, .on_line = command ? command->on_line : NULL},
                               {.ends = {-1, -1}, .on_line = show_error}};
    int status;
    bool ready = command == NULL ||
                 (pipe2(outputs[0].ends, O_CLOEXEC) == 0 && pipe2(outputs[1].ends, O_CLOEXEC) == 0);
    struct ppn_failure failure = {0};
    struct os_child_config config = {.argv = (const char *const *)arguments,
                                     .fds = {{command ? command->input : -1, STDIN_FILENO},
                                             {outputs[0].ends[1], STDOUT_FILENO},
                                             {outputs[1].ends[1], STDERR_FILENO}},
                                     .fd_count = command ? 3 : 0,
                                     .foreground = true};
    pid_t child = ready ? os_child_start(&config, &failure) : -1;
    if (failure.code != PPN_OK)
        (void)fprintf(stderr, "ppn: %s: %s; install it: sudo apt install openssh-client\n",
                      arguments[0], strerror(errno));
    for (size_t i = 0; i < 2 && outputs[i].ends[1] >= 0; i++)
        (void)close(outputs[i].ends[1]);
    bool complete = command == NULL || child < 0 || pass_lines(outputs, command->context);
    for (size_t i = 0; i < 2 && outputs[i].ends[0] >= 0; i++)
        (void)close(outputs[i].ends[0]);
    if (child < 0)
        return ready ? EXIT_NOT_STARTED : -1;
    if (ended_by != 0 || !complete)
        (void)kill(child, SIGTERM);
    while (waitpid(child, &status, 0) < 0)
        if (errno == EINTR && ended_by != 0)
            (void)kill(child, SIGTERM);
    return !complete && ended_by == 0 ? EXIT_SSH : os_child_exit_code(status);
}

static const char *path_of(const char *folder, const char *name, char path[static FILE_MAX])
{
    (void)snprintf(path, FILE_MAX, "%s/%s", folder, name);
    return path;
}

/* Replaces the file atomically, because another ssh may be reading it. */
static bool save(const char *folder, const char *name, const char *before, const char *text)
{
    char path[FILE_MAX], new_path[FILE_MAX];
    FILE *file = fopen(path_of(folder, "new", new_path), "we");
    if (file == NULL)
        return false;
    /* ssh refuses settings that others may write, whatever the umask allows. */
    bool ok = fchmod(fileno(file), 0600) == 0 && fprintf(file, "%s%s\n", before, text) > 0;
    return fclose(file) == 0 && ok && rename(new_path, path_of(folder, name, path)) == 0;
}

/* An attacker may control the VM's node, and ssh runs commands from its configuration. So each
 * value from that node is checked strictly before it is written. */
static bool names_are_valid(const json_t *login)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789_-.";
    struct ppn_request_id id;
    const char *user = cli_text(login, "user");
    return ppn_request_id_parse(cli_text(login, "id"), &id) == PPN_OK && user[0] != '-' &&
           strspn(user, letters) == strlen(user);
}

static bool is_valid(const json_t *login)
{
    const char *lines[] = {cli_text(login, "certificate"), cli_text(login, "host_key")};
    bool sound = names_are_valid(login) && cli_text(login, "user")[0] != '\0';
    for (size_t i = 0; i < 2; i++)
        sound = sound && strncmp(lines[i], "ssh-ed25519", 11) == 0 &&
                strcspn(lines[i], "\r\n") == strlen(lines[i]);
    return sound;
}

int cli_ssh_error(const struct cli *cli, const char *path)
{
    struct api_client_failure failure = {0};
    (void)ppn_fail(&failure.failure, PPN_ERROR_IO, "%s: %s", path, strerror(errno));
    cli_clean(failure.failure.text);
    (void)fprintf(stderr, "ppn %s: %s\n", cli->command->name, failure.failure.text);
    return CLI_FAILED;
}

bool cli_ssh_path_fits(const struct cli *cli, const char *path, const char *also_special)
{
    char shown[PATH_MAX];
    (void)ppn_text_copy(shown, sizeof(shown), path);
    cli_clean(shown);
    if (strcmp(shown, path) == 0 && strpbrk(path, "'\"\\%") == NULL &&
        strpbrk(path, also_special) == NULL)
        return true;
    (void)fprintf(stderr,
                  "ppn %s: ssh would misread the path %s; use one without control characters and "
                  "without any of '\"\\%%%s\n",
                  cli->command->name, shown, also_special);
    return false;
}

bool cli_ssh_own_program(const struct cli *cli, char program[static PATH_MAX])
{
    memset(program, 0, PATH_MAX);
    if (readlink("/proc/self/exe", program, PATH_MAX - 1) <= 0) {
        (void)cli_ssh_error(cli, "/proc/self/exe");
        return false;
    }
    return cli_ssh_path_fits(cli, program, "");
}

/* The certificate is valid only for the VM's own user. For other users, ssh tries the caller's
 * keys. */
static bool save_config(const struct cli *cli, const char *folder, const char *hosts,
                        const char *program, const json_t *login)
{
    const char *user = cli_text(login, "user");
    char *text;
    if (asprintf(&text,
                 "Match host %s\n"
                 "User %s\nHostKeyAlias ppn\nStrictHostKeyChecking yes\n"
                 "UserKnownHostsFile \"%s/known\"\nGlobalKnownHostsFile none\n"
                 "PasswordAuthentication no\nKbdInteractiveAuthentication no\n"
                 "ServerAliveInterval 15\nServerAliveCountMax 12\n"
                 "ProxyCommand '%s' ssh --socket '%s' --connect %s\n"
                 "Match host %s user %s\n"
                 "IdentitiesOnly yes\nIdentityFile \"%s/key\"",
                 hosts, user, folder, program, cli->socket, cli_text(login, "id"), hosts, user,
                 folder) < 0)
        return false;
    bool ok = save(folder, "config", "", text);
    free(text);
    return ok;
}

static bool has_content(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && status.st_size > 0;
}

/* Builds the request for a certificate. On failure it prints the error and returns NULL. An
 * existing key is kept, because another ssh may be about to use it. */
static json_t *login_request(const struct cli *cli, const char *folder)
{
    char key[FILE_MAX], public[FILE_MAX], *text;
    char *keygen[] = {"ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", key, NULL};
    size_t size;
    (void)path_of(folder, "key", key);
    (void)path_of(folder, "key.pub", public);
    if (!has_content(key) || !has_content(public)) {
        (void)unlink(key);
        if (run_program(keygen, NULL) != 0)
            return NULL;
    }
    if (!cli_read_file(public, PPN_SSH_KEY_TEXT_MAX, &text, &size)) {
        (void)cli_ssh_error(cli, public);
        return NULL;
    }
    text[strcspn(text, "\n")] = '\0';
    json_t *body = json_pack("{s:s}", "public_key", text);
    free(text);
    return body;
}

/* The API identifies a VM by its name or ID, so "VM.NODE" has to be looked up in the list of
 * VMs. */
static int login_target(struct cli *cli, const char *vm, char target[static TARGET_MAX])
{
    struct api_client_failure missing = {0};
    const char *dot = strchr(vm, '.'), *found = dot == NULL ? vm : NULL;
    int code = CLI_OK;
    json_auto_t *answer = dot != NULL ? cli_call(cli, API_GET, "/v1/vms", NULL, NULL, &code) : NULL;
    const json_t *vms = json_object_get(answer, "vms");
    for (size_t i = 0; found == NULL && i < json_array_size(vms); i++) {
        const json_t *one = json_array_get(vms, i);
        char name[CLI_SSH_VM_MAX];
        (void)snprintf(name, sizeof(name), "%s.%s", cli_text(one, "name"), cli_text(one, "node"));
        found = strcmp(name, vm) == 0 ? cli_text(one, "id") : NULL;
    }
    if (code == CLI_OK && (found == NULL || !cli_target(target, TARGET_MAX, "vms", found,
                                                        cli_on_device(cli) ? "" : "/login"))) {
        (void)ppn_fail(&missing.failure, PPN_ERROR_NOT_FOUND, "there is no VM %s; see ppn ls", vm);
        code = cli_failed(cli, &missing);
    }
    return code;
}

static int refuse_answer(const struct cli *cli, const char *vm)
{
    (void)fprintf(stderr,
                  "ppn %s: the node that runs %s gives a malformed answer. Do not use that VM: "
                  "see ppn doctor\n",
                  cli->command->name, vm);
    return CLI_REFUSED;
}

/* The host key is remembered under the VM's ID, because names and addresses are reused. */
static bool save_device_config(const struct cli *cli, const char *folder, const char *hosts,
                               const char *program, const json_t *vm)
{
    const char *id = cli_text(vm, "id"), *user = cli_text(vm, "user");
    char *text;
    if (asprintf(&text,
                 "Match host %s\n"
                 "HostKeyAlias ppn-%s\nStrictHostKeyChecking accept-new\n"
                 "ServerAliveInterval 15\nServerAliveCountMax 12\n"
                 "ProxyCommand '%s' ssh --socket '%s' --connect %s\n%sUser %s",
                 hosts, id, program, cli->socket, id, cli_flag(vm, "no_cloud_init") ? "# " : "",
                 user[0] != '\0' ? user : "ppn") < 0)
        return false;

    bool ok = save(folder, "config", "", text);
    free(text);
    return ok;
}

int cli_ssh_prepare(struct cli *cli, const char *folder, const char *vm, const char *hosts)
{
    char program[PATH_MAX], target[TARGET_MAX];
    int code = login_target(cli, vm, target);
    if (code != CLI_OK)
        return code;
    if (!cli_ssh_own_program(cli, program) || !cli_ssh_path_fits(cli, cli->socket, "") ||
        !cli_ssh_path_fits(cli, folder, ""))
        return CLI_FAILED;

    if (cli_on_device(cli)) {
        json_auto_t *answer = cli_call(cli, API_GET, target, NULL, NULL, &code);
        const json_t *found = json_object_get(answer, "vm");
        if (answer != NULL && !names_are_valid(found))
            return refuse_answer(cli, vm);
        if (answer != NULL && !save_device_config(cli, folder, hosts, program, found))
            return cli_ssh_error(cli, folder);
        return code;
    }

    json_t *body = login_request(cli, folder);
    if (body == NULL)
        return CLI_FAILED;
    json_auto_t *login = cli_call(cli, API_POST, target, body, NULL, &code);
    if (login == NULL)
        return code;
    if (!is_valid(login)) {
        code = refuse_answer(cli, vm);
    } else if (cli_flag(login, "no_cloud_init")) {
        code = CLI_SSH_NO_KEYS;
    } else if (!save(folder, "key-cert.pub", "", cli_text(login, "certificate")) ||
               !save(folder, "known", "ppn ", cli_text(login, "host_key")) ||
               !save_config(cli, folder, hosts, program, login)) {
        code = cli_ssh_error(cli, folder);
    }
    return code;
}

void cli_ssh_forget(const char *folder)
{
    char path[FILE_MAX];
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        (void)unlink(path_of(folder, names[i], path));
    (void)rmdir(folder);
}

/* Prefers a tmpfs, because the key gives access to the VM for a day and Debian 12 has /tmp on the
 * disk. sudo drops XDG_RUNTIME_DIR, so /dev/shm comes next. */
static const char *folder_in_memory(void)
{
    const char *run = getenv("XDG_RUNTIME_DIR");
    if (run != NULL && access(run, W_OK) == 0)
        return run;
    return access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp";
}

static int run_with_key(struct cli *cli, const char *vm, const char *program, int count,
                        char **words, const struct cli_ssh_command *command)
{
    static const int signals[] = {SIGTERM, SIGHUP, SIGINT, SIGQUIT};
    struct sigaction action = {.sa_handler = on_signal}; /* no SA_RESTART: waitpid must return */
    struct sigaction before[sizeof(signals) / sizeof(signals[0])];
    char folder[CLI_SSH_FOLDER_MAX], config[FILE_MAX];
    char *arguments[CLI_SSH_WORDS_MAX + 4] = {(char *)program, "-F", config};
    if (count > CLI_SSH_WORDS_MAX)
        return cli_usage(cli, "too many arguments");
    for (int i = 0; i < count; i++)
        arguments[3 + i] = words[i];
    int size = snprintf(folder, sizeof(folder), "%s/ppn-ssh-XXXXXX", folder_in_memory());
    if (size < 0 || size >= (int)sizeof(folder) || mkdtemp(folder) == NULL)
        return cli_ssh_error(cli, folder);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        (void)sigaction(signals[i], &action, &before[i]);
    (void)path_of(folder, "config", config);
    int code = cli_ssh_prepare(cli, folder, vm, "*");
    if (code == CLI_SSH_NO_KEYS) {
        (void)fprintf(stderr,
                      "ppn %s: %s has no cloud-init, so PPN could not give it a key. Log in with "
                      "one of its own accounts: ssh USER@%s.ppn, or ppn console\n",
                      cli->command->name, vm, vm);
        code = CLI_REFUSED;
    } else if (code == CLI_OK && ended_by == 0) {
        code = run_program(arguments, command);
    }
    cli_ssh_forget(folder);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
        (void)sigaction(signals[i], &before[i], NULL);
    return code == CLI_OK && ended_by != 0 ? 128 + ended_by : code;
}

int cli_ssh_run(struct cli *cli, const char *vm, const char *program, int count, char **words)
{
    return run_with_key(cli, vm, program, count, words, NULL);
}

int cli_ssh_command(struct cli *cli, const char *vm, const struct cli_ssh_command *command)
{
    char *words[] = {"-T", "vm", (char *)command->line};
    return run_with_key(cli, vm, "ssh", 3, words, command);
}
