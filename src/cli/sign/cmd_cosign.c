// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pool/admission/admin/last_signed.h"
#include "pool/admission/admin/partly_signed.h"
#include "pool/admission/explain.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_cosign.h"
#include "cli/sign/cli_effects.h"

/* ppn sign: adds one signature to an entry that keys in several places sign. */

static int read_partly_signed(const char *path, struct partly_signed *partly)
{
    char *text;
    size_t size;
    struct ppn_failure why = {0};
    if (!cli_read_file(path, PARTLY_SIGNED_TEXT_MAX, &text, &size))
        return CLI_FAILED;
    enum ppn_error error = partly_signed_read(ppn_slice(text, size), partly, &why);
    free(text);
    if (error == PPN_OK)
        return CLI_OK;
    (void)fprintf(stderr, "ppn sign: %s: %s\n", path, why.text);
    return CLI_FAILED;
}

/* The author signs last. After that it must not sign another entry with the same number. */
static int hand_in(struct cli *cli, struct cli_admin *admin, const struct partly_signed *partly,
                   const char *path)
{
    static struct admission_made made;
    struct ppn_failure why = {0};
    struct ppn_wall now = {cli_now_ms()};
    partly_signed_made(partly, &made);
    enum ppn_error error = admin_log_add(admin->log, now, admission_made_slice(&made), &why);
    if (error == PPN_OK && admin->author_path != NULL)
        error = last_signed_write(admin->author_path, admission_made_slice(&made), &why);
    if (error != PPN_OK)
        return cli_admin_failed(cli, error, &why);
    json_t *ports = cli_ports_before(cli);
    int code = cli_admin_submit(cli, admission_made_slice(&made));
    if (code == CLI_OK)
        (void)unlink(path);
    if (code == CLI_OK && !cli->json)
        (void)printf("All keys have signed, and the entry is in the log\n");
    cli_ports_name(cli, ports);
    if (code == CLI_OK &&
        admission_record_at(admin->log, admission_entry_count(admin->log) - 1).kind ==
            ADMISSION_REVOKE)
        cli_name_unconfirmed(cli);
    return code;
}

static int sign(struct cli *cli, struct cli_admin *admin, struct partly_signed *partly,
                const char *path)
{
    char what[ADMISSION_TEXT_MAX], author[CLI_COSIGN_NAME_MAX];
    struct admission_key next;
    struct ppn_hash network = admission_network(admin->log);
    struct ppn_failure why = {0};
    if (!ppn_hash_equal(&partly->entry.network, &network)) {
        (void)fprintf(stderr, "ppn sign: %s belongs to another pool\n", path);
        return CLI_REFUSED;
    }
    if (admin_overtaken(admin->log, &partly->entry)) {
        (void)fprintf(stderr, "ppn sign: its author has signed something else since, so this entry "
                              "is no longer valid: prepare it again\n");
        return CLI_REFUSED;
    }
    admission_describe_entry(admin->log, &partly->entry, what);
    cli_cosign_name(admin->log, &partly->entry.author, author);
    (void)fprintf(stderr, "It %s, by %s and %u more\n", what, author, partly->entry.cosigner_count);
    enum ppn_error error = partly_signed_sign(partly, &admin->pairs[0], &why);
    if (error != PPN_OK)
        return cli_admin_failed(cli, error, &why);
    if (!partly_signed_next(partly, &next))
        return hand_in(cli, admin, partly, path);
    return cli_cosign_pass_on(cli, admin->log, partly, path);
}

static struct cli_keys keys;

static int cmd_sign(struct cli *cli)
{
    static struct partly_signed partly;
    struct cli_admin admin = {0};
    if (keys.count > 1)
        return cli_usage(cli, "--key: one at a time");
    int code = read_partly_signed(cli->args[0], &partly);
    if (code == CLI_OK)
        code = cli_admin_open(cli, &keys, &admin);
    if (code == CLI_OK && (admin.authority != NULL || admin.count == 0))
        code = cli_usage(cli, "--key: give a key file on this machine");
    if (code == CLI_OK)
        code = sign(cli, &admin, &partly, cli->args[0]);
    cli_admin_close(&admin);
    return cli_finish(code);
}

static const struct cli_option options[] = {
    {"--key FILE", "sign with this key, which must be one of the entry's listed signers",
     CLI_KEYS(&keys)},
    {0}};

CLI_COMMAND(cli_sign, "sign", "FILE --key FILE",
            "Adds your signature to a log entry that needs several signatures", .run = cmd_sign,
            .options = options, .arguments = {1, 1, ":files"},
            .examples = "ppn sign entry.json --key admin.key\n");
