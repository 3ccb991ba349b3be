// SPDX-License-Identifier: ISC
#include <stdio.h>
#include <string.h>

#include "lib/base/assert.h"
#include "lib/base/number.h"
#include "lib/base/step.h"
#include "lib/model/too_old.h"
#include "placement/placement.h"

enum { SIZE_TEXT = 32 };

/* Formats a size as "640 MiB" or "1.5 GiB". Needed and free sizes are both rounded down, so that
 * the user can compare them. */
static const char *size_text(uint64_t bytes, char text[static SIZE_TEXT])
{
    uint64_t mib = bytes / PLACEMENT_MIB;
    if (mib < 1024)
        snprintf(text, SIZE_TEXT, "%llu MiB", (unsigned long long)mib);
    else
        snprintf(text, SIZE_TEXT, "%llu.%llu GiB", (unsigned long long)(mib / 1024),
                 (unsigned long long)(mib % 1024 * 10 / 1024));
    return text;
}

/* A shortage is rounded up, so that freeing that much is enough. */
static const char *shortage_text(uint64_t bytes, char text[static SIZE_TEXT])
{
    uint64_t unit = bytes <= 1024 * PLACEMENT_MIB ? PLACEMENT_MIB : 103 * PLACEMENT_MIB;

    return size_text(bytes + ppn_min(unit - 1, UINT64_MAX - bytes), text);
}

static const char *kvm_text(enum ppn_kvm_level level)
{
    switch (level) {
    case PPN_KVM_NONE:
        return "it cannot use hardware virtualisation";
    case PPN_KVM_DEVICE:
        return "KVM has not passed its test yet";
    case PPN_KVM_RUNS:
        return "KVM runs guests far too slowly to be usable";
    case PPN_KVM_FAST:
    case PPN_KVM_BOOTS:
        break;
    }
    return "KVM is fast";
}

static const char *isolation_text(enum ppn_isolation isolation)
{
    static const char *const names[] = {"tcg", "kvm", "kvm+sandbox", "sev-snp", "tdx"};
    return (unsigned)isolation < sizeof(names) / sizeof(*names) ? names[isolation] : "unknown";
}

static struct ppn_advice advice_for(enum placement_reason reason, const char *node)
{
    static const enum ppn_action actions[PLACEMENT_REASON_COUNT] = {
        [PLACEMENT_DEAD] = PPN_ACTION_WHY,
        [PLACEMENT_UNREACHABLE] = PPN_ACTION_WHY,
        [PLACEMENT_NO_HOST] = PPN_ACTION_SHOW_RIGHTS,
        [PLACEMENT_VMS_OFF] = PPN_ACTION_RESTART_DAEMON,
        [PLACEMENT_UNSEALED] = PPN_ACTION_SHOW_SEALING,
        [PLACEMENT_BATTERY] = PPN_ACTION_CHOOSE_NODE,
        [PLACEMENT_LID] = PPN_ACTION_CHOOSE_NODE,
        [PLACEMENT_SWAP] = PPN_ACTION_SETUP,
        [PLACEMENT_DISK] = PPN_ACTION_SHOW_SPACE,
        [PLACEMENT_AWAY] = PPN_ACTION_UNLOCK,
        [PLACEMENT_CORDONED] = PPN_ACTION_UNCORDON};
    if (reason == PLACEMENT_KVM)
        return PPN_NEXT_OR(PPN_STEP(DOCTOR), PPN_STEP(ALLOW_EMULATION));
    if (reason == PLACEMENT_NO_CONSENT)
        return PPN_NEXT(USE_RENTED);
    if (reason == PLACEMENT_OVMF || reason == PLACEMENT_SWTPM)
        return PPN_NEXT(INSTALL, reason == PLACEMENT_OVMF ? "ovmf" : "swtpm", node);
    return (struct ppn_advice){.next = ppn_step(actions[reason], node, NULL)};
}

static bool would_fit_thin(const struct placement_request *request,
                           const struct placement_verdict *verdict)
{
    return request->suggests_thin && !request->demand->thin &&
           (verdict->reason == PLACEMENT_DISK || verdict->reason == PLACEMENT_DISK_TOTAL) &&
           verdict->disk_thin_bytes <= verdict->disk_free_bytes;
}

/* Declaring the VLAN helps only a machine that has a cable. */
static struct ppn_advice vlan_advice(const struct placement_node *node,
                                     const struct placement_request *request)
{
    char id[sizeof("65535")];
    if (node->profile->link != PPN_LINK_CABLE)
        return PPN_CAUSE(NONE);

    snprintf(id, sizeof(id), "%u", placement_vlan_lacking(node->profile, request));
    return PPN_NEXT(ADD_VLAN, node->name, id);
}

static void text_of_vlan(const struct placement_node *node, const struct placement_request *request,
                         char *text, size_t capacity)
{
    struct ppn_advice advice = vlan_advice(node, request);
    uint16_t id = placement_vlan_lacking(node->profile, request);

    if (node->profile->link != PPN_LINK_CABLE)
        snprintf(text, capacity, "it has no cable, which VLAN %u needs", id);
    else
        ppn_advise(text, capacity, &advice,
                   "it does not carry VLAN %u; if its switch port does, use {next}", id);
}

static struct ppn_advice advice_of(const struct placement_node *node,
                                   const struct placement_request *request,
                                   const struct placement_verdict *verdict)
{
    if (verdict->reason == PLACEMENT_VLAN)
        return vlan_advice(node, request);
    if (!would_fit_thin(request, verdict))
        return advice_for(verdict->reason, node->name);

    return PPN_NEXT_OR(PPN_STEP(SHOW_SPACE, node->name),
                       request->vm_name != NULL ? PPN_STEP(MAKE_THIN, request->vm_name)
                                                : PPN_STEP(USE_THIN));
}

/* Reasons that depend on the request: a different request could fit. */
static void text_of_kind(const struct placement_node *node, const struct ppn_demand *demand,
                         const struct placement_verdict *verdict, char *text, size_t capacity)
{
    char need[SIZE_TEXT], have[SIZE_TEXT], lack[SIZE_TEXT];
    switch ((int)verdict->reason) { /* other functions handle the other reasons */
    case PLACEMENT_NOT_NAMED:
        snprintf(text, capacity, "the request names another node, %s", demand->node);
        return;
    case PLACEMENT_ARCH:
        snprintf(text, capacity, "it runs no VMs, because its CPU is not x86-64");
        return;
    case PLACEMENT_LABEL:
        snprintf(text, capacity, "it does not have the label %s=%s",
                 demand->labels[verdict->label].key, demand->labels[verdict->label].value);
        return;
    case PLACEMENT_CPUS:
        snprintf(text, capacity, "it has %u CPUs, but %u vcpus are requested", node->profile->cpus,
                 demand->vcpus);
        return;
    case PLACEMENT_MEMORY_TOTAL:
        snprintf(text, capacity, "it has %s of memory for VMs, but %s is needed",
                 size_text(verdict->memory_total_bytes, have),
                 size_text(verdict->memory_need_bytes, need));
        return;
    default:
        PPN_ASSERT(verdict->reason == PLACEMENT_DISK_TOTAL);
        snprintf(text, capacity, "its disk is %s too small: it has %s for VMs, and %s is needed",
                 shortage_text(verdict->disk_need_bytes - verdict->disk_total_bytes, lack),
                 size_text(verdict->disk_total_bytes, have),
                 size_text(verdict->disk_need_bytes, need));
    }
}

static void text_of_lack(const struct placement_node *node, const struct placement_request *request,
                         const struct placement_verdict *verdict, char *text, size_t capacity)
{
    const struct ppn_profile *profile = node->profile;
    struct ppn_advice advice = advice_for(verdict->reason, node->name);
    switch ((int)verdict->reason) { /* other functions handle the other reasons */
    case PLACEMENT_UNSEALED:
        ppn_advise(text, capacity, &advice,
                   "it is not sealed; `{next}` shows why, and how to seal it");
        return;
    case PLACEMENT_KVM:
        ppn_advise(text, capacity, &advice,
                   "%s, and emulation is slow and not isolated; see `{next}` there, or use {other}",
                   kvm_text(profile->kvm));
        return;
    case PLACEMENT_CABLE:
        if (placement_has_unknown_router(node)) {
            snprintf(text, capacity, "it is behind a router that the pool does not know");
            return;
        }
        snprintf(text, capacity, "it is not on the LAN by cable or Wi-Fi");
        return;
    case PLACEMENT_TOO_OLD:
        snprintf(text, capacity, "its version %s is older than " PPN_OLDEST_RELEASE "; upgrade %s",
                 profile->version, node->name);
        return;
    case PLACEMENT_VLAN:
        text_of_vlan(node, request, text, capacity);
        return;
    case PLACEMENT_OVMF:
        ppn_advise(text, capacity, &advice,
                   "it does not have the UEFI firmware; run there: {next}");
        return;
    case PLACEMENT_SWTPM:
        ppn_advise(text, capacity, &advice,
                   "it does not have swtpm for the VM's TPM; run there: {next}");
        return;
    case PLACEMENT_SWAP:
        ppn_advise(text, capacity, &advice,
                   "its swap is not encrypted, and could store the VM's key; run there: {next}");
        return;
    case PLACEMENT_AWAY:
        ppn_advise(text, capacity, &advice,
                   "it is not known to be on its usual network; see `{next}`");
        return;
    default:
        PPN_ASSERT(verdict->reason == PLACEMENT_ISOLATION);
        snprintf(text, capacity, "its best isolation is %s, but %s is required",
                 isolation_text(verdict->emulated ? PPN_ISOLATION_TCG : profile->isolation_max),
                 isolation_text(request->demand->isolation_min));
    }
}

/* Reasons that depend on the node's properties or on its state in gossip. */
static void text_of_node(const struct placement_node *node, const struct placement_request *request,
                         const struct placement_verdict *verdict, char *text, size_t capacity)
{
    struct ppn_advice advice = advice_for(verdict->reason, node->name);
    switch ((int)verdict->reason) { /* other functions handle the other reasons */
    case PLACEMENT_LEFT:
        snprintf(text, capacity, "it left the pool; start ppn-node on it again");
        return;
    case PLACEMENT_DEAD:
        ppn_advise(text, capacity, &advice, "it is dead; see `{next}`");
        return;
    case PLACEMENT_UNREACHABLE:
        ppn_advise(text, capacity, &advice, "it cannot be reached from here; see `{next}`");
        return;
    case PLACEMENT_SUSPECT:
        snprintf(text, capacity, "it is not answering at the moment (suspect)");
        return;
    case PLACEMENT_UNKNOWN:
        snprintf(text, capacity, "it has not reported its resources yet; try again in a moment");
        return;
    case PLACEMENT_NO_HOST:
        ppn_advise(text, capacity, &advice, "it is not allowed to run VMs; see `{next}`");
        return;
    case PLACEMENT_RENTED:
        snprintf(
            text, capacity, "it is rented: %s",
            request->demand->lan      ? "it is not on your LAN"
            : ppn_firewall_any(&request->demand->firewall)
                ? "it runs no VM with --outbound or --no-internet"
            : request->demand->sealed ? "such a machine is never sealed"
            : request->demand->encrypted && !request->demand->private_only
                ? "it never gets a key, so it runs only VMs that were created with --no-encrypt"
                : "its provider could read the VM");
        return;
    case PLACEMENT_NO_CONSENT:
        ppn_advise(text, capacity, &advice,
                   "it is rented, so its provider could read the VM; to accept that, use {next}");
        return;
    case PLACEMENT_OWN:
        snprintf(text, capacity, "it does not run VMs for a rented machine");
        return;
    case PLACEMENT_DISK_FAILED:
        snprintf(text, capacity, "its disk cannot be written");
        return;
    case PLACEMENT_VMS_OFF:
        ppn_advise(text, capacity, &advice, "its VMs are turned off; run there: {next}");
        return;
    case PLACEMENT_BATTERY_LOW:
        snprintf(text, capacity, "its battery is low; plug it in");
        return;
    default:
        text_of_lack(node, request, verdict, text, capacity);
    }
}

/* The free space is the FREE of `ppn df`. That stops at 0, where reservations may exceed the disk's
 * space by an unknown amount. The refusal of a replica must fit into its VM's status, so it only
 * states the shortage. */
static void text_of_disk(const struct placement_node *node, const struct placement_request *request,
                         const struct placement_verdict *verdict, char *text, size_t capacity)
{
    char lack[SIZE_TEXT], have[SIZE_TEXT], need[SIZE_TEXT], stays[SIZE_TEXT];
    char takes[2 * SIZE_TEXT] = "", figures[6 * SIZE_TEXT] = "";
    uint64_t free_bytes = node->load->disk_free_bytes;
    uint64_t stays_bytes =
        ppn_minus(free_bytes + verdict->disk_lack_bytes, verdict->disk_need_bytes);

    if (verdict->disk_need_bytes >= PLACEMENT_MIB)
        snprintf(takes, sizeof(takes), " this takes %s,", size_text(verdict->disk_need_bytes, need));
    if (!request->only_stores)
        snprintf(figures, sizeof(figures), ": %s is free,%s and %s must stay free",
                 size_text(free_bytes, have), takes, size_text(stays_bytes, stays));
    snprintf(text, capacity, "it needs %s%s more disk space%s", free_bytes == 0 ? "at least " : "",
             shortage_text(verdict->disk_lack_bytes, lack), figures);
}

/* Temporary reasons. */
static void text_of_room(const struct placement_node *node, const struct placement_request *request,
                         const struct placement_verdict *verdict, char *text, size_t capacity)
{
    char need[SIZE_TEXT], have[SIZE_TEXT];
    struct ppn_advice advice = advice_for(verdict->reason, node->name);
    switch ((int)verdict->reason) { /* other functions handle the other reasons */
    case PLACEMENT_CORDONED:
        ppn_advise(text, capacity, &advice,
                   "it is cordoned (accepts no new VMs); to undo that, run `{next}`");
        return;
    case PLACEMENT_BATTERY:
        ppn_advise(text, capacity, &advice,
                   "it runs on battery; plug it in, or choose it with {next}");
        return;
    case PLACEMENT_LID:
        ppn_advise(
            text, capacity, &advice,
            "its lid is closed and it is not plugged in; plug it in, or choose it with {next}");
        return;
    case PLACEMENT_VCPUS:
        snprintf(text, capacity,
                 "it has capacity for %u more vcpus (%u per CPU), but %u are requested; raise its "
                 "setting vcpus-per-cpu",
                 verdict->vcpus_free, ppn_vcpus_per_cpu(node->profile), request->demand->vcpus);
        return;
    case PLACEMENT_MEMORY:
        snprintf(text, capacity, "it needs %s of memory including QEMU, but only %s is unreserved",
                 size_text(verdict->memory_need_bytes, need),
                 size_text(verdict->memory_free_bytes, have));
        return;
    case PLACEMENT_MEMORY_AVAILABLE:
        snprintf(text, capacity,
                 "it needs %s of memory, but other programs leave only %s available",
                 size_text(verdict->memory_need_bytes, need),
                 size_text(node->load->memory_available_bytes, have));
        return;
    default:
        PPN_ASSERT(verdict->reason == PLACEMENT_DISK);
        text_of_disk(node, request, verdict, text, capacity);
    }
}

/* Lists the merits that a fitting node lacks. */
static void text_of_class(uint32_t class, char *text, size_t capacity)
{
    static const struct {
        enum placement_merit merit;
        const char *lacks;
    } merits[] = {{PLACEMENT_OWNED, "is rented (its provider could read the VM)"},
                  {PLACEMENT_REAL, "would emulate the VM (slow and not isolated)"},
                  {PLACEMENT_UPGRADED, "needs an upgrade"},
                  {PLACEMENT_WHOLE_DISK, "would give it a smaller disk than usual"},
                  {PLACEMENT_ROOMY, "is nearly full"},
                  {PLACEMENT_CABLED, "is on Wi-Fi"},
                  {PLACEMENT_DIRECT, "has a relayed or poor connection"},
                  {PLACEMENT_RESTED, "is under heavy load or running hot"}};
    size_t count = sizeof(merits) / sizeof(*merits), lacking = 0, listed = 0;
    for (size_t i = 0; i < count; i++)
        lacking += (class & merits[i].merit) == 0;

    size_t used = (size_t)snprintf(text, capacity, "fits");
    for (size_t i = 0; i < count && used < capacity; i++) {
        if ((class & merits[i].merit) != 0)
            continue;
        listed++;
        const char *joint = listed == 1 ? ", but " : listed == lacking ? " and " : ", ";
        used += (size_t)snprintf(text + used, capacity - used, "%s%s", joint, merits[i].lacks);
    }
}

struct ppn_advice placement_verdict_text(const struct placement_node *node,
                                         const struct placement_request *request,
                                         const struct placement_verdict *verdict, char *text,
                                         size_t capacity)
{
    PPN_ASSERT(capacity > 0);
    if (verdict->reason == PLACEMENT_FITS)
        text_of_class(verdict->class, text, capacity);
    else if (verdict->reason < PLACEMENT_LEFT)
        text_of_kind(node, request->demand, verdict, text, capacity);
    else if (verdict->reason < PLACEMENT_CORDONED)
        text_of_node(node, request, verdict, text, capacity);
    else
        text_of_room(node, request, verdict, text, capacity);

    struct ppn_advice advice = advice_of(node, request, verdict);
    size_t used = strlen(text);
    if (would_fit_thin(request, verdict))
        ppn_advise(text + used, capacity - used, &advice, "; use {other}, or see {next}");
    return advice;
}

void placement_refuse(const struct placement_node *node, const struct placement_request *request,
                      const struct placement_verdict *verdict, struct ppn_failure *failure)
{
    failure->code = PPN_ERROR_REFUSED;
    failure->advice =
        placement_verdict_text(node, request, verdict, failure->text, sizeof(failure->text));
}

/* Appends "; m3 and 2 more: REASON" to the text. If that is too long, the first reason is cut, and
 * a later reason is left out. */
static void add_reason(const struct placement_row *row, uint32_t others, bool first,
                       const struct placement_request *request, char *text, size_t capacity)
{
    char reason[PPN_FAILURE_TEXT_MAX], more[32] = "", part[PPN_FAILURE_TEXT_MAX + 128];
    size_t used = strlen(text);
    placement_verdict_text(row->node, request, &row->verdict, reason, sizeof(reason));
    if (others > 0)
        snprintf(more, sizeof(more), " and %u more", others);
    int size = snprintf(part, sizeof(part), "; %s%s: %s", row->node->name, more, reason);
    if (first || (size > 0 && (size_t)size < capacity - used))
        snprintf(text + used, capacity - used, "%s", part);
}

/* Lists every reason once. The most common reason alone may not help: for example, the user
 * cordoned those nodes on purpose. */
struct ppn_advice placement_none_text(const struct placement_row *rows, size_t count,
                                      const struct placement_request *request, char *text,
                                      size_t capacity)
{
    uint32_t counts[PLACEMENT_REASON_COUNT] = {0};
    struct ppn_advice advice = PPN_NEXT(LIST_NODES);
    size_t reasons = 0;
    PPN_ASSERT(capacity > 0);
    for (size_t i = 0; i < count; i++) {
        PPN_ASSERT(rows[i].verdict.reason != PLACEMENT_FITS);
        counts[rows[i].verdict.reason]++;
    }
    /* If the request names a node, the other nodes are not listed. */
    counts[PLACEMENT_NOT_NAMED] = 0;
    /* The option comes first, because a long text is cut at its end. */
    bool needs_consent = counts[PLACEMENT_NO_CONSENT] > 0;
    counts[PLACEMENT_NO_CONSENT] = 0;
    if (needs_consent)
        ppn_advise(text, capacity, &PPN_NEXT(USE_RENTED),
                   "only a rented machine can take it, with {next}");
    else if (count == 1)
        snprintf(text, capacity, "no machine can take it");
    else
        snprintf(text, capacity, "none of %zu machines can take it", count);
    /* The rows are sorted: nodes that almost fit come first. */
    for (size_t i = 0; i < count; i++) {
        uint32_t *alike = &counts[rows[i].verdict.reason];
        if (*alike == 0)
            continue;
        add_reason(&rows[i], *alike - 1, reasons == 0, request, text, capacity);
        if (reasons == 0)
            advice = advice_of(rows[i].node, request, &rows[i].verdict);
        *alike = 0;
        reasons++;
    }
    if (needs_consent && advice.next.action == PPN_ACTION_NONE)
        advice.next = PPN_STEP(USE_RENTED);
    else if (needs_consent && advice.other.action == PPN_ACTION_NONE)
        advice.other = PPN_STEP(USE_RENTED);
    if (reasons == 0 && request->demand->node[0] != '\0')
        ppn_advise(text, capacity, &advice, "no machine is named %s; see `{next}`",
                   request->demand->node);
    else if (reasons == 0)
        ppn_advise(text, capacity, &advice, "no machine is known; see `{next}`");
    return advice;
}

const char *placement_way_out(const struct placement_verdict *verdict)
{
    if (verdict->reason == PLACEMENT_DISK_TOTAL)
        return ". Use a machine with a larger disk";
    return verdict->reason == PLACEMENT_DISK
               ? ". Check its trash, move a VM away from there, or use another machine"
               : "";
}
