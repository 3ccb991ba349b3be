// SPDX-License-Identifier: ISC
#pragma once

/* The state that the files of vm_host share. A vm_instance is one VM with its core, its process and
 * its connections. A vm_preparation is a VM that is being created. */

#include "lib/base/retry.h"
#include "lib/os/os_child.h"
#include "lib/os/os_file.h"
#include "lib/os/os_loop.h"
#include "lib/os/os_worker.h"
#include "vm/core/vm.h"
#include "vm/guest/vm_fat.h"
#include "vm/guest/vm_freeze.h"
#include "vm/guest/vm_login.h"
#include "vm/host/state/vm_host_types.h"
#include "vm/job/vm_script.h"
#include "vm/net/vm_nic.h"
#include "vm/qemu/vm_console.h"
#include "vm/qemu/vm_launch.h"
#include "vm/qemu/vm_qmp.h"
#include "vm/qemu/vm_qmp_call.h"
#include "vm/secret/vm_seed_crypt.h"

enum {
    VM_FIND_TRIES = 50, /* searches for a process that holds the lock but is not visible yet */
    VM_FIND_MS = 100,
    VM_WRITE_RETRY_MS = 2000,
    VM_CARE_MS = 5000,       /* between checks of logs, disks and paused guests */
    VM_LAST_EVENTS_MS = 1000 /* wait for the last QMP events after the exit */
};

/* A directory gets this suffix while it is being removed. */
#define VM_GONE_SUFFIX ".gone"

#define VM_FENCED                                                                                  \
    ((struct ppn_failure){                                                                         \
        PPN_ERROR_BUSY, "it is waiting for its voters", {.cause = PPN_CAUSE_UNCONFIRMED}})

/* It is unknown where an adopted guest's boot began in the log, so only this much is searched. If
 * the guest has given up, that is its last output. */
enum { VM_ADOPTED_LOG_BYTES = 4096 };

/* A person can undo `ppn rm` for at least this time, even on a full disk. */
enum { VM_TRASH_SPARED_S = 600 };

/* See vm_cds.h. It starts as zeros. */
struct vm_cds {
    struct vm_script script;
    bool known;             /* `sets` has been read from QEMU */
    uint32_t sets[PPN_CDS]; /* QEMU's fd set for each drive (vm_cd_set); 0 if it is empty */
    uint32_t drive;         /* the drive that is being changed */
    uint32_t next_set;      /* the new fd set for that drive */
    struct ppn_instant retry_at;
};

/* See vm_io_limits.h. It starts as zeros, which is right for a new QEMU. */
struct vm_io_limits {
    struct vm_script script;
    struct ppn_io_limits applied; /* those that QEMU has, or that the script is setting */
    bool unknown;                 /* QEMU may have others */
    size_t device;                /* the script's next one, in the answer to query-block */
    struct ppn_instant retry_at, suspended_until;
    struct ppn_streak failures;
};

/* See vm_clock.h. It starts as zeros. */
struct vm_clock {
    bool behind, setting;
    struct vm_qmp_call ports;
    struct vm_freeze helper;
};

/* See vm_disk_usage.h. It starts as zeros. */
struct vm_disk_usage {
    struct ppn_instant ask_at; /* PPN_NEVER while a query is in progress */
    uint32_t failures;         /* consecutive failures */
    struct vm_qmp_call ports;
    struct os_child *child;
};

/* See vm_shutdown.h. It starts as zeros. */
struct vm_shutdown {
    struct vm_qmp_call ports;
    struct os_child *child;
    bool asking;
    bool logged;                 /* the fallback to the agent was logged */
    struct ppn_instant deadline; /* of the shutdown that `agent_at` belongs to */
    struct ppn_instant agent_at;
};

/* See vm_balloons.h. */
struct vm_balloon_link {
    struct vm_qmp_call query, set, stop, control;
    struct ppn_balloon_status announced;
    struct ppn_instant asked_at;
    uint64_t actual_bytes;
    uint64_t target_bytes; /* that QEMU has; 0: unknown */
    uint64_t limit_bytes;  /* a share that its control group is sure to allow; 0: unknown */
    bool asking, stopping;
    bool limiting; /* a worker is setting the limits for this process */
    bool announced_starved;
};

struct vm_instance;

struct vm_balloons {
    struct os_timer timer;
    struct ppn_instant divided_at;
    struct ppn_instant short_at; /* when guests last had to shrink */
    void (*proceed)(struct vm_instance *instance);
    struct os_worker *limiter;       /* vm_memory_limits.h */
    struct vm_limit_job *limit_jobs; /* a list; at most one for each VM */
};

/* See vm_thin.h. */
struct vm_thin {
    uint64_t length_bytes;   /* the total length of the disk's files */
    uint64_t limit_bytes;    /* the length that is reserved; 0 if not decided yet */
    uint64_t applied_bytes;  /* the limit that the VM's QEMU has; 0 if unknown */
    uint64_t setting_bytes;  /* the limit that `setter` is applying */
    uint64_t resumed_bytes;  /* the length at the last resume under this limit, or 0 */
    uint64_t paused_bytes;   /* disk_used_bytes when the guest was paused */
    uint64_t granted_bytes;  /* the length that a shutdown for a move may reach in any case */
    struct os_child *setter; /* NULL unless a child is setting the limit */
    bool lifted;             /* see vm_thin_lift */
    bool stale;              /* a move waits for the next review */
    bool held;               /* see vm_thin_hold */
};

/* An advance of the source table that its file does not show yet (vm_increment_table.c), or zeros. */
struct vm_deferred_advance {
    struct ppn_request_id from, to;
};

struct vm_instance {
    struct vm_host *host;
    struct vm vm;
    char uuid[PPN_UUID_TEXT];
    char directory[VM_PATH_MAX + 1];
    int directory_fd; /* for socket paths; -1 while there is no process */
    uint32_t pending; /* a bit for each vm_update_kind */
    bool carrying;    /* vm_instance_continue runs and also handles new updates */
    bool wants_tap;   /* the launch waits for the network's rules, or for QEMU's version */
    bool merging;     /* a merge must end before the launch, or before the guest resumes */
    bool fenced;      /* no guest is launched until vm_fence_lift */
    bool departing;   /* the VM's departure is open */
    bool catching_up; /* that departure waits for a round, which may therefore run */
    bool moves_live;  /* that departure will not shut the guest down */
    bool tracking;    /* an increment is being taken (vm/increment/vm_increment.h) */
    bool tidied;      /* QEMU has no job or broken bitmap from an earlier round */
    bool arrived;     /* the VM has just arrived from another node */
    bool exited;      /* the process ended; its last QMP events are still awaited */
    enum { VM_FILES_OLD, VM_FILES_REPLACING, VM_FILES_NEW } files; /* vm_conversion.h */
    uint8_t lan_approvals; /* those that the seed must still record (vm_seed_job.h) */
    bool rounds_paused;    /* the VM's hold has paused its rounds */
    uint32_t find_tries;
    struct vm_event removal; /* a removal requested during the process search, or TIME */
    struct os_timer timer;   /* the core's deadline */
    struct os_timer retry;   /* to search for the process, await events, or remove files */
    struct os_timer write_again;
    struct os_closure drop; /* frees a removed instance, outside of its own functions */
    struct os_child *process;
    struct vm_files_job *job; /* the worker job that writes the record or removes the directory */
    struct vm_qmp *qmp;
    struct vm_guard *guard; /* see vm_guard.h; NULL while it has nothing to do */
    struct vm_cds cds;
    struct vm_io_limits io_limits;
    struct vm_clock clock;
    struct vm_disk_usage disk_usage;
    struct vm_shutdown shutdown;
    struct vm_thin thin;
    struct vm_balloon_link balloon;
    struct vm_deferred_advance deferred_advance;
    struct vm_damage_file *damage; /* vm/host/damage/vm_damage.h */
    struct vm_console *console;
    struct vm_console *channel;      /* one viewer at a time */
    int64_t found_written_unix_ms;   /* see vm_host_found_written */
    struct ppn_instant spared_until; /* for a VM in the trash; zero if it was there at start-up */
    struct ppn_instant shared_at;    /* when its hold last allowed starts */
    char growth_problem[PPN_REASON_MAX + 1]; /* why its disk did not grow (vm_growth.c) */
    uint64_t log_base;
    bool log_trimming;        /* log_base is about to rise */
    uint64_t log_boot;        /* the offset in the log at which the current boot began */
    uint64_t disk_used_bytes; /* the space that the VM's disk uses on the host */
    uint64_t snapshot_bytes;  /* the most of that space that snapshots may keep */
    /* such snapshots reserve no space (vm_update_snapshots.h) */
    bool only_update_snapshots;
    uint64_t tpm_stamp;                 /* the stamp of the TPM state that was last synced */
    struct vm_preparation *preparation; /* it ends when the first record is written */
};

/* A VM that has no record yet. A child creates its disk, and a worker stores that and the seed. */
struct vm_preparation {
    struct vm_host *host;
    struct vm_record record;
    struct ppn_demand demand; /* as requested; it names the image that is being copied */
    struct os_closure cut_short;
    char directory[VM_PATH_MAX + 1];
    vm_prepared_fn *done;
    void *context;
    struct os_child *disk;
    int blank_fd;              /* the empty disk, in memory; 0: none */
    struct vm_luks *container; /* the limit for an encrypted VM */
    bool seed_pending;
    bool cancelled;
    /* Called when the first record is on the disk, or could not be written. */
    void (*on_recorded)(struct vm_preparation *preparation, const struct ppn_failure *failure);
    bool recorded;              /* waits for the record of its instance */
    struct ppn_failure failure; /* the first failure, or the code PPN_OK */
    struct ppn_failure seed_failure;
    struct vm_key key; /* the key of an encrypted VM */
    uint8_t seed[VM_SEED_BYTES_MAX];
};

/* A directory whose record cannot be used. */
struct vm_damaged {
    struct ppn_request_id id;
    uint32_t slot;                /* stays reserved; PPN_VMS_MAX if unknown */
    struct vm_address address;    /* stays reserved too; not set if unknown */
    struct ppn_firewall firewall; /* as far as it could be read, for a guest that is running */
    uint64_t memory_bytes;        /* the memory in use, if its guest is still running */
    struct ppn_hash image_hash;   /* zero if unknown; the VM may then use any image */
    char name[PPN_NAME_MAX + 1];
    char reason[PPN_REASON_MAX + 1];
    struct ppn_vm_ownership ownership; /* vm_host_own */
};

/* What the host knows of a VM that is arriving (vm/arrival/vm_arrival.h). */
struct vm_expected {
    struct vm_record record;
    uint64_t disk_used_bytes;
    uint64_t data_bytes;            /* the expected data of a thin disk; 0 if unknown */
    uint64_t disk_unreserved_bytes; /* the part of its disk that needs no reservation */
    struct vm_arrival *arrival;
    bool from_replica; /* it comes by a failover, and so will wait for memory like any VM */
};

struct vm_host {
    struct os_loop *loop;
    struct os_worker *worker;
    struct os_worker *log_reader; /* vm_log_jobs.h */
    struct os_worker *writer;     /* only for records, so that hashing an image cannot delay them */
    struct vm_host_hooks hooks;
    void *context;
    char root[VM_PATH_MAX + 1]; /* STATE/vms */
    char program[VM_PATH_MAX + 1];
    char cpu[128];
    enum ppn_cpu_type best_cpu; /* as in this machine's profile */
    struct vm_cpu_machine cpu_machine;
    struct os_child *version_query;        /* vm_qemu_version.c */
    struct ppn_instant version_until;      /* likewise */
    void (*on_step)(struct vm_host *host); /* vm_care_look, after each step of an instance */
    void (*resume_launches)(void *host);   /* resumes launches that returned VM_EVENT_TIME */
    int64_t slept_ms; /* time asleep since boot, at the last check (vm_clock.c) */
    char write_problem[PPN_FAILURE_TEXT_MAX]; /* why the last record could not be written */
    uid_t uid_base;                           /* 0 means the daemon's own user */
    bool closing;
    uint32_t jobs; /* worker jobs whose end has not been reported yet */
    struct vm_keys *keys;
    struct vm_nic *nic; /* NULL if no network was requested */
    bool member;        /* this machine is a member, and the block below is valid */
    struct vm_block block;
    uint8_t ipv4_range;
    bool lent[VM_NUMBER_LAST + 1]; /* as in vm_pool.h */
    struct os_timer care;          /* vm_care.c */
    struct os_timer start;         /* a VM waits to be started */
    struct os_timer thin;          /* vm_thin.c */
    struct vm_balloons balloons;
    uint64_t disk_total_bytes;      /* of the file system of `root`; 0: unknown */
    struct os_closure *growth_look; /* vm_growth.c; NULL: it is not open */
    void (*reconcile_encryption)(
        struct vm_instance *instance); /* NULL before vm_conversions_open */
    struct ppn_instant next_hour;
    struct ppn_instant looked;      /* the last search for VMs to start */
    struct ppn_instant short_since; /* when the disk became full, or PPN_NEVER */
    bool measuring_trash;           /* vm_care.c */
    bool may_start;                 /* see vm_host_allow_starts */
    bool probed;                    /* the first KVM probe has ended */
    bool off;                       /* this machine is shutting down */
    uint32_t instance_count, preparation_count, damaged_count;
    uint32_t surplus; /* VMs beyond PPN_VMS_MAX, left alone */
    struct vm_instance *instances[PPN_VMS_MAX];
    struct vm_preparation *preparations[PPN_VMS_MAX];
    struct vm_damaged damaged[PPN_VMS_MAX];
    uint32_t expected_count;
    struct vm_expected *expected[VM_ARRIVALS_MAX];
    /* All NULL or empty before vm_moves_open. */
    char incoming[VM_PATH_MAX + 1]; /* the folder of the arrivals */
    struct vm_moves *moves;
    struct os_worker *mover; /* for slow work on the files of moves */
    void (*reconcile_moves)(struct vm_host *host);
    void (*close_moves)(struct vm_host *host);
    /* All NULL before vm_increments_open. */
    struct vm_increments *increments;
    struct os_closure *increment_look;
    void (*close_increments)(struct vm_host *host);
    /* All NULL before vm_write_logs_open. */
    struct vm_write_logs *write_logs;
    struct os_closure *write_log_look;
    bool (*write_log_changes)(const struct vm_instance *instance); /* VM_USE_LOG_CHANGE */
    void (*close_write_logs)(struct vm_host *host);
    struct vm_scrubs *scrubs;     /* see vm/scrub/vm_scrub.h; NULL until opened */
    struct vm_replicas *replicas; /* replicas of other machines' VMs (vm/replica), or NULL */
    bool (*replicas_need)(const struct vm_replicas *replicas, const struct ppn_hash *image);
    uint64_t (*replicas_reserved)(const struct vm_replicas *replicas); /* their reserved space */
    struct vm_hold *holds; /* a list; at most one for each task */
    /* Notifies a hold that its instance is new, has made a step, or is being dropped. It is NULL
     * before the first hold. */
    void (*tell_hold)(struct vm_instance *instance);
};
