// SPDX-License-Identifier: ISC
#include "cli/setup/next_steps.h"

#include <glob.h>
#include <string.h>

#include "cli/common/cli_print.h"
#include "cli/setup/program.h"
#include "cli/setup/settings.h"
#include "lib/host/os_release.h"
#include "lib/host/prerequisites.h"
#include "lib/input/address.h"
#include "lib/input/text.h"

enum { WAIT_MS = 20000, POLL_MS = 200, ADDRESS_MAX = INPUT_HOST_MAX + 16 };

FILE *setup_out(const struct cli *cli)
{
    return cli->json ? stderr : stdout;
}

/* Leaves `text` alone if the file does not have the key. */
static void copy_setting(struct ppn_slice file, const char *key, char text[static ADDRESS_MAX])
{
    struct input_setting setting;
    if (setup_find(file, key, &setting))
        (void)input_copy(text, ADDRESS_MAX, setting.value);
}

static void founder_steps(FILE *out, const json_t *status, struct ppn_slice file)
{
    const json_t *first = json_array_get(json_object_get(status, "endpoints"), 0);
    const char *host = first != NULL ? cli_text(first, "address") : "ADDRESS";
    long long port = cli_number(first, "port", PPN_PORT_PUBLIC);
    bool six = strchr(host, ':') != NULL;
    char address[ADDRESS_MAX];
    struct input_setting key;
    if (port == PPN_PORT_PUBLIC)
        (void)ppn_text_copy(address, sizeof(address), host);
    else
        (void)snprintf(address, sizeof(address), "%s%s%s:%lld", six ? "[" : "", host,
                       six ? "]" : "", port);
    copy_setting(file, "advertise", address);
    if (setup_find(file, "admin-key", &key)) {
        (void)fprintf(
            out,
            "Next, on every other machine:  sudo ppn setup seed=%s\n"
            "Then, on the computer with the key file: ppn --node %s --key FILE joins\n"
            "To admit a machine, repeat that command with \"admit NAME\" instead of \"joins\".\n",
            address, address);
        return;
    }
    (void)fputs(host_runs_vms() ? "Run a VM:                      sudo ppn run debian-13\n"
                                : "This machine runs no VMs, so the pool also needs a PC.\n",
                out);
    (void)fprintf(out,
                  "Add a machine over SSH:        sudo ppn enroll USER@HOST\n"
                  "Or, on the other machine:      sudo ppn setup seed=%s\n"
                  "and then here:                 sudo ppn joins; sudo ppn admit NAME\n",
                  address);
}

static void print_steps(FILE *out, const json_t *status, struct ppn_slice file)
{
    char seed[ADDRESS_MAX] = "";
    struct input_setting found;
    copy_setting(file, "seed", seed);
    if (cli_in_phase(status, "member") && setup_find(file, "found", &found))
        founder_steps(out, status, file);
    else if (cli_in_phase(status, "member"))
        (void)fputs("This machine is a member. Next:  sudo ppn nodes\n", out);
    else if (cli_in_phase(status, "waiting"))
        (void)fprintf(out,
                      "Next, on the first machine:  sudo ppn joins\n"
                      "If it shows the same words:  sudo ppn admit %s\n"
                      "For a rented machine, add --rented.\n"
                      "If the admin key is in a file, run both with \"ppn --node %s --key FILE\", "
                      "on any machine\n"
                      "If all your own machines are lost, see \"Only a rented machine is left\" in "
                      "/usr/share/doc/ppn/manual/recovery.md\n",
                      cli_text(status, "name"), seed[0] != '\0' ? seed : "HOST");
    else if (cli_in_phase(status, "joining"))
        (void)fprintf(
            out,
            "%s does not answer yet. If PPN is not set up there, continue with the next step:\n"
            "this machine keeps asking automatically.\n",
            seed[0] != '\0' ? seed : "The machine that created the invite");
    else
        (void)fputs("Not a member yet; the line \"phase\" says why. To correct a setting: sudo ppn "
                    "setup KEY=VALUE\n",
                    out);
}

void setup_next_steps(struct cli *cli, struct ppn_slice file)
{
    json_t *status = cli_fetch(cli, "/v1/status");
    glob_t lids;
    for (int64_t end_ms = setup_clock_ms() + WAIT_MS; setup_clock_ms() < end_ms;) {
        if (cli_in_phase(status, "member") || cli_in_phase(status, "waiting") ||
            cli_in_phase(status, "refused") || cli_in_phase(status, "revoked"))
            break;
        json_decref(status);
        setup_pause_ms(POLL_MS);
        status = cli_fetch(cli, "/v1/status");
    }
    (void)fputc('\n', setup_out(cli));
    (void)cli_status.run(cli);
    (void)fputc('\n', setup_out(cli));
    if (host_runs_os()) { /* its screen shows the next steps */
        json_decref(status);
        return;
    }
    print_steps(setup_out(cli), status, file);
    json_decref(status);
    if (glob("/proc/acpi/button/lid/*", 0, NULL, &lids) == 0)
        (void)fputs("On mains power, and on battery while it runs VMs, this laptop stays awake "
                    "with its lid closed (/usr/share/doc/ppn/manual/run-vms.md).\n",
                    setup_out(cli));
    globfree(&lids);
}

void setup_first_steps(const struct cli *cli)
{
    (void)fputs("This machine is not in a pool yet. Run one of these commands:\n"
                "  sudo ppn setup found=office    the first machine\n"
                "  sudo ppn setup seed=HOST       every other one: it waits to be admitted\n"
                "  sudo ppn setup token=@FILE     the same with an invite, without waiting\n",
                setup_out(cli));
}
