// SPDX-License-Identifier: ISC
#pragma once

/* Connects the firewall settings in the records of VMs to the machine's network (vm/net/vm_nic.h)
 * and to the keys of sealed VMs (vm/secret/vm_firewall_tag.h). */

#include "lib/model/vm.h"

struct vm_host;

/* Checks that the settings of a sealed VM can be changed, which needs its key. The present settings
 * must be genuine too, unless the request `replaces` all of them. */
enum ppn_error vm_host_check_firewall(struct vm_host *host, const struct ppn_request_id *id,
                                      bool replaces, struct ppn_failure *failure) PPN_CHECK;

/* For the lock in an export or backup of a sealed VM that claims to have internet access. Fails with
 * CORRUPT if the lock contradicts that, and with the errors of vm_keys_need. */
enum ppn_error vm_host_check_online_lock(struct vm_host *host, const struct ppn_vm_lock *lock,
                                         struct ppn_failure *failure) PPN_CHECK;

/* Like vm_host_change_lan, for a request that sets the firewall and has a console's authority. The
 * guest has lost any access that the change removes when this returns. */
enum ppn_error vm_host_change_firewall(struct vm_host *host, const struct ppn_request_id *id,
                                       const struct ppn_vm_config *config,
                                       const struct ppn_vm_ownership *ownership,
                                       unsigned approvals) PPN_CHECK;
