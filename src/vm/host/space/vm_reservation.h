// SPDX-License-Identifier: ISC
#pragma once

/* The disk space that is reserved for VMs and their snapshots. */

#include <stdint.h>

#include "lib/base/id.h"
#include "lib/model/disk.h"
#include "lib/os/os_space.h"

struct vm_host;
struct vm_instance;
struct vm_snapshots;

/* The free disk space that is reserved for the VM to grow into. */
uint64_t vm_instance_reserved_bytes(const struct vm_instance *instance);
/* Updates what the instance knows of its snapshots from their list. */
void vm_instance_set_snapshots(struct vm_instance *instance, const struct vm_snapshots *list);
void vm_instance_read_snapshots(struct vm_instance *instance);

/* The free space that the VM would reserve if it were not thin. */
uint64_t vm_instance_growth_bytes(const struct vm_instance *instance);
/* The free space that is reserved for all VMs, arrivals and replicas. */
uint64_t vm_host_reserved_bytes(const struct vm_host *host);
/* The figures for work on a VM that is here or arriving. With NULL, the work belongs to no VM. */
struct ppn_disk_figures vm_host_disk_figures(const struct vm_host *host,
                                             const struct ppn_request_id *id);
/* Reserves space for the data of an arriving VM, if that VM is thin. */
void vm_thin_expect(struct vm_host *host, const struct ppn_request_id *id, uint64_t data_bytes);
/* How far the VM can grow beyond its reservation. */
uint64_t vm_thin_unreserved_bytes(const struct vm_host *host, const struct ppn_request_id *id);
/* The length of the files of the VM's disk now, whether or not it is thin. */
uint64_t vm_host_data_bytes(const struct vm_host *host, const struct ppn_request_id *id);

/* Sets the figure that lib/os/os_space.h reports. Call it whenever the reservations may have changed. */
void vm_host_publish_reservations(const struct vm_host *host);

/* Describes the write of `bytes` into the folder of a VM that is here or arriving. Data that the
 * VM's reservation covers counts as an arrival. Anything else must not use the other VMs'
 * reservations. */
struct os_space_use vm_host_space_use(const struct vm_host *host, const struct ppn_request_id *id,
                                      uint64_t bytes);
