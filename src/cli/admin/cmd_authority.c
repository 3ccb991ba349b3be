// SPDX-License-Identifier: ISC
#include <sodium.h>
#include <string.h>

#include "lib/base/name.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"
#include "cli/sign/cli_authority.h"

static bool is_zero(const struct admission_key *key)
{
    return sodium_is_zero(key->bytes, sizeof(key->bytes)) == 1;
}

static void print_key(const char *what, const struct admission_key *key)
{
    char print[PPN_FINGERPRINT_TEXT];
    struct ppn_node_id id = admission_key_node(key);
    ppn_fingerprint(&id, print);
    (void)printf("%-9s %s\n", what, is_zero(key) ? "none yet" : print);
}

static int show(struct cli *cli, const char *vm)
{
    struct cli_authority *authority = NULL;
    int code = cli_authority_open(cli, vm, &authority);
    if (code == CLI_OK) {
        print_key("key", cli_authority_key(authority));
        print_key("operator", cli_authority_operator(authority));
    }
    cli_authority_close(authority);
    return code;
}

/* Adds the VM's key with all powers. That key signs a seal. Only then is the founder's key
 * removed. */
static int hand_over(struct cli *cli, struct cli_admin *founder, const char *vm,
                     const struct admission_key *key)
{
    struct admission_key old = founder->pairs[0].key;
    const struct admission_admin *known = admission_admin_by_key(founder->log, key);
    struct admission_entry add = {.kind = ADMISSION_ADMIN_ADD};
    struct admission_entry retire = {.kind = ADMISSION_ADMIN_REMOVE};
    add.as.admin_add.key = *key;
    add.as.admin_add.powers = ADMISSION_POWERS_ALL;
    (void)ppn_text_copy(add.as.admin_add.name, sizeof(add.as.admin_add.name), vm);
    retire.as.admin_remove.key = old;
    (void)ppn_text_copy(retire.as.admin_remove.reason, sizeof(retire.as.admin_remove.reason),
                        "the authority moved into a VM");
    int code = known != NULL && known->live ? CLI_OK : cli_admin_sign(cli, founder, &add);
    return code == CLI_OK ? cli_admin_sign(cli, founder, &retire) : code;
}

/* Another valid root key must exist, so that the pool survives the loss of the VM. */
static bool has_spare(const struct cli_admin *founder, const struct admission_key *vm)
{
    for (uint32_t i = 0; i < admission_admin_count(founder->log); i++) {
        const struct admission_admin *admin = admission_admin_at(founder->log, i);
        if (admin->live && (admin->powers & ADMISSION_POWER_ROOT) != 0 &&
            !admission_key_equal(&admin->key, vm) &&
            !admission_key_equal(&admin->key, &founder->pairs[0].key))
            return true;
    }
    return false;
}

static int move(struct cli *cli, const char *vm, const char *path)
{
    static const struct cli_keys own_key;
    struct admission_key key;
    struct ppn_failure why = {0};
    struct cli_authority *authority = NULL;
    struct cli_admin founder;
    struct ppn_hash network;
    bool locked;
    enum ppn_error error = admin_key_public(path, &key, &locked, &why);
    if (error != PPN_OK)
        return cli_admin_failed(cli, error, &why);
    int code = cli_admin_open(cli, &own_key, &founder);
    if (code == CLI_OK)
        code = cli_authority_open(cli, vm, &authority);
    if (code == CLI_OK && !has_spare(&founder, cli_authority_key(authority))) {
        (void)fprintf(stderr,
                      "ppn authority: if the VM were lost, nobody could admit machines. First "
                      "create a key that you keep elsewhere (ppn key new FILE), and add it: ppn "
                      "admin add spare KEY --may admit,revoke,admin,seal,root\n");
        code = CLI_REFUSED;
    }
    if (code == CLI_OK) {
        network = admission_record_at(founder.log, 0).id;
        code = cli_authority_own(cli, authority, &network, &key);
    }
    if (code == CLI_OK)
        code = hand_over(cli, &founder, vm, cli_authority_key(authority));
    if (code == CLI_OK && !cli->json)
        (void)printf("The authority is now in %s, and accepts requests only from the key in %s:\n"
                     "  ppn admit NAME --key vm:%s:%s\n",
                     vm, path, vm, path);
    cli_authority_close(authority);
    cli_admin_close(&founder);
    return code;
}

static const char *vm, *path;

static int cmd_authority(struct cli *cli)
{
    int left = cli->arg_count;
    if (strcmp(cli->args[0], "show") == 0 && left == 2)
        return cli_finish(show(cli, cli->args[1]));
    if (strcmp(cli->args[0], "move") == 0 && left == 1 && vm != NULL && path != NULL)
        return cli_finish(move(cli, vm, path));
    return cli_usage(cli, "expected show VM, or move --to-vm VM --operator FILE");
}

static const struct cli_option options[] = {
    {"show VM", .complete = "/v1/vms"},
    {"--to-vm VM",
     "move the admin role to this VM, which must run the authority image (tools/image-authority)",
     .text = &vm},
    {"--operator FILE",
     "the key that controls the authority; after the move, sign with --key vm:VM:FILE",
     .text = &path},
    CLI_FORCE_OPTION,
    {0}};

CLI_COMMAND(cli_authority, "authority", "show VM | move --to-vm VM --operator FILE",
            "Moves the admin role into a VM, or shows the keys of such a VM", .run = cmd_authority,
            .options = options, .arguments = {1, 2, "show move"},
            .examples = "ppn authority show vault\n");
