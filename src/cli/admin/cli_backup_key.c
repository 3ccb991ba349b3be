// SPDX-License-Identifier: ISC
#include "cli/admin/cli_backup_key.h"

#include <stdio.h>
#include <stdlib.h>

#include "cli/common/cli_print.h"
#include "lib/base/json.h"
#include "lib/os/os_erase.h"
#include "services/backup/restic/restic_key_file.h"

/* The key is not in ~/.ssh, because `ppn run` puts the public keys from there into VMs. */
void cli_backup_key_path(char path[static PATH_MAX])
{
    const char *home = getenv("HOME");
    (void)snprintf(path, PATH_MAX, "%s/.config/ppn/" RESTIC_KEY_FILE,
                   home != NULL ? home : "/root");
}

void cli_backup_key_erase(struct cli *cli)
{
    char path[PATH_MAX], id[RESTIC_REPOSITORY_KEY_TEXT];
    struct ppn_failure failure;
    cli_backup_key_path(path);
    if (!restic_key_file_id(path, id))
        return;

    json_auto_t *encryption = cli_fetch(cli, "/v1/encryption");
    json_auto_t *answer = cli_flag(encryption, "on") ? cli_fetch(cli, "/v1/backup-places") : NULL;
    if (ppn_json_item(json_object_get(answer, "places"), "ssh_key_id", id) == NULL)
        return;
    if (os_erase_file(path, &failure) != PPN_OK) {
        (void)fprintf(stderr, "ppn %s: %s. It opens a backup destination, so delete it.\n",
                      cli->command->name, failure.text);
        return;
    }

    /* If this fails, the problem stays until the key is replaced. */
    char target[API_TARGET_MAX], *text = NULL;
    (void)snprintf(target, sizeof(target), "/v1/backup-key-files/%s", id);
    (void)!api_client_do(cli_api(cli),
                         &(struct api_client_call){.method = API_DELETE, .target = target}, &text,
                         &(struct api_client_failure){});
    free(text);
}
