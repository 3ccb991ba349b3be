// SPDX-License-Identifier: ISC
#include <string.h>
#include <time.h>

#include "cli/admin/cli_encryption.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_admin.h"

enum { POLL_NS = 250000000 };
enum { TIMEOUT_MS = 16000 /* time for the pool to learn a member's key status */ };

const json_t *cli_encryption_self(const json_t *state)
{
    const json_t *nodes = json_object_get(state, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (cli_flag(json_array_get(nodes, i), "self"))
            return json_array_get(nodes, i);
    return NULL;
}

json_t *cli_encryption_await(struct cli *cli, json_t *state,
                             bool (*settled)(const json_t *state, const char *who), const char *who)
{
    for (int64_t end_ms = cli_now_ms() + TIMEOUT_MS;
         state != NULL && !settled(state, who) && cli_now_ms() < end_ms;) {
        (void)nanosleep(&(struct timespec){.tv_nsec = POLL_NS}, NULL);
        json_decref(state);
        state = cli_fetch(cli, "/v1/encryption");
    }
    return state;
}

/* Collects the hashes of the currently valid recovery keys. */
static uint32_t recovery_hashes(const struct admission *log,
                                struct ppn_hash hashes[static ADMISSION_RECOVERY_MAX])
{
    struct admission_entry entry;
    struct ppn_hash ruling = admission_roots_by(log);
    uint32_t index = 0;
    if (!admission_record_find(log, &ruling, &index))
        return 0;
    admission_record_entry(log, index, &entry);
    bool recovered = entry.kind == ADMISSION_RECOVER;
    memcpy(hashes, recovered ? entry.as.recover.recovery : entry.as.genesis.recovery,
           ADMISSION_RECOVERY_MAX * sizeof(*hashes));
    return recovered ? entry.as.recover.recovery_count : entry.as.genesis.recovery_count;
}

int cli_encryption_recovery_hashes(struct cli *cli,
                                   struct ppn_hash hashes[static ADMISSION_RECOVERY_MAX],
                                   uint32_t *count)
{
    struct cli_admin admin;
    int code = cli_admin_open_log(cli, &admin);
    *count = code == CLI_OK ? recovery_hashes(admin.log, hashes) : 0;
    cli_admin_close(&admin);
    return code;
}
