// SPDX-License-Identifier: ISC
#include "vm/net/vm_lan_probe.h"

#include "lib/base/slice.h"

void vm_lan_probe_guest(struct vm_lan_probe *probe, uint32_t address)
{
    /* The current address is kept for as long as the guest answers on it, so a guest with several
     * addresses does not switch between them. */
    if (address == probe->address)
        probe->guest_silent = 0;
    else if (probe->address == 0 || probe->guest_silent > VM_LAN_SEARCH_ROUNDS)
        *probe = (struct vm_lan_probe){.address = address,
                                       .expected = address,
                                       .announcements = VM_LAN_ANNOUNCEMENTS,
                                       .witness = probe->witness};
}

void vm_lan_probe_reply(struct vm_lan_probe *probe)
{
    probe->reached = probe->address != 0;
    probe->lan_silent = 0;
}

/* The first witness is usually the router, so it is kept for as long as it answers. */
void vm_lan_probe_witness(struct vm_lan_probe *probe, uint32_t address)
{
    if (!probe->reached || probe->lan_silent > VM_LAN_ASK_ROUNDS)
        probe->witness = address;
}

/* The old address remains the expected one, and the silence continues to count. */
void vm_lan_probe_drop(struct vm_lan_probe *probe)
{
    *probe = (struct vm_lan_probe){.expected = probe->expected,
                                   .guest_silent = probe->guest_silent,
                                   .witness = probe->witness};
}

struct vm_lan_round vm_lan_probe_round(struct vm_lan_probe *probe)
{
    /* A silent guest may be running elsewhere by now, so nothing is sent on its behalf. */
    bool answers = probe->address != 0 && probe->guest_silent == 0;
    struct vm_lan_round round = {.search = ++probe->guest_silent > VM_LAN_SEARCH_ROUNDS};

    if (probe->guest_silent > VM_LAN_SILENT_ROUNDS)
        vm_lan_probe_drop(probe);
    if (!answers)
        return round;

    /* The LAN is asked in every round until it first replies, and from then on only after
     * VM_LAN_ASK_ROUNDS without a reply. */
    round.announce = probe->announcements > 0;
    probe->announcements -= round.announce;
    round.ask_lan = ++probe->lan_silent >= VM_LAN_ASK_ROUNDS || !probe->reached;
    round.search_witness = probe->lan_silent >= VM_LAN_ASK_ROUNDS + VM_LAN_SEARCH_ROUNDS;
    return round;
}

struct ppn_lan_status vm_lan_probe_status(const struct vm_lan_probe *probe)
{
    struct ppn_lan_status status = {.state = probe->reached ? PPN_LAN_OK : PPN_LAN_UNKNOWN};
    struct ppn_writer address = ppn_writer(status.address, sizeof(status.address));
    ppn_write_u32(&address, probe->address);

    /* A silent guest is reported first, because the LAN is not asked while the guest is silent. */
    if (probe->guest_silent > VM_LAN_NO_ADDRESS_ROUNDS)
        status.state = PPN_LAN_NO_ADDRESS;
    else if (probe->lan_silent >= VM_LAN_ASK_ROUNDS + VM_LAN_SILENT_ROUNDS)
        status.state = PPN_LAN_UNREACHABLE;
    return status;
}

bool vm_lan_probe_is_plausible(uint32_t address)
{
    enum { LOOPBACK = 127, MULTICAST = 224, LINK_LOCAL = 169 << 8 | 254 };
    uint32_t first = address >> 24;

    return first != 0 && first != LOOPBACK && first < MULTICAST && address >> 16 != LINK_LOCAL;
}

uint32_t vm_lan_probe_near(uint32_t address, uint32_t step)
{
    return address ^ step % VM_LAN_NEAR_ADDRESSES;
}
