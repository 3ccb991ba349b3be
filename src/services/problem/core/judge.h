// SPDX-License-Identifier: ISC
#pragma once

/* The evaluators, which are in evaluate_*.c. Each takes facts, and adds the problems that follow
 * from them. All pointers are borrowed, and zeros mean that nothing is wrong. Evaluate the VMs
 * first, because they add to the counts of their machine and of the pool. Then evaluate the
 * machines, then the pool, and what-if last. */

#include "lib/host/hardware_facts.h"
#include "lib/host/kvm.h"
#include "lib/host/prerequisites.h"
#include "lib/model/facts.h"
#include "lib/model/vm.h"
#include "services/problem/core/list.h"
#include "services/upgrade/core/feed.h"

enum { PROBLEM_DISK_MAX_GIB = 4096 }; /* no larger disk than this is proposed */

/* A problem that another module has found and worded. `cause` is NULL if there is none. */
struct problem_report {
    const char *cause, *fix;
    struct ppn_advice advice;
};

/* Counts VMs or devices, and lists the names that fit. If there are more, PROBLEM_MORE_NAMES follows them. */
#define PROBLEM_MORE_NAMES "..."
struct problem_names {
    uint32_t count;
    char first[PPN_NAME_MAX + 1], text[160];
};
void problem_names_add(struct problem_names *names, const char *name);

/* ---- the pool ---- */

/* A delayed change that will delete backups. */
struct problem_retention {
    struct problem_report report;
    int64_t asked_unix_ms;
};

struct problem_pool {
    struct problem_subject subject;
    int64_t now_unix_ms;
    int64_t age_ms;                  /* since the pool was created; negative if a clock was wrong */
    const char *version, *interface; /* these describe this machine */
    bool on_os;                      /* this machine runs PPN OS */
    bool operates;                   /* this machine sees all VMs */
    /* this machine also has the shared settings, and so knows the state of backups */
    bool trusted;
    uint32_t machines; /* the members that have not left */
    bool no_recovery;
    bool unscheduled;     /* there is no backup schedule */
    bool schedule_ended;  /* there was one before */
    bool has_destination; /* a backup destination, which may hold the backups of an earlier pool */
    struct {
        /* the machine on which to enter the phrase once, or NULL */
        const char *enter_on;
        const char *destination, *cause; /* a destination whose escrow cannot be written, or NULL */
    } phrase;
    struct problem_retention retention;
    const char *prune_failure;
    struct problem_subject joiner; /* the machine that made the oldest request */
    const char *joiner_words;
    uint32_t joins;
    uint32_t channels; /* the number of alert channels */
    struct {
        const char *node, *channel, *error;
    } failed_alert;
    const char *exposed_channel; /* a rented machine had its mail password; or NULL */
    bool alerts_office_only;     /* the pool has a rented machine, but no channel for it */
    struct {
        struct problem_subject node;
        const char *cause; /* NULL unless the approved release has failed somewhere */
        int64_t approved_unix_ms;
        bool unknown;
    } upgrade;
    struct {
        enum feed_fault fault; /* the result of the last check, which `node` made */
        const char *cause;
        struct problem_subject node;
        bool has_none; /* the pool knows no valid feed */
        uint64_t silent_days;
        const char *version, *release; /* NULL unless a release is waiting for approval */
        uint64_t built_unix_s;
        bool downloading;
    } feed;
    struct {
        uint32_t count, limit;
    } settings;
    struct {
        const char *name; /* NULL if the pool has no time zone */
        bool matters;     /* set by problem_evaluate_node: a machine runs PPN OS */
    } zone;
    struct {
        const char *type;       /* the CPU type of new VMs; NULL if they get their machine's CPU */
        const char *limited_by; /* NULL if no machine supports a newer type */
    } cpu;

    /* The evaluators of VMs and machines count these. */
    uint32_t vms, vms_backed_up, machines_up, machines_with_kvm;
    struct problem_names without_replica, to_back_up;
};

void problem_evaluate_pool(struct problem_list *list, const struct problem_pool *pool);

/* The summary of what-if, if it is known and not safe. */
struct problem_what_if {
    struct problem_subject node;
    struct problem_report report;
    const char *code;
};

void problem_evaluate_what_if(struct problem_list *list, const struct problem_what_if *what_if);

/* ---- a member ---- */

enum problem_liveness { PROBLEM_UP, PROBLEM_SUSPECT, PROBLEM_DOWN, PROBLEM_LEFT };

struct problem_node {
    struct problem_subject subject;
    enum problem_liveness liveness;
    uint32_t rights;
    const char *state, *detail; /* as `ppn nodes` shows them */
    int64_t lease_until_unix_ms;
    const struct ppn_profile *profile; /* NULL if the machine never sent one */
    const struct ppn_load *load;       /* NULL if it never sent one */
    int version_order;                 /* above 0 if it is newer than this machine */
    struct alert_health health;
    uint32_t security_updates;
    bool refuses_peers, has_newer_list, revocation_pending, away, sealing_unknown;
    const char *doubted_vm;
    struct problem_report unsealed;
    struct {
        const char *words; /* NULL unless it is requesting its key */
        struct problem_report unsealed;
        bool refused;
    } disk_key;
    const char *missing_disk;  /* NULL unless it has reported that its VM disk is missing */
    bool silent_since_cut;     /* it is among problem_power.unheard */
    bool missing_vm_untrusted; /* the machine that reports it is rented or has no `operate` */
    const char *namesake_node; /* the node that has another VM with that name, or NULL */
    const struct ppn_vm_info *vanished; /* one of its vanished VMs (node/vms/vanished.h), or NULL */
    uint32_t vanished_count;
    const char *successor; /* the member that has replaced it, or NULL */
    const char *first_orphan;
    uint32_t orphans; /* its VMs that can start from a replica now */

    /* problem_evaluate_vm counts these. */
    struct problem_names vms, replicated_vms, locked_vms;
    int64_t oldest_replica_unix_ms;
    bool has_backups;
};

void problem_evaluate_node(struct problem_list *list, struct problem_pool *pool,
                           const struct problem_node *node);

/* ---- a VM ---- */

struct problem_vm {
    const struct ppn_vm_info *info; /* with times by this machine's clock */
    bool current;                   /* its machine is up, and has confirmed its list */
    struct problem_retention retention;
    const struct ppn_ownership_record *owner; /* NULL unless the record names the VM's machine */
    const struct problem_node *replica_node;  /* NULL if no member has its replica */
};

void problem_evaluate_vm(struct problem_list *list, struct problem_pool *pool,
                         struct problem_node *node, const struct problem_vm *vm);

/* For a VM in the trash of that machine. */
void problem_evaluate_trashed(struct problem_list *list, const struct problem_node *node,
                              const struct ppn_vm_info *info);

/* A part of problem_evaluate_vm: what scrubs have found. */
void problem_evaluate_damage(struct problem_list *list, const struct problem_subject *subject,
                             const char *node, const struct ppn_vm_status *status);

/* A part of problem_evaluate_vm. Returns the alert kinds whose state it cannot know. */
uint64_t problem_evaluate_guest(struct problem_list *list, const struct problem_subject *subject,
                                const struct problem_node *node, const struct problem_vm *vm);

struct problem_vm_name {
    struct ppn_request_id id;
    char name[PPN_NAME_MAX + 1];
    const char *node;
    uint8_t mac[PPN_MAC_SIZE];    /* on the LAN; all zeros if there is none */
    char group[PPN_NAME_MAX + 1]; /* "" for the default group, or if it has no network */
};

/* These functions sort `vms`. */
void problem_evaluate_vm_names(struct problem_list *list, struct problem_vm_name *vms,
                               uint32_t count);
void problem_evaluate_macs(struct problem_list *list, struct problem_vm_name *vms, uint32_t count);
void problem_evaluate_groups(struct problem_list *list, struct problem_vm_name *vms,
                             uint32_t count);

/* A published port or domain that does not respond. */
struct problem_port {
    struct problem_subject vm;
    const char *cause, *domain; /* the domain is "" for a port */
    uint16_t port, vm_port;
    bool udp, lan_only, has_node; /* `has_node` means that a machine is there to serve it */
    const char *withheld_by; /* the machine that would serve it behind a known router, or NULL */
};

struct problem_internal_domain {
    struct problem_subject vm;
    const char *name, *node, *public_address, *office_address;
    const char *caa;     /* the record that it needs, or "" if that is not known */
    const char *renewal; /* why it cannot get a certificate, or NULL */
    bool wrong_public, wrong_office, wrong_caa;
};

void problem_judge_internal_domain(struct problem_list *list,
                                   const struct problem_internal_domain *domain);
void problem_judge_port(struct problem_list *list, const struct problem_port *port);

/* ---- this machine ---- */

struct problem_kvm {
    bool probed, testing, old_microcode;
    struct host_kvm_report report;
    struct host_kvm_remedy remedy;
};

struct problem_power {
    const char *opt_out_file; /* NULL unless the owner lets it sleep */
    const char *cause;        /* why it cannot be kept awake; NULL or "" if it can */
    bool battery_low, on_battery, awake;
    const struct ppn_node_id *unheard; /* the laptops that went silent in a power cut */
    uint32_t unheard_count;
};

struct problem_host {
    struct problem_subject subject;
    struct problem_report phase; /* why this machine is not a member, if it is not */
    bool joining;                /* no member has answered yet */
    struct problem_report daemon, guests, names;
    const char *filter, *page, *https, *vpn, *domains; /* why each of these fails, or NULL */
    struct problem_subject vpn_relay;
    const char *vpn_relay_failure, *vpn_relay_moved_to; /* each may be NULL */
    /* the step that the failure's text suggests */
    struct ppn_step vpn_relay_step;
    const char *full_folder;
    const char *refused_name; /* the setting `name`, if it is not this member's name; or NULL */
    bool mesh_plain, udp_blocked, clear_swap, no_helper, lab;
    bool lacks_smartctl, disks_good;
    const struct problem_kvm *kvm;     /* may be NULL */
    const struct problem_power *power; /* may be NULL */
};

void problem_evaluate_host(struct problem_list *list, const struct problem_host *host);
/* `machine` has the unencrypted swap that keeps the pool's new VMs unencrypted. */
void problem_evaluate_new_vms(struct problem_list *list, const struct problem_subject *machine);

/* `ppn doctor` also calls this, if no daemon is running. */
void problem_judge_prerequisites(struct problem_list *list, const struct problem_subject *self,
                                 const struct host_prerequisites *found);

/* ---- hardware ---- */

/* Evaluates the heat and wear of any member. Only a machine that is `up` can be hot. */
void problem_evaluate_wear(struct problem_list *list, const struct problem_subject *node,
                           const struct alert_health *health, bool up);
/* For `ppn doctor --hardware`, which the installation stick also runs. It includes
 * problem_evaluate_wear. */
void problem_evaluate_hardware(struct problem_list *list, const struct problem_subject *self,
                               const struct host_hardware *hardware,
                               const struct alert_health *health);

/* ---- what only `ppn doctor` can find out ---- */

void problem_judge_clock(struct problem_list *list, const struct problem_subject *self,
                         struct host_clock clock);

struct problem_lookups {
    const char *address; /* this machine's address in the mesh */
    bool finds_own_name;
    bool has_network_manager; /* NetworkManager writes /etc/resolv.conf */
    const char *caught_name;  /* a public name that resolves to a VM address, or NULL */
};

void problem_judge_lookups(struct problem_list *list, const struct problem_subject *self,
                           const struct problem_lookups *lookups);

struct problem_domain {
    struct problem_subject vm;
    const char *name, *node;
    bool leads_there, names_account;
};

void problem_judge_domain(struct problem_list *list, const struct problem_domain *domain);
