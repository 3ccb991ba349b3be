// SPDX-License-Identifier: ISC
#include "cli/setup/consent.h"

#include <glob.h>
#include <string.h>

#include "cli/setup/ask.h"
#include "cli/setup/next_steps.h"
#include "cli/setup/program.h"
#include "cli/setup/service.h"
#include "lib/host/os_release.h"
#include "lib/os/os_file.h"

/* remote.sh checks the same files. */
#define CHOSEN "/etc/ppn/hardware-chosen"
#define LAPTOP "{/proc/acpi/button/lid/*,/sys/class/power_supply/BAT*}"

static const char changes[] =
    "  - In a power cut, it sleeps or switches off before its battery is empty, and starts again "
    "later.\n"
    "  - Wake-on-LAN is turned on, as is wake-on-AC in its firmware. Charging stops at 80 %.\n"
    "  - Its clock is set to the pool's time if it is wrong and NTP does not answer.\n"
    "  - Its watchdog resets it if it freezes. A laptop's power key only wakes the screen.\n"
    "  - Wi-Fi power saving and e1000e offloading are off, and a network interface that hangs is "
    "reset.\n";

int setup_consent_parse(const struct cli_arg *arg, enum setup_consent *consent)
{
    bool manage = strcmp(arg->value, "manage") == 0;
    if (!manage && strcmp(arg->value, "leave") != 0)
        return cli_usage(arg->cli, "--hardware: manage or leave");
    *consent = manage ? SETUP_CONSENT_MANAGE : SETUP_CONSENT_LEAVE;
    return CLI_OK;
}

int setup_consent_check(enum setup_consent consent)
{
    if (consent == SETUP_CONSENT_UNSAID || (setup_has_systemd() && !host_runs_os()))
        return CLI_OK;
    (void)fprintf(stderr, "ppn setup: --hardware: %s. Nothing was changed.\n",
                  host_runs_os() ? "PPN OS always manages its hardware" : "this needs systemd");
    return CLI_FAILED;
}

enum setup_consent setup_consent_ask(const char *machine)
{
    (void)printf("\n%s is a laptop. PPN can manage its hardware:\n%s", machine, changes);
    return setup_ask_yes("Let PPN do that? [y/N] ") ? SETUP_CONSENT_MANAGE : SETUP_CONSENT_LEAVE;
}

static bool is_undecided_laptop(void)
{
    glob_t parts;
    bool laptop = glob(LAPTOP, GLOB_BRACE, NULL, &parts) == 0;
    globfree(&parts);
    return laptop && !os_file_exists(CHOSEN) && setup_has_systemd() && !host_runs_os();
}

int setup_consent_apply(struct cli *cli, enum setup_consent consent, bool asks)
{
    static struct setup_result result;
    struct ppn_failure failure;
    asks = asks && consent == SETUP_CONSENT_UNSAID && !cli->json && is_undecided_laptop();
    if (asks)
        consent = setup_consent_ask("This machine");
    if (consent == SETUP_CONSENT_UNSAID)
        return CLI_OK;
    bool manage = consent == SETUP_CONSENT_MANAGE;
    struct setup_program systemctl = {.argv = SETUP_ARGV("systemctl", manage ? "enable" : "disable",
                                                         "-q", "--now", "ppn-hardware.target"),
                                      .shows_errors = true};
    if (setup_run(&systemctl, &result) != 0) {
        (void)fputs("ppn setup: --hardware: systemctl has failed; the lines above say why\n",
                    stderr);
        return CLI_FAILED;
    }
    if ((!os_file_exists("/etc/ppn") && os_directory_make("/etc/ppn", 0755, &failure) != PPN_OK) ||
        os_file_replace(CHOSEN, ppn_slice("", 0), 0644, &failure) != PPN_OK)
        (void)fprintf(stderr, "ppn setup: it will ask again, because %s\n", failure.text);
    (void)fprintf(
        setup_out(cli),
        "PPN %s this machine's hardware%s\n%sTo change that: sudo ppn setup --hardware %s\n",
        manage ? "manages" : "does not manage",
        manage ? "." : ". The firmware's settings stay as they are now.",
        manage && !asks ? changes : "", manage ? "leave" : "manage");
    return CLI_OK;
}
