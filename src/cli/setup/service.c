// SPDX-License-Identifier: ISC
#include "cli/setup/service.h"

#include <grp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/setup/program.h"
#include "cli/setup/settings.h"
#include "lib/host/os_release.h"
#include "lib/input/text.h"
#include "lib/os/os_file.h"

#define DROP_IN_FOLDER "/etc/systemd/system/ppn-node.service.d"
#define DROP_IN        DROP_IN_FOLDER "/state-dir.conf"
#define DHCPCD_CONFIG  "/etc/dhcpcd.conf"
#define DHCPCD_LINE    "denyinterfaces ppn*"

enum { JOURNAL_LINES = 10 };

static struct setup_result result;

bool setup_has_systemd(void)
{
    return os_file_exists("/run/systemd/system");
}

enum ppn_error setup_allow_state_dir(const char *path, struct ppn_failure *failure)
{
    char text[2 * SETUP_VALUE_MAX + 128];
    if (strcmp(path, SETUP_STATE_DIR) == 0)
        return host_runs_os() ? PPN_OK : os_file_remove(DROP_IN, failure);
    enum ppn_error error =
        os_file_exists(path) ? PPN_OK : os_directory_make_all(path, 0700, failure);
    if (error == PPN_OK && !os_file_exists(DROP_IN_FOLDER))
        error = os_directory_make_all(DROP_IN_FOLDER, 0755, failure);
    const char *quote = strchr(path, ' ') != NULL ? "\"" : "";
    (void)snprintf(text, sizeof(text),
                   "[Unit]\nRequiresMountsFor=%s%s%s\n[Service]\nReadWritePaths=%s%s%s\n", quote,
                   path, quote, quote, path, quote);
    return error == PPN_OK ? os_file_replace(DROP_IN, input_string(text), 0644, failure) : error;
}

static bool is_active(const char *unit)
{
    return setup_try(SETUP_ARGV("systemctl", "is-active", "-q", unit));
}

/* Whether ConnMan runs with the argument that makes it ignore PPN's interfaces. */
static bool connman_ignores_ppn(void)
{
    char path[64];
    uint8_t *line;
    size_t size;
    struct setup_program show = {.argv =
                                     SETUP_ARGV("systemctl", "show", "-P", "MainPID", "connman")};
    if (setup_run(&show, &result) != 0)
        return false;
    (void)snprintf(path, sizeof(path), "/proc/%ld/cmdline", strtol(result.out.text, NULL, 10));
    if (os_file_read(path, SETUP_OUTPUT_MAX, &line, &size, NULL) != PPN_OK)
        return false;
    bool ignores = memmem(line, size, "ppn", 3) != NULL;
    free(line);
    return ignores;
}

/* The line goes at the top, because only lines before the first block apply to all interfaces. */
static void configure_dhcpcd(void)
{
    static const char first_line[] = "1i " DHCPCD_LINE;
    struct stat about;
    if (setup_try(SETUP_ARGV("grep", "-qsxF", DHCPCD_LINE, DHCPCD_CONFIG)))
        return;
    (void)fputs(DHCPCD_CONFIG " gets the line: " DHCPCD_LINE "\n", stderr);
    bool written =
        stat(DHCPCD_CONFIG, &about) == 0 && about.st_size > 0
            ? setup_try(SETUP_ARGV("sed", "-i", "--follow-symlinks", first_line, DHCPCD_CONFIG))
            : os_file_replace(DHCPCD_CONFIG, input_string(DHCPCD_LINE "\n"), 0644, NULL) == PPN_OK;
    if (written)
        (void)setup_try(SETUP_ARGV("systemctl", "restart", "dhcpcd"));
    else
        (void)fputs("It cannot be written. Add that line at its top, and restart dhcpcd.\n",
                    stderr);
}

/* Makes network managers ignore PPN's interfaces. The package installs a configuration file for
 * each of them except dhcpcd, so they only need to reload. ppn doctor reports any that did not. */
static void configure_network_managers(void)
{
    if (is_active("NetworkManager"))
        (void)setup_try(SETUP_ARGV("systemctl", "reload", "NetworkManager"));
    if (is_active("systemd-networkd"))
        (void)setup_try(SETUP_ARGV("networkctl", "reload"));
    if (is_active("connman") && !connman_ignores_ppn()) {
        (void)fputs("Restarting ConnMan, so that it leaves PPN's interfaces alone. The network "
                    "will be down for a moment.\n",
                    stderr);
        (void)setup_try(SETUP_ARGV("systemctl", "restart", "connman"));
    }
    if (is_active("dhcpcd"))
        configure_dhcpcd();
}

static bool run_with_output(const char *const *argv)
{
    return setup_run(&(struct setup_program){.argv = argv, .shows_errors = true}, &result) == 0;
}

/* The root of PPN OS is read-only, and all of this was done when it was built. */
static enum ppn_error enable_service(struct ppn_failure *failure)
{
    if (host_runs_os())
        return PPN_OK;
    if (getgrnam("ppn") == NULL)
        (void)setup_try(SETUP_ARGV("systemd-sysusers", "ppn.conf"));
    if (!run_with_output(SETUP_ARGV("systemctl", "daemon-reload")) ||
        !run_with_output(SETUP_ARGV("systemd-tmpfiles", "--create", "ppn.conf")) ||
        !run_with_output(SETUP_ARGV("systemctl", "enable", "-q", "ppn-node")))
        return ppn_fail(failure, PPN_ERROR_IO,
                        "the service ppn-node cannot be enabled; the lines above say why. Is the "
                        "package ppn installed?");
    configure_network_managers();
    if (is_active("systemd-logind"))
        (void)setup_try(SETUP_ARGV("systemctl", "kill", "-s", "HUP", "systemd-logind"));
    return PPN_OK;
}

enum ppn_error setup_start_service(struct ppn_failure *failure)
{
    enum ppn_error error = enable_service(failure);
    if (error != PPN_OK)
        return error;
    /* After several starts in a row, systemd refuses the next start. */
    (void)setup_try(SETUP_ARGV("systemctl", "reset-failed", "ppn-node"));
    if (setup_try(SETUP_ARGV("systemctl", "restart", "ppn-node")))
        return PPN_OK;
    (void)run_with_output(
        SETUP_ARGV("journalctl", "-u", "ppn-node", "-n", "10", "--no-pager", "-o", "cat"));
    setup_show(&result.out, JOURNAL_LINES);
    return ppn_fail(failure, PPN_ERROR_IO, "ppn-node does not start; the lines above say why");
}
