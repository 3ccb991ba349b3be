// SPDX-License-Identifier: ISC
#pragma once

/* The facts that a node announces about itself. Gossip sends them in two parts: the profile changes
 * rarely (membership plane), the load often (heartbeat plane). This is plain data: host fills it,
 * wire encodes it, placement and the API read it. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/cpu_type.h"
#include "lib/model/features.h"
#include "lib/base/id.h"
#include "lib/base/limits.h"
#include "lib/base/name.h"
#include "lib/model/space.h"

/* How far virtualisation was proven on a machine, in rising order; see lib/host/kvm.h. */
enum ppn_kvm_level {
    PPN_KVM_NONE,   /* no /dev/kvm, or not permitted */
    PPN_KVM_DEVICE, /* /dev/kvm can be opened */
    PPN_KVM_RUNS,   /* guest code runs, but far below hardware speed */
    PPN_KVM_FAST,   /* a guest loop ran at hardware speed */
    PPN_KVM_BOOTS   /* a guest in QEMU printed output, with the CPU model in use */
};

/* Isolation of a VM from its host, in rising order. A request may ask for a minimum. */
enum ppn_isolation {
    PPN_ISOLATION_TCG,
    PPN_ISOLATION_KVM,
    PPN_ISOLATION_KVM_SANDBOX,
    PPN_ISOLATION_SEV_SNP,
    PPN_ISOLATION_TDX
};

/* What keeps a machine from being sealed. The numbers are sent: a new one goes before OTHER. */
enum ppn_sealable {
    PPN_SEALABLE_NO_OS, /* it does not run PPN OS */
    PPN_SEALABLE_YES,
    PPN_SEALABLE_NO_UEFI,
    PPN_SEALABLE_NO_TPM,
    PPN_SEALABLE_NO_IOMMU,
    PPN_SEALABLE_NO_UKI, /* its initrd is not measured */
    PPN_SEALABLE_SMT,    /* its sibling threads leak, and cannot be switched off */
    PPN_SEALABLE_OTHER   /* an obstacle of a newer version */
};

enum ppn_power { PPN_POWER_UNKNOWN, PPN_POWER_MAINS, PPN_POWER_BATTERY };
enum ppn_link { PPN_LINK_UNKNOWN, PPN_LINK_CABLE, PPN_LINK_WIFI };

/* An IP address and UDP port; IPv4 is stored IPv4-mapped (::ffff:a.b.c.d). */
struct ppn_endpoint {
    uint8_t address[16];
    uint16_t port;
};

enum ppn_endpoint_kind { PPN_ENDPOINT_LAN, PPN_ENDPOINT_PUBLIC, PPN_ENDPOINT_OBSERVED };

struct ppn_candidate {
    struct ppn_endpoint endpoint;
    enum ppn_endpoint_kind kind;
};

struct ppn_label {
    char key[PPN_NAME_MAX + 1];
    char value[PPN_LABEL_VALUE_MAX + 1];
};

enum {
    PPN_ARCH_MAX = 15,
    PPN_VERSION_MAX = 15,
    PPN_CLOUD_MAX = 15,
    PPN_DNS_NAME_MAX = 253,
    PPN_IMAGE_TAG_SIZE = 8,
    PPN_IMAGE_TAGS_MAX = 32
};

/* The first bytes of an image's SHA-256. Placement uses them to prefer a node that has the image.
 * They do not prove that it has it. */
struct ppn_image_tag {
    uint8_t bytes[PPN_IMAGE_TAG_SIZE];
};

/* What helps a machine to return after a power cut. The bits are sent. */
enum ppn_wake_ability {
    PPN_WAKE_MANAGED = 1, /* PPN may suspend it and switch it off (ppn-hardware.target) */
    PPN_WAKE_BATTERY = 2,
    PPN_WAKE_ALARM = 4, /* it can suspend, and its clock's alarm resumes it */
    PPN_WAKE_LAN = 8,   /* wake-on-LAN is armed */
    PPN_WAKE_AC = 16    /* its firmware starts it when mains returns */
};

/* Why a machine is about to go down. The numbers are sent: a new one goes before OTHER. */
enum ppn_shutdown {
    PPN_SHUTDOWN_NONE,
    PPN_SHUTDOWN_POWER, /* its battery is low */
    PPN_SHUTDOWN_OWNER, /* somebody switches it off, or reboots it */
    PPN_SHUTDOWN_OTHER  /* a reason of a newer version */
};

enum { PPN_MAC_SIZE = 6 };

/* This is part of the profile, because members store that, and need it while the machine is down. */
struct ppn_wake {
    uint8_t mac[PPN_MAC_SIZE]; /* of its wired network card; zero: it has none */
    uint8_t abilities;         /* enum ppn_wake_ability */
    enum ppn_shutdown shutdown;
};

struct ppn_profile {
    char arch[PPN_ARCH_MAX + 1];       /* uname -m */
    char version[PPN_VERSION_MAX + 1]; /* of ppn-node */
    uint32_t cpus;
    uint64_t memory_total_bytes;
    uint64_t disk_total_bytes; /* of the file system that holds VMs */
    enum ppn_kvm_level kvm;
    enum ppn_isolation isolation_max;
    enum ppn_link link;
    bool cordoned; /* takes no new VMs */
    uint32_t candidate_count;
    struct ppn_candidate candidates[PPN_ENDPOINTS_MAX];
    uint32_t label_count;
    struct ppn_label labels[PPN_LABELS_MAX];
    uint32_t image_count;
    struct ppn_image_tag images[PPN_IMAGE_TAGS_MAX];
    uint16_t relay_port;           /* UDP port of its relay, on its public addresses; 0: none */
    uint16_t relay_tcp_port;       /* TCP port of its relay, for networks that block UDP; 0: none */
    uint16_t log_version;          /* the highest version of log entries that it can read */
    char cloud[PPN_CLOUD_MAX + 1]; /* short name of the detected cloud provider; "": none */
    ppn_feature_set features;      /* PPN_FEATURE_*; a newer node sets further bits */
    uint8_t vcpus_per_cpu;         /* that VMs may have together; 0: PPN_VCPUS_PER_CPU */
    enum ppn_cpu_type cpu_type;    /* the newest generation that it can give; DEFAULT: none */
    struct ppn_image_tag os_release; /* the release of PPN OS that it runs; zero: it runs Debian */
    uint32_t os_packages_day;        /* when that release got Debian's packages, in days since 1970 */
    enum ppn_sealable sealable;
    struct ppn_wake wake;
    uint16_t relay_port_last; /* of its relay's mailboxes; 0: no relay, or an older version */
    uint32_t port_report;     /* its last test of another member's relay (services/address/core/ports.h) */
    char dns_name[PPN_DNS_NAME_MAX + 1]; /* the first name that it advertises; "": none */
};

enum { PPN_VCPUS_PER_CPU = 4, PPN_VCPUS_PER_CPU_MAX = 128 }; /* most VMs are idle */

static inline uint32_t ppn_vcpus_per_cpu(const struct ppn_profile *profile)
{
    return profile->vcpus_per_cpu != 0 ? profile->vcpus_per_cpu : PPN_VCPUS_PER_CPU;
}

/* Whether the pool knows the router of a machine (services/address/core/routers.h). The values are sent to
 * other nodes, in three bits. */
enum ppn_router_state {
    PPN_ROUTER_UNREPORTED, /* the machine is rented, or runs an older release */
    PPN_ROUTER_KNOWN,
    PPN_ROUTER_ASSUMED, /* no router answers, but the machine has not left its network */
    PPN_ROUTER_WAITING, /* no router answers, and the machine could be anywhere */
    PPN_ROUTER_UNKNOWN
};

extern const char *const ppn_router_state_words[];

/* Whether such a machine keeps its VMs' LAN interfaces and its published ports closed. */
static inline bool ppn_router_closes(enum ppn_router_state state)
{
    return state == PPN_ROUTER_WAITING || state == PPN_ROUTER_UNKNOWN;
}

enum { PPN_INDIRECT_MAX = 8 };

/* The members that a node reaches only through a relay, or not at all (lib/model/indirect.h). */
struct ppn_indirect {
    bool all; /* there are too many to list, and `count` is 0 */
    uint8_t count;
    uint16_t tags[PPN_INDIRECT_MAX];
};

struct ppn_load {
    uint64_t memory_available_bytes; /* MemAvailable; only used to exclude a node */
    uint64_t memory_reserved_bytes;  /* promised to VMs and to prepared requests, with overhead */
    uint64_t disk_free_bytes;        /* minus the space that overlays may still need */
    uint32_t vcpus_reserved;
    uint32_t load_per_mille; /* 1 minute load average per CPU, in thousandths */
    uint32_t vm_count;
    enum ppn_power power;
    uint8_t battery_percent; /* 255: no battery or unknown */
    uint16_t battery_minutes; /* left, while it runs on its battery; 0: unknown */
    bool battery_low;         /* its VMs stop until mains is back */
    bool lid_closed;
    bool throttled;
    bool disk_failed;   /* the node cannot write its state, or the disks of its VMs */
    bool ovmf;          /* the UEFI firmware is installed; a person may do that at any time */
    bool swtpm;         /* swtpm is installed; likewise */
    bool admin_key;     /* it holds an admin key that is valid */
    bool orphans;       /* it has a copy of a VM whose machine is revoked */
    bool clear_swap;    /* it has swap that is not encrypted, so it runs no encrypted VM */
    uint32_t lan_network; /* the first IPv4 address of its LAN; 0: unknown */
    uint32_t damaged_image; /* the first four bytes of the hash of a damaged image; 0: none */
    uint64_t vm_digest; /* changes with every visible change of the node's VM list */
    struct ppn_space space;
    enum ppn_router_state router;
    bool vms_off; /* `ppn vms-off` keeps its VMs from starting */
    struct ppn_indirect indirect;
};
