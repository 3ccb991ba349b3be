// SPDX-License-Identifier: ISC
#pragma once

#include "pool/shared/shared_rules.h"

/* Every shared setting, with the rules for merging its concurrent changes. */
extern const struct shared_kind node_shared_kinds[];
