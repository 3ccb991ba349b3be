// SPDX-License-Identifier: ISC
#include <fcntl.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "cli/common/cli.h"
#include "cli/common/cli_device.h"
#include "cli/vm/cli_ssh.h"
#include "lib/base/json.h"
#include "lib/os/os_file.h"

/* ppn ssh-config prints settings that name no VM, so they never get out of date. Before each login
 * to VM.ppn, ssh runs "ppn ssh-config --prepare VM.ppn". That writes a fresh certificate, the host
 * key and the user into a folder for this VM, and ssh then includes the settings from there. */

enum {
    HOST_MAX = CLI_SSH_VM_MAX + sizeof(".ppn"),
    TOP_MAX = CLI_SSH_FOLDER_MAX - HOST_MAX - 1,
    UNUSED_S = 2 * 24 * 3600 /* after this time, an unused folder's certificate has expired */
};

/* Opens and locks the folder. Returns a descriptor that the caller closes, or -1. */
static int lock_folder(const char *folder, int how)
{
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd >= 0 && flock(fd, how) != 0) {
        (void)close(fd);
        return -1;
    }
    return fd;
}

/* ssh reads the settings in all folders, so those of removed VMs must not pile up. */
static bool forget_if_unused(void *top, const char *name)
{
    char folder[CLI_SSH_FOLDER_MAX];
    const char *ending = strrchr(name, '.');
    struct stat status;
    if (ending == NULL || strcmp(ending, ".ppn") != 0 ||
        os_path_join(folder, sizeof(folder), top, name) != PPN_OK)
        return true;
    int lock = lock_folder(folder, LOCK_EX | LOCK_NB);
    if (lock < 0)
        return true;
    if (fstat(lock, &status) == 0 && time(NULL) - status.st_mtime > UNUSED_S)
        cli_ssh_forget(folder);
    (void)close(lock);
    return true;
}

/* In the pool's DNS, a machine's name takes precedence over a VM's name. */
static bool is_machine(struct cli *cli, const char *name)
{
    json_auto_t *nodes = cli_fetch_list(cli, "/v1/nodes");
    return ppn_json_item(nodes, "name", name) != NULL;
}

static int prepare(struct cli *cli, char *top, const char *destination)
{
    char vm[CLI_SSH_VM_MAX], host[HOST_MAX], folder[CLI_SSH_FOLDER_MAX];
    struct api_client_failure failure = {0};
    if (!cli_ssh_vm_name(destination, strlen(destination), vm))
        return cli_usage(cli, "\"%.80s\" is not the name of a VM; see ppn ls", destination);
    if (is_machine(cli, vm))
        return CLI_NOT_FOUND; /* ssh continues without these settings */
    (void)snprintf(host, sizeof(host), "%s.ppn", vm);
    (void)snprintf(folder, sizeof(folder), "%.*s/%s", TOP_MAX - 1, top, host);
    if (os_directory_make_all(folder, 0700, &failure.failure) != PPN_OK)
        return cli_failed(cli, &failure);
    int lock = lock_folder(folder, LOCK_EX); /* Ansible and editors log in several times at once */
    if (lock < 0)
        return cli_ssh_error(cli, folder);
    int code = cli_ssh_prepare(cli, folder, vm, host);
    if (code == CLI_SSH_NO_KEYS)
        code = CLI_NOT_FOUND; /* the user's own keys and known hosts apply */
    if (code == CLI_NOT_FOUND)
        cli_ssh_forget(folder);
    if (os_directory_each(top, forget_if_unused, top, &failure.failure) != PPN_OK)
        (void)cli_failed(cli, &failure); /* the login still works */
    (void)close(lock);
    return code;
}

static int print_settings(struct cli *cli, const char *top)
{
    char program[PATH_MAX], socket[PATH_MAX], here[PATH_MAX] = "";
    /* The socket's path must be absolute, because ssh may run in any directory. */
    if (cli->socket[0] != '/' && !cli_on_device(cli) && getcwd(here, sizeof(here)) == NULL)
        return cli_ssh_error(cli, "the current directory");
    if (snprintf(socket, sizeof(socket), "%s%s%s", here, here[0] != '\0' ? "/" : "", cli->socket) >=
        (int)sizeof(socket))
        return cli_usage(cli, "the path of the socket is too long");
    if (!cli_ssh_own_program(cli, program) || !cli_ssh_path_fits(cli, socket, "") ||
        !cli_ssh_path_fits(cli, top, "$*?["))
        return CLI_FAILED;
    (void)printf("\n# From ppn ssh-config: every VM is reached as NAME.ppn.\n"
                 "Match host *.ppn exec \"'%s' ssh-config --socket '%s' --folder '%s' "
                 "--prepare '%%h'\"\n"
                 "    Include \"%s/*.ppn/config\"\n"
                 "Match all\n",
                 program, socket, top, top);
    int code = cli_finish(CLI_OK);
    if (getuid() == 0 && getenv("SUDO_USER") != NULL)
        (void)fputs("\nThese settings are for root. For your own user, join the group ppn and run "
                    "this without sudo.\n",
                    stderr);
    else if (cli->terminal)
        (void)fputs("\nAdd them once:  ppn ssh-config >> ~/.ssh/config\n"
                    "Then:           ssh NAME.ppn\n"
                    "If that file has a \"Host *\", put them above it: the first setting wins.\n",
                    stderr);
    return code;
}

static const char *home_folder(void)
{
    const char *home = getenv("HOME");
    if (home != NULL && home[0] == '/')
        return home;
    const struct passwd *user = getpwuid(getuid());
    return user != NULL ? user->pw_dir : "";
}

static const char *destination, *folder;

static int cmd_ssh_config(struct cli *cli)
{
    char top[TOP_MAX];
    if (cli->arg_count > 0)
        return cli_usage(cli, "do not name a VM: the settings apply to all current and future VMs");
    if (cli->node != NULL)
        return cli_usage(cli, "it does not work with --node; run it on a member of the pool");
    int size = folder != NULL ? snprintf(top, sizeof(top), "%s", folder)
                              : snprintf(top, sizeof(top), "%s/.ssh/ppn", home_folder());
    if (size >= (int)sizeof(top) || top[0] != '/')
        return cli_usage(cli,
                         "the folder for keys needs an absolute path of at most %d bytes; "
                         "name one with --folder",
                         TOP_MAX - 1);
    return destination != NULL ? prepare(cli, top, destination) : print_settings(cli, top);
}

static const struct cli_option options[] = {
    {"--folder PATH", "folder in which to store the keys for VMs (default: ~/.ssh/ppn)",
     .text = &folder},
    {"--prepare VM", .text = &destination},
    {0}};

CLI_COMMAND(cli_ssh_config, "ssh-config", "[--folder PATH]",
            "Prints an SSH configuration for ssh, rsync, Ansible and editors",
            .run = cmd_ssh_config, .options = options, .arguments = {0, CLI_MANY, NULL},
            .examples = "ppn ssh-config >> ~/.ssh/config\n");
