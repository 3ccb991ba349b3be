// SPDX-License-Identifier: ISC
#include "cli/admin/cli_backup_key.h"

#include <stdio.h>
#include <stdlib.h>

#include "backup/restic/restic_repository.h"
#include "base/json.h"
#include "cli/common/cli_print.h"
#include "os/os_erase.h"
#include "os/os_file.h"

/* The key is not in ~/.ssh, because `ppn run` puts the public keys from there into VMs. */
void cli_backup_key_path(char path[static PATH_MAX])
{
    const char *home = getenv("HOME");
    (void)snprintf(path, PATH_MAX, "%s/.config/ppn/backup-ssh-key", home != NULL ? home : "/root");
}

static bool read_id(const char *path, char id[static RESTIC_REPOSITORY_KEY_TEXT])
{
    uint8_t *bytes;
    size_t size;
    if (os_file_read(path, RESTIC_SSH_TEXT_MAX, &bytes, &size, NULL) != PPN_OK)
        return false;

    restic_repository_key((const char *)bytes, id);
    explicit_bzero(bytes, size);
    free(bytes);
    return true;
}

void cli_backup_key_erase(struct cli *cli)
{
    char path[PATH_MAX], id[RESTIC_REPOSITORY_KEY_TEXT];
    struct ppn_failure failure;
    cli_backup_key_path(path);
    if (!read_id(path, id))
        return;

    json_auto_t *encryption = cli_fetch(cli, "/v1/encryption");
    json_auto_t *answer = cli_flag(encryption, "on") ? cli_fetch(cli, "/v1/backup-places") : NULL;
    if (ppn_json_item(json_object_get(answer, "places"), "ssh_key_id", id) != NULL &&
        os_erase_file(path, &failure) != PPN_OK)
        (void)fprintf(stderr, "ppn %s: %s. It opens a backup destination, so delete it.\n",
                      cli->command->name, failure.text);
}
