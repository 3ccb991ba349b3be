// SPDX-License-Identifier: ISC
#include "cli/setup/ssh.h"

#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/common/cli_print.h"
#include "cli/setup/survey.h"
#include "cli/sign/cli_ask.h"
#include "lib/input/text.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_public.h"

enum {
    QUICK_S = 120,
    PASSWORD_TRIES = 3,
    ANCESTORS_MAX = 4,
    ENVIRONMENT_MAX = 2 * 1024 * 1024,
    COMMAND_MAX = 96 * 1024, /* Linux passes no argument over 128 KiB */
    SHOWN_LINES = 20
};

static const uint8_t script[] = {
#embed "remote.sh"
};

/* The folder is not in TMPDIR, because a socket's path has at most 107 bytes. These variables are
 * static because the signal handler uses them. */
static char folder[] = "/tmp/ppn-enroll-XXXXXX", control[sizeof(folder) + 8];

/* ---- whose ssh it is ---- */

/* sudo drops SSH_AUTH_SOCK, so it is read from the environment of a parent process. */
static void find_agent(void)
{
    static const char name[] = "SSH_AUTH_SOCK=";
    long pid = getppid();
    for (int i = 0; i < ANCESTORS_MAX && pid > 1 && getenv("SSH_AUTH_SOCK") == NULL; i++) {
        char path[64], state[1024];
        uint8_t *bytes;
        size_t size;
        (void)snprintf(path, sizeof(path), "/proc/%ld/environ", pid);
        if (os_file_read(path, ENVIRONMENT_MAX, &bytes, &size, NULL) != PPN_OK)
            return;
        for (char *at = (char *)bytes; at < (char *)bytes + size; at += strlen(at) + 1) {
            if (strncmp(at, name, strlen(name)) == 0)
                (void)setenv("SSH_AUTH_SOCK", at + strlen(name), 1);
        }
        free(bytes);
        (void)snprintf(path, sizeof(path), "/proc/%ld/stat", pid);
        const char *end =
            os_file_read_text(path, state, sizeof(state)) == PPN_OK ? strrchr(state, ')') : NULL;
        pid = end != NULL ? strtol(end + strlen(") S"), NULL, 10) : 0;
    }
}

/* The user who ran "sudo ppn enroll", whose keys ssh uses. NULL in a shell from "sudo -i". */
static const struct passwd *caller(void)
{
    static struct passwd user;
    static char texts[16 * 1024];
    struct passwd *found = NULL;
    const char *name = getenv("SUDO_USER"), *command = getenv("SUDO_COMMAND");
    if (geteuid() != 0 || name == NULL || command == NULL || strstr(command, "enroll") == NULL ||
        getpwnam_r(name, &user, texts, sizeof(texts), &found) != 0 || found == NULL ||
        user.pw_uid == 0)
        return NULL;
    find_agent();
    return &user;
}

/* ---- the connection ---- */

static void remove_folder(void)
{
    (void)unlink(control);
    (void)rmdir(folder);
}

static void on_signal(int number)
{
    remove_folder();
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static bool make_folder(const struct passwd *user)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP};
    if (mkdtemp(folder) == NULL ||
        (user != NULL && chown(folder, user->pw_uid, user->pw_gid) != 0)) {
        (void)fprintf(stderr, "ppn enroll: cannot create a folder in /tmp: %s\n", strerror(errno));
        return false;
    }
    (void)snprintf(control, sizeof(control), "%s/ssh", folder);
    for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
        if (signal(signals[i], on_signal) == SIG_IGN) /* as under nohup */
            (void)signal(signals[i], SIG_IGN);
    }
    return true;
}

/* ssh uses the first value of each option, so required options come before the user's, and defaults
 * come after them. */
static const char *const *login_argv(const struct enroll_ssh *ssh, const char *mode)
{
    static const char *argv[ENROLL_SSH_OPTIONS_MAX + 24];
    const char *const before[] = {"ssh",
                                  mode,
                                  "-S",
                                  control,
                                  "-oControlMaster=yes",
                                  "-oControlPersist=no",
                                  "-oForkAfterAuthentication=no",
                                  "-oClearAllForwardings=yes",
                                  "-oRemoteCommand=none",
                                  "-oRequestTTY=no",
                                  "-oForwardAgent=no",
                                  "-oForwardX11=no",
                                  "-oTunnel=no",
                                  "-oGSSAPIDelegateCredentials=no"};
    const char *const after[] = {"-oConnectTimeout=30",     "-oServerAliveInterval=15",
                                 "-oServerAliveCountMax=8", "--",
                                 ssh->destination,          NULL};
    size_t count = sizeof(before) / sizeof(before[0]);
    memcpy((void *)argv, (const void *)before, sizeof(before));
    for (uint32_t i = 0; i < ssh->option_count; i++)
        argv[count++] = ssh->options[i];
    memcpy((void *)(argv + count), (const void *)after, sizeof(after));
    return argv;
}

/* ssh creates the socket once the login has succeeded. */
static bool connect_master(struct enroll_ssh *ssh)
{
    struct ppn_failure failure;
    struct os_child_config master = {
        .argv = login_argv(ssh, "-N"),
        .fds = {{OS_CHILD_DEV_NULL, STDIN_FILENO}, {STDERR_FILENO, STDOUT_FILENO}},
        .fd_count = 2,
        .foreground = true,
        .account = ssh->user,
        .ends_with_us = true};
    ssh->master = os_child_start(&master, &failure);
    if (ssh->master < 0)
        (void)fprintf(stderr, "%s\n", failure.text);
    while (ssh->master > 0 && !os_file_exists(control)) {
        if (waitpid(ssh->master, NULL, WNOHANG) != 0)
            ssh->master = 0;
        setup_pause_ms(20);
    }
    if (ssh->master > 0)
        return true;
    (void)fprintf(stderr, "ppn enroll: cannot log in to %s; \"ssh %s\" must work%s%s\n",
                  ssh->destination, ssh->destination, ssh->user != NULL ? " for " : "",
                  ssh->user != NULL ? ssh->user->pw_name : "");
    return false;
}

/* If the master connection is gone, ssh would make a new one; the failing proxy prevents that. */
#define THROUGH_MASTER "ssh", "-F/dev/null", "-S", control, "-oProxyCommand=false", "-T", "-enone"

/* sudo reads one line of its standard input, and leaves the rest to the command. */
static int run_as_root(struct enroll_ssh *ssh, const char *command, struct ppn_slice code,
                       struct ppn_slice data, unsigned timeout_s)
{
    static const char *const ways[] = {"", "sudo -kn ", "sudo -kS -p '' "};
    static char line[COMMAND_MAX + 32];
    size_t capacity = sizeof(ssh->password) + code.size + data.size;
    struct ppn_writer input = ppn_writer(malloc(capacity), capacity);
    if (input.data == NULL)
        return SETUP_NOT_STARTED;
    if (ssh->root == ENROLL_SUDO_PASSWORD) {
        ppn_write(&input, input_string(ssh->password));
        ppn_write(&input, input_string("\n"));
    }
    ppn_write(&input, code);
    ppn_write(&input, data);
    (void)snprintf(line, sizeof(line), "%s%s", ways[ssh->root], command);
    struct setup_program program = {.argv = SETUP_ARGV(THROUGH_MASTER, "machine", line),
                                    .input = ppn_written(&input),
                                    .user = ssh->user,
                                    .timeout_s = timeout_s,
                                    .on_tick = ssh->on_tick,
                                    .context = ssh->context};
    int result = setup_run(&program, &ssh->result);
    explicit_bzero(input.data, input.size);
    free(input.data);
    return result;
}

int enroll_ssh_step(struct enroll_ssh *ssh, const char *words, struct ppn_slice data,
                    unsigned timeout_s)
{
    static char command[COMMAND_MAX];
    (void)snprintf(command, sizeof(command), "sh -c 'eval \"$(head -c %zu)\"' ppn-enroll %s",
                   sizeof(script), words);
    return run_as_root(ssh, command, ppn_slice(script, sizeof(script)), data, timeout_s);
}

struct ppn_slice enroll_ssh_report(const struct enroll_ssh *ssh)
{
    return ppn_slice(ssh->result.out.text, ssh->result.out.size);
}

void enroll_ssh_explain(const struct enroll_ssh *ssh, const char *what, int code)
{
    if (code == ENROLL_SSH_LOST || code == SETUP_TIMED_OUT) {
        (void)fprintf(stderr, "ppn enroll: %s %s during %s; repeat this command\n",
                      ssh->destination,
                      code == SETUP_TIMED_OUT ? "took too long" : "was disconnected", what);
        return;
    }
    (void)fprintf(stderr, "ppn enroll: %s failed on %s%s\n", what, ssh->destination,
                  ssh->result.err.size > 0 ? ", which says:" : "");
    setup_show(&ssh->result.err, SHOWN_LINES);
}

/* ---- root ---- */

/* Leading and trailing spaces usually come from pasting, but the password may really contain
 * them. */
static int try_password(struct enroll_ssh *ssh)
{
    char typed[sizeof(ssh->password)];
    struct ppn_slice none = ppn_slice("", 0);
    memcpy(typed, ssh->password, sizeof(typed));
    bool differs = input_secret_trim(ssh->password);
    int code = run_as_root(ssh, "env LC_ALL=C true", none, none, QUICK_S);
    if (code == 1 && differs) {
        memcpy(ssh->password, typed, sizeof(typed));
        code = run_as_root(ssh, "env LC_ALL=C true", none, none, QUICK_S);
    }
    explicit_bzero(typed, sizeof(typed));
    return code;
}

/* Each password is tried alone, because sudo would read the following lines as further
 * passwords. */
static bool ask_password(struct enroll_ssh *ssh, const char *user)
{
    char prompt[2 * ENROLL_FACT_MAX + 64];
    (void)snprintf(prompt, sizeof(prompt), "Password of %s for sudo on %.255s: ", user,
                   ssh->destination);
    ssh->root = ENROLL_SUDO_PASSWORD;
    for (int i = 0; i < PASSWORD_TRIES; i++) {
        if (!cli_ask_exact(prompt, ssh->password)) {
            (void)fprintf(stderr,
                          "ppn enroll: sudo on %s needs a password, and there is no terminal to "
                          "ask for it. Use a terminal, or log in as root\n",
                          ssh->destination);
            return false;
        }
        int code = try_password(ssh);
        if (code == 0)
            return true;
        if (i == PASSWORD_TRIES - 1 || code != 1 ||
            strstr(ssh->result.err.text, "sudoers") != NULL ||
            strstr(ssh->result.err.text, "tty") != NULL) {
            enroll_ssh_explain(ssh, "sudo", code);
            break;
        }
        (void)fputs("sudo did not accept the password.\n", stderr);
    }
    return false;
}

static bool find_root(struct enroll_ssh *ssh)
{
    const char *user = ssh->login;
    struct ppn_slice report = enroll_ssh_report(ssh);
    if (strcmp(user, "root") == 0 || enroll_fact_is(report, "uid", "0"))
        return true;
    if (!enroll_fact_is(report, "sudo", "yes")) {
        (void)fprintf(stderr,
                      "ppn enroll: %s has no sudo, and %s is not root. Log in as root, or run "
                      "there as root: apt install sudo && adduser %s sudo\n",
                      ssh->destination, user, user);
        return false;
    }
    ssh->root = ENROLL_SUDO;
    return enroll_fact_is(report, "sudo-free", "yes") || ask_password(ssh, user);
}

/* ---- its address ---- */

/* Asks ssh -G for the host name, user and port that the user's configuration gives. */
static bool read_config(struct enroll_ssh *ssh)
{
    struct setup_program show = {
        .argv = login_argv(ssh, "-G"), .user = ssh->user, .shows_errors = true};
    if (setup_run(&show, &ssh->result) != 0)
        return false;
    for (struct ppn_slice rest = enroll_ssh_report(ssh); rest.size > 0;) {
        struct ppn_slice line = input_line(&rest), key = input_word(&line);
        if (ppn_slice_equal(key, input_string("hostname")))
            (void)input_copy(ssh->hostname, sizeof(ssh->hostname), input_word(&line));
        else if (ppn_slice_equal(key, input_string("user")))
            (void)input_copy(ssh->login, sizeof(ssh->login), input_word(&line));
        else if (ppn_slice_equal(key, input_string("port")))
            (void)input_copy(ssh->port, sizeof(ssh->port), input_word(&line));
    }
    return true;
}

/* Chooses among the addresses of the host name, and prefers IPv4, which every home has. A provider
 * may use NAT, so the address that the machine reports (`own`) is only a tiebreak or a fallback. */
static void find_endpoint(struct enroll_ssh *ssh, const char *own)
{
    struct ppn_endpoint said = {0}, next;
    struct addrinfo *list = NULL, hints = {.ai_socktype = SOCK_STREAM};
    bool has_own = os_endpoint_parse(own, PPN_PORT_PUBLIC, &said) == PPN_OK;
    said.port = 0;
    if (getaddrinfo(ssh->hostname, NULL, &hints, &list) != 0)
        list = NULL;
    ssh->far = list == NULL;
    for (const struct addrinfo *at = list; at != NULL; at = at->ai_next) {
        if (!os_endpoint_of(at->ai_addr, &next))
            continue;
        ssh->far = ssh->far ||
                   (os_address_is_public(next.address) && !os_address_is_on_link(next.address));
        if (!ppn_address_is_loopback4(next.address) &&
            (ppn_address_is_ipv4(next.address) || next.address[0] != 0) &&
            (ppn_address_is_zero(ssh->endpoint.address) ||
             (ppn_address_is_ipv4(next.address) &&
              (!ppn_address_is_ipv4(ssh->endpoint.address) || ppn_endpoint_equal(&next, &said)))))
            ssh->endpoint = next;
    }
    if (list != NULL)
        freeaddrinfo(list);
    if (!ppn_address_is_zero(ssh->endpoint.address))
        os_address_text(ssh->endpoint.address, ssh->address);
    if (has_own && ppn_address_is_zero(ssh->endpoint.address) && os_address_is_public(said.address))
        ssh->endpoint = said;
}

bool enroll_ssh_open(struct enroll_ssh *ssh)
{
    char address[ENROLL_FACT_MAX + 1];
    ssh->user = caller();
    if (!make_folder(ssh->user) || !read_config(ssh) || !connect_master(ssh))
        return false;
    int code = enroll_ssh_step(ssh, "login", ppn_slice("", 0), QUICK_S);
    if (code != 0 || enroll_fact(enroll_ssh_report(ssh), "uid").size == 0) {
        enroll_ssh_explain(ssh, "the first command", code);
        setup_show(&ssh->result.out, SHOWN_LINES); /* "Please login as the user ..." */
        return false;
    }
    (void)enroll_fact_text(enroll_ssh_report(ssh), "address", address);
    if (!find_root(ssh))
        return false;
    find_endpoint(ssh, address);
    return true;
}

bool enroll_ssh_forward(struct enroll_ssh *ssh, const char *target, uint16_t *port)
{
    char forward[INPUT_HOST_MAX + 64], number[8];
    (void)snprintf(forward, sizeof(forward), "127.0.0.1:0:%s", target);
    struct setup_program program = {
        .argv = SETUP_ARGV(THROUGH_MASTER, "-Oforward", "-R", forward, "machine"),
        .user = ssh->user,
        .timeout_s = QUICK_S};
    if (setup_run(&program, &ssh->result) == 0 &&
        input_copy(number, sizeof(number), input_trim(enroll_ssh_report(ssh))) &&
        input_port(number, port))
        return true;
    (void)fprintf(stderr,
                  "ppn enroll: %s cannot connect to this machine, and its SSH server does not "
                  "forward ports. Set \"AllowTcpForwarding yes\" in its /etc/ssh/sshd_config, or "
                  "open port %d towards this machine\n",
                  ssh->destination, PPN_PORT_PUBLIC);
    return false;
}

void enroll_ssh_close(struct enroll_ssh *ssh)
{
    if (ssh->master > 0 && kill(ssh->master, SIGTERM) == 0)
        (void)os_child_wait(ssh->master);
    if (control[0] != '\0')
        remove_folder();
    explicit_bzero(ssh->password, sizeof(ssh->password));
}
