// SPDX-License-Identifier: ISC
#include "app/update_scripts.h"

#include "base/assert.h"

enum { OUTPUT_MAX = 1024 };
enum { EXIT_NOTHING_NEW = 10, EXIT_NEEDS_REBOOT = 11, EXIT_NO_APT = 12 };

/* Only the end of the output says why a command failed. A file also lets ssh end while a server that
 * the command has started goes on. */
#define LOGGED(commands)                                                                           \
    "log=/var/log/ppn-update.log; mkdir -p /var/log; "                                             \
    "(" commands ") </dev/null >$log 2>&1 || { tail -n 4 $log | cut -c -200; exit 1; }; "

#define RUNNER "/usr/local/sbin/ppn-app"
#define APT                                                                                        \
    "LC_ALL=C DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 NEEDRESTART_SUSPEND=1 "          \
    "apt-get -qy -o Acquire::Retries=3 -o APT::Update::Error-Mode=any -o DPkg::Lock::Timeout=600 " \
    "-o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "
#define UPGRADE APT "--with-new-pkgs upgrade"

static const char check_app[] = VM_COMMAND_AS_ROOT(LOGGED(RUNNER " check"));

static const char check_plain[] =
    VM_COMMAND_AS_ROOT("command -v apt-get >/dev/null || exit 12; [ ! -d /run/systemd/system ] || "
                       "systemctl is-system-running | grep -qxE \"running|degraded\" || exit 1");

/* The runner mends an interrupted installation, so for an app only the lists must arrive. */
static const char fetch_app[] =
    VM_COMMAND_AS_ROOT("command -v apt-get >/dev/null || exit 0; " LOGGED(
        APT "update && { " UPGRADE " --download-only || :; }"));

static const char fetch_plain[] =
    VM_COMMAND_AS_ROOT(LOGGED(APT "update && " UPGRADE " --download-only") UPGRADE
                       " --simulate | grep -q ^Inst || [ -e /run/reboot-required ] || exit 10");

static const char install_app[] =
    VM_COMMAND_AS_ROOT(LOGGED(RUNNER " update") "sync; [ ! -e /run/reboot-required ] || exit 11");

/* Only a boot shows that a guest without a check comes back. */
static const char install_plain[] =
    VM_COMMAND_AS_ROOT(LOGGED(UPGRADE " && apt-get clean") "sync; exit 11");

static const char flush[] = VM_COMMAND_AS_ROOT("sync || exit 1");

/* The pairs are for a plain VM and for an app. */
static const struct {
    const char *lines[2];
    uint32_t timeout_s;
    const char *causes[2];
} scripts[UPDATE_STEPS] = {
    [UPDATE_CHECK] = {{check_plain, check_app},
                      120,
                      {"it has not finished its boot, or its user needs a password for sudo",
                       "its app does not answer even before the update; mend that first"}},
    [UPDATE_FETCH] = {{fetch_plain, fetch_app},
                      3600,
                      {"it cannot fetch its packages; check its disk and its internet",
                       "it cannot fetch its packages; check its disk and its internet"}},
    [UPDATE_CLOSE] = {{flush, flush},
                      300,
                      {"it cannot flush its file systems", "it cannot flush its file systems"}},
    [UPDATE_INSTALL] = {{install_plain, install_app},
                        3600,
                        {"a package could not be installed",
                         "a package or the update script of its recipe failed"}},
    [UPDATE_VERIFY] = {{check_plain, check_app},
                       120,
                       {"it did not finish its boot afterwards",
                        "its app did not answer afterwards"}},
};

struct vm_command update_script(enum update_step step, bool app)
{
    PPN_ASSERT(scripts[step].timeout_s > 0);
    return (struct vm_command){.line = scripts[step].lines[app],
                               .output_max = OUTPUT_MAX,
                               .timeout_s = scripts[step].timeout_s};
}

enum update_event update_script_event(enum update_step step, bool app,
                                      const struct os_child_result *result, const char **cause)
{
    enum vm_command_end end = vm_command_end(result);
    int code = result->exit_code;
    if (end == VM_COMMAND_TIMEOUT)
        *cause = "its guest took too long";
    else if (end == VM_COMMAND_NO_LOGIN && step >= UPDATE_INSTALL)
        *cause = "its guest no longer answered";
    else if (end != VM_COMMAND_EXITED)
        *cause = vm_command_problem(end);
    else if (code == 0)
        return UPDATE_OK;
    else if (code == EXIT_NOTHING_NEW && step == UPDATE_FETCH)
        return UPDATE_NOTHING_NEW;
    else if (code == EXIT_NEEDS_REBOOT && step == UPDATE_INSTALL)
        return UPDATE_NEEDS_REBOOT;
    else if (code == EXIT_NO_APT && step == UPDATE_CHECK)
        *cause = "it is no app, and has no apt as Debian and Ubuntu do; update it from inside";
    else
        *cause = scripts[step].causes[app];
    return UPDATE_FAILED;
}
