// SPDX-License-Identifier: ISC

/* Asks this machine's TPM for quotes. */

#include "lib/attest/ecdsa.h"
#include "lib/base/log.h"
#include "lib/host/os_release.h"
#include "node/keys/keys_internal.h"
#include "node/pool/pool.h"

enum { QUOTE_LIMIT_S = 20 };

void node_keys_read_boot(struct node_keys *keys)
{
    char folder[HOST_PATH_MAX];
    host_os_folder(keys->config.pool->options.socket, folder);
    host_boot_read(folder, &keys->boot);
    keys_attest(keys->core, attest_ecdsa_verify,
                keys->boot.sealable == PPN_SEALABLE_YES ? &keys->boot.measured : NULL);
}

static void end_quote(struct node_keys *keys, struct ppn_slice quote, const char *problem)
{
    if (quote.size == 0 && !keys->told_tpm)
        ppn_log(PPN_LOG_WARN, "keys-no-quote", "text=\"%s\"", problem);
    keys->told_tpm = quote.size == 0;
    keys->quoting = NULL;
    keys_quoted(keys->core, quote, os_now(keys->config.pool->loop));
    node_keys_turn_soon(keys);
}

static void on_quoted(void *context, const struct os_child_result *result)
{
    end_quote(context, os_child_ok(result) ? result->out : ppn_slice("", 0), result->text);
}

void node_keys_quote(struct node_keys *keys, const struct ppn_hash *nonce)
{
    struct host_quote_command command;
    struct ppn_failure failure;
    host_quote_command(&keys->boot, nonce, &command);
    struct os_child_config config = {
        .argv = command.argv, .ends_with_us = true, .timeout = ppn_seconds(QUOTE_LIMIT_S)};
    if (os_child_spawn(keys->config.pool->loop, &config, on_quoted, keys, &keys->quoting,
                       &failure) != PPN_OK)
        end_quote(keys, ppn_slice("", 0), failure.text);
}
