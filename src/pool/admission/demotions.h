// SPDX-License-Identifier: ISC
#pragma once

#include "pool/admission/admission.h"

/* Counts the valid entries that give this device less than `operate`. From this count, a node that
 * receives several entries at once can detect that the device was without that permission in
 * between. Returns 0 for an unknown id. */
uint32_t admission_device_demotions(const struct admission *log, const struct ppn_hash *id);
