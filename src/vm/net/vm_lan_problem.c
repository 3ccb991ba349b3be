// SPDX-License-Identifier: ISC
#include "vm/net/vm_lan_problem.h"

#include <stdio.h>

enum { CAUSE_TEXT = 200 };

static void explain_kernel(const struct vm_lan *lan, const struct vm_lan_joint *joint,
                           char cause[static CAUSE_TEXT])
{
    bool lacks_module =
        joint->error == PPN_ERROR_UNSUPPORTED || joint->error == PPN_ERROR_NOT_FOUND;

    if (joint->vlan != 0 && lacks_module)
        (void)snprintf(cause, CAUSE_TEXT,
                       "the kernel cannot load the module 8021q or act_skbedit; restart this "
                       "machine, or move them");
    else
        (void)snprintf(cause, CAUSE_TEXT, "the kernel does not let them use %s (%s)%s", lan->uplink,
                       ppn_error_text(joint->error),
                       joint->vlan != 0 ? "; restart them, or move them" : "");
}

static void explain(const struct vm_lan *lan, const struct vm_lan_joint *joint,
                    char cause[static CAUSE_TEXT])
{
    const char *owners = joint->owners.name;

    switch (joint->obstacle) {
    case VM_LAN_NO_OBSTACLE:
        explain_kernel(lan, joint, cause);
        return;
    case VM_LAN_NO_UPLINK:
        (void)snprintf(cause, CAUSE_TEXT,
                       "this machine has neither Wi-Fi nor a cable to an untagged network; "
                       "connect it, or move them");
        return;
    case VM_LAN_ROUTER:
        return;
    case VM_LAN_WIFI:
        (void)snprintf(cause, CAUSE_TEXT,
                       "Wi-Fi carries no VLANs; connect this machine by cable, or move them");
        return;
    case VM_LAN_UNDECLARED:
        (void)snprintf(cause, CAUSE_TEXT,
                       "it is not among this machine's VLANs; add it if the cable carries it, or "
                       "move them");
        return;
    case VM_LAN_VLAN_DOWN:
        (void)snprintf(cause, CAUSE_TEXT, "its interface %s is down; bring it up, or move them",
                       owners);
        return;
    case VM_LAN_VLAN_TAKEN:
        (void)snprintf(cause, CAUSE_TEXT,
                       "its interface %s is a port of a bridge; take it out, or move them", owners);
        return;
    }
}

void vm_lan_problem(const struct vm_lan *lan, uint32_t slot, char text[static PPN_FAILURE_TEXT_MAX])
{
    const struct vm_lan_joint *joint = &lan->joints[slot];
    char cause[CAUSE_TEXT] = "";
    /* The pool reports an unknown router, with the step that accepts it. */
    if (joint->tap == 0 || joint->own != 0 || joint->obstacle == VM_LAN_ROUTER)
        return;

    explain(lan, joint, cause);
    if (joint->vlan != 0)
        (void)snprintf(text, PPN_FAILURE_TEXT_MAX, "VMs are not on VLAN %u: %s", joint->vlan,
                       cause);
    else
        (void)snprintf(text, PPN_FAILURE_TEXT_MAX, "VMs are not on the LAN: %s", cause);
}
