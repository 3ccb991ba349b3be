// SPDX-License-Identifier: ISC
#include "cli/admin/recover_join.h"

#include <poll.h>
#include <unistd.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "lib/base/name.h"
#include "lib/model/rights.h"
#include "pool/admission/newcomer.h"

enum { CONTACT_WAIT_MS = 120000, POLL_MS = 250 };

int recover_join_prepare(struct cli *local, struct recover_join *join)
{
    int code = CLI_OK;
    json_auto_t *status = cli_call(local, API_GET, "/v1/status", NULL, NULL, &code);
    if (status == NULL)
        return code;

    *join = (struct recover_join){.waits = !cli_in_phase(status, "member"),
                                  .admit.rights = PPN_RIGHTS_OWN};
    if (!cli_parse_hex(cli_text(status, "network_id"), join->network.bytes) ||
        !cli_parse_hex(cli_text(status, "id"), join->admit.node.bytes) ||
        !ppn_text_copy(join->admit.name, sizeof(join->admit.name), cli_text(status, "name")))
        return cli_fail(local, PPN_ERROR_UNREACHABLE, CLI_NO_ADVICE,
                        "this machine has not reached the pool yet (%s). Check the address, and "
                        "try again",
                        cli_text(status, "phase"));
    if (join->waits && geteuid() != 0)
        return cli_fail(local, PPN_ERROR_UNAUTHORIZED, CLI_NO_ADVICE,
                        "admitting this machine needs root; run the command with sudo");
    if (join->waits)
        (void)fputs("This admits this machine as your own. If it is rented, press Ctrl-C: its "
                    "provider could read the recovery phrase.\n",
                    stderr);
    return CLI_OK;
}

int recover_join_check(struct cli *local, const struct recover_join *join,
                       const struct admission *log)
{
    if (admission_membership(log, &join->admit.node) == ADMISSION_REVOKED)
        return cli_fail(local, PPN_ERROR_REFUSED, PPN_NEXT(REJOIN),
                        "this machine was revoked; first give it a new identity: {next}");
    if ((admission_rights_before(log, &join->admit.node) & PPN_RIGHT_RENTED) != 0)
        return cli_fail(local, PPN_ERROR_REFUSED, CLI_NO_ADVICE,
                        "this machine was admitted as rented, so it must not store an admin key; "
                        "use one of your own machines");

    /* The failover from a lost machine finds it by its name. */
    if (admission_member_by_id(log, &join->admit.node) == nullptr &&
        admission_member_by_name(log, join->admit.name) != nullptr)
        return cli_fail(local, PPN_ERROR_REFUSED, CLI_NO_ADVICE,
                        "the pool already has a machine named %s; set up this one again with "
                        "another name",
                        join->admit.name);

    struct ppn_failure why = {};
    enum ppn_error error = admission_check_name(log, &join->admit.node, join->admit.name, &why);
    return error == PPN_OK ? CLI_OK : cli_admin_failed(local, error, &why);
}

static int sign_admission(struct cli *local, struct cli *remote, const struct recover_join *join)
{
    int code = CLI_OK;
    json_auto_t *status = cli_call(local, API_GET, "/v1/status", NULL, NULL, &code);
    if (status == NULL)
        return code;

    const struct cli_keys keys = {.count = 1, .paths = {cli_text(status, "admin_key_file")}};
    struct cli_admin admin;
    code = cli_admin_open(remote, &keys, &admin);
    if (code == CLI_OK && admission_member_by_id(admin.log, &join->admit.node) == NULL) {
        struct admission_entry entry = {.kind = ADMISSION_ADMIT, .as.admit = join->admit};
        entry.as.admit.replaces = admission_replaced(admin.log, &join->admit.node);
        code = cli_admin_sign(remote, &admin, &entry);
    }
    cli_admin_close(&admin);
    return code;
}

static bool is_in_contact(struct cli *local)
{
    json_auto_t *status = cli_fetch(local, "/v1/status");
    return cli_in_phase(status, "member") && cli_number(status, "nodes_alive", 0) > 1;
}

int recover_join_admit(struct cli *local, struct cli *remote, const struct recover_join *join)
{
    int code = sign_admission(local, remote, join);
    if (code != CLI_OK)
        return code;

    for (int waited_ms = 0; !is_in_contact(local); waited_ms += POLL_MS) {
        if (waited_ms >= CONTACT_WAIT_MS)
            return cli_fail(local, PPN_ERROR_TIMEOUT, PPN_NEXT(DOCTOR),
                            "this machine is admitted, but has no contact with the pool yet. It "
                            "keeps trying; see {next}");
        (void)poll(nullptr, 0, POLL_MS);
    }
    if (!local->json)
        (void)printf("This machine, %s, is now a member and has the admin key.\n",
                     join->admit.name);
    return CLI_OK;
}
