// SPDX-License-Identifier: ISC
#pragma once

/* Finds the VM that has another VM's addresses. That can happen when a machine is restored to a day
 * before it reused those addresses. A VM keeps its addresses while it is in the trash, so that it
 * can be restored. */

#include "lib/base/advice.h"
#include "lib/model/vm.h"

struct node_directory;
struct node_pool;

struct node_address_rival {
    char name[PPN_NAME_MAX + 1]; /* "" if there is no such VM */
    bool trashed;
    struct ppn_step release; /* removes the rival VM, or deletes it if it is in the trash */
};

/* `info` has the addresses from the VM's own record. */
struct node_address_rival node_address_rival(const struct node_pool *pool,
                                             const struct node_directory *directory,
                                             const struct ppn_vm_info *info);
