// SPDX-License-Identifier: ISC
#include "node/transfer/transfer.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/os/os_file.h"
#include "node/peers/peers.h"
#include "node/transfer/dial.h"
#include "node/transfer/jobs.h"
#include "node/transfer/send.h"

struct offer {
    struct ppn_hash key;
    struct ppn_node_id to;
    struct offer *next;
    node_transfer_unreadable_fn *unreadable;
    void *context;
    uint64_t limit;
    char path[];
};

struct node_transfers {
    struct node_transfer_jobs jobs;
    struct offer *offers;
    uint32_t offer_count;
    node_transfer_find_fn *find;
    void *find_context;
};

struct ppn_hash node_transfer_key(const char *purpose, const struct ppn_request_id *task,
                                  uint32_t number)
{
    struct ppn_hash key;
    uint8_t salt[PPN_REQUEST_ID_SIZE + sizeof(number)];
    struct ppn_writer writer = ppn_writer(salt, sizeof(salt));
    ppn_write(&writer, ppn_slice(task->bytes, sizeof(task->bytes)));
    ppn_write_u32(&writer, number);
    crypto_generichash(key.bytes, sizeof(key.bytes), (const uint8_t *)purpose, strlen(purpose),
                       salt, sizeof(salt));
    return key;
}

static struct offer **find_offer(struct node_transfers *transfers, const struct ppn_hash *key)
{
    struct offer **at = &transfers->offers;
    while (*at != NULL && !ppn_hash_equal(&(*at)->key, key))
        at = &(*at)->next;
    return at;
}

void node_transfer_withdraw(struct node_transfers *transfers, const struct ppn_hash *key)
{
    struct offer **at = find_offer(transfers, key), *offer = *at;
    node_send_stop(&transfers->jobs, key, NULL);
    if (offer == NULL)
        return;
    *at = offer->next;
    transfers->offer_count--;
    free(offer);
}

enum ppn_error node_transfer_offer(struct node_transfers *transfers, const struct ppn_hash *key,
                                   const struct ppn_node_id *to, const char *path,
                                   struct ppn_failure *failure)
{
    struct offer *offer = *find_offer(transfers, key);
    size_t size = strlen(path) + 1;
    if (offer != NULL && ppn_node_id_equal(&offer->to, to) && strcmp(offer->path, path) == 0)
        return PPN_OK;
    node_transfer_withdraw(transfers, key);
    if (transfers->offer_count == NODE_TRANSFER_OFFERS_MAX)
        return ppn_fail(failure, PPN_ERROR_FULL,
                        "%d files are already waiting to be sent; try again when a task has ended",
                        NODE_TRANSFER_OFFERS_MAX);
    offer = malloc(sizeof(*offer) + size);
    if (offer == NULL)
        return ppn_fail(failure, PPN_ERROR_NO_MEMORY, "out of memory");
    *offer = (struct offer){.key = *key, .to = *to, .next = transfers->offers, .limit = UINT64_MAX};
    memcpy(offer->path, path, size);
    transfers->offers = offer;
    transfers->offer_count++;
    return PPN_OK;
}

void node_transfer_on_unreadable(struct node_transfers *transfers, const struct ppn_hash *key,
                                 node_transfer_unreadable_fn *unreadable, void *context)
{
    struct offer *offer = *find_offer(transfers, key);

    offer->unreadable = unreadable;
    offer->context = context;
}

uint64_t node_transfer_limit(struct node_transfers *transfers, const struct ppn_hash *key,
                             uint64_t limit)
{
    struct offer *offer = *find_offer(transfers, key);

    if (offer != NULL)
        offer->limit = limit;
    return node_send_limit(&transfers->jobs, key, limit);
}

/* The offer exists, because withdrawing it stops its sends. */
static void on_unreadable(struct node_transfer_jobs *jobs, const struct ppn_hash *key,
                          uint64_t offset)
{
    struct node_transfers *transfers = (struct node_transfers *)jobs;
    struct offer offer = **find_offer(transfers, key);

    node_transfer_withdraw(transfers, key);
    offer.unreadable(offer.context, offset);
}

static enum ppn_error take_pull(struct node_transfers *transfers, const struct ppn_hash *key,
                                const struct ppn_node_id *peer, int fd)
{
    const struct offer *offer = *find_offer(transfers, key);
    char path[OS_PATH_MAX];
    if (offer != NULL && ppn_node_id_equal(&offer->to, peer))
        return node_send_start(&transfers->jobs, key, peer, offer->path, fd, offer->limit,
                               offer->unreadable != NULL ? on_unreadable : NULL);
    if (transfers->find == NULL)
        return PPN_ERROR_NOT_FOUND;

    enum ppn_error error = transfers->find(transfers->find_context, peer, key, path, sizeof(path));
    return error != PPN_OK
               ? error
               : node_send_start(&transfers->jobs, key, peer, path, fd, UINT64_MAX, NULL);
}

static enum ppn_error take_tunnel(struct node_transfers *transfers, const struct ppn_hash *key,
                                  const struct ppn_node_id *peer, int fd)
{
    for (struct node_transfer_job *job = transfers->jobs.first; job != NULL; job = job->next) {
        if (job->kind->accept != NULL && ppn_hash_equal(&job->key, key) &&
            ppn_node_id_equal(&job->peer, peer) && job->kind->accept(job, fd))
            return PPN_OK;
    }
    return PPN_ERROR_NOT_FOUND;
}

void node_transfers_frame(struct node_transfers *transfers, struct node_link *link,
                          const struct wire_peer_frame *frame)
{
    const struct wire_transfer *asked = &frame->transfer;
    const struct ppn_node_id *peer = node_link_peer(link);
    struct transfer_frame refusal = {.kind = TRANSFER_REFUSED};
    int fd = node_link_take(link);
    if (fd < 0)
        return;
    refusal.error = asked->tunnel ? take_tunnel(transfers, &asked->key, peer, fd)
                                  : take_pull(transfers, &asked->key, peer, fd);
    if (refusal.error == PPN_OK)
        return;
    (void)!node_transfer_answer(fd, &refusal); /* the peer dials again in any case */
    (void)close(fd);
}

void node_transfers_drop(struct node_transfers *transfers, const struct ppn_node_id *peer)
{
    bool self = ppn_node_id_equal(peer, &transfers->jobs.pool->identity.id);
    for (struct node_transfer_job *job = transfers->jobs.first; job != NULL; job = job->next)
        job->kind->drop(job, self ? NULL : peer);
}

void node_transfers_share(struct node_transfers *transfers, node_transfer_find_fn *find,
                          void *context)
{
    transfers->find = find;
    transfers->find_context = context;
}

struct node_transfers *node_transfers_new(const struct node_pool *pool)
{
    struct node_transfers *transfers = calloc(1, sizeof(*transfers));
    if (transfers != NULL)
        transfers->jobs.pool = pool;
    return transfers;
}

void node_transfers_free(struct node_transfers *transfers)
{
    if (transfers == NULL)
        return;
    for (struct node_transfer_job *job = transfers->jobs.first; job != NULL; job = job->next)
        job->stop = true;
    while (transfers->jobs.first != NULL)
        transfers->jobs.first->kind->close(transfers->jobs.first);
    for (struct offer *offer = transfers->offers, *next = NULL; offer != NULL; offer = next) {
        next = offer->next;
        free(offer);
    }
    free(transfers);
}
