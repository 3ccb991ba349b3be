// SPDX-License-Identifier: ISC
#include "services/backup/destination/backup_source.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/os/os_file.h"
#include "node/transfer/tunnel.h"
#include "services/backup/restic/restic_pieces.h"
#include "vm/host/vm_host.h"
#include "vm/json/vm_json.h"
#include "vm/scrub/vm_scrub.h"

enum {
    TAKEOVER_S = 15,  /* after this much silence, another runner may take over */
    OCCUPIED_S = 1800 /* the longest wait for a busy VM, so that other VMs get their backups */
};

static const char *const verbs[] = {"begin", "look", "end", NULL};
static const char *const kinds[] = {"changes", "differences", "overlay", "flat", NULL};
_Static_assert(VM_INCREMENT_CHANGES == 0 && VM_INCREMENT_DIFFERENCES == 1 && VM_INCREMENT_FLAT == 3,
               "as above");

struct node_backup_sources {
    const struct node_flows *flows;
    LIST_HEAD(, round) rounds;
    char folder[NODE_PATH_MAX + 32]; /* holds the runners' checksum files */
    /* The VM whose round last found damage, and the number of consecutive rounds that did. */
    struct ppn_request_id damaged;
    uint32_t damaged_rounds;
};

struct round {
    LIST_ENTRY(round) link;
    struct node_backup_sources *sources;
    struct ppn_node_id runner;
    struct ppn_request_id vm;
    struct node_backup_question question;
    char consumer[VM_INCREMENT_CONSUMER_MAX + 1];
    char checksums_path[OS_PATH_MAX]; /* the pulled checksum file, or "" */
    struct node_pull *pull;
    struct vm_increment_round *taking;
    struct vm_scrub_waiter *repair;
    char table[OS_PATH_MAX];          /* the checksum file to compare with, or "" */
    char accepted[SCRUB_RANGES_TEXT]; /* the ranges whose damage was accepted, or "" */
    struct node_tunnel *tunnel;
    int pair[2];    /* replaces the tunnel for a local runner; otherwise -1 */
    json_t *answer; /* set once the increment is taken */
    struct ppn_failure failure;
    struct ppn_instant last_heard;
    struct os_timer silence;
};

json_t *node_backup_question_json(const struct node_backup_question *question)
{
    char round[PPN_UUID_TEXT], point[PPN_UUID_TEXT];
    ppn_request_id_text(&question->round, round);
    ppn_request_id_text(&question->point, point);
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:b, s:I, s:b}", "verb", verbs[question->verb],
                     "round", round, "place", question->repo, "kind", kinds[question->kind],
                     "point", point, "stream", true, "filled_bytes",
                     (json_int_t)question->filled_bytes, "accept_damage", question->accept_damage);
}

static int index_of(const char *const *words, const char *word)
{
    for (int i = 0; words[i] != NULL; i++)
        if (strcmp(words[i], word) == 0)
            return i;
    return -1;
}

bool node_backup_question_read(const json_t *object, struct node_backup_question *question)
{
    const char *texts[5];
    static const char *const keys[] = {"verb", "kind", "round", "point", "place"};
    uint8_t key[RESTIC_REPOSITORY_KEY_TEXT / 2];
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        texts[i] = json_string_value(json_object_get(object, keys[i]));
        if (texts[i] == NULL)
            return false;
    }
    int verb = index_of(verbs, texts[0]), kind = index_of(kinds, texts[1]);
    question->verb = (enum node_backup_verb)verb;
    question->kind = (enum vm_increment_kind)kind;
    json_int_t filled = json_integer_value(json_object_get(object, "filled_bytes"));
    question->accept_damage = json_is_true(json_object_get(object, "accept_damage"));
    question->filled_bytes = (uint64_t)filled;
    /* A runner that expects no stream would take the answer to mean that nothing has changed. */
    return json_is_true(json_object_get(object, "stream")) && filled >= 0 && verb >= 0 &&
           kind >= 0 && kind != VM_INCREMENT_OVERLAY &&
           ppn_request_id_parse(texts[2], &question->round) == PPN_OK &&
           ppn_request_id_parse(texts[3], &question->point) == PPN_OK &&
           ppn_unhex(texts[4], key, sizeof(key)) == PPN_OK &&
           ppn_text_copy(question->repo, sizeof(question->repo), texts[4]);
}

struct ppn_hash node_backup_file_key(const struct ppn_request_id *round, enum node_backup_file file)
{
    return node_transfer_key("backup", round, file);
}

static bool is_local(const struct round *round)
{
    return ppn_node_id_equal(&round->runner, &round->sources->flows->pool->identity.id);
}

static void remove_checksums(struct round *round)
{
    struct ppn_failure failure;
    if (round->checksums_path[0] != '\0' &&
        os_file_remove(round->checksums_path, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-leftover", "%s", failure.text);
    round->checksums_path[0] = '\0';
}

/* Closing this end makes the runner's ppn-backup see the end of the stream. */
static void close_stream(struct round *round)
{
    node_tunnel_close(round->tunnel);
    round->tunnel = NULL;
    if (round->pair[0] < 0)
        return;
    (void)shutdown(round->pair[0], SHUT_RDWR);
    close(round->pair[0]);
    close(round->pair[1]);
    round->pair[0] = -1;
}

static void end_round(void *context)
{
    struct round *round = context;
    const struct node_flows *flows = round->sources->flows;
    struct ppn_hash key = node_backup_file_key(&round->question.round, NODE_BACKUP_PACK);
    LIST_REMOVE(round, link);
    node_transfer_withdraw(flows->transfers, &key);
    os_timer_stop(&round->silence);
    node_pull_forget(round->pull);
    vm_scrub_cancel(round->repair);
    vm_increment_cancel(round->taking);
    vm_increment_discard(flows->host, &round->vm, round->consumer);
    close_stream(round);
    remove_checksums(round);
    json_decref(round->answer);
    free(round);
}

static void add_pack(struct round *round, const char *path)
{
    struct ppn_hash key = node_backup_file_key(&round->question.round, NODE_BACKUP_PACK);
    if (path[0] == '\0' ||
        (!is_local(round) && node_transfer_offer(round->sources->flows->transfers, &key,
                                                 &round->runner, path, &round->failure) != PPN_OK))
        return;
    if (json_object_set_new(round->answer, "pack",
                            is_local(round) ? json_string(path) : json_true()))
        (void)ppn_fail(&round->failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static uint32_t damaged_rounds(const struct round *round)
{
    const struct node_backup_sources *sources = round->sources;

    return ppn_request_id_equal(&sources->damaged, &round->vm) ? sources->damaged_rounds : 0;
}

static void forget_damage(struct round *round)
{
    if (damaged_rounds(round) > 0)
        round->sources->damaged_rounds = 0;
}

/* If the round failed because of damage, this makes the runner begin another round, which repairs
 * it. */
static void note_damage(struct round *round)
{
    if (round->failure.advice.cause != PPN_CAUSE_DISK_DAMAGED)
        return;

    round->sources->damaged_rounds = damaged_rounds(round) + 1;
    round->sources->damaged = round->vm;
    round->failure.code = PPN_ERROR_STALE;
}

/* A backup does not reconnect after a broken connection. It continues from its last snapshot in a
 * new round. */
static void on_event(void *context, enum vm_stream_event event, const struct vm_stream_result *,
                     const struct ppn_failure *failure)
{
    static const struct ppn_failure cut = {.code = PPN_ERROR_STALE,
                                           .text = "the VM's disk stopped arriving"};
    struct round *round = context;
    if (event == VM_INCREMENT_DELIVERED) {
        forget_damage(round);
        return;
    }
    round->failure = event == VM_INCREMENT_LOST ? *failure : cut;
    note_damage(round);
    if (round->failure.code == PPN_ERROR_BUSY)
        round->failure.code = PPN_ERROR_STALE;
    close_stream(round);
}

static void send_stream(void *context, int fd, const struct ppn_failure *failure)
{
    struct round *round = context;
    struct ppn_failure cause;
    if (failure != NULL || vm_increment_send(round->sources->flows->host, &round->vm,
                                             round->consumer, fd, &cause) != PPN_OK)
        on_event(round, VM_INCREMENT_LOST, NULL, failure != NULL ? failure : &cause);
}

static void add_stream(struct round *round)
{
    struct node_tunnel_config config = {
        .key = node_backup_file_key(&round->question.round, NODE_BACKUP_INCREMENT),
        .peer = round->runner,
        .timeout = ppn_seconds(VM_INCREMENT_IDLE_S),
        .context = round,
        .ready = send_stream};
    struct ppn_failure failure;
    if (!is_local(round)) {
        if (node_tunnel_expect(round->sources->flows->transfers, &config, &round->tunnel, &failure))
            round->failure = failure;
    } else if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, round->pair) == 0) {
        send_stream(round, round->pair[0], NULL);
    } else {
        (void)ppn_fail(&round->failure, PPN_ERROR_IO, "cannot create a socket: %s",
                       strerror(errno));
    }
    if (json_object_set_new(round->answer, "stream",
                            is_local(round) ? json_integer(round->pair[1]) : json_true()))
        (void)ppn_fail(&round->failure, PPN_ERROR_NO_MEMORY, "out of memory");
}

static void on_taken(void *context, const struct vm_increment *increment,
                     const struct ppn_failure *failure)
{
    struct round *round = context;
    struct ppn_vm_info info;
    char point[PPN_UUID_TEXT];
    round->taking = NULL;
    remove_checksums(round);
    if (failure != NULL) {
        round->failure = *failure;
        note_damage(round);
    } else if (increment->outcome == VM_INCREMENT_UNKNOWN_POINT) {
        round->answer = json_pack("{s:s}", "state", "unknown-point");
    } else if (vm_host_find(round->sources->flows->host, &round->vm, &info)) {
        ppn_request_id_text(&increment->point, point);
        round->answer = json_pack(
            "{s:s, s:s, s:{s:I, s:b, s:b, s:b, s:o}}", "state", "ready", "point", point, "manifest",
            "disk_bytes", (json_int_t)increment->disk_bytes, "frozen", increment->frozen, "stopped",
            info.status.state == PPN_VM_STOPPED, "no_cloud_init", info.status.no_cloud_init,
            "config", vm_config_to_backup_json(&info.config));
        if (increment->outcome == VM_INCREMENT_TAKEN) {
            add_pack(round, increment->pack_path);
            add_stream(round);
        }
    }
    if (round->accepted[0] != '\0')
        (void)json_object_set_new(round->answer, "accepted", json_string(round->accepted));
    if (round->answer == NULL && round->failure.code == PPN_OK)
        (void)ppn_fail(&round->failure, PPN_ERROR_NOT_FOUND, "the VM no longer exists");
}

static void take_increment(struct round *round)
{
    struct vm_increment_request request = {.vm = round->vm,
                                           .consumer = round->consumer,
                                           .block_bytes = RESTIC_PIECE_BYTES,
                                           .kind = round->question.kind,
                                           .point = round->question.point,
                                           .checksums_path = round->table,
                                           .freeze = true,
                                           .timeout = ppn_seconds(OCCUPIED_S),
                                           .done = on_taken,
                                           .context = round,
                                           .on_event = on_event,
                                           .filled_bytes = round->question.filled_bytes,
                                           .flat = true,
                                           .slice = ppn_seconds(NODE_BACKUP_SLICE_S)};
    if (vm_increment_take(round->sources->flows->host, &request, &round->taking, &round->failure))
        round->taking = NULL;
}

static void on_repaired(void *context, const struct vm_scrub_report *report,
                        const struct ppn_failure *failure)
{
    struct round *round = context;
    round->repair = NULL;

    if (failure != NULL) {
        round->failure = *failure;
        forget_damage(round);
        return;
    }
    if (report->accepted.count > 0)
        scrub_ranges_text(&report->accepted, round->accepted);
    take_increment(round);
}

/* After a second failure the whole disk is scrubbed, because the runner tries only a few rounds. */
static void take(struct round *round, const char *checksums_path)
{
    struct vm_scrub_request request = {.vm = round->vm,
                                       .scope = damaged_rounds(round) > 1 ? VM_SCRUB_DISK
                                                                          : VM_SCRUB_RANGES,
                                       .accept_damage = round->question.accept_damage,
                                       .done = on_repaired,
                                       .context = round};
    (void)ppn_text_copy(round->table, sizeof(round->table), checksums_path ? checksums_path : "");

    if (damaged_rounds(round) == 0)
        take_increment(round);
    else if (vm_scrub_begin(round->sources->flows->host, &request, &round->repair, &round->failure))
        round->repair = NULL;
}

static void on_checksums(void *context, const struct ppn_failure *failure)
{
    struct round *round = context;
    round->pull = NULL;
    if (failure != NULL)
        round->failure = *failure;
    else
        take(round, round->checksums_path);
}

static void pull_checksums(struct round *round)
{
    const struct node_backup_sources *sources = round->sources;
    char name[PPN_UUID_TEXT];
    ppn_request_id_text(&round->question.round, name);
    (void)snprintf(round->checksums_path, sizeof(round->checksums_path), "%s/%s", sources->folder,
                   name);
    struct node_pull_config config = {
        .key = node_backup_file_key(&round->question.round, NODE_BACKUP_CHECKSUMS),
        .from = round->runner,
        .path = round->checksums_path,
        .timeout = ppn_seconds(NODE_BACKUP_TIMEOUT_S),
        .max_bytes = 2 * vm_checksums_offset(RESTIC_PIECES_MAX),
        .use.work = PPN_WORK_BACKUP,
        .context = round,
        .done = on_checksums};
    if (os_directory_make_all(sources->folder, 0700, &round->failure) != PPN_OK ||
        node_pull_start(sources->flows->transfers, &config, &round->pull, &round->failure) !=
            PPN_OK)
        round->pull = NULL;
}

/* A runner has one round at a time, so its new round ends its previous one. */
static enum ppn_error admit_round(struct node_backup_sources *sources, const struct round *wanted,
                                  struct ppn_failure *failure)
{
    const struct node_pool *pool = sources->flows->pool;
    char scratch[PPN_FINGERPRINT_TEXT];
    uint32_t count = 0;
    for (struct round *round = LIST_FIRST(&sources->rounds), *next; round != NULL; round = next) {
        bool rival = ppn_request_id_equal(&round->vm, &wanted->vm) &&
                     strcmp(round->consumer, wanted->consumer) == 0;
        bool silent =
            !is_local(round) &&
            ppn_due(ppn_after(round->last_heard, ppn_seconds(TAKEOVER_S)), os_now(pool->loop));
        next = LIST_NEXT(round, link);
        if (ppn_node_id_equal(&round->runner, &wanted->runner) || (rival && silent))
            end_round(round);
        else if (rival || ++count == NODE_BACKUP_ROUNDS_MAX)
            return ppn_fail_with(failure, PPN_ERROR_BUSY, PPN_NEXT(LIST_TASKS),
                                 "%s is making a backup; see {next}",
                                 node_member_name(pool, &round->runner, scratch));
    }
    return PPN_OK;
}

static struct round *begin(struct node_backup_sources *sources, const struct round *wanted,
                           const char *checksums_path, struct ppn_failure *failure)
{
    if (admit_round(sources, wanted, failure) != PPN_OK)
        return NULL;
    struct round *round = malloc(sizeof(*round));
    if (round == NULL) {
        (void)ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
        return NULL;
    }
    *round = *wanted;
    round->pair[0] = round->pair[1] = -1;
    LIST_INSERT_HEAD(&sources->rounds, round, link);
    os_timer_init(&round->silence, sources->flows->pool->loop, end_round, round);
    if (round->question.kind == VM_INCREMENT_DIFFERENCES && checksums_path == NULL)
        pull_checksums(round);
    else
        take(round, checksums_path);
    return round;
}

json_t *node_backup_source_answer(struct node_backup_sources *sources,
                                  const struct ppn_node_id *runner, const struct ppn_request_id *vm,
                                  const struct node_backup_question *question,
                                  const char *checksums_path, struct ppn_failure *failure)
{
    struct round wanted = {.sources = sources, .runner = *runner, .vm = *vm, .question = *question};
    struct round *round = LIST_FIRST(&sources->rounds);
    while (round != NULL && !(ppn_request_id_equal(&round->question.round, &question->round) &&
                              ppn_node_id_equal(&round->runner, runner)))
        round = LIST_NEXT(round, link);
    (void)snprintf(wanted.consumer, sizeof(wanted.consumer), "backup-%s", question->repo);
    (void)ppn_fail(failure, PPN_ERROR_STALE, "%s has lost the changes that it had collected",
                   sources->flows->pool->name);
    if (round == NULL && question->verb == NODE_BACKUP_BEGIN)
        round = begin(sources, &wanted, checksums_path, failure);
    if (round == NULL)
        return NULL;
    if (round->failure.code != PPN_OK) {
        *failure = round->failure;
        end_round(round);
        return NULL;
    }
    json_t *answer =
        round->answer != NULL ? json_incref(round->answer) : json_pack("{s:s}", "state", "working");
    round->last_heard = os_now(sources->flows->pool->loop);
    if (question->verb == NODE_BACKUP_END)
        end_round(round);
    else if (!is_local(round))
        os_timer_after(&round->silence, ppn_seconds(NODE_BACKUP_TIMEOUT_S));
    return answer;
}

struct node_backup_sources *node_backup_sources_open(const struct node_flows *flows)
{
    struct node_backup_sources *sources = calloc(1, sizeof(*sources));
    struct ppn_failure failure;
    if (sources == NULL)
        return NULL;
    sources->flows = flows;
    (void)snprintf(sources->folder, sizeof(sources->folder), "%s/backup/sums",
                   flows->pool->options.state_dir);
    if (os_delete(sources->folder, &failure) != PPN_OK)
        ppn_log(PPN_LOG_WARN, "backup-leftover", "%s", failure.text);
    return sources;
}

void node_backup_sources_close(struct node_backup_sources *sources)
{
    for (struct round *round = sources != NULL ? LIST_FIRST(&sources->rounds) : NULL, *next;
         round != NULL; round = next) {
        next = LIST_NEXT(round, link);
        end_round(round);
    }
    free(sources);
}
