// SPDX-License-Identifier: ISC
#pragma once

/* Keeps mail passwords off rented machines. */

#include "node/pool/flows.h"

bool node_pool_has_rented(const struct node_pool *pool);
