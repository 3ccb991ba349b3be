// SPDX-License-Identifier: ISC
#pragma once

/* Where a machine should run: a pure function of (what this node knows of the others, the request).
 * Filter, classify, draw; integers only, so that every platform gets the same answer from the same
 * view. Advisory: the target calls placement_fit() again with what it really has, and may refuse.
 * Nothing here is stored, sent or remembered; all input is borrowed for the call.
 *
 * Nodes of a better class come first (enum placement_merit). Among nodes of one class, weighted
 * rendezvous hashing decides (Thaler, Ravishankar 1998; weights by Schindelhauer, Schomaker 2005):
 * each node draws -w / ln(u), u a hash of (seed, node), and the largest draw wins. A node
 * is thus chosen with probability proportional to its weight, and many requests on one stale view
 * spread instead of all meeting on the same node. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/facts.h"
#include "base/id.h"
#include "base/rights.h"
#include "base/vm.h"

/* Constants of the rules. */
enum {
    PLACEMENT_VCPUS_PER_CPU = 4,    /* promised vcpus per CPU; idle guests share well */
    PLACEMENT_ROOMY_SHARE = 5,      /* less than this part of the memory left: nearly full */
    PLACEMENT_BUSY_PER_MILLE = 1000 /* load of a node whose CPUs are all busy */
};

#define PLACEMENT_MIB (UINT64_C(1) << 20)

/* QEMU's own memory beside the guest's, an upper estimate: the program with its devices; stacks and
 * rings of a vcpu; page tables and caches that grow with the guest; TCG's translation cache. */
#define PLACEMENT_OVERHEAD_BASE_BYTES     (96 * PLACEMENT_MIB)
#define PLACEMENT_OVERHEAD_VCPU_BYTES     (4 * PLACEMENT_MIB)
#define PLACEMENT_OVERHEAD_MEMORY_DIVISOR 64
#define PLACEMENT_OVERHEAD_TCG_BYTES      (96 * PLACEMENT_MIB)
/* Never promised to guests: the host's own system and this daemon. */
#define PLACEMENT_HOST_RESERVE_BYTES (256 * PLACEMENT_MIB)

/* As gossip sees the node; a core includes no other core, so the caller translates. */
enum placement_state {
    PLACEMENT_STATE_ALIVE,
    PLACEMENT_STATE_SUSPECT,
    PLACEMENT_STATE_UNREACHABLE, /* lost from here; nobody may call it dead */
    PLACEMENT_STATE_DEAD,
    PLACEMENT_STATE_LEFT
};

/* One node of the view, all pointers borrowed. The target describes itself the same way (state
 * ALIVE, its own facts as they are now). */
struct placement_node {
    struct ppn_node_id id;
    const char *name;                  /* valid name, never NULL */
    uint32_t rights;                   /* PPN_RIGHT_*, as the log says */
    const struct ppn_profile *profile; /* NULL: nothing heard of it yet */
    const struct ppn_load *load;       /* NULL: nothing heard of it yet */
    enum placement_state state;
    bool path_degraded; /* from here: through a relay, or lossy */
    uint64_t age_ms;    /* of the load record; shown, not judged */
};

struct placement_request {
    uint64_t seed; /* of the draw among nodes of one class; another for each request */
    const struct ppn_demand *demand;
    const char *arch;      /* of the image, as `uname -m` says it; "" : any */
    uint32_t asker_rights; /* of the member that asks */
};

/* Why a node cannot take a machine, in the order in which the rules are tried. Up to DISK_TOTAL,
 * only another request helps: this one is not meant for the node, or the node is too small. Then
 * what a person can change least comes first. So the reason shown is the one that matters. */
#define PLACEMENT_REASONS(X)                                                                       \
    X(FITS)                                                                                        \
    X(NOT_NAMED)                                                                                   \
    X(LABEL)                                                                                       \
    X(CPUS)                                                                                        \
    X(MEMORY_TOTAL)                                                                                \
    X(DISK_TOTAL)                                                                                  \
    X(LEFT)                                                                                        \
    X(DEAD)                                                                                        \
    X(UNREACHABLE)                                                                                 \
    X(SUSPECT)                                                                                     \
    X(UNKNOWN)                                                                                     \
    X(NO_HOST)                                                                                     \
    X(RENTED)                                                                                      \
    X(OWN)                                                                                         \
    X(DISK_FAILED)                                                                                 \
    X(ARCH)                                                                                        \
    X(KVM)                                                                                         \
    X(ISOLATION)                                                                                   \
    X(CABLE)                                                                                       \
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

/* What puts a node before others, the weightiest first. */
enum placement_merit {
    PLACEMENT_OWNED = 32, /* not rented */
    PLACEMENT_REAL = 16,  /* KVM, no emulation */
    PLACEMENT_ROOMY = 8,  /* not nearly full with this machine */
    PLACEMENT_CABLED = 4, /* not on Wi-Fi */
    PLACEMENT_DIRECT = 2, /* reached well, and without a relay */
    PLACEMENT_RESTED = 1  /* neither busy nor slowed down by heat */
};

/* The numbers a verdict rests on; filled as far as the rules got (zero where nothing was known). */
struct placement_verdict {
    enum placement_reason reason;
    uint32_t class;              /* FITS: sum of its merits; the larger class is the better one */
    bool emulated;               /* would run under TCG: no isolation */
    bool image_present;          /* its gossiped tag list names the image */
    uint64_t memory_need_bytes;  /* with QEMU's overhead */
    uint64_t memory_total_bytes; /* what may be promised while there is no VM */
    uint64_t memory_free_bytes;  /* what may still be promised */
    uint64_t disk_need_bytes;    /* with the image, where it must be fetched */
    uint64_t disk_total_bytes;   /* of an empty disk, less what stays free (base/disk.h) */
    uint64_t disk_free_bytes;    /* likewise, as it is */
    uint32_t vcpus_free;         /* under the overcommit limit */
    uint32_t label;              /* index of the demand's label that did not match (LABEL) */
};

/* One row of the table. */
struct placement_row {
    const struct placement_node *node; /* borrowed from the view */
    struct placement_verdict verdict;
    uint64_t draw; /* the rendezvous draw, ranked descending within the class */
};

/* Memory to reserve for a machine: guest maximum plus overhead. Saturates, never wraps. The one
 * formula for placement, reservations and shown figures. */
uint64_t placement_memory_need_bytes(const struct ppn_demand *demand, bool emulated);

/* Whether a machine like this would run under TCG on that profile. */
bool placement_emulated(const struct ppn_profile *profile, const struct ppn_demand *demand);

/* The shared rule of chooser and target. Returns verdict->reason. */
enum placement_reason placement_fit(const struct placement_node *node,
                                    const struct placement_request *request,
                                    struct placement_verdict *verdict);

/* Whether a VM that this node has already may start now: FITS, RENTED, OWN, KVM, MEMORY or
 * MEMORY_AVAILABLE. What else a request may ask for was judged when the VM was made. Returns
 * verdict->reason. */
enum placement_reason placement_start(const struct placement_node *node,
                                      const struct placement_request *request,
                                      struct placement_verdict *verdict);

/* One sentence for people: the cause in numbers and, where there is one, the next step; for a node
 * that fits, the merits that it lacks. Always terminated; cut to capacity. */
void placement_verdict_text(const struct placement_node *node,
                            const struct placement_request *request,
                            const struct placement_verdict *verdict, char *text, size_t capacity);

/* Fills rows[0..count) : first the nodes that fit, best first, then the rejected ones, nearest to
 * fitting first. Returns how many fit. The order of `nodes` does not matter; ids must be distinct.
 * count may be 0. Cost O(count log count), no allocation beyond qsort's own. */
size_t placement_rank(const struct placement_node *nodes, size_t count,
                      const struct placement_request *request, struct placement_row *rows);

/* Why nothing fits: each reason once, with one of its nodes and the next step, the nearest to
 * fitting first; what does not fit into the text is left out. For rows of which none fits. */
void placement_none_text(const struct placement_row *rows, size_t count,
                         const struct placement_request *request, char *text, size_t capacity);
