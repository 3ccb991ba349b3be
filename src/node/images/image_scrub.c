// SPDX-License-Identifier: ISC
#include "node/images/image_scrub.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/log.h"
#include "lib/base/step.h"
#include "lib/image/image_scan.h"
#include "lib/os/os_clock.h"
#include "lib/os/os_worker.h"
#include "node/peers/peers.h"
#include "node/pool/pool.h"
#include "pool/wire/peer.h"
#include "vm/scrub/vm_scrub_pace.h"

_Static_assert((int)IMAGE_BLOCK <= (int)WIRE_IMAGE_CHUNK_MAX, "a block is one frame");

enum {
    SLICE_BLOCKS = 256,
    SETTLE_S = 600, /* delay of routine passes after a boot, or an image's first VM */
    TICK_S = 60,
    REST_POLL_S = 1,
    REQUEST_S = 5, /* a request expires unless it is polled */
    MEMBER_TIMEOUT_S = 20,
    RETRY_MIN_S = 5,
    RETRY_MAX_S = 600
};

struct entry {
    struct entry *next;
    struct image_scrub *scrub;
    struct image_scan scan;
    enum { IDLE, SCANNING, ASKING, FETCHING } state;
    bool unsaved;     /* the record has changed outside a slice */
    bool superseded;  /* the image was stored again during the running slice */
    bool needs_fetch; /* the last scan said BAD_FILE */
    bool repairing;   /* this pass has found damage, and has not given up */

    struct ppn_instant began;       /* when this pass began; zero if an earlier daemon began it */
    struct ppn_instant intact_from; /* when the last successful pass began */
    struct ppn_instant repaired_at, failed_at, requested_until, next_at;
    struct ppn_instant urgent_until; /* a reader or a repair is waiting, so the pass is not paced */
    struct ppn_failure failure;      /* the failure that occurred at failed_at */
    uint32_t retry_s, repaired_blocks;

    uint8_t expected[IMAGE_SCAN_STATE];
    uint32_t member_cursor;
    struct node_exchange exchange;
    uint8_t *good; /* a verified block for the next slice to write, or NULL */
};

/* The worker's job. It uses only these copies. */
struct slice {
    struct entry *entry; /* NULL while no slice is running */
    struct image_scan scan;
    bool only_saves;
    uint8_t *good;
    uint8_t expected[IMAGE_SCAN_STATE];
    enum image_scan_result result;
    struct ppn_failure failure;
    struct vm_scrub_slice pace;

    const char *directory;
    bool reads_header; /* the header was bad; afterwards `facts` has the repaired one */
    struct image_facts facts;
};

struct image_scrub {
    struct node_fetches *fetches;
    image_scrub_event_fn *on_event;
    void *context;
    struct entry *entries;    /* one for each image, so about PPN_IMAGES_MAX at most */
    struct os_worker *worker; /* opened for the first slice */
    struct os_timer timer;
    struct vm_host *host; /* the host whose pacing the scrubs follow, or NULL */
    struct slice slice;
    bool closing;
};

static struct ppn_instant in_seconds(const struct image_scrub *scrub, int64_t seconds)
{
    return ppn_after(os_now(scrub->fetches->pool->loop), ppn_seconds(seconds));
}

static struct ppn_instant now(const struct image_scrub *scrub)
{
    return in_seconds(scrub, 0);
}

static void schedule_soon(struct image_scrub *scrub)
{
    os_timer_after(&scrub->timer, ppn_ms(0));
}

/* ---- entries ---- */

static const struct image *image_of(const struct entry *entry)
{
    return image_store_by_hash(entry->scrub->fetches->store, &entry->scan.hash);
}

static void name_of(const struct entry *entry, char name[static PPN_NAME_MAX + 1])
{
    const struct image *image = image_of(entry);

    if (image != NULL && image->name[0] != '\0')
        memcpy(name, image->name, PPN_NAME_MAX + 1);
    else
        ppn_hex(entry->scan.hash.bytes, 4, name);
}

/* Finds or adds an entry. Returns NULL if the image is not on this machine, or if memory runs
 * out. */
static struct entry *get_entry(struct image_scrub *scrub, const struct ppn_hash *hash)
{
    struct image_store *store = scrub->fetches->store;
    const struct image *image = image_store_by_hash(store, hash);
    struct entry **link = &scrub->entries;

    if (image == NULL)
        return NULL;
    while (*link != NULL && !ppn_hash_equal(&(*link)->scan.hash, hash))
        link = &(*link)->next;
    if (*link != NULL)
        return *link;

    struct entry *entry = calloc(1, sizeof(*entry));
    if (entry == NULL)
        return NULL;
    entry->scrub = scrub;
    entry->scan.hash = *hash;
    entry->scan.paths = image_paths_of(image_store_directory(store), hash, image->facts.format);
    image_scan_load(&entry->scan);

    if (image->bad_header) {
        entry->scan.record.offset = 0;
        entry->scan.record.damaged = true;
    }
    if (entry->scan.record.damaged)
        image_store_set_damaged(store, hash, true);
    entry->next_at = in_seconds(scrub, entry->scan.record.damaged ? RETRY_MIN_S : SETTLE_S);
    *link = entry;
    return entry;
}

static void stop_repair(struct entry *entry)
{
    if (entry->state == ASKING)
        node_exchange_close(&entry->exchange, true, PPN_ERROR_CANCELLED, "no longer needed");
    if (entry->state == FETCHING)
        node_fetches_cancel(entry->scrub->fetches, entry);
    if (entry->state != SCANNING)
        entry->state = IDLE;

    free(entry->good);
    entry->good = NULL;
}

static void drop_entry(struct entry **link)
{
    struct entry *entry = *link;

    *link = entry->next;
    stop_repair(entry);
    free(entry);
}

static void follow_store(struct image_scrub *scrub)
{
    uint32_t count = 0;
    const struct image *images = image_store_list(scrub->fetches->store, &count);

    for (uint32_t i = 0; i < count; i++)
        (void)get_entry(scrub, &images[i].hash);

    for (struct entry **link = &scrub->entries; *link != NULL;) {
        if (image_of(*link) == NULL && (*link)->state != SCANNING)
            drop_entry(link);
        else
            link = &(*link)->next;
    }
}

/* ---- outcomes ---- */

static void report(struct entry *entry, bool repaired, const char *note)
{
    char name[PPN_NAME_MAX + 1];

    if (repaired)
        entry->repaired_at = now(entry->scrub);
    name_of(entry, name);
    ppn_log(PPN_LOG_WARN, repaired ? "image-repaired" : "image-damaged", "image=%s text=\"%s\"",
            name, note);
    entry->scrub->on_event(entry->scrub->context, name, repaired, note);
}

static void mark_intact(struct entry *entry, struct ppn_instant from)
{
    const struct image *image = image_of(entry);

    entry->intact_from = from;
    entry->failed_at = entry->requested_until = entry->urgent_until = (struct ppn_instant){0};
    entry->needs_fetch = entry->repairing = false;
    entry->retry_s = 0;

    if (image != NULL && (image->damaged || entry->repaired_blocks > 0)) {
        image_store_set_damaged(entry->scrub->fetches->store, &entry->scan.hash, false);
        node_tell_self(entry->scrub->fetches->pool);
    }
    entry->repaired_blocks = 0;
}

static void retry_later(struct entry *entry)
{
    entry->retry_s = entry->retry_s == 0 ? RETRY_MIN_S : 2 * entry->retry_s;
    if (entry->retry_s > RETRY_MAX_S)
        entry->retry_s = RETRY_MAX_S;

    entry->state = IDLE;
    entry->repairing = false;
    entry->failed_at = now(entry->scrub);
    entry->requested_until = entry->urgent_until = (struct ppn_instant){0};
    entry->next_at = in_seconds(entry->scrub, entry->retry_s);
    schedule_soon(entry->scrub);
}

static void give_up(struct entry *entry, const char *why)
{
    char note[2 * PPN_FAILURE_TEXT_MAX];

    retry_later(entry);
    if (entry->scan.record.damaged || image_of(entry) == NULL)
        return;

    entry->scan.record.damaged = entry->unsaved = true;
    image_store_set_damaged(entry->scrub->fetches->store, &entry->scan.hash, true);
    (void)snprintf(note, sizeof(note), "the image is damaged, and could not be repaired: %s", why);
    report(entry, false, note);
    node_tell_self(entry->scrub->fetches->pool);
}

/* Called when the store has received the complete, verified image, from a member or from `ppn image
 * add`. */
static void on_stored(void *context, const struct ppn_hash *hash, bool repaired)
{
    struct entry *entry = get_entry(context, hash);
    if (entry == NULL)
        return;

    struct image_scan_record *record = &entry->scan.record;
    stop_repair(entry);
    entry->superseded = entry->state == SCANNING;
    entry->unsaved = record->damaged || record->offset > 0 || entry->superseded;
    record->damaged = record->accepted = false;
    record->offset = 0;
    if (!record->has_sums)
        record->verified_unix_ms = 0;

    mark_intact(entry, now(entry->scrub));
    if (repaired)
        report(entry, true, "repaired the image from an intact copy");
    schedule_soon(entry->scrub);
}

/* ---- repairs ---- */

#define NO_SOURCE "no reachable machine has an intact copy"

/* A successful fetch ends in on_stored, which cancels this call. */
static void on_fetch_failed(void *context, const struct ppn_failure *failure)
{
    bool is_full = failure != NULL && failure->code == PPN_ERROR_NO_SPACE;

    give_up(context, is_full ? "there is not enough disk space to download it again" : NO_SOURCE);
}

static void fetch_again(struct entry *entry)
{
    struct node_fetches *fetches = entry->scrub->fetches;
    struct node_fetch_caller caller = {.context = entry, .done = on_fetch_failed, .keep = true};

    entry->state = FETCHING;
    entry->needs_fetch = entry->repairing = true;
    image_store_set_damaged(fetches->store, &entry->scan.hash, true);
    node_fetches_add(fetches, &entry->scan.hash, entry->scan.record.file_bytes, NULL, &caller);
}

static void ask_next_member(struct entry *entry);

static void on_block(void *context, const struct wire_peer_frame *frame)
{
    struct entry *entry = context;

    node_exchange_close(&entry->exchange, false, PPN_OK, NULL);
    if (frame->kind == WIRE_PEER_IMAGE_DATA &&
        image_scan_accepts(&entry->scan.record, entry->expected, frame->image_data.bytes))
        entry->good = malloc(IMAGE_BLOCK);
    if (entry->good == NULL) {
        ask_next_member(entry);
        return;
    }

    memcpy(entry->good, frame->image_data.bytes.data, frame->image_data.bytes.size);
    entry->state = IDLE;
    schedule_soon(entry->scrub);
}

static void on_no_answer(void *context, enum ppn_error, const char *)
{
    ask_next_member(context);
}

/* Every member is asked, because a profile can list only some of a machine's images. */
static void ask_next_member(struct entry *entry)
{
    const struct node_fetches *fetches = entry->scrub->fetches;
    const struct image_scan_record *record = &entry->scan.record;
    uint32_t size = (uint32_t)image_block_size(record->file_bytes, record->offset);
    struct wire_peer_frame frame = {.kind = WIRE_PEER_IMAGE_WANT,
                                    .image_want = {entry->scan.hash, record->offset, size}};
    struct node_member member;

    entry->state = ASKING;
    entry->exchange =
        (struct node_exchange){.context = entry, .on_frame = on_block, .on_end = on_no_answer};
    while (node_member_next(fetches->pool, &entry->member_cursor, &member)) {
        if (!ppn_node_id_equal(&member.id, &fetches->pool->identity.id) &&
            node_member_alive(fetches->pool, &member.id) &&
            node_exchange_open(fetches->peers, &member.id, &entry->exchange,
                               ppn_seconds(MEMBER_TIMEOUT_S), &frame) == PPN_OK)
            return;
    }
    give_up(entry, NO_SOURCE);
}

/* ---- slices ---- */

static void run_slice(void *context)
{
    struct slice *slice = &((struct image_scrub *)context)->slice;
    struct image_scan_record *record = &slice->scan.record;
    size_t size = slice->good != NULL ? image_block_size(record->file_bytes, record->offset) : 0;

    if (!slice->only_saves)
        slice->result = image_scan_slice(&slice->scan, SLICE_BLOCKS, ppn_slice(slice->good, size),
                                         slice->expected, &slice->failure);
    if (slice->result == IMAGE_SCAN_INTACT)
        record->verified_unix_ms = os_clock_wall().unix_ms;
    image_scan_save(&slice->scan);

    slice->reads_header =
        slice->reads_header && slice->result == IMAGE_SCAN_INTACT &&
        image_read_facts(slice->directory, &slice->scan.hash, slice->facts.format, &slice->facts);
}

static void end_pass(struct entry *entry)
{
    char note[PPN_FAILURE_TEXT_MAX];

    (void)snprintf(note, sizeof(note), "repaired %" PRIu32 " %s of the image from another machine",
                   entry->repaired_blocks, entry->repaired_blocks == 1 ? "block" : "blocks");
    if (entry->repaired_blocks > 0)
        report(entry, true, note);
    mark_intact(entry, entry->began);
}

static void take_result(struct entry *entry, const struct slice *slice)
{
    bool accepted = entry->scan.record.accepted; /* may have changed while the slice ran */

    entry->scan.record = slice->scan.record;
    entry->scan.record.accepted = accepted && slice->scan.record.damaged;
    entry->repaired_blocks += slice->good != NULL && slice->failure.code == PPN_OK;

    switch (slice->result) {
    case IMAGE_SCAN_MORE:
        break;
    case IMAGE_SCAN_INTACT:
        if (slice->reads_header)
            image_store_set_facts(entry->scrub->fetches->store, &entry->scan.hash, &slice->facts);
        end_pass(entry);
        break;
    case IMAGE_SCAN_BAD_BLOCK:
        memcpy(entry->expected, slice->expected, sizeof(entry->expected));
        entry->repairing = true;
        entry->member_cursor = 0;
        ask_next_member(entry);
        break;
    case IMAGE_SCAN_BAD_FILE:
        fetch_again(entry);
        break;
    case IMAGE_SCAN_FAILED:
        ppn_log(PPN_LOG_WARN, "image-scrub", "text=\"%s\"", slice->failure.text);
        entry->failure = slice->failure;
        retry_later(entry);
        break;
    }
}

static void on_slice(void *context, bool cancelled)
{
    struct image_scrub *scrub = context;
    struct slice *slice = &scrub->slice;
    struct entry *entry = slice->entry;

    entry->state = IDLE;
    entry->unsaved |= cancelled;
    if (!cancelled && !scrub->closing && !slice->only_saves && !entry->superseded &&
        image_of(entry) != NULL)
        take_result(entry, slice);
    entry->superseded = false;

    free(slice->good);
    slice->entry = NULL;
    if (scrub->host != NULL && slice->pace.began.ns != 0)
        vm_scrub_slice_end(scrub->host, slice->pace);
    schedule_soon(scrub);
}

static bool is_urgent(const struct entry *entry)
{
    return entry->unsaved || entry->repairing || !ppn_due(entry->urgent_until, now(entry->scrub));
}

static void begin_slice(struct entry *entry)
{
    struct image_scrub *scrub = entry->scrub;

    if (scrub->worker == NULL &&
        os_worker_open(scrub->fetches->pool->loop, 1, &scrub->worker, &entry->failure) != PPN_OK) {
        entry->unsaved = false;
        retry_later(entry);
        return;
    }

    scrub->slice = (struct slice){.entry = entry,
                                  .scan = entry->scan,
                                  .only_saves = entry->unsaved && entry->good == NULL,
                                  .good = entry->good,
                                  .directory = image_store_directory(scrub->fetches->store),
                                  .reads_header = image_of(entry)->bad_header,
                                  .facts = image_of(entry)->facts};
    if (scrub->host != NULL && !is_urgent(entry))
        scrub->slice.pace = vm_scrub_slice_begin(scrub->host);

    if (entry->scan.record.offset == 0)
        entry->began = now(scrub);
    entry->state = SCANNING;
    entry->unsaved = false;
    entry->good = NULL;

    if (os_worker_submit(scrub->worker, run_slice, on_slice, scrub) != PPN_OK)
        on_slice(scrub, true);
}

/* ---- scheduling ---- */

static bool is_requested(const struct entry *entry)
{
    return !ppn_due(entry->requested_until, now(entry->scrub));
}

/* Returns when the entry's next slice is due. Urgent images are served smallest first, so that a
 * small image never waits for hours behind a large one. */
static struct ppn_instant due_at(const struct entry *entry)
{
    const struct image_scrub *scrub = entry->scrub;
    const struct image_scan_record *record = &entry->scan.record;
    int64_t age_s = (os_clock_wall().unix_ms - record->verified_unix_ms) / 1000;

    if (entry->state != IDLE)
        return PPN_NEVER;

    bool rests = scrub->host != NULL && !vm_scrub_may_read(scrub->host);
    if (is_urgent(entry) || (is_requested(entry) && !rests))
        return (struct ppn_instant){(int64_t)(image_of(entry)->facts.file_bytes / IMAGE_BLOCK)};
    if (is_requested(entry))
        return in_seconds(scrub, REST_POLL_S);
    if (record->damaged)
        return entry->next_at;

    /* A negative age means that the clock was wrong, and says nothing about the image. */
    bool is_recent = age_s >= 0 && age_s < (int64_t)IMAGE_SCRUB_PERIOD_DAYS * 24 * 3600;
    if (is_recent && record->offset == 0)
        return PPN_NEVER;
    return rests ? in_seconds(scrub, REST_POLL_S) : entry->next_at;
}

static void schedule(void *context)
{
    struct image_scrub *scrub = context;
    struct ppn_instant first_at = in_seconds(scrub, TICK_S);
    struct entry *first = NULL;

    if (scrub->slice.entry != NULL)
        return;

    follow_store(scrub);
    for (struct entry *entry = scrub->entries; entry != NULL; entry = entry->next) {
        struct ppn_instant at = due_at(entry);
        if (ppn_before(at, first_at)) {
            first = entry;
            first_at = at;
        }
    }

    if (first == NULL || !ppn_due(first_at, now(scrub))) {
        os_timer_after(&scrub->timer, ppn_between(now(scrub), first_at));
    } else if (first->needs_fetch && !first->unsaved) {
        fetch_again(first);
        schedule_soon(scrub);
    } else {
        begin_slice(first);
    }
}

/* ---- requests ---- */

static bool happened_since(struct ppn_instant event, struct ppn_instant since)
{
    return event.ns != 0 && !ppn_before(event, since);
}

/* Returns BUSY until a pass that began at `from` or later succeeds, or until a pass fails after
 * `since`. */
static enum ppn_error request(struct entry *entry, struct ppn_instant from,
                              struct ppn_instant since)
{
    struct image_scan_record *record = &entry->scan.record;
    bool is_suspect = record->damaged || entry->repairing;

    if (!is_suspect && happened_since(entry->intact_from, from))
        return PPN_OK;
    if (happened_since(entry->failed_at, since))
        return record->damaged ? PPN_ERROR_CORRUPT : PPN_ERROR_IO;

    /* A routine pass that began too early starts over. A pass that someone is waiting for is
     * finished first. */
    if (!is_suspect && !is_requested(entry) && entry->state == IDLE &&
        !happened_since(entry->began, from))
        record->offset = 0;
    if (!is_requested(entry))
        schedule_soon(entry->scrub);
    entry->requested_until = in_seconds(entry->scrub, REQUEST_S);
    return PPN_ERROR_BUSY;
}

enum ppn_error image_scrub_require(struct image_scrub *scrub, const struct ppn_hash *hash,
                                   struct ppn_instant since, struct ppn_failure *failure)
{
    struct entry *entry = get_entry(scrub, hash);
    char name[PPN_NAME_MAX + 1];
    if (entry == NULL || entry->scan.record.accepted)
        return PPN_OK;

    int64_t gib = (int64_t)(image_of(entry)->facts.file_bytes >> 30);
    struct ppn_instant from = {since.ns - ppn_seconds(gib * IMAGE_SCRUB_VALID_S_PER_GIB).ns};
    enum ppn_error error = entry->scan.record.damaged ? PPN_ERROR_CORRUPT : PPN_OK;
    if (since.ns != 0)
        error = request(entry, from, since);
    else if (entry->repairing)
        error = PPN_ERROR_BUSY;
    if (since.ns != 0 && error == PPN_ERROR_BUSY)
        entry->urgent_until = entry->requested_until;

    name_of(entry, name);
    if (error == PPN_ERROR_CORRUPT)
        return ppn_fail_with(failure, error, PPN_NEXT(ADD_IMAGE),
                             "the image %s is damaged on %s; to repair it, add the same file again "
                             "with {next}",
                             name, scrub->fetches->pool->name);
    if (error == PPN_ERROR_IO)
        return ppn_fail(failure, error, "the image %s cannot be verified: %s", name,
                        entry->failure.text);
    return error ? ppn_fail(failure, error, "the image %s is being verified", name) : PPN_OK;
}

static bool is_used_by(const struct entry *entry, const struct ppn_demand *demand)
{
    for (uint32_t i = 0; i < PPN_DEMAND_FILES; i++) {
        struct ppn_cd file = ppn_demand_file(demand, i);
        if (ppn_hash_equal(&file.hash, &entry->scan.hash))
            return true;
    }
    return false;
}

struct image_scrub_report image_scrub_request(struct image_scrub *scrub,
                                              const struct ppn_demand *demand,
                                              struct ppn_instant since)
{
    struct image_scrub_report report = {0};

    follow_store(scrub);
    for (struct entry *entry = scrub->entries; entry != NULL; entry = entry->next) {
        if (demand != NULL && !is_used_by(entry, demand))
            continue;

        enum ppn_error error = request(entry, since, since);
        /* The file is read again, because the fault may have been caused by a cable. */
        if (error == PPN_ERROR_BUSY && entry->state == IDLE)
            entry->needs_fetch = false;

        report.pending += error == PPN_ERROR_BUSY;
        report.repaired += error == PPN_OK && happened_since(entry->repaired_at, since);
        report.damaged +=
            error == PPN_ERROR_IO || (error == PPN_ERROR_CORRUPT && !entry->scan.record.accepted);
    }
    return report;
}

void image_scrub_accept(struct image_scrub *scrub, const struct ppn_demand *demand)
{
    for (struct entry *entry = scrub->entries; entry != NULL; entry = entry->next) {
        struct image_scan_record *record = &entry->scan.record;
        if (!record->damaged || record->accepted || !is_used_by(entry, demand))
            continue;

        record->accepted = entry->unsaved = true;
        node_tell_self(scrub->fetches->pool);
        schedule_soon(scrub);
    }
}

uint32_t image_scrub_damaged(const struct image_scrub *scrub)
{
    if (scrub == NULL)
        return 0;

    for (const struct entry *entry = scrub->entries; entry != NULL; entry = entry->next) {
        uint32_t prefix = ppn_read_u32(entry->scan.hash.bytes);
        if (entry->scan.record.damaged && !entry->scan.record.accepted && image_of(entry) != NULL)
            return prefix != 0 ? prefix : 1;
    }
    return 0;
}

struct image_scrub *image_scrub_open(struct node_fetches *fetches, image_scrub_event_fn *on_event,
                                     void *context)
{
    struct image_scrub *scrub = malloc(sizeof(*scrub));
    if (scrub == NULL)
        return NULL;

    *scrub = (struct image_scrub){.fetches = fetches, .on_event = on_event, .context = context};
    os_timer_init(&scrub->timer, fetches->pool->loop, schedule, scrub);
    image_store_watch(fetches->store, on_stored, scrub);
    follow_store(scrub);
    schedule_soon(scrub);
    return scrub;
}

void image_scrub_pace(struct image_scrub *scrub, struct vm_host *host)
{
    scrub->host = host;
}

void image_scrub_close(struct image_scrub *scrub)
{
    if (scrub == NULL)
        return;

    scrub->closing = true;
    image_store_watch(scrub->fetches->store, NULL, NULL);
    os_worker_close(scrub->worker);
    while (scrub->entries != NULL) {
        if (scrub->entries->unsaved)
            image_scan_save(&scrub->entries->scan);
        drop_entry(&scrub->entries);
    }
    os_timer_stop(&scrub->timer);
    free(scrub);
}
