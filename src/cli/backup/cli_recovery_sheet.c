// SPDX-License-Identifier: ISC
/* Prints the recovery sheet, which has everything that is needed to restore from a repository. */

#include <stdlib.h>
#include <string.h>

#include "cli/backup/cli_repository.h"
#include "cli/common/cli_print.h"
#include "lib/input/secret.h"

static void print_field(FILE *out, const char *name, const char *value)
{
    char text[RESTIC_SECRET_MAX + 1];
    (void)ppn_text_copy(text, sizeof(text), value);
    cli_clean(text);
    if (text[0] != '\0')
        (void)fprintf(out, "  %-11s %s\n", name, text);
}

/* PPN 0.3.0 kept a byte order mark or blanks in a password, and plain restic needs them too. */
static void print_password(FILE *out, const json_t *password)
{
    char text[RESTIC_SECRET_MAX + 1] = "";
    if (json_is_string(password))
        (void)ppn_text_copy(text, sizeof(text), json_string_value(password));
    char *exact =
        input_secret_trim(text) ? json_dumps(password, JSON_ENCODE_ANY | JSON_ENSURE_ASCII) : NULL;
    print_field(out, "Password", text);
    if (exact != NULL)
        (void)fprintf(out, "  %-11s %s, in JSON, with its invisible characters\n", "Exactly",
                      exact);
    free(exact);
}

/* Escapes text for use between the single quotes of a shell. */
static void escape(const char *text, char escaped[static 4 * RESTIC_LOCATION_MAX + 1])
{
    for (*escaped = '\0'; *text != '\0'; text++)
        escaped = stpcpy(escaped, *text == '\'' ? "'\\''" : (char[]){*text, '\0'});
}

static void print_sheet(FILE *out, const json_t *page, const struct restic_location *location)
{
    char where[4 * RESTIC_LOCATION_MAX + 1];
    bool has_ca = cli_text(page, "ca")[0] != '\0';
    static const char *const needs[] = {
        [RESTIC_FOLDER] =
            "Mount the disk on that machine. If its path has changed, use the new path.",
        [RESTIC_SFTP] = "You need your own login to that server.",
        [RESTIC_SMB] = "It also asks for a user of the share.",
        [RESTIC_S3] = "It also asks for the key ID and the secret key."};
    escape(location->kind == RESTIC_FOLDER ? location->path : location->text, where);
    (void)fputs("==== PPN backups: print this page, and keep it in another building ====\n\n", out);
    print_field(out, "Pool", cli_text(page, "pool"));
    (void)fprintf(out, "  %-11s %.32s\n", "Pool ID", cli_text(page, "pool_id"));
    print_field(out, "Addresses", cli_text(page, "guest_range"));
    print_field(out, "Destination", location->text);
    print_password(out, json_object_get(page, "password"));
    print_field(out, "Key id", cli_text(page, "s3_key_id"));
    print_field(out, "Secret key", cli_text(page, "s3_secret"));
    print_field(out, "Region", cli_text(page, "s3_region"));
    (void)fprintf(
        out,
        "\nOnly the password, or the pool's recovery phrase, opens these backups.\n"
        "Anyone who has the backups and either secret can read all your VMs.\n\n"
        "To restore all VMs, install PPN and restic on any machine, and run:\n\n"
        "  sudo ppn setup found=%s guest-range=%s\n"
        "  sudo ppn restore --all --from '%s'%s\n\n"
        "It asks for the password. %s%s\n\n"
        "Encrypted VMs and keys also need this pool's recovery phrase, which is not\n"
        "printed here. Turn on encryption in ppn setup. Before you restore, run\n"
        "sudo ppn unlock --recovery-phrase, and enter that phrase.\n\n"
        "Without PPN: this is a restic repository, and each snapshot with the tag\n"
        "\"complete\" is one VM. Its file disk/*/N.* is the Nth MiB of the raw disk; all\n"
        "other MiB are zeros. manifest.json has the disk's size. If it lists\n"
        "data_disk_offsets, that image also holds a data disk at each offset.\n\n"
        "==== ppn backups --recovery-sheet prints it again ====\n",
        cli_text(page, "pool"), cli_text(page, "guest_range"), where, has_ca ? " --ca FILE" : "",
        strstr(location->path, "/media/ppn-usb/") != NULL ? "Plug the disk into that machine first."
                                                          : needs[location->kind],
        has_ca ? "\nFILE is the certificate of the server." : "");
}

int cli_repository_print_sheet(struct cli *cli, const char *location, FILE *out)
{
    char key[RESTIC_REPOSITORY_KEY_TEXT], target[128];
    struct restic_location parsed;
    struct ppn_failure failure;
    int code = CLI_OK;
    if (restic_location_parse(location, "", &parsed, &failure) != PPN_OK)
        return cli_admin_failed(cli, failure.code, &failure);
    restic_repository_key(parsed.text, key);
    (void)snprintf(target, sizeof(target), "/v1/backup-places/%s/page", key);
    json_auto_t *page = cli_call(cli, API_POST, target, NULL, NULL, &code);
    if (page != NULL && cli->json && out == stdout)
        cli_print_json(json_incref(page));
    else if (page != NULL)
        print_sheet(out, page, &parsed);
    return code;
}
