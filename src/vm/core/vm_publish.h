// SPDX-License-Identifier: ISC
#pragma once

#include "lib/model/publication.h"

/* Whether two publications of one VM have the same port on the same node or on the LAN, so that the
 * second replaces the first. A new LAN address replaces the old one. */
bool vm_publication_replaces(const struct ppn_publication *known,
                             const struct ppn_publication *publication);
