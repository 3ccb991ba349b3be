// SPDX-License-Identifier: ISC

/* Makes ppn-node-crowded for tools/bench: a daemon that lists PPN_CROWD VMs which do not exist, and
 * believes those of its members. So one machine can show a pool of 1,000 VMs. */

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/vms/moved.h"
#include "node/vms/vm_owner.h"
#include "vm/host/vm_host.h"

// NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-*)
uint32_t __wrap_vm_host_list(const struct vm_host *host, struct ppn_vm_info *infos,
                             uint32_t capacity);
bool __wrap_node_vm_assigned(const struct node_pool *pool, const struct node_vm *vm);
bool __wrap_node_vm_disowned(const struct node_pool *pool, const struct node_vm *vm);
void __wrap_node_moved_touch(struct node_moved *moved);

/* It would try for ever to claim these VMs, which have no owner. */
void __wrap_node_moved_touch(struct node_moved *moved)
{
    (void)moved;
}

uint32_t __wrap_vm_host_list(const struct vm_host *host, struct ppn_vm_info *infos,
                             uint32_t capacity)
{
    const pid_t pid = getpid();
    const char *crowd = getenv("PPN_CROWD");
    const uint32_t count = crowd != NULL ? (uint32_t)strtoul(crowd, NULL, 10) : 0;
    (void)host;
    for (uint32_t i = 0; i < count && i < capacity; i++) {
        infos[i] = (struct ppn_vm_info){
            .id.bytes = {1, (uint8_t)i},
            .config = {.user = "debian",
                       .demand = {.image = "debian-13",
                                  .memory_bytes = 1 << 30,
                                  .disk_bytes = 1 << 30,
                                  .vcpus = 1}},
            .status = {.state = PPN_VM_RUNNING, .ready = true, .created_unix_ms = 1}};
        memcpy(infos[i].id.bytes + PPN_REQUEST_ID_SIZE - sizeof(pid), &pid, sizeof(pid));
        (void)snprintf(infos[i].config.name, sizeof(infos[i].config.name), "vm-%d-%u", (int)pid, i);
    }
    return count;
}

bool __wrap_node_vm_assigned(const struct node_pool *pool, const struct node_vm *vm)
{
    (void)pool;
    (void)vm;
    return true;
}

bool __wrap_node_vm_disowned(const struct node_pool *pool, const struct node_vm *vm)
{
    (void)pool;
    (void)vm;
    return false;
}
// NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,readability-*)
