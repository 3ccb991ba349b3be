// SPDX-License-Identifier: ISC
#include "services/devices/vpn/core/election.h"

/* Only the server forwards to office PCs, so a machine on their LAN comes first. It must prove that it
 * can serve, or nobody might. Apart from that, the current server keeps its role, because a change
 * interrupts every device. Next come the machines in the office, which can also serve the floating
 * address. */
bool vpn_outranks(struct vpn_candidate other, struct vpn_candidate self)
{
    if (!other.available || (self.has_pcs && !other.has_pcs))
        return false;
    if (other.has_pcs && other.proven && !self.has_pcs)
        return true;
    if (self.is_server)
        return false;
    return other.is_server || (other.in_office && !self.in_office);
}
