// SPDX-License-Identifier: ISC
#pragma once

/* QEMU's argument vector for one VM. Pure. QEMU is started in the VM's directory and opens only
 * the disk's layers, seed.img, console.log and the UEFI variables there, by name. Everything else but the
 * firmware comes as an open descriptor, so that it needs no path and no right outside. So do the key,
 * the seed and the log of an encrypted VM. The VM's id
 * is in the vector (-uuid), which is how a process is recognised later. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/model/disk_layout.h"
#include "lib/base/error.h"
#include "lib/model/firmware.h"
#include "lib/base/id.h"
#include "lib/base/name.h"
#include "lib/model/windows_devices.h"
#include "lib/image/image_format.h"
#include "vm/core/vm_cpu.h"
#include "vm/core/vm_machine.h"
#include "vm/core/vm_msg.h"

/* Numbers of the descriptors in the child. */
enum {
    VM_FD_LOCK = 3,
    VM_FD_QMP = 4,
    VM_FD_CONSOLE = 5,
    VM_FD_BASE = 6,
    VM_FD_TAP = 7,
    VM_FD_CHANNEL = 8,
    VM_FD_LAN = 9,
    VM_FD_AGENT = 10,
    VM_FD_CD = 14,   /* of the first drive; that of the second follows */
    VM_FD_KEY = 16,  /* these three only for an encrypted VM */
    VM_FD_SEED = 17,
    VM_FD_LOG = 18,
    VM_FD_TPM = 20,
    VM_FD_TPM_LIFELINE = 21, /* QEMU only keeps it open (vm_tpm.h) */
    VM_FD_VHOST = 11         /* of the first card; that of the second follows */
};

/* The guest writes its readiness line into this port; QEMU keeps it until QMP reads it. */
#define VM_READY_PORT    "org.ppn.ready.0"
#define VM_READY_CHARDEV "ready"
enum { VM_READY_BUFFER = 4096 };

/* Carries lines of text between a program in the guest and members; see vm_host_channel_attach. */
#define VM_CHANNEL_PORT "org.ppn.channel.0"

/* qemu-guest-agent starts when it sees this port. Its other end is agent.sock. */
#define VM_AGENT_PORT "org.qemu.guest_agent.0"

/* A character device with this name and the generation tells a later daemon which devices a
 * running QEMU has. */
#define VM_GENERATION_CHARDEV "devices-"

/* The id of the controller that a guest gets for the host's USB devices, unless it has one anyway. */
#define VM_USB_CONTROLLER "usb-controller"

enum { VM_CARDS_MAX = 2, VM_LAYER_NAME = 32, VM_BLOCKDEV_TEXT = 384 };

/* The names of a layer of the disk (vm/disk/vm_layer.h). */
struct vm_layer {
    char file[VM_LAYER_NAME]; /* in the VM's folder */
    char node[VM_LAYER_NAME]; /* in QEMU */
};
struct vm_layer vm_layer(uint32_t number);
/* Above VM_OVERLAYS_MAX: it is no layer. */
uint32_t vm_layer_of_node(const char *node);
/* The JSON that opens a layer, for -blockdev and blockdev-add. below: a node, or NULL.
 * With whole_tables, QEMU's cache has its default entries, which fit clusters of any size. */
void vm_layer_blockdev(uint32_t number, const char *below, bool frozen, bool whole_tables,
                       char text[static VM_BLOCKDEV_TEXT]);

/* An encrypted guest's device has the first node, which lies in the second, and that in the top
 * layer. The secret is needed only to open them. */
#define VM_NODE_CLEAR "clear"
#define VM_NODE_LUKS  "luks"
#define VM_SECRET     "disk-key"
#define VM_NODE_WRITE_LOG "write-log" /* the filter of vm/host/control/vm_write_log.h */
#define VM_CLEAR_OPTIONS                                                                           \
    "{\"driver\":\"qcow2\",\"node-name\":\"" VM_NODE_CLEAR "\",\"file\":\"" VM_NODE_LUKS           \
    "\",\"backing\":null,\"discard\":\"unmap\"}"
/* The JSON that opens VM_NODE_LUKS on this node, for -blockdev and blockdev-reopen. */
void vm_luks_blockdev(const char *below, char text[static VM_BLOCKDEV_TEXT]);

/* With data disks, each device has a node for its range of the image, named VM_NODE_RANGE and the
 * disk's number. They share one child, so a single reopen moves all of them at the same moment. */
#define VM_NODE_DISKS "disks"
#define VM_NODE_RANGE "range-"
/* The JSON that opens VM_NODE_DISKS on this node, for -blockdev and blockdev-reopen. */
void vm_disks_blockdev(const char *below, char text[static VM_BLOCKDEV_TEXT]);

enum { VM_SCREEN_VIEWERS_MAX = 4 };

/* QEMU's names of the devices, each followed by a number from 0. Only the cards for Windows have
 * one. */
#define VM_CD_DEVICE   "cd"
#define VM_CARD_DEVICE "card"

/* QEMU knows an ISO as /dev/fdset/NUMBER. The number comes from the hash, so a later daemon can
 * tell what is in a drive. Never 0. */
uint32_t vm_cd_set(const struct ppn_hash *hash, uint32_t drive);

struct vm_qemu {
    const char *program; /* "qemu-system-x86_64" */
    struct ppn_request_id id;
    struct ppn_request_id hardware_id; /* as in struct ppn_demand */
    const char *name; /* valid by ppn_name_valid */
    uint64_t memory_bytes;
    uint32_t vcpus;
    bool kvm;
    const char *cpu; /* as `host` in struct vm_cpu_request */
    enum ppn_cpu_type cpu_type;
    enum ppn_cpu_profile cpu_profile;
    struct vm_cpu_machine cpu_machine;
    const char *machine_type; /* NULL or "": the newest q35 */
    enum ppn_firmware firmware;
    bool tpm;
    enum image_format base_format;
    bool standalone; /* there is no base image */
    bool nbd_base;   /* with `standalone`: the disk is an overlay on the NBD socket VM_FD_BASE */
    uint32_t overlays;
    bool whole_tables; /* for layer 0, as in vm_layer_blockdev; overlays have large clusters */
    struct ppn_disk_layout layout; /* a disk of 0 bytes extends to the end of the image */
    bool encrypted, sealed;
    const char *incoming_cpu; /* not NULL: it waits for a running guest that has this -cpu */
    bool network; /* a tap comes as VM_FD_TAP */
    uint8_t mac[6];
    bool lan; /* a second one comes as VM_FD_LAN */
    uint8_t lan_mac[6];
    bool vhost[VM_CARDS_MAX]; /* /dev/vhost-net comes open for this card */
    uint32_t generation;      /* of the devices; 0: as for a guest that boots */
    bool by_hand, windows;    /* as in struct ppn_demand */
    bool shrinks;                      /* status.balloon.enabled */
    bool added_cd_drives, rescue_boot; /* as in struct ppn_vm_status */
    struct ppn_windows_devices devices; /* likewise */
    struct ppn_request_id vmgenid;      /* if the devices include one */
    bool usb;                 /* it gets the host's USB devices */
    uint32_t cd_sets[PPN_CDS]; /* vm_cd_set of the ISO that comes as VM_FD_CD; 0: an empty drive */
};

/* Whether the guest's disks and network interfaces are virtio devices. */
bool vm_uses_virtio(bool windows, const struct ppn_windows_devices *devices);

enum { VM_ARGV_MAX = 200, VM_ARGV_TEXT = 12288 };

struct vm_argv {
    const char *list[VM_ARGV_MAX + 1]; /* NULL at the end */
    uint32_t count;
    char uuid[PPN_UUID_TEXT];
    char text[VM_ARGV_TEXT]; /* storage for the arguments that are not constants */
    size_t text_size;
};

/* INVALID: a name or CPU string that could be read as something else. The struct must not move. */
enum ppn_error vm_argv_build(struct vm_argv *argv, const struct vm_qemu *qemu) PPN_CHECK;

/* A QEMU with the disk and QMP, and no guest. It has no -uuid, so it is never taken for the VM. */
void vm_argv_build_disk(struct vm_argv *argv, const struct vm_qemu *qemu);
