// SPDX-License-Identifier: ISC
#include "node/pool/options.h"

static const char usage_text[] =
    "usage: ppn-node [--found NETWORK | --seed HOST[:PORT]...] [options]\n\n"
    "The first start needs one of:\n"
    "  --found NETWORK         found a new network on this machine\n"
    "  --admin-key KEY         with --found, on a rented machine: an admin key kept elsewhere\n"
    "  --recovery-key KEY      with --found: a key that can replace lost admin keys (repeatable)\n"
    "  --guest-range RANGE     with --found: IPv4 addresses for the VMs of all members (default:\n"
    "                          a random /15 in 10.0.0.0/8)\n"
    "  --seed HOST[:PORT]      join through a machine that is a member (repeatable)\n"
    "  --token @FILE           join with an invite (it names the seeds), read from a file\n"
    "A later start with the same state directory needs none: the node knows its network.\n\n"
    "  --rejoin                take a new identity and keep the VMs and images; with one of the\n"
    "                          above, to say where it joins then\n\n"
    "  --name NAME             this node's name (default: the host name)\n"
    "  --state-dir DIR         keys, log and VMs (default: /var/lib/ppn)\n"
    "  --socket PATH           where ppn talks to this node (default: /run/ppn/ppn.sock)\n"
    "  --listen [ADDR:]PORT    UDP and TCP port for other machines (default: 51820)\n"
    "  --advertise HOST[:PORT] public address or name others reach this node at (repeatable)\n"
    "  --interface NAME        the mesh interface (default: ppn0)\n"
    "  --mesh MODE             auto, kernel, userspace or plain (plain: labs only, no encryption)\n"
    "  --open PORT             let other members reach this port of this machine, TCP and UDP "
    "(repeatable)\n"
    "  --label KEY=VALUE       a label of this node (repeatable; see also ppn set)\n"
    "  --relay-ports FIRST-LAST  UDP ports of a relay, the first for control (default: "
    "51821-52077)\n"
    "  --relay-tcp PORT|off    TCP port of a relay for nodes in networks without UDP (default: "
    "443)\n"
    "  --relay-rate SIZE       bytes a second that one node may send through (default: 32M; 0: no "
    "limit)\n"
    "  --transfer-rate SIZE    bytes a second for all images and disks sent (default: 0, no "
    "limit)\n"
    "  --memory-reserve SIZE   memory never given to VMs, e.g. 512M\n"
    "  --vcpus-per-cpu N       vCPUs that all VMs together may have for each CPU (default: 4)\n"
    "  --log-level LEVEL       debug, info, warn or error\n"
    "  --config FILE           flat KEY = VALUE lines, the same keys without the dashes\n"
    "                          (default: /etc/ppn/ppn-node.conf if it exists)\n"
    "  --check-config          check the options and the file, then exit\n"
    "  --guard-ports           let only root take this node's ports until the machine restarts,\n"
    "                          then exit; --free-ports undoes it\n"
    "  --help, --version\n";

const char *node_options_usage(void)
{
    return usage_text;
}
