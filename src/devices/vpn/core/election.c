// SPDX-License-Identifier: ISC
#include "devices/vpn/core/election.h"

/* The server keeps its role, because a change interrupts every device. After it comes the office,
 * whose machines can also serve the floating address. */
bool vpn_outranks(struct vpn_candidate other, struct vpn_candidate self)
{
    if (!other.available || self.is_server)
        return false;
    return other.is_server || (other.in_office && !self.in_office);
}
