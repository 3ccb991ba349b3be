// SPDX-License-Identifier: ISC
#include "services/devices/vpn/core/election.h"

/* The current server keeps its role, because a change interrupts every device. Next come the
 * machines in the office, which can also serve the floating address. */
bool vpn_outranks(struct vpn_candidate other, struct vpn_candidate self)
{
    if (!other.available || self.is_server)
        return false;
    return other.is_server || (other.in_office && !self.in_office);
}
