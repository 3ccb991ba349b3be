// SPDX-License-Identifier: ISC
#include "vm/host/damage/vm_base_image.h"

#include "vm/host/state/vm_state.h"

enum ppn_error vm_base_image_require(const struct vm_host *host, const struct vm_record *record,
                                     struct ppn_instant since, struct ppn_failure *failure)
{
    if (!record || vm_standalone(record) || !host->hooks.require_image)
        return PPN_OK;
    return host->hooks.require_image(host->context, &record->config.demand.image_hash, since,
                                     failure);
}
