// SPDX-License-Identifier: ISC
#include "cli/sign/cli_admin.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pool/admission/admin/admin_key.h"
#include "pool/admission/admin/last_signed.h"
#include "lib/base/assert.h"
#include "lib/base/name.h"
#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"
#include "cli/sign/cli_authority.h"
#include "cli/sign/cli_cosign.h"
#include "cli/sign/cli_tunnel.h"

struct collecting {
    uint8_t *bytes;
    size_t size, capacity;
    bool failed;
};

static bool on_bytes(void *context, struct ppn_slice bytes)
{
    struct collecting *log = context;
    if (bytes.size > ADMIN_EXPORT_MAX - log->size)
        return false;
    if (bytes.size > log->capacity - log->size) {
        size_t capacity = log->capacity * 2 + bytes.size + 4096;
        uint8_t *grown = realloc(log->bytes, capacity);
        log->failed = grown == NULL;
        if (grown == NULL)
            return false;
        log->bytes = grown;
        log->capacity = capacity;
    }
    memcpy(log->bytes + log->size, bytes.data, bytes.size);
    log->size += bytes.size;
    return true;
}

static struct ppn_wall wall_now(void)
{
    return (struct ppn_wall){cli_now_ms()};
}

bool cli_signs_here(const struct cli *cli, const struct cli_keys *keys)
{
    return keys->count > 0 || cli->tunnel != NULL;
}

int cli_own_key(struct cli *cli)
{
    int code = CLI_OK;
    json_decref(cli_call(cli, API_POST, cli->force ? "/v1/log/latest?force=1" : "/v1/log/latest",
                         NULL, NULL, &code));
    return code;
}

int cli_take_admin_key(const struct cli_arg *arg)
{
    struct cli_keys *keys = arg->option->keys;
    if (keys->count == CLI_KEYS_MAX)
        return cli_usage(arg->cli, "--key: at most %d keys sign one entry", CLI_KEYS_MAX);
    keys->paths[keys->count++] = arg->value;
    return CLI_OK;
}

int cli_take_force(const struct cli_arg *arg)
{
    arg->cli->force = true;
    return CLI_OK;
}

/* Fetches the network id that the node claims. The log is later checked against it. */
static int fetch_status(struct cli *cli, struct ppn_hash *network, char path[static CLI_PATH_MAX])
{
    json_auto_t *status = NULL;
    bool json = cli->json;
    cli->json = false;
    int code = cli_simple(cli, API_GET, "/v1/status", NULL, &status);
    cli->json = json;
    if (status == NULL)
        return code;
    *network = (struct ppn_hash){0};
    (void)cli_parse_hex(cli_text(status, "network_id"), network->bytes);
    if (!ppn_text_copy(path, CLI_PATH_MAX, cli_text(status, "admin_key_file")))
        path[0] = '\0';
    return CLI_OK;
}

/* A remote node must be a member in the log that it sent. That log must belong to the network that
 * the node named in the handshake. */
static int check_far(struct cli *cli, struct admission **log)
{
    struct ppn_failure why = {0};
    enum ppn_error error = cli->tunnel != NULL ? cli_tunnel_check(cli->tunnel, *log, &why) : PPN_OK;
    if (error == PPN_OK)
        return CLI_OK;
    admission_free(*log);
    *log = NULL;
    return cli_admin_failed(cli, error, &why);
}

/* *broken: the log came, and does not verify. */
static int fetch_log(struct cli *cli, const struct ppn_hash *network, struct admission **log,
                     bool *broken)
{
    struct api_client_failure failure;
    struct ppn_failure why = {0};
    struct collecting collected = {0};
    struct api_client_call call = {
        .method = API_GET, .target = "/v1/log/export", .context = &collected, .on_bytes = on_bytes};
    enum ppn_error error = api_client_do(cli_api(cli), &call, NULL, &failure);
    if (error != PPN_OK) {
        free(collected.bytes);
        return cli_failed(cli, &failure);
    }
    error =
        admin_log_read(ppn_slice(collected.bytes, collected.size), network, wall_now(), log, &why);
    free(collected.bytes);
    *broken = error != PPN_OK && error != PPN_ERROR_NO_MEMORY;
    return error == PPN_OK ? check_far(cli, log) : cli_admin_failed(cli, error, &why);
}

static int open_key(struct cli *cli, struct cli_admin *admin, const char *path)
{
    struct ppn_failure why = {0};
    struct admission_keypair *pair = &admin->pairs[admin->count];
    if (strncmp(path, "vm:", 3) == 0)
        return cli_authority_use(cli, admin, path + 3);
    if (strncmp(path, "at:", 3) == 0) {
        if (admin->count == 0 || !cli_parse_key(path + 3, &admin->away[admin->away_count]))
            return cli_usage(cli, "--key at:KEY: KEY is the 64 digits of a key on another machine; "
                                  "give --key FILE first");
        admin->away_count++;
        return CLI_OK;
    }
    enum ppn_error error = PPN_OK;
    if (cli->node_key != NULL && strcmp(path, cli->node_key) == 0)
        *pair = *cli_tunnel_pair(cli->tunnel); /* the passphrase was asked for already */
    else
        error = admin_key_read(path, cli_ask_passphrase, NULL, pair, &why);
    if (error != PPN_OK)
        return cli_admin_failed(cli, error, &why);
    const struct admission_admin *known = admission_admin_by_key(admin->log, &pair->key);
    if (known == NULL || !known->live) {
        char print[PPN_FINGERPRINT_TEXT];
        struct ppn_node_id id = admission_key_node(&pair->key);
        ppn_fingerprint(&id, print);
        admission_keypair_wipe(pair);
        (void)cli_fail(cli, PPN_ERROR_UNAUTHORIZED, PPN_NEXT(LIST_ADMINS),
                       "the key in %s (%s) is %s of this pool; see {next}", path, print,
                       known == NULL ? "not an admin" : "no longer an admin");
        return CLI_REFUSED;
    }
    admin->signers[admin->count++] = admission_keypair_signer(pair);
    return CLI_OK;
}

int cli_admin_open_log(struct cli *cli, struct cli_admin *admin)
{
    char path[CLI_PATH_MAX];
    struct ppn_hash network;
    *admin = (struct cli_admin){0};
    int code = fetch_status(cli, &network, path);
    return code == CLI_OK ? fetch_log(cli, &network, &admin->log, &admin->broken) : code;
}

/* Submits the last entry that the key signed, if this node lacks it. The node's own key needs no
 * such record, because it signs directly into the node's log. */
static int settle_last(struct cli *cli, struct cli_admin *admin)
{
    uint8_t bytes[ADMISSION_ENVELOPE_MAX];
    struct ppn_failure why = {0};
    size_t size;
    int lock;
    enum ppn_error error = last_signed_lock(admin->author_path, &lock, &why);
    if (error != PPN_OK)
        return cli_admin_failed(cli, error, &why);
    admin->lock = lock + 1;
    error = last_signed_read(admin->author_path, bytes, &size, &why);
    if (error != PPN_OK)
        return error == PPN_ERROR_NOT_FOUND ? CLI_OK : cli_admin_failed(cli, error, &why);
    switch (last_signed_settle(admin->log, wall_now(), ppn_slice(bytes, size))) {
    case LAST_SIGNED_SETTLED:
        return CLI_OK;
    case LAST_SIGNED_MISSING:
        /* A revoked machine can hide its revocation, but the last entry of this key may be that
         * revocation. */
        if (check_far(cli, &admin->log) != CLI_OK)
            return CLI_REFUSED;
        (void)fprintf(stderr, "ppn %s: first sending the entry that this key signed before\n",
                      cli->command->name);
        return cli_admin_submit(cli, ppn_slice(bytes, size));
    case LAST_SIGNED_BEHIND:
        (void)fprintf(stderr,
                      "ppn %s: this machine has not yet received the last entry that the key in %s "
                      "signed. If the key signed here now, it would contradict itself. Use another "
                      "machine, or try again later\n",
                      cli->command->name, admin->author_path);
        return CLI_REFUSED;
    }
    PPN_UNREACHABLE();
}

int cli_admin_open(struct cli *cli, const struct cli_keys *keys, struct cli_admin *admin)
{
    int code = CLI_OK;
    char path[CLI_PATH_MAX];
    struct ppn_hash network;
    const struct cli_keys far = {.count = 1, .paths = {cli->node_key}};
    if (keys->count == 0 && cli->tunnel != NULL)
        keys = &far;
    *admin = (struct cli_admin){0};
    if (keys->count == 0)
        code = cli_own_key(cli);
    if (code == CLI_OK)
        code = fetch_status(cli, &network, path);
    if (code == CLI_OK)
        code = fetch_log(cli, &network, &admin->log, &admin->broken);
    if (code != CLI_OK)
        return code;
    if (keys->count == 0 && path[0] == '\0') {
        (void)fprintf(stderr,
                      "ppn %s: this machine holds no admin key. Run this on the machine that has "
                      "it, usually the first one; or on the computer with the key file: ppn --node "
                      "HOST --key FILE COMMAND. Never copy that file to a rented machine.\n",
                      cli->command->name);
        return CLI_REFUSED;
    }
    if (keys->count == 0)
        return open_key(cli, admin, path);
    for (uint32_t i = 0; code == CLI_OK && i < keys->count; i++)
        code = open_key(cli, admin, keys->paths[i]);
    if (code != CLI_OK || admin->authority != NULL)
        return code;
    admin->author_path = keys->paths[0];
    return settle_last(cli, admin);
}

void cli_admin_close(struct cli_admin *admin)
{
    admission_free(admin->log);
    cli_authority_close(admin->authority);
    if (admin->lock > 0)
        (void)close(admin->lock - 1);
    sodium_memzero(admin, sizeof(*admin));
}

int cli_admin_sign(struct cli *cli, struct cli_admin *admin, struct admission_entry *entry)
{
    struct admission_made made;
    struct ppn_failure why = {0};
    struct admission_authors authors = {admin->signers, admin->count};
    if (admin->authority != NULL)
        return cli_authority_sign(cli, admin, entry);
    if (admin->away_count > 0)
        return cli_cosign_begin(cli, admin, entry);
    enum ppn_error error = admission_make(admin->log, authors, wall_now(), entry, &made, &why);
    if (error == PPN_OK)
        error = admin_log_add(admin->log, wall_now(), admission_made_slice(&made), &why);
    if (error == PPN_OK && admin->author_path != NULL)
        error = last_signed_write(admin->author_path, admission_made_slice(&made), &why);
    return error == PPN_OK ? cli_admin_submit(cli, admission_made_slice(&made))
                           : cli_admin_failed(cli, error, &why);
}
