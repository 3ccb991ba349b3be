// SPDX-License-Identifier: ISC
#pragma once

/* Chooses the node for a VM. It is a pure function of the request and of this node's view. It
 * filters the nodes, sorts them into classes, and draws among them. It uses only integers, so that
 * every platform gets the same answer from the same view. The result is only advice: the target
 * calls placement_fit() again with its real numbers, and may refuse. Nothing is stored or sent; all
 * input is borrowed for the call.
 *
 * Nodes of a better class come first (enum placement_merit). Among nodes of one class, weighted
 * rendezvous hashing decides (Thaler, Ravishankar 1998; weights by Schindelhauer, Schomaker 2005):
 * each node draws -w / ln(u), where u is a hash of (seed, node), and the largest draw wins. A node
 * is thus chosen with probability proportional to its weight, and many requests that use the same
 * stale view do not all go to the same node. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/model/disk.h"
#include "lib/model/facts.h"
#include "lib/base/id.h"
#include "lib/model/rights.h"
#include "lib/model/vm.h"

/* Constants of the rules. */
enum {
    PLACEMENT_ROOMY_SHARE = 5,      /* a node with less than 1/5 of its memory left is nearly full */
    PLACEMENT_BUSY_PER_MILLE = 1000 /* load of a node whose CPUs are all busy */
};

#define PLACEMENT_MIB (UINT64_C(1) << 20)

/* An upper estimate of the memory that QEMU needs in addition to the VM's. BASE: the program and
 * its devices. VCPU: stacks and rings. MEMORY: page tables and caches, which grow with the VM. TCG:
 * the translation cache, which is a quarter of a larger guest's memory, up to TCG_MAX. */
#define PLACEMENT_OVERHEAD_BASE_BYTES     (96 * PLACEMENT_MIB)
#define PLACEMENT_OVERHEAD_VCPU_BYTES     (4 * PLACEMENT_MIB)
#define PLACEMENT_OVERHEAD_MEMORY_DIVISOR 64
#define PLACEMENT_OVERHEAD_TCG_BYTES      (96 * PLACEMENT_MIB)
#define PLACEMENT_OVERHEAD_TCG_MAX_BYTES  (512 * PLACEMENT_MIB)
/* Memory for the machine's own system and this daemon. VMs never get it. */
#define PLACEMENT_HOST_RESERVE_BYTES (256 * PLACEMENT_MIB)

/* The state of the node in gossip. The caller translates it, because a core includes no other
 * core. */
enum placement_state {
    PLACEMENT_STATE_ALIVE,
    PLACEMENT_STATE_SUSPECT,
    PLACEMENT_STATE_UNREACHABLE, /* this node cannot reach it, but it may be alive */
    PLACEMENT_STATE_DEAD,
    PLACEMENT_STATE_LEFT
};

/* One node of the view, all pointers borrowed. The target describes itself the same way (state
 * ALIVE, its own facts as they are now). */
struct placement_node {
    struct ppn_node_id id;
    const char *name;                  /* valid name, never NULL */
    uint32_t rights;                   /* PPN_RIGHT_*, as the log says */
    const struct ppn_profile *profile; /* NULL: not received yet */
    const struct ppn_load *load;       /* NULL: not received yet */
    enum placement_state state;
    bool path_degraded; /* the path from this node uses a relay, or loses packets */
    bool away;          /* it has not shown that it is at home, so a thief may have it */
    bool sealed;        /* its TPM has shown that lately */
    uint64_t age_ms;    /* of the load record; only for display */
};

struct placement_request {
    uint64_t seed; /* for the draw among nodes of one class; differs for each request */
    const struct ppn_demand *demand;
    bool only_stores;            /* it asks for a replica, which any architecture can hold */
    uint32_t asker_rights;       /* of the member that asks */
    bool own_only;               /* see placement_require_consent */
    ppn_feature_set features_preferred; /* a node without one of these ranks lower */
    /* The size of the VM's disk, if the demand has only the space that is still needed; else 0. */
    uint64_t whole_disk_bytes;
    uint64_t data_bytes; /* what the disk holds already, which counts if it is thin */
    uint64_t memory_saving_bytes; /* the part of its memory that the guest starts without */
    bool suggests_thin;  /* a refusal says so if a thin disk would fit */
    enum ppn_work work;  /* decides how much disk space must stay free; optional work if unset */
    const char *vm_name; /* for that advice, if the VM exists already; else NULL */
    uint16_t running_vlan; /* the VLAN that the guest stays on until its next start; 0: none */
};

/* Why a node cannot take a VM, in the order in which the rules are checked. Up to DISK_TOTAL, only
 * a different request helps: the request excludes the node, or the node is too small. The remaining
 * reasons begin with those that are hardest to change. So the user sees the most important
 * reason. Only NO_CONSENT is checked out of order, last, so it means that consent would help.
 * VMS_OFF and BATTERY_LOW come only from failover.h. */
#define PLACEMENT_REASONS(X)                                                                       \
    X(FITS)                                                                                        \
    X(NOT_NAMED)                                                                                   \
    X(ARCH)                                                                                        \
    X(LABEL)                                                                                       \
    X(CPUS)                                                                                        \
    X(MEMORY_TOTAL)                                                                                \
    X(DISK_TOTAL)                                                                                  \
    X(LEFT)                                                                                        \
    X(DEAD)                                                                                        \
    X(UNREACHABLE)                                                                                 \
    X(SUSPECT)                                                                                     \
    X(UNKNOWN)                                                                                     \
    X(TOO_OLD)                                                                                     \
    X(NO_HOST)                                                                                     \
    X(RENTED)                                                                                      \
    X(NO_CONSENT)                                                                                  \
    X(OWN)                                                                                         \
    X(DISK_FAILED)                                                                                 \
    X(VMS_OFF)                                                                                     \
    X(BATTERY_LOW)                                                                                 \
    X(UNSEALED)                                                                                    \
    X(KVM)                                                                                         \
    X(ISOLATION)                                                                                   \
    X(CABLE)                                                                                       \
    X(VLAN)                                                                                        \
    X(OVMF)                                                                                        \
    X(SWTPM)                                                                                       \
    X(SWAP)                                                                                        \
    X(AWAY)                                                                                        \
    X(CORDONED)                                                                                    \
    X(BATTERY)                                                                                     \
    X(LID)                                                                                         \
    X(VCPUS)                                                                                       \
    X(MEMORY)                                                                                      \
    X(MEMORY_AVAILABLE)                                                                            \
    X(DISK)

enum placement_reason {
#define X(name) PLACEMENT_##name,
    PLACEMENT_REASONS(X)
#undef X
        PLACEMENT_REASON_COUNT
};

/* Properties that rank a node higher, the most important first. */
enum placement_merit {
    PLACEMENT_SPACIOUS = 512,  /* has enough disk space even for optional work of this size */
    PLACEMENT_LAN_CABLE = 256, /* gives the VM's card in the LAN a cable */
    PLACEMENT_OWNED = 128,     /* not rented */
    PLACEMENT_REAL = 64,       /* KVM, no emulation */
    PLACEMENT_UPGRADED = 32,   /* has the features that the request prefers */
    PLACEMENT_WHOLE_DISK = 16, /* need not make a default disk smaller */
    PLACEMENT_ROOMY = 8,       /* not nearly full after it takes this VM */
    PLACEMENT_CABLED = 4,      /* not on Wi-Fi */
    PLACEMENT_DIRECT = 2,      /* its path is good and uses no relay */
    PLACEMENT_RESTED = 1       /* neither busy nor slowed down by heat */
};

/* The result for one node, and the numbers behind it. Numbers that are not known are zero. */
struct placement_verdict {
    enum placement_reason reason;
    uint32_t class;              /* FITS: sum of its merits; the larger class is the better one */
    bool emulated;               /* would run under TCG: no isolation */
    bool image_present;          /* its gossiped tag list names the image */
    uint64_t memory_need_bytes;  /* with QEMU's overhead */
    uint64_t memory_total_bytes; /* memory for VMs when the node has none */
    uint64_t memory_free_bytes;  /* the part of it that is not reserved yet */
    uint64_t disk_need_bytes;    /* includes the image if that must be fetched */
    uint64_t disk_full_bytes;    /* the same for a disk that is not thin */
    uint64_t disk_thin_bytes;    /* and for one that is */
    uint64_t disk_total_bytes;   /* what the request's work may take of an empty disk */
    uint64_t disk_free_bytes;    /* and what it may take now (lib/model/disk.h) */
    uint64_t disk_lack_bytes;    /* how much must be freed before it fits */
    uint32_t vcpus_free;         /* under the overcommit limit */
    uint32_t label;              /* index of the demand's label that did not match (LABEL) */
};

/* One row of the table. */
struct placement_row {
    const struct placement_node *node; /* borrowed from the view */
    struct placement_verdict verdict;
    uint64_t draw; /* the rendezvous draw, ranked descending within the class */
};

/* The memory to reserve for a VM: its maximum plus QEMU's overhead. The sum saturates and never
 * wraps. Placement, reservations and displayed numbers all use this formula. */
uint64_t placement_memory_need_bytes(const struct ppn_demand *demand, bool emulated);

/* Keeps a new VM off rented machines, because their providers can read it. Call it on the origin,
 * with the whole pool, unless the request allows rented machines. It has no effect if the request
 * names a machine, if the pool has only rented ones, or if the asker may use no others. */
void placement_require_consent(struct placement_request *request,
                               const struct placement_node *nodes, size_t count);
bool placement_lacks_consent(const struct placement_node *node,
                             const struct placement_request *request);

/* Whether the node can connect a VM's card to its LAN. */
bool placement_connects_lan(const struct ppn_profile *profile);
/* Whether the machine is behind a router that the pool does not know. */
bool placement_has_unknown_router(const struct placement_node *node);
/* A VLAN that the request needs and the node does not carry, or 0. */
uint16_t placement_vlan_lacking(const struct ppn_profile *profile,
                                const struct placement_request *request);
/* False only if their networks, or the public addresses of their routers, are known to differ. */
bool placement_same_lan(const struct placement_node *a, const struct placement_node *b);
/* Why the LAN of `from` would not reach a VM at its address once `from` is lost and the VM runs on
 * `to`; NULL: it would. The VM has a LAN interface, or else a published port. */
const char *placement_lan_loss(const struct placement_node *nodes, size_t count,
                               const struct placement_node *from, const struct placement_node *to,
                               const struct ppn_demand *demand);

/* If not, *missing is the index of the first label of the demand that the node does not have. */
bool placement_has_labels(const struct ppn_profile *profile, const struct ppn_demand *demand,
                          uint32_t *missing);

/* Changes a load to that of an idle machine. A VM that stays off needs only a machine that is large
 * enough, and room on its disk. */
static inline void placement_as_if_idle(struct ppn_load *load)
{
    load->memory_reserved_bytes = load->vcpus_reserved = 0;
    load->memory_available_bytes = UINT64_MAX;
}

/* Whether this VM would run under TCG on a node with this profile. */
bool placement_emulated(const struct ppn_profile *profile, const struct ppn_demand *demand);

/* Checks whether the VM fits on the node. Origin and target both use it. Returns
 * verdict->reason. */
enum placement_reason placement_fit(const struct placement_node *node,
                                    const struct placement_request *request,
                                    struct placement_verdict *verdict);

/* Whether a VM that this node has already may start now: FITS, RENTED, OWN, ARCH, UNSEALED, KVM,
 * MEMORY or MEMORY_AVAILABLE. The other demands were checked when the VM was created. Returns
 * verdict->reason. */
enum placement_reason placement_start(const struct placement_node *node,
                                      const struct placement_request *request,
                                      struct placement_verdict *verdict);

/* Only the sizes, for a VM that grows where it is. The node has a profile and a load. */
enum placement_reason placement_room(const struct placement_node *node,
                                     const struct placement_request *request,
                                     struct placement_verdict *verdict);

/* Writes one sentence for the user: the cause with its numbers, and the next step if there is one.
 * For a node that fits, it lists the missing merits. The text is cut to capacity and always ends
 * with NUL. Returns that step. */
struct ppn_advice placement_verdict_text(const struct placement_node *node,
                                         const struct placement_request *request,
                                         const struct placement_verdict *verdict, char *text,
                                         size_t capacity);

/* The same as a failure with the code REFUSED. */
void placement_refuse(const struct placement_node *node, const struct placement_request *request,
                      const struct placement_verdict *verdict, struct ppn_failure *failure);

/* Fills rows[0..count) : first the nodes that fit, best first, then the rejected ones, nearest to
 * fitting first. Returns how many fit. The order of `nodes` does not matter; ids must be distinct.
 * count may be 0. Cost O(count log count), no allocation beyond qsort's own. */
size_t placement_rank(const struct placement_node *nodes, size_t count,
                      const struct placement_request *request, struct placement_row *rows);

/* Explains why no node fits; no row may be FITS. It lists each reason once, with one of its nodes
 * and the next step. Nodes that almost fit come first. Reasons that exceed the capacity are left
 * out. Returns the step for the first. */
struct ppn_advice placement_none_text(const struct placement_row *rows, size_t count,
                                      const struct placement_request *request, char *text,
                                      size_t capacity);

/* What to append to those texts if the node lacks disk space; else "". */
const char *placement_way_out(const struct placement_verdict *verdict);
