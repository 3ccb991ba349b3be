// SPDX-License-Identifier: ISC
#include "cli/backup/cli_sftp.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/admin/cli_backup_key.h"
#include "cli/common/cli_task.h"
#include "cli/setup/program.h"
#include "services/backup/restic/restic_error.h"

enum { SCAN_S = 40, PORT_TEXT = sizeof("65535"), NAME_TEXT = PPN_DOMAIN_MAX + 16 };

static struct setup_result result;

static void home_path(const char *rest, char path[static PATH_MAX])
{
    const char *home = getenv("HOME");
    (void)snprintf(path, PATH_MAX, "%s/%s", home != NULL ? home : "/root", rest);
}

static int run(const char *const *argv, const char *input)
{
    return setup_run(&(struct setup_program){.argv = argv,
                                             .input = ppn_slice(input, strlen(input)),
                                             .timeout_s = SCAN_S},
                     &result);
}

static void public_key_path(char path[static PATH_MAX])
{
    cli_backup_key_path(path);
    (void)snprintf(path + strlen(path), PATH_MAX - strlen(path), ".pub");
}

static int add_own_key(struct cli *cli, json_t *body)
{
    char path[PATH_MAX], *text = NULL;
    size_t size;
    home_path(".config", path);
    (void)mkdir(path, 0700);
    home_path(".config/ppn", path);
    (void)mkdir(path, 0700);
    cli_backup_key_path(path);
    if (access(path, F_OK) != 0 && run(SETUP_ARGV("ssh-keygen", "-q", "-t", "ed25519", "-N", "",
                                                  "-C", "ppn-backup", "-f", path),
                                       "") != 0) {
        (void)fprintf(stderr, "ppn %s: ssh-keygen cannot create %s; is openssh-client installed?\n",
                      cli->command->name, path);
        setup_show(&result.err, 2);
        return CLI_FAILED;
    }
    if (!cli_read_file(path, RESTIC_SSH_TEXT_MAX, &text, &size))
        return CLI_FAILED;
    (void)json_object_set_new(body, "ssh_key", json_string(text));
    free(text);
    return CLI_OK;
}

/* Each key type needs its own connection, and sshd blocks an address for a while after several
 * connections that do not log in. So the next type is requested only if the server does not have
 * this one. */
static bool scan(const struct restic_location *location, char key[static RESTIC_SSH_TEXT_MAX + 1])
{
    static const struct {
        const char *name, *prefix;
    } types[] = {{"ed25519", " ssh-ed25519 "}, {"ecdsa", " ecdsa-sha2-"}, {"rsa", " ssh-rsa "}};
    char port[PORT_TEXT];
    (void)snprintf(port, sizeof(port), "%u", (unsigned)location->port);
    for (size_t i = 0; i < sizeof(types) / sizeof(types[0]); i++) {
        (void)run(
            SETUP_ARGV("ssh-keyscan", "-T", "20", "-t", types[i].name, "-p", port, location->host),
            "");
        const char *at = strstr(result.out.text, types[i].prefix);
        size_t length = at != NULL ? strcspn(at + 1, "\n") : 0;
        if (length > 0 && length <= RESTIC_SSH_TEXT_MAX) {
            (void)snprintf(key, RESTIC_SSH_TEXT_MAX + 1, "%.*s", (int)length, at + 1);
            return true;
        }
        if (strstr(result.out.text, " SSH-") == NULL && strstr(result.err.text, " SSH-") == NULL)
            break; /* no server has sent its banner */
    }
    return false;
}

static int trust(struct cli *cli, const struct restic_location *location, bool yes, const char *key)
{
    char name[NAME_TEXT], known[PATH_MAX];
    (void)snprintf(name, sizeof(name), location->port == 22 ? "%s" : "[%s]:%u", location->host,
                   (unsigned)location->port);
    home_path(".ssh/known_hosts", known);
    bool listed = run(SETUP_ARGV("ssh-keygen", "-F", name, "-f", known), "") == 0;
    if (listed && strstr(result.out.text, key) != NULL &&
        strstr(result.out.text, "@revoked") == NULL)
        return CLI_OK;
    if (listed)
        (void)fprintf(stderr, "%s does not have this key for %s.\n", known, location->host);
    const char *print = run(SETUP_ARGV("ssh-keygen", "-l", "-f", "-"), key) == 0
                            ? strstr(result.out.text, "SHA256:")
                            : NULL;
    if (print == NULL) {
        (void)fprintf(stderr, "ppn %s: %s did not present a valid host key\n", cli->command->name,
                      location->host);
        return CLI_FAILED;
    }
    (void)fprintf(stderr, "%s shows the key %.*s.\n", location->host, (int)strcspn(print, " \n"),
                  print);
    return cli_confirm(cli, yes, "Is that your server?");
}

int cli_sftp_keys(struct cli *cli, const struct restic_location *location, bool yes, json_t *body)
{
    char key[RESTIC_SSH_TEXT_MAX + 1];
    int code = add_own_key(cli, body);
    if (code != CLI_OK)
        return code;
    if (!scan(location, key)) {
        (void)fprintf(stderr,
                      "ppn %s: no SSH server answers at %s, port %u. " RESTIC_SSH_PENALTY "\n",
                      cli->command->name, location->host, (unsigned)location->port);
        setup_show(&result.err, 2);
        return CLI_FAILED;
    }
    (void)json_object_set_new(body, "host_key", json_string(key));
    return trust(cli, location, yes, key);
}

/* Tries the account's shell first, and then SFTP alone, which is all that many servers offer.
 * A login that was refused is not repeated, because servers block an address for that. */
static bool copy_key(const struct restic_location *location, const char *host_key)
{
    char key[PATH_MAX], folder[PATH_MAX], port[PORT_TEXT], account[NAME_TEXT + PPN_NAME_MAX];
    char hosts[] = "/tmp/ppn-host-XXXXXX", option[sizeof(hosts) + 32];
    int fd = mkstemp(hosts);
    if (fd < 0)
        return false;
    bool ready = dprintf(fd, "server %s\n", host_key) > 0, copied = false;
    close(fd);
    public_key_path(key);
    home_path(".ssh", folder);
    (void)mkdir(folder, 0700);
    (void)snprintf(port, sizeof(port), "%u", (unsigned)location->port);
    (void)snprintf(account, sizeof(account), "%s@%s", location->user, location->host);
    (void)snprintf(option, sizeof(option), "UserKnownHostsFile=%s", hosts);
    for (int sftp = 0; ready && !copied && sftp < 2; sftp++) {
        copied = setup_run(
                     &(struct setup_program){
                         .argv = SETUP_ARGV("ssh-copy-id", "-f", sftp ? "-s" : "-f", "-i", key,
                                            "-p", port, "-o", option, "-o", "HostKeyAlias=server",
                                            "-o", "StrictHostKeyChecking=yes", account)},
                     &result) == 0;
        if (strstr(result.err.text, "Permission denied (") != NULL)
            break;
    }
    (void)unlink(hosts);
    return copied;
}

int cli_sftp_install(struct cli *cli, const struct restic_location *location, bool yes,
                     const char *host_key)
{
    char path[PATH_MAX], *text = NULL;
    size_t size;
    if ((yes || isatty(STDIN_FILENO)) &&
        cli_confirm(cli, yes, "Log in as %s@%s once, to add PPN's key there?", location->user,
                    location->host) == CLI_OK) {
        if (copy_key(location, host_key))
            return CLI_OK;
        setup_show(&result.err, 2);
    }
    public_key_path(path);
    if (cli_read_file(path, RESTIC_SSH_TEXT_MAX, &text, &size))
        (void)fprintf(
            stderr,
            "ppn %s: %s does not know PPN's key. Add this line to .ssh/authorized_keys of "
            "%s there, and run this command again:\n%s",
            cli->command->name, location->host, location->user, text);
    free(text);
    return CLI_REFUSED;
}
