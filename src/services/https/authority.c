// SPDX-License-Identifier: ISC
#include "services/https/authority.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/os_process.h"
#include "node/membership/time.h"
#include "node/pool/shared_settings.h"

enum { CERTIFY_TIMEOUT_S = 60, ANSWER_MAX = 16 * 1024 };

bool https_is_on(const struct node_flows *flows)
{
    struct node_shared_entry entry;
    uint32_t cursor = 0;
    return node_shared_next(flows->shared, HTTPS_AUTHORITY_SETTING, &cursor, &entry);
}

const json_t *https_authority(const struct node_flows *flows)
{
    return node_shared_trusted(flows->pool, &flows->pool->identity.id)
               ? node_shared_get(flows->shared, HTTPS_AUTHORITY_SETTING)
               : NULL;
}

bool https_allows_http(const struct node_flows *flows)
{
    const json_t *setting = node_shared_get(flows->shared, HTTPS_PAGE_SETTING);
    return !json_is_false(json_object_get(setting, "http"));
}

enum ppn_error https_certify(const struct node_flows *flows, json_t *order,
                             os_child_exit_fn *on_exit, void *context, struct os_child **child,
                             struct ppn_failure *failure)
{
    char program[OS_PROGRAM_MAX];
    (void)json_object_set_new(order, "now_unix_s",
                              json_integer(node_time_now(flows->time).unix_ms / 1000));
    char *text = json_dumps(order, JSON_COMPACT);
    json_decref(order);
    if (text == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    os_process_helper("ppn-certify", PPN_HELPERS_FROM_SBIN, program);
    const char *const argv[] = {program, NULL};
    const struct os_child_config config = {.argv = argv,
                                           .input = ppn_slice(text, strlen(text)),
                                           .output_max = ANSWER_MAX,
                                           .no_new_privileges = true,
                                           .timeout = ppn_seconds(CERTIFY_TIMEOUT_S)};
    enum ppn_error error =
        program[0] != '\0'
            ? os_child_spawn(flows->pool->loop, &config, on_exit, context, child, failure)
            : ppn_fail(failure, PPN_ERROR_NOT_FOUND, "ppn-certify is missing; reinstall PPN");
    sodium_memzero(text, strlen(text));
    free(text);
    return error;
}

enum ppn_error https_create_authority(const struct node_flows *flows, os_child_exit_fn *on_exit,
                                      void *context, struct os_child **child,
                                      struct ppn_failure *failure)
{
    return https_certify(flows, json_pack("{ss}", "pool", flows->pool->network_name), on_exit,
                         context, child, failure);
}

json_t *https_certified(const struct os_child_result *result, struct ppn_failure *failure)
{
    const char *cause = result->err.size > 0 ? (const char *)result->err.data : result->text;
    json_t *answer = os_child_ok(result)
                         ? json_loadb((const char *)result->out.data, result->out.size, 0, NULL)
                         : NULL;
    if (answer == NULL)
        (void)ppn_fail(failure, PPN_ERROR_IO, "ppn-certify failed: %.*s", (int)strcspn(cause, "\n"),
                       cause);
    return answer;
}
