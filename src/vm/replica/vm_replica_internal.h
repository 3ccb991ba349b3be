// SPDX-License-Identifier: ISC
#pragma once

/* Shared by the files vm_replica*.c only. vm_replica.c has the table and the turns; the others have
 * the steps. The facts change in memory first, and vm_replica_step_save writes them. */

#include "vm/increment/vm_sums.h"
#include "vm/replica/vm_replica_files.h"

/* What a caller has asked for. */
struct vm_replica_request {
    vm_script_step *const *steps;
    struct vm_replica_increment increment;
    struct vm_promotion promotion;
    bool urgent;      /* it ends a scrub */
    vm_done_fn *done; /* NULL: the caller has gone */
    void *context;
};

/* What it means if the present step fails, unless the machine only lacked room, memory or time. */
enum vm_blame {
    VM_BLAME_NOTHING,
    VM_BLAME_INCREMENT,
    VM_BLAME_IMAGE,   /* of the increment; it differs from its hash */
    VM_BLAME_REPLICA, /* it is damaged */
    VM_BLAME_NO_SUMS  /* it is too damaged for a resync */
};

struct vm_replica {
    struct vm_replicas *replicas;
    struct vm_script script;
    struct vm_replica_request requests[VM_REPLICA_STEPS_MAX]; /* the oldest first */
    uint32_t request_count;
    bool serving; /* the script is that of the first request */
    bool removed; /* it is hidden, and freed soon */

    enum vm_replica_state known; /* GOOD also if facts.damage says otherwise */
    struct vm_replica_facts facts;
    bool unsaved;
    int64_t saved_unix_ms; /* the time of the data in state.json */
    struct vm_record record;
    bool has_record;
    struct ppn_hash wanted_image;      /* by vm_replica_open */
    struct ppn_cd wanted_cds[PPN_CDS]; /* likewise */
    uint64_t wanted_bytes;

    uint64_t used_bytes, journal_bytes, free_bytes; /* at the last look */
    bool shared, is_vm;
    bool suspect;      /* it is scrubbed now, even if it is damaged */
    bool offered;      /* it is damaged, and the table says what the disk holds */
    bool told_damaged; /* at the last call of the hook */
    bool placing;      /* the arrival will call back */
    struct ppn_instant checked_until, retry_at;
    char holdup[PPN_FAILURE_TEXT_MAX]; /* why the journal is not finished */

    /* Of the present script. */
    enum vm_blame blame;
    bool fresh_journal; /* no crash and no failure came after it */
    bool surveying;     /* it looks for the sums that a damaged disk really has */
    bool base_differs;  /* from its hash */
    struct vm_sums *sums;
    struct vm_sums_result summed;
    struct vm_replica_job *received;
};

struct vm_replicas {
    struct vm_replicas_config config;
    char root[VM_PATH_MAX + 1];
    struct os_timer care, sweep;
    uint32_t count, next_care;
    struct vm_replica *all[VM_REPLICAS_MAX];
    const struct vm_replica *scrubbing; /* one at a time */
    struct vm_shredding *shredding;
    bool surplus; /* folders beyond VM_REPLICAS_MAX are left alone */
};

static inline enum vm_replica_state vm_replica_state(const struct vm_replica *replica)
{
    return replica->known == VM_REPLICA_GOOD && replica->facts.damage[0] ? VM_REPLICA_DAMAGED
                                                                         : replica->known;
}

/* ---- for steps (vm_replica_steps.c) ---- */

void vm_replica_log_step(const struct vm_replica *replica, const char *step);
bool vm_replica_is_promoted(const struct vm_replica *replica);
/* Fails the script if the replica is NEWER or promoted. */
bool vm_replica_may_change(struct vm_script *script);

/* The job is zero. */
void vm_replica_fill_job(const struct vm_replica *replica, struct vm_replica_job *job);
/* Afterwards vm_replica_found has the job, until the next work. */
void vm_replica_work(struct vm_script *script, enum ppn_error (*run)(struct vm_work *work));
const struct vm_replica_job *vm_replica_found(const struct vm_script *script);
/* After a work that has looked: the files are as we have left them. */
void vm_replica_restamp(struct vm_script *script);

/* Files of the replica, the top first, on a base image. */
struct vm_replica_chain {
    struct vm_img_layer layers[3];
    uint32_t count;
    char paths[2][VM_PATH_MAX + 1];
    struct vm_image base;
};
/* `lower` may be NULL, and the hash zero. False: the image is missing, and the script has failed. */
bool vm_replica_chain(struct vm_script *script, const char *top, const char *lower,
                      const struct ppn_hash *image, struct vm_replica_chain *chain);
/* Runs ppn-sums with this table and list of the folder, or NULL. The result is in `summed`. */
void vm_replica_sum(struct vm_script *script, const struct vm_replica_chain *chain,
                    const char *table, const char *list, struct vm_sums_config config);
/* Runs qemu-img on one file of the folder. */
void vm_replica_img(struct vm_script *script, const char *name, const char *const *arguments);
/* Those of the top layer. */
void vm_replica_check_tables(struct vm_script *script, const struct vm_replica_chain *chain);
/* Opens all layers as a start does, which is stricter than a check. */
void vm_replica_try_open(struct vm_script *script, const struct vm_replica_chain *chain);

void vm_replica_set_damage(struct vm_replica *replica, const char *text);

void vm_replica_step_look(struct vm_script *script);
void vm_replica_step_save(struct vm_script *script);
/* Does nothing without a journal. */
void vm_replica_step_finish(struct vm_script *script);
void vm_replica_step_tidy(struct vm_script *script);
/* The `undo` of every script. */
extern vm_script_step *const vm_replica_undo[];

/* ---- the scripts ---- */

extern vm_script_step *const vm_replica_applying[];
extern vm_script_step *const vm_replica_offering[], *const vm_replica_checking[],
                                                        *const vm_replica_caring[];
extern vm_script_step *const vm_replica_promoting[];
/* The arrival does not call back. */
void vm_replica_forget_arrival(struct vm_replica *replica);
