// SPDX-License-Identifier: ISC
#include "cli/setup/rented_first.h"

#include <stdio.h>

#include "cli/common/cli_print.h"
#include "cli/setup/ask.h"
#include "lib/host/facts.h"
#include "lib/model/endpoint.h"
#include "lib/os/os_net.h"
#include "lib/os/os_public.h"

/* IPv6 is ignored, because machines at home have public IPv6 addresses too. */
static bool has_public_address(void)
{
    struct os_net_addresses own;
    if (os_net_addresses(&own, nullptr) != PPN_OK)
        return false;

    for (uint32_t i = 0; i < own.count; i++) {
        const struct os_net_address *one = &own.list[i];
        if (one->up && !one->loopback && ppn_address_is_ipv4(one->address) &&
            os_address_is_public(one->address))
            return true;
    }
    return false;
}

int setup_rented_first(bool may_ask)
{
    char cloud[PPN_CLOUD_MAX + 1];
    host_cloud("", has_public_address(), cloud);
    if (cloud[0] == '\0')
        return CLI_OK;

    /* PPN OS shows only the last three lines of a setup that has failed at boot. */
    (void)fprintf(stderr,
                  "This machine appears to be rented (%s). Its provider could read the new pool's "
                  "admin key and recovery phrase, and take control of all machines and VMs.\n"
                  "To keep both on a machine of your own, follow \"A rented machine comes first\" "
                  "in the manual (/usr/share/doc/ppn/manual/sites.md).\n",
                  cloud);
    if (may_ask && setup_ask_yes("Trust this machine, and create the pool here anyway? [y/N] "))
        return CLI_OK;

    (void)fprintf(stderr, "ppn setup: nothing was changed%s\n",
                  may_ask ? "" : ". If you trust this machine, for example for a trial, add --own");
    return CLI_FAILED;
}
