// SPDX-License-Identifier: ISC
#include "node/api/passkey_check.h"

#include <string.h>

#include "node/api/action.h"
#include "pool/admission/admission.h"

bool node_call_require_passkey(const struct node_call *call)
{
    const struct api_actor actor = api_request_asker(call->request).actor;
    struct node_device device;

    /* A forwarded request was already checked by the machine that forwarded it. */
    if (!api_request_asker(call->request).local || actor.owner || strcmp(actor.via, "device") != 0)
        return true;

    for (uint32_t cursor = 0; node_device_next(call->flows->pool, &cursor, &device);) {
        if (device.may == ADMISSION_MAY_OWNER && strcmp(device.name, actor.who) == 0) {
            api_reply_error(call->request, PPN_ERROR_SIGNATURE,
                            "this needs the passkey of this device, at https://pool.ppn");
            return false;
        }
    }
    return true;
}
