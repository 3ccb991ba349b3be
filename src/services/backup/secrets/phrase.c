// SPDX-License-Identifier: ISC
#include "services/backup/secrets/phrase.h"

#include <sodium.h>

#include "lib/base/assert.h"
#include "lib/base/json.h"
#include "lib/os/os_poll.h"
#include "node/api/rpc.h"
#include "node/keys/keys.h"
#include "node/tasks/tasks.h"
#include "pool/admission/admission.h"
#include "services/backup/state/flow.h"
#include "services/encryption/state_key/recovery_keys.h"

#define PREFIX           "backup-phrase/"
#define RESTORE_KIND     "restore"
#define RESTORE_ALL_KIND "restore-all"

enum { SETTING_VERSION = 1, ID_SIZE = 16, POLL_S = 5, SILENCE_S = 60, TASKS_TEXT_MAX = 4 << 20 };
enum { BY_POOL_KEY = 1 << ADMISSION_RECOVERY_MAX };

/* A member whose restores may need the phrase that this node holds. */
struct restorer {
    struct restorer *next;
    struct node_rpc call;
    bool busy;
};

/* Everything that determines which phrases are current. */
struct signers {
    uint32_t recovery_count, has_pool_key;
    struct ppn_hash recovery[ADMISSION_RECOVERY_MAX];
    struct keys_pool_public pool_key;
};

struct node_phrase {
    const struct node_flows *flows;

    /* Every status request needs the keys, so they are cached, and the signatures are checked again
     * only after a change. */
    struct node_phrase_keys current;
    struct signers signers;
    uint64_t revisions;

    struct backup_secret *held; /* from sodium_malloc, or NULL */
    struct restorer *restorers;
    struct os_timer timer;
};

/* ---- sealing ---- */

static struct signers read_signers(const struct node_flows *flows)
{
    struct ppn_hash hashes[ADMISSION_RECOVERY_MAX];
    struct signers signers = {.recovery_count = recovery_keys_hashes(flows, hashes)};

    memcpy(signers.recovery, hashes, signers.recovery_count * sizeof(*hashes));
    signers.has_pool_key = node_keys_public(flows->keys, &signers.pool_key);
    return signers;
}

/* Returns a bit for each recovery key that has signed the certificate, plus BY_POOL_KEY if the pool
 * key has. */
static uint32_t signed_by(const struct signers *signers,
                          const struct backup_certificate *certificate)
{
    struct admission_key key;
    memcpy(key.bytes, certificate->recovery_key, sizeof(key));
    struct ppn_hash hash = admission_recovery_hash(admission_crypto_sodium(), &key);

    uint32_t found = 0;
    for (uint32_t i = 0; i < signers->recovery_count; i++)
        if (ppn_hash_equal(&hash, &signers->recovery[i]) &&
            backup_certificate_by_recovery_key(certificate))
            found |= 1U << i;
    if (signers->has_pool_key && backup_certificate_by_pool_key(certificate, &signers->pool_key))
        found |= BY_POOL_KEY;
    return found;
}

static bool read_certificate(const json_t *value, struct backup_certificate *certificate)
{
    return ppn_json_count(value, "version") == SETTING_VERSION &&
           ppn_unhex(ppn_json_text(value, "certificate"), (uint8_t *)certificate,
                     sizeof(*certificate)) == PPN_OK;
}

static struct node_phrase_keys find_current(const struct node_shared *shared,
                                            const struct signers *signers)
{
    struct node_phrase_keys current = {0};
    struct backup_certificate certificate;
    struct node_shared_entry entry;
    uint32_t covered = 0;

    /* Each signer may vouch for only one key, so that nobody can fill up the list. */
    for (uint32_t cursor = 0; node_shared_next(shared, PREFIX, &cursor, &entry);) {
        uint32_t by =
            read_certificate(entry.value, &certificate) ? signed_by(signers, &certificate) : 0;
        if ((by & ~covered) != 0)
            current.keys[current.count++] = certificate.key;
        covered |= by;
    }

    /* A recovery key may be a file, but the pool key always comes from a phrase. */
    current.incomplete = signers->has_pool_key ? (covered & BY_POOL_KEY) == 0
                                               : signers->recovery_count > 0 && covered == 0;
    return current;
}

const struct node_phrase_keys *node_phrase_keys(const struct node_backups *backups)
{
    struct node_phrase *phrase = backups->phrase;
    struct signers signers = read_signers(backups->flows);
    struct node_shared_entry entry;
    uint64_t revisions = 0;
    for (uint32_t cursor = 0; node_shared_next(backups->shared, PREFIX, &cursor, &entry);)
        revisions += entry.value != NULL ? entry.revision : 0;

    if (revisions != phrase->revisions || memcmp(&signers, &phrase->signers, sizeof(signers)) != 0)
        phrase->current = find_current(backups->shared, &signers);
    phrase->signers = signers;
    phrase->revisions = revisions;
    return &phrase->current;
}

json_t *node_phrase_seal(const struct node_backups *backups, struct ppn_slice secret)
{
    const struct node_phrase_keys *current = node_phrase_keys(backups);
    struct backup_box box;

    json_t *boxes = json_array();
    for (uint32_t i = 0; i < current->count; i++)
        if (backup_box_seal(&current->keys[i], secret, &box))
            (void)json_array_append_new(boxes, ppn_json_hex(&box, sizeof(box)));
    return boxes;
}

enum ppn_error node_phrase_enrol(const struct node_backups *backups,
                                 const struct backup_certificate *certificate,
                                 node_shared_done_fn *done, void *context,
                                 struct ppn_failure *failure)
{
    struct signers signers = read_signers(backups->flows);
    if (signed_by(&signers, certificate) == 0)
        return ppn_fail(failure, PPN_ERROR_UNAUTHORIZED,
                        "that is not a current recovery phrase of this pool");

    /* Rented members see the names of settings, so the name must not reveal the key. */
    uint8_t id[ID_SIZE];
    char name[sizeof(PREFIX) + 2 * sizeof(id)] = PREFIX;
    (void)crypto_generichash(id, sizeof(id), (const uint8_t *)certificate, sizeof(*certificate),
                             NULL, 0);
    ppn_hex(id, sizeof(id), name + strlen(PREFIX));

    json_auto_t *value = json_pack("{s:i, s:o}", "version", SETTING_VERSION, "certificate",
                                   ppn_json_hex(certificate, sizeof(*certificate)));
    if (value == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    return node_shared_set(backups->shared, name, value, NODE_SHARED_PRIVATE, done, context,
                           failure);
}

/* ---- opening ---- */

enum ppn_error node_phrase_hold(const struct node_backups *backups,
                                const struct backup_secret *entered, struct ppn_failure *failure)
{
    struct node_phrase *phrase = backups->phrase;
    if (!node_keys_holds_phrase(backups->flows->keys))
        return ppn_fail(failure, PPN_ERROR_CONFLICT,
                        "send the phrase's pool key to /v1/encryption/paper first");

    if (phrase->held == NULL)
        phrase->held = sodium_malloc(sizeof(*phrase->held));
    if (phrase->held == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");

    *phrase->held = *entered;
    os_timer_after(&phrase->timer, ppn_ms(0));
    return PPN_OK;
}

bool node_phrase_held(const struct node_backups *backups)
{
    return backups->phrase->held != NULL && node_keys_holds_phrase(backups->flows->keys);
}

bool node_phrase_unseal(const struct node_backups *backups, const json_t *boxes, uint8_t *secret,
                        size_t size)
{
    uint8_t clear[BACKUP_BOX_CLEAR_MAX];
    struct backup_box box;
    PPN_ASSERT(size <= sizeof(clear));

    for (size_t i = 0; node_phrase_held(backups) && i < json_array_size(boxes); i++) {
        const char *text = json_string_value(json_array_get(boxes, i));
        if (text == NULL || ppn_unhex(text, box.bytes, sizeof(box)) != PPN_OK ||
            !backup_box_open(backups->phrase->held, &box, clear))
            continue;

        memcpy(secret, clear, size);
        sodium_memzero(clear, sizeof(clear));
        return true;
    }
    return false;
}

/* ---- pinning ---- */

static void forget(struct node_phrase *phrase)
{
    sodium_free(phrase->held);
    phrase->held = NULL;

    for (struct restorer *restorer; (restorer = phrase->restorers) != NULL; free(restorer)) {
        phrase->restorers = restorer->next;
        node_rpc_close(&restorer->call);
    }
}

static void on_tasks(void *context, json_t *answer, const struct ppn_failure *)
{
    struct restorer *restorer = context;
    const json_t *tasks = json_object_get(answer, "tasks");

    restorer->busy = ppn_json_item(tasks, "kind", RESTORE_ALL_KIND) != NULL ||
                     ppn_json_item(tasks, "kind", RESTORE_KIND) != NULL;
}

/* This includes "restore-all", which spans the restores of all VMs. */
static bool restores_here(const struct node_tasks *tasks)
{
    for (const struct node_task *task = NULL; (task = node_tasks_next(tasks, task)) != NULL;)
        if (!node_task_finished(task) &&
            strncmp(node_task_kind_name(task), RESTORE_KIND, strlen(RESTORE_KIND)) == 0)
            return true;
    return false;
}

static void follow(struct node_phrase *phrase, const struct ppn_node_id *member, bool busy)
{
    struct restorer **at = &phrase->restorers;
    while (*at != NULL && !ppn_node_id_equal(&(*at)->call.member, member))
        at = &(*at)->next;

    if (*at == NULL) {
        *at = calloc(1, sizeof(**at));
        if (*at == NULL)
            return;
        (*at)->call = (struct node_rpc){.flows = phrase->flows,
                                        .member = *member,
                                        .timeout_s = SILENCE_S,
                                        .answer_max = TASKS_TEXT_MAX,
                                        .context = *at,
                                        .answered = on_tasks};
    }
    (*at)->busy |= busy;
}

/* A member that restores the whole pool may place an encrypted VM here hours later. */
static void follow_trusted_members(struct node_phrase *phrase)
{
    const struct node_pool *pool = phrase->flows->pool;

    for (uint32_t i = 0; i < admission_member_count(pool->log); i++) {
        const struct ppn_node_id *member = &admission_member_at(pool->log, i)->id;
        if (!ppn_node_id_equal(member, &pool->identity.id) && node_shared_trusted(pool, member))
            follow(phrase, member, false);
    }
}

static void poll_restores(void *context)
{
    struct node_phrase *phrase = context;
    struct node_keys *keys = phrase->flows->keys;
    if (!node_keys_holds_phrase(keys)) {
        node_keys_pin_phrase(keys, false);
        forget(phrase);
        return;
    }

    follow_trusted_members(phrase);
    bool busy = restores_here(phrase->flows->tasks);
    for (struct restorer *restorer = phrase->restorers; restorer; restorer = restorer->next) {
        if (!node_rpc_is_open(&restorer->call) &&
            !node_rpc_send(&restorer->call, WIRE_API_GET, "/v1/tasks", "unfinished=1", NULL))
            restorer->busy = false;
        busy = busy || restorer->busy;
    }

    node_keys_pin_phrase(keys, busy);
    os_timer_poll(&phrase->timer, ppn_seconds(POLL_S));
}

void node_phrase_pin(const struct node_backups *backups, const struct ppn_node_id *member)
{
    const struct node_flows *flows = backups->flows;
    if (!node_keys_holds_phrase(flows->keys))
        return;

    if (!ppn_node_id_equal(member, &flows->pool->identity.id))
        follow(backups->phrase, member, true);
    node_keys_pin_phrase(flows->keys, true);
    os_timer_after(&backups->phrase->timer, ppn_seconds(POLL_S));
}

struct node_phrase *node_phrase_open(const struct node_flows *flows)
{
    struct node_phrase *phrase = calloc(1, sizeof(*phrase));
    if (phrase == NULL)
        return NULL;

    phrase->flows = flows;
    os_timer_init(&phrase->timer, flows->pool->loop, poll_restores, phrase);
    return phrase;
}

void node_phrase_close(struct node_phrase *phrase)
{
    if (phrase == NULL)
        return;

    os_timer_stop(&phrase->timer);
    forget(phrase);
    free(phrase);
}
