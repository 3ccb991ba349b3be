// SPDX-License-Identifier: ISC
#pragma once

#include "admission/admission.h"

/* How many valid entries give this device less than `operate`. So a node that gets several entries
 * at once can tell that the device lacked that right in between. 0 for an unknown id. */
uint32_t admission_device_demotions(const struct admission *log, const struct ppn_hash *id);
