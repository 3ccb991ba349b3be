// SPDX-License-Identifier: ISC
#pragma once

/* A request for a VM, and a VM as all members see it. Placement, fleet, vm, wire and api share this
 * plain data, and the names of its values. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/model/app.h"
#include "lib/model/balloon.h"
#include "lib/model/damage.h"
#include "lib/base/error.h"
#include "lib/model/facts.h"
#include "lib/model/firewall.h"
#include "lib/model/firmware.h"
#include "lib/model/guest_report.h"
#include "lib/base/id.h"
#include "lib/model/ownership.h"
#include "lib/model/protection.h"
#include "lib/model/publication.h"
#include "lib/base/task_id.h"
#include "lib/model/usb.h"
#include "lib/model/vm_lock.h"
#include "lib/model/windows_devices.h"

enum { PPN_USER_MAX = 31, PPN_PASSWORD_HASH_MAX = 127, PPN_REASON_MAX = 160, PPN_MODEL_MAX = 23 };
enum { PPN_MAC_TEXT = 18, PPN_TAGS_TEXT_MAX = 255 };

/* Whether a node starts a VM again after a crash or a power cut. */
enum ppn_restart { PPN_RESTART_ALWAYS, PPN_RESTART_NEVER };

/* How long a guest gets to shut down, unless the request says. Windows installs updates then. The
 * unit of ppn-node waits a little longer than the longest of these. */
enum { PPN_SHUTDOWN_S = 60, PPN_SHUTDOWN_WINDOWS_S = 15 * 60 };

/* A VM that is installed by hand has two CD drives: for the installer, and for drivers. */
enum { PPN_CDS = 2 };

/* A VM has a system disk, and may have data disks (lib/model/disk_layout.h). */
enum { PPN_DATA_DISKS_MAX = 7, PPN_DISKS_MAX = 1 + PPN_DATA_DISKS_MAX, PPN_LAYOUT_TAG_SIZE = 32 };

/* An ISO from the store of images, in a drive. All is zero if the drive is empty. */
struct ppn_cd {
    char name[PPN_NAME_MAX + 1];
    struct ppn_hash hash; /* zero until the name is resolved */
    uint64_t bytes;
};

/* The most that a guest may read and write in a second, on all its disks together. 0: no limit. */
struct ppn_io_limits {
    uint64_t bytes_per_s, operations_per_s;
};

/* Under lower limits, a guest's requests would time out. */
enum { PPN_IO_BYTES_PER_S_MIN = 1 << 20, PPN_IO_OPERATIONS_PER_S_MIN = 10 };

static inline bool ppn_io_limits_any(const struct ppn_io_limits *limits)
{
    return limits->bytes_per_s != 0 || limits->operations_per_s != 0;
}

/* What happens to the frames that a guest on the untagged LAN tags itself. The values are sent. */
enum ppn_vlan_tags {
    PPN_VLAN_TAGS_UNSET, /* they pass, because an older release added the interface */
    PPN_VLAN_TAGS_DROP,
    PPN_VLAN_TAGS_PASS
};

/* The part of a request that placement and the target check. */
struct ppn_demand {
    char image[PPN_NAME_MAX + 1];
    struct ppn_hash image_hash; /* SHA-256 of the image file; zero until resolved at the origin */
    uint64_t image_bytes;
    uint64_t memory_bytes;
    uint64_t disk_bytes; /* of the system disk; 0 until resolved at the origin */
    bool disk_default;   /* no size was asked for: disk_bytes is only the minimum */
    uint64_t data_disks[PPN_DATA_DISKS_MAX];        /* their sizes; 0 ends the list */
    uint64_t data_disk_offsets[PPN_DATA_DISKS_MAX]; /* in the image; 0 until the VM is created */
    uint32_t vcpus;
    bool kvm_required;    /* true unless emulation was allowed */
    bool allow_emulation; /* the user accepted TCG, which gives no isolation */
    bool private_only;    /* never on a rented machine */
    bool lan;             /* a second network card on the node's LAN, which must be wired */
    uint16_t vlan;        /* of that card, from its next start; 0: the untagged LAN */
    bool has_firmware;    /* false: the image's mark decides, at the origin or else at the target */
    enum ppn_firmware firmware;
    enum ppn_isolation isolation_min;
    uint32_t label_count; /* every label must match the node's */
    struct ppn_label labels[PPN_LABELS_MAX];
    char node[PPN_NAME_MAX + 1]; /* only this node, or "" */
    bool from_iso;               /* it began with an empty disk and an installer's CD */
    bool windows;                /* devices that Windows knows without drivers */
    bool tpm;                    /* a TPM 2.0, by swtpm */
    struct ppn_cd cds[PPN_CDS];
    bool encrypted; /* it runs only on the owner's machines; a copy may be anywhere */
    bool sealed;    /* it is encrypted, and runs only on sealed machines */
    enum ppn_cpu_type cpu_type;
    enum ppn_cpu_profile cpu_profile;
    struct ppn_windows_devices devices; /* zero unless `windows` is set */
    struct ppn_app app; /* it is here because an older node would drop it */
    struct ppn_request_id hardware_id; /* zero: the VM's own id; see ppn_vm_hardware_id */
    char mac[PPN_MAC_TEXT]; /* of the LAN interface; "": derived from the hardware id (lib/model/mac.h) */
    bool rescue;            /* it boots from its first CD, and not from its disk */
    bool thin;              /* only its data and some headroom are reserved (lib/model/thin.h) */
    char tags[PPN_TAGS_TEXT_MAX + 1]; /* sorted, with commas between them; see lib/model/tags.h */
    uint32_t priority;         /* a higher one starts first, and gets the memory when it is short */
    uint64_t min_memory_bytes; /* how far a failover may shrink the guest; 0: not at all */
    struct ppn_io_limits io_limits;
    struct ppn_firewall firewall;
    enum ppn_vlan_tags vlan_tags;
};

static inline bool ppn_demand_passes_tags(const struct ppn_demand *demand)
{
    return demand->lan && demand->vlan_tags != PPN_VLAN_TAGS_DROP;
}

/* For a LAN interface that is new. */
static inline void ppn_demand_default_tags(struct ppn_demand *demand)
{
    if (demand->lan && demand->vlan_tags == PPN_VLAN_TAGS_UNSET)
        demand->vlan_tags = PPN_VLAN_TAGS_DROP;
}

/* The guest's SMBIOS UUID, from which its LAN MAC address is derived. It is the VM's id, unless the
 * VM was restored in place of one that is gone. */
struct ppn_request_id ppn_vm_hardware_id(const struct ppn_request_id *id,
                                         const struct ppn_demand *demand);

/* Such a guest gets CD drives and no seed, and nobody waits for its cloud-init. */
static inline bool ppn_demand_by_hand(const struct ppn_demand *demand)
{
    return demand->from_iso || demand->windows;
}

/* Any other guest has CD drives only if it starts with a CD. */
static inline bool ppn_demand_adds_cd_drives(const struct ppn_demand *demand)
{
    return !ppn_demand_by_hand(demand) &&
           (demand->cds[0].name[0] != '\0' || demand->cds[1].name[0] != '\0');
}

/* A failover may empty the drives and leave `rescue` set. */
static inline bool ppn_demand_boots_cd(const struct ppn_demand *demand)
{
    return demand->rescue && demand->cds[0].name[0] != '\0';
}

static inline bool ppn_demand_has_windows_cpu(const struct ppn_demand *demand)
{
    return demand->cpu_profile == PPN_CPU_PROFILE_WINDOWS;
}

static inline bool ppn_demand_has_data_disks(const struct ppn_demand *demand)
{
    return demand->data_disks[0] != 0;
}

/* An older release would ignore these settings, so such a VM is stored in formats that it refuses. */
static inline bool ppn_demand_restricts_network(const struct ppn_demand *demand)
{
    return ppn_firewall_any(&demand->firewall) || demand->vlan != 0;
}

/* The files of the store of images that a VM uses: number 0 is the base of its disk, the others
 * are its CDs. The hash is zero where there is none. */
enum { PPN_DEMAND_FILES = 1 + PPN_CDS };
struct ppn_cd ppn_demand_file(const struct ppn_demand *demand, uint32_t number);
bool ppn_demand_uses(const struct ppn_demand *demand, const struct ppn_hash *hash);

/* All that was asked for. It goes wherever the VM goes. */
struct ppn_vm_config {
    uint32_t revision; /* counts the changes since the VM was made */
    char name[PPN_NAME_MAX + 1];
    char group[PPN_NAME_MAX + 1]; /* VMs of one group reach each other; "": the default group */
    struct ppn_demand demand;
    char user[PPN_USER_MAX + 1]; /* who logs in */
    bool no_network;             /* no network card; only its consoles and its channel reach it */
    enum ppn_restart restart;
    struct ppn_protection protection;
    struct ppn_vm_lock lock; /* of an encrypted VM; zero in a request, until its node has made it */
    uint8_t layout_tag[PPN_LAYOUT_TAG_SIZE]; /* see vm/secret/vm_layout_tag.h */
    struct ppn_packed_usb usb[PPN_USB_DEVICES_MAX];
    uint32_t publication_count;
    struct ppn_publication publications[PPN_PUBLICATIONS_OF_VM_MAX];
};

/* A request has only the flag, and a config that has passed a machine of 0.3.0 only the lock. */
static inline bool ppn_config_sealed(const struct ppn_vm_config *config)
{
    return config->demand.sealed || ppn_vm_lock_sealed(&config->lock);
}

/* A whole request. The struct holds its own copies of texts and keys. */
struct ppn_vm_spec {
    struct ppn_request_id id;
    struct ppn_vm_config config;
    struct ppn_vm_ownership ownership;             /* signed again for each node that is asked */
    char password_hash[PPN_PASSWORD_HASH_MAX + 1]; /* crypt(5), for the console; "": none */
    uint32_t ssh_key_count;
    char ssh_keys[PPN_SSH_KEYS_MAX][PPN_SSH_KEY_TEXT_MAX + 1];
    uint32_t user_data_size;
    uint8_t *user_data; /* cloud-init user-data, or NULL; the owner of the spec owns it */
    bool allow_rented;  /* the origin may choose a rented machine */
};

/* The numbers are sent and stored: a new state goes to the end, before UNKNOWN. */
enum ppn_vm_state {
    PPN_VM_PREPARED,
    PPN_VM_STARTING,
    PPN_VM_RUNNING,
    PPN_VM_PAUSED, /* QEMU paused the VM, for its disk or its memory */
    PPN_VM_STOPPING,
    PPN_VM_STOPPED,
    PPN_VM_WAITING, /* off; its node starts it as soon as possible */
    PPN_VM_FAILED,
    PPN_VM_TRASHED, /* removed; its disk is kept for a while */
    PPN_VM_DAMAGED, /* its record cannot be used; its files stay as they are */
    PPN_VM_LOST,    /* its node is dead; only other nodes report this state */
    PPN_VM_UNKNOWN  /* a state of a newer version; never sent */
};

/* What is wrong inside a guest whose QEMU runs. The numbers are sent: a new one goes to the end. */
enum ppn_vm_problem {
    PPN_PROBLEM_NONE,
    PPN_PROBLEM_CLOUD_INIT,
    PPN_PROBLEM_INTERRUPTED,
    PPN_PROBLEM_NO_LOADER,
    PPN_PROBLEM_HUNG,
    PPN_PROBLEM_MEMORY,
    PPN_PROBLEM_CPU,
    PPN_PROBLEM_FILE_SYSTEM,
    PPN_PROBLEM_PANIC,
    PPN_PROBLEM_RESTARTS,
    PPN_PROBLEM_NO_UEFI_LOADER,
    PPN_PROBLEMS
};

/* What QEMU gave the guest when it last ran; "": not known yet. */
struct ppn_vm_hardware {
    char machine_type[PPN_MODEL_MAX + 1]; /* "pc-q35-7.2"; later starts ask for the same */
    char cpu_model[PPN_MODEL_MAX + 1];    /* "host", "max", "IvyBridge-v2" */
};

/* The permanent addresses of a guest. */
struct vm_address {
    uint8_t ipv4[16];   /* ::ffff:a.b.c.d; zero: none */
    uint8_t ipv4_range; /* length of the prefix of the range that all guests are in */
    uint8_t ipv6[16];   /* zero: no network */
    uint8_t lan_mac[6]; /* of its card on the LAN; zero: it has none */
    uint8_t unused;     /* replaces padding, because addresses are compared with memcmp */
    uint16_t lan_vlan;  /* the VLAN that this card is on now; 0: the untagged LAN */
};

struct ppn_vm_sizes {
    uint64_t memory_bytes, disk_bytes;
    uint32_t vcpus;
};

/* What has become of a VM. Only its node knows this first-hand. */
enum { PPN_MERGE_NOTE_MAX = 119 };

struct ppn_vm_status {
    enum ppn_vm_state state;
    bool ready;         /* first boot finished once */
    bool no_cloud_init; /* the guest ignored its seed, so it has IPv4 alone, by DHCP */
    enum ppn_isolation isolation;
    int64_t created_unix_ms;
    uint32_t trash_hours;            /* TRASHED: until its files are deleted; not stored */
    enum ppn_vm_problem problem;     /* not stored */
    char reason[PPN_REASON_MAX + 1]; /* why it is in a state that nobody asked for */
    struct ppn_packed_advice reason_advice;
    char merge_note[PPN_MERGE_NOTE_MAX + 1]; /* why a move's overlays cannot be merged, or "" */
    bool merge_lacks_space;
    struct vm_address address;
    struct ppn_vm_hardware hardware;
    /* What the guest still has after a resize; 0: as in the config. See ppn_vm_sizes_now. */
    struct ppn_vm_sizes outdated;
    uint64_t outdated_disks[PPN_DISKS_MAX]; /* likewise, if the config has data disks */
    uint64_t oversized_bytes; /* the size of its image, if that is larger than the config says */
    bool outdated_lan;    /* address.lan_mac and lan_vlan follow the config once the guest is off */
    bool added_cd_drives; /* ppn_demand_adds_cd_drives when its QEMU started */
    bool rescue_boot;     /* ppn_demand_boots_cd at that time */
    bool windows_cpu;     /* ppn_demand_has_windows_cpu at that time */
    bool saw_virtio;      /* its Windows guest had a virtio disk when it last ran */
    struct ppn_windows_devices devices; /* those of its QEMU; zero while there is none */
    uint64_t data_bytes;  /* of a thin VM: the space that its disk takes, roughly; not stored */
    char task[PPN_TASK_KIND_MAX + 1]; /* the kind of the task that holds it, or ""; not stored */
    struct ppn_protection_status protection; /* not stored */
    bool locked; /* it is encrypted, and its node does not have the key; not stored */
    enum ppn_health health; /* of its app; not stored */
    struct ppn_balloon_status balloon;
    struct ppn_damage_status damage; /* from the damage record */
    struct ppn_last_update last_update;
    enum ppn_usb_state usb[PPN_USB_DEVICES_MAX]; /* of those in the config; not stored */
    char usb_note[PPN_REASON_MAX + 1];           /* why the first that has failed did; likewise */
    struct ppn_guest_report report;              /* not stored */
};

/* A VM as its own node publishes it. A VM's id is its request's id. */
struct ppn_vm_info {
    struct ppn_request_id id;
    struct ppn_vm_config config;
    struct ppn_vm_ownership ownership;
    struct ppn_vm_status status;
    /* Its list had no room, or 0.2.0 wrote it: the fields that have a tag (lib/model/vm_fields.c)
     * are zero or inferred. A list also has config.publications in a section of its own. */
    bool partial;
};

/* Words the cause and the next step for the VM of this name; "" for NONE. */
struct ppn_advice ppn_vm_problem_text(enum ppn_vm_problem problem, const char *vm,
                                      char text[static PPN_REASON_MAX + 1]);

/* Sets the reason, in printable ASCII, and its advice. The format may have {next} and {other}. */
void ppn_vm_explain(struct ppn_vm_status *status, struct ppn_advice advice, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The advice for a request that does not fit this state. */
struct ppn_advice ppn_vm_state_advice(enum ppn_vm_state state);

extern const char *const ppn_vm_state_words[], *const ppn_restart_words[],
                                                   *const ppn_isolation_words[];

/* "running", "kvm": the words in JSON and in stored records. Never NULL. */
const char *ppn_vm_state_name(enum ppn_vm_state state);
const char *ppn_isolation_name(enum ppn_isolation isolation);
/* PPN_ERROR_INVALID for any other word. */
enum ppn_error ppn_firmware_parse(const char *name, enum ppn_firmware *firmware) PPN_CHECK;
