// SPDX-License-Identifier: ISC
/* /v1/backup-phrase. POST enrols a recovery phrase, and PUT hands its backup key to this machine. */

#include <sodium.h>
#include <string.h>

#include "node/api/action.h"
#include "services/backup/secrets/phrase.h"

struct enrolment {
    char certificate[2 * sizeof(struct backup_certificate) + 1];
};

static const struct api_field enrolment_fields[] = {
    {API_TEXT(struct enrolment, certificate, "certificate"), .required = true}, API_FIELDS_END};

/* A request in progress. It is in locked memory, because it may hold the secret. */
struct pending {
    const struct node_flows *flows;
    struct api_request *request;
    size_t size;
    struct backup_secret entered;
};

static void on_gone(void *context, struct api_request *)
{
    struct pending *pending = context;
    node_shared_forget(pending->flows->shared, pending);
    sodium_free(pending);
}

static void finish(void *context, const struct ppn_failure *failure)
{
    struct api_request *request = ((struct pending *)context)->request;
    api_request_watch(request, &(struct api_watch){.context = NULL});
    sodium_free(context);

    if (failure != NULL)
        api_reply_failure(request, failure);
    else
        api_reply_json(request, json_object());
}

/* Returns NULL after it has refused the request. */
static struct pending *begin(const struct node_call *call, struct api_watch watch)
{
    struct api_asker asker = api_request_asker(call->request);
    if (strcmp(asker.actor.via, "cli") != 0 || asker.actor.owner) {
        api_reply_error(call->request, PPN_ERROR_UNAUTHORIZED,
                        "never enter the recovery phrase in a browser; use a terminal or the "
                        "machine's screen");
        return NULL;
    }

    struct pending *pending = sodium_malloc(sizeof(*pending));
    if (pending == NULL) {
        api_reply_error(call->request, PPN_ERROR_NO_MEMORY, "out of memory");
        return NULL;
    }

    *pending = (struct pending){.flows = call->flows, .request = call->request};
    watch.context = pending;
    watch.gone = on_gone;
    api_request_watch(call->request, &watch);
    return pending;
}

static void run_enrol(const struct node_call *call)
{
    const struct enrolment *enrolment = call->arguments;
    struct ppn_failure failure =
        PPN_FAILURE(PPN_ERROR_INVALID, "field \"certificate\" is malformed");
    struct backup_certificate certificate;

    struct pending *pending = begin(call, (struct api_watch){0});
    if (pending == NULL)
        return;

    if (ppn_unhex(enrolment->certificate, (uint8_t *)&certificate, sizeof(certificate)) != PPN_OK ||
        node_phrase_enrol(call->flows->backups, &certificate, finish, pending, &failure) != PPN_OK)
        finish(pending, &failure);
}

/* The secret comes as raw bytes, because a JSON body is copied to memory that nobody wipes. */
static size_t on_body(void *context, struct api_request *, struct ppn_slice bytes)
{
    struct pending *pending = context;

    if (bytes.size > 0 && pending->size + bytes.size <= sizeof(pending->entered))
        memcpy((uint8_t *)&pending->entered + pending->size, bytes.data, bytes.size);
    pending->size += bytes.size;

    sodium_memzero((void *)bytes.data, bytes.size);
    return bytes.size;
}

static void on_body_end(void *context, struct api_request *)
{
    struct pending *pending = context;
    struct ppn_failure failure = PPN_FAILURE(
        PPN_ERROR_INVALID, "the body must be the 32 bytes derived from the recovery phrase");

    bool held = pending->size == sizeof(pending->entered) &&
                node_phrase_hold(pending->flows->backups, &pending->entered, &failure) == PPN_OK;
    finish(pending, held ? NULL : &failure);
}

static void run_hold(const struct node_call *call)
{
    (void)begin(call, (struct api_watch){.body = on_body, .body_end = on_body_end});
}

const struct node_action node_action_phrase_enrol = {.no_vm = true,
                                                     .arguments_size = sizeof(struct enrolment),
                                                     .fields = enrolment_fields,
                                                     .run = run_enrol};
const struct node_action node_action_phrase_hold = {.no_vm = true, .run = run_hold};
