// SPDX-License-Identifier: ISC
#include "cli/admin/device_unlock.h"

#include <poll.h>

#include "cli/common/cli_advice.h"
#include "cli/common/cli_print.h"

/* The pauses between tries add up to the time that a change needs to reach the device's node. They
 * double, because each try adds a line to the history. */
enum { FIRST_PAUSE_MS = 250, LAST_PAUSE_MS = 8000 };

static bool ask(struct cli *cli, const char *id, struct api_client_failure *failure)
{
    char target[API_TARGET_MAX];
    (void)snprintf(target, sizeof(target), "/v1/devices/%s/unlock", id);
    const struct api_client_call call = {.method = API_POST, .target = target};
    for (int pause_ms = FIRST_PAUSE_MS;; pause_ms *= 2) {
        enum ppn_error error = api_client_do(cli_api(cli), &call, NULL, failure);
        if (error != PPN_ERROR_BUSY || pause_ms > LAST_PAUSE_MS)
            return error == PPN_OK;
        (void)poll(NULL, 0, pause_ms);
    }
}

int cli_device_unlock(struct cli *cli, const char *id)
{
    struct api_client_failure failure;
    return ask(cli, id, &failure) ? CLI_OK : cli_failed(cli, &failure);
}

bool cli_device_unlock_or_warn(struct cli *cli, const char *id, const char *name)
{
    struct api_client_failure failure;
    json_t *state = cli_fetch(cli, "/v1/encryption");
    /* With --node, the state cannot be read. */
    bool unknown = state == NULL && cli->node != NULL;
    bool locked = cli_flag(state, "on") && !ask(cli, id, &failure);
    json_decref(state);
    if (unknown)
        (void)fprintf(stderr, "If encryption is on, %s has read-only access for now.\n", name);
    else if (locked)
        cli_advise(cli, stderr, failure.failure.advice, "%s has read-only access for now: %s.",
                   name, failure.failure.text);
    if (unknown || locked)
        cli_advise(
            cli, stderr, PPN_NEXT(UNLOCK_DEVICE, name),
            "To unlock it later, run this on a machine that is on its usual network: {next}");
    return !unknown && !locked;
}

void cli_devices_unlock_or_warn(struct cli *cli)
{
    int code = CLI_OK;
    json_auto_t *answer = cli_call(cli, API_GET, "/v1/devices", NULL, NULL, &code);
    const json_t *devices = json_object_get(answer, "devices");
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const json_t *device = json_array_get(devices, i);
        if (cli_flag(device, "live") &&
            (ppn_json_is(device, "may", "operate") || ppn_json_is(device, "may", "owner") ||
             cli_text(device, "person")[0] != '\0'))
            (void)cli_device_unlock_or_warn(cli, cli_text(device, "id"), cli_text(device, "name"));
    }
}
