// SPDX-License-Identifier: ISC
#include "services/app/update_scripts.h"

#include <string.h>

#include "lib/base/assert.h"

enum { OUTPUT_MAX = 1024 };
enum { EXIT_NOTHING_NEW = 10, EXIT_NEEDS_REBOOT = 11, EXIT_NO_APT = 12 };
enum { EXIT_IN_SETUP = 13, EXIT_ONLY_PACKAGES = 14 };

/* Sends the output to a log file, because only its end says why a command failed. The file also
 * lets ssh exit while a server that the command has started keeps running. */
#define LOGGED(commands)                                                                           \
    "log=/var/log/ppn-update.log; mkdir -p /var/log; "                                             \
    "(" commands ") </dev/null >$log 2>&1 || { tail -n 4 $log | cut -c -200; exit 1; }; "

#define RUNNER "/usr/local/sbin/ppn-app"
#define APT                                                                                        \
    "LC_ALL=C DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 NEEDRESTART_SUSPEND=1 "          \
    "apt-get -qy -o Acquire::Retries=3 -o APT::Update::Error-Mode=any -o DPkg::Lock::Timeout=600 " \
    "-o Dpkg::Use-Pty=0 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "
#define UPGRADE APT "--with-new-pkgs upgrade"

/* Checks for a running setup before the script, and again when the script exits. It searches for
 * the processes of `ppn up`, which works with a runner of any release, and also while the recipe is
 * still being uploaded. An app action counts too, because a revert would undo an action that ended
 * after the snapshot. */
#define UNLESS_IN_SETUP(script)                                                                    \
    VM_COMMAND_AS_ROOT(                                                                            \
        "look() { set --; for f in /proc/[0-9]*/cmdline; do "                                      \
        "[ ! -O $f ] || set -- $* $f; done; ! cat $* 2>/dev/null | tr \"\\0\" \" \" | "            \
        "grep -qE \"/ppn-app (job )?(apply|resume|action|restore)\" || exit 13; }; "               \
        "look; trap look EXIT; " script)

static const char check_app[] = UNLESS_IN_SETUP(LOGGED(RUNNER " check"));

static const char check_plain[] =
    UNLESS_IN_SETUP("command -v apt-get >/dev/null || exit 12; [ ! -d /run/systemd/system ] || "
                    "systemctl is-system-running | grep -qxE \"running|degraded\" || exit 1");

/* A guest keeps its recipe until the next `ppn up`. The first versions of the recipes compose and
 * website had no fetch script, so a guest that has their update script gets the current update
 * script on standard input. */
static const uint8_t compose_update[] = {
#embed "../../../recipes/compose/update"
};
static const uint8_t website_update[] = {
#embed "../../../recipes/website/update"
};
#define FETCH_RECIPE                                                                               \
    "cd /var/lib/ppn-app/recipe/scripts || exit 0; [ ! -s fetch ] || exec " RUNNER " fetch; "      \
    "name=$(cat ../name); tool=/usr/local/sbin/$name-update; case $name:$(cat update) in "         \
    "\"compose:compose pull --quiet\ncompose build --pull --quiet\ncompose up --detach\n"          \
    "docker image prune --force >/dev/null\" | \"$name:$tool install\" | "                         \
    "\"website:runuser -u www-data -- php /usr/local/lib/website-setup.php\") ;; *) exit 0 ;; "    \
    "esac; "                                                                                       \
    "cat <&3 >tool && echo $tool install >new && chmod 755 tool && sync || exit; [ -s tool ] || "  \
    "exit 0; "                                                                                     \
    "mv tool $tool && mv new update && timeout 3600 $tool fetch"

/* The runner repairs an interrupted installation, so for an app only the package lists must be
 * downloaded. */
static const char fetch_app[] = UNLESS_IN_SETUP(
    LOGGED("command -v apt-get || exit 0; " APT "update && { " UPGRADE
           " --download-only || :; }") "look; (" LOGGED(FETCH_RECIPE) ") 3<&0 || exit 14");

static const char fetch_plain[] =
    UNLESS_IN_SETUP(LOGGED(APT "update && " UPGRADE " --download-only") UPGRADE
                    " --simulate | grep -q ^Inst || [ -e /run/reboot-required ] || exit 10");

/* Standard input is empty, or has a script that corrects the setup of an earlier recipe. */
static const uint8_t encrypt_smb[] = {
#embed "../../../recipes/files/encrypt-smb"
};
static const char install_app[] = VM_COMMAND_AS_ROOT("fix=$(cat); " LOGGED(
    "sh -c \"$fix\" && " RUNNER " update") "sync; [ ! -e /run/reboot-required ] || exit 11");

/* A guest without a check script is rebooted, because only that shows that it still works. */
static const char install_plain[] =
    VM_COMMAND_AS_ROOT(LOGGED(UPGRADE " && apt-get clean") "sync; exit 11");

static const char flush[] = UNLESS_IN_SETUP("sync || exit 1");

/* Each pair has the value for a plain VM, and then the value for an app. */
static const struct {
    const char *lines[2];
    uint32_t timeout_s;
    const char *causes[2];
} scripts[UPDATE_STEPS] = {
    [UPDATE_CHECK] = {{check_plain, check_app},
                      120,
                      {"it has not finished booting, or its user needs a password for sudo",
                       "its app does not answer even before the update; fix that first"}},
    [UPDATE_FETCH] =
        {{fetch_plain, fetch_app},
         2 * 3600, /* the recipe's script ends after one hour */
         {"it cannot download its packages; check its disk and its internet connection",
          "it cannot download its packages; check its disk and its internet connection"}},
    [UPDATE_CLOSE] = {{flush, flush},
                      300,
                      {"it cannot flush its file systems", "it cannot flush its file systems"}},
    [UPDATE_INSTALL] = {{install_plain, install_app},
                        3600,
                        {"a package could not be installed",
                         "a package or the update script of its recipe failed"}},
    [UPDATE_VERIFY] = {{check_plain, check_app},
                       120,
                       {"it did not finish booting afterwards",
                        "its app did not answer afterwards"}},
};

struct vm_command update_script(enum update_step step, const char *app)
{
    PPN_ASSERT(scripts[step].timeout_s > 0);
    struct ppn_slice input = {0};
    if (step == UPDATE_FETCH && strcmp(app, "compose") == 0)
        input = (struct ppn_slice){compose_update, sizeof(compose_update)};
    else if (step == UPDATE_FETCH && strcmp(app, "website") == 0)
        input = (struct ppn_slice){website_update, sizeof(website_update)};
    else if (step == UPDATE_INSTALL && strcmp(app, "files") == 0)
        input = (struct ppn_slice){encrypt_smb, sizeof(encrypt_smb)};
    return (struct vm_command){.line = scripts[step].lines[app[0] != '\0'],
                               .input = input,
                               .output_max = OUTPUT_MAX,
                               .timeout_s = scripts[step].timeout_s};
}

enum update_event update_script_event(enum update_step step, bool app,
                                      const struct os_child_result *result,
                                      struct ppn_failure *cause)
{
    enum vm_command_end end = vm_command_end(result);
    int code = result->exit_code;
    bool busy = end == VM_COMMAND_EXITED && code == EXIT_IN_SETUP;
    const char *text = scripts[step].causes[app];
    if (end == VM_COMMAND_TIMEOUT)
        text = "its guest took too long";
    else if (end == VM_COMMAND_NO_LOGIN && step >= UPDATE_INSTALL)
        text = "its guest no longer answered";
    else if (end != VM_COMMAND_EXITED)
        text = vm_command_problem(end);
    else if (code == 0)
        return UPDATE_OK;
    else if (code == EXIT_NOTHING_NEW && step == UPDATE_FETCH)
        return UPDATE_NOTHING_NEW;
    else if (code == EXIT_ONLY_PACKAGES && step == UPDATE_FETCH)
        return UPDATE_ONLY_PACKAGES;
    else if (code == EXIT_NEEDS_REBOOT && step == UPDATE_INSTALL)
        return UPDATE_NEEDS_REBOOT;
    else if (code == EXIT_NO_APT && step == UPDATE_CHECK)
        text =
            "it is not an app, and does not use apt as Debian and Ubuntu do; update it from inside";
    else if (busy)
        text = "its app is being set up or changed; try again when that has finished";
    (void)ppn_fail(cause, busy ? PPN_ERROR_BUSY : PPN_ERROR_REFUSED, "%s", text);
    return UPDATE_FAILED;
}
