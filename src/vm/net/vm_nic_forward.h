// SPDX-License-Identifier: ISC
#pragma once

/* Finds the rules of other firewalls that block the traffic of VMs. */

#include <stddef.h>

/* Whether other rules in the output of `nft list ruleset` drop the forwarded packets or DNS queries
 * of VMs, over IPv4 or IPv6. If so, `text` names the firewall and the rule to add. Pure. */
bool vm_nic_forward_problem(const char *ruleset, char *text, size_t capacity);

/* Writes the nft commands that let the packets of VMs pass Docker's firewall, in the chain
 * DOCKER-USER. Returns false if no rule is missing. Pure. */
enum { VM_NIC_DOCKER_TEXT = 512 };
bool vm_nic_docker_rules(const char *ruleset, char rules[static VM_NIC_DOCKER_TEXT]);
