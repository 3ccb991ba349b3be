// SPDX-License-Identifier: ISC
#pragma once

/* Decides which members compete to bind the VPN at the relay, which accepts only one of them.
 * Pure. */

struct vpn_candidate {
    bool available; /* the member is alive, and may serve through the relay */
    bool is_server, in_office;
    bool has_pcs; /* it has found an office PC on its LAN */
    bool proven;  /* it has found one, is ready to serve, and the relay answers it */
};

/* A member binds if it is available, and no other member outranks it. */
bool vpn_outranks(struct vpn_candidate other, struct vpn_candidate self);
