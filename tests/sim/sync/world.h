// SPDX-License-Identifier: ISC
#pragma once

/* One VM with synchronous replication, in a pool of two or three simulated machines. The cores of
 * rounds, write logs and leases are the real ones. The guest, the disks, the network and the shells
 * are models. The seed decides all delays and faults. checks.c has what must hold between any two
 * events. A world ends with a takeover, or when the VM is in sync again after the faults.
 *
 * The guest has no fence, so that only the sender holds it back. Clocks do not drift, and a first
 * replica has no slices: the simulators of leases and of replicas cover those. */

#include "lib/base/random.h"
#include "services/failover/core/owner.h"
#include "services/failover/core/voter.h"
#include "vm/replica/core/replica_source.h"
#include "vm/replica/core/replica_sync.h"
#include "vm/replica/core/replica_target.h"
#include "vm/write_log/core/write_log_scan.h"
#include "vm/write_log/core/write_log_sender.h"

/* A run fails unless each of these has happened. */
#define CASES(X)                                                                                   \
    X(IN_STEP, "logs that got in sync")                                                            \
    X(WITNESSED, "leases that named a log")                                                        \
    X(FLUSH, "flushes in sync")                                                                    \
    X(HELD_BACK, "logs whose end made flushes wait for a voter")                                   \
    X(WINDOW, "writes that filled the window")                                                     \
    X(IN_FLIGHT, "points with a write that was not logged yet")                                    \
    X(ABANDONED, "increments that were abandoned with their log")                                  \
    X(RETIRED, "logs that ended as planned")                                                       \
    X(SILENT, "logs that ended in silence")                                                        \
    X(SLOW, "logs that were too slow")                                                             \
    X(NO_SPACE, "logs that met a full disk")                                                       \
    X(UNFIT, "pairs that were unfit")                                                              \
    X(NEW_TARGET, "new targets during a log")                                                      \
    X(ORPHAN, "logs that outlived their daemon")                                                   \
    X(SENDER_KILLED, "senders that were killed during a log")                                      \
    X(SOURCE_TORN, "power cuts that lost writes at the source")                                    \
    X(LOG_TORN, "power cuts that tore a log")                                                      \
    X(DAMAGED, "damaged logs")                                                                     \
    X(THAW, "thaws")                                                                               \
    X(AUTOMATIC, "automatic takeovers in sync")                                                    \
    X(MANUAL, "takeovers by a person in sync")                                                     \
    X(LOSS, "takeovers that lacked a flushed write, and did not deny it")                          \
    X(FAILED_TAKEOVER, "takeovers that failed after their replay")                                 \
    X(RECOVERED, "worlds that were in sync again after their faults")
#define CASE_NAME(name, text) CASE_##name,
enum { CASES(CASE_NAME) CASE_COUNT };

struct tally {
    uint64_t cases[CASE_COUNT];
    int64_t longest_wait_ms; /* of the guest, while the bound applied */
};

/* Returns the invariant that did not hold, or NULL. With `traced` it prints what happens. */
const char *world_play(uint64_t seed, bool traced, struct tally *tally);

/* ---- between the files of the simulator ---- */

#define NEVER INT64_MAX

enum {
    SOURCE = 0, /* the machine of the VM */
    MACHINES = 3,
    BLOCKS = 8,
    BLOCK_BYTES = 1024 * 1024, /* larger than a real record, so that few events fill the window */
    REQUESTS_MAX = 6,
    WRITES_MAX = 1 << 15,
    RECORDS_MAX = 2048,
    MESSAGES_MAX = 4096
};

/* Each block has the number of the write that it got last. */
struct disk {
    uint16_t blocks[BLOCKS];
};

struct write {
    struct disk flushed; /* what the guest had flushed when it began this write */
    uint16_t previous;   /* the write before it to the same block */
    /* When the guest first saw a later write to the block finished, and flushed; or NEVER. */
    int64_t replaced_ms, obsolete_ms;
};

struct request {
    enum { REQUEST_FREE, REQUEST_BEGUN, REQUEST_IN_FILE, REQUEST_QUEUED, REQUEST_HELD } stage;
    uint16_t write; /* 0: it is a flush of `covers` */
    unsigned block;
    struct disk covers;
    uint64_t turn;              /* its position in the queue of the socket to the log sender */
    int64_t began_ms, moved_ms; /* when it got there; when a write before it last left */
    int64_t due_ms;
};

struct guest {
    bool runs, filtered;
    struct disk begun, finished, flushed; /* as the guest knows it */
    struct disk file, synced;             /* as the source has it */
    struct request requests[REQUESTS_MAX];
    uint16_t write_count;
    uint64_t turns, write_bytes;
    unsigned flush_percent;
    int64_t next_ms, pause_ms;
};

struct record {
    struct write_log_record header;
    uint16_t write;
    struct replica_point point;
};

enum message_kind {
    MESSAGE_REPLICA_ORDER,
    MESSAGE_REPLICA_STATE,
    MESSAGE_LEASE,
    MESSAGE_PROBED,
    MESSAGE_CONNECT,
    MESSAGE_ORDER,
    MESSAGE_STATUS,
    MESSAGE_RECORD,
    MESSAGE_ACK,
    MESSAGE_CLOSED /* the tunnel; or to the daemon, its socket to the sender */
};

struct message {
    enum message_kind kind;
    int peer;     /* the machine at the other end */
    uint64_t log; /* whose tunnel it is about */
    int64_t sent_ms, due_ms;
    struct message *next;
    union {
        struct replica_order replica_order;
        struct {
            enum replica_answer answer;
            uint64_t round, ticket;
            struct replica_point point;
            bool complete;
            enum ppn_error code;
        } state; /* a struct replica_state without its long text */
        struct lease_message lease;
        struct write_log_cost cost;
        struct write_log_order order;
        struct write_log_status status;
        struct record record;
        struct write_log_ack ack;
    };
};

/* A machine's daemon is DAEMON plus its index, and likewise its receiver. */
enum { FAULTS, GUEST, SENDER, DAEMON };
enum { RECEIVER = DAEMON + MACHINES, PROCESSES = RECEIVER + MACHINES };

struct process {
    int64_t due_ms, stalled_until_ms;
    struct message *first, *last; /* by `due_ms` */
};

struct sender {
    bool alive, connected;
    struct write_log_sender core;
    uint64_t tunnel; /* the log whose tunnel is open, or 0 */
    int target;
    int64_t unix_ms, heard_ms;       /* of the last acknowledgement */
    int64_t records_ms, statuses_ms; /* when the last of each arrives */
};

struct increment {
    struct replica_point point;
    struct disk disk;
    unsigned blocks;
};

/* The memory of the source's daemon. */
struct replica_sender {
    struct replica_source rounds;
    struct replica_sync sync;
    struct lease_owner owner;
    bool connected, attached;
    struct write_log_status status;
    int64_t status_ms, orders_ms; /* when `status` was sent; when the last order arrives */
    uint64_t probed_log;
    int64_t ask_ms, probe_ends_ms, work_ms, attach_ms;
    bool has_point; /* the TAKE has cut `increment`, and has not reported it yet */
    bool offers, new_point;
    struct increment increment;
    struct disk table;
};

/* The files of a replica, and what a takeover would make of them. */
struct replica {
    bool complete, harmed;
    struct replica_point point;
    struct disk disk;
    int64_t data_ms;
    uint64_t log;
    struct record *records;
    unsigned record_count, synced_count;
    struct write_log_record heartbeat; /* follows the records, and is not synced; or zeros */

    struct write_log_scan scan;
    struct disk replayed;
    int64_t lacks_flush_ms; /* `replayed` has all that was flushed before this time */
    struct disk promised;   /* flushed through its logs while they were in sync */
};

struct receiver {
    uint64_t log, position; /* log 0: it does not run */
    bool syncs;
    int64_t synced_ms, acks_ms;
};

struct takeover {
    enum { TAKEOVER_NONE, TAKEOVER_RESERVED, TAKEOVER_REPLAYED } stage;
    bool automatic;
    int64_t due_ms, replayed_ms;
};

struct machine {
    int index;
    bool up; /* its daemon */
    int64_t back_ms, clock_offset_ms;
    int64_t asleep_until_ms, full_until_ms, slow_until_ms, narrow_until_ms, lossy_until_ms;
    int64_t store_busy_until_ms, unable_until_ms;
    int64_t slow_ms; /* what a sync of a slow disk takes, or a block on a narrow link */

    struct lease_row stored, storing;
    int64_t store_ms; /* 0: no write is under way */
    struct lease_voter voter;

    struct replica_target target;
    int64_t work_ms;
    struct increment received;
    struct disk table;
    uint64_t dialled;
    struct receiver receiver;
    struct replica replica;
    struct takeover takeover;
};

enum plot {
    PLOT_FAULTS,
    PLOT_PLANNED,  /* only what users order: no log may break, and the guest hardly waits */
    PLOT_FLAPPING, /* the target passes each probe, and is cut off soon afterwards */
    PLOT_SLUGGISH  /* ... or then syncs slowly, but within the timeout */
};

struct world {
    struct ppn_random random;
    struct tally *tally;
    const char *broken;
    bool traced, over, data_changed;
    int64_t now_ms;
    struct process processes[PROCESSES];
    int running;
    struct message *messages, *free_messages;
    unsigned message_count;

    enum plot plot;
    uint64_t faults; /* a bit for each kind that this world has */
    int64_t calm_ms, fault_ms, fault_pause_ms, every_ms;
    int64_t cut_until_ms[MACHINES][MACHINES];
    int64_t unwanted_until_ms, ordered_ms; /* a move or the like; a user's last order */
    int machine_count;
    bool restarts_elsewhere, patient;

    struct machine machines[MACHINES];
    struct guest guest;
    struct write *writes;
    struct sender sender;
    struct replica_sender replica_sender;
    struct increment bitmaps[2]; /* the points whose changes QEMU knows */
    int stored_target, stored_good;

    uint64_t log_in_sync; /* the last one */
    int64_t excused_until_ms, protected_ms, stalled_until_ms, stalled_ms;
    unsigned stalls;
};

/* world.c */
void check(struct world *world, bool holds, const char *otherwise);
void count(struct world *world, int which, bool happened);
__attribute__((format(printf, 2, 3))) void trace(const struct world *world, const char *format,
                                                 ...);
bool chance(struct world *world, unsigned percent);
int64_t within(struct world *world, int64_t most);
/* Returns when some work ends. While there are faults, it sometimes takes much longer. */
int64_t after(struct world *world, int64_t usual_ms, int64_t rare_ms);
void wake(struct world *world, int process, int64_t at_ms);
/* If that time has not come, the running process is woken then. */
bool has_come(struct world *world, int64_t at_ms);
void stall(struct world *world, int process, int64_t until_ms);
bool works(const struct world *world, int machine);

static inline int64_t later(int64_t one, int64_t other)
{
    return one > other ? one : other;
}

static inline bool lasts(const struct world *world, int64_t until_ms)
{
    return world->now_ms < until_ms;
}

static inline int64_t clock_of(const struct world *world, int machine)
{
    return world->now_ms + world->machines[machine].clock_offset_ms;
}

static inline struct ppn_instant instant_of(const struct world *world, int machine)
{
    return (struct ppn_instant){ppn_ms(clock_of(world, machine)).ns};
}

/* Machine -1 has the id of zeros. */
static inline struct ppn_node_id id_of(int machine)
{
    return (struct ppn_node_id){{(uint8_t)(machine + 1)}};
}

static inline int machine_of(const struct ppn_node_id *id)
{
    return id->bytes[0] - 1;
}

/* network.c */
bool can_talk(const struct world *world, int one, int other);
void post(struct world *world, int process, const struct message *message, int64_t due_ms);
/* From the daemon of `message->peer`. It may be lost, late or doubled. */
void post_to_member(struct world *world, int to, const struct message *message);
/* These two keep the order of a stream, whose last message arrives at *stream_ms. */
void post_locally(struct world *world, int process, const struct message *message,
                  int64_t *stream_ms);
void post_in_tunnel(struct world *world, int to, const struct message *message, int64_t *stream_ms);
/* Takes the next message that has reached the running process. */
bool receive(struct world *world, struct message *message);
void discard_messages(struct world *world, int process);

/* guest.c */
bool disk_covers(const struct disk *disk, const struct disk *older);
void disk_merge(struct disk *disk, const struct disk *other);
void guest_launch(struct world *world);
void guest_step(struct world *world);
void guest_finish(struct world *world, struct request *request);
void guest_kill(struct world *world, bool power);

/* sender.c */
void sender_step(struct world *world);
void sender_kill(struct world *world);

/* source.c and rounds.c */
void source_start(struct world *world);
void source_step(struct world *world);
struct replica_sync_facts source_facts(const struct world *world);
void rounds_start(struct world *world);
void rounds_hear(struct world *world, const struct message *message);
void rounds_send(struct world *world, int to, const struct replica_order *order);
/* Returns false if there was nothing to do. */
bool rounds_step(struct world *world);

/* target.c */
void target_start(struct world *world, struct machine *machine);
void target_step(struct world *world, struct machine *machine);
void target_take_over(struct world *world, struct machine *machine, bool automatic);

/* receiver.c */
void replica_read(struct world *world, struct replica *replica);
/* Returns the log that continues the replica, or 0. */
uint64_t replica_log(const struct replica *replica);
void replica_lose_power(struct world *world, struct replica *replica);
void replica_damage(struct world *world, struct replica *replica);
void receiver_step(struct world *world, struct machine *machine);
void receiver_stop(struct world *world, struct machine *machine);

/* leases.c */
void leases_start(struct world *world, struct machine *machine);
void leases_hear(struct world *world, struct machine *machine, const struct message *message);
enum replica_sync_lease leases_state(const struct world *world);
void leases_step_owner(struct world *world);
void leases_step_voter(struct world *world, struct machine *machine);
bool leases_say_in_step(const struct world *world, const struct machine *target, int64_t since_ms);

/* faults.c */
void faults_step(struct world *world);
/* Marks a critical moment, which a fault follows with this probability. */
void faults_invite(struct world *world, unsigned percent);

/* checks.c */
void check_all(struct world *world);
void check_wait(struct world *world, const struct request *request);
